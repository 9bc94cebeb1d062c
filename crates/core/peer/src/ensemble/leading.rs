//! Request handling on a leader, for its own clients and those of learners.

use std::collections::{BTreeMap, VecDeque};

use proto::jute::Reader;
use proto::{ErrorCode, OpCode, SessionId, Txn};
use tree::DataTree;
use zab::leader::{self, LearnerId};
use zab::member;
use zab::wire::{ForwardedRequest, decode_touched};

use super::session_moves::{Destination, SessionMove, SessionMoves, refusal_of};
use super::{Ensemble, Role};
use crate::clickhouse::decode_forwarded;
use crate::peer::clients::Authority;
use crate::sessions::table::Owner;
use crate::write::pending::{Origin, Pending};
use crate::write::propose::{Prepared, Submission};
use crate::{ConnId, Forwarded, Peer};

/// A leader's state besides its proposals.
#[derive(Debug, Default)]
pub(crate) struct Leading {
    /// A quorum has the history.
    pub(super) is_established: bool,
    pub(super) is_serving: bool,
    /// Requests that learners forwarded before this server had applied everything.
    pub(super) early: Vec<(LearnerId, ForwardedRequest)>,
    /// The sources with a sync in progress. Requests after a sync wait: replies keep request order,
    /// and a Java learner matches them by order alone.
    gates: BTreeMap<Source, Gate>,
    syncs: BTreeMap<u64, Sync>,
    pub(super) moves: SessionMoves,
    last_token: u64,
}

/// A source of requests that are answered in order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Source {
    Client(ConnId),
    Learner(LearnerId),
}

#[derive(Debug, Default)]
struct Gate {
    /// Syncs in flight.
    syncs: usize,
    held: VecDeque<Held>,
}

/// A request has the [`crate::sessions::table::Sessions::moves`] of its session when it arrived.
#[derive(Debug)]
enum Held {
    Client(Forwarded, Box<[u8]>, u64),
    Learner(LearnerId, ForwardedRequest, u64),
    Answer(Pending),
}

#[derive(Debug)]
struct Sync {
    source: Source,
    /// The client's request, if it is one of ours.
    client: Option<(Origin, Box<[u8]>)>,
}

impl Held {
    fn is_sync(&self) -> bool {
        match self {
            Held::Client(request, ..) => request.op == OpCode::Sync,
            Held::Learner(_, request, _) => request.op() == OpCode::Sync.code(),
            Held::Answer(_) => false,
        }
    }
}

impl Leading {
    /// Whether a request may go on now: nothing of its source is held back, and syncs follow syncs.
    fn admits(&self, source: Source, is_sync: bool) -> bool {
        self.gates.get(&source).is_none_or(|gate| is_sync && gate.held.is_empty())
    }

    /// Whether no reconnect is in progress, and no sync of this server's clients.
    pub(super) fn is_idle(&self) -> bool {
        self.moves.is_empty()
            && self.gates.keys().all(|source| matches!(source, Source::Learner(_)))
    }

    /// How many reconnects of a session to this server are unanswered.
    pub(super) fn reconnects(&self, session: SessionId) -> usize {
        let is_here = |it: &&SessionMove| matches!(it.to, Destination::Client(_));
        self.moves.get(&session).map_or(0, |queue| queue.iter().filter(is_here).count())
    }

    fn hold(&mut self, source: Source, request: Held) {
        self.gates.entry(source).or_default().held.push_back(request);
    }

    fn begin_sync(&mut self, sync: Sync) -> u64 {
        self.last_token += 1;
        self.gates.entry(sync.source).or_default().syncs += 1;
        self.syncs.insert(self.last_token, sync);
        self.last_token
    }

    /// Completes a confirmed sync. Returns it and, if it was the last one, the requests queued
    /// behind it.
    fn end_sync(&mut self, token: u64) -> Option<(Sync, VecDeque<Held>)> {
        let sync = self.syncs.remove(&token)?;
        let gate = self.gates.get_mut(&sync.source);
        let is_open = gate.is_some_and(|gate| {
            gate.syncs -= 1;
            gate.syncs == 0
        });
        let held = if is_open { self.gates.remove(&sync.source) } else { None };
        Some((sync, held.map(|gate| gate.held).unwrap_or_default()))
    }
}

