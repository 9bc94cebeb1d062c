use std::collections::BTreeMap;
use std::sync::Arc;

use peer::StorageCommand;
use proto::Zxid;
use zab::disk::Durable;
use zab::integrity::{Integrity, Recovered};
use zab::{Epoch, Recovery};

use crate::entry::{self, Entry, agree, holds, last_zxid};

/// What was reported to the server about its disk. Checkers read it, and recovery must find the
/// same in the files.
#[derive(Debug, Default, Clone)]
pub(crate) struct Record {
    pub(crate) accepted: Epoch,
    pub(crate) current: Epoch,
    /// The history that no power loss can take.
    pub(crate) durable: Vec<Entry>,
    /// Everything that was given to the disk.
    pub(crate) known: Vec<Entry>,
    /// A leader's history that is not installed.
    staged: Option<Vec<Entry>>,
    /// The histories that the snapshots stand for.
    snapshots: BTreeMap<Zxid, Arc<[Entry]>>,
    /// The durable history if the operation that a crash interrupted has completed.
    done: Option<Vec<Entry>>,
    /// What the server knows of its epochs and integrity.
    known_as: Recovered,
    /// The change of them that was in progress when the machine stopped.
    unfinished: Option<StorageCommand>,
    /// The disk must not be counted on: its data was destroyed on purpose, or the server has no
    /// vote yet.
    pub(crate) wiped: bool,
    /// It passes for intact, but in another ensemble.
    pub(crate) is_foreign: bool,
    pub(super) may_have_lost_id: bool,
    /// An operator has accepted the data loss, or has put a copy here that may lack nothing.
    pub(super) is_loss_accepted: bool,
}

impl Record {
    /// The record of a disk whose data was destroyed on purpose.
    pub(super) fn lost() -> Self {
        Record { wiped: true, ..Record::default() }
    }

    pub(crate) fn has_ensemble_id(&self) -> bool {
        self.known_as.ensemble.is_some_and(|id| id.is_confirmed)
    }

    pub(crate) fn recovery(&self) -> Option<Recovery> {
        Recovery::of(self.known_as.ensemble)
    }

    /// Whether it has lost the ensemble id, with its state file or by a rollback, and no leader has
    /// restored it yet.
    pub(crate) fn is_id_lost(&self) -> bool {
        self.may_have_lost_id && self.known_as.ensemble.is_none()
    }

    /// The end of what survives a power loss.
    pub(crate) fn end(&self) -> Zxid {
        last_zxid(&self.durable)
    }

    pub(crate) fn known_upto(&self, zxid: Zxid) -> &[Entry] {
        entry::upto(&self.known, zxid)
    }

    /// What the newest snapshot stands for.
    pub(crate) fn newest_snapshot(&self) -> &[Entry] {
        self.snapshots.last_key_value().map_or(&[], |(_, history)| history)
    }

    /// What the snapshot at `zxid` stands for.
    pub(crate) fn snapshot(&self, zxid: Zxid) -> Arc<[Entry]> {
        self.snapshots.get(&zxid).cloned().unwrap_or_default()
    }

    pub(super) fn has_snapshot(&mut self, zxid: Zxid, history: Arc<[Entry]>) {
        self.snapshots.insert(zxid, history);
    }

    /// A leader's history waits beside the old one.
    pub(super) fn stage(&mut self, history: &[Entry]) {
        self.known = history.to_vec();
        self.staged = Some(history.to_vec());
    }

    pub(super) fn append(&mut self, entries: Vec<Entry>) {
        self.staged.as_mut().unwrap_or(&mut self.durable).extend(entries);
    }

    pub(super) fn truncate(&mut self, to: Zxid) {
        self.durable.truncate(entry::count_upto(&self.durable, to));
        self.snapshots.retain(|zxid, _| *zxid <= to);
    }

    /// The staged history has become the current history, with its snapshot at `zxid`.
    pub(super) fn install(&mut self, zxid: Zxid) {
        if let Some(staged) = self.staged.take() {
            self.snapshots = BTreeMap::from([(zxid, entry::upto(&staged, zxid).into())]);
            self.durable = staged;
        }
    }

