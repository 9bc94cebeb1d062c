//! Opens the data directories at startup and determines their integrity.
//!
//! Damage ends a standalone server. A member starts without a vote instead, and leaves the files
//! as they are until a leader's history replaces them. If only the end of its log is missing, it is
//! unsure, and the rest of its history competes.
//!
//! Invariant: an error about damage names the file, the offset and the next step. Committed history
//! is never replaced without an ERROR line and a copy.

use proto::Zxid;
use storage::{Condition, EpochError, Epochs, RecoveryError, State};
use thiserror::Error;
use tracing::{error, info, warn};
use tree::DataTree;
use zab::Epoch;
use zab::election::HistoryEnd;
use zab::history::Position;
use zab::integrity::{EnsembleId, Integrity, Recovered};

use crate::disk::OutsideData;
use crate::state::StateStore;
use crate::{Disk, Files, Loaded, Scope};

/// How a member treats its files.
#[derive(Debug, Clone, Copy, Default)]
pub struct MemberOptions {
    /// Whether there is no other voter to be repaired from.
    pub is_only_voter: bool,
    /// Whether a server without a record of any epoch votes as in Java
    /// (`oxkeeper.emptyServerVotes`).
    pub empty_votes: bool,
    /// Whether such a server assumes that the ensemble exists, and so votes only when every voter is
    /// present (`oxkeeper.bootstrapNeedsAllVoters`).
    pub needs_all_voters: bool,
}

/// What a server starts with.
pub struct Opened {
    /// The tree; an empty one if the files give none.
    pub loaded: Loaded,
    /// Where it goes on writing.
    pub disk: Disk,
    /// Epochs and integrity; of no use to a standalone server.
    pub recovered: Recovered,
    /// The highest epoch of restored data that has not been continued yet. Another restore of the same
    /// backup has the same one, so it must not be used.
    pub restored_epoch: Option<Epoch>,
}

/// Why a server does not start on its files.
#[derive(Debug, Error)]
pub enum OpenError {
    /// They give no history.
    #[error("{0}")]
    Recovery(#[from] RecoveryError),
    /// The epochs do not belong to it.
    #[error("{0}; restore a backup, or run `oxkeeper accept-data-loss`")]
    Epochs(EpochError),
    /// A repair was begun, and there is no other voter to complete it.
    #[error(
        "the history here is marked as damaged or incomplete, and there is no other voter to \
         repair it from; restore a backup, or run `oxkeeper accept-data-loss`"
    )]
    Unrepaired,
}

impl From<storage::Error> for OpenError {
    fn from(error: storage::Error) -> Self {
        OpenError::Recovery(error.into())
    }
}

impl OpenError {
    /// Whether the only cause is a full disk.
    pub fn is_disk_full(&self) -> bool {
        matches!(self, OpenError::Recovery(RecoveryError::Storage(error)) if error.is_disk_full())
    }

    pub(crate) fn is_damage(&self) -> bool {
        match self {
            OpenError::Recovery(error) => error.is_damage(),
            OpenError::Epochs(_) | OpenError::Unrepaired => true,
        }
    }
}

impl Files {
    /// Reads the files of a standalone server.
    ///
    /// # Errors
    /// When they do not give a whole history.
    pub fn open_standalone(&self) -> Result<Opened, OpenError> {
        let loaded = self.load(Scope::Everything)?;
        let mut store = StateStore::open(self)?;
        let last = loaded.restored.last_zxid;
        store.reconcile(last)?;
        if store.valid().is_none() {
            store.written = None;
        }
        store.add_epoch_ends(self, &loaded);
        store.is_unsynchronized = true;
        store.checkpoint(last, last, false);
        let State { condition, is_confirmed, epochs, .. } = store.state();
        let is_restored = condition == Condition::New && is_confirmed && last.counter() == 0;
        let restored_epoch = epochs.filter(|_| is_restored).map(|epochs| epoch(epochs.accepted));
        let disk = Disk::new(self.clone(), store, last, None);
        Ok(Opened { loaded, disk, recovered: Recovered::default(), restored_epoch })
    }

