//! Disk commands, log appends, snapshots and tree reloads, in place of the log thread.

use peer::{Input, LogBatch, StorageCommand};
use persistence::Loaded;
use proto::{ServerId, Zxid, planted};
use storage::NamedFile;
use tree::Watches;
use zab::disk::Durable;
use zab::member;

use super::World;
use super::event::Event;
use crate::drive::{Done, Failed};

/// When a full disk is tried again.
pub(super) const RETRY_MS: i64 = 1000;

impl World {
    pub(super) fn append(&mut self, id: ServerId, batch: &LogBatch) {
        if let Some((first, last)) = batch.first().zip(batch.last()) {
            self.note(format_args!("{id} logs {first} to {last}"));
        }
        let machine = self.machine(id);
        machine.disk.append(machine.role, batch);
        self.write(id);
    }

    pub(super) fn storage_command(&mut self, id: ServerId, command: StorageCommand) {
        self.note(format_args!("{id} is to do {command:?}"));
        if let StorageCommand::Install { .. } = command
            && !self.diverged.contains(&id)
            && let Some(server) = &self.machines[&id].server
        {
            let replaced = (server.tree.last_processed(), server.tree.digest());
            self.last_right_tree = self.last_right_tree.max(Some(replaced));
        }
        if let StorageCommand::CurrentEpoch(epoch) = command
            && self.machines[&id].leader().is_some()
        {
            let initial = self.machines[&id].disk.record.known.clone();
            self.invariants.initial.insert(epoch, initial);
            if self.machines[&id].disk.record.is_foreign {
                self.violated("D11 another ensemble", format!("server {id} leads with its disk"));
            }
        }
        if let StorageCommand::BeginRepair(reason) = command {
            self.check_repair(id, reason.cause);
        }
        let machine = self.machine(id);
        machine.disk.submit(machine.role, command);
        self.write(id);
    }

    pub(super) fn checkpoint(&mut self, id: ServerId, committed: Zxid) {
        let machine = self.machine(id);
        machine.disk.checkpoint(machine.role, committed);
        self.write(id);
    }

    /// Lets the disk go on with what waits.
    pub(super) fn write(&mut self, id: ServerId) {
        let incarnation = self.machines[&id].incarnation;
        if self.machine(id).disk.start_log() {
            let ms = self.disk_ms(id);
            self.schedule(ms, Event::LogDone(id, incarnation));
        }
        if self.machine(id).disk.start_epoch() {
            let ms = self.disk_ms(id);
            self.schedule(ms, Event::EpochDone(id, incarnation));
        }
    }

    pub(super) fn log_done(&mut self, id: ServerId, incarnation: u32) {
        if self.machines[&id].incarnation != incarnation {
            return;
        }
        if self.machines[&id].disk.replaces_tree() {
            self.give_up_snapshot(id);
        }
        match self.machine(id).disk.finish_log() {
            Ok(done) => self.done(id, done),
            Err(Failed::Full) => self.schedule(RETRY_MS, Event::LogDone(id, incarnation)),
            Err(Failed::Fatal(why)) => self.server_ends(id, &why),
        }
    }

    pub(super) fn epoch_done(&mut self, id: ServerId, incarnation: u32) {
        if self.machines[&id].incarnation != incarnation {
            return;
        }
        match self.machine(id).disk.finish_epoch() {
            Ok(done) => self.done(id, done),
            Err(Failed::Full) => self.schedule(RETRY_MS, Event::EpochDone(id, incarnation)),
            Err(Failed::Fatal(why)) => self.server_ends(id, &why),
        }
    }

    /// Reports completed disk work to the server.
    fn done(&mut self, id: ServerId, Done { role, done }: Done) {
        if let Some(role) = role {
            self.fenced(id, role);
        }
        if let Some(persistence::Done { durable, loaded }) = done {
            if let Some(loaded) = loaded {
                self.reload(id, loaded);
            }
            self.durable(id, durable);
        }
        self.write(id);
        let incarnation = self.machines[&id].incarnation;
        self.schedule(0, Event::Drained(id, incarnation));
    }

    fn durable(&mut self, id: ServerId, durable: Durable) {
        if let Durable::Log { upto } = durable {
            return self.feed(id, Input::LogDurable { upto });
        }
        self.note(format_args!("{id} has durably {durable:?}"));
        self.feed(id, Input::Member(member::Input::Durable(durable)));
    }

    /// A role that ends may finish what it began until the next one begins.
    fn fenced(&mut self, id: ServerId, written_by: u64) {
        let machine = &self.machines[&id];
        let (role, server) = (machine.role, machine.server.as_ref());
        let is_draining = server.is_some_and(|server| server.is_draining);
        if written_by != role && !(is_draining && written_by + 1 == role) {
            let what = format!("role {written_by} of server {id} writes during role {role}");
            self.violated("Z20 fenced writer", what);
        }
    }

