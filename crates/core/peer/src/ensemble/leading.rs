//! Whether a leader serves, and what its learners have asked for before it does.

use proto::SessionId;
use zab::leader::LearnerId;
use zab::wire::ForwardedRequest;

/// A leader's state besides its proposals.
#[derive(Debug, Default)]
pub(crate) struct Leading {
    /// Whether a quorum has the history.
    is_established: bool,
    is_serving: bool,
    /// What learners have sent before this server had applied everything.
    early: Vec<(LearnerId, EarlyRequest)>,
}

/// What a learner has asked for before the leader served.
#[derive(Debug)]
pub(crate) enum EarlyRequest {
    Forwarded(ForwardedRequest),
    Revalidate { session: SessionId, timeout_ms: i32 },
}

impl Leading {
    pub(crate) fn established(&mut self) {
        self.is_established = true;
    }

    /// Begins to serve. Returns the requests that have waited for that, in order.
    pub(crate) fn begin_serving(&mut self) -> Vec<(LearnerId, EarlyRequest)> {
        assert!(self.is_established, "a leader serves only once a quorum has its history");
        self.is_serving = true;
        std::mem::take(&mut self.early)
    }

    pub(crate) fn hold_until_serving(&mut self, learner: LearnerId, request: EarlyRequest) {
        self.early.push((learner, request));
    }

    /// Drops what is kept for a learner that has disconnected.
    pub(crate) fn forget_learner(&mut self, learner: LearnerId) {
        self.early.retain(|(sender, _)| *sender != learner);
    }

    pub(crate) fn may_begin_serving(&self) -> bool {
        self.is_established && !self.is_serving
    }

    pub(crate) fn is_serving(&self) -> bool {
        self.is_serving
    }

    pub(crate) fn assert_invariants(&self) {
        assert!(!self.is_serving || self.early.is_empty(), "serving releases the early requests");
    }
}
