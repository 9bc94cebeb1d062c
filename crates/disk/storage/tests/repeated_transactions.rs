//! Java 3.5 to 3.8 log transactions again when a follower's synchronization fails and is repeated.

use std::sync::Arc;

use proto::Zxid;
use storage::log::LogWriter;
use storage::vfs::{Crash, MemVfs, Vfs};
use storage::{Error, Note, RecoveryError, RecoveryOptions, entries, remove_before, truncate};

use crate::common::*;

const EPOCH_2: i64 = 2 << 32;
const JAVA_HEADER: &[u8] = b"ZKLG\0\0\0\x02\0\0\0\0\0\0\0\0";

fn adler32(bytes: &[u8]) -> u64 {
    let add = |(a, b), byte: &u8| {
        let a = (a + u64::from(*byte)) % 65_521;
        (a, (b + a) % 65_521)
    };
    let (a, b) = bytes.iter().fold((1, 0), add);
    b << 16 | a
}

/// Writes a log as Java does, with these records in this order.
fn put_log(files: &MemVfs, records: &[Vec<u8>]) {
    let zxid_in = |txn: &[u8]| i64::from_be_bytes(txn[12..20].try_into().unwrap());
    put_log_named(files, zxid_in(&records[0]), records);
}

fn put_log_named(files: &MemVfs, name: i64, records: &[Vec<u8>]) {
    files.put(dirs().log_dir().join(format!("log.{name:x}")), &log_bytes(records));
}

fn log_bytes(records: &[Vec<u8>]) -> Vec<u8> {
    let mut bytes = JAVA_HEADER.to_vec();
    for txn in records {
        bytes.extend(adler32(txn).to_be_bytes());
        bytes.extend((txn.len() as i32).to_be_bytes());
        bytes.extend(txn);
        bytes.push(b'B');
    }
    bytes
}

fn directory(snapshot: i64, logs: &[&[i64]]) -> Arc<dyn Vfs> {
    Arc::new(disk(snapshot, logs))
}

fn disk(snapshot: i64, logs: &[&[i64]]) -> MemVfs {
    let (files, vfs) = mem();
    write_snapshot(&vfs, &dirs().snap_dir(), snapshot).unwrap();
    for zxids in logs {
        put_log(&files, &zxids.iter().map(|zxid| txn_bytes(*zxid, b"x")).collect::<Vec<_>>());
    }
    files
}

const REPEATS: [&[&[i64]]; 7] = [
    &[&[1, 2, 3, 4, 5, 3, 4, 5, 6]],
    &[&[1, 2, 3, 3, 4, 5, 2, 3, 2, 3, 4, 5, 6]],
    &[&[1, 2, 3, 4, 5], &[3, 4, 5, 6]],
    &[&[1, 2, 3], &[4, 5, 2, 3, 4, 5, 6]],
    &[&[1, 2, 3, 4, 5, 6, 3, 4]],
    &[&[1, 2, 3, 4, 5, 6], &[4]],
    &[&[1, 2, 3, 4, 2, 5, 6]],
];

#[test]
fn each_transaction_is_recovered_once() {
    for logs in REPEATS {
        for snapshot in 0..=2 {
            let (recovered, seen) = load(&directory(snapshot, logs)).unwrap();
            assert_eq!(seen.zxids(), [1, 2, 3, 4, 5, 6], "{logs:?} after {snapshot}");
            assert!(seen.skipped.is_sorted_by(|a, b| a < b), "{:?}", seen.skipped);
            assert_eq!(recovered.last_zxid, Zxid(6));
        }
    }
}

const LOGS_OF_REPEATS: [&[&[i64]]; 10] = [
    &[&[1, 2, 3, 4, 5, 6, 7], &[2], &[3], &[4]],
    &[&[1, 2, 3, 4, 5, 6], &[2], &[3], &[4], &[7]],
    &[&[1, 2, 3, 4, 5, 6], &[2, 3, 7]],
    &[&[1, 2, 3, 4, 5, 6], &[4, 5, 7]],
    &[&[1, 2, 3, 4, 5], &[2, 6], &[3, 7]],
    &[&[1, 2, 3, 4, 5, 6], &[2], &[3], &[4, 7]],
    &[&[1, 2, 3, 4, 5, 6, 7], &[2, 3], &[3, 4], &[4, 5]],
    &[&[1, 2, 3, 4, 5, 6, 7], &[2, 3]],
    &[&[1, 2, 3, 4, 5, 6], &[2, 3], &[7]],
    &[&[1, 2, 3, 4, 5, 6, 7], &[2], &[3, 4, 5]],
];

