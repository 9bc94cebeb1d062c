use std::io::Read;
use std::sync::Arc;

use jute::Reader;
use proto::{TxnDigest, TxnRecord, Zxid, ZxidDigest};

use crate::log::{LogOptions, LogWriter};
use crate::snapshot::{SnapshotWriter, TransferError, receive_snapshot};
use crate::vfs::Vfs;
use crate::{DataDirs, RecoveryOptions, Result, install};

/// A history that comes from a leader: its snapshot, and what is logged behind it.
///
/// It waits beside the old one, which stays in effect, for Java as well, until
/// [`Incoming::install`]. What is neither installed nor discarded goes with the next start or the
/// next snapshot that comes.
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
}

impl Incoming {
    /// Takes the snapshot that follows a SNAP packet with this `zxid` from a connection.
    ///
    /// Exactly the snapshot is read, in small steps: `input` should be the buffered reader that
    /// the packets behind it are read from as well.
    pub fn receive(
        vfs: &Arc<dyn Vfs>,
        dirs: &DataDirs,
        zxid: Zxid,
        options: &RecoveryOptions,
        log: LogOptions,
        input: &mut dyn Read,
    ) -> Result<Self, TransferError> {
        let (snap_dir, log_dir) = install::prepare_staging(&**vfs, dirs, options.limits)?;
        let snapshot = receive_snapshot(vfs, &snap_dir, zxid, options, input)?;
        let log = LogWriter::open(Arc::clone(vfs), &log_dir, log);
        let (vfs, dirs) = (Arc::clone(vfs), dirs.clone());
        Ok(Incoming { vfs, dirs, snapshot, log, digest: None, options: *options })
    }

    /// What the snapshot holds.
    pub fn snapshot_zxid(&self) -> Zxid {
        self.snapshot.zxid()
    }

    /// Adds a transaction to the log behind the snapshot, as [`LogWriter::append`].
    pub fn append(&mut self, zxid: Zxid, txn: &[u8]) -> Result<()> {
        self.log.append(zxid, txn)?;
        self.digest = digest_in(txn).or(self.digest);
        Ok(())
    }

    /// The log behind the snapshot.
    pub fn log(&mut self) -> &mut LogWriter {
        &mut self.log
    }

    /// Makes the snapshot and everything appended the truth, and removes the old history. Returns
    /// where the new one ends; a new [`LogWriter`] on the server's directory goes on there.
    ///
    /// Nobody else may write a log or a snapshot meanwhile. After an error it depends on what
    /// reached the disk which history is true: [`recover`](crate::recover) finds out.
    pub fn install(mut self) -> Result<Zxid> {
        let end = self.log.commit()?.upto.unwrap_or(self.snapshot.zxid());
        self.log.close();
        let tail = self.options.snapshot_tail(self.snapshot.zxid(), self.digest);
        let snapshot = self.snapshot.finish(&tail)?;
        install::install(&*self.vfs, &self.dirs, &snapshot, self.options.limits)?;
        Ok(end)
    }

    /// Throws it away; the old history was the truth all the time.
    pub fn discard(self) -> Result<()> {
        let Incoming { vfs, dirs, snapshot, log, .. } = self;
        drop((snapshot, log));
        install::clear_staging(&*vfs, &dirs).map(|_| ())
    }
}

/// A Java leader writes while it changes its tree, and does not say until when. All that could have
/// changed meanwhile has come before NEWLEADER: behind the last of it, digests can be compared.
fn digest_in(txn: &[u8]) -> Option<ZxidDigest> {
    let record = TxnRecord::decode(&mut Reader::new(txn)).ok()?;
    let TxnDigest { version, tree_digest } = record.digest?;
    Some(ZxidDigest { zxid: record.header.zxid, version, digest: tree_digest })
}
