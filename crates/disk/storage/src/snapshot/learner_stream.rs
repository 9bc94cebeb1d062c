//! The snapshot that a leader streams after a SNAP packet (`LearnerHandler`, `Learner`): what is in
//! a file between its header and its first seal, then a signature.

use std::io::{self, Read, Write};
use std::path::Path;
use std::sync::Arc;

use proto::jute::Reader;
use proto::{AclList, SessionId, Zxid};
use thiserror::Error;

use super::reader::{ACL_LIST_MAX, STAT_LEN, decode_node};
use super::{
    SIGNATURE, SLASH, SnapshotEncoder, SnapshotNode, SnapshotOptions, SnapshotReader,
    SnapshotWriter, valid_snapshots,
};
use crate::vfs::Vfs;
use crate::{Error, RecoveryOptions};

/// Memory for a record grows by this much at a time.
const STEP: usize = 1 << 20;

/// Why a snapshot did not get from a leader to a learner.
#[derive(Debug, Error)]
pub enum TransferError {
    /// A file on this side cannot be used.
    #[error(transparent)]
    Storage(#[from] Error),
    /// The peer disconnected or timed out.
    #[error("the connection broke while a snapshot was {action}: {source}")]
    Connection {
        /// `sent` or `received`.
        action: &'static str,
        /// The I/O error.
        source: io::Error,
    },
    /// What came is not a snapshot. The history on disk is as it was.
    #[error("the snapshot that the leader sent is damaged at byte {offset}: {reason}")]
    Damaged {
        /// Where in the stream.
        offset: u64,
        /// What is wrong.
        reason: String,
    },
}

/// Sends the snapshot file at `zxid` to a learner; returns how many nodes it has.
///
/// The file's checksum is compared before the signature goes out: a learner never takes over what
/// was damaged on this disk. After any error the connection is of no more use.
pub fn send_snapshot(
    vfs: &dyn Vfs,
    snap_dir: &Path,
    zxid: Zxid,
    out: &mut dyn Write,
) -> Result<u64, TransferError> {
    let file = valid_snapshots(vfs, snap_dir)?.into_iter().find(|file| file.zxid == zxid);
    let file = file.ok_or_else(|| Error::NoSnapshotAt { dir: snap_dir.to_path_buf(), zxid })?;
    let broken = |source| TransferError::Connection { action: "sent", source };
    let mut reader = SnapshotReader::open(vfs, &file.path)?;
    let mut encoder =
        SnapshotEncoder::for_learner(out, reader.sessions(), reader.acls()).map_err(broken)?;
    while let Some(record) = reader.next_record()? {
        encoder.record(record).map_err(broken)?;
    }
    let nodes = reader.nodes_read();
    reader.finish()?;
    encoder.sign().map_err(broken)?;
    Ok(nodes)
}

/// Writes the snapshot that comes from a leader as a file at `zxid` into `dir`. The sections after
/// the nodes are left to the caller.
///
/// Nothing after the signature is read from `input`.
pub(crate) fn receive_snapshot(
    vfs: &Arc<dyn Vfs>,
    dir: &Path,
    zxid: Zxid,
    options: &RecoveryOptions,
    input: &mut dyn Read,
    on_node: &mut dyn FnMut(SnapshotNode<'_>),
) -> Result<SnapshotWriter, TransferError> {
    let mut stream = LearnerStream { input, record: Vec::new(), offset: 0 };
    let (sessions, acls) = (stream.sessions()?, stream.acls()?);
    let vfs = Arc::clone(vfs);
    let how = SnapshotOptions { has_disk_alone: true, ..options.snapshot };
    let mut writer = SnapshotWriter::create(vfs, dir, zxid, how, &sessions, &acls)?;
    let mut is_first = true;
    while stream.node()? {
        if is_first != stream.is_root() {
            return Err(stream.damaged("the root is not its first node"));
        }
        is_first = false;
        let node = decode_node(&stream.record);
        on_node(node.map_err(|error| stream.damaged(error))?);
        writer.record(&stream.record)?;
    }
    if is_first {
        return Err(stream.damaged("it has no nodes"));
    }
    stream.signature()?;
    writer.reserve_rest()?;
    Ok(writer)
}

/// Reads records from a connection one by one, without reading ahead.
struct LearnerStream<'a> {
    input: &'a mut dyn Read,
    /// What was read of the current record.
    record: Vec<u8>,
    /// Bytes read since the start.
    offset: u64,
}

impl LearnerStream<'_> {
    fn sessions(&mut self) -> Result<Vec<(SessionId, i32)>, TransferError> {
        let mut sessions = Vec::new();
        for _ in 0..self.count()? {
            self.record.clear();
            self.read(12)?;
            let mut r = Reader::new(&self.record);
            let session = r.i64().and_then(|id| Ok((SessionId(id), r.i32()?)));
            sessions.push(session.map_err(|error| self.damaged(error))?);
        }
        Ok(sessions)
    }

