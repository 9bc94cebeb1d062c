//! A record is sound by its checksum, whatever its size, and a damaged length takes no memory.

use std::io;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use proto::{StatPersisted, Zxid};
use storage::log::{LogOptions, LogReader, LogWriter};
use storage::snapshot::{
    Compression, SnapshotOptions, SnapshotReader, SnapshotTail, SnapshotWriter, send_snapshot,
};
use storage::vfs::{Entry, FileId, Lock, MemVfs, OpenMode, Vfs, VfsFile};
use storage::{Error, Incoming, RecoveryError, RecoveryOptions, entries};

use crate::common::*;

const LOG: &str = "/data/version-2/log.1";
/// Above the default `jute.maxbuffer` with its slack, and above what is read unchecked.
const SIZES: [usize; 2] = [3 << 20, 9 << 20];
/// Where the length of the first record is.
const FIRST_LENGTH_AT: usize = 16 + 8;

/// A log with a batch for each size.
fn log_of(sizes: &[usize]) -> (MemVfs, Arc<dyn Vfs>) {
    let (mem, vfs) = mem();
    load(&vfs).unwrap();
    let mut writer = LogWriter::open(Arc::clone(&vfs), &dirs().log_dir(), SMALL_LOG);
    for (zxid, size) in (1..).zip(sizes) {
        writer.append(Zxid(zxid), &txn_bytes(zxid, &vec![7; *size])).unwrap();
        writer.commit().unwrap();
    }
    (mem, vfs)
}

fn write_large_snapshot(vfs: &Arc<dyn Vfs>, compression: Compression) -> storage::NamedFile {
    let (dir, stat) = (dirs().snap_dir(), StatPersisted::default());
    let options = SnapshotOptions { compression, ..SnapshotOptions::default() };
    let mut writer =
        SnapshotWriter::create(Arc::clone(vfs), &dir, Zxid(2), options, &[], &[]).unwrap();
    writer.node("/", Some(b"root"), -1, &stat).unwrap();
    writer.node("/n1", Some(&vec![7; SIZES[1]]), -1, &stat).unwrap();
    writer.node("/n2", Some(&vec![8; SIZES[0]]), -1, &stat).unwrap();
    writer.finish(&SnapshotTail::default()).unwrap()
}

#[test]
fn a_large_record_is_replayed_and_sent_wherever_it_stands() {
    for size in SIZES {
        let (_, vfs) = log_of(&[size, 5, size]);
        assert_eq!(load(&vfs).unwrap().1.zxids(), [1, 2, 3]);
        let (mut sent, options) = (0, RecoveryOptions::default());
        let mut count = |_, txn: &[u8]| {
            sent += txn.len();
            Ok(())
        };
        entries(&*vfs, &dirs(), Zxid::ZERO, &[Zxid(3)], &options, &mut count).unwrap();
        assert!(sent > 2 * size);
    }
}

#[test]
fn a_large_record_is_torn_or_damaged_like_any_other() {
    for size in SIZES {
        let (mem, vfs) = log_of(&[5, size]);
        let log = mem.read(LOG).unwrap();
        let mut flipped = log.clone();
        flipped[size - 1000] ^= 4;
        mem.put(LOG, &flipped);
        let error = load(&vfs).unwrap_err().to_string();
        assert!(error.contains("one bit of the record has changed"), "{error}");
        let mut torn = log;
        torn[size / 2..].fill(0);
        mem.put(LOG, &torn);
        assert_eq!(load(&vfs).unwrap().1.zxids(), [1]);
    }
}

#[test]
fn a_large_record_proves_that_the_one_before_it_was_durable() {
    let (mem, vfs) = log_of(&[2000, SIZES[0]]);
    let mut log = mem.read(LOG).unwrap();
    log[512..1024].fill(0);
    mem.put(LOG, &log);
    let error = load(&vfs).unwrap_err().to_string();
    assert!(error.contains("but a later one at offset"), "{error}");
}

#[test]
fn a_large_node_is_loaded_from_a_snapshot_and_reaches_a_learner() {
    for compression in [Compression::None, Compression::Snappy] {
        let (_, leader) = mem();
        write_large_snapshot(&leader, compression);
        let nodes = load(&leader).unwrap().1.nodes;
        assert_eq!(nodes[1].1.len(), SIZES[1]);
        let mut stream = Vec::new();
        send_snapshot(&*leader, &dirs().snap_dir(), Zxid(2), &mut stream).unwrap();
        let (_, learner) = mem();
        let (options, log, input) =
            (RecoveryOptions::default(), LogOptions::default(), &mut &stream[..]);
        let incoming =
            Incoming::receive(&learner, &dirs(), Zxid(2), &options, log, input, &mut |_| {});
        incoming.unwrap().install().unwrap();
        assert!(load(&learner).unwrap().1.nodes == nodes);
    }
}

