//! Checks for `zoo.cfg` keys that do not do what the operator intended.

use std::path::Path;

use config::{Error, Note, Origin, parse_purge_interval};

use crate::evidence::{ConfigFile, DataFiles, Evidence, History, ServerSettings};
use crate::finding::{Problem, Severity};
use crate::repair::Repair;
use crate::secrets;
use crate::shell::{path, quote, show_file};

/// Below this, old snapshots and logs are no danger to a disk yet.
const UNPURGED_MAX_BYTES: u64 = 2 << 30;

pub(super) fn refused(evidence: &Evidence) -> Vec<Problem> {
    let errors = evidence
        .configs
        .iter()
        .flat_map(|config| errors(config).iter().map(move |error| (config, error)));
    let refused = errors.filter_map(|(config, error)| {
        let text = error.to_string();
        // These errors have their own, more specific checks.
        let has_own_check =
            ["myid file is missing", "serverid "].iter().any(|phrase| text.contains(phrase));
        let (place, next) = place_of(config, error);
        let what = text.strip_prefix(&format!("{place}: ")).unwrap_or(&text).to_owned();
        let missing = [("initLimit", "10"), ("syncLimit", "5")]
            .into_iter()
            .find(|(key, _)| text.contains(&format!("{key} is not set")));
        let cure = missing.map(|(key, value)| evidence.installation.set(config, key, value));
        (!has_own_check).then(|| Problem::new(Severity::Broken, place, what, next).cure(cure))
    });
    refused.chain(evidence.configs.iter().filter_map(no_client_port)).collect()
}

/// All that keeps a configuration from loading.
pub(super) fn errors(config: &ConfigFile) -> &[Error] {
    config.loaded.as_ref().err().map(Error::parts).unwrap_or_default()
}

/// A member that runs without one is Java's, which allows that.
fn no_client_port(config: &ConfigFile) -> Option<Problem> {
    let listeners = &config.loaded.as_ref().ok()?.listeners;
    // A wrong myid explains why the member's line gives no port.
    let lacks_line = config.is_member() && config.own_member().is_none();
    if listeners.plain.is_some()
        || listeners.secure.is_some()
        || lacks_line
        || config.process.is_some()
    {
        return None;
    }
    let place = config.path.display();
    let next = show_file(&config.path);
    let found = Problem::new(Severity::Broken, place, "no client port is configured", next);
    Some(found.fix("Set clientPort or secureClientPort."))
}

fn place_of(config: &ConfigFile, error: &Error) -> (String, String) {
    match error {
        Error::Value { origin, .. }
        | Error::Name { origin, .. }
        | Error::Unusable { origin, .. }
            if *origin != Origin::BuiltIn =>
        {
            (origin.to_string(), show(config, origin))
        }
        Error::Missing { path: file } | Error::Unreadable { path: file, .. } => {
            let file = std::path::absolute(file).unwrap_or_else(|_| file.into());
            let nearest = file.ancestors().skip(1).find(|dir| dir.read_dir().is_ok());
            (file.display().to_string(), format!("ls -l {}", path(nearest.unwrap_or(&file))))
        }
        _ => (config.path.display().to_string(), show_file(&config.path)),
    }
}

/// A command that shows the place.
fn show(config: &ConfigFile, origin: &Origin) -> String {
    match (origin, &config.process) {
        (Origin::File { path: file, line }, _) => format!("sed -n {line}p {}", path(file)),
        (Origin::Environment(variable), Some(server)) if std::env::var_os(variable).is_none() => {
            format!("grep -z ^{variable}= /proc/{}/environ", server.pid)
        }
        (Origin::Environment(variable), _) => format!("echo \"${variable}\""),
        (Origin::Argument, Some(server)) => format!("ps -ww -o args= -p {}", server.pid),
        _ => show_file(&config.path),
    }
}

/// Findings for the notes of configurations that load. `cure` applies only to lines of the file
/// itself.
fn noted(
    evidence: &Evidence,
    origin_of: impl Fn(&Note) -> Option<&Origin>,
    cure: impl Fn(&ConfigFile, &Note) -> Option<String>,
) -> Vec<Problem> {
    let mut found = Vec::new();
    for config in &evidence.configs {
        for note in config.loaded.iter().flat_map(|loaded| &loaded.notes) {
            let Some(origin) = origin_of(note) else { continue };
            let text = note.to_string();
            let what = text.strip_prefix(&format!("{origin}: ")).unwrap_or(&text).to_owned();
            let is_in_file = matches!(origin, Origin::File { path, .. } if *path == config.path);
            let cure = cure(config, note).filter(|_| is_in_file);
            found.push(Problem::new(Severity::Risk, origin, what, show(config, origin)).cure(cure));
        }
    }
    found
}

pub(super) fn unknown(evidence: &Evidence) -> Vec<Problem> {
    noted(
        evidence,
        |note| match note {
            Note::UnknownKey { origin, .. } | Note::WrongPlace { origin, .. } => Some(origin),
            _ => None,
        },
        |config, note| match note {
            Note::UnknownKey { key, nearest: Some(nearest), .. } => {
                rename_command(evidence, config, key, nearest)
            }
            _ => None,
        },
    )
}

/// Corrects a mistyped key. None where the right key would replace a value in force, hide the
/// logs so far, or show a secret.
pub(super) fn rename_command(
    evidence: &Evidence,
    config: &ConfigFile,
    key: &str,
    meant: &str,
) -> Option<String> {
    let is_secret = secrets::is_named(key) || secrets::is_named(meant);
    if config.value(meant).is_some() || meant == "dataLogDir" || is_secret {
        return None;
    }
    let assignment = format!("{meant}={}", config.value(key)?);
    let options = format!("--unset={} --set {}", quote(key), quote(&assignment));
    Some(evidence.installation.edit(config, &options, false))
}