    fn acls(&mut self) -> Result<Vec<(i64, AclList)>, TransferError> {
        let mut acls = Vec::new();
        for _ in 0..self.count()? {
            acls.push(self.acl()?);
        }
        Ok(acls)
    }

    fn acl(&mut self) -> Result<(i64, AclList), TransferError> {
        self.record.clear();
        self.read(8)?;
        for _ in 0..self.int()? {
            self.read(4)?;
            self.field("an ACL's scheme")?;
            self.field("an ACL's id")?;
            if self.record.len() > ACL_LIST_MAX {
                return Err(self.damaged("an ACL is longer than any server writes"));
            }
        }
        let mut r = Reader::new(&self.record);
        let acl = r.i64().and_then(|key| Ok((key, AclList::decode(&mut r)?)));
        match acl.map_err(|error| self.damaged(error))? {
            (key, Some(acl)) => Ok((key, acl)),
            (_, None) => Err(self.damaged("an ACL is null")),
        }
    }

    /// Reads a node into `record`; false at the end of the nodes.
    fn node(&mut self) -> Result<bool, TransferError> {
        self.record.clear();
        self.field("a node's path")?;
        if self.record == SLASH {
            return Ok(false);
        }
        self.field("a node's data")?;
        self.read(8 + STAT_LEN)?;
        Ok(true)
    }

    /// Whether the node in `record` is the root, whose path is empty.
    fn is_root(&self) -> bool {
        self.record.first_chunk().is_some_and(|length| i32::from_be_bytes(*length) <= 0)
    }

    fn signature(&mut self) -> Result<(), TransferError> {
        self.record.clear();
        let length = self.int()?;
        if length as usize == SIGNATURE.len() {
            self.read(SIGNATURE.len())?;
        }
        if !self.record.ends_with(SIGNATURE.as_bytes()) {
            return Err(self.damaged("its signature is missing"));
        }
        Ok(())
    }

    /// A string or buffer.
    fn field(&mut self, what: &str) -> Result<(), TransferError> {
        match self.int()? {
            -1 => Ok(()),
            length @ 0.. => self.read(length as usize),
            length => Err(self.damaged(format!("{what} has length {length}"))),
        }
    }

    fn count(&mut self) -> Result<i32, TransferError> {
        self.record.clear();
        self.int()
    }

    fn int(&mut self) -> Result<i32, TransferError> {
        self.read(4)?;
        Ok(self.record.last_chunk().copied().map(i32::from_be_bytes).unwrap_or_default())
    }

    /// Adds `n` bytes to the record. Memory grows with what comes, not with what is announced.
    fn read(&mut self, n: usize) -> Result<(), TransferError> {
        let end = self.record.len() + n;
        while self.record.len() < end {
            let at = self.record.len();
            self.record.resize(end.min(at + STEP), 0);
            self.input
                .read_exact(&mut self.record[at..])
                .map_err(|source| TransferError::Connection { action: "received", source })?;
            self.offset += (self.record.len() - at) as u64;
        }
        Ok(())
    }

    fn damaged(&self, reason: impl ToString) -> TransferError {
        TransferError::Damaged { offset: self.offset, reason: reason.to_string() }
    }
}
