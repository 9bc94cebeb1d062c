//! Checks for data directories that are not where the operator intended. A new value alone would
//! start the server on an empty tree, so every fix command also moves the data.

use std::path::{Path, absolute};

use crate::evidence::{ConfigFile, Directory, Evidence, PathFlaw};
use crate::finding::{Problem, Severity};
use crate::shell::{path, quote, show_file};

/// A comment, quotes or a backslash in the value.
pub(super) fn syntax(evidence: &Evidence) -> Vec<Problem> {
    each(evidence, |flaw, _| match flaw {
        PathFlaw::Syntax(what) => Some((Severity::Risk, (*what).to_owned())),
        _ => None,
    })
}

pub(super) fn variable(evidence: &Evidence) -> Vec<Problem> {
    each(evidence, |flaw, _| match flaw {
        PathFlaw::Variable(name) => Some((
            Severity::Risk,
            format!("{name} is not expanded in this file but taken literally"),
        )),
        _ => None,
    })
}

pub(super) fn relative(evidence: &Evidence) -> Vec<Problem> {
    const WHAT: &str = "the path is relative to the directory in which the server is started";
    let mut found = each(evidence, |flaw, value| {
        // Java takes a leading ./ as a sign that it is meant.
        let weight = if value.starts_with("./") { Severity::Hint } else { Severity::Risk };
        (*flaw == PathFlaw::Relative).then(|| (weight, WHAT.to_owned()))
    });
    const DYNAMIC: &str = "dynamicConfigFile";
    for config in &evidence.configs {
        let is_unsure = |value: &&str| Path::new(value).is_relative() && !value.starts_with("./");
        let Some(value) = config.value(DYNAMIC).filter(is_unsure) else { continue };
        let cwd = config.process.as_ref().and_then(|process| process.cwd.as_ref());
        let whole = cwd.map(|cwd| cwd.join(value)).or_else(|| absolute(value).ok());
        let cure = (whole.filter(|whole| whole.exists()))
            .map(|whole| evidence.installation.set(config, DYNAMIC, &whole.to_string_lossy()));
        let what = format!("{DYNAMIC}={value}: {WHAT}");
        let finding =
            Problem::new(Severity::Risk, config.place(DYNAMIC), what, show_file(&config.path));
        found.push(finding.fix("Write an absolute path.").cure(cure));
    }
    found
}

pub(super) fn temporary(evidence: &Evidence) -> Vec<Problem> {
    each(evidence, |flaw, _| {
        let what = "the path is that of Apache's sample file, in /tmp";
        (*flaw == PathFlaw::Temporary).then(|| (Severity::Risk, what.to_owned()))
    })
}

/// `judge` gets the flaw and the value, and returns the severity and the cause.
fn each(
    evidence: &Evidence,
    judge: impl Fn(&PathFlaw, &str) -> Option<(Severity, String)>,
) -> Vec<Problem> {
    let mut found = Vec::new();
    for config in &evidence.configs {
        for (at, directory) in config.directories.iter().enumerate() {
            let value = config.value(directory.key).unwrap_or_default();
            // One move serves both keys.
            let is_repeated = at > 0 && config.value("dataDir") == Some(value);
            let judged = directory.flaw.as_ref().and_then(|flaw| judge(flaw, value));
            if let Some((weight, cause)) = judged.filter(|_| !is_repeated) {
                let what = format!("{}={value}: {cause}", directory.key);
                found.push(finding(evidence, config, directory, weight, what));
            }
        }
    }
    found
}

fn finding(
    evidence: &Evidence,
    config: &ConfigFile,
    directory: &Directory,
    mut weight: Severity,
    mut what: String,
) -> Problem {
    let key = directory.key;
    let used = &directory.path;
    let place = config.place(key);
    if directory.flaw != Some(PathFlaw::Temporary) && directory.intended.as_ref() != Some(used) {
        what += &format!(", so the server uses {}", path(used));
    }
    if directory.has_myid_elsewhere && key == "dataDir" && config.is_member() {
        weight = Severity::Broken;
        what += " and does not find its myid";
    }
    if let [_, _, ..] = directory.with_data[..] {
        let places = directory.with_data.iter().map(|dir| path(&dir.join("version-2")));
        let places = places.collect::<Vec<_>>().join(" ");
        let fix = format!(
            "Several directories hold data. Set {key} to the absolute path of the right one; \
             the others' data is not merged into it."
        );
        return Problem::new(weight.min(Severity::Risk), place, what, format!("ls -l {places}"))
            .fix(fix);
    }
    let Some(intended) = &directory.intended else {
        let fix = format!(
            "Stop the server, move the contents of {} to the intended directory, and set {key} to \
             its absolute path.",
            path(used)
        );
        return Problem::new(weight, place, what, show_file(&config.path)).fix(fix);
    };
    let installation = &evidence.installation;
    let assignment = quote(&format!("{key}={}", intended.display())).into_owned();
    if intended == used {
        let keys = config.directories.iter().filter(|other| other.path == *used);
        let set = |other: &Directory| {
            format!("--set {}", quote(&format!("{}={}", other.key, used.display())))
        };
        let cure = installation.edit(config, &keys.map(set).collect::<Vec<_>>().join(" "), false);
        return Problem::curable(weight, place, what, cure).fix("Write the absolute path.");
    }
    let options = format!("--move {assignment} --from {}", path(used));
    let cure =
        installation.stopped(config, installation.edit(config, &options, directory.needs_root));
    let fix = format!(
        "Stop the server, move its data to {}, write that absolute path, and start it again.",
        path(intended)
    );
    Problem::curable(weight, place, what, cure).fix(fix)
}
