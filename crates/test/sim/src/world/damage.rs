//! Disks that lose or change what they had, and trees that diverge. Always on a minority.

use std::collections::BTreeSet;

use proto::{Data, OpCode, ServerId, SessionId, Txn, TxnHeader};
use tree::Watches;

use super::World;
use crate::drive::Damage;
use crate::entry::{Entry, holds};
use crate::machine::{DIVERGING_PATH, Machine};

impl World {
    /// The servers that must not be counted on.
    pub(super) fn not_intact(&self) -> BTreeSet<ServerId> {
        let is_unsound = |m: &&Machine| !m.disk.is_whole() || self.diverged.contains(&m.id);
        self.machines.values().filter(is_unsound).map(|machine| machine.id).collect()
    }

    /// Whether the intact servers are a quorum without this one. They may be down, or lag behind.
    pub(super) fn can_lose_disk(&self, id: ServerId) -> bool {
        let mut not_intact = self.not_intact();
        // Without its ensemble id a server still votes, but cannot tell a foreign disk from its
        // own.
        not_intact
            .extend(self.machines.values().filter(|m| m.disk.record.is_id_lost()).map(|m| m.id));
        let is_spare = if self.knobs.reconfig {
            // The next list may need any of them.
            not_intact.is_empty() && self.machines.values().all(Machine::is_serving)
        } else {
            self.quorums.is_quorum(|server| server != id && !not_intact.contains(&server))
        };
        // Without the status of a second unsure server, the one like Java would change its vote with that
        // server's. Java never does.
        let involves_java = not_intact.iter().chain([&id]).any(|it| self.is_like_java(*it));
        let is_spare = is_spare && (not_intact.is_empty() || !involves_java);
        is_spare && self.can_do_without(id) && !not_intact.contains(&id)
    }

    pub(super) fn lose_disk(&mut self, id: ServerId, down_ms: i64) {
        self.crash(id, true, down_ms);
        self.note(format_args!("{id} loses its disk"));
        self.machine(id).disk.wipe();
        self.invariants.forget_disk(id);
    }

    /// The server loses power some time after its last write, and its files are damaged.
    pub(super) fn crash_and_damage(&mut self, id: ServerId, down_ms: i64) {
        if self.can_lose_disk(id) && self.machine(id).disk.checkpoint_now() {
            self.crash(id, true, down_ms);
            let (_, damage) = self.rng.one_of(&Damage::ALL);
            self.damage(id, damage);
        }
    }

    /// Returns whether there was a file for it.
    pub(super) fn damage(&mut self, id: ServerId, damage: Damage) -> bool {
        let mut rng = self.rng.clone();
        let file = self.machine(id).disk.damage(damage, &mut rng);
        self.rng = rng;
        self.note(format_args!("{id} has damage {damage:?}: {file:?}"));
        file.is_some()
    }

    /// Returns whether it belonged to an ensemble before.
    pub(super) fn swap_disk(&mut self, id: ServerId) -> bool {
        self.note(format_args!("{id} gets the disk of another ensemble"));
        self.invariants.forget_disk(id);
        self.machine(id).disk.make_foreign().is_some()
    }

    pub(super) fn crash_and_swap(&mut self, id: ServerId, down_ms: i64) {
        // Only a server that knows its own ensemble can tell another one from it. Java knows none, and
        // a directory without nodes belongs to none.
        let has_data = |m: &Machine| m.disk.record.durable.iter().any(creates_node);
        let all_know = !self.knobs.java_like
            && self.machines.values().all(|m| m.disk.record.has_ensemble_id() && has_data(m));
        if all_know
            && self.not_intact().is_empty()
            && self.can_lose_disk(id)
            && self.machine(id).disk.checkpoint_now()
        {
            self.crash(id, true, down_ms);
            self.swap_disk(id);
        }
    }

