//! Appends to the transaction log.
//!
//! Invariant: after a failed write or sync, nothing is appended to that file again.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use proto::Zxid;

use super::cut;
use super::format::{self, HEADER_LEN};
use crate::names::{STAGED_PREFIX, log_name};
use crate::vfs::{BLOCK_BYTES, Blocks, OpenMode, Vfs, VfsFile};
use crate::{Error, Result};

/// Java extends a log when less than this is left in it.
const PREALLOC_SLACK_BYTES: u64 = 4096;
/// Zeros written after a small batch. Later batches overwrite blocks that are already written, so
/// their sync flushes only data and no change of the file's extents.
const ZEROS_MIN_BYTES: u64 = 256 << 10;
/// The zeros cover this many batches of the size of the last one.
const ZEROS_BATCHES: u64 = 32;
/// For a larger batch the zeros would cost more than they save.
const SMALL_BATCH_BYTES: u64 = 64 << 10;

/// Padding takes real space, unlike Java's. It leaves the rest of a nearly full volume to snapshots.
const PREALLOC_FREE_DIVISOR: u64 = 16;

/// How logs are written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LogOptions {
    /// `zookeeper.preAllocSize`, in bytes: the step in which files grow; 0 for no preallocation.
    pub prealloc_bytes: u64,
    /// `zookeeper.txnLogSizeLimitInKb`, in bytes: a file above it is followed by a new one.
    pub size_limit_bytes: Option<u64>,
    /// `zookeeper.forceSync`: false leaves it to the system when a batch reaches the disk.
    pub force_sync: bool,
}

impl Default for LogOptions {
    fn default() -> Self {
        LogOptions { prealloc_bytes: 65536 << 10, size_limit_bytes: None, force_sync: true }
    }
}

/// What one [`LogWriter::commit`] made durable.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct CommitStats {
    /// Everything up to here is durable; `None` before the first record.
    pub upto: Option<Zxid>,
    /// Records in this batch.
    pub records: usize,
    /// Bytes in this batch.
    pub bytes: u64,
    /// How long it took to write and sync them; zero without a sync.
    pub sync_time: Duration,
}

/// Appends transactions to the log of one directory, a batch per sync.
///
/// Every start begins a new file, named after its first record. Positions in the current file:
/// `header <= durable <= written <= allocated`.
///
/// After a failed write or sync the writer is poisoned. If the disk was full,
/// [`LogWriter::reopen_after_failure`] revives it; otherwise the server must shut down.
#[derive(Debug)]
pub struct LogWriter {
    vfs: Arc<dyn Vfs>,
    dir: PathBuf,
    options: LogOptions,
    current: Option<Current>,
    /// What is written at once: whole blocks. The first holds what is durable of it already, which
    /// in a new file is the header; the batch follows.
    blocks: Blocks,
    pending_records: usize,
    pending_first: Option<Zxid>,
    last_appended: Option<Zxid>,
    last_durable: Option<Zxid>,
    failure: Option<Failure>,
}

/// The file that is written, in whole blocks and with direct I/O. A sync then has nothing
/// to gather, and does not wait for the threads that finish cached writes.
#[derive(Debug)]
struct Current {
    file: Box<dyn VfsFile>,
    path: PathBuf,
    /// The offset after the last durable record.
    durable_bytes: u64,
    /// The offset after the zeros that follow it.
    written_bytes: u64,
    /// The length of the file with its padding.
    allocated_bytes: u64,
    /// False after a failure, which may have taken all free space for a moment.
    may_preallocate: bool,
}

#[derive(Debug)]
struct Failure {
    cause: String,
    disk_full: bool,
}

impl LogWriter {
    /// A writer for `dir`. Nothing is created before the first commit.
    pub fn open(vfs: Arc<dyn Vfs>, dir: &Path, options: LogOptions) -> Self {
        LogWriter {
            vfs,
            dir: dir.to_path_buf(),
            options,
            current: None,
            blocks: first_block(),
            pending_records: 0,
            pending_first: None,
            last_appended: None,
            last_durable: None,
            failure: None,
        }
    }

    /// Adds a record to the batch. `txn` is header, body and digest.
    pub fn append(&mut self, zxid: Zxid, txn: &[u8]) -> Result<()> {
        self.check_usable()?;
        assert!(self.last_appended.is_none_or(|last| last < zxid), "the log is in zxid order");
        assert_eq!(format::zxid_in(txn), zxid, "the record is the one that was named");
        let distance = self.options.force_sync.then_some(self.pending_bytes());
        format::put_record(self.blocks.more(format::record_len(txn)), txn, distance);
        self.pending_records += 1;
        self.pending_first.get_or_insert(zxid);
        self.last_appended = Some(zxid);
        Ok(())
    }

