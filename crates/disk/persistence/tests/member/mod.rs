//! A member's disk when it is full, new, lost or damaged.

mod copies;
mod snapshots;

use std::sync::Arc;

use peer::StorageCommand;
use persistence::{Disk, ExecuteError, Files, MemberOptions, Scope};
use proto::{Data, EphemeralRules, OpCode, SessionId, Txn, TxnDigest, TxnHeader, TxnRecord, Zxid};
use storage::log::LogOptions;
use storage::vfs::{Crash, MemVfs, Vfs};
use storage::{DataDirs, RecoveryOptions};
use tree::{NodeId, Options};
use zab::election::HistoryEnd;
use zab::integrity::{Integrity, Recovered};
use zab::{Epoch, ReplayLimits};

fn files(vfs: &MemVfs) -> Files {
    let dirs = DataDirs::new("/data");
    dirs.prepare(vfs, true).unwrap();
    Files {
        vfs: Arc::new(vfs.clone()),
        dirs,
        recovery: RecoveryOptions { db_autocreate: false, ..RecoveryOptions::default() },
        log: LogOptions { prealloc_bytes: 0, ..LogOptions::default() },
        tree: Options { hash_seed: 1, digest: true, ephemeral: EphemeralRules::default() },
        replay_limits: ReplayLimits::default(),
        feed: persistence::feed_directly,
    }
}

/// Starts a member; returns how far its history reaches.
fn start(vfs: &MemVfs) -> (Disk, Recovered, Zxid) {
    let opened = files(vfs).open_member(MemberOptions::default()).unwrap();
    (opened.disk, opened.recovered, opened.loaded.recovered.last_zxid)
}

fn new_disk() -> MemVfs {
    let vfs = MemVfs::new();
    vfs.put("/data/initialize", b"");
    vfs
}

fn error_txn(zxid: Zxid) -> Vec<u8> {
    let op = OpCode::Error.code();
    let header = TxnHeader { client_id: SessionId(1), cxid: 1, zxid, time_ms: 0, op };
    let mut bytes = Vec::new();
    TxnRecord { header, txn: Txn::Error { code: -101 }, digest: None, writer: None }
        .encode(&mut bytes);
    bytes
}

#[test]
fn a_lost_disk_is_not_relied_on_before_it_is_whole_again() {
    let vfs = new_disk();
    assert_eq!(start(&vfs).1.integrity, Integrity::Intact);
    let vfs = MemVfs::new();
    let (mut disk, recovered, found) = start(&vfs);
    assert_eq!((recovered.integrity, found), (Integrity::Uninitialized, Zxid(-1)));
    // Whatever comes before the history is complete does not count, also after a crash.
    disk.execute(StorageCommand::AcceptedEpoch(Epoch(1))).unwrap();
    disk.execute(StorageCommand::Truncate { to: Zxid::ZERO, reload: false }).unwrap();
    let vfs = vfs.crash(Crash::LoseUnsynced);
    let (mut disk, recovered, found) = start(&vfs);
    assert_eq!((recovered.integrity.may_vote(), found), (false, Zxid::ZERO));
    disk.execute(StorageCommand::CurrentEpoch(Epoch(1))).unwrap();
    assert_eq!(start(&vfs.crash(Crash::LoseUnsynced)).1.integrity, Integrity::Intact);
}

const LOG: &str = "/data/version-2/log.100000001";
const KEPT_LOG: &str = "/data/version-2/set-aside/log.100000001";

/// A member of epoch 1 with ten transactions, each with a sync of its own.
fn ten_writes() -> (MemVfs, Disk) {
    let vfs = new_disk();
    let (mut disk, ..) = start(&vfs);
    disk.execute(StorageCommand::CurrentEpoch(Epoch(1))).unwrap();
    for zxid in (1..=10).map(|counter| Zxid::new(1, counter)) {
        disk.append(zxid, &error_txn(zxid)).unwrap();
        disk.commit().unwrap();
    }
    (vfs, disk)
}

