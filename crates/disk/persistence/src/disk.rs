use std::path::PathBuf;

use peer::StorageCommand;
use proto::Zxid;
use storage::log::{CommitStats, LogWriter};
use storage::{Error, Incoming, Keep, RecoveryError, Result, copy_aside, set_aside, truncate};
use thiserror::Error;
use tracing::{error, info, warn};
use zab::disk::{Durable, SnapshotOrigin};
use zab::integrity::{Cause, Integrity, RepairReason};

use crate::state::StateStore;
use crate::{Files, Loaded, Scope};

const OUTSIDE_DATA: &str = "The leader's history replaced data that differed from it. That data may \
                            be the right side of a digest mismatch, or from outside this \
                            ensemble: of a standalone server, a backup or another program";

/// The log of a running server and, in an ensemble, the other durable state of the protocol.
/// Operations run sequentially.
#[derive(Debug)]
pub struct Disk {
    files: Files,
    log: LogWriter,
    state: StateStore,
    /// Where the history on the disk ends.
    durable: Zxid,
    /// Why the history has to be replaced.
    damage: Option<String>,
    /// `None` once the history has been cut or replaced.
    pub(crate) outside_data: Option<OutsideData>,
    /// A history from the leader that is not installed. What is appended belongs to it.
    incoming: Option<Box<Incoming>>,
}

/// A history that was [unsynchronized](storage::State::is_unsynchronized) at startup.
#[derive(Debug, Clone, Copy)]
pub(crate) struct OutsideData {
    pub snapshot: Zxid,
    pub last: Zxid,
}

/// A command that has completed.
pub struct Done {
    /// The completion event for the peer.
    pub durable: Durable,
    /// The tree of the changed history. The peer receives it first.
    pub loaded: Option<Loaded>,
}

/// Why a command failed.
#[derive(Debug, Error)]
pub enum ExecuteError {
    /// The disk is full. Retry the command later.
    #[error("{0}")]
    DiskFull(#[source] Error),
    /// A file cannot be written. This error and all below are fatal.
    #[error("{0}")]
    Storage(#[from] Error),
    /// What was written cannot be read back.
    #[error("{0}")]
    Recovery(#[from] RecoveryError),
    /// The leader truncated further back than this server can restore.
    #[error(
        "the leader truncated the history to {to}, which the files here cannot give. They were \
         set aside in {folders}; start this server again and it gets a snapshot from the leader"
    )]
    NoSnapshotToTruncateTo {
        /// The last entry to keep.
        to: Zxid,
        /// Where the files are now.
        folders: String,
    },
}

impl ExecuteError {
    /// Whether the only cause is a full disk.
    pub fn is_disk_full(&self) -> bool {
        match self {
            ExecuteError::DiskFull(_) => true,
            ExecuteError::Storage(error)
            | ExecuteError::Recovery(RecoveryError::Storage(error)) => error.is_disk_full(),
            _ => false,
        }
    }
}

impl Disk {
    /// Continues a history that ends at `durable`.
    pub(crate) fn new(
        files: Files,
        state: StateStore,
        durable: Zxid,
        damage: Option<String>,
    ) -> Self {
        let log = LogWriter::open(files.vfs.clone(), &files.dirs.log_dir(), files.log);
        Disk { log, state, durable, damage, outside_data: None, incoming: None, files }
    }

    /// How often a damaged history was replaced by a leader's, in the life of this directory.
    pub fn repairs(&self) -> u64 {
        self.state.state().repairs
    }

    /// What is wrong with the data, until it is repaired.
    pub fn damage(&self) -> Option<&str> {
        self.damage.as_deref()
    }

    /// Records that a restored standalone server goes on in `epoch`.
    ///
    /// # Errors
    /// When the state file cannot be written.
    pub fn begin_epoch(&mut self, epoch: zab::Epoch) -> Result<()> {
        self.state.begin_epoch(epoch)
    }

