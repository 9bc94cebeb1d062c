use std::io::{self, Read, Write};
use std::sync::Arc;

use proto::Zxid;
use storage::log::{LogOptions, LogReader};
use storage::snapshot::{SnapshotNode, TransferError, send_snapshot};
use storage::vfs::Vfs;
use storage::{DataDirs, EntriesError, Incoming, RecoveryOptions, RecoverySink, entries};
use tree::{Options, node_digest};
use zab::ReplayLimits;

/// Where a server's files are, and how it reads and writes them.
#[derive(Debug, Clone)]
pub struct Files {
    /// The file system.
    pub vfs: Arc<dyn Vfs>,
    /// The directories.
    pub dirs: DataDirs,
    /// How they are read, and how snapshots are written.
    pub recovery: RecoveryOptions,
    /// How logs are written.
    pub log: LogOptions,
    /// How a tree is built from them.
    pub tree: Options,
    /// What is replayed for others.
    pub replay_limits: ReplayLimits,
    /// How what is read gets into the tree.
    pub feed: Feed,
}

/// Lets `read` read the files into `sink`, there and then or through another thread, and returns
/// when `sink` has got everything.
pub type Feed = fn(sink: &mut dyn crate::TreeSink, read: &mut dyn FnMut(&mut dyn RecoverySink));

/// The feed without another thread.
pub fn feed_directly(sink: &mut dyn crate::TreeSink, read: &mut dyn FnMut(&mut dyn RecoverySink)) {
    read(sink);
}

impl Files {
    /// Passes `each` the transactions logged after `after` up to the last of `ends`, which must be
    /// durable.
    ///
    /// # Errors
    /// See [`storage::entries`].
    pub fn entries(
        &self,
        after: Zxid,
        ends: &[Zxid],
        each: &mut dyn FnMut(Zxid, &[u8]) -> io::Result<()>,
    ) -> Result<(), EntriesError> {
        entries(&*self.vfs, &self.dirs, after, ends, &self.recovery, each)
    }

    /// The first transaction that the logs have.
    pub fn first_logged(&self) -> Option<Zxid> {
        let logs = storage::logs(&*self.vfs, &self.dirs.log_dir()).unwrap_or_default();
        logs.first().map(|log| log.zxid)
    }

    /// The first transaction of the latest readable logs that are followed by a log of a later epoch.
    pub(crate) fn logs_ending_epochs(&self) -> Vec<Zxid> {
        let logs = storage::logs(&*self.vfs, &self.dirs.log_dir()).unwrap_or_default();
        let ending = logs.windows(2).filter(|pair| pair[0].zxid.epoch() < pair[1].zxid.epoch());
        // The name proves nothing: a crash may have left the log without records.
        let first = |pair: &[storage::NamedFile]| {
            let mut reader = LogReader::open(&*self.vfs, &pair[0].path).ok()?;
            Some(reader.next().ok()??.zxid)
        };
        ending.rev().filter_map(first).take(storage::EpochEnds::COUNT).collect()
    }

    /// Sends the snapshot at `zxid` to a learner.
    ///
    /// # Errors
    /// See [`send_snapshot`].
    pub fn send_snapshot(&self, zxid: Zxid, out: &mut dyn Write) -> Result<(), TransferError> {
        let dir = self.dirs.snap_dir();
        send_snapshot(&*self.vfs, &dir, zxid, out).map(drop)
    }

    /// Receives the leader's snapshot at `zxid` and stages it beside the old history. Also returns
    /// the digest of its nodes.
    ///
    /// # Errors
    /// See [`Incoming::receive`].
    pub fn receive_snapshot(
        &self,
        zxid: Zxid,
        stream: &mut dyn Read,
    ) -> Result<(Incoming, i64), TransferError> {
        let mut digest = 0_i64;
        let mut add = |node: SnapshotNode<'_>| {
            digest = digest.wrapping_add(node_digest(&node.path, node.data, &node.stat));
        };
        let Files { vfs, dirs, recovery, log, .. } = self;
        let incoming = Incoming::receive(vfs, dirs, zxid, recovery, *log, stream, &mut add)?;
        Ok((incoming, digest))
    }
}