fn zero_log_from(vfs: &MemVfs, offset: usize) -> Vec<u8> {
    let mut bytes = vfs.read(LOG).unwrap();
    bytes[offset..].fill(0);
    vfs.put(LOG, &bytes);
    bytes
}

#[test]
fn a_write_costs_no_call_for_the_state_file() {
    let (vfs, mut disk) = ten_writes();
    let (before, zxid) = (vfs.calls(), Zxid::new(1, 11));
    disk.append(zxid, &error_txn(zxid)).unwrap();
    disk.commit().unwrap();
    assert_eq!(vfs.calls() - before, 2, "one write and one sync");
}

#[test]
fn damaged_files_stay_as_they_are_until_a_leader_replaces_them() {
    let (vfs, disk) = ten_writes();
    disk.close(Zxid::ZERO);
    let intact = vfs.read(LOG).unwrap();
    let mut damaged = intact.clone();
    damaged[190] ^= 1;
    vfs.put(LOG, &damaged);
    let had = Some(HistoryEnd::of_record(Zxid::new(1, 3)));
    assert_eq!(start(&vfs).1.integrity, Integrity::Damaged { had });
    vfs.put(LOG, &intact);
    assert_eq!(start(&vfs).1.integrity, Integrity::Intact, "the fault was only in the reading");

    vfs.put(LOG, &damaged);
    let (mut disk, ..) = start(&vfs);
    disk.execute(StorageCommand::Truncate { to: Zxid::ZERO, reload: false }).unwrap();
    // An interrupted repair does not push the copy out.
    for _ in 0..2 {
        (disk, ..) = start(&vfs);
        disk.execute(StorageCommand::Truncate { to: Zxid::ZERO, reload: false }).unwrap();
    }
    disk.execute(StorageCommand::CurrentEpoch(Epoch(1))).unwrap();
    assert_eq!(vfs.read(KEPT_LOG).unwrap(), damaged);
    let (disk, recovered, _) = start(&vfs);
    assert_eq!((recovered.integrity, disk.repairs()), (Integrity::Intact, 1));
}

/// The files of `ten_writes`, restored into an empty directory.
fn restored() -> MemVfs {
    let ((backup, _), vfs) = (ten_writes(), MemVfs::new());
    vfs.create_dir_all("/data/version-2".as_ref()).unwrap();
    for path in [LOG, "/data/version-2/snapshot.0"] {
        vfs.put(path, &backup.read(path).unwrap());
    }
    vfs
}

fn cut(counter: u32) -> StorageCommand {
    StorageCommand::Truncate { to: Zxid::new(1, counter), reload: false }
}

#[test]
fn a_member_that_ran_standalone_or_has_no_state_file_keeps_a_copy() {
    for ran_standalone in [false, true] {
        let (vfs, disk) = ten_writes();
        disk.close(Zxid::ZERO);
        if ran_standalone {
            drop(files(&vfs).open_standalone().unwrap())
        } else {
            vfs.remove("/data/version-2/oxkeeper.state".as_ref()).unwrap()
        }
        let whole = vfs.read(LOG).unwrap();
        start(&vfs).0.execute(cut(5)).unwrap();
        assert_eq!(vfs.read(KEPT_LOG).unwrap(), whole);
    }
}

#[test]
fn a_crash_at_any_point_of_the_copy_loses_nothing() {
    let mut partial_copies = 0;
    for call in 0.. {
        let vfs = restored();
        vfs.put("/data/version-2/set-aside/log.1", b"of an earlier repair");
        let (whole, (mut disk, ..)) = (vfs.read(LOG).unwrap(), start(&vfs));
        vfs.stop_at(vfs.calls() + call);
        if disk.execute(cut(5)).is_ok() {
            break;
        }
        let vfs = vfs.crash(Crash::LoseUnsynced);
        let is_partial = vfs.read("/data/version-2/set-aside/partial-copy").is_ok();
        start(&vfs).0.execute(cut(5)).unwrap();
        assert_eq!(vfs.read(KEPT_LOG).unwrap(), whole, "call {call}");
        if is_partial {
            partial_copies += 1;
            assert!(vfs.read("/data/version-2/set-aside.old/log.1").is_ok(), "call {call}");
        }
    }
    assert!(partial_copies > 0);
}