#[test]
fn a_log_of_repeats_does_not_hide_the_end_of_an_earlier_one() {
    for logs in LOGS_OF_REPEATS {
        let vfs = directory(4, logs);
        assert_eq!(load(&vfs).unwrap().0.last_zxid, Zxid(7), "{logs:?}");
        remove_before(&*vfs, &dirs(), Zxid(4)).unwrap();
        assert_eq!(load(&vfs).unwrap().0.last_zxid, Zxid(7), "{logs:?} after a purge");
        truncate(&vfs, &dirs(), Zxid(5), &RecoveryOptions::default()).unwrap();
        assert_eq!(load(&vfs).unwrap().0.last_zxid, Zxid(5), "{logs:?} after a truncation");
    }
}

#[test]
fn our_next_epoch_may_follow_a_repeat_that_was_cut_short() {
    let vfs = directory(0, &[&[1, 2, 3, 2]]);
    let mut writer = LogWriter::open(vfs.clone(), &dirs().log_dir(), SMALL_LOG);
    writer.append(Zxid(EPOCH_2 + 1), &txn_bytes(EPOCH_2 + 1, b"x")).unwrap();
    writer.commit().unwrap();
    assert_eq!(load(&vfs).unwrap().1.zxids(), [1, 2, 3, EPOCH_2 + 1]);
}

#[test]
fn a_repeat_may_span_epochs_and_begin_before_the_snapshot() {
    let log = [4, 5, EPOCH_2 + 1, 2, 3, 4, 5, EPOCH_2 + 1, EPOCH_2 + 2];
    let (_, seen) = load(&directory(3, &[&[1, 2, 3], &log])).unwrap();
    assert_eq!(seen.zxids(), [1, 2, 3, 4, 5, EPOCH_2 + 1, EPOCH_2 + 2]);
    assert_eq!(seen.skipped, [0; 0]);
}

#[test]
fn a_follower_gets_each_transaction_once() {
    for logs in REPEATS {
        let (vfs, mut sent) = (directory(0, logs), Vec::new());
        let mut each = |zxid: Zxid, _: &[u8]| {
            sent.push(zxid.0);
            Ok(())
        };
        entries(&*vfs, &dirs(), Zxid(1), &[Zxid(6)], &RecoveryOptions::default(), &mut each)
            .unwrap();
        assert_eq!(sent, [2, 3, 4, 5, 6], "{logs:?}");
    }
}

#[test]
fn truncation_removes_every_copy() {
    for logs in REPEATS {
        for to in 1..=5 {
            let vfs = directory(0, logs);
            truncate(&vfs, &dirs(), Zxid(to), &RecoveryOptions::default()).unwrap();
            assert_eq!(load(&vfs).unwrap().1.zxids(), Vec::from_iter(1..=to), "{logs:?}");
        }
    }
}

#[test]
fn another_transaction_with_the_same_zxid_is_refused() {
    let (files, vfs) = mem();
    load(&vfs).unwrap();
    let mut other = record(2, b"x");
    other.header.cxid += 1;
    let mut bytes = Vec::new();
    other.encode(&mut bytes);
    put_log(&files, &[txn_bytes(1, b"x"), txn_bytes(2, b"x"), bytes]);
    let error = load(&vfs).unwrap_err();
    assert!(matches!(error, RecoveryError::Gap { before: Zxid(2), found: Zxid(2), .. }), "{error}");
    assert!(error.to_string().contains("the same zxid"), "{error}");
}

#[test]
fn an_earlier_zxid_that_is_no_repeat_is_refused() {
    let error = load(&directory(0, &[&[1, 2, EPOCH_2 + 1, 3]])).unwrap_err();
    assert!(matches!(error, RecoveryError::Gap { found: Zxid(3), .. }), "{error}");
}

