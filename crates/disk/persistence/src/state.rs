//! Keeps state file, epoch files and the mark of an incomplete history in step.

use proto::{ServerId, Zxid};
use storage::{
    Condition, DataDirs, EpochEnds, EpochError, EpochFiles, EpochStore, Epochs, IncompleteMarker,
    Provenance, Result, State, StateFile,
};
use tracing::warn;
use zab::Epoch;
use zab::disk::Durable;
use zab::integrity::{Integrity, Recovered, UNKNOWN_SOURCE};

use crate::{Files, Loaded};

/// What the disk remembers about its history.
#[derive(Debug)]
pub(crate) struct StateStore {
    file: StateFile,
    dirs: DataDirs,
    provenance: Provenance,
    /// The content of the state file; `None` while there is none.
    pub(crate) written: Option<State>,
    pub(crate) epochs: EpochStore,
    /// The content of the epoch files.
    pub(crate) epoch_files: EpochFiles,
    pub(crate) incomplete: IncompleteMarker,
    /// Epochs, integrity and ensemble; `None` for a standalone server.
    pub(crate) member: Option<Recovered>,
    /// Where epochs end, in what was appended, durable or not.
    pub(crate) epoch_ends: EpochEnds,
    /// See [`State::is_unsynchronized`]. It is stored with the next write.
    pub(crate) is_unsynchronized: bool,
    /// Whether [`StateStore::reconcile`] has changed `written`, and the file has not followed yet.
    is_outdated_on_disk: bool,
    /// Whether the last checkpoint failed.
    is_failing: bool,
}

impl StateStore {
    /// Reads the files and changes none.
    pub(crate) fn open(files: &Files) -> Result<Self> {
        let (vfs, dir) = (&files.vfs, files.dirs.snap_dir());
        let (mut file, written) = StateFile::open(vfs.clone(), &dir)?;
        if file.is_damaged() {
            let path = dir.join(storage::STATE_FILE);
            warn!(
                "{} is damaged and will be recreated: a lost end of the log is not noticed at this start",
                path.display()
            );
        }
        let epochs = EpochStore::new(vfs.clone(), &dir);
        let (epoch_files, incomplete) = (epochs.files()?, IncompleteMarker::new(vfs.clone(), &dir));
        let valid = written.filter(|state| !state.is_outdated_by(&epoch_files));
        let epoch_ends = valid.map(|state| state.epoch_ends).unwrap_or_default();
        let provenance = match &written {
            Some(state) => file.provenance(&files.dirs, state, &epoch_files)?,
            None => Provenance::Original,
        };
        file.bind(&files.dirs);
        Ok(StateStore {
            dirs: files.dirs.clone(),
            provenance,
            file,
            written,
            epochs,
            epoch_files,
            incomplete,
            member: None,
            epoch_ends,
            // A standalone server of an earlier release stored neither the flag nor epochs.
            is_unsynchronized: written
                .is_none_or(|state| state.is_unsynchronized || state.epochs.is_none()),
            is_outdated_on_disk: false,
            is_failing: false,
        })
    }

    /// The stored state, unless a program that does not keep it has gone on to a later epoch.
    pub(crate) fn valid(&self) -> Option<State> {
        self.written.filter(|state| !state.is_outdated_by(&self.epoch_files))
    }

    pub(crate) fn state(&self) -> State {
        self.written.unwrap_or_default()
    }

    /// Makes the state agree with a history that ends at `last`. A member whose files end before what it
    /// has recorded becomes unsure, and ranks by the epoch of its last record.
    pub(crate) fn reconcile(&mut self, last: Zxid) -> Result<()> {
        if matches!(self.provenance, Provenance::Copied | Provenance::Replaced) {
            // It may be another member's directory, and then is no witness for that member's tree.
            let copy_of = (last > Zxid::ZERO).then_some(UNKNOWN_SOURCE);
            self.written = self.written.map(|state| State { copy_of, ..state });
            self.is_unsynchronized = true;
        }
        let Some(old) = self.valid() else { return Ok(()) };
        let is_foreign = self.provenance.is_foreign_to(&old)
            || (self.provenance == Provenance::Uncertain && !self.fits(last));
        let as_in_java = self.epochs.load(last, None).ok().filter(|_| is_foreign);
        let is_short = old.durable > last
            || as_in_java.zip(old.epochs).is_some_and(|(files, old)| files.current < old.current);
        // Only other files are a reason to forget that these were marked as damaged.
        let is_replaced = is_foreign && self.provenance != Provenance::Copied;
        let is_marked = old.condition == Condition::Damaged || self.incomplete.is_set();
        if (!is_short && !is_foreign) || (is_marked && !is_replaced) {
            return Ok(());
        }
        if is_short || is_replaced {
            warn!(
                "The data in {} was copied or restored, or its log has lost its end. Its history ends \
                 at {last}; anything that was written later is not in it. It had reached at least {}",
                self.dirs.snap_dir().display(),
                old.durable.max(last)
            );
        }
        let current = match as_in_java {
            Some(files) if !is_short => files.current,
            _ => last.epoch().into(),
        };
        let accepted = self.epoch_files.promise(old.epochs).max(current);
        let has_epochs = old.epochs.is_some();
        let mut state = State {
            epochs: has_epochs.then_some(Epochs { accepted, current }),
            ensemble: old.ensemble,
            is_confirmed: old.is_confirmed,
            copy_of: old.copy_of,
            was_opposed: old.was_opposed,
            is_disputed: old.is_disputed,
            repairs: old.repairs,
            condition: if has_epochs && (is_short || is_marked) {
                Condition::Unsure
            } else {
                old.condition
            },
            ..State::default()
        };
        // An operator who has removed the epochs too has put another ensemble's data here.
        if is_replaced && !self.epoch_files.exist {
            (state.ensemble, state.is_confirmed) = (0, false);
        }
        self.written = Some(state);
        (self.epoch_ends, self.is_unsynchronized) = (EpochEnds::default(), true);
        self.is_outdated_on_disk = true;
        self.incomplete.clear()
    }

