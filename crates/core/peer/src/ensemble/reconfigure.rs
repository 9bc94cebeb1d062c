//! A reconfig request from the admin port. It runs in a session of its own, so that any leader,
//! Java's too, checks it as it checks a client's.

use std::collections::VecDeque;
use std::sync::Arc;

use proto::jute::Put;
use proto::{ErrorCode, Id, OpCode, Reconfig, Request, SessionId, Txn, TxnRecord};
use zab::wire::ForwardedRequest;

use crate::Input;
use crate::write::submission::{Prepared, Submission};

/// How many outcomes are kept for their callers.
const OUTCOMES_MAX: usize = 16;

const RECONFIG_XID: i32 = 1;

/// An incremental change of the server list.
#[derive(Debug)]
pub struct Reconfigure {
    /// Names the outcome, see [`crate::Peer::reconfigure_outcome`].
    pub token: u64,
    /// The request.
    pub change: Reconfig<'static>,
    /// The caller's identities, which need write permission on `/zookeeper/config`.
    pub ids: Arc<[Id]>,
}

/// The changes of the server list that were asked for at this server, and their outcomes.
#[derive(Debug, Default)]
pub(crate) struct Reconfigurations {
    running: Vec<Running>,
    /// The newest comes first.
    outcomes: VecDeque<Outcome>,
}

#[derive(Debug)]
struct Running {
    session: SessionId,
    token: u64,
}

#[derive(Debug)]
struct Outcome {
    token: u64,
    code: ErrorCode,
}

impl Reconfigurations {
    pub(crate) fn begin(&mut self, session: SessionId, token: u64) {
        self.running.push(Running { session, token });
    }

    /// Notes the outcome if `record` is the transaction of a running change.
    pub(crate) fn applied(&mut self, record: &TxnRecord) {
        let is_answered = |running: &Running| {
            running.session == record.header.client_id && record.header.cxid == RECONFIG_XID
        };
        let Some(at) = self.running.iter().position(is_answered) else { return };
        let token = self.running.swap_remove(at).token;
        let code = match record.txn {
            Txn::Error { code } => ErrorCode::from_code(code).unwrap_or(ErrorCode::SystemError),
            _ => ErrorCode::Ok,
        };
        self.finish(token, code);
    }

    /// Ends a change for which there is no leader.
    pub(crate) fn fail(&mut self, token: u64) {
        self.finish(token, ErrorCode::ConnectionLoss);
    }

    /// Ends the changes among inputs that are dropped for lack of a leader.
    pub(crate) fn fail_among(&mut self, dropped: &[Input]) {
        for input in dropped {
            if let Input::Reconfigure(request) = input {
                self.fail(request.token);
            }
        }
    }

    pub(crate) fn role_ended(&mut self) {
        for running in std::mem::take(&mut self.running) {
            self.fail(running.token);
        }
    }

    pub(crate) fn outcome(&self, token: u64) -> Option<ErrorCode> {
        self.outcomes.iter().find(|outcome| outcome.token == token).map(|outcome| outcome.code)
    }

    fn finish(&mut self, token: u64, code: ErrorCode) {
        self.outcomes.truncate(OUTCOMES_MAX - 1);
        self.outcomes.push_front(Outcome { token, code });
    }
}

/// What a leader proposes for a change: it opens `session`, reconfigures, and closes it.
pub(crate) fn submissions<'a>(
    session: SessionId,
    timeout_ms: i32,
    change: Reconfig<'a>,
    ids: &'a [Id],
) -> [Submission<'a>; 3] {
    let step = |cxid, what| Submission { cxid, ids, ..Submission::by_server(session, what) };
    [
        step(RECONFIG_XID - 1, Prepared::Txn(Txn::CreateSession { timeout_ms })),
        step(RECONFIG_XID, Prepared::Request(Request::Reconfig(change))),
        step(RECONFIG_XID + 1, Prepared::Request(Request::CloseSession)),
    ]
}

/// The steps of [`submissions`] as the requests that a learner forwards.
pub(crate) fn requests(
    session: SessionId,
    timeout_ms: i32,
    change: &Reconfig<'_>,
    ids: &Arc<[Id]>,
) -> [ForwardedRequest; 3] {
    let mut body = Vec::new();
    for text in [&change.joining, &change.leaving, &change.new_members] {
        body.put_string(text.as_deref());
    }
    body.put_i64(change.current_config);
    let step = |cxid, op: OpCode, body: &[u8]| {
        ForwardedRequest::new(session, cxid, op.code(), body, Some(ids.clone()))
    };
    [
        step(RECONFIG_XID - 1, OpCode::CreateSession, &timeout_ms.to_be_bytes()),
        step(RECONFIG_XID, OpCode::Reconfig, &body),
        step(RECONFIG_XID + 1, OpCode::CloseSession, &[]),
    ]
}
