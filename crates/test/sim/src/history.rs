use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use proto::{ErrorCode, Id, OpCode, SessionId, Zxid};

/// All requests of clients, and the replies and events that they received.
#[derive(Debug, Default)]
pub(crate) struct History {
    pub(crate) calls: Vec<Call>,
    /// What came over each connection, in order.
    pub(crate) heard: BTreeMap<u64, Vec<Received>>,
    /// The highest zxid that a write or a linearizable read has shown to a client.
    pub(crate) acknowledged: Zxid,
    /// Sessions that were reported to a client as expired.
    pub(crate) gone: BTreeSet<SessionId>,
    /// Connections to servers without a leader. They may show transactions that never commit.
    pub(crate) undecided: BTreeSet<u64>,
    /// Sessions that were given out.
    pub(crate) opened: BTreeSet<SessionId>,
}

/// A request.
#[derive(Debug, Clone)]
pub(crate) struct Call {
    pub(crate) session: SessionId,
    pub(crate) conn: u64,
    pub(crate) xid: i32,
    /// The client's authenticated identities.
    pub(crate) ids: Arc<[Id]>,
    pub(crate) op: OpCode,
    pub(crate) body: Vec<u8>,
    /// [`History::acknowledged`] when it was asked.
    pub(crate) floor: Zxid,
    pub(crate) answer: Option<Answer>,
}

/// What came back.
#[derive(Debug, Clone)]
pub(crate) struct Answer {
    pub(crate) zxid: Zxid,
    pub(crate) err: i32,
    /// The whole frame without its length.
    pub(crate) frame: Vec<u8>,
}

/// A reply or event that a client received.
#[derive(Debug, Clone)]
pub(crate) enum Received {
    /// An event, as a frame without its length.
    Event(Vec<u8>),
    /// The answer to a call.
    Answer(usize),
}

impl fmt::Display for Call {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Call { session, conn, xid, op, body, floor, answer, .. } = self;
        let body = body.escape_ascii();
        write!(f, "{op:?} {xid} of {session} on {conn} after {floor} with \"{body}\"")?;
        match answer {
            None => f.write_str(", not answered"),
            Some(Answer { zxid, err, frame }) => {
                write!(f, ", answered {zxid} {err} \"{}\"", frame[16..].escape_ascii())
            }
        }
    }
}

impl Call {
    /// Whether it takes a zxid.
    pub(crate) fn is_write(&self) -> bool {
        self.op.is_write()
    }

    /// The zxid in its answer, unless there is none or the answer leaves the result open.
    pub(crate) fn result_zxid(&self) -> Option<Zxid> {
        let answer = self.answer.as_ref()?;
        (answer.err != ErrorCode::ConnectionLoss.code()).then_some(answer.zxid)
    }
}

impl History {
    pub(crate) fn ask(&mut self, call: Call) -> usize {
        self.calls.push(call);
        self.calls.len() - 1
    }

    pub(crate) fn answer(&mut self, call: usize, answer: Answer) {
        let asked = &mut self.calls[call];
        if asked.is_write() && !self.undecided.contains(&asked.conn) {
            self.acknowledged = self.acknowledged.max(answer.zxid);
        }
        self.heard.entry(asked.conn).or_default().push(Received::Answer(call));
        asked.answer = Some(answer);
    }
}
