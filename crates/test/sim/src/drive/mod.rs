//! A machine's disk: a file system in memory, and the product's own code that writes to it.
//!
//! What the disk is asked to do takes time, and is done at the end of it in one go. A machine that
//! stops in between stops that code at any of its calls ([`Drive::kill`], [`Drive::lose_power`]),
//! and the next start finds what is left of the files.

mod crash;
mod damage;
mod record;
mod start;
mod transfer;
mod work;

use std::sync::Arc;

use membership::View;
use persistence::{Disk, Files, MemberOptions, SnapshotJob};
use proto::EphemeralRules;
use storage::log::LogOptions;
use storage::snapshot::SnapshotOptions;
use storage::vfs::{MemVfs, Vfs};
use storage::{DataDirs, RecoveryOptions};
use zab::ReplayLimits;

use crate::Knobs;
use crate::entry::Entry;

pub(crate) use damage::Damage;
use damage::Image;
pub(crate) use record::Record;
pub(crate) use start::{Found, Refused};
pub(crate) use transfer::SnapshotTransfer;
use work::WorkQueue;
pub(crate) use work::{Done, Failed};

/// Nodes of a snapshot that are written in one step.
const STEP_NODES: usize = 8;

/// A disk with files, and what a running server does with it.
pub(crate) struct Drive {
    vfs: MemVfs,
    files: Files,
    options: MemberOptions,
    capacity_bytes: Option<u64>,
    /// The server's handle, while a server runs.
    disk: Option<Disk>,
    /// The log and everything in order with it.
    log: WorkQueue,
    /// The epoch files, which need not wait for the log.
    epochs: WorkQueue,
    /// A snapshot that is being written, and the history that it stands for.
    snapshot: Option<(SnapshotJob, Arc<[Entry]>)>,
    /// The configuration files under dynamic reconfiguration. They are separate from the data and
    /// are never lost.
    pub(crate) view: Option<View>,
    /// Whether a file was damaged since the last start.
    is_damaged: bool,
    /// Whether a copy was restored since the last start.
    is_copy: bool,
    /// The disk at an earlier start.
    image: Option<Image>,
    /// A copy that was made while the server ran.
    backup: Option<Image>,
    pub(crate) record: Record,
}

impl Drive {
    /// The disk of a new server.
    pub(crate) fn new(knobs: &Knobs) -> Self {
        let mut dirs = DataDirs::new("/data");
        if knobs.log_dir {
            dirs.data_log_dir = "/log".into();
        }
        let log = LogOptions {
            prealloc_bytes: knobs.log_step_bytes,
            size_limit_bytes: knobs.log_bytes_max,
            force_sync: true,
        };
        let mut drive = Drive::empty(dirs, log, knobs.autocreate);
        drive.options.needs_all_voters = knobs.needs_all_voters;
        drive.files.replay_limits.kept_bytes = knobs.kept_bytes;
        if knobs.prefers_tree {
            drive.files.replay_limits.waste_min_bytes = 0;
        }
        if knobs.autocreate {
            // It is indistinguishable from a server that has lost its disk.
            drive.record = Record::lost()
        } else {
            // Without this file a server without data has lost it.
            drive.vfs.put(drive.files.dirs.data_log_dir.join("initialize"), b"")
        }
        drive
    }

    fn empty(dirs: DataDirs, log: LogOptions, db_autocreate: bool) -> Self {
        let vfs = MemVfs::new();
        dirs.prepare(&vfs, true).expect("an empty file system takes directories");
        // Small steps: a snapshot may be stopped between them.
        let snapshot = SnapshotOptions { sync_step_bytes: 4096, ..SnapshotOptions::default() };
        let recovery = RecoveryOptions { db_autocreate, snapshot, ..RecoveryOptions::default() };
        Drive {
            files: Files {
                vfs: Arc::new(vfs.clone()),
                dirs,
                recovery,
                log,
                tree: tree_options(),
                replay_limits: ReplayLimits::default(),
                feed: persistence::feed_directly,
            },
            vfs,
            options: MemberOptions::default(),
            capacity_bytes: None,
            disk: None,
            log: WorkQueue::default(),
            epochs: WorkQueue::default(),
            snapshot: None,
            view: None,
            is_damaged: false,
            is_copy: false,
            image: None,
            backup: None,
            record: Record::default(),
        }
    }

    /// Whether the server can rely on it.
    pub(crate) fn is_whole(&self) -> bool {
        !self.is_damaged && !self.record.wiped
    }

    /// Limits the free space; `None` is unlimited.
    pub(crate) fn set_free_space(&mut self, bytes: Option<u64>) {
        self.capacity_bytes = bytes.map(|bytes| self.vfs.used_bytes() + bytes);
        self.vfs.set_capacity(self.capacity_bytes);
    }

    fn replace_files(&mut self, vfs: MemVfs) {
        vfs.set_capacity(self.capacity_bytes);
        self.files.vfs = Arc::new(vfs.clone()) as Arc<dyn Vfs>;
        self.vfs = vfs;
    }

    // Snapshots.

    /// Begins to write a snapshot.
    pub(crate) fn begin_snapshot(&mut self, snapshot: &peer::Snapshot) -> storage::Result<()> {
        let job = SnapshotJob::begin(&self.files, snapshot)?;
        self.snapshot = Some((job, self.record.known_upto(snapshot.plan.zxid).into()));
        Ok(())
    }

    /// Writes the next nodes; returns the file and its digest when it is complete.
    pub(crate) fn write_snapshot(
        &mut self,
        tree: &tree::DataTree,
    ) -> storage::Result<Option<(storage::NamedFile, i64)>> {
        let Some((mut job, history)) = self.snapshot.take() else { return Ok(None) };
        job.collect(tree, STEP_NODES);
        if !job.write()? {
            self.snapshot = Some((job, history));
            return Ok(None);
        }
        let digest = job.digest();
        let file = job.finish()?;
        self.record.has_snapshot(file.zxid, history);
        Ok(Some((file, digest)))
    }

    pub(crate) fn is_writing_snapshot(&self) -> bool {
        self.snapshot.is_some()
    }

    /// Aborts a snapshot; returns whether there was one.
    pub(crate) fn give_up_snapshot(&mut self) -> bool {
        self.snapshot.take().is_some()
    }

    /// Removes what the newest snapshots do not need.
    pub(crate) fn purge(&self, kept: usize) -> storage::Result<usize> {
        storage::purge(&self.vfs, &self.files.dirs, kept).map(|removed| removed.len())
    }
}

/// How every tree here is built.
pub(crate) fn tree_options() -> tree::Options {
    tree::Options { hash_seed: 1, digest: true, ephemeral: EPHEMERAL }
}

/// Every kind of node is there.
pub(crate) const EPHEMERAL: EphemeralRules =
    EphemeralRules { extended_types: true, emulate_353: false };
