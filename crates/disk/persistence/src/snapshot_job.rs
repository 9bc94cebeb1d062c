use peer::Snapshot;
use proto::Zxid;
use storage::snapshot::{SnapshotTail, SnapshotWriter};
use storage::{NamedFile, Result};
use tree::DataTree;

use crate::Files;
use crate::snapshot_walk::SnapshotWalk;

/// A snapshot being written from the tree to its file. Dropped before [`SnapshotJob::finish`], it
/// leaves nothing behind.
pub struct SnapshotJob {
    writer: SnapshotWriter,
    tail: SnapshotTail,
    walk: SnapshotWalk,
    /// The last transaction in the tree at the previous step.
    last_processed: Zxid,
}

impl SnapshotJob {
    /// Begins the file of a snapshot that the tree has begun.
    ///
    /// # Errors
    /// When the file cannot be created.
    pub fn begin(files: &Files, snapshot: &Snapshot) -> Result<Self> {
        let Snapshot { plan, sessions } = snapshot;
        let (vfs, dir, options) =
            (files.vfs.clone(), files.dirs.snap_dir(), files.recovery.snapshot);
        Ok(SnapshotJob {
            writer: SnapshotWriter::create(vfs, &dir, plan.zxid, options, sessions, &plan.acls)?,
            tail: SnapshotTail {
                digest: files.recovery.digest_enabled.then_some(plan.digest),
                last_zxid: files.recovery.last_zxid_enabled.then_some(plan.zxid),
            },
            walk: SnapshotWalk::new(plan),
            last_processed: plan.zxid,
        })
    }

    /// Takes the next nodes from the tree, about `count`. No file is touched: the tree may be
    /// locked.
    pub fn collect(&mut self, tree: &DataTree, count: usize) {
        let last_processed = tree.last_processed();
        if std::mem::replace(&mut self.last_processed, last_processed) != last_processed {
            self.writer.note_log_write();
        }
        self.walk.collect(tree, count);
    }

    /// Writes what was collected; returns whether the snapshot is complete.
    ///
    /// # Errors
    /// When the file cannot be written.
    pub fn write(&mut self) -> Result<bool> {
        self.walk.drain(|path, data, acl_key, stat| self.writer.node(path, data, acl_key, stat))
    }

    /// The digest of the nodes that were written.
    pub fn digest(&self) -> i64 {
        self.walk.digest()
    }

    /// Gives the complete file its name, durably.
    ///
    /// # Errors
    /// When it cannot be written to its end, or does not have the digest of its tree.
    pub fn finish(self) -> Result<NamedFile> {
        if self.tail.digest.is_some() {
            self.walk.check_digest()?;
        }
        self.writer.finish(&self.tail)
    }
}
