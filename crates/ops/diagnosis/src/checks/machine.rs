//! Checks of the host: disk, memory, swap and huge pages.

use crate::evidence::{DataFiles, Evidence, FSYNC_FAST};
use crate::finding::{Problem, Severity};
use crate::shell::path;

/// A log grows in steps of 64 MiB.
const FREE_MIN_BYTES: u64 = 256 << 20;
const FREE_FILES_MIN: u64 = 1000;
const UNTIL_REBOOT: &str = "Change it as root. The command lasts until the next reboot.";

pub(super) fn disk_slow(evidence: &Evidence) -> Vec<Problem> {
    let found = |data: &DataFiles| {
        // Judged by the fastest fsync, because other processes may be using the disk.
        let times = data.disk.sync.filter(|times| times.shortest > FSYNC_FAST)?;
        let dir = data.dirs.data_log_dir.display();
        let what = format!(
            "fsync takes {} ms (median), {} ms at best",
            times.median.as_millis(),
            times.shortest.as_millis()
        );
        let next = format!("df -h {}", path(&data.dirs.data_log_dir));
        Some(
            Problem::new(Severity::Risk, dir, what, next)
                .fix("Put dataLogDir on a dedicated disk."),
        )
    };
    evidence.data.iter().filter_map(found).collect()
}

pub(super) fn disk_full(evidence: &Evidence) -> Vec<Problem> {
    let found = |data: &DataFiles| {
        let dir = data.dirs.data_log_dir.display();
        let needed = FREE_MIN_BYTES + 2 * data.snapshots.last().map_or(0, |newest| newest.len);
        let bytes = data.disk.free_bytes.filter(|free| *free < needed);
        let files = data.disk.free_files.filter(|free| *free < FREE_FILES_MIN);
        let what = match (bytes, files) {
            (Some(free), _) => format!(
                "only {} MiB are free; the next snapshot and log need {} MiB",
                free >> 20,
                needed >> 20
            ),
            (_, Some(free)) => format!("only {free} inodes are free"),
            _ => return None,
        };
        let logs = path(&data.dirs.data_log_dir);
        let snapshots = path(&data.dirs.data_dir);
        // If the history does not load, the old files are needed to recover it.
        let can_purge = data.snapshots.len() > 3 && data.history.contents().is_some();
        let purge = evidence.installation.oxkeeper(&format!("purge {logs} {snapshots} -n 3"));
        let fix = "Free space on that file system. Never delete snapshots or logs by hand.";
        let found = Problem::new(Severity::Broken, dir, what, format!("df -h {logs}"));
        Some(found.fix(fix).cure(can_purge.then_some(purge)))
    };
    evidence.data.iter().filter_map(found).collect()
}

pub(super) fn swap(evidence: &Evidence) -> Vec<Problem> {
    let swapped = evidence.data.iter().filter_map(|data| data.user.as_ref());
    let swapped = swapped.filter(|user| user.swapped_kib > 0);
    let mut found: Vec<Problem> = swapped
        .map(|user| {
            let what = format!(
                "{} MiB of the server's memory are swapped out",
                user.swapped_kib.div_ceil(1024)
            );
            Problem::new(
                Severity::Risk,
                user,
                what,
                format!("grep VmSwap /proc/{}/status", user.pid),
            )
            .fix("Set vm.swappiness=1 and restart the server, or add memory.")
        })
        .collect();
    let is_eager = evidence.machine.swappiness.is_some_and(|swappiness| swappiness > 1);
    if found.is_empty() && is_local(evidence) && evidence.machine.swap_bytes > 0 && is_eager {
        let what = "swap is enabled and vm.swappiness is above 1";
        let cure = set_kernel_value(evidence, "proc/sys/vm/swappiness", "1");
        found.push(Problem::curable(Severity::Hint, "this machine", what, cure).fix(UNTIL_REBOOT));
    }
    found
}

pub(super) fn huge_pages(evidence: &Evidence) -> Vec<Problem> {
    if !is_local(evidence) || !evidence.machine.has_huge_pages_always {
        return Vec::new();
    }
    let file = "sys/kernel/mm/transparent_hugepage/enabled";
    let what = "transparent huge pages are enabled for all processes";
    let cure = set_kernel_value(evidence, file, "madvise");
    vec![Problem::curable(Severity::Hint, format!("/{file}"), what, cure).fix(UNTIL_REBOOT)]
}

fn set_kernel_value(evidence: &Evidence, file: &str, value: &str) -> String {
    let write = format!("tee {}", path(&evidence.system.join(file)));
    format!("echo {value} | {}", evidence.installation.as_root(&write))
}

pub(super) fn memory(evidence: &Evidence) -> Vec<Problem> {
    let found = |data: &DataFiles| {
        let total = evidence.machine.memory_bytes?;
        let needed = data.memory_forecast_bytes();
        // A running server has already allocated its share.
        let available = match data.user {
            Some(_) => total,
            None => evidence.machine.available_bytes?,
        };
        (needed > available / 10 * 9).then(|| {
            let what = format!(
                "the newest snapshot needs about {} MiB of memory; {} MiB are available",
                needed >> 20,
                available >> 20
            );
            // `snapshot-summary` would need that memory too.
            let next = format!("ls -l {}", path(&data.dirs.snap_dir()));
            Problem::new(Severity::Broken, data.dirs.data_dir.display(), what, next)
                .fix("Give the server more memory.")
        })
    };
    evidence.data.iter().filter_map(found).collect()
}

/// Whether this machine holds a server's data.
fn is_local(evidence: &Evidence) -> bool {
    !evidence.data.is_empty()
}