impl Peer {
    pub(super) fn leading(&mut self) -> Option<&mut Leading> {
        match self.ensemble.as_deref_mut() {
            Some(Ensemble { role: Role::Leading(leading), .. }) => Some(leading),
            _ => None,
        }
    }

    /// A request of one of the leader's own clients.
    pub(crate) fn lead_client(&mut self, request: Forwarded, body: &[u8], tree: &DataTree) {
        let source = Source::Client(request.conn);
        let session = request.session;
        if self.leading().is_some_and(|it| it.admits(source, request.op == OpCode::Sync)) {
            return self.start_own(request, body, tree);
        }
        let held = Held::Client(request, body.into(), self.sessions.moves(session));
        if let Some(leading) = self.leading() {
            leading.hold(source, held);
        }
    }

    fn start_own(&mut self, request: Forwarded, body: &[u8], tree: &DataTree) {
        if request.op == OpCode::Sync {
            let client = Some((Origin::of(&request), body.into()));
            self.start_sync(Sync { source: Source::Client(request.conn), client });
        } else if self.passes_local_session_check(Authority::Leader, &request, body, tree) {
            self.request(request, body, tree);
        }
    }

    fn start_sync(&mut self, sync: Sync) {
        if let Some(token) = self.leading().map(|leading| leading.begin_sync(sync)) {
            self.feed(member::Input::Leader(leader::Input::Sync { token }));
        }
    }

    /// An answer that keeps its place among the requests of the connection.
    pub(super) fn answer_after_syncs(&mut self, conn: ConnId, answer: Pending) {
        let source = Source::Client(conn);
        match self.leading().filter(|leading| !leading.admits(source, false)) {
            Some(leading) => leading.hold(source, Held::Answer(answer)),
            None => self.pending.push_back(answer),
        }
    }

    /// Handles a request forwarded by a learner.
    pub(super) fn forwarded(
        &mut self,
        learner: LearnerId,
        request: ForwardedRequest,
        tree: &DataTree,
    ) {
        let source = Source::Learner(learner);
        let is_sync = request.op() == OpCode::Sync.code();
        let Some(leading) = self.leading() else { return };
        if !leading.is_serving {
            leading.early.push((learner, request));
        } else if !leading.admits(source, is_sync) {
            let moves = self.sessions.moves(request.session());
            if let Some(leading) = self.leading() {
                leading.hold(source, Held::Learner(learner, request, moves));
            }
        } else if is_sync {
            self.start_sync(Sync { source, client: None });
        } else {
            self.order(learner, &request, tree);
        }
    }

    /// Proposes what the request asks for, or its refusal: the learner waits for one of them.
    fn order(&mut self, learner: LearnerId, request: &ForwardedRequest, tree: &DataTree) {
        let session = request.session();
        let owner = Owner::Learner(learner);
        self.sessions.claim(session, owner);
        let mut reader = Reader::with_limits(request.body(), self.settings.limits);
        let op = OpCode::from_code(request.op());
        let has_moved = self.sessions.check(session, owner) == Err(ErrorCode::SessionMoved);
        let what = match op {
            Some(OpCode::CreateSession) => match reader.i32() {
                Ok(timeout_ms) => {
                    self.sessions.open_for(session, timeout_ms, learner, self.now.monotonic_ms);
                    Prepared::Txn(Txn::CreateSession { timeout_ms })
                }
                Err(_) => Prepared::Refused(ErrorCode::MarshallingError),
            },
            Some(OpCode::Error) => Prepared::Refused(ErrorCode::SessionMoved),
            // SESSIONMOVED precedes all other errors. The session's new server could take another
            // result for that of its own request with this xid. As in Java, any server may close a
            // session.
            _ if has_moved && op != Some(OpCode::CloseSession) => {
                Prepared::Refused(ErrorCode::SessionMoved)
            }
            Some(op) => match decode_forwarded(self.settings.dialect, op, &mut reader) {
                Ok(decoded) => Prepared::Request(decoded),
                Err(_) => Prepared::Refused(ErrorCode::MarshallingError),
            },
            None => Prepared::Refused(ErrorCode::Unimplemented),
        };
        let ids = request.ids();
        self.propose(
            tree,
            Submission { session, cxid: request.cxid(), owner, origin: None, ids, what },
        );
        if op == Some(OpCode::CloseSession) {
            self.sessions.set_closing(session);
        }
    }

