//! Bytes that are cut from a log are kept, unless they are zeros.

use std::path::PathBuf;
use std::sync::Arc;

use proto::Zxid;
use storage::log::{LogReader, LogWriter};
use storage::vfs::{Crash, MemVfs, Vfs};
use storage::{RecoveryError, RecoveryOptions, truncate, zxid_of};

use crate::common::*;

const LOG: &str = "/data/version-2/log.1";
const HEADER_LEN: usize = 16;
const TAIL: &[u8] = b"\0\0\0\0half a record";

/// Logs of 1 to 3 and of 4 to 6, or only the first.
fn written(last: i64) -> (MemVfs, Arc<dyn Vfs>) {
    let (mem, vfs) = mem();
    load(&vfs).unwrap();
    let mut writer = LogWriter::open(Arc::clone(&vfs), &dirs().log_dir(), SMALL_LOG);
    for zxid in 1..=last {
        append(&mut writer, zxid, 100);
        if zxid % 3 == 0 {
            writer.roll().unwrap();
        }
    }
    (mem, vfs)
}

fn append_bytes(mem: &MemVfs, bytes: &[u8]) {
    mem.put(LOG, &[&mem.read(LOG).unwrap(), bytes, &[0; 700]].concat());
}

fn kept(mem: &MemVfs) -> Vec<PathBuf> {
    let names = mem.list(&dirs().log_dir()).unwrap().into_iter().map(|entry| entry.name);
    let kept = names.filter(|name| name.starts_with("oxkeeper.cut-"));
    kept.map(|name| dirs().log_dir().join(name)).collect()
}

fn kept_zxids(mem: &MemVfs) -> Vec<i64> {
    let mut zxids = Vec::new();
    for path in kept(mem) {
        let mut reader = LogReader::open(mem, &path).unwrap();
        while let Some(record) = reader.next().unwrap() {
            zxids.push(record.zxid.0);
        }
    }
    zxids
}

#[test]
fn a_torn_tail_is_in_the_log_or_in_a_copy_wherever_the_start_stops() {
    for stop in 0.. {
        let (mem, _) = written(3);
        append_bytes(&mem, TAIL);
        let mem = mem.crash(Crash::KeepAll);
        mem.stop_at(stop);
        let is_done = load(&(Arc::new(mem.clone()) as Arc<dyn Vfs>)).is_ok();
        for how in [Crash::LoseUnsynced, Crash::KeepAll, Crash::Torn(stop)] {
            let mem = mem.crash(how);
            assert_eq!(load(&(Arc::new(mem.clone()) as _)).unwrap().1.zxids(), [1, 2, 3]);
            assert!(!kept(&mem).is_empty(), "stop {stop} {how:?}");
            for copy in kept(&mem) {
                assert_eq!(&mem.read(&copy).unwrap()[HEADER_LEN..], TAIL, "stop {stop} {how:?}");
                assert_eq!(zxid_of(&copy.file_name().unwrap().to_string_lossy(), "log"), None);
            }
        }
        if is_done {
            return;
        }
    }
}

#[test]
fn padding_is_not_kept() {
    let (mem, vfs) = written(3);
    append_bytes(&mem, b"");
    load(&vfs).unwrap();
    truncate(&vfs, &dirs(), Zxid(3), &RecoveryOptions::default()).unwrap();
    assert!(kept(&mem).is_empty());
}

#[test]
fn nothing_is_cut_while_there_is_no_room_for_the_copy() {
    let (mem, vfs) = written(3);
    append_bytes(&mem, TAIL);
    let (log, used) = (mem.read(LOG).unwrap(), mem.used_bytes());
    mem.set_capacity(Some(used));
    assert!(matches!(load(&vfs), Err(RecoveryError::Storage(error)) if error.is_disk_full()));
    assert_eq!((mem.read(LOG).unwrap(), mem.used_bytes()), (log, used));
}

#[test]
fn a_full_disk_leaves_no_tail_that_would_need_room() {
    let (mem, vfs) = written(3);
    mem.set_capacity(Some(mem.used_bytes() + 9000));
    let mut writer = LogWriter::open(Arc::clone(&vfs), &dirs().log_dir(), SMALL_LOG);
    append(&mut writer, 4, 20_000);
    assert!(writer.commit().unwrap_err().is_disk_full());
    mem.set_capacity(Some(0));
    assert_eq!(load(&vfs).unwrap().1.zxids(), [1, 2, 3]);
}

#[test]
fn a_truncation_keeps_its_transactions_as_logs() {
    for to in 0..6 {
        let (mem, vfs) = written(6);
        truncate(&vfs, &dirs(), Zxid(to), &RecoveryOptions::default()).unwrap();
        let mem = mem.crash(Crash::LoseUnsynced);
        assert_eq!(kept_zxids(&mem), Vec::from_iter(to + 1..=6));
        assert_eq!(load(&(Arc::new(mem) as _)).unwrap().1.zxids(), Vec::from_iter(1..=to));
    }
}

#[test]
fn only_the_latest_cuts_are_kept() {
    let (mem, vfs) = written(3);
    for number in 1..=30 {
        append_bytes(&mem, &[TAIL, &[number]].concat());
        load(&vfs).unwrap();
    }
    let mut numbers: Vec<_> = kept(&mem).iter().map(|it| mem.read(it).unwrap().pop()).collect();
    numbers.sort();
    assert_eq!(numbers, Vec::from_iter((10..=30).map(Some)));
}
