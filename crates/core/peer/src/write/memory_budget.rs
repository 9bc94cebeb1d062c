//! Decides which writes a server still accepts when its memory is used up.
//!
//! Above the limit only small writes pass, and only while the measured tree is below a ceiling. The
//! ceiling follows from the limit, so neither a wrong estimate nor a new leader raises it.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use proto::{ErrorCode, SessionId, Txn, Zxid};
use tree::DataTree;

use crate::{Notice, Settings};

/// The error for a request above the memory limit. Every client since 3.0 knows this code and does
/// not retry on it. Clients before 3.7 fail on the code for quotas.
pub const OUT_OF_MEMORY: ErrorCode = ErrorCode::SystemError;

/// An estimate of a session's entries in the session tables.
const SESSION_BYTES: usize = 200;
/// The most that a write may add to be accepted above the limit.
const SMALL_BYTES: i64 = 1536;
/// A session with more ephemerals gets no further ones above the limit.
const SESSION_EPHEMERALS_MAX: usize = 1000;
/// Temporary nodes, sessions and the first changes of nodes may each exceed the limit by the limit
/// divided by this.
const HEADROOM_DIVISOR: usize = 16;
/// How many nodes a session may have in the second half of the headroom.
const LAST_NODES_MAX: usize = 16;
/// The most sessions whose nodes in the second half of the headroom are remembered.
const LAST_SESSIONS_MAX: usize = 4096;
/// What ACLs, quotas and tenant limits may add above the limit; an operator needs them to stop a client.
const SYSTEM_HEADROOM_BYTES: usize = 1 << 20;

/// What counts towards a limit besides [`DataTree::memory_bytes`]. A node grows when it is first
/// changed, and that is never refused, so what would not fit into the headroom is set aside.
pub fn first_change_bytes(tree: &DataTree, limit_bytes: usize) -> usize {
    tree.memory_max_bytes().saturating_sub(tree.memory_bytes() + limit_bytes / HEADROOM_DIVISOR)
}

/// What a write adds to the tree's memory, bytes. Deletions count as negative.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct MemoryGrowth {
    /// Session ephemerals, and containers without their data.
    temporary: i64,
    /// Changed ACLs, and nodes below `/zookeeper`.
    system: i64,
    other: i64,
    /// Whether any part adds something.
    pub(crate) has_addition: bool,
}

impl MemoryGrowth {
    pub(crate) fn add(&mut self, path: &str, is_temporary: bool, bytes: i64) {
        self.has_addition |= bytes > 0;
        if is_temporary {
            self.temporary += bytes;
        } else if path.starts_with("/zookeeper/") {
            self.system += bytes;
        } else {
            self.other += bytes;
        }
    }

    pub(crate) fn add_acl(&mut self, bytes: usize) {
        self.has_addition |= bytes > 0;
        self.system += bytes as i64;
    }

    fn total(self) -> i64 {
        self.temporary + self.system + self.other
    }
}

/// The memory that a peer knows of besides the tree and the watches, bytes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct PeerMemory {
    /// The session tables.
    pub sessions: usize,
    /// Watch events that some connection has yet to send.
    pub events: usize,
    /// Requests that wait for the next leader.
    pub held: usize,
}

impl PeerMemory {
    pub(crate) fn new(session_count: usize, events: usize, held: usize) -> Self {
        PeerMemory { sessions: session_count * SESSION_BYTES, events, held }
    }
}

/// A write that has passed all other checks.
pub(crate) struct Write<'a> {
    pub(crate) session: SessionId,
    /// Its transaction, or the parts of a multi.
    pub(crate) txns: &'a [Txn],
    pub(crate) growth: MemoryGrowth,
}

#[derive(Debug)]
pub(crate) struct MemoryBudget {
    limit_bytes: Option<usize>,
    reserved_bytes: usize,
    /// What the driver holds: watches, connections and their buffers.
    driver_bytes: usize,
    /// The growth by transactions that are not applied yet, and its sum.
    proposed: VecDeque<Proposed>,
    proposed_bytes: i64,
    exceeded: Option<Exceeded>,
}

/// What a transaction that is not applied yet adds to the tree.
#[derive(Debug)]
struct Proposed {
    zxid: Zxid,
    bytes: i64,
}

/// The state since the limit was reached.
#[derive(Debug, Default)]
struct Exceeded {
    /// The size of the tree at which the headroom begins.
    base_bytes: usize,
    system_bytes: usize,
    /// What each session has in the second half of the headroom.
    last_nodes: BTreeMap<SessionId, Vec<Arc<str>>>,
    is_reported: bool,
}

impl MemoryBudget {
    pub(crate) fn new(settings: &Settings) -> Self {
        MemoryBudget {
            limit_bytes: settings.memory_limit_bytes,
            reserved_bytes: settings.memory_reserved_bytes,
            driver_bytes: 0,
            proposed: VecDeque::new(),
            proposed_bytes: 0,
            exceeded: None,
        }
    }

    pub(crate) fn set_limit(&mut self, limit_bytes: Option<usize>, reserved_bytes: usize) {
        self.limit_bytes = limit_bytes;
        self.reserved_bytes = reserved_bytes;
    }

    pub(crate) fn set_driver_bytes(&mut self, bytes: usize) {
        self.driver_bytes = bytes;
    }

    fn used_bytes(&self, tree: &DataTree, own: PeerMemory, limit_bytes: usize) -> usize {
        let others = self.driver_bytes + own.sessions + own.events + own.held;
        let nodes = tree.memory_bytes() + first_change_bytes(tree, limit_bytes);
        (nodes + tree.snapshot_bytes() + others).saturating_add_signed(self.proposed_bytes as isize)
    }

