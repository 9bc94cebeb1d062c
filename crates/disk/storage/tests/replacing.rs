//! A history is replaced, truncated or set aside. Wherever the machine stops or a call fails,
//! recovery finds the old one or the new one, whole.

use std::error::Error;
use std::path::PathBuf;
use std::sync::Arc;

use proto::{SessionId, StatPersisted, TxnDigest, TxnRecord, Zxid, ZxidDigest};
use storage::log::{LogOptions, LogWriter};
use storage::snapshot::{
    SnapshotEncoder, SnapshotOptions, SnapshotTail, SnapshotWriter, send_snapshot,
};
use storage::vfs::{Crash, Fault, MemVfs, OsVfs, Vfs};
use storage::{
    DataDirs, EpochStore, Incoming, Note, RecoveryOptions, recover, set_aside, truncate,
};

use crate::common::*;

type Outcome = Result<(), Box<dyn Error>>;
type Change = dyn Fn(&Arc<dyn Vfs>, &DataDirs) -> Outcome;

const SEEDS: u64 = 3;
const PROMISED_EPOCH: i64 = 5;

/// One directory for everything, and one for the logs alone.
fn layouts() -> [DataDirs; 2] {
    [dirs(), DataDirs { data_log_dir: "/logs".into(), ..dirs() }]
}

/// A member that has the transactions 1 to 17 in several logs, and snapshots.
fn member(dirs: &DataDirs) -> (MemVfs, Arc<dyn Vfs>) {
    let mem = MemVfs::new();
    dirs.prepare(&mem, true).unwrap();
    let vfs: Arc<dyn Vfs> = Arc::new(mem.clone());
    state(&vfs, dirs);
    let mut log = LogWriter::open(Arc::clone(&vfs), &dirs.log_dir(), SMALL_LOG);
    for zxid in 1..=17 {
        append(&mut log, zxid, 90);
        if zxid % 6 == 0 {
            log.roll().unwrap();
        }
        if [9, 16].contains(&zxid) {
            write_snapshot(&vfs, &dirs.snap_dir(), zxid).unwrap();
        }
    }
    log.commit().unwrap();
    let epochs = EpochStore::new(vfs, &dirs.snap_dir());
    epochs.set_accepted(PROMISED_EPOCH).unwrap();
    epochs.set_current(0).unwrap();
    copy(&mem)
}

fn copy(mem: &MemVfs) -> (MemVfs, Arc<dyn Vfs>) {
    let mem = mem.crash(Crash::KeepAll);
    (mem.clone(), Arc::new(mem))
}

/// What a start finds, and what it could do with it.
fn state(vfs: &Arc<dyn Vfs>, dirs: &DataDirs) -> (Zxid, Seen) {
    let mut seen = Seen::default();
    let recovered = recover(vfs, dirs, &RecoveryOptions::default(), &mut seen);
    (recovered.unwrap_or_else(|error| panic!("{error}")).last_zxid, seen)
}

/// What a leader sends for a tree at `zxid`.
fn snapshot_stream(zxid: Zxid) -> Vec<u8> {
    let stat = StatPersisted { mzxid: zxid, ..StatPersisted::default() };
    let mut encoder = SnapshotEncoder::for_learner(Vec::new(), &[(SessionId(9), 4000)], &[]);
    let stream = encoder.as_mut().unwrap();
    stream.node("/", Some(&[]), -1, &stat).unwrap();
    stream.node("/n1", Some(&noise(zxid.0, 800)), -1, &stat).unwrap();
    encoder.unwrap().sign().unwrap()
}

/// Takes a snapshot at counter 12 of an epoch, and three transactions after it in two logs.
fn install(vfs: &Arc<dyn Vfs>, dirs: &DataDirs, epoch: u32) -> Outcome {
    let zxid = Zxid::new(epoch, 12);
    let (options, log) = (RecoveryOptions::default(), LogOptions { ..SMALL_LOG });
    let stream = snapshot_stream(zxid);
    let mut incoming =
        Incoming::receive(vfs, dirs, zxid, &options, log, &mut &stream[..], &mut |_| {})?;
    for zxid in zxid.0 + 1..=zxid.0 + 3 {
        incoming.log().append(Zxid(zxid), &txn_bytes(zxid, &noise(zxid + 50, 300)))?;
        if zxid % 2 == 0 {
            incoming.log().roll()?;
        }
    }
    assert_eq!(incoming.install()?, Zxid(zxid.0 + 3));
    Ok(())
}

