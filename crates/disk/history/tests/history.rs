//! Readers over files that are written, rolled and purged, and over Java's files.

mod cost;

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::Duration;

use history::{Account, Budget, Error, History, LogFiles, Need, OutOfMemory, Revocations};
use peer::changes::{AppliedTxns, Change, ChangeKind, CommitState, DeleteCause};
use proto::{Acl, AclList, Data, Id, SessionId, StatPersisted, Txn, TxnHeader, TxnRecord, Zxid};
use storage::log::{LogOptions, LogWriter};
use storage::snapshot::{SnapshotOptions, SnapshotTail, SnapshotWriter};
use storage::vfs::{MemVfs, Vfs};
use storage::{DataDirs, log_name};

const LOG: LogOptions =
    LogOptions { prealloc_bytes: 2048, size_limit_bytes: None, force_sync: true };

/// The files and the history of a server whose memory holds about ten transactions.
struct Server {
    vfs: Arc<dyn Vfs>,
    dirs: DataDirs,
    log: LogWriter,
    history: Arc<History>,
}

fn record(zxid: Zxid) -> TxnRecord {
    let txn = Txn::SetData { path: "/a".into(), data: Data::new(b"x"), version: 1 };
    let (time_ms, op) = (1000 * i64::from(zxid.counter()), txn.op().code());
    let header = TxnHeader { client_id: SessionId(1), cxid: 0, zxid, time_ms, op };
    TxnRecord { header, txn, digest: None, writer: None }
}

fn zxids(epoch: u32, counters: std::ops::RangeInclusive<u32>) -> Vec<Zxid> {
    counters.map(|counter| Zxid::new(epoch, counter)).collect()
}

impl Server {
    fn empty() -> Self {
        let (vfs, dirs): (Arc<dyn Vfs>, _) = (Arc::new(MemVfs::new()), DataDirs::new("/data"));
        dirs.prepare(&*vfs, true).unwrap();
        let log = LogWriter::open(vfs.clone(), &dirs.log_dir(), LOG);
        let files = LogFiles::new(vfs.clone(), dirs.clone(), 0);
        Server { vfs, dirs, log, history: Arc::new(History::new(files, 10_000, false)) }
    }

    fn new() -> Self {
        let mut server = Server::empty();
        server.snapshot(Zxid::ZERO, Zxid::ZERO, Zxid::ZERO);
        server.publish(Zxid::ZERO, Zxid::ZERO);
        server
    }

    /// A snapshot whose root was last written at `mzxid`, and which was finished at `end`.
    fn snapshot(&mut self, name: Zxid, mzxid: Zxid, end: Zxid) {
        self.log.roll().unwrap();
        let (vfs, dir, options) =
            (self.vfs.clone(), self.dirs.snap_dir(), SnapshotOptions::default());
        let mut writer = SnapshotWriter::create(vfs, &dir, name, options, &[], &[]).unwrap();
        let mtime_ms = record(mzxid).header.time_ms;
        let stat = StatPersisted { mzxid, mtime_ms, ..Default::default() };
        writer.node("/", None, -1, &stat).unwrap();
        writer.finish(&SnapshotTail { digest: None, last_zxid: Some(end) }).unwrap();
    }

    /// Logs and applies transactions without recording them.
    fn write(&mut self, zxids: &[Zxid]) {
        for zxid in zxids {
            let mut bytes = Vec::new();
            record(*zxid).encode(&mut bytes);
            self.log.append(*zxid, &bytes).unwrap();
            self.log.commit().unwrap();
            self.publish(*zxid, *zxid);
        }
    }

    fn publish(&self, applied: Zxid, durable: Zxid) {
        self.history
            .publish(CommitState { is_serving: true, applied, durable }, std::iter::empty());
    }

    /// What a transaction reader and a change reader get, which must be the same.
    fn read(&self, after: Zxid) -> (Vec<Zxid>, Result<(), Error>) {
        let mut found = Vec::new();
        let end = self.history.txns(after).and_then(|mut reader| {
            while reader.read(&mut |zxid, _| found.push(zxid))? > 0 {}
            Ok(())
        });
        let (changes, changes_end) = self.changes(after);
        assert_eq!(found, changes.iter().map(|it| it.header.zxid).collect::<Vec<_>>());
        assert_eq!(end, changes_end);
        (found, end)
    }

    fn changes(&self, after: Zxid) -> (Vec<Change>, Result<(), Error>) {
        let mut found = Vec::new();
        let end = self.history.changes(after, "/").and_then(|mut reader| {
            while reader.read(Zxid(i64::MAX), &mut |changes| found.extend(changes.cloned()))? {}
            Ok(())
        });
        (found, end)
    }

