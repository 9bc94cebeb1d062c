//! Settings that should be alike on all members, and are not.

use std::collections::{BTreeMap, BTreeSet};

use admin_types::settings::differences;
use config::{Origin, keys};

use crate::evidence::{Evidence, Server, name_of};
use crate::finding::{Problem, Severity};
use crate::shell::show_file;

/// These are in `conf`, also in Java's.
const IN_CONF: [&str; 5] =
    ["tickTime", "initLimit", "syncLimit", "minSessionTimeout", "maxSessionTimeout"];
/// The server lists have their own check.
const SERVER_LIST: [&str; 2] = ["server.N", "group.N"];
const FIX: &str = "Give it the same value on every member. Then run `oxkeeper settings reload \
                   --all`, which names the changes that need a restart.";

/// A place, a key, and the value there.
type Value = (String, String, String);

pub(super) fn settings(evidence: &Evidence) -> Vec<Problem> {
    let installation = &evidence.installation;
    let files = Vec::from_iter(evidence.configs.iter().map(|file| show_file(&file.path)));
    let conf = Vec::from_iter(members(evidence).map(|server| installation.query(server, "conf")));
    let sources = [
        (running(evidence), installation.oxkeeper("settings diff")),
        (in_files(evidence), files.join(" && ")),
        (in_conf(evidence), conf.join(" && ")),
    ];
    let mut seen = BTreeSet::from(SERVER_LIST.map(str::to_owned));
    let mut found = Vec::new();
    for (values, next) in sources {
        for (key, values) in differences(values) {
            if let Some(harm) = keys::harm_of_difference(&key)
                && seen.insert(key.clone())
            {
                let what = format!("{key} differs, which {harm}: {}", describe(&values));
                found.push(Problem::new(Severity::Risk, key, what, &next).fix(FIX));
            }
        }
    }
    found
}

fn describe(values: &BTreeMap<String, String>) -> String {
    let shown = |value: &String| if value.is_empty() { "unset".to_owned() } else { value.clone() };
    let groups = ops::grouped(values.iter().map(|(place, value)| (place.clone(), shown(value))));
    let parts = groups.iter().map(|(places, value)| format!("{value} on {places}"));
    ops::escape_controls(&Vec::from_iter(parts).join("; "))
}

fn running(evidence: &Evidence) -> Vec<Value> {
    let mut values = Vec::new();
    for report in evidence.running_settings() {
        let settings = report.settings.iter();
        values
            .extend(settings.map(|it| (name_of(report.server), it.key.clone(), it.value.clone())));
    }
    values
}

fn in_files(evidence: &Evidence) -> Vec<Value> {
    let files = || evidence.configs.iter().filter(|file| file.is_member());
    let mut values = Vec::new();
    let mut from_flags = BTreeSet::new();
    for file in files() {
        let Ok(config) = &file.loaded else { continue };
        for (key, value) in config.effective() {
            if matches!(value.origin, Some(Origin::Argument | Origin::Environment(_))) {
                from_flags.insert(key.clone());
            }
            let shown = value.shown(&key);
            values.push((file.path.display().to_string(), key, shown));
        }
    }
    // The flags of a stopped server are unknown.
    if files().any(|file| file.process.is_none()) {
        values.retain(|(_, key, _)| !from_flags.contains(key));
    }
    values
}

fn in_conf(evidence: &Evidence) -> Vec<Value> {
    let mut values = Vec::new();
    for server in members(evidence) {
        let value = |key: &str| Some((server.address(), key.into(), server.setting(key)?.into()));
        values.extend(IN_CONF.into_iter().filter_map(value));
    }
    values
}

fn members(evidence: &Evidence) -> impl Iterator<Item = &Server> {
    evidence.servers.iter().filter(|server| server.list().is_some())
}