pub(super) fn twice(evidence: &Evidence) -> Vec<Problem> {
    noted(
        evidence,
        |note| match note {
            Note::Overwritten { origin, .. } => Some(origin),
            _ => None,
        },
        |config, note| {
            let Note::Overwritten { key, .. } = note else { return None };
            // A value with a mistake has its own finding, whose fix this one would undo.
            let has_flaw = config.directory(key).is_some_and(|directory| directory.flaw.is_some());
            let is_plain = !has_flaw && config.syntax_mistake(key).is_none();
            let has_secret = |value: &str| {
                secrets::is_named(key) || config::secrets::hide_in_text(value) != value
            };
            let value = config.value(key).filter(|value| is_plain && !has_secret(value))?;
            Some(evidence.installation.set(config, key, value))
        },
    )
}

pub(super) fn misread(evidence: &Evidence) -> Vec<Problem> {
    noted(
        evidence,
        |note| match note {
            Note::DefaultUsed { origin, .. } | Note::Adjusted { origin, .. } => Some(origin),
            _ => None,
        },
        |config, note| match note {
            Note::DefaultUsed { key, .. } | Note::Adjusted { key, .. } => {
                let (_, meant) = config.syntax_mistake(key)?;
                Some(evidence.installation.set(config, key, &meant))
            }
            _ => None,
        },
    )
}

/// Key and trust stores that cannot be used.
pub(super) fn keys(evidence: &Evidence) -> Vec<Problem> {
    let mut found = Vec::new();
    for config in &evidence.configs {
        let stores = config.entries().filter(|entry| entry.key.ends_with("Store.location"));
        let mut files: Vec<String> = stores.map(|entry| path(Path::new(&entry.value))).collect();
        files.push(path(&config.path));
        found.extend(super::certificates::refused_by_members(config));
        for refusal in &config.refused_stores {
            // The doctor may have fewer permissions than the server.
            let is_private = refusal.contains("Permission denied");
            let weight = if is_private { Severity::Hint } else { Severity::Broken };
            let next = format!("ls -lL {} 2>&1 | cat", files.join(" "));
            found.push(Problem::new(weight, config.path.display(), refusal, next));
        }
    }
    found
}

pub(super) fn purge(evidence: &Evidence) -> Vec<Problem> {
    const INTERVAL: &str = "autopurge.purgeInterval";
    let is_off = |config: &ServerSettings<'_>| {
        let is_zero = |text| parse_purge_interval(text).is_some_and(|interval| interval.is_zero());
        config.value(INTERVAL).is_none_or(is_zero)
            && config.value("oxkeeper.diskLimit").is_none_or(is_zero)
    };
    let found = |config: ServerSettings<'_>| {
        let data = config.data(evidence);
        let data = data.filter(|it| it.has_history() || matches!(it.history, History::Unknown(_)));
        let what = match data.map_or(0, |data| data.snapshots.len()) {
            0 if data.is_some_and(|data| !data.has_history()) => format!(
                "{INTERVAL} is off: old snapshots and logs are never deleted, and this account \
                 cannot see their size"
            ),
            0 => format!("{INTERVAL} is off: old snapshots and logs will never be deleted"),
            snapshots => format!(
                "{INTERVAL} is off: old snapshots and logs are never deleted (snapshots so far: \
                 {snapshots})"
            ),
        };
        // Off is the default, so it is only a hint while the files are small.
        let is_small = |data: &DataFiles| {
            let files = data.snapshots.iter().chain(&data.logs);
            files.map(|file| file.len).sum::<u64>() < UNPURGED_MAX_BYTES
        };
        let is_hint = data.is_some_and(is_small) || config.file().is_none();
        let weight = if is_hint { Severity::Hint } else { Severity::Risk };
        let line = format!("{INTERVAL}=24");
        let file = config.file().filter(|file| file.value(INTERVAL).is_none());
        let repair = file.map(|file| Repair::AddLine { path: file.path.clone(), line });
        config.problem(evidence, weight, (INTERVAL, "24"), what).repair(repair)
    };
    evidence.server_settings().filter(is_off).map(found).collect()
}

/// Settings that disable a safety mechanism.
pub(super) fn unsafe_switches(evidence: &Evidence) -> Vec<Problem> {
    const TRUST_EMPTY: &str = "snapshot.trust.empty";
    const SWITCHES: [(&str, &str, &str, &str); 3] = [
        ("forceSync", "no", "yes", "acknowledged writes are lost when the power fails"),
        (
            "skipACL",
            "yes",
            "no",
            "ACLs are not checked, so every client can read and change every node",
        ),
        (TRUST_EMPTY, "true", "false", "a server that lost its snapshots starts empty"),
    ];
    let mut found = Vec::new();
    for config in evidence.server_settings() {
        // Data from ZooKeeper 3.4 needs the switch until its first snapshot.
        let has_only_logs = |data: &DataFiles| data.snapshots.is_empty() && data.has_history();
        let needs_trust = config.data(evidence).is_some_and(has_only_logs);
        for (key, bad, good, what) in SWITCHES {
            let is_bad =
                |value: &str| value == bad || key == TRUST_EMPTY && value.eq_ignore_ascii_case(bad);
            if config.value(key).is_some_and(is_bad) && !(key == TRUST_EMPTY && needs_trust) {
                let what = format!("{key}={bad}: {what}");
                found.push(config.problem(evidence, Severity::Risk, (key, good), what));
            }
        }
    }
    found
}