    fn remove(&self, name: &str) {
        self.vfs.remove(&self.dirs.log_dir().join(name)).unwrap();
    }
}

#[test]
fn no_reader_passes_from_old_logs_into_a_restored_history() {
    let mut server = Server::new();
    server.write(&zxids(1, 1..=3));
    let (last, start) = (Zxid::new(1, 3), Zxid::new(0x2_0000, 0));
    // The tree is the same as at the end of the old logs.
    server.snapshot(start, last, start);
    let restored = zxids(start.epoch(), 1..=2);
    server.write(&restored);
    for position in [Zxid::ZERO, Zxid::new(1, 1), last] {
        assert_eq!(server.read(position), (vec![], Err(Error::Purged { position, oldest: start })));
    }
    assert_eq!(server.read(start), (restored.clone(), Ok(())));
    let position = restored[0];
    let check =
        |time_ms| server.history.check_stamp(position, history::Stamp { zxid: position, time_ms });
    assert_eq!(check(1000), Ok(()));
    assert_eq!(check(1001), Err(Error::Unknown { position }));
}

#[test]
fn every_position_is_read_across_logs_and_epochs() {
    let mut server = Server::new();
    let all = [zxids(1, 1..=4), zxids(3, 1..=3), zxids(4, 1..=2)].concat();
    server.write(&all[..2]);
    server.snapshot(all[1], all[1], all[1]);
    server.write(&all[2..7]);
    server.snapshot(Zxid::new(4, 0), all[6], Zxid::new(4, 0));
    server.write(&all[7..]);
    assert_eq!(server.history.oldest(), Ok(Zxid::ZERO));
    let starts = (0..=4).map(|epoch| Zxid::new(epoch, 0));
    for after in starts.chain(all.clone()) {
        let expected = all.iter().copied().filter(|zxid| *zxid > after).collect();
        assert_eq!(server.read(after), (expected, Ok(())), "after {after}");
    }
    let position = Zxid::new(1, 9);
    assert_eq!(server.read(position), (vec![], Err(Error::Unknown { position })));
}

#[test]
fn a_reader_follows_a_growing_log_and_waits_for_the_disk() {
    let mut server = Server::new();
    let mut reader = server.history.txns(Zxid::ZERO).unwrap();
    let mut found = Vec::new();
    for zxid in zxids(0, 1..=60) {
        server.publish(zxid, Zxid(zxid.0 - 1));
        assert_eq!(reader.read(&mut |_, _| panic!("not on disk")), Ok(0));
        server.write(&[zxid]);
        if zxid.0 % 25 == 0 {
            server.snapshot(zxid, zxid, zxid);
        }
        assert_eq!(reader.read(&mut |zxid, _| found.push(zxid)), Ok(1));
    }
    assert_eq!(found, zxids(0, 1..=60));
}

#[test]
fn what_is_logged_but_not_applied_is_not_read() {
    let mut server = Server::new();
    server.write(&zxids(0, 1..=5));
    server.publish(Zxid(3), Zxid(5));
    assert_eq!(server.read(Zxid::ZERO), (zxids(0, 1..=3), Ok(())));
}

#[test]
fn a_purge_is_reported_with_the_oldest_position() {
    let mut server = Server::new();
    for end in [3, 6] {
        server.write(&zxids(0, end - 2..=end));
        server.snapshot(Zxid(end.into()), Zxid(end.into()), Zxid(end.into()));
    }
    server.write(&[Zxid(7)]);
    assert_eq!(server.history.oldest(), Ok(Zxid::ZERO));
    server.remove(&log_name(Zxid(1)));
    let purged = Error::Purged { position: Zxid(2), oldest: Zxid(3) };
    assert_eq!(server.read(Zxid(2)), (vec![], Err(purged)));
    assert_eq!(server.read(Zxid(3)), (zxids(0, 4..=7), Ok(())));
    assert_eq!(server.history.zxid_before(5500), Ok(Zxid(5)));
}

/// Java keeps its older logs when it is synchronized by snapshot.
#[test]
fn a_hole_at_the_end_of_an_epoch_is_not_skipped() {
    for name in [Zxid::new(1, 9), Zxid::new(2, 0)] {
        let mut server = Server::new();
        server.write(&zxids(1, 1..=3));
        server.snapshot(name, Zxid::new(1, 9), name);
        server.write(&zxids(2, 1..=2));
        let purged = Error::Purged { position: Zxid::new(1, 3), oldest: name };
        assert_eq!(server.read(Zxid::ZERO), (zxids(1, 1..=3), Err(purged)));
        assert_eq!(server.history.oldest(), Ok(name));
        assert_eq!(server.read(name), (zxids(2, 1..=2), Ok(())));
    }
}

