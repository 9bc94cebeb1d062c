//! Logs are replayed for other servers while they grow.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use proto::Zxid;
use storage::log::{LogOptions, LogWriter};
use storage::vfs::{OsVfs, Vfs};
use storage::{DataDirs, EntriesError, RecoveryOptions, entries, purge};

use crate::common::*;

fn replay(vfs: &dyn Vfs, dirs: &DataDirs, after: i64, upto: i64) -> Result<Vec<i64>, EntriesError> {
    let mut seen = Vec::new();
    let mut each = |zxid: Zxid, txn: &[u8]| {
        assert_eq!(txn, txn_bytes(zxid.0, &noise(zxid.0, 90)));
        seen.push(zxid.0);
        Ok(())
    };
    entries(vfs, dirs, Zxid(after), &[Zxid(upto)], &RecoveryOptions::default(), &mut each)?;
    Ok(seen)
}

fn history(vfs: &Arc<dyn Vfs>, zxids: impl IntoIterator<Item = i64>) -> LogWriter {
    let mut log = LogWriter::open(Arc::clone(vfs), &dirs().log_dir(), SMALL_LOG);
    for (count, zxid) in zxids.into_iter().enumerate() {
        append(&mut log, zxid, 90);
        if count % 7 == 6 {
            log.roll().unwrap();
        }
    }
    log.commit().unwrap();
    log
}

#[test]
fn everything_between_two_places_comes_in_order() {
    let (_, vfs) = mem();
    load(&vfs).unwrap();
    let _log = history(&vfs, 1..=40);
    for (after, upto) in [(0, 40), (0, 1), (7, 8), (6, 22), (39, 40), (40, 40), (13, 35)] {
        let got = replay(&*vfs, &dirs(), after, upto).unwrap();
        assert_eq!(got, (after + 1..=upto).collect::<Vec<_>>());
    }
    let not_taken =
        entries(&*vfs, &dirs(), Zxid(3), &[Zxid(9)], &RecoveryOptions::default(), &mut |_, _| {
            Err(io::ErrorKind::BrokenPipe.into())
        });
    assert!(matches!(not_taken, Err(EntriesError::Sink(_))));
    let too_far = replay(&*vfs, &dirs(), 30, 41);
    assert!(matches!(too_far, Err(EntriesError::Incomplete { last: Zxid(40), .. })));
}

#[test]
fn recovery_tells_which_entries_are_there_although_the_snapshot_holds_them() {
    let (_, vfs) = mem();
    load(&vfs).unwrap();
    drop(history(&vfs, 1..=20));
    write_snapshot(&vfs, &dirs().snap_dir(), 12).unwrap();
    let (recovered, seen) = load(&vfs).unwrap();
    assert_eq!((recovered.snapshot_zxid, recovered.txns_replayed), (Some(Zxid(12)), 8));
    assert_eq!(seen.skipped, (8..=12).collect::<Vec<_>>());
    assert_eq!(replay(&*vfs, &dirs(), 7, 20).unwrap().len(), 13);
}

#[test]
fn what_was_purged_is_named_and_never_left_out() {
    let (_, vfs) = mem();
    load(&vfs).unwrap();
    // A new epoch begins right where a log begins: its zxids do not show that others are missing.
    let epoch = Zxid::new(1, 0).0;
    let _log = history(&vfs, (1..=14).chain(epoch + 1..=epoch + 20));
    let dir = dirs().snap_dir();
    for zxid in [14, epoch + 9, epoch + 10, epoch + 11] {
        write_empty_snapshot(&vfs, zxid);
    }
    assert_eq!(replay(&*vfs, &dirs(), 14, epoch + 2).unwrap(), [epoch + 1, epoch + 2]);
    vfs.remove(&dir.join("log.1")).unwrap();
    vfs.remove(&dir.join("log.8")).unwrap();
    // The snapshot is there: nothing after it was purged.
    assert_eq!(replay(&*vfs, &dirs(), 14, epoch + 2).unwrap(), [epoch + 1, epoch + 2]);
    let missing = |after| {
        let got = replay(&*vfs, &dirs(), after, epoch + 20);
        assert!(matches!(got, Err(EntriesError::BeginningMissing { .. })), "{got:?}");
    };
    missing(13);
    purge(&*vfs, &dirs(), 3).unwrap();
    missing(14);
    missing(epoch + 6);
    assert_eq!(replay(&*vfs, &dirs(), epoch + 7, epoch + 20).unwrap().len(), 13);
}

fn write_empty_snapshot(vfs: &Arc<dyn Vfs>, zxid: i64) {
    use storage::snapshot::{SnapshotOptions, SnapshotTail, SnapshotWriter};
    let (dir, options) = (dirs().snap_dir(), SnapshotOptions::default());
    let writer = SnapshotWriter::create(Arc::clone(vfs), &dir, Zxid(zxid), options, &[], &[]);
    writer.unwrap().finish(&SnapshotTail::default()).unwrap();
}

#[test]
fn another_thread_appends_meanwhile() {
    let home = tempfile::tempdir().unwrap();
    let dirs = DataDirs::new(home.path());
    let vfs: Arc<dyn Vfs> = Arc::new(OsVfs);
    dirs.prepare(&*vfs, true).unwrap();
    const LAST: i64 = 6000;
    let durable = AtomicI64::new(0);
    std::thread::scope(|scope| {
        scope.spawn(|| {
            let options = LogOptions {
                prealloc_bytes: 64 << 10,
                size_limit_bytes: Some(200 << 10),
                force_sync: false,
            };
            let mut log = LogWriter::open(Arc::clone(&vfs), &dirs.log_dir(), options);
            for zxid in 1..=LAST {
                append(&mut log, zxid, 90);
                if zxid % 5 == 0 {
                    log.commit().unwrap();
                    durable.store(zxid, Ordering::Release);
                }
            }
        });
        let mut after = 0;
        while after < LAST {
            let upto = durable.load(Ordering::Acquire);
            let got = replay(&*vfs, &dirs, after.min(upto), upto).unwrap();
            assert_eq!(got, (after + 1..=upto).collect::<Vec<_>>());
            // Sometimes from far behind.
            after = if upto < LAST && upto % 3 == 0 { upto / 2 } else { upto };
        }
    });
}
