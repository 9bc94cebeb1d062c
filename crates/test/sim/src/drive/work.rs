//! The queues of disk work and their completion.

use std::cell::Cell;
use std::collections::VecDeque;

use membership::View;
use peer::{LogBatch, StorageCommand};
use persistence::ExecuteError;
use proto::Zxid;
use storage::Incoming;
use zab::disk::Durable;

use super::Drive;
use crate::entry::{self, Entry};

/// A queue of operations that run sequentially.
#[derive(Default)]
pub(super) struct WorkQueue {
    waiting: VecDeque<Work>,
    /// The operations in progress.
    pub(super) active: Vec<Work>,
    /// Whether the transactions found no room before.
    pub(super) is_full: bool,
}

/// An operation, with the role that requested it.
pub(super) struct Work {
    role: u64,
    pub(super) what: What,
}

pub(super) enum What {
    Append(Entry),
    DiskCommand(StorageCommand),
    /// Begin a new log.
    Roll,
    /// What is appended belongs to this history from now on.
    Stage(Cell<Option<Box<Incoming>>>),
    /// Record how far the history is durable, and this committed zxid.
    Checkpoint(Zxid),
    /// Persist the membership atomically.
    PersistView(View),
}

/// A completed disk operation.
pub(crate) struct Done {
    /// The role that asked for it, if one did.
    pub(crate) role: Option<u64>,
    /// The completion event for the server.
    pub(crate) done: Option<persistence::Done>,
}

/// Why something was not done.
pub(crate) enum Failed {
    /// There is no room. It is tried again later.
    Full,
    /// The server has to end.
    Fatal(ExecuteError),
}

impl WorkQueue {
    pub(super) fn is_idle(&self) -> bool {
        self.waiting.is_empty() && self.active.is_empty()
    }

    fn push(&mut self, role: u64, what: What) {
        self.waiting.push_back(Work { role, what });
    }

    /// Starts the queued work; true if an operation is now in progress.
    fn start(&mut self) -> bool {
        if !self.active.is_empty() {
            return false;
        }
        while let Some(work) = self.waiting.pop_front_if(|work| match self.active.first() {
            None => true,
            Some(first) => first.is_small() && work.is_small() && first.role == work.role,
        }) {
            self.active.push(work);
        }
        !self.active.is_empty()
    }
}

impl Work {
    fn is_append(&self) -> bool {
        matches!(self.what, What::Append(_))
    }

    /// Whether it may be done in one go with others that are as small.
    fn is_small(&self) -> bool {
        matches!(self.what, What::Append(_) | What::Roll | What::Checkpoint(_))
    }

    pub(super) fn entry(&self) -> Option<&Entry> {
        match &self.what {
            What::Append(entry) => Some(entry),
            _ => None,
        }
    }
}

/// Takes what is done next: one thing, or the transactions that are written together.
pub(super) fn next_step(active: &mut VecDeque<Work>) -> Option<Vec<Work>> {
    let mut step = vec![active.pop_front()?];
    while step[0].is_append()
        && let Some(work) = active.pop_front_if(|work| work.is_append())
    {
        step.push(work);
    }
    Some(step)
}

impl Drive {
    pub(crate) fn append(&mut self, role: u64, batch: &LogBatch) {
        for (zxid, record) in batch.records() {
            entry::append(&mut self.record.known, zxid, record.to_vec().into());
            self.log
                .push(role, What::Append(self.record.known[self.record.known.len() - 1].clone()));
        }
    }

    pub(crate) fn submit(&mut self, role: u64, command: StorageCommand) {
        let work_queue = match command {
            StorageCommand::Truncate { .. } | StorageCommand::Install { .. } => &mut self.log,
            _ => &mut self.epochs,
        };
        work_queue.push(role, What::DiskCommand(command));
        if let StorageCommand::Truncate { to, .. } = command {
            let kept = entry::count_upto(&self.record.known, to);
            self.record.known.truncate(kept);
        }
    }

    /// Begins a new log after what was appended.
    pub(crate) fn roll(&mut self, role: u64) {
        self.log.push(role, What::Roll);
    }

    /// Whether a snapshot has to wait: the old log does not have all that it holds.
    pub(crate) fn is_rolling(&self) -> bool {
        self.log.active.iter().chain(&self.log.waiting).any(|work| matches!(work.what, What::Roll))
    }

    pub(crate) fn checkpoint(&mut self, role: u64, committed: Zxid) {
        self.log.push(role, What::Checkpoint(committed));
    }

    pub(crate) fn persist_view(&mut self, role: u64, view: View) {
        self.log.push(role, What::PersistView(view));
    }

    pub(super) fn stage(&mut self, role: u64, incoming: Incoming) {
        self.log.push(role, What::Stage(Cell::new(Some(Box::new(incoming)))));
    }

    pub(crate) fn start_log(&mut self) -> bool {
        self.log.start()
    }