fn crashes(stop: u64) -> impl Iterator<Item = Crash> {
    let torn = (0..SEEDS).map(move |seed| Crash::Torn(seed + stop * SEEDS));
    [Crash::LoseUnsynced, Crash::KeepAll].into_iter().chain(torn)
}

/// What `change` makes of a member, and how many calls it takes.
fn complete(dirs: &DataDirs, change: &Change) -> ((Zxid, Seen), u64) {
    let (mem, vfs) = member(dirs);
    change(&vfs, dirs).unwrap();
    let calls = mem.calls();
    let lost_power: Arc<dyn Vfs> = Arc::new(mem.crash(Crash::LoseUnsynced));
    (state(&lost_power, dirs), calls)
}

#[track_caller]
fn check_is_one_of(mem: &MemVfs, dirs: &DataDirs, wanted: &[&(Zxid, Seen)], case: &str) {
    let vfs: Arc<dyn Vfs> = Arc::new(mem.clone());
    let found = state(&vfs, dirs);
    assert!(wanted.contains(&&found), "{case}: {} {:?}", found.0, found.1.zxids());
    assert_eq!(state(&vfs, dirs), found, "{case}, second start");
    let epochs = EpochStore::new(Arc::clone(&vfs), &dirs.snap_dir()).files();
    assert_eq!(epochs.unwrap().promise(None), PROMISED_EPOCH, "{case}");
    if found.0 < Zxid::ZERO {
        return;
    }
    let mut log = LogWriter::open(Arc::clone(&vfs), &dirs.log_dir(), SMALL_LOG);
    append(&mut log, found.0.0 + 1, 10);
    log.commit().unwrap();
    assert_eq!(state(&vfs, dirs).0, found.0.next(), "{case}, goes on");
}

#[track_caller]
fn check_everywhere(change: &Change) {
    for dirs in layouts() {
        let member = member(&dirs).0;
        let old = state(&copy(&member).1, &dirs);
        let (new, calls) = complete(&dirs, change);
        assert_ne!(old, new);
        for stop in 0..=calls {
            let (mem, vfs) = copy(&member);
            mem.stop_at(stop);
            let done = change(&vfs, &dirs).is_ok();
            assert_eq!(done, stop == calls, "{stop}");
            let wanted = if done { &[&new][..] } else { &[&old, &new] };
            for how in crashes(stop) {
                check_is_one_of(&mem.crash(how), &dirs, wanted, &format!("stop {stop} {how:?}"));
            }
        }
        for call in 0..calls {
            for fault in [Fault::Error(std::io::ErrorKind::Other), Fault::NoSpace] {
                let (mem, vfs) = copy(&member);
                mem.fail_at(call, fault);
                let done = change(&vfs, &dirs).is_ok();
                let wanted = if done { &[&new][..] } else { &[&old, &new] };
                check_is_one_of(&mem, &dirs, wanted, &format!("call {call} {fault:?}"));
            }
        }
    }
}

#[test]
fn a_history_from_a_leader_is_there_whole_or_not_at_all() {
    check_everywhere(&|vfs, dirs| install(vfs, dirs, 3));
}

#[test]
fn also_when_the_old_history_was_longer() {
    check_everywhere(&|vfs, dirs| install(vfs, dirs, 0));
}

#[test]
fn a_truncation_is_whole_or_not_there_at_all() {
    check_everywhere(&|vfs, dirs| {
        Ok(truncate(vfs, dirs, Zxid(11), &RecoveryOptions::default()).map(drop)?)
    });
}

#[test]
fn a_truncation_to_nothing_leaves_a_fresh_tree() {
    let empty: &Change =
        &|vfs, dirs| Ok(truncate(vfs, dirs, Zxid::ZERO, &RecoveryOptions::default()).map(drop)?);
    let (_, fresh) = mem();
    assert_eq!(complete(&dirs(), empty).0, state(&fresh, &dirs()));
    check_everywhere(empty);
}

#[test]
fn a_damaged_history_is_set_aside_whole_or_not_at_all() {
    let change: &Change = &|vfs, dirs| Ok(set_aside(&**vfs, dirs, "damaged").map(|_| ())?);
    assert_eq!(complete(&dirs(), change).0, (Zxid(-1), Seen::default()));
    check_everywhere(change);
}

