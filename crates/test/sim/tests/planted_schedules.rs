//! A schedule that cannot fail is worth nothing: with its bug put back, each of these must.
#![cfg(feature = "planted")]

use std::fs;
use std::path::Path;
use std::sync::PoisonError;

use sim::Defect;

const BUGS: [(Defect, &[&str]); 19] = [
    (Defect::NewLeaderAckedEarly, &["zk3911", "zk4646"]),
    (Defect::EpochBeforeHistory, &["zk4643", "zk4785"]),
    (Defect::WriterNotFenced, &["zk4712"]),
    (Defect::NoContiguityCheck, &["zk2418", "zk2846", "zk4352", "zk4925"]),
    (Defect::PositionFromMemory, &["zk3642"]),
    (Defect::SnapshotOfUncommitted, &["zk1549", "zk4837"]),
    (Defect::CutNotSynced, &["trunc_power"]),
    (Defect::RenameNotSynced, &["epoch_dirsync"]),
    (Defect::SnapshotInPlace, &["zk2310"]),
    (Defect::NewLeaderBeforeSnapshot, &["zk3104"]),
    (Defect::VoteWithoutEpoch, &["zk1419"]),
    (Defect::ForwardedTwice, &["keep_killed"]),
    (Defect::EventMissed, &["keep_killed"]),
    (Defect::MoveIgnored, &["keep_moved_to_leader"]),
    (Defect::EarlyCommitUnlogged, &["early_commit_unlogged"]),
    (
        Defect::EarlyCommitTruncated,
        &["early_commit_lost_ack", "early_commit_observer", "early_commit_wiped"],
    ),
    (Defect::EarlyCommitUnread, &["early_commit_reads"]),
    (Defect::SyncUnconfirmed, &["zk1675"]),
    (
        Defect::ReadBarrierUnconfirmed,
        &["linearizable_deposed", "linearizable_old_ping", "linearizable_reconfig"],
    ),
];

#[test]
fn schedules_fail_with_their_bugs() {
    let _alone = crate::planted::ALONE.lock().unwrap_or_else(PoisonError::into_inner);
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("schedules");
    for (defect, names) in BUGS {
        for name in names {
            let path = folder.join(name).with_extension("txt");
            let text = fs::read_to_string(path).expect("the schedule can be read");
            Defect::remove();
            let failure = sim::play_with(&text, defect).expect_err(name);
            println!("{name}.txt:{}: {}", failure.line, failure.why);
        }
    }
}
