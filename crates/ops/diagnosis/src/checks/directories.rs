//! Checks for files in the wrong directory and for leftover files.

use std::path::Path;

use storage::vfs::OsVfs;
use storage::{Keep, NamedFile, is_set_aside_folder};

use crate::evidence::{DataFiles, Evidence, PidFile};
use crate::finding::{Problem, Severity};
use crate::repair::Repair;
use crate::shell::{move_into, path};

pub(super) fn mixed_up(evidence: &Evidence) -> Vec<Problem> {
    let mut found = Vec::new();
    for data in evidence.data.iter().filter(|data| data.dirs.log_dir() != data.dirs.snap_dir()) {
        let snap_dir = data.dirs.snap_dir();
        let log_dir = data.dirs.log_dir();
        let snapshots = storage::snapshots(&OsVfs, &log_dir).unwrap_or_default();
        let logs = storage::logs(&OsVfs, &snap_dir).unwrap_or_default();
        let mut add = |files: &[NamedFile], what: &str, prefix: &str, from: &Path, to: &Path| {
            let Some(first) = files.first() else { return };
            let parent = path(to.parent().unwrap_or(to));
            let from = path(from);
            let to = path(to);
            let mut cure = format!("mkdir -p {to} && mv -n {from}/{prefix}.* {to}/");
            if evidence.installation.user.is_root() {
                cure += &format!(" && chown --reference={from} {to}");
                if data.files.iter().all(|file| path(&file.path) != parent) {
                    cure += &format!(" {parent}");
                }
            }
            if let Some(config) = evidence.config_of(data) {
                cure = evidence.installation.stopped(config, cure);
            }
            // Without a pid file the command could not stop a running server.
            let can_stop = data.pid_file.as_ref().is_some_and(|file| file.is_live);
            let cure = (can_stop || !evidence.is_in_use(data)).then_some(cure);
            let show = format!("ls -l {from}");
            let finding =
                Problem::new(Severity::Broken, first.path.display(), what, show).cure(cure);
            found.push(finding.fix("Move the files while the server is stopped."));
        };
        add(&snapshots, "snapshots are under dataLogDir", "snapshot", &log_dir, &snap_dir);
        add(&logs, "transaction logs are under dataDir", "log", &snap_dir, &log_dir);
    }
    found
}

/// A command that moves a file out of `version-2`, where a new suffix would not hide it.
pub(super) fn move_aside(data: &DataFiles, file: &Path) -> String {
    move_into(file, &data.dirs.data_dir.join(format!("damaged-{}", crate::repair::timestamp())))
}

pub(super) fn pid_file(evidence: &Evidence) -> Vec<Problem> {
    let wrong = evidence.data.iter().filter_map(|data| data.pid_file.as_ref());
    let found = |file: &PidFile| {
        let what = format!("it names process {:?}, which is not a running server", file.text);
        let next = format!("rm -f {}", path(&file.path));
        Problem::curable(Severity::Risk, file.path.display(), what, next)
            .repair(Some(Repair::RemoveFile { path: file.path.clone() }))
    };
    wrong.filter(|file| !file.is_live).map(found).collect()
}

/// Leftovers of repairs and of interrupted synchronizations.
pub(super) fn leftovers(evidence: &Evidence) -> Vec<Problem> {
    let mut found = Vec::new();
    for data in &evidence.data {
        for file in &data.files {
            let name = file.path.file_name().unwrap_or_default().to_string_lossy();
            let inside = || data.files.iter().filter(|other| other.path.starts_with(&file.path));
            let mib = || inside().map(|file| file.len).sum::<u64>() >> 20;
            let found_with = |weight, what: &str| {
                let show = format!("ls -l {}", path(&file.path));
                Problem::new(weight, file.path.display(), what, show)
            };
            let start = || evidence.installation.control("start", evidence.config_of(data)?);
            found.push(match &*name {
                name if file.is_dir && name == Keep::UntilPurged.folder() => found_with(
                    Severity::Hint,
                    &format!("{} MiB that a leader's snapshot has replaced are kept here", mib()),
                )
                .fix("They are needed only if that snapshot was wrong. Delete them only when the ensemble has all the \
                     data that you expect."),
                name if file.is_dir && is_set_aside_folder(name) => found_with(
                    if data.has_history() { Severity::Hint } else { Severity::Risk },
                    &format!("a replaced history of {} MiB was set aside here", mib()),
                )
                .fix(
                    "It may be the only copy of some nodes. Delete it only when this member \
                      follows its leader and the ensemble has all the data that you expect.",
                ),
                _ if evidence.is_in_use(data) => continue,
                "incoming" if file.is_dir => found_with(
                    Severity::Risk,
                    "the server stopped while it was receiving a history from the leader",
                )
                .fix("Start the server: it completes or repeats the transfer.")
                .cure(start()),
                "incomplete" => found_with(
                    Severity::Risk,
                    "this member has not finished synchronizing with a leader, so it does not vote",
                )
                .fix("Start the server while a quorum of the others runs."),
                name if name.starts_with("pending-") => found_with(
                    Severity::Risk,
                    "the history was being replaced when the server stopped",
                )
                .fix("Start the server: it completes the replacement.")
                .cure(start()),
                name if name.starts_with("snapshot.")
                    && name.ends_with(".tmp")
                    && file.path.parent() == Some(&data.dirs.snap_dir()) =>
                {
                    found_with(Severity::Risk, "an incomplete snapshot, which Java may try to load")
                        .cure(Some(move_aside(data, &file.path)))
                }
                _ => continue,
            });
        }
    }
    found
}