#[test]
fn restored_files_are_copied_before_their_first_leader_changes_them() {
    for (empty_votes, is_synchronized) in [(false, false), (true, false), (false, true)] {
        let vfs = restored();
        let whole = vfs.read(LOG).unwrap();
        let options = MemberOptions { empty_votes, ..Default::default() };
        let restart = || files(&vfs).open_member(options).unwrap().disk;
        restart().execute(StorageCommand::AcceptedEpoch(Epoch(2))).unwrap();
        if is_synchronized {
            restart().execute(StorageCommand::CurrentEpoch(Epoch(2))).unwrap();
        }
        restart().execute(cut(5)).unwrap();
        restart().execute(cut(3)).unwrap();
        let kept = vfs.crash(Crash::LoseUnsynced).read(KEPT_LOG);
        assert_eq!(kept.ok(), (!is_synchronized).then_some(whole));
    }
}

#[test]
fn restored_files_are_not_changed_without_room_for_their_copy() {
    let vfs = restored();
    let (whole, (mut disk, ..)) = (vfs.read(LOG).unwrap(), start(&vfs));
    vfs.put("/data/version-2/set-aside/log.1", b"of an earlier repair");
    vfs.set_capacity(Some(vfs.used_bytes() + 500));
    for _ in 0..3 {
        assert!(matches!(disk.execute(cut(5)), Err(ExecuteError::DiskFull(_))));
        assert_eq!(vfs.read(LOG).unwrap(), whole);
    }
    vfs.set_capacity(None);
    disk.execute(cut(5)).unwrap();
    assert_eq!(vfs.read(KEPT_LOG).unwrap(), whole);
    assert!(vfs.read("/data/version-2/set-aside.old/log.1").is_ok());
}

#[test]
fn a_server_without_others_refuses_until_the_loss_is_accepted() {
    for is_member in [false, true] {
        let (vfs, mut disk) = ten_writes();
        disk.checkpoint(Zxid::ZERO);
        let files = files(&vfs);
        assert_eq!(files.accept_data_loss(is_member).unwrap(), None);
        let mut bytes = vfs.read(LOG).unwrap();
        bytes[300] ^= 1;
        vfs.put(LOG, &bytes);
        let open = || {
            if is_member {
                files.open_member(MemberOptions { is_only_voter: true, ..Default::default() })
            } else {
                files.open_standalone()
            }
        };
        assert!(open().is_err());
        let accepted = files.accept_data_loss(is_member).unwrap().unwrap();
        assert_eq!(accepted.recorded, Zxid::new(1, 10));
        assert!((Zxid::new(1, 1)..Zxid::new(1, 10)).contains(&accepted.last), "{accepted:?}");
        assert_eq!(vfs.read(KEPT_LOG).unwrap(), bytes);
        let opened = open().unwrap();
        assert_eq!(opened.loaded.restored.last_zxid, accepted.last);
        assert_eq!(opened.recovered.integrity, Integrity::Intact);
    }
}

#[test]
fn a_log_that_is_gone_is_noticed_right_after_its_first_write() {
    let (vfs, _killed) = ten_writes();
    vfs.remove(LOG.as_ref()).unwrap();
    let refusal = files(&vfs).open_standalone().err().unwrap().to_string();
    assert!(refusal.contains("is the volume of dataLogDir mounted?"), "{refusal}");
    assert!(!start(&vfs).1.integrity.may_vote());
}

/// A member that crashes before the state file knows where epoch 1 ends. The next epoch begins
/// another log.
fn crash_after_epoch_change() -> MemVfs {
    let (vfs, mut disk) = ten_writes();
    disk.execute(StorageCommand::CurrentEpoch(Epoch(2))).unwrap();
    disk.roll().unwrap();
    let state_path = format!("/data/version-2/{}", storage::STATE_FILE);
    let state = vfs.read(&state_path).unwrap();
    let zxid = Zxid::new(2, 1);
    disk.append(zxid, &error_txn(zxid)).unwrap();
    disk.commit().unwrap();
    vfs.put(&state_path, &state);
    vfs
}

