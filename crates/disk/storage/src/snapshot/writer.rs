use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use proto::{AclList, SessionId, StatPersisted, Zxid};

use super::compress::Compressor;
use super::{Compression, SnapshotEncoder, SnapshotTail};
use crate::names::{NamedFile, STAGED_PREFIX, snapshot_name};
use crate::vfs::{Blocks, OpenMode, Vfs, VfsFile};
use crate::{Error, Result};

/// The size of a write, unless the sync step is smaller: a [huge page](Blocks::HUGE_PAGE_BYTES).
const WRITE_BYTES: u64 = Blocks::HUGE_PAGE_BYTES as u64;
/// The size of a write and of a sync while the log is in use. The log's fsync waits for the one that
/// is in progress.
const SHORT_STEP_BYTES: usize = 256 << 10;
/// How much is written in short steps after each use of the log.
const SHORT_STEPS_FOR_BYTES: u64 = 16 << 20;
/// Room for the last sections, and for the small files that make a snapshot the server's history.
const RESERVE_BYTES: u64 = 16 << 10;

/// How snapshots are written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SnapshotOptions {
    /// `zookeeper.snapshot.compression.method`.
    pub compression: Compression,
    /// A large snapshot is synced in steps of this many bytes, so that the one sync at the end
    /// does not stand in the way of the log's.
    pub sync_step_bytes: u64,
    /// Whether no log competes for the disk: the file is then written without pauses and synced
    /// once.
    pub has_disk_alone: bool,
}

impl Default for SnapshotOptions {
    fn default() -> Self {
        SnapshotOptions {
            compression: Compression::None,
            sync_step_bytes: 16 << 20,
            has_disk_alone: false,
        }
    }
}

/// Writes one snapshot file.
///
/// It grows under a name that Java ignores and gets its own only when it is complete and synced.
/// Dropped before [`SnapshotWriter::finish`], it is removed.
#[derive(Debug)]
pub struct SnapshotWriter {
    encoder: Option<SnapshotEncoder<Output>>,
    vfs: Arc<dyn Vfs>,
    dir: PathBuf,
    staged: PathBuf,
    path: PathBuf,
    zxid: Zxid,
    log_written: Arc<AtomicBool>,
}

type Output = Compressor<StagedFile>;

impl SnapshotWriter {
    /// Begins the snapshot of the tree at `zxid`. For sessions and ACLs see
    /// [`SnapshotEncoder::new`].
    pub fn create(
        vfs: Arc<dyn Vfs>,
        dir: &Path,
        zxid: Zxid,
        options: SnapshotOptions,
        sessions: &[(SessionId, i32)],
        acls: &[(i64, AclList)],
    ) -> Result<Self> {
        let name = snapshot_name(zxid, options.compression);
        let staged = dir.join(format!("{STAGED_PREFIX}{name}"));
        let sync_step = options.sync_step_bytes.max(1);
        let (mode, step) = if options.has_disk_alone {
            (OpenMode::CreateWriteBehind, u64::MAX)
        } else {
            (OpenMode::CreateUncached, sync_step)
        };
        let file = vfs.open(&staged, mode).map_err(Error::io("create", &staged))?;
        let (dir, path) = (dir.to_path_buf(), dir.join(name));
        let log_written = Arc::default();
        let mut writer =
            SnapshotWriter { encoder: None, vfs, dir, staged, path, zxid, log_written };
        let blocks = Blocks::new(WRITE_BYTES.min(sync_step) as usize);
        let log_written = Arc::clone(&writer.log_written);
        let file =
            StagedFile { file, blocks, offset: 0, synced: 0, step, log_written, short_until: 0 };
        let encoder = Compressor::new(options.compression, file)
            .and_then(|out| SnapshotEncoder::new(out, sessions, acls));
        writer.encoder = Some(encoder.map_err(Error::io("write", &writer.staged))?);
        Ok(writer)
    }

    /// What the file will be called by.
    pub fn zxid(&self) -> Zxid {
        self.zxid
    }

    /// Reports that the log is in use. The next 16 MiB are then written and synced in short steps,
    /// which is slower, but delays each fsync of the log only a little.
    pub fn note_log_write(&self) {
        self.log_written.store(true, Relaxed);
    }