    /// Adds a transaction to the next batch.
    ///
    /// # Errors
    /// After a failure; see [`Disk::commit`].
    pub fn append(&mut self, zxid: Zxid, txn: &[u8]) -> Result<()> {
        if let Some(incoming) = &mut self.incoming {
            return incoming.append(zxid, txn);
        }
        let last = self.log.last_appended().unwrap_or(self.durable);
        assert!(last < zxid, "a transaction is appended behind the whole history");
        if last.epoch() != zxid.epoch() {
            self.state.epoch_ends.push(last);
        }
        self.log.append(zxid, txn)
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
    /// When the disk is full, [`Disk::retry_commit`] can be tried until it is not. After any other
    /// error the state of the disk is unknown: the server has to exit.
    pub fn commit(&mut self) -> Result<CommitStats> {
        let begins_file = self.log.current_file().is_none();
        let stats = self.present_log().commit()?;
        if let (Some(upto), None) = (stats.upto, &self.incoming) {
            self.durable = upto;
            // One sync for each file: its loss is noticed even right after its first write.
            if begins_file && stats.records > 0 {
                self.state.bind();
                self.checkpoint(Zxid::ZERO);
            }
        }
        Ok(stats)
    }

    /// Records how far the history is durable, and what of it is `committed`.
    pub fn checkpoint(&mut self, committed: Zxid) {
        // Without syncs a power loss may take any part of the log, and that is no damage.
        if self.files.log.force_sync && self.incoming.is_none() {
            self.state.checkpoint(self.durable, committed, false);
        }
    }

    /// Retries a commit that failed on a full disk.
    ///
    /// # Errors
    /// As [`Disk::commit`].
    pub fn retry_commit(&mut self) -> Result<CommitStats> {
        self.present_log().reopen_after_failure()?;
        self.commit()
    }

    /// Begins a new log with the next transaction.
    ///
    /// # Errors
    /// As [`Disk::commit`].
    pub fn roll(&mut self) -> Result<()> {
        if let Some(upto) = self.log.roll()?.upto {
            self.durable = upto;
        }
        Ok(())
    }

    /// Stages a leader's snapshot: from now on appends go to the log that follows it.
    pub fn stage(&mut self, incoming: Box<Incoming>) {
        info!("received the leader's snapshot at {}", incoming.snapshot_zxid());
        self.incoming = Some(incoming);
    }

    /// Executes a command. All earlier appends must be committed, and no snapshot may be written of
    /// a tree that is about to be replaced.
    ///
    /// # Errors
    /// Only after [`ExecuteError::DiskFull`] the server can go on.
    pub fn execute(&mut self, command: StorageCommand) -> Result<Done, ExecuteError> {
        let (durable, loaded) = match command {
            StorageCommand::AcceptedEpoch(epoch) => {
                (self.persist(Durable::AcceptedEpoch(epoch))?, None)
            }
            StorageCommand::Trial => {
                self.state.rewrite_promise().map_err(classify_error)?;
                (Durable::Trial, None)
            }
            StorageCommand::CurrentEpoch(epoch) => {
                (self.persist(Durable::CurrentEpoch(epoch))?, None)
            }
            StorageCommand::EnsembleId(id) => (self.persist(Durable::EnsembleId(id))?, None),
            StorageCommand::BeginRepair(reason) => {
                (self.persist(Durable::RepairBegun(reason))?, None)
            }
            StorageCommand::MarkOpposed => (self.persist(Durable::Opposed)?, None),
            StorageCommand::Dispute(zxid) => (self.persist(Durable::Dispute(zxid))?, None),
            StorageCommand::ConfirmCopy => (self.persist(Durable::CopyConfirmed)?, None),
            StorageCommand::Truncate { to, reload } => {
                self.begin_log();
                if !self.state.is_damaged() {
                    self.copy_if_unsynchronized()?;
                }
                // The start of an epoch is no transaction, so the history will end somewhere before it.
                self.begin_replacement(if to.counter() == 0 { Zxid::ZERO } else { to })?;
                self.durable = self.truncate(to)?;
                self.state.bind();
                if let Some(member) = &mut self.state.member {
                    member.note(Durable::Truncated { to });
                }
                let loaded = reload.then(|| self.files.load(Scope::Everything)).transpose()?;
                (Durable::Truncated { to }, loaded)
            }
            StorageCommand::Install { upto, committed, origin, .. } => {
                self.install(upto, origin)?;
                let loaded = self.files.load(Scope::UpTo(committed))?;
                self.state.add_epoch_ends(&self.files, &loaded);
                (Durable::Snapshot { upto }, Some(loaded))
            }
        };
        Ok(Done { durable, loaded })
    }

    fn persist(&mut self, change: Durable) -> Result<Durable, ExecuteError> {
        let repairs = self.repairs();
        let durable = if self.files.log.force_sync { self.durable } else { Zxid::ZERO };
        self.state.persist(change, durable).map_err(classify_error)?;
        match change {
            Durable::RepairBegun(reason) => self.repair_begun(reason),
            Durable::CurrentEpoch(epoch) if self.repairs() > repairs => {
                self.damage = None;
                warn!(
                    "Repaired: this server has the history of the leader of epoch {epoch}, up to {}",
                    self.durable
                );
            }
            _ => {}
        }
        Ok(change)
    }

    fn repair_begun(&mut self, RepairReason { cause, .. }: RepairReason) {
        if let Cause::MetHistory(_) | Cause::NeverUsed(_) = cause {
            self.damage = self.state.is_damaged().then(|| cause.to_string());
            return info!(
                "This server abstains from elections until it has the ensemble's data: {cause}"
            );
        }
        error!(
            "Damaged data: {cause}. This server neither serves nor votes until it has repaired \
             itself from the leader; its files will be kept in {}",
            self.files.dirs.snap_dir().join(storage::SET_ASIDE_FOLDERS[0]).display()
        );
        self.damage = Some(cause.to_string());
    }

    fn install(&mut self, upto: Zxid, origin: SnapshotOrigin) -> Result<(), ExecuteError> {
        self.begin_log();
        let keep = self.how_to_keep(origin);
        if let Some(keep) = keep
            && let Some(incoming) = &mut self.incoming
        {
            let folders = incoming.keep_old_history(keep, OUTSIDE_DATA).map_err(classify_error)?;
            match keep {
                Keep::SetAside => warn_of_outside_data(&folders),
                Keep::UntilPurged => {
                    info!("The old files are kept in {}", names(&folders))
                }
            }
        }
        // The leader's history may diverge from this one at any point that is not committed, and from
        // another ensemble's at any point.
        let is_other = matches!(keep, Some(Keep::SetAside));
        let common = if is_other { Zxid::ZERO } else { self.state.state().committed.min(upto) };
        self.begin_replacement(common)?;
        // Before the files change, so that no crash makes a witness of a copy.
        if origin.leader.is_some() {
            self.state.set_copy_of(origin.leader).map_err(classify_error)?;
        }
        if let Some(incoming) = self.incoming.take() {
            incoming.install()?;
        }
        (self.durable, self.outside_data, self.state.is_unsynchronized) = (upto, None, false);
        self.state.bind();
        if let Some(member) = &mut self.state.member {
            member.note(Durable::Snapshot { upto });
        }
        Ok(self.state.set_copy_of(origin.leader)?)
    }

    /// For a usable history that a snapshot replaces.
    fn how_to_keep(&self, origin: SnapshotOrigin) -> Option<Keep> {
        let may_be_last_right = origin.is_disputed && !self.is_copy_beside(Keep::SetAside);
        if self.state.is_damaged() || self.durable == Zxid::ZERO {
            None
        } else if origin.is_other_history || may_be_last_right || self.state.is_unsynchronized {
            Some(Keep::SetAside)
        } else if origin.leader.is_none() || self.is_copy_beside(Keep::UntilPurged) {
            None
        } else {
            Some(Keep::UntilPurged)
        }
    }

    /// An unconfirmed copy must not displace the files that this server had before it.
    fn is_copy_beside(&self, kept: Keep) -> bool {
        self.state.member.is_some_and(|member| member.copy_of.is_some())
            && kept.has_history(&*self.files.vfs, &self.files.dirs)
    }

    /// The history is about to be changed so that it ends at `end`. A damaged one is kept.
    fn begin_replacement(&mut self, end: Zxid) -> Result<(), ExecuteError> {
        if !self.state.is_damaged() {
            return self.state.lower(end).map_err(classify_error);
        }
        self.state.lower(Zxid::ZERO).map_err(classify_error)?;
        // With the mark, the files are the rest of a repair that was interrupted.
        let is_empty = self.state.member.is_some_and(|it| it.integrity == Integrity::Uninitialized);
        if !self.state.incomplete.is_set() && !is_empty && !self.is_copy_beside(Keep::SetAside) {
            let mut reason = self.damage.clone().unwrap_or_default();
            if let Some(OutsideData { last, .. }) = self.outside_data.take() {
                reason += &format!(". The data that this server joined with ends at {last}");
            }
            let folders = set_aside(&*self.files.vfs, &self.files.dirs, &reason)?;
            self.state.epoch_files.current = None;
            error!(
                "The history of this server is replaced by the leader's; the old files are kept in {}",
                names(&folders)
            );
        }
        self.state.incomplete.set().map_err(classify_error)
    }

    /// The leader's history may or may not contain such data: zxids of different origins do not tell.
    fn copy_if_unsynchronized(&mut self) -> Result<(), ExecuteError> {
        if let Some(data) = self.outside_data.filter(|_| self.state.is_unsynchronized) {
            let Files { vfs, dirs, .. } = &self.files;
            let folders =
                copy_aside(&**vfs, dirs, data.snapshot, OUTSIDE_DATA).map_err(classify_error)?;
            warn_of_outside_data(&folders);
        }
        (self.outside_data, self.state.is_unsynchronized) = (None, false);
        Ok(())
    }

    /// The role is over: what came in and was not installed is of no use.
    pub fn end_role(&mut self) {
        if let Some(incoming) = self.incoming.take()
            && let Err(error) = incoming.discard()
        {
            warn!("cannot remove a partly received snapshot: {error}");
        }
    }

    /// Closes the log after its last transaction. `committed` is the last committed zxid.
    pub fn close(mut self, committed: Zxid) {
        self.log.close();
        self.state.bind();
        // The commit point of a staged history does not apply to the one on disk.
        let committed = if self.incoming.is_some() { Zxid::ZERO } else { committed };
        self.state.checkpoint(self.durable, committed, true);
        self.state.close();
    }

    /// Where transactions go now.
    fn present_log(&mut self) -> &mut LogWriter {
        match &mut self.incoming {
            Some(incoming) => incoming.log(),
            None => &mut self.log,
        }
    }

    fn truncate(&mut self, to: Zxid) -> Result<Zxid, ExecuteError> {
        let Files { vfs, dirs, recovery, .. } = &self.files;
        match truncate(vfs, dirs, to, recovery) {
            Err(Error::NoSnapshotBelow { .. }) => {
                self.state.lower(Zxid::ZERO)?;
                let folders =
                    set_aside(&**vfs, dirs, &format!("the files cannot be truncated to {to}"))?;
                Err(ExecuteError::NoSnapshotToTruncateTo { to, folders: names(&folders) })
            }
            result => result.map_err(classify_error),
        }
    }

    /// Another history begins another file. The old one must not be open while it is changed.
    fn begin_log(&mut self) {
        let Files { vfs, dirs, log, .. } = &self.files;
        let next = LogWriter::open(vfs.clone(), &dirs.log_dir(), *log);
        std::mem::replace(&mut self.log, next).close();
    }
}

fn warn_of_outside_data(folders: &[PathBuf]) {
    warn!("{OUTSIDE_DATA}. If nodes are missing now, they are kept in {}", names(folders));
}

fn names(folders: &[PathBuf]) -> String {
    folders.iter().map(|folder| folder.display().to_string()).collect::<Vec<_>>().join(" and ")
}

fn classify_error(error: Error) -> ExecuteError {
    if error.is_disk_full() { ExecuteError::DiskFull(error) } else { ExecuteError::Storage(error) }
}