    /// A quorum has confirmed that this server leads, after everything before the sync.
    pub(super) fn synced(&mut self, token: u64, tree: &DataTree) {
        let Some((sync, mut held)) = self.leading().and_then(|leading| leading.end_sync(token))
        else {
            return;
        };
        match (sync.client, sync.source) {
            // The reply queues behind unapplied transactions.
            (Some((origin, body)), _) => {
                self.pending.push_back(Pending::Read { origin, ids: [].into(), body });
            }
            (None, Source::Learner(learner)) => {
                self.feed(member::Input::Leader(leader::Input::SyncDone(learner)));
            }
            (None, Source::Client(_)) => {}
        }
        while let Some(next) = held.pop_front() {
            let Some(leading) = self.leading() else { return };
            if !leading.admits(sync.source, next.is_sync()) {
                held.push_front(next);
                leading.gates.entry(sync.source).or_default().held = held;
                return;
            }
            self.release(next, tree);
        }
    }

    /// A write must not follow a reconnect that overtook it, even if the session is back where it was.
    fn release(&mut self, held: Held, tree: &DataTree) {
        let is_sync = held.is_sync();
        match held {
            Held::Client(request, _, moves) if moves < self.sessions.moves(request.session) => {
                self.reply(&Origin::of(&request), true, |_| tree.last_processed());
            }
            Held::Client(request, body, _) => self.start_own(request, &body, tree),
            Held::Learner(learner, ..) if is_sync => {
                self.start_sync(Sync { source: Source::Learner(learner), client: None });
            }
            Held::Learner(learner, request, moves) => {
                let is_stale = moves < self.sessions.moves(request.session())
                    && request.op() != OpCode::CreateSession.code();
                self.order(learner, &if is_stale { refusal_of(&request) } else { request }, tree);
            }
            Held::Answer(answer) => self.pending.push_back(answer),
        }
    }

    /// Revalidates a session that reconnects at a learner.
    pub(super) fn revalidate(
        &mut self,
        learner: LearnerId,
        session: SessionId,
        timeout_ms: i32,
        tree: &DataTree,
    ) {
        if self.logs_move_of(session) {
            let to = Destination::Learner(learner);
            return self.move_session(session, SessionMove { to, timeout_ms }, tree);
        }
        let now_ms = self.now.monotonic_ms;
        // A local session cannot move.
        let moved = (!self.sessions.is_local(session))
            .then(|| self.sessions.reopen_at(session, timeout_ms, learner, now_ms))
            .flatten();
        if let Some(Some(old)) = moved {
            self.close_moved(session, old);
        }
        let valid = moved.is_some();
        self.feed(member::Input::Leader(leader::Input::Revalidated { learner, session, valid }));
    }

    /// Touches the sessions that were active at a learner.
    pub(super) fn touched(&mut self, sessions: &[u8]) {
        for touched in decode_touched(sessions).unwrap_or_default() {
            self.sessions.touch(touched.session, self.now.monotonic_ms);
        }
    }

    /// Drops the held requests of a learner that has disconnected.
    pub(super) fn forget_learner(&mut self, learner: LearnerId) {
        if let Some(leading) = self.leading() {
            leading.gates.remove(&Source::Learner(learner));
            leading.early.retain(|(from, _)| *from != learner);
        }
    }
}
