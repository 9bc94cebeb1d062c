//! What must always be true. `docs/development/simulator.md` lists the rules.

use std::collections::BTreeMap;

use membership::quorum::Quorums;
use proto::{ServerId, Txn, Zxid, xid};
use zab::Epoch;

use crate::Violation;
use crate::drive::Record;
use crate::entry::{Entry, agree, count_upto, holds, last_zxid, upto};

/// What votes are compared by: peer epoch, zxid, whether the candidate votes in the list in force,
/// and id.
type Rank = (i64, Zxid, bool, ServerId);

/// The global state that no server can see, and the invariants over it.
#[derive(Debug, Default)]
pub(crate) struct Invariants {
    /// Everything committed, in order.
    pub(crate) committed: Vec<Entry>,
    /// The leader of each epoch.
    pub(crate) established: BTreeMap<Epoch, ServerId>,
    /// How much was committed before an epoch was established.
    before: BTreeMap<Epoch, usize>,
    /// The history that an epoch began with.
    pub(crate) initial: BTreeMap<Epoch, Vec<Entry>>,
    /// To whom a server promised an epoch in a way that counts.
    promises: BTreeMap<(ServerId, Epoch), ServerId>,
    /// The highest epochs a disk ever had for certain.
    floors: BTreeMap<ServerId, (Epoch, Epoch)>,
    /// How much of a log was looked at, and the chain value there.
    scanned: BTreeMap<ServerId, (usize, u64)>,
    /// The last vote that a looking server sent in a round.
    votes: BTreeMap<(ServerId, u32, i64), Rank>,
    pub(crate) violation: Option<Violation>,
}

impl Invariants {
    pub(crate) fn violated(&mut self, at_ms: i64, rule: &'static str, what: String) {
        if self.violation.is_none() {
            self.violation = Some(Violation { rule, at_ms, what });
        }
    }

    pub(crate) fn check(
        &mut self,
        at_ms: i64,
        ok: bool,
        rule: &'static str,
        what: &dyn Fn() -> String,
    ) {
        if !ok {
            self.violated(at_ms, rule, what());
        }
    }

    /// Whether a client that has seen `seen` lacks anything up to `wanted`, other than the records of
    /// reconnects. Those change no data, and a sync does not wait for them.
    pub(crate) fn has_change_between(&self, seen: Zxid, wanted: Zxid) -> bool {
        let is_reconnect = |entry: &Entry| {
            entry.decode().is_ok_and(|record| {
                record.header.cxid == xid::SESSION_MOVE && matches!(record.txn, Txn::Error { .. })
            })
        };
        let known = upto(&self.committed, wanted);
        let mut missed = known.iter().skip(count_upto(known, seen));
        seen < wanted && (last_zxid(known) < wanted || !missed.all(is_reconnect))
    }

    /// A server considers `history` committed.
    pub(crate) fn commit(&mut self, at_ms: i64, who: ServerId, history: &[Entry]) {
        if !agree(&self.committed, history) {
            let what = format!(
                "server {who} commits up to {} what differs from the {} commits before",
                last_zxid(history),
                self.committed.len()
            );
            return self.violated(at_ms, "Z5-Z9 agreement", what);
        }
        if let Some(more) = history.get(self.committed.len()..) {
            self.committed.extend_from_slice(more);
        }
    }

    /// Returns what was committed before the epoch. A leader that was paused may come to establish
    /// its epoch after the next one has begun: it need not know what was committed there.
    pub(crate) fn establish(&mut self, at_ms: i64, epoch: Epoch, who: ServerId) -> &[Entry] {
        let later = self.before.range(epoch..).next();
        let before = later.map_or(self.committed.len(), |(_, count)| *count);
        self.before.insert(epoch, before);
        if let Some(other) = self.established.insert(epoch, who) {
            let what = format!("epoch {epoch} was led by {other} and is now led by {who}");
            self.violated(at_ms, "Z1 unique primary", what);
        }
        &self.committed[..before]
    }

    /// A promise that counts leaves a server.
    pub(crate) fn promise(&mut self, at_ms: i64, who: ServerId, epoch: Epoch, to: ServerId) {
        let before = *self.promises.entry((who, epoch)).or_insert(to);
        self.check(at_ms, before == to, "Z2 epoch promise", &|| {
            format!("server {who} promised epoch {epoch} to {before} and to {to}")
        });
    }