#[test]
fn a_gap_may_hide_a_revocation_from_all_whom_acls_bind() {
    let mut server = Server::new();
    server.write(&zxids(1, 1..=3));
    server.snapshot(Zxid::new(2, 0), Zxid::new(1, 9), Zxid::new(2, 0));
    server.write(&zxids(2, 1..=2));
    let after = |reads_all| {
        let may_read = move |_: &str, acl: &AclList| reads_all || acl.is_open();
        Revocations::after(&server.history, Zxid::ZERO, "/", may_read, &Account::default()).err()
    };
    let purged = Error::Purged { position: Zxid::new(1, 3), oldest: Zxid::new(2, 0) };
    assert_eq!((after(false), after(true)), (Some(purged), None));
}

/// What is free, in bytes.
#[derive(Debug)]
struct Free(Arc<AtomicUsize>);

impl Budget for Free {
    fn take(&self, needed: usize, _: Need) -> Result<(), OutOfMemory> {
        let taken = self.0.fetch_update(Relaxed, Relaxed, |free| free.checked_sub(needed));
        taken.map(drop).map_err(|available| OutOfMemory { needed, available })
    }

    fn release(&self, bytes: usize) {
        self.0.fetch_add(bytes, Relaxed);
    }
}

#[test]
fn readers_share_the_acls_of_a_snapshot_and_stay_within_their_account() {
    const ROOM: usize = 16 << 20;
    let mut server = Server::empty();
    let private = AclList::from(vec![Acl { perms: 1, id: Id::new("digest", "a:b") }]);
    let (vfs, dir, acls) = (server.vfs.clone(), server.dirs.snap_dir(), [(1, private)]);
    let options = SnapshotOptions::default();
    let mut writer = SnapshotWriter::create(vfs, &dir, Zxid::ZERO, options, &[], &acls).unwrap();
    for path in ["/".to_owned()].into_iter().chain((0..100_000).map(|it| format!("/{it}"))) {
        writer.node(&path, None, 1, &StatPersisted::default()).unwrap();
    }
    writer.finish(&SnapshotTail { digest: None, last_zxid: Some(Zxid::ZERO) }).unwrap();
    server.write(&[Zxid(1)]);
    let free = Arc::new(AtomicUsize::new(ROOM));
    let account = Account::new(Free(free.clone()));
    let open = || {
        let mut reader = server.history.changes(Zxid::ZERO, "/")?.counted_in(&account);
        reader.read(Zxid(1), &mut |_| {}).map(|_| reader)
    };
    let first = open().unwrap();
    let first_bytes = ROOM - free.load(Relaxed);
    let second = open().unwrap();
    let second_bytes = ROOM - free.load(Relaxed) - first_bytes;
    assert!(second_bytes < first_bytes / 4, "{first_bytes}, then {second_bytes}");
    drop((first, second));
    assert_eq!(free.swap(first_bytes / 2, Relaxed), ROOM);
    assert!(matches!(open(), Err(Error::OutOfMemory(_))));
    assert_eq!(free.load(Relaxed), first_bytes / 2);
}

#[test]
fn a_fuzzy_snapshot_gives_no_acls_before_its_end() {
    let mut server = Server::empty();
    server.snapshot(Zxid(2), Zxid(4), Zxid(5));
    server.write(&zxids(0, 3..=7));
    let purged = Error::Purged { position: Zxid(3), oldest: Zxid(5) };
    assert_eq!(server.changes(Zxid(3)).1, Err(purged));
    assert_eq!(server.read(Zxid(5)), (zxids(0, 6..=7), Ok(())));
}

#[test]
fn a_reader_can_wait_until_what_is_logged_is_applied() {
    let server = Server::new();
    server.publish(Zxid(1), Zxid(2));
    let history = server.history.clone();
    let reader = std::thread::spawn(move || {
        history.catch_up_with_log();
        history.applied()
    });
    std::thread::sleep(Duration::from_millis(50));
    server.publish(Zxid(2), Zxid(3));
    assert_eq!(reader.join().unwrap(), Ok(Zxid(2)));
}