/// The new leader did not send 3 again, so it was never committed.
#[test]
fn a_transaction_that_the_next_epoch_dropped_is_refused() {
    let logs: [&[i64]; 2] = [&[1, 2, 3, 2, EPOCH_2 + 1], &[1, 2, 3, EPOCH_2 + 1, 2, EPOCH_2 + 1]];
    for log in logs {
        let error = load(&directory(0, &[log])).unwrap_err().to_string();
        assert!(error.contains("without 0x3"), "{error}");
    }
}

/// Apache's test directory `invalidsnap` has a log of the first kind.
#[test]
fn a_stray_log_before_the_snapshot_is_ignored() {
    let own = |zxid| txn_bytes(zxid, b"x");
    let foreign = |zxid| {
        let mut other = record(zxid, b"x");
        other.header.cxid += 1;
        let mut bytes = Vec::new();
        other.encode(&mut bytes);
        bytes
    };
    let strays: [&[i64]; 6] = [
        &[2, 7, 8],
        &[EPOCH_2 + 1, EPOCH_2 + 2],
        &[7, 8],
        &[2, EPOCH_2 + 1],
        &[2, 20],
        &[2, 3, 4, 5, 6, 7],
    ];
    for stray in strays {
        let (files, vfs) = mem();
        write_snapshot(&vfs, &dirs().snap_dir(), 4).unwrap();
        put_log(&files, &[1, 2, 3].map(own));
        put_log(&files, &[4, 5, 6].map(own));
        put_log_named(&files, 2, &stray.iter().copied().map(foreign).collect::<Vec<_>>());
        assert_eq!(load(&vfs).unwrap().1.zxids(), [1, 2, 3, 4, 5, 6], "{stray:?}");
    }
    // Without an older log that contradicts them, as after a purge.
    let fork = [1, 2, 3, 4].map(own).into_iter().chain([5, 6, 7, 8].map(foreign)).collect();
    for stray in [fork, vec![foreign(2), foreign(EPOCH_2 + 1)]] {
        let (files, vfs) = mem();
        write_snapshot(&vfs, &dirs().snap_dir(), 4).unwrap();
        put_log(&files, &stray);
        put_log(&files, &[4, 5, 6].map(own));
        assert_eq!(load(&vfs).unwrap().1.zxids(), [1, 2, 3, 4, 5, 6]);
    }
}

#[test]
fn logs_out_of_order_are_sorted_once() {
    let histories: [&[&[i64]]; 5] = [
        &[&[1, 2, 5, 3, 6, 4]],
        &[&[1, 2, 3, 5, 2, 3, 6, 4, 5]],
        &[&[1, 2, 5], &[3, 6], &[4]],
        &[&[1, 2], &[6, 3, 4, 5]],
        &[&[4, 2, 3, 6, 5]],
    ];
    for logs in histories {
        let vfs = directory(1, logs);
        for is_first in [true, false] {
            let (recovered, seen) = load(&vfs).unwrap();
            assert_eq!(seen.zxids(), [1, 2, 3, 4, 5, 6], "{logs:?}");
            let note = Note::SortedLogs { dir: dirs().log_dir() };
            assert_eq!(recovered.notes.contains(&note), is_first, "{logs:?}");
        }
        truncate(&vfs, &dirs(), Zxid(3), &RecoveryOptions::default()).unwrap();
        assert_eq!(load(&vfs).unwrap().1.zxids(), [1, 2, 3], "{logs:?}");
    }
    let vfs = directory(0, &[&[1, EPOCH_2 + 2, EPOCH_2 + 1]]);
    assert_eq!(load(&vfs).unwrap().1.zxids(), [1, EPOCH_2 + 1, EPOCH_2 + 2]);
}

#[test]
fn logs_out_of_order_with_a_hole_or_a_dropped_transaction_stay_as_they_are() {
    let histories: [&[&[i64]]; 3] =
        [&[&[1, 3], &[2, 5]], &[&[1, 3, 2], &[2, EPOCH_2 + 1]], &[&[1, 3], &[2, EPOCH_2 + 1, 4]]];
    for logs in histories {
        let vfs = directory(0, logs);
        let logs = || storage::logs(&*vfs, &dirs().log_dir()).unwrap();
        let before = logs();
        assert!(matches!(load(&vfs), Err(RecoveryError::Gap { found: Zxid(3), .. })));
        assert_eq!(logs(), before);
    }
}

