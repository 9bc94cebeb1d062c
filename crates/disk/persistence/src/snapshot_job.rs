use std::ops::Range;

use peer::Snapshot;
use proto::{Data, DataRef, StatPersisted, Zxid, ZxidDigest};
use storage::snapshot::{SnapshotTail, SnapshotWriter};
use storage::{Error, NamedFile, Result};
use tree::{DataTree, SnapshotCursor, node_digest};

use crate::Files;

/// A snapshot being written from the tree to its file. Dropped before [`SnapshotJob::finish`], it
/// leaves nothing behind.
pub struct SnapshotJob {
    writer: SnapshotWriter,
    tail: SnapshotTail,
    cursor: SnapshotCursor,
    nodes: Vec<Node>,
    /// The paths of `nodes`, and the data that the tree cannot share, concatenated.
    paths: String,
    copied: Vec<u8>,
    /// The last transaction in the tree at the previous step.
    last_processed: Zxid,
    is_complete: bool,
    /// Computed anew from what is written: the tree keeps the digest of each node's last change.
    digest: i64,
}

/// A node that was collected and is not written yet.
#[derive(Debug)]
struct Node {
    path_len: usize,
    data: Content,
    acl_key: i64,
    stat: StatPersisted,
}

#[derive(Debug)]
enum Content {
    Copied(Range<usize>),
    Shared(Data),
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
            paths: String::new(),
            copied: Vec::new(),
            last_processed: plan.zxid,
            is_complete: false,
            digest: 0,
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
            self.paths.push_str(node.path);
            let data = match node.data {
                DataRef::Shared(data) => Content::Shared(data.clone()),
                DataRef::Bytes(bytes) => {
                    self.copied.extend_from_slice(bytes);
                    Content::Copied(self.copied.len() - bytes.len()..self.copied.len())
                }
            };
            self.nodes.push(Node {
                path_len: node.path.len(),
                data,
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
        let mut paths = &*self.paths;
        for node in self.nodes.drain(..) {
            let (path, rest) = paths.split_at(node.path_len);
            paths = rest;
            let data = match &node.data {
                Content::Copied(range) => Some(&self.copied[range.clone()]),
                Content::Shared(data) => data.bytes(),
            };
            let content = DataRef::Bytes(data.unwrap_or_default());
            self.digest = self.digest.wrapping_add(node_digest(path, content, &node.stat));
            self.writer.node(path, data, node.acl_key, &node.stat)?;
        }
        self.paths.clear();
        self.copied.clear();
        Ok(self.is_complete)
    }

    /// The digest of the nodes that were written.
    pub fn digest(&self) -> i64 {
        self.digest
    }

    /// Gives the complete file its name, durably.
    ///
    /// # Errors
    /// When it cannot be written to its end, or does not have the digest of its tree.
    pub fn finish(self) -> Result<NamedFile> {
        let stated = self.tail.digest.filter(|stated| *stated != ZxidDigest::EMPTY);
        if let Some(ZxidDigest { zxid, .. }) = stated.filter(|stated| stated.digest != self.digest)
        {
            return Err(Error::WrongTree { zxid });
        }
        self.writer.finish(&self.tail)
    }
}
