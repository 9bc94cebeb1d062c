use peer::DiskDuty;
use proto::Zxid;
use storage::log::{CommitStats, LogWriter};
use storage::{
    Doubt, EpochError, EpochStore, Error, Incoming, RecoveryError, Result, set_aside, truncate,
};
use thiserror::Error;
use tracing::{info, warn};
use zab::Epoch;
use zab::disk::Durable;

use crate::{Files, Loaded, Scope};

/// The log of a running server and, in an ensemble, everything else that its protocol wants on the
/// disk. One thing is done after the other.
#[derive(Debug)]
pub struct Disk {
    files: Files,
    log: LogWriter,
    epochs: EpochStore,
    doubt: Doubt,
    /// A history from the leader that is not installed. What is appended belongs to it.
    incoming: Option<Box<Incoming>>,
}

/// How a member stands to its ensemble when it starts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Standing {
    /// The highest epoch that it promised to follow.
    pub accepted: Epoch,
    /// The epoch of its history.
    pub current: Epoch,
    /// Whether that history is whole, so that it may vote with it.
    pub is_trusted: bool,
}

/// A duty that was done.
pub struct Done {
    /// What to tell the peer.
    pub durable: Durable,
    /// The tree that stands for the changed history. The peer hears of it first.
    pub loaded: Option<Loaded>,
}

/// Why a duty was not done.
#[derive(Debug, Error)]
pub enum DutyError {
    /// A small file finds no room. Nothing has changed: do the same duty again later.
    #[error("{0}")]
    NoRoom(#[source] Error),
    /// A file cannot be written. The server has to end, as after all that follow.
    #[error("{0}")]
    Storage(#[from] Error),
    /// What was written cannot be read back.
    #[error("{0}")]
    Recovery(#[from] RecoveryError),
    /// The leader cut more than this server can go back.
    #[error(
        "the leader cut the history behind {to}, and no snapshot here is that old. The files were \
         set aside in {folders}; start this server again and it gets a snapshot from the leader"
    )]
    CannotGoBack {
        /// The last entry to keep.
        to: Zxid,
        /// Where the files are now.
        folders: String,
    },
}

impl DutyError {
    /// Whether there is only no space left.
    pub fn is_disk_full(&self) -> bool {
        match self {
            DutyError::NoRoom(_) => true,
            DutyError::Storage(error) | DutyError::Recovery(RecoveryError::Storage(error)) => {
                error.is_disk_full()
            }
            _ => false,
        }
    }
}

impl Disk {
    /// Goes on behind the history that was loaded.
    pub fn new(files: Files) -> Self {
        let (vfs, snap_dir) = (&files.vfs, files.dirs.snap_dir());
        Disk {
            log: LogWriter::open(vfs.clone(), &files.dirs.log_dir(), files.log),
            epochs: EpochStore::new(vfs.clone(), &snap_dir),
            doubt: Doubt::new(vfs.clone(), &snap_dir),
            incoming: None,
            files,
        }
    }

    /// What a member has to know of itself, with a history that ends at `last_zxid`. One that
    /// cannot be relied on is marked as such, whatever comes from a leader before it is whole.
    ///
    /// # Errors
    /// When the epochs do not belong to the history.
    pub fn standing(&self, last_zxid: Zxid) -> Result<Standing, EpochError> {
        let found = self.epochs.load(last_zxid)?;
        let is_trusted = last_zxid >= Zxid::ZERO && !self.doubt.is_set();
        if !is_trusted {
            self.doubt.set()?;
            warn!("there is no history here that could be relied on: it has to come from a leader");
        }
        let epoch = |number: i64| Epoch(u32::try_from(number).unwrap_or_default());
        Ok(Standing { accepted: epoch(found.accepted), current: epoch(found.current), is_trusted })
    }

    /// Adds a transaction to the next batch.
    ///
    /// # Errors
    /// After a failure; see [`Disk::commit`].
    pub fn append(&mut self, zxid: Zxid, txn: &[u8]) -> Result<()> {
        match &mut self.incoming {
            Some(incoming) => incoming.append(zxid, txn),
            None => self.log.append(zxid, txn),
        }
    }

    /// Whether there is something to commit.
    pub fn has_batch(&mut self) -> bool {
        self.present_log().pending_records() > 0
    }

    /// How large the batch is.
    pub fn batch_bytes(&mut self) -> usize {
        self.present_log().pending_bytes()
    }