    pub(crate) fn start_epoch(&mut self) -> bool {
        let mut log = self.log.active.iter().chain(&self.log.waiting).map(|work| &work.what);
        let waits_for_log = match self.epochs.waiting.front().map(|work| &work.what) {
            Some(What::DiskCommand(StorageCommand::CurrentEpoch(_))) => {
                log.any(|what| matches!(what, What::PersistView(_)))
            }
            Some(What::DiskCommand(StorageCommand::BeginRepair(_))) => {
                log.any(|what| matches!(what, What::DiskCommand(StorageCommand::Truncate { .. })))
            }
            _ => false,
        };
        !waits_for_log && self.epochs.start()
    }

    /// Whether what is being done replaces the tree.
    pub(crate) fn replaces_tree(&self) -> bool {
        matches!(
            self.log.active.first(),
            Some(Work {
                what: What::DiskCommand(
                    StorageCommand::Install { .. } | StorageCommand::Truncate { reload: true, .. }
                ),
                ..
            })
        )
    }

    /// Completes the active log operations. On a full disk they stay active.
    pub(crate) fn finish_log(&mut self) -> Result<Done, Failed> {
        self.finish(|drive| &mut drive.log)
    }

    /// The same for the epoch files.
    pub(crate) fn finish_epoch(&mut self) -> Result<Done, Failed> {
        self.finish(|drive| &mut drive.epochs)
    }

    fn finish(&mut self, work_queue: fn(&mut Drive) -> &mut WorkQueue) -> Result<Done, Failed> {
        let mut active = VecDeque::from(std::mem::take(&mut work_queue(self).active));
        let mut done = None;
        let mut role = None;
        while let Some(step) = next_step(&mut active) {
            // A checkpoint belongs to no role.
            if !matches!(step[0].what, What::Checkpoint(_)) {
                role = Some(step[0].role);
            }
            let is_again = std::mem::take(&mut work_queue(self).is_full);
            match self.perform(&step, is_again) {
                Ok(new) => {
                    self.remember(step);
                    done = new.or(done);
                }
                Err(error) => {
                    let can_wait =
                        step[0].is_append() || matches!(error, ExecuteError::DiskFull(_));
                    if !can_wait || !error.is_disk_full() {
                        return Err(Failed::Fatal(error));
                    }
                    let work_queue = work_queue(self);
                    work_queue.active = step.into_iter().chain(active).collect();
                    work_queue.is_full = true;
                    return Err(Failed::Full);
                }
            }
        }
        Ok(Done { role, done })
    }

    /// Drives the product's code, as the server's log thread does.
    pub(super) fn perform(
        &mut self,
        step: &[Work],
        is_again: bool,
    ) -> Result<Option<persistence::Done>, ExecuteError> {
        let Some(disk) = &mut self.disk else { return Ok(None) };
        match &step[0].what {
            What::Append(_) if is_again => _ = disk.retry_commit()?,
            What::Append(_) => {
                for entry in step.iter().filter_map(Work::entry) {
                    disk.append(entry.zxid, &entry.record)?;
                }
                disk.commit()?;
            }
            What::DiskCommand(command) => return disk.execute(*command).map(Some),
            What::Roll => disk.roll()?,
            What::Stage(incoming) => incoming.take().into_iter().for_each(|new| disk.stage(new)),
            What::Checkpoint(committed) => disk.checkpoint(*committed),
            What::PersistView(_) => {}
        }
        let upto = step.iter().rev().find_map(Work::entry).map(|entry| entry.zxid);
        Ok(upto.map(|upto| persistence::Done { durable: Durable::Log { upto }, loaded: None }))
    }

    fn remember(&mut self, step: Vec<Work>) {
        let record = &mut self.record;
        for work in step {
            match work.what {
                What::Append(entry) => record.append(vec![entry]),
                What::DiskCommand(StorageCommand::AcceptedEpoch(epoch)) => {
                    record.note(Durable::AcceptedEpoch(epoch))
                }
                What::DiskCommand(StorageCommand::CurrentEpoch(epoch)) => {
                    record.note(Durable::CurrentEpoch(epoch))
                }
                What::DiskCommand(StorageCommand::EnsembleId(id)) => {
                    record.note(Durable::EnsembleId(id))
                }
                What::DiskCommand(StorageCommand::ConfirmCopy) => {
                    record.note(Durable::CopyConfirmed)
                }
                What::DiskCommand(StorageCommand::MarkOpposed) => record.note(Durable::Opposed),
                What::DiskCommand(StorageCommand::Dispute(zxid)) => {
                    record.note(Durable::Dispute(zxid))
                }
                What::DiskCommand(StorageCommand::BeginRepair(why)) => {
                    record.note(Durable::RepairBegun(why))
                }
                What::DiskCommand(StorageCommand::Truncate { to, .. }) => record.truncate(to),
                What::DiskCommand(StorageCommand::Install { zxid, .. }) => record.install(zxid),
                What::PersistView(view) => self.view = Some(view),
                What::DiskCommand(StorageCommand::Trial)
                | What::Roll
                | What::Stage(_)
                | What::Checkpoint(_) => {}
            }
        }
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.log.is_idle() && self.epochs.is_idle()
    }

    /// A role is over and everything it wrote is there.
    pub(crate) fn end_role(&mut self) {
        if let Some(disk) = &mut self.disk {
            disk.end_role();
        }
        self.record.end_role();
    }
}
