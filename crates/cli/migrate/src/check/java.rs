//! Findings in the running Java server: whether its files still describe it, and can start it again.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use config::Config;

use super::{Finding, change, stop};
use crate::SUPERVISOR_OPTIONS;
use crate::launch::Launch;
use crate::process::{Process, is_server_jar};
use crate::site::Site;

pub(super) fn all(site: &Site, config: &Config, process: &Process, java: &Launch) -> Vec<Finding> {
    let open = process.open_files();
    let mut found = Vec::new();
    let restart = "restart Java, and check again";
    let is_foreign = |dir: &&Path| {
        dir.ends_with("version-2")
            && [&config.data_dir, &config.data_log_dir]
                .iter()
                .all(|own| !same_file::is_same_file(dir, own.join("version-2")).unwrap_or(false))
    };
    if let Some(dir) = open.iter().filter_map(|file| file.parent()).find(is_foreign) {
        let what = format!("Java writes to {}, which zoo.cfg no longer names", dir.display());
        found.push(stop("data", what, "correct dataDir and dataLogDir"));
    }
    let is_after_start = |time: SystemTime| {
        time.elapsed().ok().zip(process.age()).is_some_and(|(since, age)| since < age)
    };
    if fs::metadata(&site.config_file).and_then(|file| file.modified()).is_ok_and(is_after_start) {
        let what = "zoo.cfg was changed after Java had started, and the swap applies that";
        found.push(change("configuration", what, format!("if in doubt, {restart}")));
    }
    for file in java.properties().options_files() {
        if last_change(file).is_some_and(is_after_start) {
            let file = file.display();
            let what = format!("{file} was changed after Java's start, so its flags are unknown");
            found.push(stop("configuration", what, restart));
        }
    }
    let class_path = class_path(java);
    if open.iter().any(|file| is_server_jar(file))
        && class_path
            .is_some_and(|files| !files.iter().any(|file| is_server_jar(file) && file.exists()))
    {
        let what = "ZooKeeper's jar has left Java's class path, so Java could not be started again";
        found.push(stop("rollback", what, restart));
    }
    let commands = format!("pass {SUPERVISOR_OPTIONS} to swap");
    if let Some(name) = process.supervisor() {
        found.push(change("supervisor", format!("{name} runs the server"), commands));
    } else if let Some(shell) = process.parent_shell() {
        let what = format!("the shell with pid {shell} has started Java, and may start it again");
        found.push(change("supervisor", what, format!("if it is a loop, {commands}")));
    }
    found
}

/// The 9 of `zookeeper-3.9.6.jar`.
pub(crate) fn minor_release(java: &Launch) -> Option<u32> {
    class_path(java)?.iter().find_map(|jar| {
        let version = jar.file_name()?.to_str()?.strip_prefix("zookeeper-3.")?;
        version.split('.').next()?.parse().ok()
    })
}

/// Of the file or the link to it. The modification time would miss `mv` and `cp -p`.
fn last_change(file: &Path) -> Option<SystemTime> {
    let changed = |meta: fs::Metadata| {
        let since =
            Duration::new(meta.ctime().try_into().ok()?, meta.ctime_nsec().try_into().ok()?);
        Some(SystemTime::UNIX_EPOCH + since)
    };
    [fs::metadata(file), fs::symlink_metadata(file)].into_iter().flatten().filter_map(changed).max()
}

/// With wildcards expanded; `None` if neither a flag nor a variable names it.
fn class_path(java: &Launch) -> Option<Vec<PathBuf>> {
    let text = java.java_command().class_path;
    let expand = |entry: &str| match entry.strip_suffix('*') {
        Some(dir) => {
            let files = fs::read_dir(java.directory.join(dir)).into_iter().flatten().flatten();
            files.map(|file| file.path()).collect()
        }
        // Debian's jars are links with other names.
        None => Vec::from_iter(java.directory.join(entry).canonicalize()),
    };
    Some(text.or(java.variable("CLASSPATH"))?.split(':').flat_map(expand).collect())
}