    /// Writes the batch with one write and makes it durable with one sync.
    pub fn commit(&mut self) -> Result<CommitStats> {
        self.check_usable()?;
        let Some(first) = self.pending_first else {
            return Ok(CommitStats { upto: self.last_durable, ..CommitStats::default() });
        };
        let bytes = self.pending_bytes() as u64;
        let sync_time = match self.write_batch(first) {
            Ok(sync_time) => sync_time,
            Err(error) => return Err(self.poison(error)),
        };
        let records = self.pending_records;
        let stats = CommitStats { upto: self.last_appended, records, bytes, sync_time };
        self.last_durable = self.last_appended;
        self.blocks.keep_rest();
        self.pending_records = 0;
        self.pending_first = None;
        self.roll_if_large();
        Ok(stats)
    }

    /// Commits, and starts a new file with the next record.
    pub fn roll(&mut self) -> Result<CommitStats> {
        let stats = self.commit()?;
        self.finish_file();
        Ok(stats)
    }

    /// Ends the current file after its last durable record. What was not committed is dropped.
    pub fn close(mut self) {
        if self.failure.is_none() {
            self.finish_file();
        }
    }

    /// Resumes after [`Error::DiskFull`]: truncates the file after the last durable record and
    /// starts a new one with the records that were not committed, which are still buffered.
    ///
    /// Fails, and may be called again, while there is no space even for that.
    pub fn reopen_after_failure(&mut self) -> Result<()> {
        match &self.failure {
            None => return Ok(()),
            Some(Failure { disk_full: true, .. }) => {}
            Some(_) => return self.check_usable(),
        }
        if let Some(current) = &self.current {
            // Through a new descriptor: the old one is never touched again.
            cut(&*self.vfs, &current.path, current.durable_bytes)?;
            let mut blocks = first_block();
            let batch = &self.blocks.bytes()[current.kept_bytes()..];
            blocks.more(batch.len()).copy_from_slice(batch);
            self.blocks = blocks;
        }
        self.current = None;
        self.failure = None;
        Ok(())
    }

    /// The last record added, durable or not.
    pub fn last_appended(&self) -> Option<Zxid> {
        self.last_appended
    }

    /// The last record that a commit made durable.
    pub fn last_durable(&self) -> Option<Zxid> {
        self.last_durable
    }

    /// Records that the next commit will write.
    pub fn pending_records(&self) -> usize {
        self.pending_records
    }

    /// The file that is written, if there is one.
    pub fn current_file(&self) -> Option<&Path> {
        self.current.as_ref().map(|current| &*current.path)
    }

    /// How much was appended and is not committed.
    pub fn pending_bytes(&self) -> usize {
        let kept_bytes = self.current.as_ref().map_or(HEADER_LEN, Current::kept_bytes);
        self.blocks.bytes().len() - kept_bytes
    }

    fn check_usable(&self) -> Result<()> {
        match &self.failure {
            None => Ok(()),
            Some(failure) => Err(Error::Poisoned { cause: failure.cause.clone() }),
        }
    }

    fn poison(&mut self, error: Error) -> Error {
        let (cause, disk_full) = (error.to_string(), error.is_disk_full());
        if disk_full && let Some(current) = &self.current {
            // A start would have no room to keep a torn tail. The batch is still in memory, and if this
            // fails, `reopen_after_failure` repeats it.
            let _ = cut(&*self.vfs, &current.path, current.durable_bytes);
        }
        self.failure = Some(Failure { cause, disk_full });
        error
    }

    fn write_batch(&mut self, first: Zxid) -> Result<Duration> {
        let mut current = match self.current.take() {
            Some(current) => current,
            None => self.create(first)?,
        };
        let result = current.write(&mut self.blocks, &self.options);
        self.current = Some(current);
        result
    }

    /// Creates a log in such a way that under its name it always has a header.
    fn create(&self, first: Zxid) -> Result<Current> {
        let path = self.dir.join(log_name(first));
        let staged = self.dir.join(format!("{STAGED_PREFIX}{}", log_name(first)));
        let created = self.create_staged(&staged, &path);
        if created.is_err() {
            // A leftover staged file is never read; the first error is the one to report.
            let _ = self.vfs.remove(&staged);
        }
        created
    }

    fn create_staged(&self, staged: &Path, path: &Path) -> Result<Current> {
        // With forceSync=no a write must end in the page cache; direct I/O would wait for the disk.
        let mode =
            if self.options.force_sync { OpenMode::CreateUncached } else { OpenMode::Create };
        let file = self.vfs.open(staged, mode).map_err(Error::io("create", staged))?;
        let mut current = Current {
            file,
            path: path.to_path_buf(),
            durable_bytes: 0,
            written_bytes: 0,
            allocated_bytes: 0,
            may_preallocate: true,
        };
        current.put(&mut first_block()).map_err(Error::write("write", staged, 0))?;
        current.durable_bytes = HEADER_LEN as u64;
        current.preallocate(0, &self.options);
        current.file.sync_data().map_err(Error::io("sync", staged))?;
        self.vfs.rename(staged, &current.path).map_err(Error::io("rename", staged))?;
        self.vfs.sync_dir(&self.dir).map_err(Error::io("sync", &self.dir))?;
        Ok(current)
    }

