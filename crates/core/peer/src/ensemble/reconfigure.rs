//! A reconfig request from the admin port. It runs in a session of its own, so that any leader,
//! Java's too, checks it as it checks a client's.

use std::collections::VecDeque;
use std::sync::Arc;

use proto::jute::Put;
use proto::{ErrorCode, Id, OpCode, Reconfig, Request, SessionId, Txn, TxnRecord};
use tree::DataTree;
use zab::wire::ForwardedRequest;
use zab::{learner, member};

use crate::write::propose::{Prepared, Submission};
use crate::{ConnId, Peer};

/// How many outcomes are kept for their callers.
const OUTCOMES_MAX: usize = 16;
const RECONFIG_XID: i32 = 1;

/// An incremental change of the server list.
#[derive(Debug)]
pub struct Reconfigure {
    /// Names the outcome, see [`Peer::reconfigure_outcome`].
    pub token: u64,
    /// The request.
    pub change: Reconfig<'static>,
    /// The caller's identities, which need write permission on `/zookeeper/config`.
    pub ids: Arc<[Id]>,
}

/// The changes that were asked for here.
#[derive(Debug, Default)]
pub(super) struct Changes {
    running: Vec<(SessionId, u64)>,
    outcomes: VecDeque<(u64, ErrorCode)>,
}

impl Changes {
    /// Notes the outcome if the transaction is one.
    pub(super) fn applied(&mut self, record: &TxnRecord) {
        let is_it = |(session, _): &(SessionId, u64)| {
            *session == record.header.client_id && record.header.cxid == RECONFIG_XID
        };
        let Some(at) = self.running.iter().position(is_it) else { return };
        let (_, token) = self.running.swap_remove(at);
        let code = match record.txn {
            Txn::Error { code } => ErrorCode::from_code(code).unwrap_or(ErrorCode::SystemError),
            _ => ErrorCode::Ok,
        };
        self.finish(token, code);
    }

    pub(super) fn role_ended(&mut self) {
        for (_, token) in std::mem::take(&mut self.running) {
            self.finish(token, ErrorCode::ConnectionLoss);
        }
    }

    fn finish(&mut self, token: u64, code: ErrorCode) {
        self.outcomes.truncate(OUTCOMES_MAX - 1);
        self.outcomes.push_front((token, code));
    }
}

impl Peer {
    /// The result of [`crate::Input::Reconfigure`], once there is one.
    pub fn reconfigure_outcome(&self, token: u64) -> Option<ErrorCode> {
        let outcomes = &self.ensemble.as_ref()?.changes.outcomes;
        outcomes.iter().find(|(known, _)| *known == token).map(|(_, code)| *code)
    }

    /// Ends a request for which there is no leader.
    pub(super) fn fail_reconfigure(&mut self, request: &Reconfigure) {
        if let Some(ensemble) = &mut self.ensemble {
            ensemble.changes.finish(request.token, ErrorCode::ConnectionLoss);
        }
    }

    pub(crate) fn reconfigure(&mut self, request: Reconfigure, tree: &DataTree) {
        let Reconfigure { token, change, ids } = request;
        let Some(ensemble) = &mut self.ensemble else { return };
        if !ensemble.is_serving() {
            return ensemble.changes.finish(token, ErrorCode::ConnectionLoss);
        }
        let timeout_ms = self.settings.session_timeout_max_ms;
        let now_ms = self.now.monotonic_ms;
        let no_conn = ConnId(u64::MAX);
        let session = self.sessions.open(timeout_ms, no_conn, now_ms);
        self.sessions.disconnect(session, no_conn, now_ms);
        ensemble.changes.running.push((session, token));
        if self.leading().is_none() {
            return self.forward_reconfig(session, timeout_ms, &change, &ids);
        }
        let steps = [
            Prepared::Txn(Txn::CreateSession { timeout_ms }),
            Prepared::Request(Request::Reconfig(change)),
            Prepared::Request(Request::CloseSession),
        ];
        for (cxid, what) in (RECONFIG_XID - 1..).zip(steps) {
            self.propose(
                tree,
                Submission { cxid, ids: &ids, ..Submission::by_server(session, what) },
            );
        }
        self.sessions.set_closing(session);
    }

    fn forward_reconfig(
        &mut self,
        session: SessionId,
        timeout_ms: i32,
        change: &Reconfig<'_>,
        ids: &Arc<[Id]>,
    ) {
        let mut body = Vec::new();
        for text in [&change.joining, &change.leaving, &change.new_members] {
            body.put_string(text.as_deref());
        }
        body.put_i64(change.current_config);
        let steps: [(OpCode, &[u8]); 3] = [
            (OpCode::CreateSession, &timeout_ms.to_be_bytes()),
            (OpCode::Reconfig, &body),
            (OpCode::CloseSession, &[]),
        ];
        for (cxid, (op, body)) in (RECONFIG_XID - 1..).zip(steps) {
            let request = ForwardedRequest::new(session, cxid, op.code(), body, Some(ids.clone()));
            self.feed(member::Input::Learner(learner::Input::Forward(request)));
        }
    }
}