#[test]
fn a_deleted_end_of_an_epoch_is_noticed_although_a_crash_left_it_unrecorded() {
    for has_restarted in [false, true] {
        let vfs = crash_after_epoch_change();
        if has_restarted {
            assert_eq!(start(&vfs).1.integrity, Integrity::Intact);
        }
        vfs.remove(LOG.as_ref()).unwrap();
        let had = Some(HistoryEnd::default());
        assert_eq!(start(&vfs).1.integrity, Integrity::Damaged { had }, "{has_restarted}");
    }
}

#[test]
fn a_log_that_java_has_cut_under_a_later_leader_is_no_damage() {
    let (vfs, disk) = ten_writes();
    disk.close(Zxid::ZERO);
    zero_log_from(&vfs, 16);
    vfs.put("/data/version-2/acceptedEpoch", b"2");
    vfs.put("/data/version-2/currentEpoch", b"2");
    for _ in 0..2 {
        let recovered = start(&vfs).1;
        assert_eq!(
            (recovered.integrity, recovered.position.current),
            (Integrity::Intact, Epoch(2))
        );
    }
}

#[test]
fn copies_of_logs_and_snapshots_are_ignored() {
    let (vfs, _killed) = ten_writes();
    vfs.put(format!("{LOG}.bak"), &vfs.read(LOG).unwrap()[..200]);
    vfs.put("/data/version-2/snapshot.0.orig", b"half a copy");
    let recovered = files(&vfs).load(Scope::Everything).unwrap().recovered;
    let ignored =
        recovered.notes.iter().filter(|it| matches!(it, storage::Note::IgnoredCopy { .. }));
    assert_eq!((recovered.last_zxid, ignored.count()), (Zxid::new(1, 10), 2));
}

/// `fixtures/README.md` says where the files come from.
#[test]
fn directories_of_earlier_releases_open_whole() {
    for (fixture, has_id) in
        [("format-1", false), ("format-1-with-state", true), ("format-3", true), ("format-4", true)]
    {
        let vfs = MemVfs::new();
        vfs.create_dir_all("/data/version-2".as_ref()).unwrap();
        let folder =
            std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures").join(fixture);
        for entry in std::fs::read_dir(folder).unwrap().map(Result::unwrap) {
            let name = entry.file_name().into_string().unwrap();
            vfs.put(format!("/data/version-2/{name}"), &std::fs::read(entry.path()).unwrap());
        }
        for _ in 0..2 {
            let opened = files(&vfs).open_member(MemberOptions::default()).unwrap();
            assert_eq!(opened.recovered.integrity, Integrity::Intact, "{fixture}");
            assert_eq!(opened.recovered.ensemble.is_some(), has_id, "{fixture}");
            let tree = opened.loaded.tree;
            let data = |path| tree.node(tree.find(path).unwrap()).data().bytes().unwrap().to_vec();
            assert_eq!([data("/first"), data("/second")], [b"one", b"two"], "{fixture}");
            assert_eq!(tree.digest_mismatches(), 0);
        }
    }
}

#[test]
fn a_full_disk_takes_everything_once_there_is_room() {
    let vfs = new_disk();
    let (mut disk, ..) = start(&vfs);
    let zxid = Zxid::new(1, 1);
    vfs.set_capacity(Some(0));
    let promise = StorageCommand::AcceptedEpoch(Epoch(1));
    assert!(matches!(disk.execute(promise), Err(ExecuteError::DiskFull(_))));
    disk.append(zxid, &error_txn(zxid)).unwrap();
    assert!(disk.commit().unwrap_err().is_disk_full());
    assert!(disk.retry_commit().unwrap_err().is_disk_full());
    vfs.set_capacity(None);
    disk.execute(promise).unwrap();
    assert_eq!(disk.retry_commit().unwrap().upto, Some(zxid));
    let (_, recovered, found) = start(&vfs.crash(Crash::LoseUnsynced));
    assert_eq!((recovered.position.accepted, found), (Epoch(1), zxid));
}

