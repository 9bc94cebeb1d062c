use peer::Snapshot;
use proto::Zxid;
use storage::snapshot::{SnapshotTail, SnapshotWriter};
use storage::{NamedFile, Result};
use tree::{DataTree, SnapshotCursor};

use crate::{Files, NodeBatch};

/// A snapshot being written from the tree to its file. Dropped before [`SnapshotJob::finish`], it
/// leaves nothing behind.
pub struct SnapshotJob {
    writer: SnapshotWriter,
    tail: SnapshotTail,
    cursor: SnapshotCursor,
    /// Collected and not yet written.
    nodes: NodeBatch,
    /// The last transaction in the tree at the previous step.
    last_processed: Zxid,
    is_complete: bool,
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
            cursor: SnapshotCursor::default(),
            nodes: NodeBatch::default(),
            last_processed: plan.zxid,
            is_complete: false,
        })
    }

    /// Takes the next nodes from the tree, about `count`. No file is touched: the tree may be
    /// locked.
    pub fn collect(&mut self, tree: &DataTree, count: usize) {
        let last_processed = tree.last_processed();
        if std::mem::replace(&mut self.last_processed, last_processed) != last_processed {
            self.writer.note_log_write();
        }
        self.is_complete = tree.walk_snapshot(&mut self.cursor, count, &mut |node| {
            self.nodes.push(node.path, node.data, node.acl_key, node.stat);
        });
    }

    /// Writes what was collected; returns whether the snapshot is complete.
    ///
    /// # Errors
    /// When the file cannot be written.
    pub fn write(&mut self) -> Result<bool> {
        for node in self.nodes.take().iter() {
            self.writer.node(&node.path, node.data.bytes(), node.acl_key, &node.stat)?;
        }
        Ok(self.is_complete)
    }

    /// Gives the complete file its name, durably.
    ///
    /// # Errors
    /// When it cannot be written to its end.
    pub fn finish(self) -> Result<NamedFile> {
        self.writer.finish(&self.tail)
    }
}