#[test]
fn memory_is_bounded_and_used_only_for_readers() {
    let server = Server::new();
    assert!(!server.history.is_recording());
    let mut reader = server.history.txns(Zxid::ZERO).unwrap();
    assert!(!server.history.is_recording());
    server.history.changes(Zxid::ZERO, "/").unwrap();
    assert!(server.history.is_recording());
    for zxid in zxids(0, 1..=100) {
        let batch = AppliedTxns { records: vec![record(zxid)], changes: vec![], bytes: 900 };
        let state = CommitState { is_serving: true, applied: zxid, durable: Zxid::ZERO };
        server.history.publish(state, [batch].into_iter());
        assert_eq!(reader.read(&mut |found, _| assert_eq!(found, zxid)), Ok(1));
    }
    assert!(server.history.is_in_memory(Zxid(95)) && !server.history.is_in_memory(Zxid(85)));
    server.history.set_room(3000);
    server.publish(Zxid(100), Zxid(100));
    assert!(server.history.is_in_memory(Zxid(98)) && !server.history.is_in_memory(Zxid(95)));
}

#[test]
fn a_reader_follows_the_log_in_memory_and_falls_back_to_the_files() {
    let mut server = Server::new();
    let history = server.history.clone();
    let mut reader = history.txns(Zxid::ZERO).unwrap();
    let mut read = || {
        let mut found = Vec::new();
        let mut note = |zxid: Zxid, bytes: &[u8]| found.push((zxid, bytes == b"memory"));
        while reader.read(&mut note).unwrap() > 0 {}
        found
    };
    let log = |zxids: &[Zxid]| history.logged(zxids.iter().map(|zxid| (*zxid, &b"memory"[..])));
    let all = [zxids(1, 1..=6), zxids(2, 1..=300)].concat();
    log(&all[..5]);
    server.write(&all[..1]);
    assert_eq!(read(), [(all[0], false)]);
    server.write(&all[1..3]);
    assert_eq!(read(), [(all[1], true), (all[2], true)], "only what is applied");
    history.forget_logged();
    server.write(&all[3..5]);
    assert_eq!(read(), [(all[3], false), (all[4], false)], "after a truncation");
    log(&all[5..8]);
    server.write(&all[5..7]);
    assert_eq!(read(), [(all[5], false), (all[6], false)], "across epochs");
    all[8..].chunks(1).for_each(log);
    server.write(&all[7..]);
    let from_files = Vec::from_iter(all[7..].iter().map(|zxid| (*zxid, false)));
    assert_eq!(read(), from_files, "beyond the limit of memory");
    let (durable, next) = (Zxid::new(2, 300), Zxid::new(2, 301));
    history.forget_logged();
    log(&[next]);
    server.publish(next, durable);
    assert_eq!(read(), [(next, true)], "although the local disk lags");
}

#[test]
fn a_brief_recording_ends_soon_after_its_reader() {
    let server = Server::new();
    let recording = server.history.record_briefly();
    let mut reader = recording.changes(Zxid::ZERO, "/").unwrap();
    assert_eq!(reader.read(Zxid::ZERO, &mut |_| {}), Ok(false));
    server.publish(Zxid(5000), Zxid(5000));
    drop(recording);
    server.publish(Zxid(5001), Zxid(5001));
    assert!(server.history.is_recording());
    server.publish(Zxid(7000), Zxid(7000));
    assert!(!server.history.is_recording());
}

#[test]
fn a_reader_ends_with_the_quorum_even_if_it_returns() {
    let server = Server::new();
    let mut reader = server.history.txns(Zxid::ZERO).unwrap();
    server.history.publish(CommitState::default(), std::iter::empty());
    assert_eq!(server.history.applied(), Err(Error::NotServing));
    server.publish(Zxid::ZERO, Zxid::ZERO);
    assert_eq!(reader.read(&mut |_, _| {}), Err(Error::NotServing));
}

#[test]
fn javas_logs_give_the_same_changes_without_close_session_txn() {
    let changes = |folder: &str| {
        let server = Server::empty();
        let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("../storage/tests/golden");
        for name in ["snapshot.0", "log.1", "snapshot.22"] {
            let bytes = std::fs::read(golden.join(folder).join(name)).unwrap();
            let path = server.dirs.log_dir().join(name);
            let mut file = server.vfs.open(&path, storage::vfs::OpenMode::Create).unwrap();
            file.write_all_at(&bytes, 0).unwrap();
        }
        server.publish(Zxid(0x22), Zxid(0x22));
        let (changes, end) = server.changes(Zxid::ZERO);
        assert_eq!((end, server.history.oldest()), (Ok(()), Ok(Zxid::ZERO)));
        let mut found: Vec<_> =
            changes.into_iter().map(|it| (it.header.zxid, it.path, it.kind)).collect();
        found.sort_by_key(|(zxid, path, _)| (*zxid, path.clone()));
        found
    };
    let bare = changes("bare");
    assert!(bare.iter().any(|(_, _, kind)| *kind == ChangeKind::Delete(DeleteCause::SessionEnded)));
    assert_eq!(bare, changes("plain"));
}
