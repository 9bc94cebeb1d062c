//! Checks of logs, snapshots and epoch files: would a server start from them without losing data?

use storage::{Error, Note, RecoveryError};

use super::cause;
use super::directories::move_aside;
use super::repairs::{damaged, is_member};
use crate::evidence::{DataFiles, Evidence, History, Server};
use crate::finding::{Problem, Severity};
use crate::repair::Repair;
use crate::shell::path as quoted;

/// A larger backward step means that the clock was set, not slewed.
const CLOCK_BACK_MIN_MS: i64 = 5000;
const CHECK_AGAIN: &str = "Check again first: after a full sync, a Java server's files can have a \
     gap until it has rewritten its newest snapshot. If the gap stays, the files are damaged.";

/// Findings for recovery errors, except those that a running server's writes can cause.
fn refused(
    evidence: &Evidence,
    judge: impl Fn(&DataFiles, &RecoveryError) -> Option<Problem>,
) -> Vec<Problem> {
    let refusal = |data: &DataFiles| match &data.history {
        History::Refused(error) if !is_race(evidence, data, error) => judge(data, error),
        _ => None,
    };
    evidence.data.iter().filter_map(refusal).collect()
}

/// A running server may have changed the files while they were read. Without a leader it does not
/// extend its history.
fn is_race(evidence: &Evidence, data: &DataFiles, error: &RecoveryError) -> bool {
    let servers = || evidence.servers.iter();
    let is_idle = servers().any(Server::is_zookeeper) && !servers().any(Server::is_serving);
    data.user.is_some()
        && match error {
            RecoveryError::Storage(Error::Io { .. }) => true,
            RecoveryError::EndIsMissing { .. } => !is_idle,
            _ => false,
        }
}

pub(super) fn log_damaged(evidence: &Evidence) -> Vec<Problem> {
    refused(evidence, |data, error| match error {
        RecoveryError::Storage(Error::DamagedLog { path, .. } | Error::NotALog { path, .. })
        | RecoveryError::BadTxn { path, .. } => Some(damaged(evidence, data, path, cause(error))),
        RecoveryError::Storage(error @ (Error::Io { path, .. } | Error::ShortHeader { path })) => {
            let next = format!("ls -ld {}", quoted(path));
            Some(Problem::new(Severity::Broken, path.display(), cause(error), next))
        }
        _ => None,
    })
}

pub(super) fn gap(evidence: &Evidence) -> Vec<Problem> {
    refused(evidence, |data, error| match error {
        RecoveryError::Gap { path, .. } | RecoveryError::EndIsMissing { dir: path, .. } => {
            let found = damaged(evidence, data, path, error.cause());
            let may_end = matches!(error, RecoveryError::Gap { .. }) && evidence.is_in_use(data);
            Some(if may_end { found.first_step(CHECK_AGAIN) } else { found })
        }
        _ => None,
    })
}

pub(super) fn no_snapshot(evidence: &Evidence) -> Vec<Problem> {
    refused(evidence, |data, error| {
        let place = match error {
            RecoveryError::LogsWithoutSnapshot { dir }
            | RecoveryError::NoSnapshotLoads { dir, .. } => dir,
            RecoveryError::LogsDoNotReach { path, .. }
            | RecoveryError::Storage(Error::DamagedSnapshot { path, .. }) => path,
            _ => return None,
        };
        Some(damaged(evidence, data, place, cause(error)))
    })
}

/// Findings for what recovery would repair or skip.
fn noted(
    evidence: &Evidence,
    judge: impl Fn(&DataFiles, &Note) -> Option<Problem>,
) -> Vec<Problem> {
    let mut found = Vec::new();
    for data in &evidence.data {
        // The tail of a log that is being written looks torn.
        let History::Recovered(recovered, _) = &data.history else { continue };
        if !evidence.is_in_use(data) {
            found.extend(recovered.notes.iter().filter_map(|note| judge(data, note)));
        }
    }
    found
}

pub(super) fn torn(evidence: &Evidence) -> Vec<Problem> {
    // Not truncate or rm: by the time they run, a server may have written to the file.
    let cure = |data: &DataFiles| {
        let target = evidence.config_of(data).map_or(&data.dirs.data_dir, |config| &config.path);
        evidence
            .installation
            .oxkeeper(&format!("doctor --fix --yes --only log-torn {}", quoted(target)))
    };
    noted(evidence, |data, note| match note {
        Note::CutTornTail { path, offset, len_before, .. } => {
            let what = format!(
                "it ends in a partial record at offset {offset}; the file has {len_before} bytes. \
                 No acknowledged write is lost, but Java may refuse to start"
            );
            let repair = Repair::Cut { path: path.clone(), len: *offset, len_before: *len_before };
            Some(
                Problem::curable(Severity::Risk, path.display(), what, cure(data))
                    .repair(Some(repair)),
            )
        }
        Note::RemovedUnfinishedLog { path } => {
            let what =
                "its creation was interrupted; it has no records, but Java may refuse to start";
            let repair = Repair::RemoveFile { path: path.clone() };
            Some(
                Problem::curable(Severity::Risk, path.display(), what, cure(data))
                    .repair(Some(repair)),
            )
        }
        _ => None,
    })
}