#[test]
fn a_damaged_length_in_a_log_is_damage_and_takes_no_memory() {
    let (mem, vfs) = log_of(&[100, SIZES[1], SIZES[1]]);
    let mut log = mem.read(LOG).unwrap();
    // Within the file, beyond its end, and negative.
    for high_byte in [1, 0x7f, 0x80] {
        log[FIRST_LENGTH_AT] = high_byte;
        mem.put(LOG, &log);
        let error = load(&vfs).unwrap_err();
        assert!(matches!(error, RecoveryError::Storage(Error::DamagedLog { offset: 16, .. })));
        let watched = Watched(mem.clone(), Arc::default());
        assert!(LogReader::open(&watched, LOG.as_ref()).unwrap().next().is_err());
        assert!(watched.1.load(Relaxed) < 2 << 20);
    }
}

#[test]
fn a_damaged_length_in_a_snapshot_is_damage_and_takes_no_memory() {
    let (mem, vfs) = mem();
    let path = write_large_snapshot(&vfs, Compression::None).path;
    let mut file = mem.read(&path).unwrap();
    let length_at = file.windows(4).position(|bytes| bytes == b"root").unwrap() - 4;
    for length in [10 << 20, i32::MAX] {
        file[length_at..][..4].copy_from_slice(&length.to_be_bytes());
        mem.put(&path, &file);
        let watched = Watched(mem.clone(), Arc::default());
        let mut reader = SnapshotReader::open(&watched, &path).unwrap();
        assert!(matches!(reader.next_node(), Err(Error::DamagedSnapshot { .. })));
        assert!(watched.1.load(Relaxed) < 2 << 20);
    }
}

/// Files, or one of them, and the largest buffer that was read into.
#[derive(Debug)]
struct Watched<T>(T, Arc<AtomicUsize>);

impl Vfs for Watched<MemVfs> {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Box<dyn VfsFile>> {
        Ok(Box::new(Watched(self.0.open(path, mode)?, Arc::clone(&self.1))))
    }
    fn list(&self, dir: &Path) -> io::Result<Vec<Entry>> {
        self.0.list(dir)
    }
    fn metadata(&self, path: &Path) -> io::Result<Entry> {
        self.0.metadata(path)
    }
    fn file_id(&self, path: &Path) -> io::Result<FileId> {
        self.0.file_id(path)
    }
    fn is_writable(&self, dir: &Path) -> bool {
        self.0.is_writable(dir)
    }
    fn create_dir_all(&self, dir: &Path) -> io::Result<()> {
        self.0.create_dir_all(dir)
    }
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.0.rename(from, to)
    }
    fn remove(&self, path: &Path) -> io::Result<()> {
        self.0.remove(path)
    }
    fn remove_dir(&self, dir: &Path) -> io::Result<()> {
        self.0.remove_dir(dir)
    }
    fn sync_dir(&self, dir: &Path) -> io::Result<()> {
        self.0.sync_dir(dir)
    }
    fn lock(&self, path: &Path, holder: &str) -> io::Result<Lock> {
        self.0.lock(path, holder)
    }
}

impl VfsFile for Watched<Box<dyn VfsFile>> {
    fn read_at(&self, buf: &mut [u8], offset: u64) -> io::Result<usize> {
        self.1.fetch_max(buf.len(), Relaxed);
        self.0.read_at(buf, offset)
    }
    fn write_all_at(&mut self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.0.write_all_at(bytes, offset)
    }
    fn sync_data(&mut self) -> io::Result<()> {
        self.0.sync_data()
    }
    fn set_len(&mut self, len: u64) -> io::Result<()> {
        self.0.set_len(len)
    }
    fn allocate(&mut self, offset: u64, len: u64) -> io::Result<()> {
        self.0.allocate(offset, len)
    }
    fn len(&self) -> io::Result<u64> {
        self.0.len()
    }
    fn data_ranges(&self, offset: u64) -> io::Result<Vec<Range<u64>>> {
        self.0.data_ranges(offset)
    }
}