    /// Adds a node, see [`SnapshotEncoder::node`].
    pub fn node(
        &mut self,
        path: &str,
        data: Option<&[u8]>,
        acl_key: i64,
        stat: &StatPersisted,
    ) -> Result<()> {
        let Some(encoder) = &mut self.encoder else { return Ok(()) };
        encoder.node(path, data, acl_key, stat).map_err(Error::io("write", &self.staged))
    }

    /// Adds a node as it stands in another stream.
    pub(super) fn record(&mut self, record: &[u8]) -> Result<()> {
        let Some(encoder) = &mut self.encoder else { return Ok(()) };
        encoder.record(record).map_err(Error::io("write", &self.staged))
    }

    /// Call after the last node: detects a full disk now instead of in [`SnapshotWriter::finish`].
    pub(super) fn reserve_rest(&mut self) -> Result<()> {
        let Some(encoder) = &mut self.encoder else { return Ok(()) };
        let file = encoder.flushed().and_then(Compressor::flushed);
        file.and_then(StagedFile::reserve_rest).map_err(Error::io("write", &self.staged))
    }

    /// Completes, syncs and publishes the file.
    pub fn finish(mut self, tail: &SnapshotTail) -> Result<NamedFile> {
        let write = Error::io("write", &self.staged);
        let Some(encoder) = self.encoder.take() else {
            return Err(write(io::Error::other("the snapshot was not begun")));
        };
        let mut file = encoder.finish(tail).and_then(Compressor::finish).map_err(write)?;
        file.write_rest().map_err(Error::io("write", &self.staged))?;
        file.file.sync_data().map_err(Error::io("sync", &self.staged))?;
        let len = file.offset;
        drop(file);
        self.vfs.rename(&self.staged, &self.path).map_err(Error::io("rename", &self.staged))?;
        self.vfs.sync_dir(&self.dir).map_err(Error::io("sync", &self.dir))?;
        let meta = self.vfs.metadata(&self.path).map_err(Error::io("read", &self.path))?;
        let path = std::mem::take(&mut self.path);
        Ok(NamedFile { zxid: self.zxid, path, len, modified_ms: meta.modified_ms })
    }
}

impl Drop for SnapshotWriter {
    fn drop(&mut self) {
        // Renamed or not created: then there is nothing to remove. If it cannot be removed now,
        // the next start does it.
        let _ = self.vfs.remove(&self.staged);
    }
}

/// The file being written. It uses direct I/O, which leaves the memory to the tree.
#[derive(Debug)]
struct StagedFile {
    file: Box<dyn VfsFile>,
    blocks: Blocks,
    /// How much of the file is written.
    offset: u64,
    synced: u64,
    step: u64,
    /// Set by [`SnapshotWriter::note_log_write`].
    log_written: Arc<AtomicBool>,
    /// Steps are short up to this offset.
    short_until: u64,
}

impl StagedFile {
    fn reserve_rest(&mut self) -> io::Result<()> {
        self.file.allocate(self.offset, self.blocks.bytes().len() as u64 + RESERVE_BYTES)
    }

    /// Writes the remainder and releases the unused reserved space.
    fn write_rest(&mut self) -> io::Result<()> {
        self.write_blocks()?;
        if self.file.len()? > self.offset { self.file.set_len(self.offset) } else { Ok(()) }
    }

    fn write_blocks(&mut self) -> io::Result<()> {
        let bytes = self.blocks.bytes();
        if bytes.is_empty() {
            return Ok(());
        }
        self.file.write_all_at(bytes, self.offset)?;
        self.offset += bytes.len() as u64;
        self.blocks.clear();
        if self.offset - self.synced >= self.step || self.offset <= self.short_until {
            self.file.sync_data()?;
            self.synced = self.offset;
        }
        Ok(())
    }
}

impl Write for StagedFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let room = SHORT_STEP_BYTES - self.blocks.bytes().len() % SHORT_STEP_BYTES;
        let taken = self.blocks.fill(&bytes[..bytes.len().min(room)]);
        let ends_step = taken == room;
        if ends_step && self.log_written.swap(false, Relaxed) {
            self.short_until = self.offset + SHORT_STEPS_FOR_BYTES;
        }
        if self.blocks.is_full() || (ends_step && self.offset < self.short_until) {
            self.write_blocks()?;
        }
        Ok(taken)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