/// The same on a real file system, as far as it can be stopped: after every commit point.
#[test]
fn real_files_are_replaced_cut_and_set_aside() {
    let (home, logs) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let real = DataDirs { data_dir: home.path().into(), data_log_dir: logs.path().into() };
    let vfs: Arc<dyn Vfs> = Arc::new(OsVfs);
    real.prepare(&*vfs, true).unwrap();
    install(&vfs, &real, 3).unwrap();
    assert_eq!(state(&vfs, &real), complete(&dirs(), &|vfs, dirs| install(vfs, dirs, 3)).0);
    truncate(&vfs, &real, Zxid::new(3, 14), &RecoveryOptions::default()).unwrap();
    assert_eq!(state(&vfs, &real).0, Zxid::new(3, 14));
    install(&vfs, &real, 3).unwrap();
    std::fs::write(real.snap_dir().join("acceptedEpoch"), "3").unwrap();
    set_aside(&*vfs, &real, "damaged").unwrap();
    set_aside(&*vfs, &real, "damaged").unwrap();
    assert_eq!(state(&vfs, &real), (Zxid(-1), Seen::default()));
    truncate(&vfs, &real, Zxid::ZERO, &RecoveryOptions::default()).unwrap();
    assert_eq!(state(&vfs, &real).0, Zxid::ZERO);
    let names = |dir: PathBuf| -> Vec<_> {
        vfs.list(&dir).unwrap().into_iter().map(|file| file.name).collect()
    };
    assert_eq!(
        names(real.snap_dir()),
        ["acceptedEpoch", "set-aside", "set-aside.old", "snapshot.0"]
    );
    assert_eq!(
        names(real.log_dir()),
        ["oxkeeper.cut-1-log.30000000f-at-16", "set-aside", "set-aside.old"]
    );
}

#[test]
fn a_tree_of_many_writes_comes_back_from_a_real_disk_as_it_was_sent() {
    let mut encoder = SnapshotEncoder::for_learner(Vec::new(), &[], &[]).unwrap();
    let stat = StatPersisted::default();
    encoder.node("/", None, -1, &stat).unwrap();
    for number in 0..90 {
        encoder.node(&format!("/n{number}"), Some(&noise(number, 100_001)), -1, &stat).unwrap();
    }
    let sent = encoder.sign().unwrap();

    let home = tempfile::tempdir().unwrap();
    let real = DataDirs { data_dir: home.path().into(), data_log_dir: home.path().into() };
    let vfs: Arc<dyn Vfs> = Arc::new(OsVfs);
    real.prepare(&*vfs, true).unwrap();
    let (zxid, options) = (Zxid(90), RecoveryOptions::default());
    let incoming =
        Incoming::receive(&vfs, &real, zxid, &options, SMALL_LOG, &mut &sent[..], &mut |_| {});
    incoming.unwrap().install().unwrap();

    let mut back = Vec::new();
    send_snapshot(&*vfs, &real.snap_dir(), zxid, &mut back).unwrap();
    assert!(back == sent, "{} bytes were sent, {} others came back", sent.len(), back.len());
}

#[test]
fn what_finishes_a_change_may_be_stopped_as_well() {
    let dirs = dirs();
    let change: &Change = &|vfs, dirs| install(vfs, dirs, 0);
    let member = member(&dirs).0;
    let old = state(&copy(&member).1, &dirs);
    let (new, calls) = complete(&dirs, change);
    for stop in (0..calls).step_by(2) {
        let (mem, vfs) = copy(&member);
        mem.stop_at(stop);
        change(&vfs, &dirs).unwrap_err();
        for again in 0..12 {
            let half = mem.crash(Crash::Torn(stop));
            half.stop_at(again);
            let half_vfs: Arc<dyn Vfs> = Arc::new(half.clone());
            let mut seen = Seen::default();
            let _ = recover(&half_vfs, &dirs, &RecoveryOptions::default(), &mut seen);
            let twice = half.crash(Crash::Torn(again));
            check_is_one_of(&twice, &dirs, &[&old, &new], &format!("stop {stop} and {again}"));
        }
    }
}