#[test]
fn a_gap_beside_repeats_is_refused() {
    let histories: [&[&[i64]]; 4] = [
        &[&[1, 2, 3, 4, 5], &[3, 4, 7]],
        &[&[1, 2, 3, 4, 5, 7], &[3, 4]],
        &[&[1, 2, 3, 4, 5], &[3, 4], &[7]],
        &[&[1, 2, 3], &[2, 7], &[4, 5]],
    ];
    for logs in histories {
        let error = load(&directory(4, logs)).unwrap_err();
        assert!(matches!(error, RecoveryError::Gap { found: Zxid(7), .. }), "{logs:?}: {error}");
    }
}

#[test]
fn a_misnamed_log_is_read_only_if_it_shares_a_record() {
    let own = |zxid| txn_bytes(zxid, b"x");
    let (files, vfs) = mem();
    write_snapshot(&vfs, &dirs().snap_dir(), 4).unwrap();
    put_log_named(&files, 0, &[1, 2, 3, 4, 5, 6, 7].map(own));
    put_log_named(&files, 1, &[]);
    put_log_named(&files, 2, &[own(EPOCH_2 + 1)]);
    put_log_named(&files, 3, &[]);
    put_log(&files, &[own(4)]);
    remove_before(&*vfs, &dirs(), Zxid(4)).unwrap();
    let (recovered, _) = load(&vfs).unwrap();
    assert_eq!(recovered.last_zxid, Zxid(7));
    let path = dirs().log_dir().join("log.2");
    assert!(recovered.notes.contains(&Note::IgnoredStray { path }));
}

#[test]
fn a_new_epoch_hides_no_earlier_log() {
    let vfs = directory(4, &[&[1, 2, 3, 4], &[2], &[3, EPOCH_2 + 1], &[4]]);
    assert_eq!(load(&vfs).unwrap().0.last_zxid, Zxid(EPOCH_2 + 1));
}

/// A failed synchronization has logged 5 and 6, which the next leader did not have.
#[test]
fn an_earlier_log_adds_nothing_that_the_next_epoch_has_left_out() {
    let histories: [&[&[i64]]; 4] = [
        &[&[1, 2, 3, 4, 5, 6, 2], &[3, 4, EPOCH_2 + 1]],
        &[&[1, 2, 3, 4, 5, 6, 2], &[3, 4], &[EPOCH_2 + 1]],
        &[&[1, 2, 3, 4, 5, 6], &[2], &[3], &[4], &[EPOCH_2 + 1]],
        &[&[1, 2, 3, 4, 5, 6], &[2, 3], &[EPOCH_2 + 1]],
    ];
    for logs in histories {
        let (_, seen) = load(&directory(4, logs)).unwrap();
        assert_eq!(seen.zxids(), [1, 2, 3, 4, EPOCH_2 + 1], "{logs:?}");
    }
}

#[test]
fn an_empty_log_links_only_the_log_that_has_its_zxid() {
    for (name, earlier, last) in [(3, [2, 3, 4, 5].as_slice(), 5), (4, &[2, EPOCH_2 + 1], 4)] {
        let (files, vfs) = mem();
        write_snapshot(&vfs, &dirs().snap_dir(), 4).unwrap();
        put_log(&files, &earlier.iter().map(|zxid| txn_bytes(*zxid, b"x")).collect::<Vec<_>>());
        put_log_named(&files, name, &[]);
        assert_eq!(load(&vfs).unwrap().0.last_zxid, Zxid(last), "{earlier:?}");
    }
}

/// Java begins with the last log named at or below the snapshot's zxid.
#[test]
fn a_log_that_java_reads_is_not_hidden_by_the_next_one() {
    let vfs = directory(4, &[&[1, 2, 3, 4, 5, 6], &[5], &[EPOCH_2 + 1]]);
    assert_eq!(load(&vfs).unwrap().1.zxids(), [1, 2, 3, 4, 5, 6, EPOCH_2 + 1]);

    let (files, vfs) = mem();
    write_snapshot(&vfs, &dirs().snap_dir(), 4).unwrap();
    put_log(&files, &[1, 2, 3, 4, EPOCH_2 + 1].map(|zxid| txn_bytes(zxid, b"x")));
    put_log_named(&files, 5, &[]);
    assert_eq!(load(&vfs).unwrap().0.last_zxid, Zxid(EPOCH_2 + 1));
}