    /// Whether a write may be proposed. `exists` tells whether a node will exist after it.
    pub(crate) fn check(
        &mut self,
        tree: &DataTree,
        own: PeerMemory,
        write: &Write<'_>,
        exists: impl Fn(&str) -> bool,
        notices: &mut Vec<Notice>,
    ) -> Result<(), ErrorCode> {
        let growth = write.growth;
        let Some(limit_bytes) = self.limit_bytes else { return Ok(()) };
        if !growth.has_addition {
            return Ok(());
        }
        let used_bytes = self.used_bytes(tree, own, limit_bytes);
        if used_bytes.saturating_add_signed(growth.total() as isize) <= limit_bytes {
            // The margin keeps a tree that stays near the limit from flooding the log.
            if used_bytes < limit_bytes - limit_bytes / 10
                && let Some(exceeded) = self.exceeded.take()
                && exceeded.is_reported
            {
                notices.push(Notice::MemoryAvailable { used_bytes, limit_bytes });
            }
            return Ok(());
        }
        let headroom = limit_bytes / HEADROOM_DIVISOR;
        let tree_bytes = (tree.memory_max_bytes() + own.sessions.saturating_sub(headroom))
            .saturating_add_signed(self.proposed_bytes as isize);
        let full_bytes = limit_bytes.saturating_sub(self.reserved_bytes) + headroom;
        let exceeded = self.exceeded.get_or_insert_default();
        exceeded.find_base(tree, tree_bytes, full_bytes, headroom);
        if exceeded.admit(tree, tree_bytes, headroom, write, exists) {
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
                || self.used_bytes(tree, own, limit_bytes) <= limit_bytes
        })
    }

    pub(crate) fn proposed(&mut self, zxid: Zxid, growth: MemoryGrowth) {
        if growth.total() != 0 {
            self.proposed.push_back(Proposed { zxid, bytes: growth.total() });
            self.proposed_bytes += growth.total();
        }
    }

    pub(crate) fn applied(&mut self, upto: Zxid) {
        while let Some(applied) = self.proposed.pop_front_if(|first| first.zxid <= upto) {
            self.proposed_bytes -= applied.bytes;
        }
    }

    /// The role has ended, so its proposals may never be applied.
    pub(crate) fn forget_proposed(&mut self) {
        self.proposed.clear();
        self.proposed_bytes = 0;
    }

    pub(crate) fn assert_invariants(&self) {
        let sum: i64 = self.proposed.iter().map(|proposed| proposed.bytes).sum();
        assert_eq!(self.proposed_bytes, sum, "each proposal counts until it is applied");
    }
}

impl Exceeded {
    /// The headroom begins at `full_bytes`, unless the tree has grown under a higher limit or none.
    fn find_base(
        &mut self,
        tree: &DataTree,
        tree_bytes: usize,
        full_bytes: usize,
        headroom: usize,
    ) {
        let is_new = self.base_bytes == 0;
        let base_bytes = if tree_bytes > self.base_bytes.max(full_bytes) + 2 * headroom {
            // No request gets the tree this far.
            tree_bytes
        } else if is_new {
            // An earlier leader may have given the headroom to these nodes.
            let nodes = tree.ephemeral_count() + tree.container_count();
            tree_bytes.saturating_sub(headroom.min(nodes * SMALL_BYTES as usize))
        } else {
            self.base_bytes.min(tree_bytes)
        };
        self.base_bytes = base_bytes.max(full_bytes);
    }

    /// Whether a write fits into the headroom; it is counted then.
    fn admit(
        &mut self,
        tree: &DataTree,
        tree_bytes: usize,
        headroom: usize,
        write: &Write<'_>,
        exists: impl Fn(&str) -> bool,
    ) -> bool {
        let growth = write.growth;
        let taken = tree_bytes
            .saturating_add_signed(growth.total() as isize)
            .saturating_sub(self.base_bytes);
        let system_max = SYSTEM_HEADROOM_BYTES.min(headroom / 2);
        let system_bytes = self.system_bytes + growth.system.max(0) as usize;
        // Only persistent nodes pay for persistent ones, or the headroom would never be free again.
        if growth.other > 0 || system_bytes > system_max || taken > headroom + system_max {
            return false;
        }
        let fits = growth.temporary <= 0
            || growth.total() <= 0
            || (growth.temporary <= SMALL_BYTES
                && taken <= headroom
                && tree.ephemeral_count_of(write.session) < SESSION_EPHEMERALS_MAX
                && (taken <= headroom / 2 || self.admit_last_nodes(write, exists)));
        if fits {
            self.system_bytes = system_bytes;
        }
        fits
    }

    /// A session that floods the first half of the headroom leaves the second to the others.
    fn admit_last_nodes(&mut self, write: &Write<'_>, exists: impl Fn(&str) -> bool) -> bool {
        if self.last_nodes.len() >= LAST_SESSIONS_MAX {
            // Most of these sessions have ended, and the ceiling holds without their entries.
            self.last_nodes.clear();
        }
        let paths = self.last_nodes.entry(write.session).or_default();
        paths.retain(|path| exists(path));
        let held = paths.len();
        for txn in write.txns {
            let path = match txn {
                Txn::Create(create) => &create.path,
                Txn::SetData { path, .. } => path,
                _ => continue,
            };
            if !paths.contains(path) {
                paths.push(path.clone());
            }
            if paths.len() > LAST_NODES_MAX {
                paths.truncate(held);
                return false;
            }
        }
        true
    }
}