#[test]
fn what_another_server_wrote_since_outlives_a_change_that_was_decided_before() {
    let dirs = dirs();
    let (_, calls) = complete(&dirs, &|vfs, dirs| install(vfs, dirs, 3));
    let mut dropped = 0;
    for stop in 0..calls {
        let (mem, vfs) = member(&dirs);
        mem.stop_at(stop);
        install(&vfs, &dirs, 3).unwrap_err();
        let mem = mem.crash(Crash::KeepAll);
        let is_decided = |name: &str| name.starts_with("pending-install-snapshot");
        if !mem.list(&dirs.snap_dir()).unwrap().iter().any(|entry| is_decided(&entry.name)) {
            continue;
        }
        // Java knows nothing of the decision. It starts, leads and writes a snapshot.
        let vfs: Arc<dyn Vfs> = Arc::new(mem);
        let theirs = Zxid::new(4, 0);
        let (dir, options) = (dirs.snap_dir(), SnapshotOptions::default());
        let snapshot = SnapshotWriter::create(Arc::clone(&vfs), &dir, theirs, options, &[], &[]);
        snapshot.unwrap().finish(&SnapshotTail::default()).unwrap();
        assert_eq!(state(&vfs, &dirs).0, theirs, "stop {stop}");
        dropped += 1;
    }
    assert!(dropped > 3);
}

#[test]
fn an_aborted_transfer_leaves_nothing_and_the_next_one_starts_clean() {
    let (mem, vfs) = member(&dirs());
    let before = mem.list(&dirs().snap_dir()).unwrap();
    let stream = snapshot_stream(Zxid(12));
    let options = RecoveryOptions::default();
    let receive = |stream: &[u8]| {
        Incoming::receive(&vfs, &dirs(), Zxid(12), &options, SMALL_LOG, &mut &*stream, &mut |_| {})
    };
    let mut incoming = receive(&stream).unwrap();
    append(incoming.log(), 13, 10);
    incoming.log().commit().unwrap();
    incoming.discard().unwrap();
    assert_eq!(mem.list(&dirs().snap_dir()).unwrap(), before);
    // Not discarded, and a later snapshot takes its place: its log must not come along.
    let mut incoming = receive(&stream).unwrap();
    append(incoming.log(), 13, 10);
    incoming.log().commit().unwrap();
    drop(incoming);
    receive(&stream[..900]).unwrap_err();
    assert_eq!(receive(&stream).unwrap().install().unwrap(), Zxid(12));
    assert_eq!(state(&vfs, &dirs()).0, Zxid(12));
}

/// A Java leader changes its tree while it sends it. Until the last change that came before
/// NEWLEADER, digests prove nothing, after a restart no more than at once.
#[test]
fn digests_count_from_the_last_transaction_that_came_with_a_snapshot() {
    let (_, vfs) = member(&dirs());
    let (options, stream) = (RecoveryOptions::default(), snapshot_stream(Zxid(12)));
    let digest = TxnDigest { version: TxnDigest::VERSION, tree_digest: 99 };
    let mut incoming =
        Incoming::receive(&vfs, &dirs(), Zxid(12), &options, SMALL_LOG, &mut &*stream, &mut |_| {})
            .unwrap();
    for zxid in 13..=15 {
        let mut txn = Vec::new();
        let digest = (zxid < 15).then_some(digest);
        TxnRecord { digest, ..record(zxid, b"x") }.encode(&mut txn);
        incoming.append(Zxid(zxid), &txn).unwrap();
    }
    incoming.install().unwrap();
    let expected = ZxidDigest { zxid: Zxid(14), version: digest.version, digest: 99 };
    assert_eq!(state(&vfs, &dirs()).1.tail.unwrap().digest, Some(expected));
}

#[test]
fn a_change_that_failed_halfway_is_finished_before_the_next_one() {
    let dirs = dirs();
    let (new, calls) = complete(&dirs, &|vfs, dirs| install(vfs, dirs, 3));
    for call in 0..calls {
        let (mem, vfs) = member(&dirs);
        mem.fail_at(call, Fault::Error(std::io::ErrorKind::Other));
        let _ = install(&vfs, &dirs, 3);
        let decided = |name: &str| name.starts_with("pending-");
        if !mem.list(&dirs.snap_dir()).unwrap().iter().any(|entry| decided(&entry.name)) {
            continue;
        }
        // The next leader went away in the middle of its snapshot.
        let options = RecoveryOptions::default();
        let next = Incoming::receive(
            &vfs,
            &dirs,
            Zxid(9),
            &options,
            SMALL_LOG,
            &mut &b"\0"[..],
            &mut |_| {},
        );
        next.map(|_| ()).unwrap_err();
        assert_eq!(state(&vfs, &dirs), new, "call {call}");
    }
}

