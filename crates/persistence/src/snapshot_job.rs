use peer::Snapshot;
use proto::{Data, StatPersisted};
use storage::snapshot::{SnapshotTail, SnapshotWriter};
use storage::{NamedFile, Result};
use tree::{DataTree, SnapshotCursor};

use crate::Files;

/// A snapshot being written from the tree to its file. Dropped before [`SnapshotJob::finish`], it
/// leaves nothing behind.
pub struct SnapshotJob {
    writer: SnapshotWriter,
    tail: SnapshotTail,
    cursor: SnapshotCursor,
    nodes: Vec<Node>,
    is_complete: bool,
}

/// A node that was collected and is not written yet.
#[derive(Debug)]
struct Node {
    path: String,
    data: Data,
    acl_key: i64,
    stat: StatPersisted,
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
            nodes: Vec::new(),
            is_complete: false,
        })
    }

    /// Takes the next nodes from the tree, about `count`. No file is touched: the tree may be
    /// locked.
    pub fn collect(&mut self, tree: &DataTree, count: usize) {
        self.is_complete = tree.walk_snapshot(&mut self.cursor, count, &mut |node| {
            self.nodes.push(Node {
                path: node.path.to_owned(),
                data: node.data.clone(),
                acl_key: node.acl_key,
                stat: node.stat,
            });
        });
    }

    /// Writes what was collected; returns whether the snapshot is complete.
    ///
    /// # Errors
    /// When the file cannot be written.
    pub fn write(&mut self) -> Result<bool> {
        for node in self.nodes.drain(..) {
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
