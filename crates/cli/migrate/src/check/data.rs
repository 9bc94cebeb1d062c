//! Findings in the files: whether they load, fit into the memory, and can be written.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant, SystemTime};

use config::{Config, Source};
use diagnosis::evidence::{Evidence, History, Request};
use diagnosis::{FreeSpace, Report, Target, free_space};

use super::{Finding, change, stop};
use crate::launch::{Launch, Need};
use crate::process::Process;
use crate::site::{Site, names_file};

/// The doctor's checks that find data which a server would refuse.
const DAMAGE: [&str; 6] =
    ["dirs-mixed-up", "log-damaged", "log-gap", "snapshot-missing", "digest-wrong", "acl-lost"];
/// Its other checks whose findings would keep the new server from starting or joining.
const STOPPING: [&str; 3] = ["certificate-host", "myid-missing", "myid-wrong"];
const NOTEWORTHY: [&str; 6] = [
    "certificate-ends",
    "snapshot-damaged",
    "lists-differ",
    "disk-full",
    "ephemeral-orphaned",
    "trees-differ",
];
const NAMED_FILES_MAX: usize = 3;
const MIB: usize = 1 << 20;
/// The pause before the files of a running server are read again.
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// A snapshot that has changed this shortly before a replay may have been incomplete during it.
const SNAPSHOT_QUIET: Duration = Duration::from_secs(5);

/// Replays the snapshot and the logs as a server would, without writing.
pub(super) fn load(
    site: &Site,
    config: &Config,
    process: Option<&Process>,
    java: &Launch,
    served: Option<i64>,
    time: Duration,
) -> Vec<Finding> {
    let evidence = match gather(site, config, process, served, time) {
        Ok(evidence) => evidence,
        Err(error) => return vec![stop("data", error, "make it readable, and check again")],
    };
    let mut found = of_doctor(&evidence);
    let is_explained = found.iter().any(|finding| DAMAGE.contains(&finding.topic));
    let history = evidence.data.first().map(|data| &data.history);
    found.extend(match history {
        Some(history) if is_behind(history, served) => Some(stop(
            "data",
            format!("Java has applied {:#x}, but the files end earlier", served.unwrap_or(0)),
            "see whether dataDir or dataLogDir has changed since Java started",
        )),
        Some(History::Recovered(_, contents)) => memory(config, java, contents.memory_bytes),
        Some(History::None) => None,
        Some(History::Refused(_)) if is_explained => None,
        Some(History::Refused(why)) => Some(stop("data", why, "see `oxkeeper doctor`")),
        Some(History::Unknown(why)) => Some(stop(
            "data",
            format!("it was not loaded: {}", why.replace("--seconds", "--timeout")),
            "check again with more time or free memory",
        )),
        None => Some(stop("data", "it was not loaded in time", "raise --timeout")),
    });
    if matches!(history, Some(History::Recovered(_, contents)) if contents.has_limits) {
        found.push(change(
            "tenant limits",
            "Oxkeeper will enforce /zookeeper/limits, which any client of Java may have written",
            "restrict its ACL and that of /zookeeper, and review it with `oxkeeper limit list`",
        ));
    }
    found
}

fn gather(
    site: &Site,
    config: &Config,
    process: Option<&Process>,
    served: Option<i64>,
    time: Duration,
) -> Result<Evidence, String> {
    let targets = vec![Target::Config(site.config_file.clone())];
    // The replay gets half of the time.
    let request = Request { targets, admin_port: 0, time: 2 * time, system: "/".into() };
    let once = || {
        let evidence = Evidence::gather_as(&request, &config.properties, Duration::from_secs(3));
        evidence.map_err(|error| error.to_string())
    };
    let deadline = Instant::now() + time;
    let evidence = once()?;
    // Java may have purged a file meanwhile, or not yet have logged what it has applied.
    let is_doubtful = |history: &History| {
        matches!(history, History::Refused(_))
            || is_behind(history, served)
            || history.contents().is_some_and(|contents| contents.digest_mismatch.is_some())
    };
    if !evidence.data.iter().any(|data| is_doubtful(&data.history)) {
        return Ok(evidence);
    }
    let mut has_noted = false;
    loop {
        std::thread::sleep(RETRY_PAUSE);
        let since = SystemTime::now() - SNAPSHOT_QUIET;
        let evidence = once()?;
        // After a full sync, Java rewrites in place the snapshot that covers a gap in its logs.
        let may_heal = evidence.data.iter().any(|data| matches!(data.history, History::Refused(_)))
            && process.is_some_and(|java| writes_snapshot(java, config, since));
        if !may_heal || Instant::now() >= deadline {
            return Ok(evidence);
        }
        if !has_noted {
            site.output.note("Java is writing a snapshot; waiting for it, at most for --timeout");
            has_noted = true;
        }
    }
}

/// Whether Java has a snapshot open, or one has changed after `since`.
fn writes_snapshot(java: &Process, config: &Config, since: SystemTime) -> bool {
    let files = fs::read_dir(config.data_dir.join("version-2")).into_iter().flatten().flatten();
    let snapshots = files.filter(|file| is_snapshot(&file.path()));
    let mut times = snapshots.filter_map(|file| file.metadata().ok()?.modified().ok());
    java.open_files().iter().any(|file| is_snapshot(file)) || times.any(|time| time > since)
}