#[test]
fn an_empty_log_does_not_hide_what_the_next_epoch_has_left_out() {
    let (files, vfs) = mem();
    write_snapshot(&vfs, &dirs().snap_dir(), 4).unwrap();
    put_log(&files, &[1, 2, 3, 4, 5, 6].map(|zxid| txn_bytes(zxid, b"x")));
    put_log_named(&files, 3, &[]);
    put_log(&files, &[txn_bytes(EPOCH_2 + 1, b"x")]);
    assert_eq!(load(&vfs).unwrap().1.zxids(), [1, 2, 3, 4, EPOCH_2 + 1]);
}

#[test]
fn interleaved_logs_load_completely_after_a_crash_at_any_point() {
    const E1: i64 = EPOCH_2 + 1;
    const E2: i64 = EPOCH_2 + 2;
    let histories: [&[&[i64]]; 10] = [
        &[&[1, 2, 3, 4, 6], &[5]],
        &[&[1, 2, 3, 4, 6], &[5, 7]],
        &[&[1, 2, 3, 4, 6], &[5], &[E1]],
        &[&[1, 2, 3, 4, 6], &[5, E1]],
        &[&[1, 2, 3, 5, 6], &[4]],
        &[&[1, 2, 3, 4, 5, 7, 6, E1]],
        &[&[1, 2, 3, 4, 5], &[7, 6, E1]],
        &[&[1, 2, 3, 4, 5, 6], &[E1, 5, E2]],
        &[&[1, 2, 5, 3], &[6, 7, 4, 5, 8], &[9, E2, E1]],
        &[&[1, 2, 6, 7, 3, 8, 4, 9], &[5, E2], &[E1]],
    ];
    for logs in histories {
        let mut all = logs.concat();
        all.sort_unstable();
        all.dedup();
        let start = |files: &MemVfs| {
            let vfs: Arc<dyn Vfs> = Arc::new(files.clone());
            load(&vfs).map(|(_, seen)| seen.zxids()).map_err(|error| error.to_string())
        };
        let whole = disk(4, logs).crash(Crash::KeepAll);
        assert_eq!(start(&whole).as_ref(), Ok(&all), "{logs:?}");
        for call in 0..=whole.calls() {
            let files = disk(4, logs).crash(Crash::KeepAll);
            files.stop_at(call);
            drop(start(&files));
            for how in [Crash::KeepAll, Crash::LoseUnsynced, Crash::Torn(call)] {
                assert_eq!(start(&files.crash(how)).as_ref(), Ok(&all), "{logs:?} {call} {how:?}");
            }
        }
    }
}

#[test]
fn an_interleaved_log_that_cannot_be_sorted_in_is_a_stray() {
    const E1: i64 = EPOCH_2 + 1;
    let histories: [[&[i64]; 2]; 2] =
        [[&[1, 2, 3, 4, 7], &[5, E1]], [&[1, 2, 3, 4, 5, 8], &[5, 6, E1]]];
    let note = Note::IgnoredStray { path: dirs().log_dir().join("log.1") };
    for logs in histories {
        let (recovered, seen) = load(&directory(4, &logs)).unwrap();
        assert_eq!(seen.zxids()[4..], *logs[1]);
        assert!(recovered.notes.contains(&note), "{logs:?}");
    }
}

#[test]
fn the_epoch_that_drops_a_record_may_begin_in_a_later_log() {
    let (_, seen) = load(&directory(4, &[&[1, 2, 3, 4, 7], &[5], &[EPOCH_2 + 1]])).unwrap();
    assert_eq!(seen.zxids()[4..], [5, EPOCH_2 + 1]);
}

#[test]
fn a_hole_before_the_newest_records_of_an_interleaved_log_is_refused() {
    for first in [&[1, 2, 3, 4, 7, 8, 10][..], &[1, 2, 3, 4, 8], &[1, 2, EPOCH_2 + 1]] {
        assert!(load(&directory(4, &[first, &[5, 6]])).is_err(), "{first:?}");
    }
}

