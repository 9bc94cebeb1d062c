//! Decides which writes a server still accepts when its memory is used up.

use std::collections::VecDeque;

use proto::{ErrorCode, Zxid};
use tree::DataTree;

use crate::Notice;

/// Every client since 3.0 knows this code and does not retry on it. Clients before 3.7 fail on the
/// code for quotas.
pub const OUT_OF_MEMORY: ErrorCode = ErrorCode::SystemError;

/// An estimate of a session's entries in the session tables.
const SESSION_BYTES: usize = 200;
/// The most that a write may add to be accepted above the limit.
const SMALL_BYTES: i64 = 1536;
/// A session with more ephemerals gets no further ones above the limit.
const SESSION_EPHEMERALS_MAX: usize = 1000;
/// Above the limit, new ephemerals and sessions may each take this fraction of it.
const HEADROOM_DIVISOR: usize = 16;
/// What ACLs, quotas and tenant limits may add above the limit; an operator needs them to stop a client.
const SYSTEM_HEADROOM_BYTES: i64 = 1 << 20;

/// What a write adds to the tree's memory, bytes. Deletions count as negative.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct MemoryGrowth {
    /// Session ephemerals.
    pub(crate) ephemeral: i64,
    /// Changed ACLs, and nodes below `/zookeeper`.
    pub(crate) system: i64,
    pub(crate) other: i64,
}

impl MemoryGrowth {
    pub(crate) fn add(&mut self, path: &str, is_ephemeral: bool, bytes: i64) {
        match (is_ephemeral, path.starts_with("/zookeeper/")) {
            (true, _) => self.ephemeral += bytes,
            (false, true) => self.system += bytes,
            (false, false) => self.other += bytes,
        }
    }

    pub(crate) fn total(self) -> i64 {
        self.ephemeral + self.system + self.other
    }
}

/// The memory that a peer knows of besides the tree and the watches, bytes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct PeerMemory {
    /// The session tables.
    pub sessions: usize,
    /// Watch events that some connection has yet to send.
    pub events: usize,
}

impl PeerMemory {
    pub(crate) fn new(session_count: usize, events: usize) -> Self {
        PeerMemory { sessions: session_count * SESSION_BYTES, events }
    }
}

#[derive(Debug, Default)]
pub(crate) struct MemoryBudget {
    limit_bytes: Option<usize>,
    /// What the driver holds: watches, connections and their buffers.
    pub(crate) driver_bytes: usize,
    /// The growth by transactions that are not applied yet, and its sum.
    proposed: VecDeque<(Zxid, i64)>,
    proposed_bytes: i64,
    exceeded: Option<Exceeded>,
}

/// The state since the limit was reached. The headroom counts from there, because a tree that was
/// loaded can be far above the limit.
#[derive(Debug)]
struct Exceeded {
    /// The lowest number of ephemerals.
    ephemerals: usize,
    system_bytes: i64,
    is_reported: bool,
}

impl MemoryBudget {
    pub(crate) fn new(limit_bytes: Option<usize>) -> Self {
        MemoryBudget { limit_bytes, ..MemoryBudget::default() }
    }

    fn used_bytes(&self, tree: &DataTree, own: PeerMemory) -> usize {
        let others = self.driver_bytes + own.sessions + own.events;
        let used = tree.memory_bytes() + tree.snapshot_bytes() + others;
        used.saturating_add_signed(self.proposed_bytes as isize)
    }

    /// Whether a write may be proposed. `session_ephemerals` counts those of its session.
    pub(crate) fn check(
        &mut self,
        tree: &DataTree,
        own: PeerMemory,
        growth: MemoryGrowth,
        session_ephemerals: impl FnOnce() -> usize,
        notices: &mut Vec<Notice>,
    ) -> Result<(), ErrorCode> {
        let Some(limit_bytes) = self.limit_bytes.filter(|_| growth.total() > 0) else {
            return Ok(());
        };
        let used_bytes = self.used_bytes(tree, own);
        if used_bytes + growth.total() as usize <= limit_bytes {
            // The margin keeps a tree that stays near the limit from flooding the log.
            let is_over = |_: &mut Exceeded| used_bytes < limit_bytes - limit_bytes / 10;
            if self.exceeded.take_if(is_over).is_some_and(|exceeded| exceeded.is_reported) {
                notices.push(Notice::MemoryAvailable { used_bytes, limit_bytes });
            }
            return Ok(());
        }
        let ephemerals = tree.ephemeral_count();
        let exceeded = Exceeded { ephemerals, system_bytes: 0, is_reported: false };
        let exceeded = self.exceeded.get_or_insert(exceeded);
        exceeded.ephemerals = exceeded.ephemerals.min(ephemerals);
        let ephemerals_max = limit_bytes / HEADROOM_DIVISOR / SMALL_BYTES as usize;
        let ephemeral_fits = growth.ephemeral <= 0
            || (growth.ephemeral <= SMALL_BYTES
                && ephemerals - exceeded.ephemerals < ephemerals_max
                && session_ephemerals() < SESSION_EPHEMERALS_MAX);
        let system_bytes = exceeded.system_bytes + growth.system.max(0);
        if growth.other <= 0 && ephemeral_fits && system_bytes <= SYSTEM_HEADROOM_BYTES {
            exceeded.system_bytes = system_bytes;
            return Ok(());
        }
        let is_first = !std::mem::replace(&mut exceeded.is_reported, true);
        notices.push(Notice::MemoryLimitReached { used_bytes, limit_bytes, is_first });
        Err(OUT_OF_MEMORY)
    }

    /// Whether a new session may be opened. Some always may: an operator needs one to delete nodes.
    pub(crate) fn admits_session(&self, tree: &DataTree, own: PeerMemory) -> bool {
        self.limit_bytes.is_none_or(|limit_bytes| {
            own.sessions <= limit_bytes / HEADROOM_DIVISOR
                || self.used_bytes(tree, own) <= limit_bytes
        })
    }

    pub(crate) fn proposed(&mut self, zxid: Zxid, growth: MemoryGrowth) {
        if growth.total() != 0 {
            self.proposed.push_back((zxid, growth.total()));
            self.proposed_bytes += growth.total();
        }
    }

    pub(crate) fn applied(&mut self, upto: Zxid) {
        while let Some((_, bytes)) = self.proposed.pop_front_if(|(zxid, _)| *zxid <= upto) {
            self.proposed_bytes -= bytes;
        }
    }

    /// The role has ended, so its proposals may never be applied.
    pub(crate) fn forget_proposed(&mut self) {
        self.proposed.clear();
        self.proposed_bytes = 0;
    }
}