    /// A server stays out of another ensemble, until an operator removes its files.
    pub(super) fn remove_foreign_disks(&mut self) {
        for id in self.ids() {
            if self.machines[&id].disk.record.is_foreign {
                self.lose_disk(id, 1);
            }
        }
    }

    /// The whole disk goes back to an earlier start. Nothing on it shows that, so it is harmless
    /// only while every other voter has what this one forgets.
    pub(super) fn roll_back(&mut self, id: ServerId, down_ms: i64) {
        let own = &self.machines[&id].disk.record;
        let has_it = |voter: ServerId| {
            let other = &self.machines[&voter].disk.record;
            holds(&other.durable, &own.known)
                && other.current == own.accepted
                && other.accepted == own.accepted
        };
        let is_harmless =
            self.quorums.voters().into_iter().all(has_it) && self.machines[&id].disk.is_idle();
        if is_harmless
            && !self.knobs.reconfig
            && self.not_intact().is_empty()
            && self.can_lose_disk(id)
        {
            self.crash(id, true, down_ms);
            if self.machine(id).disk.roll_back() {
                self.note(format_args!("{id} has its disk rolled back"));
                self.invariants.forget_disk(id);
                self.invariants.forget_promises(id);
            }
        }
    }

    pub(super) fn back_up_all(&mut self) {
        for id in self.running() {
            if !self.diverged.contains(&id) {
                self.machine(id).disk.back_up();
            }
        }
    }

    /// Unlike a rollback, a later state file shows what the copy lacks, so the others may lack it too.
    pub(super) fn crash_and_restore(&mut self, id: ServerId, down_ms: i64) {
        if self.can_lose_disk(id) && self.machine(id).disk.checkpoint_now() {
            self.crash(id, true, down_ms);
            self.restore(id, true);
        }
    }

    /// Returns whether there was a copy.
    pub(super) fn restore(&mut self, id: ServerId, has_later_state: bool) -> bool {
        let is_restored = self.machine(id).disk.restore_backup(has_later_state).is_some();
        if is_restored {
            self.note(format_args!("{id} gets a copy of its earlier files"));
            self.invariants.forget_disk(id);
        }
        is_restored
    }

    pub(super) fn diverge_if_spare(&mut self, id: ServerId) {
        // A quorum of witnesses has to be able to outvote the wrong tree. Java is none, and with
        // `forceSnapshotSync` the operator has ordered that the next leader's tree replaces them all.
        let has_witnesses = !self.knobs.force_snapshot
            && self.quorums.is_quorum(|other| other != id && !self.is_like_java(other));
        if has_witnesses
            && self.not_intact().is_empty()
            && self.can_lose_disk(id)
            && self.machines[&id].is_serving()
        {
            self.diverge(id);
        }
    }

    /// A node changes in memory, as by a bug or a bad memory cell.
    pub(super) fn diverge(&mut self, id: ServerId) {
        self.note(format_args!("{id} diverges"));
        self.last_right_tree = None;
        let Some(server) = &mut self.machine(id).server else { return };
        let (zxid, op) = (server.tree.last_processed(), OpCode::SetData.code());
        let header = TxnHeader { client_id: SessionId(0), cxid: 0, zxid, time_ms: 0, op };
        let txn =
            Txn::SetData { path: DIVERGING_PATH.into(), data: Data::new(b"wrong"), version: 7 };
        server.tree.apply(&header, &txn, None, &mut Watches::with_seed(1), &mut Vec::new());
        self.diverged.insert(id);
        self.has_wrong_digests = true;
    }

    /// A server has read its tree from files. A wrong one may have been in them, or in a snapshot
    /// that a leader has sent before the divergence could be detected.
    pub(super) fn tree_loaded(&mut self, id: ServerId) {
        if self.machines[&id].has_diverged() {
            self.diverged.insert(id);
        } else {
            self.diverged.remove(&id);
        }
    }
}

fn creates_node(entry: &Entry) -> bool {
    entry.decode().is_ok_and(|record| matches!(record.txn, Txn::Create(_)))
}
