//! Routes each request: reads are answered here, the rest is forwarded to the core.

use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, MutexGuard};

use net::{FrameHead, next_frame};
use peer::read::{self, WatchAccess};
use peer::{Admission, Forwarded, Frame, OUT_OF_MEMORY, RequestBatch, Route, Splice};
use proto::jute::Reader;
use proto::{ErrorCode, OpCode, ReplyHeader, RequestHeader, Zxid};
use tree::{DataTree, Watches};

use super::delay::Delays;
use super::large_set_watches::may_be_large_set_watches;
use super::linearizable::Linearizable;
use crate::access::PASSWORD_POLL;
use crate::clients::authorization::AdminRequest;
use crate::clients::connection::close_cause::CloseCause;
use crate::clients::connection::http::is_admin_request;
use crate::clients::connection::info::Answered;
use crate::clients::connection::state::Conn;
use crate::clients::context::Clients;
use crate::clients::io::turns::Turn;
use crate::clients::observe::accounting::ThreadLoad;
use crate::clients::observe::audit::Audit;
use crate::clients::observe::local_stats::LocalStats;
use crate::clients::observe::timing::ThreadTiming;
use crate::limits::RequestLimits;
use crate::limits::tenants::Table;
use crate::observe::audit;
use crate::observe::metrics::Counter;
use crate::pipeline::CoreHandle;
use crate::settings::SHARED_MIN_BYTES;
use crate::shared::Shared;

/// Processes the frames of an I/O thread's connections.
pub(in crate::clients) struct RequestHandler<'a> {
    pub(in crate::clients) shared: &'a Shared,
    pub(in crate::clients) clients: &'a Clients,
    pub(in crate::clients) core: &'a CoreHandle,
    /// Requests for the core, sent at the end of the round.
    pub(in crate::clients) to_core: RequestBatch,
    pub(in crate::clients) local_stats: LocalStats,
    /// The time of this round on the server's monotonic clock.
    pub(in crate::clients) now_us: i64,
    /// Connections that the request throttle has paused.
    pub(in crate::clients) stalled: Vec<peer::ConnId>,
    /// The turn of the connection that is being served.
    pub(in crate::clients) turn: Turn,
    /// The size of the last reply, which is part of its request's cost.
    pub(in crate::clients) copied_bytes: usize,
    pub(in crate::clients) limits: RequestLimits<'a>,
    /// The writes that await their audit line; `None` without `audit.enable`.
    pub(in crate::clients) audit: Option<Audit>,
    pub(in crate::clients) timing: ThreadTiming,
    pub(in crate::clients) load: ThreadLoad,
    /// The limits of tenants; `None` if there are none.
    pub(in crate::clients) tenant_table: Option<Arc<Table>>,
    pub(in crate::clients) delays: Delays,
    pub(in crate::clients) linearizable: Linearizable,
}

/// A request that has been taken from its frame.
#[derive(Debug, Clone, Copy)]
pub(in crate::clients) struct Asked<'a> {
    pub(in crate::clients) xid: i32,
    pub(in crate::clients) op: OpCode,
    pub(in crate::clients) body: &'a [u8],
}

/// Why [`RequestHandler::advance`] returned.
pub(in crate::clients) enum Step {
    /// The next request is a read: call again with the tree.
    WantsTree,
    /// The remaining bytes are an incomplete frame.
    Partial,
    /// The next frame has to wait.
    Held,
    /// The connection is for the admin server.
    HandOver,
    /// The connection must be closed.
    Close(CloseCause),
}

/// The result of processing one frame.
pub(in crate::clients) enum Taken {
    /// The frame was answered or forwarded.
    Yes,
    /// The frame is a read, which needs the tree.
    WantsTree,
    /// The frame has to wait.
    Held,
    /// The connection must be closed.
    Close(CloseCause),
}