    /// The epochs of the history that ends at `last`.
    pub(crate) fn epochs(&self, last: Zxid) -> std::result::Result<Epochs, EpochError> {
        match self.written.and_then(|state| state.epochs) {
            Some(reconciled) if self.is_outdated_on_disk => Ok(reconciled),
            copy => self.epochs.load(last, copy),
        }
    }

    /// Whether the files can be those that the state file describes.
    fn fits(&self, last: Zxid) -> bool {
        let State { durable, epochs, .. } = self.state();
        let fit_epochs = || self.epoch_files.exist && self.epochs.load(last, epochs).is_ok();
        durable <= last && (epochs.is_none() || fit_epochs())
    }

    /// The last step of a clean shutdown.
    pub(crate) fn close(mut self) {
        if let Some(state) = self.written.filter(|_| !self.is_damaged()) {
            // On a full disk the old file stays, and is as valid.
            let _ = self.file.renew(&state);
        }
    }

    /// The next write describes the logs and snapshots that are there now.
    pub(crate) fn bind(&mut self) {
        self.file.bind(&self.dirs);
    }

    fn is_written(&self, state: State) -> bool {
        self.written == Some(state) && !self.is_outdated_on_disk && !self.file.has_new_binding()
    }

    pub(crate) fn is_damaged(&self) -> bool {
        self.member.is_some_and(|member| !member.integrity.has_usable_history())
    }

    /// Adds the epoch ends of a history that was read. The file lacks those of the last moment
    /// before a crash, those that came with a leader's snapshot, and all if it was lost or restored.
    pub(crate) fn add_epoch_ends(&mut self, files: &Files, loaded: &Loaded) {
        // Recovery has not read the logs before the snapshot. One transaction of each is enough to
        // notice its deletion.
        self.epoch_ends.merge(files.logs_ending_epochs());
        let Some(timeline) = &loaded.restored.timeline else { return };
        let ((snapshot, _), last) = (timeline.snapshot(), timeline.last());
        let known = timeline.epoch_ends(Zxid::ZERO, last).into_iter().chain([snapshot]);
        self.epoch_ends.merge(known.filter(|zxid| zxid.epoch() < last.epoch()));
    }

    /// Makes a change of epochs, integrity or ensemble durable; the history reaches `durable`.
    pub(crate) fn persist(&mut self, change: Durable, durable: Zxid) -> Result<()> {
        let Some(mut member) = self.member else { return Ok(()) };
        let mut state = self.state();
        if let Durable::CurrentEpoch(epoch) = change {
            if member.integrity.has_usable_history() {
                assert!(member.position.current <= epoch, "the current epoch never falls");
            }
            self.is_unsynchronized = false;
            // From here on it votes with what it has received.
            state.durable = state.durable.max(durable);
            state.epoch_ends = self.epoch_ends.upto(state.durable);
            // A write that failed on a full disk is repeated, and may have counted already.
            let is_repair =
                matches!(member.integrity, Integrity::Damaged { .. } | Integrity::Replaced { .. });
            state.repairs += u64::from(is_repair && state.condition != Condition::Intact);
        }
        member.note(change);
        self.write_member(member, state)
    }

