use std::io::Read;
use std::path::PathBuf;
use std::sync::Arc;

use proto::jute::Reader;
use proto::{TxnDigest, TxnRecord, Zxid, ZxidDigest};

use crate::log::{LogOptions, LogWriter};
use crate::snapshot::{SnapshotNode, SnapshotWriter, TransferError, receive_snapshot};
use crate::vfs::Vfs;
use crate::{DataDirs, Keep, RecoveryOptions, Result, install};

/// A history received from a leader: its snapshot, and the transactions logged after it.
///
/// It is staged beside the old one, which stays in effect, also for Java, until
/// [`Incoming::install`]. If it is neither installed nor discarded, the next start or the next
/// incoming snapshot removes it.
#[derive(Debug)]
pub struct Incoming {
    vfs: Arc<dyn Vfs>,
    dirs: DataDirs,
    /// Complete but for its last sections.
    snapshot: SnapshotWriter,
    log: LogWriter,
    /// The last one that came with a transaction. Those that change nothing have none.
    digest: Option<ZxidDigest>,
    options: RecoveryOptions,
    keep: Option<Keep>,
}

impl Incoming {
    /// Receives the snapshot that follows a SNAP packet with this `zxid` from a connection.
    ///
    /// Exactly the snapshot is read, in small steps: `input` should be the buffered reader that the
    /// packets after it are read from as well. `on_node` sees each node.
    pub fn receive(
        vfs: &Arc<dyn Vfs>,
        dirs: &DataDirs,
        zxid: Zxid,
        options: &RecoveryOptions,
        log: LogOptions,
        input: &mut dyn Read,
        on_node: &mut dyn FnMut(SnapshotNode<'_>),
    ) -> Result<Self, TransferError> {
        let (snap_dir, log_dir) = install::prepare_staging(&**vfs, dirs)?;
        let snapshot = receive_snapshot(vfs, &snap_dir, zxid, options, input, on_node)?;
        let log = LogWriter::open(Arc::clone(vfs), &log_dir, log);
        let (vfs, dirs) = (Arc::clone(vfs), dirs.clone());
        Ok(Incoming { vfs, dirs, snapshot, log, digest: None, options: *options, keep: None })
    }

    /// What the snapshot holds.
    pub fn snapshot_zxid(&self) -> Zxid {
        self.snapshot.zxid()
    }

    /// Adds a transaction to the log after the snapshot, as [`LogWriter::append`].
    pub fn append(&mut self, zxid: Zxid, txn: &[u8]) -> Result<()> {
        self.log.append(zxid, txn)?;
        self.digest = digest_in(txn).or(self.digest);
        Ok(())
    }

    /// The log after the snapshot.
    pub fn log(&mut self) -> &mut LogWriter {
        &mut self.log
    }

    /// Lets [`Incoming::install`] move the old history to these folders instead of removing it.
    pub fn keep_old_history(&mut self, keep: Keep, reason: &str) -> Result<Vec<PathBuf>> {
        let folders = keep.prepare(&*self.vfs, &self.dirs, reason)?;
        self.keep = Some(keep);
        Ok(folders)
    }

    /// Makes the snapshot and everything appended the current history, and removes the old one.
    /// Returns where the new one ends; a new [`LogWriter`] on the server's directory continues
    /// there.
    ///
    /// No other log or snapshot may be written meanwhile. After an error, either history may be in
    /// effect, depending on what reached the disk: [`recover`](crate::recover) determines which.
    pub fn install(mut self) -> Result<Zxid> {
        let end = self.log.commit()?.upto.unwrap_or(self.snapshot.zxid());
        self.log.close();
        let tail = self.options.snapshot_tail(self.snapshot.zxid(), self.digest);
        let snapshot = self.snapshot.finish(&tail)?;
        install::install(&*self.vfs, &self.dirs, &snapshot, self.keep)?;
        Ok(end)
    }

    /// Discards the staged history; the old one stays in effect.
    pub fn discard(self) -> Result<()> {
        let Incoming { vfs, dirs, snapshot, log, .. } = self;
        drop((snapshot, log));
        install::clear_staging(&*vfs, &dirs).map(|_| ())
    }
}

/// A Java leader's snapshot is fuzzy, and its end is not announced. Every transaction that it may
/// contain arrives before NEWLEADER, so digests can be compared after the last of those.
fn digest_in(txn: &[u8]) -> Option<ZxidDigest> {
    let record = TxnRecord::decode(&mut Reader::new(txn)).ok()?;
    let TxnDigest { version, tree_digest } = record.digest?;
    Some(ZxidDigest { zxid: record.header.zxid, version, digest: tree_digest })
}