#[test]
fn a_member_whose_history_was_set_aside_does_not_count_before_it_has_a_new_one() {
    let (mem, vfs) = member(&dirs());
    let kept = mem.read("/data/version-2/snapshot.10").unwrap();
    let folders = set_aside(&*vfs, &dirs(), "damaged").unwrap();
    assert_eq!(mem.read(folders[0].join("snapshot.10")).unwrap(), kept);
    assert!(mem.read(folders[0].join("currentEpoch")).is_ok());
    let (recovered, _) = load(&vfs).unwrap();
    assert_eq!(recovered.last_zxid, Zxid(-1));
    assert_eq!(recovered.notes, [Note::SetAside { folder: folders[0].clone() }]);
    let (_, wiped) = member(&dirs());
    set_aside(&*wiped, &dirs(), "damaged").unwrap();
    wiped.remove("/data/version-2/acceptedEpoch".as_ref()).unwrap();
    assert_eq!(load(&wiped).unwrap().0.last_zxid, Zxid::ZERO);
    install(&vfs, &dirs(), 3).unwrap();
    assert_eq!(load(&vfs).unwrap().0.last_zxid, Zxid::new(3, 15));
    // The one before is kept too, and no more.
    set_aside(&*vfs, &dirs(), "damaged").unwrap();
    let names: Vec<_> = mem.list(&folders[0]).unwrap().into_iter().map(|file| file.name).collect();
    assert_eq!(names, ["log.30000000d", "log.30000000f", "reason.txt", "snapshot.30000000c"]);
    let older = "/data/version-2/set-aside.old/snapshot.10";
    assert_eq!(mem.read(older).unwrap(), kept);
    set_aside(&*vfs, &dirs(), "damaged").unwrap();
    assert!(mem.read(older).is_err());
}

#[test]
fn what_is_in_the_way_of_a_history_that_is_set_aside_is_kept_under_another_name() {
    let (mem, vfs) = member(&dirs());
    // A file stands for a folder that cannot be written.
    mem.put("/data/version-2/set-aside", b"second");
    mem.put("/data/version-2/set-aside.locked-1", b"first");
    let folders = set_aside(&*vfs, &dirs(), "damaged").unwrap();
    assert!(mem.read(folders[0].join("snapshot.10")).is_ok());
    assert_eq!(mem.read("/data/version-2/set-aside.locked-1").unwrap(), b"first");
    assert_eq!(mem.read("/data/version-2/set-aside.locked-2").unwrap(), b"second");
}

#[test]
fn a_truncation_that_needs_a_snapshot_from_the_leader_says_so() {
    let options = RecoveryOptions::default();
    let refused = |vfs: &Arc<dyn Vfs>, to| {
        let before = vfs.list(&dirs().snap_dir()).unwrap();
        let got = truncate(vfs, &dirs(), Zxid(to), &options);
        assert!(matches!(got, Err(storage::Error::NoSnapshotBelow { .. })), "{got:?}");
        assert_eq!(vfs.list(&dirs().snap_dir()).unwrap(), before);
    };
    let (mem, vfs) = member(&dirs());
    // The history does not reach so far.
    refused(&vfs, 18);
    // All snapshots are newer, or cannot be read.
    vfs.remove(&dirs().snap_dir().join("snapshot.0")).unwrap();
    refused(&vfs, 8);
    let mut damaged = mem.read("/data/version-2/snapshot.9").unwrap();
    damaged[40] ^= 1;
    mem.put("/data/version-2/snapshot.9", &damaged);
    refused(&vfs, 11);
    // Java would read it.
    mem.put("/data/version-2/snapshot.11.tmp", &damaged);
    truncate(&vfs, &dirs(), Zxid(16), &options).unwrap();
    assert!(mem.read("/data/version-2/snapshot.11.tmp").is_err());
    assert_eq!(load(&vfs).unwrap().0.last_zxid, Zxid(16));
    // A member that has nothing but what its leader sent.
    install(&vfs, &dirs(), 3).unwrap();
    truncate(&vfs, &dirs(), Zxid::new(3, 12), &options).unwrap();
    truncate(&vfs, &dirs(), Zxid::new(3, 12), &options).unwrap();
    assert_eq!(load(&vfs).unwrap().0.last_zxid, Zxid::new(3, 12));
}
