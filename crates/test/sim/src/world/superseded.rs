//! An ensemble that has never had a node gives way to the disk of another ensemble. Its sessions
//! end with it, and the checkers go on with the history that the disk has brought.

use proto::{ServerId, Txn};

use super::World;
use crate::entry::{Entry, last_zxid};

impl World {
    /// A quorum has promised an epoch to `leader`, whose disk is from another ensemble.
    pub(super) fn foreign_disk_leads(&mut self, leader: ServerId) {
        if !self.bringing_data.remove(&leader) {
            let what = format!("server {leader} leads with the disk of another ensemble");
            return self.violated("D10 needless repair", what);
        }
        if let Some(write) = self.invariants.committed.iter().find(|entry| changes_node(entry)) {
            let what = format!("the ensemble gives way to {leader}, but committed {}", write.zxid);
            return self.violated("D10 needless repair", what);
        }
        let brought = &self.machines[&leader].disk.record.known;
        if brought.iter().all(is_about_session) {
            let what = format!("the ensemble gives way to {leader}, which has only sessions");
            return self.violated("D10 needless repair", what);
        }
        self.note(format_args!("the ensemble of {leader} takes over"));
        self.invariants.supersede(&self.machines[&leader].disk.record.known);
        self.history.forget_after(last_zxid(&self.invariants.committed));
        for (id, machine) in &mut self.machines {
            machine.disk.record.set_foreign(*id != leader);
        }
    }
}

fn txn_of(entry: &Entry) -> Txn {
    entry.decode().expect("a logged transaction is readable").txn
}

fn is_about_session(entry: &Entry) -> bool {
    matches!(
        txn_of(entry),
        Txn::CreateSession { .. } | Txn::CloseSession { .. } | Txn::Error { .. }
    )
}

fn changes_node(entry: &Entry) -> bool {
    match txn_of(entry) {
        // An empty multi is a read barrier, and one with an error has failed as a whole.
        Txn::Multi(parts) => parts.iter().any(|part| !matches!(part, Txn::Error { .. })),
        _ => !is_about_session(entry),
    }
}