#[test]
fn the_repeat_that_ends_an_epoch_may_have_its_first_copy_in_a_third_log() {
    for dropped in [&[3, 6][..], &[3, 6, 8]] {
        let (_, seen) = load(&directory(4, &[&[1, 2, 5], dropped, &[4, 5, EPOCH_2 + 1]])).unwrap();
        assert_eq!(seen.zxids()[4..], [5, EPOCH_2 + 1]);
    }
}

/// 6 may have been committed, although 8 cannot have been applied.
#[test]
fn a_log_that_continues_the_history_is_not_left_out_for_a_later_hole() {
    assert!(load(&directory(4, &[&[1, 2, 3, 4, 6, 8], &[5], &[EPOCH_2 + 1]])).is_err());
}

#[test]
fn a_log_with_needed_and_abandoned_records_is_refused() {
    const E1: i64 = EPOCH_2 + 1;
    let histories: [[&[i64]; 3]; 2] =
        [[&[1, 2, 5], &[3, 6, EPOCH_2 + 2], &[4, 5, E1]], [&[1, 2, 3, 4, 5, 6, 7], &[4, 6], &[E1]]];
    for logs in histories {
        let error = load(&directory(4, &logs)).unwrap_err().to_string();
        assert!(error.contains("a later epoch has begun without"), "{logs:?}: {error}");
    }
}

#[test]
fn a_late_record_does_not_end_its_epoch() {
    const E1: i64 = EPOCH_2 + 1;
    const E2: i64 = EPOCH_2 + 2;
    let histories: [(&[&[i64]], &[i64]); 3] = [
        (&[&[1, 2, 3, 6], &[4, 5], &[E1]], &[5, 6, E1]),
        (&[&[1, 2, 3, 4, 5, 7], &[4, 6], &[E1]], &[5, 6, 7, E1]),
        (&[&[1, 2, 3, 5, 6, E1], &[4, E2]], &[5, 6, E1, E2]),
    ];
    for (logs, history) in histories {
        assert_eq!(load(&directory(4, logs)).unwrap().1.zxids()[4..], *history, "{logs:?}");
    }
}

#[test]
fn a_truncation_does_not_bring_back_an_abandoned_record() {
    let vfs = directory(4, &[&[1, 2, 3, 4, 5, 6], &[2], &[3], &[4], &[EPOCH_2 + 1]]);
    let refusal = truncate(&vfs, &dirs(), Zxid(4), &RecoveryOptions::default());
    assert!(matches!(refusal, Err(Error::NoSnapshotBelow { .. })), "{refusal:?}");
}

#[test]
fn a_follower_gets_no_abandoned_record_wherever_it_begins() {
    let vfs = directory(4, &[&[1, 2, 3, 4, 5, 6, 7], &[4, 5], &[EPOCH_2 + 1]]);
    assert_eq!(load(&vfs).unwrap().1.zxids()[4..], [5, EPOCH_2 + 1]);
    for after in 1..=4 {
        let mut sent = Vec::new();
        let mut each = |zxid: Zxid, _: &[u8]| {
            sent.push(zxid.0);
            Ok(())
        };
        let ends = [Zxid(5), Zxid(EPOCH_2 + 1)];
        let options = RecoveryOptions::default();
        let result = entries(&*vfs, &dirs(), Zxid(after), &ends, &options, &mut each);
        assert!(!sent.contains(&6), "after {after}: {sent:?}");
        assert_eq!(result.is_ok(), after == 4);
    }
}

#[test]
fn a_purge_keeps_the_log_that_links_another() {
    let vfs = directory(4, &[&[1, 2, 4, 5], &[2, 5, 6], &[3, 4]]);
    remove_before(&*vfs, &dirs(), Zxid(4)).unwrap();
    assert_eq!(load(&vfs).unwrap().0.last_zxid, Zxid(6));
}