    fn roll_if_large(&mut self) {
        let Some(limit) = self.options.size_limit_bytes else { return };
        if self.current.as_ref().is_some_and(|current| current.durable_bytes > limit) {
            self.finish_file();
        }
    }

    /// Releases the padding, which takes real space. No batch is pending.
    fn finish_file(&mut self) {
        let Some(current) = self.current.take() else { return };
        self.blocks = first_block();
        if current.allocated_bytes > current.durable_bytes {
            // A file that keeps its padding is only larger than it need be.
            let _ = cut(&*self.vfs, &current.path, current.durable_bytes);
        }
    }
}

/// What every file begins with.
fn first_block() -> Blocks {
    let mut blocks = Blocks::new(BLOCK_BYTES);
    blocks.fill(&format::header());
    blocks
}

impl Current {
    /// How much of the last block is durable; the next batch writes it again.
    fn kept_bytes(&self) -> usize {
        (self.durable_bytes % BLOCK_BYTES as u64) as usize
    }

    /// Writes what is in `blocks`, which begin with the last one that is durable in part.
    fn write(&mut self, blocks: &mut Blocks, options: &LogOptions) -> Result<Duration> {
        let (at, len) = (self.durable_bytes, (blocks.bytes().len() - self.kept_bytes()) as u64);
        self.preallocate(len, options);
        let end = at + len;
        let zeros = self.zeros_after(end, len);
        let start = Instant::now();
        let written = self.put(blocks).and_then(|()| self.put_zeros(zeros));
        written.map_err(Error::write("write", &self.path, at))?;
        if options.force_sync {
            self.file.sync_data().map_err(Error::write("sync", &self.path, at))?;
        }
        self.durable_bytes = end;
        Ok(if options.force_sync { start.elapsed() } else { Duration::ZERO })
    }

    /// Writes `blocks` with the last one padded with zeros, then removes the padding again.
    fn put(&mut self, blocks: &mut Blocks) -> io::Result<()> {
        let start = self.durable_bytes - self.kept_bytes() as u64;
        let len = blocks.bytes().len();
        blocks.pad();
        let end = start + blocks.bytes().len() as u64;
        let result = self.file.write_all_at(blocks.bytes(), start);
        blocks.truncate(len);
        result?;
        self.written_bytes = self.written_bytes.max(end);
        self.allocated_bytes = self.allocated_bytes.max(end);
        Ok(())
    }

    /// Writes up to `count` zeros after the written data, in whole blocks of the allocated space.
    fn put_zeros(&mut self, count: u64) -> io::Result<()> {
        let count = count.min(self.allocated_bytes - self.written_bytes);
        let zeros = Blocks::zeros(count as usize);
        if !zeros.is_empty() {
            self.file.write_all_at(zeros, self.written_bytes)?;
            self.written_bytes += zeros.len() as u64;
        }
        Ok(())
    }

    /// How many zeros to write after a batch of `len` bytes that ends at `end`.
    fn zeros_after(&self, end: u64, len: u64) -> u64 {
        if end <= self.written_bytes || len > SMALL_BATCH_BYTES {
            return 0;
        }
        ZEROS_MIN_BYTES.max(ZEROS_BATCHES * len)
    }

    /// Makes room for `more` bytes, so that a sync has no new file length to write.
    ///
    /// Preallocation is optional: the batch may still fit if it fails.
    fn preallocate(&mut self, more: u64, options: &LogOptions) {
        let step = match options.size_limit_bytes {
            // Java counts padding as size; here a small limit keeps the padding small instead.
            Some(limit) => options.prealloc_bytes.min(limit),
            None => options.prealloc_bytes,
        };
        let needed = self.durable_bytes + more + PREALLOC_SLACK_BYTES;
        if step == 0 || needed < self.allocated_bytes || !self.may_preallocate {
            return;
        }
        let missing = needed - self.allocated_bytes;
        let spare = self.file.free_bytes().map_or(u64::MAX, |free| free / PREALLOC_FREE_DIVISOR);
        let grow = ((missing / step + 1) * step).min(spare - spare % BLOCK_BYTES as u64);
        if grow <= missing {
            return;
        }
        match self.file.allocate(self.allocated_bytes, grow) {
            Ok(()) => self.allocated_bytes += grow,
            Err(_) => self.may_preallocate = false,
        }
    }
}
