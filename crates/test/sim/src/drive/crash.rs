//! What a crash leaves on the disk.

use std::collections::VecDeque;

use peer::StorageCommand;
use storage::vfs::{Crash, Fault};

use super::work::{What, Work, WorkQueue, next_step};
use super::{Drive, Record};
use crate::entry::{self, Entry};
use crate::rng::Rng;

/// How many calls to the file system are made before the machine stops. An installation makes most.
const CALLS: [u64; 9] = [0, 1, 2, 3, 5, 8, 13, 21, 34];

impl Drive {
    /// The process ends. What it wrote is there, synced or not.
    pub(crate) fn kill(&mut self, rng: &mut Rng) {
        self.interrupt(rng);
        self.vfs.restart();
    }

    /// Power is lost: what was not synced is gone, or part of it, or nothing.
    pub(crate) fn lose_power(&mut self, rng: &mut Rng) {
        self.interrupt(rng);
        let how = match rng.between(0, 3) {
            0 => Crash::KeepAll,
            1 => Crash::LoseUnsynced,
            _ => Crash::Torn(rng.next()),
        };
        self.replace_files(self.vfs.crash(how));
    }

    /// The disk is replaced by an empty one.
    pub(crate) fn wipe(&mut self) {
        let (view, autocreate) = (self.view.take(), self.files.recovery.db_autocreate);
        *self = Drive { view, ..Drive::empty(self.files.dirs.clone(), self.files.log, autocreate) };
        self.record = Record::lost();
    }

    /// The machine stops during the current disk operation.
    fn interrupt(&mut self, rng: &mut Rng) {
        self.stop_soon(rng);
        let mut lanes = [std::mem::take(&mut self.log), std::mem::take(&mut self.epochs)];
        if let Some(done) = lanes[0].outcome(&self.record) {
            self.record.interrupt(done);
        }
        if let Some(Work { what: What::DiskCommand(command), .. }) = lanes[1].active.first() {
            self.record.interrupt_command(*command);
        }
        if rng.chance(500) {
            lanes.reverse();
        }
        for WorkQueue { active, is_full, .. } in lanes {
            let mut active = VecDeque::from(active);
            // No completion is reported, whether the operation finishes or not.
            while let Some(step) = next_step(&mut active)
                && self.perform(&step, is_full).is_ok()
            {}
        }
        // Dropped before the files are read again: it would clean up if it could.
        self.vfs.stop_at(0);
        self.snapshot = None;
        self.disk = None;
    }

    /// All calls fail from one of the next few on; sometimes that one writes half of its bytes.
    pub(super) fn stop_soon(&self, rng: &mut Rng) {
        let mut call = self.vfs.calls() + rng.one_of(&CALLS);
        if rng.chance(300) {
            self.vfs.fail_at(call, Fault::ShortWrite);
            call += 1;
        }
        self.vfs.stop_at(call);
    }
}

impl WorkQueue {
    /// The history after the current operation completes, if it changes the history.
    fn outcome(&self, record: &Record) -> Option<Vec<Entry>> {
        match &self.active.first()?.what {
            What::Append(_) | What::Roll | What::Checkpoint(_) if record.staged().is_none() => {
                let new = self.active.iter().filter_map(Work::entry);
                Some(record.durable.iter().chain(new).cloned().collect())
            }
            What::DiskCommand(StorageCommand::Truncate { to, .. }) => {
                Some(entry::upto(&record.durable, *to).to_vec())
            }
            What::DiskCommand(StorageCommand::Install { .. }) => record.staged().cloned(),
            _ => None,
        }
    }
}