    /// Reads the files of a member of an ensemble.
    ///
    /// # Errors
    /// When they are inaccessible, or damaged and there is no other voter.
    pub fn open_member(&self, options: MemberOptions) -> Result<Opened, OpenError> {
        let is_marked_new = storage::is_marked_new(&*self.vfs, &self.dirs);
        let mut files = self.clone();
        files.recovery.may_end_early = !options.is_only_voter;
        // Loading may change the state. The peer compares the kept version with the final one.
        let (_, state) = storage::StateFile::open(self.vfs.clone(), &self.dirs.snap_dir())?;
        let loaded = files.load_or_end(Scope::KeepingVersion(state.unwrap_or_default().committed));
        let mut store = StateStore::open(self)?;
        let (loaded, readable, found) = match loaded {
            Ok(loaded) => {
                let last = loaded.restored.last_zxid;
                store.reconcile(last)?;
                let found = self.inspect(&store, &loaded, is_marked_new, options);
                (loaded, last, found)
            }
            Err((error, readable)) => (self.load_nothing(), readable, Err(error.into())),
        };
        let (recovered, damage) = match found {
            Ok(recovered) => (recovered, None),
            Err(error) if !error.is_damage() || options.is_only_voter => return Err(error),
            Err(error) => (self.damaged(&store, readable), Some(damage_text(&error))),
        };
        if !options.is_only_voter && has_only_idled(&loaded.tree, recovered.position) {
            self.start_over(&mut store)?;
            return self.open_member(options);
        }
        let last = loaded.restored.last_zxid;
        store.is_unsynchronized &= last > Zxid::ZERO;
        match &damage {
            Some(damage) => error!(
                "Damaged data: {damage}. This server neither serves nor votes until it has repaired \
                 itself from the leader"
            ),
            None if recovered.integrity == Integrity::Uninitialized => {
                warn!(
                    "there is no history here that could be relied on: it has to come from a leader"
                );
            }
            None => {
                store.add_epoch_ends(self, &loaded);
                record_start(&mut store, recovered)?;
            }
        }
        store.member = Some(recovered);
        let snapshot = loaded.recovered.snapshot_zxid.unwrap_or(Zxid::ZERO);
        let outside_data =
            (store.is_unsynchronized && damage.is_none()).then_some(OutsideData { snapshot, last });
        let mut disk = Disk::new(self.clone(), store, last, damage);
        disk.outside_data = outside_data;
        let restored_epoch = recovered.is_restored().then_some(recovered.position.accepted);
        Ok(Opened { loaded, disk, recovered, restored_epoch })
    }

    /// The zxids of mere sessions must not win an election against a server that has nodes.
    fn start_over(&self, store: &mut StateStore) -> storage::Result<()> {
        const REASON: &str =
            "This server has run standalone and has no nodes, so it joins as a new one";
        info!("{REASON}");
        storage::copy_aside(&*self.vfs, &self.dirs, Zxid::ZERO, REASON)?;
        store.lower(Zxid::ZERO)?;
        storage::truncate(&self.vfs, &self.dirs, Zxid::ZERO, &self.recovery)?;
        Ok(())
    }

    /// Epochs and integrity of a history that could be read.
    pub(crate) fn inspect(
        &self,
        store: &StateStore,
        loaded: &Loaded,
        is_marked_new: bool,
        options: MemberOptions,
    ) -> Result<Recovered, OpenError> {
        let (state, last) = (store.valid(), loaded.restored.last_zxid);
        let is_declared_new = is_marked_new && last == Zxid::ZERO;
        let has_java_run = state.is_none() && store.written.is_some();
        let is_unrepaired = state.is_some_and(|state| state.condition == Condition::Damaged)
            || (store.incomplete.is_set() && !has_java_run);
        let is_missing = loaded.recovered.last_zxid < Zxid::ZERO;
        if is_missing && !self.recovery.db_autocreate {
            return Ok(Recovered {
                integrity: Integrity::Uninitialized,
                ..self.damaged(store, last)
            });
        }
        if is_unrepaired && !is_declared_new {
            return Err(OpenError::Unrepaired);
        }
        let copy = store.written.and_then(|state| state.epochs);
        let epochs = store.epochs(last).map_err(|error| match error {
            EpochError::Storage(error) => error.into(),
            error => OpenError::Epochs(error),
        })?;
        let has_promised = store.epoch_files.promise(None) > 0;
        let integrity = match state.filter(|state| state.epochs.is_some()) {
            _ if is_declared_new => Integrity::Intact,
            // An empty directory beside histories that were set aside.
            _ if is_missing => return Err(OpenError::Unrepaired),
            Some(State { condition: Condition::New, is_confirmed: true, .. })
                if Some(epochs) == copy =>
            {
                Integrity::New
            }
            _ if options.empty_votes => Integrity::Intact,
            Some(State { condition: Condition::Unsure, .. }) => Integrity::Unsure,
            Some(State { condition: Condition::New, .. }) if Some(epochs) == copy => Integrity::New,
            None if !has_promised => Integrity::New,
            _ => Integrity::Intact,
        };
        let has_id = store.written.and_then(ensemble).is_some();
        let waits_for_all = integrity == Integrity::New && options.needs_all_voters && !has_id;
        let integrity = if waits_for_all { Integrity::Unsure } else { integrity };
        let committed = state.map_or(Zxid::ZERO, |state| state.committed);
        let (accepted, current) = (epoch(epochs.accepted), epoch(epochs.current));
        let position = Position { accepted, current, last, committed };
        let State { copy_of, was_opposed, is_disputed, .. } = store.state();
        // Only a flag is stored. Agreement at the end of the history also covers the disputed zxid.
        let disputed_at = is_disputed.then_some(last);
        let ensemble = store.written.and_then(ensemble);
        Ok(Recovered { position, integrity, ensemble, copy_of, was_opposed, disputed_at })
    }

