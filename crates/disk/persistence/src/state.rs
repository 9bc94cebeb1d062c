//! Keeps state file, epoch files and the mark of an incomplete history in step.

use proto::{ServerId, Zxid};
use storage::{
    Condition, DataDirs, EpochEnds, EpochFiles, EpochStore, Epochs, IncompleteMarker, Provenance,
    Result, State, StateFile,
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

    /// In a copy, or beside files that contradict it and are not its own, the state file says only
    /// that this server may have forgotten something. The history here ends at `last`.
    pub(crate) fn forget_if_copied(&mut self, last: Zxid) -> Result<()> {
        let old = self.state();
        let is_copy = match self.provenance {
            Provenance::Original => false,
            Provenance::Copied => true,
            Provenance::Uncertain => self.valid().is_some() && !self.fits(last),
        };
        if !is_copy {
            return Ok(());
        }
        warn!(
            "The data in {} was copied or restored. Its history ends at {last}; anything that was \
             written later is not in it",
            self.dirs.snap_dir().display()
        );
        let epochs = old.epochs.map(|old| {
            let as_in_java = self.epochs.load(last, None);
            let current = as_in_java.map_or(last.epoch().into(), |epochs| epochs.current);
            Epochs { accepted: self.epoch_files.promise(Some(old)).max(current), current }
        });
        let State { ensemble, is_confirmed, repairs, .. } = old;
        // It may be another member's directory.
        let copy_of = Some(UNKNOWN_SOURCE).filter(|_| last > Zxid::ZERO);
        let condition = Condition::New;
        self.written = Some(State {
            condition,
            epochs,
            ensemble,
            is_confirmed,
            copy_of,
            repairs,
            ..State::default()
        });
        (self.epoch_ends, self.is_unsynchronized) = (EpochEnds::default(), true);
        self.incomplete.clear()
    }

    pub(crate) fn is_copy(&self) -> bool {
        self.provenance == Provenance::Copied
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
        self.written == Some(state) && !self.file.has_new_binding()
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
            let is_repair = matches!(member.integrity, Integrity::Damaged { .. });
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
            Integrity::Joining => (Condition::Joining, None),
            Integrity::Uninitialized => (Condition::Damaged, Some((0, Zxid::ZERO))),
            Integrity::Damaged { had } => {
                (Condition::Damaged, had.map(|had| (had.peer_epoch, had.zxid)))
            }
        };
        state.epochs = Some(epochs);
        state.ensemble = member.ensemble.map_or(0, |id| id.value);
        state.is_confirmed = member.ensemble.is_some_and(|id| id.is_confirmed);
        state.is_unsynchronized = self.is_unsynchronized;
        state.copy_of = member.copy_of;
        if self.epoch_files.current > Some(epochs.current) {
            self.write_current(epochs.current)?;
        }
        if self.epoch_files.accepted > Some(epochs.accepted) {
            self.write_accepted(epochs.accepted)?;
        }
        self.write(state)?;
        self.write_accepted(epochs.accepted)?;
        self.write_current(epochs.current)?;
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
        let written = self.file.write_once(&state);
        if let Err(error) = &written
            && !self.is_failing
        {
            warn!(
                "{error}. Until that works, a lost end of the transaction log may not be noticed"
            );
        }
        self.is_failing = written.is_err();
        if written.is_ok() {
            self.written = Some(state);
        }
    }

    pub(crate) fn write(&mut self, state: State) -> Result<()> {
        // After a failure either slot may hold anything.
        if !self.is_written(state) || self.is_failing {
            self.write_file(state)?;
        }
        Ok(())
    }

    /// Writes the state file and `acceptedEpoch` again, unchanged.
    pub(crate) fn rewrite_promise(&mut self) -> Result<()> {
        if let Some(state) = self.written {
            self.write_file(state)?;
        }
        self.epoch_files.accepted.map_or(Ok(()), |epoch| self.epochs.set_accepted(epoch))
    }

    fn write_file(&mut self, state: State) -> Result<()> {
        self.is_failing = true;
        self.file.write(&state)?;
        (self.written, self.is_failing) = (Some(state), false);
        Ok(())
    }

    fn write_accepted(&mut self, epoch: i64) -> Result<()> {
        if self.epoch_files.accepted != Some(epoch) {
            self.epochs.set_accepted(epoch)?;
            self.epoch_files.accepted = Some(epoch);
        }
        Ok(())
    }

    fn write_current(&mut self, epoch: i64) -> Result<()> {
        if self.epoch_files.current != Some(epoch) {
            self.epochs.set_current(epoch)?;
            self.epoch_files.current = Some(epoch);
        }
        Ok(())
    }
}