#[test]
fn a_renamed_log_is_linked_by_an_empty_one() {
    let files = disk(4, &[]);
    put_log_named(&files, 2, &records(&[3, 4, 5, 6]));
    put_log_named(&files, 5, &[]);
    let vfs: Arc<dyn Vfs> = Arc::new(files);
    assert_eq!(load(&vfs).unwrap().0.last_zxid, Zxid(6));
}

#[test]
fn two_copies_of_a_stray_log_do_not_vouch_for_each_other() {
    let files = disk(4, &[&[4, 5, 6]]);
    let stray = [20, 21].map(|zxid| txn_bytes(zxid, b"x"));
    put_log_named(&files, 1, &stray);
    put_log_named(&files, 2, &stray);
    let vfs: Arc<dyn Vfs> = Arc::new(files);
    assert_eq!(load(&vfs).unwrap().0.last_zxid, Zxid(6));
    truncate(&vfs, &dirs(), Zxid(5), &RecoveryOptions::default()).unwrap();
    assert_eq!(load(&vfs).unwrap().0.last_zxid, Zxid(5));
}

fn wrong_checksum(record: &mut [u8]) {
    record[7] ^= 1;
}

fn wrong_length(record: &mut [u8]) {
    record[8] ^= 0x40;
}

/// Starts on snapshot 4, `earlier` with damage in the record at index `at`, and a log of 5 and 6.
fn load_with_damage(earlier: &[i64], at: usize, damage: fn(&mut [u8])) -> Result<Zxid, String> {
    let records: Vec<_> = earlier.iter().map(|zxid| txn_bytes(*zxid, b"x")).collect();
    let mut bytes = log_bytes(&records);
    damage(&mut bytes[log_bytes(&records[..at]).len()..log_bytes(&records[..=at]).len()]);
    let files = disk(4, &[&[5, 6]]);
    files.put(dirs().log_dir().join("log.1"), &bytes);
    let vfs: Arc<dyn Vfs> = Arc::new(files);
    load(&vfs).map(|(recovered, _)| recovered.last_zxid).map_err(|error| error.to_string())
}

#[test]
fn damage_that_may_hide_transactions_after_the_snapshot_is_refused() {
    for earlier in [&[1, 2, 3, 4, 7, 8][..], &[1, 2, 3, 4, 7]] {
        for damaged in 0..earlier.len() {
            let error = load_with_damage(earlier, damaged, wrong_checksum).unwrap_err();
            assert!(error.contains("log.1"), "{earlier:?} at {damaged}: {error}");
        }
    }
    assert!(load_with_damage(&[1, 2, 3, 4, 7, 8], 4, wrong_length).is_err());
}

#[test]
fn damage_in_a_log_that_the_snapshot_covers_is_harmless() {
    for damaged in 0..4 {
        assert_eq!(load_with_damage(&[1, 2, 3, 4], damaged, wrong_checksum), Ok(Zxid(6)));
    }
}

#[test]
fn a_torn_batch_after_which_java_has_restarted_is_harmless() {
    let zeros: fn(&mut [u8]) = |record| record.fill(0);
    let no_end_mark: fn(&mut [u8]) = |record| *record.last_mut().unwrap() = b'x';
    for damage in [zeros, no_end_mark] {
        assert_eq!(load_with_damage(&[1, 2, 3, 4, 5, 6, 7], 4, damage), Ok(Zxid(6)));
    }
}

#[test]
fn a_wrong_magic_or_two_wrong_checksums_hide_no_transaction() {
    let start = |zxids: &[i64], damage: &dyn Fn(&mut [u8])| {
        let mut bytes = log_bytes(&records(zxids));
        damage(&mut bytes);
        let files = disk(4, &[&[5, 6]]);
        files.put(dirs().log_dir().join("log.1"), &bytes);
        let vfs: Arc<dyn Vfs> = Arc::new(files);
        load(&vfs).map(|(recovered, _)| recovered.last_zxid).ok()
    };
    let wrong_magic = |log: &mut [u8]| log[0] ^= 1;
    let wrong_checksums = |log: &mut [u8]| {
        wrong_checksum(&mut log[offset_of(2)..]);
        wrong_checksum(&mut log[offset_of(3)..]);
    };
    for damage in [&wrong_magic as &dyn Fn(&mut [u8]), &wrong_checksums] {
        assert_eq!(start(&[1, 2, 4, 7], damage), None);
        assert_eq!(start(&[1, 2, 3, 4], damage), Some(Zxid(6)));
    }
}