    /// What is still known of a history that cannot be used, and can be read up to `readable`.
    pub(crate) fn damaged(&self, store: &StateStore, readable: Zxid) -> Recovered {
        let copy = store.written.and_then(|state| state.epochs);
        let marked = store.valid().filter(|state| state.condition == Condition::Damaged);
        let awaited = marked.and_then(|state| {
            let (peer_epoch, zxid) = state.lost?;
            Integrity::of_lost(Some(HistoryEnd { peer_epoch, zxid })).awaited()
        });
        // The mark may say that the files are worth less than they seem.
        let zxid = marked.and_then(|it| it.lost).map_or(readable, |(_, lost)| lost.min(readable));
        let integrity = match awaited {
            Some(recovery) => Integrity::Replaced { recovery },
            None => Integrity::Damaged { had: Some(HistoryEnd::of_record(zxid)) },
        };
        let position = Position {
            accepted: epoch(store.epoch_files.promise(copy)),
            current: epoch(copy.map_or(0, |copy| copy.current)),
            ..Position::default()
        };
        Recovered {
            position,
            integrity,
            ensemble: store.written.and_then(ensemble),
            // Only a copy that was outvoted is known to have nothing that is worth keeping.
            copy_of: marked.and_then(|state| state.copy_of),
            was_opposed: false,
            disputed_at: None,
        }
    }
}

/// Whether it has run only standalone and has no node, as after the installation of a package.
fn has_only_idled(tree: &DataTree, Position { accepted, last, .. }: Position) -> bool {
    accepted == Epoch::ZERO && last > Zxid::ZERO && tree.has_only_own_nodes()
}

/// Brings state file and epoch files up to date with what was found.
fn record_start(store: &mut StateStore, recovered: Recovered) -> storage::Result<()> {
    let Position { accepted, current, last, committed } = recovered.position;
    let epochs = Epochs { accepted: accepted.0.into(), current: current.0.into() };
    let found = store.epoch_files;
    let are_intact =
        (found.accepted, found.current) == (Some(epochs.accepted), Some(epochs.current));
    if !are_intact && store.written.is_some_and(|state| state.epochs.is_some()) {
        warn!(
            "acceptedEpoch and currentEpoch say {found}; they are restored to {accepted} and {current} \
             from {}",
            storage::STATE_FILE
        );
    }
    let state = State {
        durable: last,
        committed,
        is_closed: false,
        epoch_ends: store.epoch_ends,
        ..store.state()
    };
    store.write_member(recovered, state)
}

/// The cause without the advice for a standalone server.
pub(crate) fn damage_text(error: &OpenError) -> String {
    match error {
        OpenError::Unrepaired => "the history here is marked as damaged or incomplete".to_owned(),
        OpenError::Epochs(error) => error.to_string(),
        OpenError::Recovery(error) => error.cause(),
    }
}

pub(crate) fn epoch(number: i64) -> Epoch {
    Epoch(u32::try_from(number).unwrap_or_default())
}

pub(crate) fn ensemble(state: State) -> Option<EnsembleId> {
    (state.ensemble != 0)
        .then_some(EnsembleId { value: state.ensemble, is_confirmed: state.is_confirmed })
}
