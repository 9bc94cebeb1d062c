use std::collections::{BTreeMap, VecDeque};

use peer::{BarrierQueue, BarrierTicket, ConnId, Fence, Now, Peer, SendQueue};
use proto::{ServerId, SessionId, Zxid};
use tree::{DataTree, Watches};
use zab::leader::Leader;
use zab::learner::Learner;
use zab::member::Member;

use crate::Knobs;
use crate::drive::Drive;
use crate::world::Gray;

/// A machine with a disk and clocks, and perhaps a server that runs on it.
pub(crate) struct Machine {
    pub(crate) id: ServerId,
    pub(crate) disk: Drive,
    pub(crate) server: Option<Box<Server>>,
    /// How often a server was started.
    pub(crate) incarnation: u32,
    /// How many roles there were; what a role wrote carries its number.
    pub(crate) role: u64,
    /// The machine is paused until then.
    pub(crate) paused_until_ms: i64,
    pub(crate) gray: Option<Gray>,
    /// The offsets of its clocks from world time. The monotonic one changes when it boots.
    pub(crate) monotonic_ahead_ms: i64,
    pub(crate) wall_ahead_ms: i64,
}

/// A running server: the core, and what its driver keeps.
pub(crate) struct Server {
    pub(crate) peer: Peer,
    pub(crate) tree: DataTree,
    pub(crate) watches: Watches,
    /// Whether clients are accepted.
    pub(crate) is_serving: bool,
    /// When it last began to serve, on the clock of the world.
    pub(crate) serves_since_ms: i64,
    /// When each session last tried to reconnect here, on the clock of the world.
    pub(crate) reconnects_ms: BTreeMap<SessionId, i64>,
    /// Since when nothing is sent to clients, on the clock of the world.
    pub(crate) paused_since_ms: Option<i64>,
    /// Whether the leader before the present pause was left where Java would have stayed with it.
    pub(crate) has_left_early: bool,
    /// Whether it waits for its disk between two roles.
    pub(crate) is_draining: bool,
    /// Whether learners are accepted.
    pub(crate) is_listening: bool,
    /// Whether observers are accepted while it follows.
    pub(crate) is_observer_master: bool,
    /// The connection to the leader.
    pub(crate) upstream: Option<u64>,
    /// What the leader had committed when it sent UPTODATE.
    pub(crate) serve_from: Zxid,
    /// What it had committed for learners when the output at hand was made. One input may commit
    /// more after that output.
    pub(crate) announced_commit: Zxid,
    pub(crate) client_conns: BTreeMap<ConnId, ServerConn>,
    pub(crate) barriers: BarrierQueue,
    /// Connections that are gone, with the number of their requests in the pipeline.
    pub(crate) leaving: BTreeMap<ConnId, u32>,
    /// When active connections were last reported.
    pub(crate) reported_ms: i64,
    /// When its timer was last set.
    pub(crate) timer_ms: Option<i64>,
}

/// A client's connection, from the server's side.
#[derive(Debug, Default)]
pub(crate) struct ServerConn {
    pub(crate) has_handshake: bool,
    pub(crate) session: Option<SessionId>,
    pub(crate) fence: Fence,
    pub(crate) barrier: BarrierTicket,
    /// Requests that were read from the socket and wait for a read barrier.
    pub(crate) held: VecDeque<Vec<u8>>,
    /// Those that have arrived since, and are still in the socket.
    pub(crate) unread: VecDeque<Vec<u8>>,
    pub(crate) output: SendQueue,
    /// Frames that wait for the end of a pause; `None` closes the connection.
    pub(crate) withheld: Vec<Option<Vec<u8>>>,
    /// The start of a frame whose rest is in `output`.
    pub(crate) partly_sent: Vec<u8>,
    /// When something last came, on the machine's monotonic clock.
    pub(crate) last_seen_ms: i64,
}

impl Machine {
    pub(crate) fn new(id: ServerId, knobs: &Knobs) -> Self {
        Machine {
            id,
            disk: Drive::new(knobs),
            server: None,
            incarnation: 0,
            role: 0,
            paused_until_ms: 0,
            gray: None,
            monotonic_ahead_ms: 0,
            wall_ahead_ms: 0,
        }
    }

    /// Its clocks at a moment of the world.
    pub(crate) fn now(&self, world_ms: i64) -> Now {
        Now {
            monotonic_ms: world_ms + self.monotonic_ahead_ms,
            wall_ms: 1_700_000_000_000 + world_ms + self.wall_ahead_ms,
        }
    }

    pub(crate) fn member(&self) -> Option<&Member> {
        self.server.as_ref()?.peer.member()
    }

    pub(crate) fn leader(&self) -> Option<&Leader> {
        self.member()?.leader()
    }

    pub(crate) fn learner(&self) -> Option<(&Learner, ServerId)> {
        self.member()?.learner()
    }

    pub(crate) fn is_serving(&self) -> bool {
        self.server.as_ref().is_some_and(|server| server.is_serving)
    }

    /// Whether its tree has changed without a transaction, or was copied from one that has.
    pub(crate) fn has_diverged(&self) -> bool {
        self.server.as_ref().is_some_and(|server| is_diverged(&server.tree))
    }

    /// The last transaction in its tree.
    pub(crate) fn applied(&self) -> Zxid {
        self.server.as_ref().map_or(Zxid::ZERO, |server| server.tree.last_processed())
    }
}

impl std::fmt::Debug for Server {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Server").field("peer", &self.peer).finish_non_exhaustive()
    }
}

/// The node that changes in a tree that diverges. Clients here never read it.
pub(crate) const DIVERGING_PATH: &str = "/zookeeper";

pub(crate) fn is_diverged(tree: &DataTree) -> bool {
    tree.find(DIVERGING_PATH).is_some_and(|id| tree.node(id).persisted().version != 0)
}

/// The digest of all nodes but the one that changes in a tree that diverges.
pub(crate) fn digest_without_divergence(tree: &DataTree) -> i64 {
    let node = tree.node(tree.find(DIVERGING_PATH).expect("every tree has this node"));
    tree.digest().wrapping_sub(tree::node_digest(DIVERGING_PATH, node.data(), &node.persisted()))
}