fn is_snapshot(path: &Path) -> bool {
    path.file_name().is_some_and(|name| name.to_string_lossy().starts_with("snapshot."))
}

/// Whether the files end before the zxid that Java has applied.
fn is_behind(history: &History, served: Option<i64>) -> bool {
    match history {
        History::Recovered(_, contents) => served > Some(contents.last_zxid.0),
        History::None => served > Some(0),
        History::Refused(_) | History::Unknown(_) => false,
    }
}

fn of_doctor(evidence: &Evidence) -> Vec<Finding> {
    let reported = Report::new(evidence).findings.into_iter().filter_map(|finding| {
        let stops = DAMAGE.contains(&finding.check) || STOPPING.contains(&finding.check);
        let fix = finding.fix.clone().unwrap_or(finding.next.clone());
        (stops || NOTEWORTHY.contains(&finding.check)).then(|| Finding {
            stops,
            ..stop(finding.check, format!("{}: {}", finding.place, finding.what), fix)
        })
    });
    let unchecked = evidence.unchecked_certificates.iter().map(|what| {
        change(
            "certificate-host",
            format!("not checked: {what}"),
            "run this check on that host too",
        )
    });
    reported.chain(unchecked).collect()
}

/// Java may be writing into a log that it has, but any new server needs a new one.
pub(super) fn space(config: &Config) -> Option<Finding> {
    let needed = config.storage.preallocate_bytes.max(MIB as u64);
    let is_full = |dir: &&PathBuf| {
        let FreeSpace { free_bytes, free_files } = free_space(dir);
        free_bytes.is_some_and(|free| free < needed) || free_files.is_some_and(|free| free < 8)
    };
    let dir = [&config.data_log_dir, &config.data_dir].into_iter().find(is_full)?;
    let what = format!("{} has no room for a new file of {} MiB", dir.display(), needed >> 20);
    Some(stop("disk", what, "free space or inodes there; `oxkeeper purge` removes old files"))
}

fn memory(config: &Config, java: &Launch, tree_bytes: usize) -> Option<Finding> {
    let limit = server::memory_limit(config)?;
    let tree = tree_bytes.div_ceil(MIB);
    let limit_mib = limit / MIB;
    let fix = "set oxkeeper.memoryLimit in zoo.cfg, which Java ignores";
    if tree_bytes >= limit / 10 * 9 {
        let what = format!(
            "the tree takes {tree} MiB of the limit of {limit_mib} MiB, so writes that add data would be refused"
        );
        return Some(stop("memory limit", what, fix));
    }
    let heap =
        java.java_command().options.into_iter().rfind(|option| option.starts_with("-Xmx"))?;
    Some(change(
        "memory limit",
        format!(
            "{heap} has no effect. The tree takes {tree} MiB, and the limit is {limit_mib} MiB"
        ),
        format!("for another limit, {fix}"),
    ))
}

/// Java may have opened its files before they changed their owner.
pub(super) fn owners(config: &Config, own: &Launch) -> Vec<Finding> {
    let mut needs = vec![(own.program.clone(), Need::Run)];
    if let Source::File(file) = &config.source {
        needs.push((file.clone(), Need::Read));
    }
    for dir in [&config.data_dir, &config.data_log_dir] {
        let files = fs::read_dir(dir.join("version-2")).into_iter().flatten().flatten();
        let need = |path: PathBuf| {
            let need = if is_snapshot(&path) { Need::Read } else { Need::Write };
            (path, need)
        };
        let own_files =
            ["", "version-2", "oxkeeper.lock", "oxkeeper.state"].map(|name| dir.join(name));
        needs.extend(own_files.into_iter().chain(files.map(|file| file.path())).map(need));
    }
    let named = config.properties.iter().filter(|(name, _)| names_file(name));
    needs.extend(named.map(|(_, property)| (PathBuf::from(&property.value), Need::Read)));
    needs.push((config.data_dir.join("myid"), Need::Read));
    needs.sort_by(|a, b| a.0.cmp(&b.0));
    needs.dedup();
    let denied = match own.denied(needs) {
        Ok(denied) => denied,
        Err(error) => {
            return vec![stop(
                "file owners",
                format!("cannot act as the server's user: {error}"),
                "run this as root or as that user",
            )];
        }
    };
    let uid = own.user.uid;
    let gid = own.user.gid;
    let finding = |(need, verb, fix): (Need, &str, String)| {
        let paths: Vec<_> = denied
            .iter()
            .filter(|denial| denial.1 == need)
            .map(|denial| denial.0.display().to_string())
            .collect();
        let more = paths
            .len()
            .checked_sub(NAMED_FILES_MAX)
            .filter(|more| *more > 0)
            .map(|more| format!(" and {more} more"));
        let named = paths[..paths.len().min(NAMED_FILES_MAX)].join(", ");
        (!paths.is_empty()).then(|| {
            stop(
                "file owners",
                format!("user {uid} cannot {verb} {named}{}", more.unwrap_or_default()),
                fix,
            )
        })
    };
    let chown = format!("give them to that user: chown {uid}:{gid} FILE");
    let install = "install Oxkeeper where that user can reach it, such as /opt".to_owned();
    [
        (Need::Run, "run", install),
        (Need::Read, "read", chown.clone()),
        (Need::Write, "write", chown),
    ]
    .into_iter()
    .filter_map(finding)
    .collect()
}
