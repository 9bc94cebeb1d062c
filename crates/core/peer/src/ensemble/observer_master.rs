//! Forwards the requests of observers that are attached to this follower.

use proto::{ErrorCode, OpCode, SessionId};
use tree::DataTree;
use zab::leader::{self, Closed, LearnerId};
use zab::member::Member;
use zab::wire::{ForwardedRequest, decode_touched};
use zab::{learner, member};

use super::learning::{RevalidateOrigin, SyncOrigin};
use super::session_moves::refusal_of;
use crate::sessions::table::Owner;
use crate::{Output, Peer};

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
        let session = request.session();
        let has_left =
            self.sessions.check(session, Owner::Learner(observer)) == Err(ErrorCode::SessionMoved);
        let Some(learning) = self.learning() else { return };
        match OpCode::from_code(request.op()) {
            Some(OpCode::Sync) => learning.syncs.push_back(SyncOrigin::Observer(observer)),
            // A leader takes these from any server.
            Some(OpCode::CreateSession | OpCode::CloseSession) => {}
            _ if has_left || learning.is_leaving(session, observer) => {
                return self.refuse_for_observer(observer, &request);
            }
            _ => {}
        }
        self.feed(member::Input::Learner(learner::Input::Forward(request)));
    }

    /// The leader cannot see a session move between this server and its observers, and would accept
    /// a write of the old connection. The observer waits for a transaction, which only a leader makes.
    fn refuse_for_observer(&mut self, observer: LearnerId, request: &ForwardedRequest) {
        let learner = self.member().and_then(Member::learner);
        if learner.is_some_and(|(learner, _)| learner.upstream().refuses_on_request) {
            return self.feed(member::Input::Learner(learner::Input::Forward(refusal_of(request))));
        }
        self.feed(member::Input::Leader(leader::Input::Disconnected(observer)));
        self.emit(Output::CloseLearner(observer, Closed::SessionMoved));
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
                self.close_moved(session, old);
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
