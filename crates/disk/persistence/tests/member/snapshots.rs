//! Snapshots are checked, and what they replace is kept.

use persistence::SnapshotJob;
use proto::ServerId;
use zab::disk::SnapshotOrigin;
use zab::integrity::{Cause, RepairReason};

use super::*;

const REPLACED_LOG: &str = "/data/version-2/set-aside.replaced/log.100000001";
const LEADER: Option<ServerId> = Some(ServerId(3));

/// Writes a snapshot whose stated digest is off by `error`; returns the digest of its nodes.
pub(super) fn write_snapshot(files: &Files, error: i64) -> storage::Result<i64> {
    let tree = files.load(Scope::Everything).unwrap().tree;
    let mut plan = tree.begin_snapshot();
    plan.digest.digest += error;
    let mut job = SnapshotJob::begin(files, &peer::Snapshot { plan, sessions: Vec::new() })?;
    job.collect(&tree, 100);
    assert!(job.write()?);
    let digest = job.digest();
    job.finish().map(|_| digest)
}

/// Stages a leader's snapshot, and returns the command that installs it.
fn receive(vfs: &MemVfs, disk: &mut Disk, is_other_history: bool) -> StorageCommand {
    let (leader, zxid, mut sent) = (files(&ten_writes().0), Zxid::new(1, 10), Vec::new());
    let stated = write_snapshot(&leader, 0).unwrap();
    leader.send_snapshot(zxid, &mut sent).unwrap();
    let (incoming, digest) = files(vfs).receive_snapshot(zxid, &mut &sent[..]).unwrap();
    assert_eq!(digest, stated);
    disk.stage(Box::new(incoming));
    let origin = SnapshotOrigin { leader: LEADER, is_other_history, is_disputed: false };
    StorageCommand::Install { zxid, upto: zxid, committed: zxid, origin }
}

#[test]
fn a_snapshot_that_contradicts_its_digest_is_not_written() {
    let (vfs, _disk) = ten_writes();
    assert!(matches!(write_snapshot(&files(&vfs), 1), Err(storage::Error::WrongTree { .. })));
    assert!(vfs.read("/data/version-2/snapshot.10000000a").is_err());
}

#[test]
fn replaced_files_stay_while_they_are_among_the_retained_snapshots() {
    let (vfs, mut disk) = ten_writes();
    for _ in 0..3 {
        let install = receive(&vfs, &mut disk, false);
        disk.execute(install).unwrap();
    }
    disk.execute(StorageCommand::ConfirmCopy).unwrap();
    let files = files(&vfs);
    for counter in 11..=12 {
        storage::purge(&vfs, &files.dirs, 3).unwrap();
        assert!(vfs.read(REPLACED_LOG).is_ok(), "{counter}");
        let zxid = Zxid::new(1, counter);
        disk.append(zxid, &error_txn(zxid)).unwrap();
        disk.commit().unwrap();
        write_snapshot(&files, 0).unwrap();
    }
    storage::purge(&vfs, &files.dirs, 3).unwrap();
    assert!(vfs.read(REPLACED_LOG).is_ok(), "the newest goes only when space is short");
    storage::purge_replaced(&vfs, &files.dirs, 3, 0).unwrap();
    assert!(vfs.read(REPLACED_LOG).is_err());
    assert_eq!(start(&vfs).1.copy_of, None);
}

#[test]
fn a_purge_does_not_disturb_an_interrupted_installation() {
    for call in 0.. {
        let (vfs, mut disk) = ten_writes();
        for counter in 11..=14 {
            let zxid = Zxid::new(1, counter);
            disk.roll().unwrap();
            disk.append(zxid, &error_txn(zxid)).unwrap();
            disk.commit().unwrap();
            write_snapshot(&files(&vfs), 0).unwrap();
        }
        let install = receive(&vfs, &mut disk, false);
        vfs.stop_at(vfs.calls() + call);
        let is_done = disk.execute(install).is_ok();
        let vfs = vfs.crash(Crash::KeepAll);
        storage::purge(&vfs, &files(&vfs).dirs, 3).unwrap();
        assert_eq!(start(&vfs).1.integrity, Integrity::Intact, "call {call}");
        if is_done {
            let kept = storage::snapshots(&vfs, "/data/version-2/set-aside.replaced".as_ref());
            let kept = Vec::from_iter(kept.unwrap().iter().map(|file| file.zxid.counter()));
            assert_eq!(kept, [13, 14]);
            break;
        }
    }
}