fn records(zxids: &[i64]) -> Vec<Vec<u8>> {
    zxids.iter().map(|zxid| txn_bytes(*zxid, b"x")).collect()
}

/// Where the record with this index starts.
fn offset_of(index: usize) -> usize {
    log_bytes(&records(&vec![1; index])).len()
}

/// A preallocated log of 1 to 7, changed from the record of 5 on, and then the log `next`.
fn crashed_disk(snapshot: i64, crash: fn(&mut Vec<u8>), next: &[i64]) -> Arc<dyn Vfs> {
    let mut bytes = log_bytes(&records(&[1, 2, 3, 4, 5, 6, 7]));
    bytes.resize(4096, 0);
    crash(&mut bytes);
    let files = disk(snapshot, &[next]);
    files.put(dirs().log_dir().join("log.1"), &bytes);
    Arc::new(files)
}

fn half_a_record(log: &mut [u8]) {
    log[offset_of(4) + 30..].fill(0);
}

fn lost_record(log: &mut [u8]) {
    log[offset_of(4)..offset_of(5)].fill(0);
}

#[test]
fn java_may_have_restarted_after_a_torn_batch_without_a_snapshot() {
    for snapshot in 0..=4 {
        for next in [[5, 6], [EPOCH_2 + 1, EPOCH_2 + 2]] {
            let (_, seen) = load(&crashed_disk(snapshot, |log| half_a_record(log), &next)).unwrap();
            assert_eq!(seen.zxids()[3..], [4, next[0], next[1]], "{snapshot}");
        }
        let (_, seen) = load(&crashed_disk(snapshot, |log| lost_record(log), &[5, 6])).unwrap();
        assert_eq!(seen.zxids(), [1, 2, 3, 4, 5, 6], "{snapshot}");
    }
}

/// Recovery cuts what Java has passed, so a tear before a log of Oxkeeper has come later.
#[test]
fn only_a_log_of_java_explains_a_torn_batch() {
    for is_recovered_first in [true, false] {
        let vfs = crashed_disk(0, |log| half_a_record(log), &[EPOCH_2 + 1]);
        if is_recovered_first {
            load(&vfs).unwrap();
        }
        truncate(&vfs, &dirs(), Zxid(4), &RecoveryOptions::default()).unwrap();
        let mut writer = LogWriter::open(vfs.clone(), &dirs().log_dir(), SMALL_LOG);
        writer.append(Zxid(EPOCH_2 + 1), &txn_bytes(EPOCH_2 + 1, b"x")).unwrap();
        writer.commit().unwrap();
        assert_eq!(load(&vfs).is_ok(), is_recovered_first);
    }
}

#[test]
fn damage_that_the_next_log_does_not_explain_is_refused() {
    let is_refused = |crash, next: &[i64]| load(&crashed_disk(0, crash, next)).is_err();
    assert!(is_refused(|log| half_a_record(log), &[8]));
    assert!(is_refused(|log| lost_record(log), &[8]));
    assert!(is_refused(|log| lost_record(log), &[EPOCH_2 + 1]));
    assert!(is_refused(|log| log.truncate(offset_of(4) + 30), &[EPOCH_2 + 1]));
    assert!(is_refused(|log| wrong_checksum(&mut log[offset_of(4)..]), &[5, 6]));
}

#[test]
fn the_next_log_explains_a_torn_record_of_any_length_but_no_wrong_length() {
    fn with_length(log: &mut [u8], length: i32) {
        log[offset_of(4) + 8..][..4].copy_from_slice(&length.to_be_bytes());
    }
    let torn = |log: &mut Vec<u8>| {
        half_a_record(log);
        with_length(log, 5 << 20);
    };
    assert_eq!(load(&crashed_disk(0, torn, &[5, 6])).unwrap().0.last_zxid, Zxid(6));
    // Going on with the next log would lose 7.
    assert!(load(&crashed_disk(0, |log| with_length(log, 5 << 20), &[5, 6])).is_err());
    assert!(load(&crashed_disk(0, |log| with_length(log, 40), &[5, 6])).is_err());
}