    /// A looking server sends its vote, which must never get worse within a round.
    pub(crate) fn vote(&mut self, at_ms: i64, who: (ServerId, u32, i64), vote: Rank) {
        let before = *self.votes.entry(who).or_insert(vote);
        self.check(at_ms, vote >= before, "E3 one vote content", &|| {
            format!("server {} votes {vote:?} after {before:?} in round {}", who.0, who.2)
        });
        self.votes.insert(who, vote);
    }

    /// The disk of a server, whatever just happened to it.
    pub(crate) fn disk(&mut self, at_ms: i64, who: ServerId, disk: &Record) {
        let (accepted, current) = (disk.accepted, disk.current);
        let floor = self.floors.get(&who).copied().filter(|_| !disk.wiped).unwrap_or_default();
        self.check(at_ms, accepted >= floor.0 && current >= floor.1, "Z2 epoch promise", &|| {
            format!("server {who} had epochs {floor:?} on its disk, now {accepted} and {current}")
        });
        self.check(at_ms, current <= accepted, "Z2 epoch promise", &|| {
            format!("server {who} has current epoch {current} above accepted epoch {accepted}")
        });
        // A server that is not intact may have lost or taken back what it had.
        if !disk.wiped {
            self.floors.insert(who, (accepted, current));
        }
        let later = self.before.range(current..).next();
        let below = later.map_or(self.committed.len(), |(_, count)| *count);
        let history = &disk.durable;
        // An untrusted disk stays marked until it is repaired.
        let complete = disk.wiped || holds(history, &self.committed[..below]);
        let wanted = last_zxid(&self.committed[..below]);
        self.check(at_ms, complete, "Z4 epoch and history", &|| {
            format!(
                "server {who} has epoch {current} and a history up to {}, {wanted} was committed \
                 before it",
                last_zxid(history)
            )
        });
        let hole = self.hole(who, history);
        self.check(at_ms, hole.is_none(), "Z16 contiguous log", &|| {
            format!("server {who} has {hole:?} side by side in its log")
        });
        let snapshot = disk.newest_snapshot();
        let decided = holds(&self.committed, snapshot);
        self.check(at_ms, decided, "Z24 snapshot", &|| {
            format!(
                "server {who} has a snapshot up to {} with something that is not committed",
                last_zxid(snapshot)
            )
        });
    }

    /// Two neighbours in a log that do not belong together. What was looked at is not looked at
    /// again.
    fn hole(&mut self, who: ServerId, log: &[Entry]) -> Option<(Zxid, Zxid)> {
        let (count, end) = self.scanned.get(&who).copied().unwrap_or_default();
        let is_same = count > 0 && log.get(count - 1).is_some_and(|entry| entry.chain == end);
        let from = if is_same { count - 1 } else { 0 };
        if let Some(last) = log.last() {
            self.scanned.insert(who, (log.len(), last.chain));
        }
        let is_hole = |pair: &&[Entry]| !zab::history::extends(pair[0].zxid, pair[1].zxid);
        let pair = log[from..].windows(2).find(is_hole)?;
        Some((pair[0].zxid, pair[1].zxid))
    }

    pub(crate) fn forget_disk(&mut self, who: ServerId) {
        self.floors.remove(&who);
    }

    /// A disk that went back without knowing it cannot keep them.
    pub(crate) fn forget_promises(&mut self, who: ServerId) {
        self.promises.retain(|(server, _), _| *server != who);
    }

    /// What is committed is on enough disks, whatever is lost now.
    pub(crate) fn durable(
        &mut self,
        at_ms: i64,
        quorums: &Quorums,
        disks: &BTreeMap<ServerId, &Record>,
    ) {
        let without = |server: ServerId| {
            // A server whose disk was lost is not asked until it is repaired.
            disks
                .get(&server)
                .is_some_and(|disk| !disk.wiped && !holds(&disk.durable, &self.committed))
        };
        if quorums.is_quorum(without) {
            let what = format!(
                "a quorum lacks part of what is committed up to {}",
                last_zxid(&self.committed)
            );
            self.violated(at_ms, "Z14 durability", what);
        }
    }
}