impl RequestHandler<'_> {
    /// Whether the connection may be read from now.
    pub(in crate::clients) fn may_read(&self, conn: &Conn) -> bool {
        conn.lifecycle.takes_frames()
            && !conn.stall.is_active()
            && !conn.is_slow_reader()
            // The core would send a reply for each slice.
            && (!conn.set_watches.is_under_way() || conn.fence.with_core() == 0)
            && self.limits.allows_more(&conn.in_flight, conn.fence.with_core())
    }

    /// Processes the complete frames in `bytes`, advancing `at` past each.
    pub(in crate::clients) fn advance(
        &mut self,
        conn: &mut Conn,
        bytes: &[u8],
        at: &mut usize,
        tree: Option<&DataTree>,
    ) -> Step {
        loop {
            let rest = &bytes[*at..];
            if self.turn.is_over() || !self.may_read(conn) {
                return if rest.is_empty() { Step::Partial } else { Step::Held };
            }
            if conn.set_watches.is_under_way()
                || may_be_large_set_watches(conn, rest, self.shared.limits)
            {
                match self.large_set_watches(conn, rest, at, tree) {
                    Some(step) => return step,
                    None => continue,
                }
            }
            if conn.lifecycle.is_new() {
                if self.is_word(conn, rest) {
                    *at = bytes.len();
                    return Step::Partial;
                }
                match is_admin_request(rest) {
                    Some(true) => return Step::HandOver,
                    Some(false) => {}
                    None => return Step::Partial,
                }
            }
            let frame = match next_frame(rest, self.frame_max_bytes(conn, rest)) {
                Err(bad) => return Step::Close(CloseCause::Length(bad)),
                Ok(FrameHead::Partial) => return self.partial(conn, rest),
                Ok(FrameHead::Whole(frame)) => frame,
            };
            let unsent = conn.out.reply_bytes();
            let taken = if conn.lifecycle.is_new() {
                self.handshake(conn, frame)
            } else {
                self.request(conn, frame, tree)
            };
            match taken {
                Taken::Yes => {
                    *at += 4 + frame.len();
                    self.account(conn, frame, conn.out.reply_bytes() - unsent);
                    self.received(conn, 4 + frame.len(), true);
                }
                Taken::WantsTree => return Step::WantsTree,
                Taken::Held => return Step::Held,
                Taken::Close(fault) => return Step::Close(fault),
            }
        }
    }

    /// Counts a request, or a part of one.
    pub(in crate::clients) fn received(
        &mut self,
        conn: &mut Conn,
        bytes: usize,
        is_complete: bool,
    ) {
        conn.stats.received += u64::from(is_complete);
        self.local_stats.totals.packets_received += u64::from(is_complete);
        self.local_stats.totals.bytes_received += bytes as i64;
        self.turn.count(bytes + std::mem::take(&mut self.copied_bytes), &self.shared.clock);
    }

    /// Applies the checks that need only the length of an incomplete frame.
    fn partial(&self, conn: &mut Conn, rest: &[u8]) -> Step {
        conn.stall.caught_up();
        let Some((head, _)) = rest.split_first_chunk::<4>() else { return Step::Partial };
        if conn.lifecycle.is_new() && !self.shared.status.is_serving() {
            return Step::Close(CloseCause::NotServing);
        }
        let length = u32::from_be_bytes(*head) as usize;
        if self.limits.has_room_for(length) {
            Step::Partial
        } else {
            Step::Close(self.refuse_large(length))
        }
    }

    pub(in crate::clients) fn request(
        &mut self,
        conn: &mut Conn,
        frame: &[u8],
        tree: Option<&DataTree>,
    ) -> Taken {
        let mut reader = Reader::new(frame);
        let header = match RequestHeader::decode(&mut reader) {
            Ok(header) => header,
            Err(error) => return Taken::Close(CloseCause::Malformed("request header", error)),
        };
        let body = reader.remaining();
        let op = OpCode::from_code(header.op);
        match op {
            Some(OpCode::Auth) => return self.auth(conn, header.xid, body, tree),
            Some(OpCode::Sasl) => return self.sasl(conn, header.xid, body),
            _ => {}
        }
        if conn.logins.is_unverified() {
            return self.delay_until(conn, self.now_us + PASSWORD_POLL.as_micros() as i64);
        }
        if !conn.identities.are_sufficient(&self.shared.rules) {
            return self.refuse_unauthenticated(conn, header.xid);
        }
        if !self.limits.has_room_for(frame.len()) {
            return Taken::Close(self.refuse_large(frame.len()));
        }
        if op == Some(OpCode::DeleteContainer) {
            return refuse_delete_container(conn);
        }
        let op = op.filter(|op| op.is_client_request() && self.knows(*op));
        let Some(op) = op else { return self.unknown(conn, &header) };
        if audit::is_blocked() && op.is_tree_write() {
            return self.await_audit_log(conn);
        }
        let (op, admission) = self.await_barrier(conn, op, body);
        if admission == Some(Admission::Wait) {
            return Taken::Held;
        }
        let request = Asked { xid: header.xid, op, body };
        self.admit_request(conn, request, tree, |this, conn| {
            this.route(conn, request, frame.len(), admission, tree)
        })
    }

    /// Holds a write back, because its audit record might be dropped.
    #[cold]
    fn await_audit_log(&mut self, conn: &Conn) -> Taken {
        const POLL_US: i64 = 50_000;
        if self.clients.refusal_log.should_log("audit", "blocked") {
            tracing::warn!(
                "Writes wait because the output of the audit log is blocked; check its reader or its \
                 disk. Logged at most once a minute"
            );
        }
        self.delay_until(conn, self.now_us + POLL_US)
    }

    /// Calls `proceed`, unless the request is refused or has to wait. It may be called again for
    /// the same request.
    #[inline]
    fn admit_request(
        &mut self,
        conn: &mut Conn,
        request: Asked<'_>,
        tree: Option<&DataTree>,
        proceed: impl Fn(&mut Self, &mut Conn) -> Taken,
    ) -> Taken {
        match (AdminRequest::of(request), tree) {
            (None, _) => {
                self.apply_limits(conn, request, tree).unwrap_or_else(|| proceed(self, conn))
            }
            (Some(_), None) => Taken::WantsTree,
            (Some(kind), Some(tree)) => self.administer(conn, kind, request, tree, &proceed),
        }
    }

    /// Answers or forwards a request that has been admitted.
    #[inline]
    fn route(
        &mut self,
        conn: &mut Conn,
        request: Asked<'_>,
        frame_bytes: usize,
        admission: Option<Admission>,
        tree: Option<&DataTree>,
    ) -> Taken {
        let Asked { xid, op, body } = request;
        if let Some(taken) = self.replay_watches(conn, xid, op, body) {
            return taken;
        }
        if self.limits.queues(conn.id, &conn.in_flight, op, frame_bytes) {
            conn.stall.begin();
            return Taken::Held;
        }
        if let Some(taken) = self.throttle_request(conn, xid, op, tree) {
            return taken;
        }
        let mut fence = conn.fence;
        let route = match admission {
            Some(Admission::Refuse) => fence.route_to_core(),
            _ => fence.route(op),
        };
        if route == Route::Here && tree.is_none() {
            return Taken::WantsTree;
        }
        let mut received_us = self.now_us;
        if admission == Some(Admission::Serve) {
            self.linearizable.reads += 1;
            // Its latency includes the barrier.
            received_us = conn.activity.last_seen_ms() * 1000;
        }
        match (route, tree) {
            (Route::Here, Some(tree)) => self.read(conn, tree, request, received_us),
            _ => {
                conn.fence = fence;
                self.forward(conn, xid, op, body, frame_bytes);
                Taken::Yes
            }
        }
    }

    fn read(
        &mut self,
        conn: &mut Conn,
        tree: &DataTree,
        Asked { xid, op, body }: Asked<'_>,
        received_us: i64,
    ) -> Taken {
        self.count_path(op, body);
        let session = conn.session_id();
        let (ids, grant_cache) = conn.identities.for_read(&self.shared.rules);
        let client = read::Client {
            conn: conn.id,
            session,
            ids,
            rules: &self.shared.rules,
            limits: self.shared.limits,
            dialect: self.shared.dialect,
            grant_cache,
            has_read_features: conn.has_read_features,
        };
        let out = conn.out.buffer();
        let start = out.len();
        let mut watches = SharedWatches(self.shared);
        let request = (xid, op, body);
        let served =
            read::serve_shared(tree, &mut watches, &client, request, SHARED_MIN_BYTES, out);
        let is_error = served.err != ErrorCode::Ok;
        if is_error && self.has_lost_watches(op, served.err.code()) {
            return Taken::Close(CloseCause::WatchMemory);
        }
        if conn.set_watches.omits_reply() {
            if is_error {
                return Taken::Close(CloseCause::Unreadable("setWatches request"));
            }
            out.truncate(out.len() - 4 - ReplyHeader::LEN);
        }
        let frames = &out[start..];
        let spliced = spliced_bytes(&served.splices);
        self.copied_bytes = frames.len() + served.splices.len() * size_of::<Splice>();
        conn.stats.sent += count_responses(frames, spliced, &mut self.local_stats);
        if !is_error {
            let reply = frames.get(4..).map(|reply| (reply, spliced));
            self.local_stats.namespaces.read(op, body, reply, &self.shared.metrics);
        }
        conn.out.splice(start, served.splices);
        if !conn.set_watches.omits_reply() {
            self.time_read(conn, op, body, self.copied_bytes + spliced);
        }
        self.answered(conn, op, xid, served.zxid, is_error, received_us);
        Taken::Yes
    }

    /// Counts a watch that was refused for lack of memory. Returns whether the client cannot notice
    /// that, as after setWatches: its connection must be closed then.
    pub(in crate::clients) fn has_lost_watches(&self, op: OpCode, err: i32) -> bool {
        let is_refused = op.is_read() && err == OUT_OF_MEMORY.code();
        if is_refused {
            self.shared.metrics.count(Counter::MemoryRefusedWatches, 1);
        }
        is_refused && matches!(op, OpCode::SetWatches | OpCode::SetWatches2)
    }

    /// Records the statistics of an answered request.
    pub(in crate::clients) fn answered(
        &mut self,
        conn: &mut Conn,
        op: OpCode,
        xid: i32,
        zxid: Zxid,
        is_error: bool,
        received_us: i64,
    ) {
        let latency_ms = (self.now_us / 1000 - received_us / 1000).max(0);
        let now_ms = self.now_us / 1000;
        let request = Answered { op, is_error, xid, zxid, now_ms, latency_ms };
        conn.stats.answered(&request);
        self.local_stats.answered(&request);
    }

    fn forward(&mut self, conn: &mut Conn, xid: i32, op: OpCode, body: &[u8], frame_bytes: usize) {
        self.limits.forwarded(&mut conn.in_flight, op, body, frame_bytes);
        self.local_stats.namespaces.read(op, body, None, &self.shared.metrics);
        self.count_path(op, body);
        if let Some(audit) = &mut self.audit {
            audit.asked(conn, op, body, self.shared);
        }
        self.time_forwarded(conn, op, body);
        self.shared.stats.in_process.fetch_add(1, Relaxed);
        let request = Forwarded {
            conn: conn.id,
            session: conn.session_id(),
            xid,
            op,
            ids: conn.identities.ids().clone(),
            has_read_features: conn.has_read_features,
            received_us: self.now_us,
            body: 0..0,
        };
        self.to_core.push(request, body);
    }

    fn refuse_large(&self, bytes: usize) -> CloseCause {
        self.shared.metrics.count(Counter::LargeRequestsRejected, 1);
        CloseCause::LargeRequest(bytes)
    }

    fn count_path(&self, op: OpCode, body: &[u8]) {
        if let Some(stats) = &self.clients.path_stats {
            stats.asked(op, body, self.now_us);
        }
    }

    /// Answers with an error. The connection has nothing with the core, so replies stay in order.
    pub(in crate::clients) fn refuse_request(
        &mut self,
        conn: &mut Conn,
        request: Asked<'_>,
        tree: &DataTree,
        err: ErrorCode,
    ) -> Taken {
        let Asked { xid, op, body } = request;
        let zxid = tree.last_processed();
        if let Some(audit) = &mut self.audit {
            let mut reply = Vec::new();
            Frame::reply(&mut reply, xid, zxid, err).end();
            audit.asked(conn, op, body, self.shared);
            audit.answered(conn.id, op, &reply, None, self.shared.limits);
        }
        self.reply(conn, xid, zxid, err);
        self.answered(conn, op, xid, zxid, true, self.now_us);
        Taken::Yes
    }

    /// Appends a reply without a body.
    pub(in crate::clients) fn reply(
        &mut self,
        conn: &mut Conn,
        xid: i32,
        zxid: Zxid,
        err: ErrorCode,
    ) {
        let bytes = Frame::reply(conn.out.buffer(), xid, zxid, err).end();
        self.sent(conn, bytes);
    }

    /// Counts a reply that this thread produced.
    pub(in crate::clients) fn sent(&mut self, conn: &mut Conn, frame_bytes: usize) {
        self.local_stats.response(frame_bytes - 4);
        conn.stats.sent += 1;
    }
}