    /// The state file is authoritative. Its epochs are raised before the epoch files and lowered
    /// after them, so that the files are ahead of it only after a run of Java.
    pub(crate) fn write_member(&mut self, member: Recovered, mut state: State) -> Result<()> {
        let number = |epoch: Epoch| i64::from(epoch.0);
        let epochs = Epochs {
            accepted: number(member.position.accepted),
            current: number(member.position.current),
        };
        (state.condition, state.lost) = match member.integrity {
            Integrity::Intact => (Condition::Intact, None),
            Integrity::New => (Condition::New, None),
            Integrity::Unsure => (Condition::Unsure, None),
            Integrity::Uninitialized => (Condition::Damaged, Some((0, Zxid::ZERO))),
            Integrity::Damaged { .. } | Integrity::Replaced { .. } => {
                (Condition::Damaged, member.integrity.lost().map(|had| (had.peer_epoch, had.zxid)))
            }
        };
        state.epochs = Some(epochs);
        state.ensemble = member.ensemble.map_or(0, |id| id.value);
        state.is_confirmed = member.ensemble.is_some_and(|id| id.is_confirmed);
        state.is_unsynchronized = self.is_unsynchronized;
        state.copy_of = member.copy_of;
        state.was_opposed = member.was_opposed && member.integrity == Integrity::New;
        state.is_disputed = member.disputed_at.is_some();
        if self.epoch_files.current > Some(epochs.current) {
            self.epochs.set_current(epochs.current)?;
            self.epoch_files.current = Some(epochs.current);
        }
        if self.epoch_files.accepted > Some(epochs.accepted) {
            self.epochs.set_accepted(epochs.accepted)?;
            self.epoch_files.accepted = Some(epochs.accepted);
        }
        self.write(state)?;
        self.copy_epochs(epochs)?;
        if member.integrity == Integrity::Intact {
            self.incomplete.clear()?;
        }
        self.member = Some(member);
        Ok(())
    }

    pub(crate) fn set_copy_of(&mut self, copy_of: Option<ServerId>) -> Result<()> {
        let Some(member) = self.member else { return Ok(()) };
        self.write_member(Recovered { copy_of, ..member }, self.state())
    }

    /// The history is about to end at `end` at the latest.
    pub(crate) fn lower(&mut self, end: Zxid) -> Result<()> {
        self.file.unbind_history();
        let mut state = self.state();
        (state.durable, state.committed) = (state.durable.min(end), state.committed.min(end));
        self.epoch_ends = self.epoch_ends.upto(end);
        (state.epoch_ends, state.is_closed) = (state.epoch_ends.upto(end), false);
        match self.member {
            Some(member) => self.write_member(member, state),
            None => self.write(state),
        }
    }

    /// Records how far the history reaches. A failure costs only the chance to notice a loss.
    pub(crate) fn checkpoint(&mut self, durable: Zxid, committed: Zxid, is_closed: bool) {
        let before = self.state();
        let committed = committed.min(durable).max(before.committed);
        let epoch_ends = self.epoch_ends.upto(durable);
        let is_unsynchronized = self.is_unsynchronized;
        let state =
            State { durable, committed, is_closed, epoch_ends, is_unsynchronized, ..before };
        if self.is_damaged() || self.is_written(state) {
            return;
        }
        let has_only_grown = state == State { durable, committed, epoch_ends, ..before }
            && durable >= before.durable
            && !self.is_outdated_on_disk
            && !self.is_failing;
        let written =
            if has_only_grown { self.file.advance(&state) } else { self.file.write_once(&state) };
        if let Err(error) = &written
            && !self.is_failing
        {
            warn!(
                "{error}. Until that works, a lost end of the transaction log may not be noticed"
            );
        }
        self.is_failing = written.is_err();
        if written.is_ok() {
            (self.written, self.is_outdated_on_disk) = (Some(state), false);
        }
    }

    pub(crate) fn write(&mut self, state: State) -> Result<()> {
        // After a failure either slot may hold anything.
        if !self.is_written(state) || self.is_failing {
            self.write_file(state)?;
        }
        Ok(())
    }

    /// Writes the state file again, unchanged, as a promise would.
    pub(crate) fn rewrite_promise(&mut self) -> Result<()> {
        self.written.map_or(Ok(()), |state| self.write_file(state))
    }

    /// Records that a restored standalone server goes on in `epoch`.
    pub(crate) fn begin_epoch(&mut self, epoch: Epoch) -> Result<()> {
        let epochs = Epochs { accepted: epoch.0.into(), current: epoch.0.into() };
        self.write(State { epochs: Some(epochs), ..self.state() })?;
        self.copy_epochs(epochs)
    }

    fn write_file(&mut self, state: State) -> Result<()> {
        self.is_failing = true;
        self.file.write(&state)?;
        (self.written, self.is_failing, self.is_outdated_on_disk) = (Some(state), false, false);
        Ok(())
    }

    /// Brings Java's files up to date with the state file.
    fn copy_epochs(&mut self, Epochs { accepted, current }: Epochs) -> Result<()> {
        if self.epoch_files.accepted != Some(accepted) {
            self.epochs.copy_accepted(accepted)?;
            self.epoch_files.accepted = Some(accepted);
        }
        if self.epoch_files.current != Some(current) {
            self.epochs.copy_current(current)?;
            self.epoch_files.current = Some(current);
        }
        Ok(())
    }
}
