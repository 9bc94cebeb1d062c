//! The backlog of transactions for a learner that is being synchronized.
//!
//! A learner reads nothing else while it receives and loads a snapshot. A small backlog is queued
//! in memory. Above the limit, the learner is left out of the broadcast and catches up from the log
//! once it has acknowledged NEWLEADER: in rounds, each with the commits of the previous round.
//!
//! ```text
//!  SNAP … NEWLEADER  broadcast │ held │ ACK │ round │ round │ the rest, UPTODATE, broadcast
//! ```
//!
//! The learner sees proposals and commits in their order, as over a slow connection.
//!
//! Invariant: the backlog in memory stays within a few MiB, except during a reconfiguration, or if
//! reads of the log hang. The rest waits in the leader's log.

use std::collections::VecDeque;

use proto::Zxid;

use crate::leader::Item;
use crate::wire::FromLeader;

/// Even a short round has to seek in the log. To make the rounds terminate, each may leave a larger
/// backlog than the previous one, up to this multiple of the limit.
const LIMIT_FACTOR_MAX: usize = 8;

/// How far a learner that joins is behind. See the [module](self).
#[derive(Debug, Clone, Default)]
pub(crate) struct Backlog {
    /// Bytes written since the learner connected, was left out, or began its last round.
    bytes: usize,
    held: Option<Held>,
    /// Whether all of it is queued, up to the limit of the learner's connection.
    pub(crate) stays_in_memory: bool,
}

#[derive(Debug, Clone)]
struct Held {
    /// The last transaction that the learner was sent.
    sent: Zxid,
    /// Proposals sent to the learner without a COMMIT so far.
    undecided: VecDeque<Zxid>,
    rounds: usize,
}

impl Backlog {
    /// Whether the learner is left out of the broadcast.
    pub(crate) fn is_held(&self) -> bool {
        self.held.is_some()
    }

    /// Adds a written transaction of `bytes` to the backlog.
    pub(crate) fn grow(&mut self, bytes: usize) {
        self.bytes = self.bytes.saturating_add(bytes);
    }

    /// Leaves the learner out if too much may be waiting for it. It has been sent everything up to
    /// `committed`, and the proposals that are `undecided`.
    pub(crate) fn hold_above(
        &mut self,
        max_bytes: usize,
        committed: Zxid,
        undecided: impl IntoIterator<Item = Zxid>,
    ) {
        if self.bytes > max_bytes && !self.is_held() && !self.stays_in_memory {
            let undecided = VecDeque::from_iter(undecided);
            let sent = undecided.back().copied().unwrap_or(committed);
            self.bytes = 0;
            self.held = Some(Held { sent, undecided, rounds: 0 });
        }
    }

    /// The next round, which ends with [`Item::Entries`]; `None` if little enough is left.
    pub(crate) fn round(&mut self, max_bytes: usize, committed: Zxid) -> Option<Vec<Item>> {
        let held = self.held.as_mut().filter(|held| held.sent < committed)?;
        held.rounds += 1;
        let little_bytes = max_bytes.saturating_mul(held.rounds.min(LIMIT_FACTOR_MAX));
        (std::mem::take(&mut self.bytes) > little_bytes).then(|| held.replay(committed))
    }

    /// Takes the learner back into the broadcast, if it was left out. Returns what it has missed up
    /// to `committed`, and the last transaction that it has with that.
    pub(crate) fn release(&mut self, committed: Zxid) -> Option<(Vec<Item>, Zxid)> {
        let mut held = self.held.take()?;
        self.bytes = 0;
        Some((held.replay(committed), held.sent))
    }
}

impl Held {
    fn replay(&mut self, committed: Zxid) -> Vec<Item> {
        let mut items = Vec::new();
        while let Some(zxid) = self.undecided.pop_front_if(|zxid| *zxid <= committed) {
            items.push(Item::Packet(FromLeader::Commit { zxid }));
        }
        if self.sent < committed {
            items.push(Item::entries(self.sent, committed));
            self.sent = committed;
        }
        items
    }
}