/// Recovery accepts a snapshot without logs, and so would lose what was logged elsewhere.
pub(super) fn logs_missing(evidence: &Evidence) -> Vec<Problem> {
    let found = |data: &DataFiles| {
        data.snapshots.last().filter(|newest| newest.zxid.0 > 0)?;
        data.logs.is_empty().then(|| {
            let what = "there are snapshots but no transaction logs; has dataLogDir changed?";
            let next = format!("ls -l {}", quoted(&data.dirs.snap_dir()));
            Problem::new(Severity::Hint, data.dirs.log_dir().display(), what, next)
                .fix("If so, move the log.* files from there before you start the server.")
        })
    };
    evidence.data.iter().filter_map(found).collect()
}

pub(super) fn snapshot_damaged(evidence: &Evidence) -> Vec<Problem> {
    noted(evidence, |data, note| match note {
        Note::SkippedSnapshot { path, reason } => {
            let what = format!(
                "it cannot be loaded ({reason}); recovery uses an older snapshot and the logs"
            );
            Some(Problem::curable(Severity::Risk, path.display(), what, move_aside(data, path)))
        }
        _ => None,
    })
}

pub(super) fn epochs(evidence: &Evidence) -> Vec<Problem> {
    let found = |data: &DataFiles| {
        let error = data.epoch_error.as_ref().filter(|_| !evidence.is_in_use(data))?;
        let dir = data.dirs.snap_dir();
        if is_member(evidence, data) {
            return Some(damaged(evidence, data, &dir, cause(error)));
        }
        // A standalone server has made no promises to others, and derives its epochs from its data.
        let epochs = ["currentEpoch", "acceptedEpoch"].map(|name| dir.join(name));
        let existing =
            epochs.iter().filter(|file| data.files.iter().any(|listed| listed.path == **file));
        let cure = existing.map(|file| move_aside(data, file)).collect::<Vec<_>>().join(" && ");
        let found = Problem::curable(Severity::Broken, dir.display(), cause(error), cure);
        Some(found.fix("A standalone server needs no epoch files; move them aside."))
    };
    evidence.data.iter().filter_map(found).collect()
}

pub(super) fn digest(evidence: &Evidence) -> Vec<Problem> {
    let found = |data: &DataFiles| {
        let mismatch = data.history.contents()?.digest_mismatch?;
        let what = format!(
            "digest mismatch after transaction {}: the replayed tree has digest {}, the log \
             records {}",
            mismatch.zxid, mismatch.actual, mismatch.expected
        );
        Some(damaged(evidence, data, &data.dirs.snap_dir(), what))
    };
    evidence.data.iter().filter_map(found).collect()
}

/// Finds the first zxid at which two servers have different transactions.
pub(super) fn diverged(evidence: &Evidence) -> Vec<Problem> {
    let Some((first, others)) = evidence.data.split_first() else { return Vec::new() };
    let found = |other: &DataFiles| {
        let known = &first.recent.txns;
        let differs = other
            .recent
            .txns
            .iter()
            .find(|(zxid, txn)| known.get(zxid).is_some_and(|ours| ours != *txn));
        let same_end = || {
            let a = first.history.contents()?;
            let b = other.history.contents()?;
            (a.last_zxid == b.last_zxid && a.digest != b.digest).then_some(a.last_zxid)
        };
        let zxid = differs.map(|(zxid, _)| *zxid).or_else(same_end)?;
        let what = format!(
            "its history diverges from that of {} at transaction {zxid}",
            first.dirs.data_dir.display()
        );
        let place = other.dirs.data_dir.display();
        // Either history may be the wrong one, so the command only compares them.
        let newest = |data: &DataFiles| data.snapshots.last().map(|file| file.path.clone());
        let next = match (newest(first), newest(other)) {
            (Some(a), Some(b)) => {
                let words =
                    format!("snapshot-compare -l {} -r {} -b 1 -n 1", quoted(&a), quoted(&b));
                evidence.installation.oxkeeper(&words)
            }
            _ => format!("ls -l {}", quoted(&other.dirs.log_dir())),
        };
        Some(Problem::new(Severity::Broken, place, what, next))
    };
    others.iter().filter_map(found).collect()
}

pub(super) fn clock_back(evidence: &Evidence) -> Vec<Problem> {
    let found = |data: &DataFiles| {
        let (zxid, back_ms) = data.recent.clock_back.filter(|(_, ms)| *ms > CLOCK_BACK_MIN_MS)?;
        let what =
            format!("the leader's clock went back at transaction {zxid}, by {} s", back_ms / 1000);
        let found = Problem::new(Severity::Risk, data.dirs.log_dir().display(), what, "date -u");
        Some(found.fix("Synchronize the clocks of all hosts with NTP."))
    };
    evidence.data.iter().filter_map(found).collect()
}