    /// Makes the batch durable.
    ///
    /// # Errors
    /// When the disk is full, [`Disk::commit_again`] can be tried until it is not. After any other
    /// error nobody knows what the disk holds: the server has to end.
    pub fn commit(&mut self) -> Result<CommitStats> {
        self.present_log().commit()
    }

    /// Tries again to commit what found no room.
    ///
    /// # Errors
    /// As [`Disk::commit`].
    pub fn commit_again(&mut self) -> Result<CommitStats> {
        let log = self.present_log();
        log.reopen_after_failure()?;
        log.commit()
    }

    /// Begins a new log with the next transaction.
    ///
    /// # Errors
    /// As [`Disk::commit`].
    pub fn roll(&mut self) -> Result<()> {
        self.log.roll().map(drop)
    }

    /// A leader's snapshot came: from now on appends go to the log behind it.
    pub fn stage(&mut self, incoming: Box<Incoming>) {
        info!("received the leader's snapshot at {}", incoming.snapshot_zxid());
        self.incoming = Some(incoming);
    }

    /// Whether appends belong to a history that is not the truth yet.
    pub fn is_staging(&self) -> bool {
        self.incoming.is_some()
    }

    /// Does what the protocol asks for. Everything appended before has to be committed, and nobody
    /// may write a snapshot of a tree that is going to be replaced.
    ///
    /// # Errors
    /// Only after [`DutyError::NoRoom`] the server can go on.
    pub fn duty(&mut self, duty: DiskDuty) -> Result<Done, DutyError> {
        let (durable, loaded) = match duty {
            DiskDuty::AcceptedEpoch(epoch) => {
                self.epochs.set_accepted(i64::from(epoch.0)).map_err(no_room)?;
                (Durable::AcceptedEpoch(epoch), None)
            }
            DiskDuty::CurrentEpoch(epoch) => {
                self.epochs.set_current(i64::from(epoch.0)).map_err(no_room)?;
                (Durable::CurrentEpoch(epoch), None)
            }
            DiskDuty::Truncate { to, reload } => {
                self.begin_log();
                self.truncate(to)?;
                let loaded = reload.then(|| self.files.load(Scope::Everything)).transpose()?;
                (Durable::Truncated { to }, loaded)
            }
            DiskDuty::Install { upto, committed, .. } => {
                self.begin_log();
                if let Some(incoming) = self.incoming.take() {
                    incoming.install()?;
                }
                (Durable::Snapshot { upto }, Some(self.files.load(Scope::UpTo(committed))?))
            }
        };
        Ok(Done { durable, loaded })
    }

    /// An established leader has given this member everything: its history is whole again.
    ///
    /// # Errors
    /// When the mark stays.
    pub fn trust(&self) -> Result<()> {
        self.doubt.clear()
    }

    /// The role is over: what came in and was not installed is of no use.
    pub fn end_role(&mut self) {
        if let Some(incoming) = self.incoming.take()
            && let Err(error) = incoming.discard()
        {
            warn!("what is left of an unfinished snapshot stays on the disk: {error}");
        }
    }

    /// Ends the log behind its last transaction.
    pub fn close(self) {
        self.log.close();
    }

    /// Where transactions go now.
    fn present_log(&mut self) -> &mut LogWriter {
        match &mut self.incoming {
            Some(incoming) => incoming.log(),
            None => &mut self.log,
        }
    }

    fn truncate(&self, to: Zxid) -> Result<(), DutyError> {
        let Files { vfs, dirs, recovery, .. } = &self.files;
        match truncate(vfs, dirs, to, recovery) {
            Err(Error::NoSnapshotBelow { .. }) => {
                let folders = set_aside(&**vfs, dirs)?;
                let folders: Vec<_> = folders.iter().map(|f| f.display().to_string()).collect();
                Err(DutyError::CannotGoBack { to, folders: folders.join(" and ") })
            }
            result => Ok(result?),
        }
    }

    /// Another history begins another file. The old one must not be open while it is changed.
    fn begin_log(&mut self) {
        let Files { vfs, dirs, log, .. } = &self.files;
        let next = LogWriter::open(vfs.clone(), &dirs.log_dir(), *log);
        std::mem::replace(&mut self.log, next).close();
    }
}

fn no_room(error: Error) -> DutyError {
    match error.is_disk_full() {
        true => DutyError::NoRoom(error),
        false => DutyError::Storage(error),
    }
}