/// Refuses a client's deleteContainer. Only container cleanup may issue it, because it checks no
/// ACL. As in Java, there is no reply.
fn refuse_delete_container(conn: &mut Conn) -> Taken {
    tracing::warn!(
        "Received deleteContainer opcode from client session {}, rejecting. The connection from \
         {} is closed; clients remove a container with delete",
        conn.session_text(),
        net::java_address(conn.address)
    );
    conn.lifecycle.close_after_flush();
    Taken::Yes
}

/// The watch tables, locked when a read asks for them.
struct SharedWatches<'a>(&'a Shared);

impl WatchAccess for SharedWatches<'_> {
    type Guard<'g>
        = MutexGuard<'g, Watches>
    where
        Self: 'g;

    fn watches(&mut self) -> MutexGuard<'_, Watches> {
        let mut watches = self.0.watches();
        self.0.memory.update_watches(&mut watches);
        watches
    }
}

pub(in crate::clients) fn spliced_bytes(splices: &[Splice]) -> usize {
    splices.iter().map(|splice| splice.shared.bytes().len()).sum()
}

/// Counts the frames of a response, catch-up events included; returns their number. A response with
/// `spliced` bytes has one frame.
pub(in crate::clients) fn count_responses(
    mut frames: &[u8],
    spliced: usize,
    local_stats: &mut LocalStats,
) -> u64 {
    if spliced > 0 {
        local_stats.response(frames.len() - 4 + spliced);
        return 1;
    }
    let mut count = 0;
    while let Ok(FrameHead::Whole(frame)) = next_frame(frames, usize::MAX) {
        local_stats.response(frame.len());
        frames = &frames[4 + frame.len()..];
        count += 1;
    }
    count
}
