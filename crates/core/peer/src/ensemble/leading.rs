//! The requests that a leader holds back: those that arrive before it serves, and those behind a sync.
//!
//! Invariant: no request overtakes a sync of the same client or learner. Replies keep the order of
//! requests, and a Java learner matches them by that order alone.

use std::collections::{BTreeMap, VecDeque};

use proto::OpCode;
use zab::leader::LearnerId;
use zab::wire::ForwardedRequest;

use crate::write::pending::{Origin, Pending};
use crate::{ConnId, Forwarded};

/// A leader's state besides its proposals.
#[derive(Debug, Default)]
pub(crate) struct Leading {
    /// Whether a quorum has the history.
    is_established: bool,
    is_serving: bool,
    /// Requests that learners forwarded before this server had applied everything.
    early: Vec<EarlyRequest>,
    /// The sources with a sync in progress.
    gates: BTreeMap<Source, Gate>,
    /// The syncs that a quorum has yet to confirm, by token.
    syncs: BTreeMap<u64, SyncRequest>,
    last_token: u64,
}

/// A request that was forwarded before the leader served.
#[derive(Debug)]
pub(crate) struct EarlyRequest {
    pub(crate) learner: LearnerId,
    pub(crate) request: ForwardedRequest,
}

/// A source of requests that are answered in order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Source {
    Client(ConnId),
    Learner(LearnerId),
}

#[derive(Debug, Default)]
struct Gate {
    /// Syncs in flight.
    syncs: usize,
    held: VecDeque<Held>,
}

/// What waits behind a sync. `moves` is how often the session had reconnected when the request
/// arrived, which shows later whether a reconnect has overtaken it.
#[derive(Debug)]
pub(crate) enum Held {
    Client { request: Forwarded, body: Box<[u8]>, moves: u64 },
    Learner { learner: LearnerId, request: ForwardedRequest, moves: u64 },
    Answer(Pending),
}

/// A sync of one of the leader's own clients, or one that a learner has forwarded.
#[derive(Debug)]
pub(crate) enum SyncRequest {
    Client { origin: Origin, body: Box<[u8]> },
    Learner(LearnerId),
}

impl Leading {
    pub(crate) fn established(&mut self) {
        self.is_established = true;
    }

    /// Begins to serve. Returns the requests that have waited for that, in order.
    pub(crate) fn begin_serving(&mut self) -> Vec<EarlyRequest> {
        assert!(self.is_established, "a leader serves only once a quorum has its history");
        self.is_serving = true;
        std::mem::take(&mut self.early)
    }

    pub(crate) fn hold_until_serving(&mut self, learner: LearnerId, request: ForwardedRequest) {
        self.early.push(EarlyRequest { learner, request });
    }

    /// Queues what [`Leading::admits`] has refused.
    pub(crate) fn hold(&mut self, source: Source, held: Held) {
        self.gate(source).held.push_back(held);
    }

    /// Holds back later requests of the sync's source. Returns the token for [`Leading::end_sync`].
    pub(crate) fn begin_sync(&mut self, sync: SyncRequest) -> u64 {
        self.last_token += 1;
        self.gates.entry(sync.source()).or_default().syncs += 1;
        self.syncs.insert(self.last_token, sync);
        self.last_token
    }

    /// Completes a confirmed sync. Returns it and, if it was the last one of its source, the queue
    /// behind it, for [`Leading::next_released`].
    pub(crate) fn end_sync(&mut self, token: u64) -> (SyncRequest, VecDeque<Held>) {
        let sync = self.syncs.remove(&token).expect("a leader confirms each of its syncs once");
        let mut released = VecDeque::new();
        // A learner that has disconnected has no gate any more.
        if let Some(gate) = self.gates.get_mut(&sync.source()) {
            gate.syncs -= 1;
            if gate.syncs == 0 {
                released = std::mem::take(&mut gate.held);
                self.gates.remove(&sync.source());
            }
        }
        (sync, released)
    }

    /// Takes the first of `released`. If a sync among them has begun, the rest is held again.
    pub(crate) fn next_released(
        &mut self,
        source: Source,
        released: &mut VecDeque<Held>,
    ) -> Option<Held> {
        if self.admits(source, released.front()?.is_sync()) {
            return released.pop_front();
        }
        self.gate(source).held = std::mem::take(released);
        None
    }

    /// Drops the held requests of a learner that has disconnected.
    pub(crate) fn forget_learner(&mut self, learner: LearnerId) {
        self.gates.remove(&Source::Learner(learner));
        self.early.retain(|early| early.learner != learner);
    }

    /// Whether a request may go on now. Only another sync may follow a sync in progress, and only
    /// if nothing waits between them.
    pub(crate) fn admits(&self, source: Source, is_sync: bool) -> bool {
        self.gates.get(&source).is_none_or(|gate| is_sync && gate.held.is_empty())
    }

    pub(crate) fn may_begin_serving(&self) -> bool {
        self.is_established && !self.is_serving
    }

    pub(crate) fn is_serving(&self) -> bool {
        self.is_serving
    }

    /// Whether one of this server's own clients waits for a sync.
    pub(crate) fn has_client_sync(&self) -> bool {
        self.gates.keys().any(|source| matches!(source, Source::Client(_)))
    }

    pub(crate) fn assert_invariants(&self) {
        assert!(!self.is_serving || self.early.is_empty(), "serving releases the early requests");
        assert!(self.gates.values().all(|gate| gate.syncs > 0), "requests wait only for a sync");
    }

    fn gate(&mut self, source: Source) -> &mut Gate {
        self.gates.get_mut(&source).expect("a source that is not admitted has a sync in progress")
    }
}

impl Held {
    pub(crate) fn is_sync(&self) -> bool {
        match self {
            Held::Client { request, .. } => request.op == OpCode::Sync,
            Held::Learner { request, .. } => request.op() == OpCode::Sync.code(),
            Held::Answer(_) => false,
        }
    }
}

impl SyncRequest {
    pub(crate) fn source(&self) -> Source {
        match self {
            SyncRequest::Client { origin, .. } => Source::Client(origin.conn),
            SyncRequest::Learner(learner) => Source::Learner(*learner),
        }
    }
}
