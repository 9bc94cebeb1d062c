//! The work of a reader grows no faster than the number of files.

use std::sync::atomic::Ordering::Relaxed;

use proto::Zxid;
use proto::jute::Put;
use storage::log_name;
use storage::vfs::OpenMode;

use crate::{Server, record, zxids};

/// Compares a server with 20 snapshots and logs, and one with 200. `add` writes one of each.
fn assert_linear(add: impl Fn(&mut Server, u32) -> Zxid) {
    let operations = |count: u32| {
        let mut server = Server::new();
        let all = Vec::from_iter((1..=count).map(|number| add(&mut server, number)));
        let counts = server.restart(0);
        assert_eq!(server.history.oldest(), Ok(Zxid::ZERO));
        let for_oldest = counts.operations.load(Relaxed);
        let counts = server.restart(0);
        assert_eq!(server.read(Zxid::ZERO), (all, Ok(())));
        (for_oldest, counts.operations.load(Relaxed))
    };
    let (few, many) = (operations(20), operations(200));
    // The first and the last files cost less than the others.
    assert!(many.0 <= 13 * few.0, "the oldest position: {} operations, then {}", few.0, many.0);
    assert!(many.1 <= 13 * few.1, "all changes: {} operations, then {}", few.1, many.1);
}

#[test]
fn reading_is_linear_in_the_number_of_files() {
    assert_linear(|server, number| {
        let zxid = Zxid::new(0, number);
        server.write(&[zxid]);
        server.snapshot(zxid, zxid, zxid);
        zxid
    });
}

#[test]
fn reading_is_linear_in_the_number_of_epochs() {
    assert_linear(|server, epoch| {
        let (zxid, next_epoch) = (Zxid::new(epoch, 1), Zxid::new(epoch + 1, 0));
        server.write(&[zxid]);
        server.snapshot(next_epoch, zxid, next_epoch);
        server.publish(next_epoch, next_epoch);
        zxid
    });
}

#[test]
fn reading_is_linear_in_the_number_of_javas_logs() {
    assert_linear(|server, number| {
        let zxid = Zxid::new(0, number);
        let path = server.dirs.log_dir().join(log_name(zxid));
        let mut file = server.vfs.open(&path, OpenMode::Create).unwrap();
        file.write_all_at(&java_log(zxid), 0).unwrap();
        server.snapshot(zxid, zxid, zxid);
        server.publish(zxid, zxid);
        zxid
    });
}

/// A log with one transaction.
fn java_log(zxid: Zxid) -> Vec<u8> {
    let mut txn = Vec::new();
    record(zxid).encode(&mut txn);
    let (mut low, mut high) = (1, 0);
    for byte in &txn {
        low = (low + i64::from(*byte)) % 65521;
        high = (high + low) % 65521;
    }
    let (version, dbid, adler32) = (2, 0, high << 16 | low);
    let mut log = b"ZKLG".to_vec();
    log.put_i32(version);
    log.put_i64(dbid);
    log.put_i64(adler32);
    log.put_i32(txn.len() as i32);
    log.extend(txn);
    log.push(b'B');
    log
}

#[test]
fn a_reader_notices_a_gap_that_is_newer_than_its_listing() {
    let mut server = Server::new();
    server.write(&zxids(1, 1..=3));
    let mut reader = server.history.txns(Zxid::ZERO).unwrap();
    assert_eq!(reader.read(&mut |_, _| {}), Ok(3));
    // Another writer, so that the log is not rolled and only the snapshot tells of the gap.
    let mut other = Server::empty();
    other.vfs = server.vfs.clone();
    let lost = Zxid::new(1, 9);
    other.snapshot(lost, lost, lost);
    server.write(&zxids(2, 1..=2));
    let purged = history::Error::Purged { position: Zxid::new(1, 3), oldest: lost };
    assert_eq!(reader.read(&mut |_, _| {}), Err(purged));
}