    /// The tree is replaced by what is on the disk.
    fn reload(&mut self, id: ServerId, loaded: Loaded) {
        let Loaded { tree, restored, .. } = loaded;
        self.note(format_args!("{id} has read its tree anew up to {}", restored.last_zxid));
        if let Some(server) = &mut self.machine(id).server {
            server.tree = tree;
            server.watches = Watches::with_seed(1);
        }
        self.tree_loaded(id);
        self.feed(id, Input::Reloaded(Box::new(restored)));
    }

    /// The role is over: its connections go, and what it wrote is finished.
    pub(super) fn drain(&mut self, id: ServerId) {
        self.note(format_args!("{id} ends its role"));
        for link in self.network.links_of(id) {
            self.close_link(link);
        }
        let machine = self.machine(id);
        machine.role += 1;
        let incarnation = machine.incarnation;
        if let Some(server) = &mut machine.server {
            server.is_listening = false;
            server.is_observer_master = false;
            server.is_draining = true;
            server.upstream = None;
            server.serve_from = Zxid::ZERO;
        }
        self.schedule(0, Event::Drained(id, incarnation));
    }

    pub(super) fn drained(&mut self, id: ServerId, incarnation: u32) {
        let machine = self.machine(id);
        let mut waits = !machine.disk.is_idle();
        planted!(WriterNotFenced => waits = false);
        let Some(server) = &mut machine.server else { return };
        if machine.incarnation != incarnation || !server.is_draining || waits {
            return;
        }
        server.is_draining = false;
        machine.disk.end_role();
        self.check_drained(id);
        self.feed(id, Input::Drained);
    }

    // Snapshots.

    pub(super) fn begin_snapshot(&mut self, id: ServerId, snapshot: &peer::Snapshot) {
        self.note(format_args!("{id} begins a snapshot of {}", snapshot.plan.zxid));
        let machine = self.machine(id);
        let incarnation = machine.incarnation;
        machine.disk.roll(machine.role);
        match machine.disk.begin_snapshot(snapshot) {
            Ok(()) => self.schedule(1, Event::SnapshotStep(id, incarnation)),
            Err(why) => self.snapshot_failed(id, &why),
        }
        self.write(id);
    }

    pub(super) fn snapshot_step(&mut self, id: ServerId, incarnation: u32) {
        let ms = self.rng.between(0, self.knobs.disk_max_ms);
        let machine = self.machine(id);
        let Some(server) = &machine.server else { return };
        if machine.incarnation != incarnation || !machine.disk.is_writing_snapshot() {
            return;
        }
        if machine.disk.is_rolling() {
            return self.schedule(1, Event::SnapshotStep(id, incarnation));
        }
        match machine.disk.write_snapshot(&server.tree) {
            Ok(None) => self.schedule(ms, Event::SnapshotStep(id, incarnation)),
            Ok(Some((NamedFile { zxid, len, .. }, digest))) => {
                self.note(format_args!("{id} has a snapshot of {zxid}"));
                self.feed(id, Input::SnapshotWritten { zxid, bytes: len, digest });
                self.feed(id, Input::SnapshotEnded);
                self.purge(id);
            }
            Err(why) => self.snapshot_failed(id, &why),
        }
    }

    /// The logs have everything.
    fn snapshot_failed(&mut self, id: ServerId, why: &storage::Error) {
        self.note(format_args!("{id} writes no snapshot: {why}"));
        if !why.is_disk_full() {
            self.violated("L9 restart", format!("server {id} cannot write a snapshot: {why}"));
        }
        self.feed_later(0, id, Input::SnapshotEnded);
    }

    /// A snapshot of a tree that goes cannot be finished.
    fn give_up_snapshot(&mut self, id: ServerId) {
        if self.machine(id).disk.give_up_snapshot() {
            self.feed(id, Input::SnapshotEnded);
        }
    }

    fn purge(&mut self, id: ServerId) {
        let kept = self.knobs.snapshots_kept;
        if kept == 0 || self.rng.chance(500) {
            return;
        }
        match self.machines[&id].disk.purge(kept) {
            Ok(removed) => {
                self.note(format_args!("{id} removes {removed} old files"));
                // Until it is notified, a leader may plan a sync from purged logs.
                if let Some(first) = self.machines[&id].disk.first_logged() {
                    let ms = self.rng.between(0, self.knobs.disk_max_ms);
                    self.feed_later(ms, id, Input::Purged { first });
                }
            }
            Err(why) => self.violated("D7 purge", format!("server {id}: {why}")),
        }
    }
}