    /// What was only received is forgotten.
    pub(super) fn end_role(&mut self) {
        self.staged = None;
        self.known.clone_from(&self.durable);
    }

    /// The machine stops during a disk operation that would have led to `done`.
    pub(super) fn interrupt(&mut self, done: Vec<Entry>) {
        self.done = Some(done);
    }

    /// The machine stops while epochs or integrity are being written.
    pub(super) fn interrupt_command(&mut self, command: StorageCommand) {
        self.unfinished = Some(command);
    }

    /// Epochs or integrity are written.
    pub(super) fn note(&mut self, durable: Durable) {
        self.known_as.note(durable);
        let Recovered { position, integrity, .. } = self.known_as;
        (self.accepted, self.current) = (position.accepted, position.current);
        self.is_foreign &= integrity == Integrity::Intact;
        self.wiped = integrity != Integrity::Intact || self.is_foreign;
    }

    /// The files give no history.
    pub(super) fn lose_history(&mut self) {
        let (snapshots, wiped) = (std::mem::take(&mut self.snapshots), true);
        *self = Record { snapshots, wiped, ..Record::default() };
    }

    /// An operator has truncated the history.
    pub(super) fn lose_all_but_snapshots(&mut self) {
        self.lose_history();
        self.is_loss_accepted = true;
    }

    /// The staged history, as long as it is one.
    pub(super) fn staged(&self) -> Option<&Vec<Entry>> {
        self.staged.as_ref()
    }

    /// A start has found a history that begins with the snapshot at `zxid`. Returns what is wrong
    /// with it.
    pub(super) fn found(&mut self, zxid: Option<Zxid>, logged: Vec<Entry>) -> Result<(), String> {
        let staged = self.staged.take().unwrap_or_default();
        let mut history = zxid.map_or_else(Vec::new, |zxid| {
            // One that is not known came from a leader, and became the current history in the last
            // moment.
            let unknown = || entry::upto(&staged, zxid).into();
            self.snapshots.entry(zxid).or_insert_with(unknown).to_vec()
        });
        for entry in logged {
            entry::append(&mut history, entry.zxid, entry.record);
        }
        let (before, done) = (std::mem::replace(&mut self.durable, history), self.done.take());
        self.known.clone_from(&self.durable);
        let found = &self.durable;
        let is = |other: &[Entry]| found.len() == other.len() && agree(found, other);
        // Of a batch that was being written, a prefix may be there.
        let possible =
            |done: Vec<Entry>| is(&done) || (holds(&done, found) && holds(found, &before));
        if is(&before) || done.is_some_and(possible) || self.wiped {
            return Ok(());
        }
        let (end, was) = (last_zxid(found), last_zxid(&before));
        Err(format!("a history up to {end} is found, it was durable up to {was}"))
    }

    /// A start has found these epochs, on files that may be damaged. Returns what is wrong with
    /// them.
    pub(super) fn check_recovered(
        &mut self,
        found: Recovered,
        is_damaged: bool,
    ) -> Result<(), String> {
        let was_new = self.known_as.integrity == Integrity::New;
        let unfinished = self.unfinished.take();
        let may_be_sound = !self.wiped
            || self.is_foreign
            || std::mem::take(&mut self.is_loss_accepted)
            || matches!(unfinished, Some(StorageCommand::CurrentEpoch(_)))
            || (was_new && matches!(unfinished, Some(StorageCommand::AcceptedEpoch(_))));
        // A first start that is cut short may have used up the mark of a new server.
        let is_unused = self.accepted == Epoch::ZERO && found.integrity == Integrity::New;
        let may_be_unsound = self.wiped
            || is_damaged
            || is_unused
            || matches!(unfinished, Some(StorageCommand::BeginRepair(_)));
        let is_sound = found.integrity == Integrity::Intact;
        if is_sound && !may_be_sound {
            return Err("a lost disk is taken for an intact one".into());
        }
        if !is_sound && !may_be_unsound {
            return Err(format!("a whole history is taken for {:?}", found.integrity));
        }
        self.known_as = found;
        self.note(Durable::Log { upto: found.position.last });
        Ok(())
    }
}
