//! Sessions that only this server knows: they cost no transaction, and can have no ephemeral nodes
//! unless they become global first (`LocalSessionTracker`, `checkUpgradeSession`).

use proto::clickhouse::Operation;
use proto::jute::Reader;
use proto::{CreateMode, ErrorCode, OpCode, Request, SessionId, SubRequest, Txn};
use tree::DataTree;

use crate::peer::clients::Authority;
use crate::write::pending::{Origin, Pending};
use crate::write::propose::{Prepared, Submission};
use crate::{Forwarded, LocalSessions, Peer};

impl Peer {
    /// Whether a request whose turn has come is still to be done: for a local session some end
    /// here.
    pub(crate) fn passes_local_session_check(
        &mut self,
        authority: Authority,
        request: &Forwarded,
        body: &[u8],
        tree: &DataTree,
    ) -> bool {
        !self.sessions.is_local(request.session)
            || !self.affects_local_session(authority, request, body)
            || self.close_or_upgrade_local(authority, request, tree)
    }

    fn affects_local_session(
        &self,
        authority: Authority,
        request: &Forwarded,
        body: &[u8],
    ) -> bool {
        request.op == OpCode::CloseSession
            || (authority != Authority::ReadOnly && self.wants_ephemeral(request.op, body))
    }

    fn wants_ephemeral(&self, op: OpCode, body: &[u8]) -> bool {
        let is_ephemeral =
            |flags| CreateMode::from_flags(flags).is_some_and(CreateMode::is_ephemeral);
        let mut reader = Reader::with_limits(body, self.settings.limits);
        let mut decode = || Request::decode_in(self.settings.dialect, op, &mut reader);
        match op {
            OpCode::Create | OpCode::Create2 | OpCode::CreateIfNotExists => match decode() {
                Ok(
                    Request::Create(create)
                    | Request::ClickHouse(Operation::CreateIfNotExists(create)),
                ) => is_ephemeral(create.flags),
                _ => false,
            },
            OpCode::Multi => match decode() {
                Ok(Request::Multi(multi)) => multi.parts.iter().any(|part| match part {
                    SubRequest::Create(create)
                    | SubRequest::ClickHouse(Operation::CreateIfNotExists(create)) => {
                        is_ephemeral(create.flags)
                    }
                    _ => false,
                }),
                _ => false,
            },
            _ => false,
        }
    }

    /// Ends the session here, or makes it global, or says why it cannot have an ephemeral node.
    /// Gives whether the request itself is still to be done.
    fn close_or_upgrade_local(
        &mut self,
        authority: Authority,
        request: &Forwarded,
        tree: &DataTree,
    ) -> bool {
        let origin = Origin::of(request);
        let Some(timeout_ms) = self.sessions.open_timeout_ms(origin.session) else {
            // The session is closing, so it must not be upgraded any more.
            let err = ErrorCode::SessionExpired;
            self.answer_locally(authority, origin.session, Pending::Refusal { origin, err });
            return false;
        };
        let answer = match (request.op, self.settings.local_sessions) {
            (OpCode::CloseSession, _) => {
                self.sessions.set_closing(origin.session);
                Pending::CloseLocal { origin }
            }
            (_, LocalSessions::Upgrading) => {
                self.make_global(authority, origin.session, timeout_ms, tree);
                return true;
            }
            _ => Pending::Refusal { origin, err: ErrorCode::EphemeralOnLocalSession },
        };
        self.answer_locally(authority, origin.session, answer);
        false
    }

    fn answer_locally(&mut self, authority: Authority, session: SessionId, answer: Pending) {
        match authority {
            Authority::Another => self.answer_after_waiting(session, answer),
            Authority::ReadOnly => self.answer_undecided(answer),
            _ => self.pending.push_back(answer),
        }
    }

    fn make_global(
        &mut self,
        authority: Authority,
        session: SessionId,
        timeout_ms: i32,
        tree: &DataTree,
    ) {
        self.sessions.set_local(session, false);
        match authority {
            Authority::Another => self.request_upgrade(session, timeout_ms),
            _ => {
                let what = Prepared::Txn(Txn::CreateSession { timeout_ms });
                self.propose(tree, Submission::by_server(session, what));
            }
        }
    }
}
