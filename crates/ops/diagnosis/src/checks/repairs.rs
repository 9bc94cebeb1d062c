//! Damaged data: what to do about it, and what members have repaired by themselves.

use std::path::Path;

use storage::Condition;

use crate::evidence::{DataFiles, Evidence, Server};
use crate::finding::{Problem, Severity};
use crate::repair::timestamp;
use crate::shell::{on, path};

pub(super) const DISPUTE_FIX: &str = "If no majority of Oxkeeper servers agrees, stop the one with the \
     right tree and run `oxkeeper member recover zoo.cfg` there.";

/// Whether other servers have the data too. Many images write a `myid` for a single server.
pub(super) fn is_member(evidence: &Evidence, data: &DataFiles) -> bool {
    match evidence.config_of(data) {
        Some(config) => config.list.as_ref().is_some_and(|list| list.voters().count() > 1),
        None => {
            let has_epoch = data.files.iter().any(|file| file.path.ends_with("currentEpoch"));
            has_epoch && data.my_id.as_deref().is_some_and(|id| id.trim().parse::<i64>().is_ok())
        }
    }
}

/// A finding about damaged files.
pub(super) fn damaged(
    evidence: &Evidence,
    data: &DataFiles,
    place: &Path,
    what: String,
) -> Problem {
    let fix = if is_member(evidence, data) {
        "Start this member while a quorum of the others runs: it moves these files aside \
                 and repairs itself from the leader. The command below only keeps a copy."
            .to_owned()
    } else {
        let config =
            evidence.config_of(data).map_or("zoo.cfg".to_owned(), |config| path(&config.path));
        format!(
            "Keep a copy with the command below, then restore version-2 from a backup. Do not \
                 start the server on an empty directory: it would serve an empty tree. Without a \
                 backup, `oxkeeper accept-data-loss {config}` continues with the remaining data."
        )
    };
    Problem::new(Severity::Broken, place.display(), what, keep_copy(data)).fix(fix)
}

/// The repairs that a directory shows, and those that a running server reports.
pub(super) fn repairs(evidence: &Evidence) -> Vec<Problem> {
    const CHECK_DISK: &str = "Nothing is left to repair. If the cause is unknown, check the disk.";
    let mut found = Vec::new();
    for data in &evidence.data {
        let count = data.state.map_or(0, |state| state.repairs);
        for (folder, reason) in &data.set_aside {
            let what = format!("files were set aside here: {reason} (repairs so far: {count})");
            let next = format!("ls -l {}", path(folder));
            found.push(Problem::new(Severity::Hint, folder.display(), what, next).fix(CHECK_DISK));
        }
        if count > 0 && data.set_aside.is_empty() {
            let dir = data.dirs.snap_dir();
            let what = repaired_text(count as f64);
            let next = format!("ls -l {}", path(&dir));
            found.push(Problem::new(Severity::Hint, dir.display(), what, next).fix(CHECK_DISK));
        }
    }
    for server in &evidence.servers {
        if let Some(count) = server.metric("data_repairs").filter(|count| *count > 0.0) {
            let next = evidence.installation.query(server, "mntr");
            let hint = Problem::new(Severity::Hint, server.address(), repaired_text(count), next);
            found.push(hint.fix("version-2/set-aside/reason.txt on that server says why."));
        }
    }
    found
}

fn repaired_text(count: f64) -> String {
    format!("damaged data was replaced by the leader's history (repairs so far: {count})")
}

/// Members that neither serve nor vote until a leader has repaired them.
pub(super) fn awaited_repairs(evidence: &Evidence) -> Vec<Problem> {
    const WHAT: &str = "this member has damaged or incomplete data, and waits for a leader";
    const FIX: &str = "Start the other voters; the log names the ones that it needs. If their data is \
         permanently lost, stop it and run `oxkeeper accept-data-loss zoo.cfg`.";
    let is_marked =
        |data: &&DataFiles| data.state.is_some_and(|state| state.condition == Condition::Damaged);
    let on_disk = evidence.data.iter().filter(is_marked).map(|data| {
        let dir = data.dirs.snap_dir();
        Problem::new(Severity::Broken, dir.display(), WHAT, format!("ls -l {}", path(&dir)))
    });
    let is_waiting =
        |server: &&Server| server.metric("data_needs_repair").is_some_and(|value| value > 0.0);
    let running = evidence.servers.iter().filter(is_waiting).map(|server| {
        Problem::new(
            Severity::Broken,
            server.address(),
            WHAT,
            evidence.installation.query(server, "mntr"),
        )
    });
    on_disk.chain(running).map(|found| found.fix(FIX)).collect()
}

/// A running server whose tree does not match the digests of its transactions.
pub(super) fn digest_mismatch(evidence: &Evidence, server: &Server, what: String) -> Problem {
    let fix = match server.mode() {
        Some("follower" | "observer") => {
            "Start the voters that are down: an Oxkeeper member repairs itself once a majority \
             disagrees with it. Else stop it, move its version-2 directories aside and start it."
        }
        _ => "Compare its data with a backup or with the other members before you replace any.",
    };
    let next = match server.setting("dataDir") {
        Some(dir) => on(&server.host, &format!("ls -l {}", path(Path::new(dir)))),
        None => evidence.installation.query(server, "mntr"),
    };
    let found = Problem::new(Severity::Broken, server.address(), what, next);
    match server.mode() {
        Some("standalone") => found.fix(fix),
        _ => found.fix(format!("{fix} {DISPUTE_FIX}")),
    }
}

fn keep_copy(data: &DataFiles) -> String {
    let mut dirs = vec![data.dirs.snap_dir(), data.dirs.log_dir()];
    dirs.dedup();
    let copy = |dir: &Path| {
        let copy = dir.with_file_name(format!("version-2.damaged-{}", timestamp()));
        format!("cp -a {}/. {}", path(dir), path(&copy))
    };
    let existing = dirs.iter().filter(|dir| data.files.iter().any(|file| file.path == **dir));
    existing.map(|dir| copy(dir)).collect::<Vec<_>>().join(" && ")
}