#[test]
fn a_truncation_reloads_the_earlier_tree() {
    let vfs = new_disk();
    let (mut disk, ..) = start(&vfs);
    disk.execute(StorageCommand::AcceptedEpoch(Epoch(1))).unwrap();
    for counter in 1..=3 {
        let zxid = Zxid::new(1, counter);
        disk.append(zxid, &error_txn(zxid)).unwrap();
    }
    disk.commit().unwrap();
    let to = Zxid::new(1, 2);
    let done = disk.execute(StorageCommand::Truncate { to, reload: true }).unwrap();
    assert_eq!(done.loaded.unwrap().tree.last_processed(), to);
    assert_eq!(start(&vfs.crash(Crash::LoseUnsynced)).2, to);
}

/// A Java leader without a committed transaction in memory names the start of its epoch.
#[test]
fn a_truncation_to_the_start_of_an_epoch_is_no_loss() {
    for reload in [false, true] {
        let (vfs, mut disk) = ten_writes();
        disk.execute(StorageCommand::CurrentEpoch(Epoch(2))).unwrap();
        let zxid = Zxid::new(2, 1);
        disk.append(zxid, &error_txn(zxid)).unwrap();
        disk.commit().unwrap();
        disk.execute(StorageCommand::AcceptedEpoch(Epoch(2))).unwrap();
        disk.execute(StorageCommand::Truncate { to: Zxid::new(2, 0), reload }).unwrap();
        let crashed = vfs.crash(Crash::LoseUnsynced);
        disk.close(Zxid::new(2, 0));
        for vfs in [crashed, vfs] {
            let (_, recovered, found) = start(&vfs);
            assert_eq!((recovered.integrity, found), (Integrity::Intact, Zxid::new(1, 10)));
        }
    }
}

/// ClickHouse Keeper aborted on a digest mismatch, again at every start. A mismatch shows that
/// servers differ; taking one down does not help.
#[test]
fn a_digest_that_does_not_fit_is_reported_and_no_reason_not_to_start() {
    let vfs = new_disk();
    let (mut disk, ..) = start(&vfs);
    for (counter, tree_digest) in [(1, 4711), (2, 4712)] {
        let zxid = Zxid::new(1, counter);
        let op = OpCode::SetData.code();
        let header = TxnHeader { client_id: SessionId(1), cxid: 1, zxid, time_ms: 0, op };
        let txn = Txn::SetData { path: "/".into(), data: Data::new(b"new"), version: 1 };
        let digest = Some(TxnDigest { version: TxnDigest::VERSION, tree_digest });
        let mut bytes = Vec::new();
        TxnRecord { header, txn, digest, writer: None }.encode(&mut bytes);
        disk.append(zxid, &bytes).unwrap();
    }
    disk.commit().unwrap();
    for _ in 0..2 {
        let loaded = files(&vfs).load(Scope::Everything).unwrap();
        assert_eq!(loaded.tree.digest_mismatches(), 2);
        assert_eq!(loaded.tree.first_digest_mismatch().unwrap().zxid, Zxid::new(1, 1));
        assert_eq!(loaded.recovered.last_zxid, Zxid::new(1, 2));
        assert_eq!(loaded.tree.node(NodeId::ROOT).data().bytes(), Some(&b"new"[..]));
    }
}

#[test]
fn a_new_server_that_needs_all_voters_assumes_that_the_ensemble_exists() {
    for (needs_all_voters, expected) in [(false, Integrity::New), (true, Integrity::Unsure)] {
        let options = MemberOptions { needs_all_voters, ..MemberOptions::default() };
        let mut files = files(&MemVfs::new());
        files.recovery.db_autocreate = true;
        let opened = files.open_member(options).unwrap();
        assert_eq!(opened.recovered.integrity, expected);
    }
}
