//! Forwards the requests of observers that are attached to this follower.

use proto::{OpCode, SessionId};
use tree::DataTree;
use zab::leader::{self, LearnerId};
use zab::wire::{ForwardedRequest, decode_touched};
use zab::{learner, member};

use super::learning::{RevalidateOrigin, SyncOrigin};
use crate::{CloseReason, Peer};

impl Peer {
    /// Decisions that need a leader are forwarded to it.
    pub(super) fn on_observer_master_output(&mut self, output: leader::Output, tree: &DataTree) {
        use leader::Output as Out;
        match output {
            Out::Request(observer, request) => self.forward_for_observer(observer, request),
            Out::Revalidate { learner, session, timeout_ms } => {
                self.request_revalidation(session, timeout_ms, RevalidateOrigin::Observer(learner));
            }
            Out::Touched(_, sessions) => self.touched_at_observer(&sessions),
            other => self.on_leader_output(other, tree),
        }
    }

    /// The transaction of the request reaches the observer as all others do.
    fn forward_for_observer(&mut self, observer: LearnerId, request: ForwardedRequest) {
        let Some(learning) = self.learning() else { return };
        if request.op() == OpCode::Sync.code() {
            learning.syncs.push_back(SyncOrigin::Observer(observer));
        }
        self.feed(member::Input::Learner(learner::Input::Forward(request)));
    }

    /// The leader's answer about a session that reconnects at an observer.
    pub(super) fn revalidated_for_observer(
        &mut self,
        observer: LearnerId,
        session: SessionId,
        timeout_ms: i32,
        valid: bool,
    ) {
        if valid {
            let now_ms = self.now.monotonic_ms;
            let moved = self.sessions.reopen_at(session, timeout_ms, observer, now_ms);
            if let Some(Some(old)) = moved {
                self.close(old, CloseReason::Reconnected);
            }
            self.touch_here(session);
        }
        let input = leader::Input::Revalidated { learner: observer, session, valid };
        self.feed(member::Input::Leader(input));
    }

    /// Touches the sessions that were active at an observer.
    /// They are reported to the leader together with this server's own.
    fn touched_at_observer(&mut self, sessions: &[u8]) {
        for touched in decode_touched(sessions).unwrap_or_default() {
            self.touch_here(touched.session);
        }
    }
}