#[test]
fn a_crash_neither_loses_the_old_files_nor_hides_the_copy() {
    for (is_other_history, kept) in [(false, REPLACED_LOG), (true, KEPT_LOG)] {
        for call in 0.. {
            let (vfs, mut disk) = ten_writes();
            let install = receive(&vfs, &mut disk, is_other_history);
            vfs.stop_at(vfs.calls() + call);
            let is_done = disk.execute(install).is_ok();
            let vfs = vfs.crash(Crash::Torn(call));
            let (_, recovered, last) = start(&vfs);
            assert_eq!((recovered.integrity, last), (Integrity::Intact, Zxid::new(1, 10)));
            if is_done || vfs.read(LOG).is_err() {
                assert!(vfs.read(kept).is_ok() && recovered.copy_of == LEADER, "call {call}");
            }
            if is_done {
                break;
            }
        }
    }
}

#[test]
fn copies_in_a_dispute_do_not_displace_the_files_that_were_set_aside() {
    let (vfs, mut disk) = ten_writes();
    for _ in 0..3 {
        let mut install = receive(&vfs, &mut disk, false);
        let StorageCommand::Install { origin, .. } = &mut install else { unreachable!() };
        origin.is_disputed = true;
        disk.execute(install).unwrap();
        assert!(vfs.read(KEPT_LOG).is_ok());
    }
}

#[test]
fn a_dispute_outlasts_a_crash_and_ends_with_a_snapshot() {
    let (vfs, mut disk) = ten_writes();
    disk.execute(StorageCommand::Dispute(Some(Zxid::new(1, 7)))).unwrap();
    let vfs = vfs.crash(Crash::Torn(0));
    let (mut disk, recovered, last) = start(&vfs);
    assert_eq!(recovered.disputed_at, Some(last));

    let install = receive(&vfs, &mut disk, true);
    disk.execute(install).unwrap();
    assert_eq!(start(&vfs.crash(Crash::Torn(0))).1.disputed_at, None);
}

#[test]
fn the_transactions_of_another_history_are_not_missed_in_the_leaders() {
    let (vfs, mut disk) = ten_writes();
    let (own, leaders) = (Zxid::new(1, 11), Zxid::new(2, 1));
    disk.append(own, &error_txn(own)).unwrap();
    disk.commit().unwrap();
    disk.checkpoint(own);
    let StorageCommand::Install { zxid, origin, .. } = receive(&vfs, &mut disk, true) else {
        unreachable!()
    };
    disk.append(leaders, &error_txn(leaders)).unwrap();
    disk.commit().unwrap();
    let install = StorageCommand::Install { zxid, upto: leaders, committed: leaders, origin };
    disk.execute(install).unwrap();
    disk.execute(StorageCommand::CurrentEpoch(Epoch(2))).unwrap();
    let (_, recovered, last) = start(&vfs);
    assert_eq!((recovered.integrity, last), (Integrity::Intact, leaders));
}

#[test]
fn repairs_that_do_not_help_keep_the_first_files() {
    let (vfs, mut disk) = ten_writes();
    let reason =
        RepairReason { cause: Cause::Diverged(Zxid::new(1, 10)), had: HistoryEnd::default() };
    for _ in 0..4 {
        disk.execute(StorageCommand::BeginRepair(reason)).unwrap();
        (disk, ..) = start(&vfs);
        let install = receive(&vfs, &mut disk, false);
        disk.execute(install).unwrap();
        disk.execute(StorageCommand::CurrentEpoch(Epoch(1))).unwrap();
    }
    assert!(vfs.read(KEPT_LOG).is_ok());
}
