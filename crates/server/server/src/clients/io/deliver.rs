//! Delivers the core's replies and watch events to connections.

use std::sync::atomic::Ordering::Relaxed;

use peer::{CloseReason, ConnId, EventCursor, Input, IoBatch, IoItem, Splice};
use proto::{ErrorCode, OpCode, ReplyHeader, SessionId, Zxid};
use tracing::{debug, info, warn};

use super::thread::IoThread;
use super::unanswered::StaleReply;
use crate::clients::connection::close_cause::CloseCause;
use crate::clients::requests::handler::{count_responses, spliced_bytes};
use crate::limits::is_read;
use crate::observe::metrics::{CoreRound, Counter};

/// Up to this size a connection's events are copied at once, so that it keeps no batch in memory.
const COPIED_EVENTS_MAX_BYTES: usize = 512;

impl IoThread<'_> {
    /// Delivers a batch from the core, in order.
    pub(super) fn deliver(&mut self, batch: IoBatch, round: CoreRound) {
        // Events are judged by the present users, whose announcement may be behind this batch.
        self.follow_users();
        let mut rest = &batch.bytes[..];
        let mut frame = |len: usize| {
            let (frame, behind) = rest.split_at(len);
            rest = behind;
            frame
        };
        let mut answered = 0;
        for item in batch.items {
            match item {
                IoItem::Reply {
                    conn,
                    len,
                    splices,
                    effects,
                    op,
                    xid,
                    zxid,
                    received_us,
                    close,
                } => {
                    let reply = Reply { op, xid, zxid, received_us, round, close, effects };
                    answered += i64::from(self.reply(conn, frame(len), splices, &reply));
                }
                IoItem::FollowEarlierRequests { conn } => {
                    if let Some(conn) = self.conns.get_mut(&conn) {
                        conn.fence.follow_earlier_requests();
                    }
                }
                IoItem::Session { conn, len, session, timeout_ms, received_us } => {
                    self.session(conn, frame(len), session, timeout_ms, received_us, round);
                }
                IoItem::Events { conn, events } => self.events(conn, events),
                IoItem::Close { conn, reason } => self.close_by_core(conn, reason),
                IoItem::ReportActivity { conn } => self.report(conn),
                IoItem::ReportActive => self.report_active(),
                IoItem::Pause(is_paused) => self.set_paused(is_paused),
                IoItem::ReadBarrier { number, is_confirmed } => {
                    self.barrier_ended(number, is_confirmed)
                }
            }
        }
        self.shared.stats.in_process.fetch_sub(answered, Relaxed);
    }

    /// Delivers a reply. Returns whether the request still counted as outstanding.
    fn reply(&mut self, id: ConnId, frame: &[u8], splices: Vec<Splice>, reply: &Reply) -> bool {
        if let Some(audit) = &mut self.handler.audit {
            audit.answered(id, reply.op, frame, reply.effects.as_deref(), self.shared.limits);
        }
        let Some(conn) = self.conns.get_mut(&id) else { return self.drop_stale_reply(id) };
        conn.fence.answered();
        self.handler.limits.answered(&mut conn.in_flight, reply.op);
        let spliced = spliced_bytes(&splices);
        self.handler.account_reply(conn, reply.xid, frame.len() + spliced);
        if let Some(effects) = &reply.effects {
            self.handler.note_effects(conn, effects);
        }
        conn.stats.sent += count_responses(frame, spliced, &mut self.handler.local_stats);
        conn.out.push_reply(frame, splices);
        self.handler.time_reply(conn, reply.zxid, reply.round);
        self.handler.record_change(conn, reply.op, frame);
        let err = header_error(frame);
        let is_error = err != ErrorCode::Ok.code();
        let is_lost = is_error && self.handler.has_lost_watches(reply.op, err);
        self.handler.answered(conn, reply.op, reply.xid, reply.zxid, is_error, reply.received_us);
        if is_read(reply.op) {
            self.handler.local_stats.member_reads.waited(conn.stats.last_latency_ms);
        }
        if is_lost {
            self.close_for(id, &CloseCause::WatchMemory);
            return true;
        }
        if reply.close {
            conn.lifecycle.close_after_flush();
        }
        let has_pending_input = conn.has_pending_input();
        self.mark_dirty(id);
        if has_pending_input {
            self.reschedule(id);
        }
        true
    }

    /// Drops a reply for a closed connection. Its requests may have set watches since the close.
    fn drop_stale_reply(&mut self, id: ConnId) -> bool {
        let reply = self.unanswered.replied(id);
        if reply == StaleReply::Unexpected {
            return false;
        }
        self.shared.metrics.count(Counter::StaleReplies, 1);
        if reply == StaleReply::Last {
            self.remove_watches(id);
        }
        true
    }

    fn session(
        &mut self,
        id: ConnId,
        frame: &[u8],
        session: Option<SessionId>,
        timeout_ms: i32,
        received_us: i64,
        round: CoreRound,
    ) {
        let Some(conn) = self.conns.get_mut(&id) else {
            // The core may have given it the session only after it had learned of the close.
            return self.core.post(Input::Closed { conn: id, last_seen_ms: received_us / 1000 });
        };
        conn.out.buffer().extend_from_slice(frame);
        conn.stats.sent += 1;
        self.handler.local_stats.totals.packets_sent += 1;
        let zxid = self.shared.metrics.pipeline.applied();
        self.handler.time_reply(conn, zxid, round);
        let address = net::java_address(conn.address);
        match session {
            Some(session) => {
                debug!(
                    "Established session {session} with negotiated timeout {timeout_ms} for \
                     client {address}"
                );
                conn.activity.negotiated(timeout_ms);
                let is_created = conn.lifecycle.establish(session);
                let is_client = !conn.identities.is_http_caller();
                conn.session_count = is_client.then(|| self.clients.session_count.clone());
                if is_created {
                    let op = OpCode::CreateSession;
                    self.handler.answered(conn, op, 0, zxid, false, received_us);
                }
            }
            None => {
                info!("Invalid session for client {address}, probably expired");
                conn.lifecycle.close_after_flush();
            }
        }
        let has_pending_input = conn.has_pending_input();
        self.mark_dirty(id);
        if has_pending_input {
            self.reschedule(id);
        }
    }

    fn events(&mut self, id: ConnId, mut events: EventCursor) {
        let Some(conn) = self.conns.get_mut(&id) else { return };
        let bytes = events.bytes();
        if bytes <= COPIED_EVENTS_MAX_BYTES && !conn.logins.is_unverified() {
            events.take(usize::MAX, (&self.shared.rules, conn.identities.ids()), |frame| {
                conn.out.buffer().extend_from_slice(frame);
                conn.pacing.event_copied(frame.len());
                conn.stats.sent += 1;
                self.handler.local_stats.event(frame.len());
            });
            if events.has_withheld() {
                self.handler.event_withheld(conn);
            }
        } else {
            if !conn.readiness.is_blocked() {
                conn.pacing.keep_up_with(bytes, &conn.out);
            }
            conn.out.push_events(events, conn.identities.ids().clone());
        }
        self.memory.update(conn);
        if conn.has_event_backlog() && self.shared.memory.is_output_above_share() {
            warn!(
                "Closing session {}: {} does not read its watch events, {} bytes are queued, and \
                 oxkeeper.memoryLimit leaves no room for more",
                conn.session_text(),
                net::java_address(conn.address),
                conn.out.owned_bytes() + conn.out.shared_bytes()
            );
            super::buffer_memory::count_closed(self.shared, conn);
            self.close(id);
        } else if conn.pacing.is_behind() {
            self.mark_dirty(id);
        } else {
            self.send_in_background(id);
        }
    }

    fn close_by_core(&mut self, id: ConnId, reason: CloseReason) {
        let Some(conn) = self.conns.get_mut(&id) else { return };
        let address = net::java_address(conn.address);
        let session = conn.session_text();
        match reason {
            CloseReason::ClientAhead => info!(
                "Refusing session request for client {address} as it has seen a later zxid than \
                 ours, client must try another server"
            ),
            // A client that noticed the close would reconnect, and take the session back.
            CloseReason::Moved if conn.fence.with_core() == 0 && !conn.has_pending_input() => {
                conn.lifecycle.session_moved();
                self.handler.release_limits(conn);
                return self.remove_watches(id);
            }
            CloseReason::Reconnected | CloseReason::Moved => {
                debug!("Session {session} reconnected; closing its old connection from {address}");
            }
            CloseReason::TooManyReconnects => debug!(
                "Closing the connection from {address}: earlier reconnects of its session still \
                 wait for the leader"
            ),
            CloseReason::Expired => info!("Expiring session {session} of {address}"),
            CloseReason::OutOfMemory => {
                super::buffer_memory::count_closed(self.shared, conn);
                if self.shared.memory.refusal_log.should_log("session", conn.address.ip()) {
                    warn!("Refusing a new session for {address}: oxkeeper.memoryLimit is reached");
                }
            }
            CloseReason::NotServing => {
                debug!("Closing the connection from {address}: there is no leader")
            }
        }
        self.close(id);
    }

    fn report(&mut self, id: ConnId) {
        if let Some(conn) = self.conns.get(&id) {
            self.core
                .post(Input::Activity { conn: id, last_seen_ms: conn.activity.last_seen_ms() });
        }
    }

    /// Reports the connections that have received data since the last report.
    fn report_active(&mut self) {
        let now_ms = self.now_ms();
        let since_ms = std::mem::replace(&mut self.reported_ms, now_ms);
        let active = self.conns.values().filter(|conn| conn.activity.last_seen_ms() >= since_ms);
        let conns: Vec<ConnId> = active.map(|conn| conn.id).collect();
        if !conns.is_empty() {
            self.core.post(Input::Active { conns });
        }
    }
}

/// The metadata of a reply frame.
struct Reply {
    op: OpCode,
    xid: i32,
    zxid: Zxid,
    received_us: i64,
    round: CoreRound,
    close: bool,
    effects: Option<Box<peer::Effects>>,
}

/// The error in the first frame's header. A reply that is preceded by events has none.
fn header_error(frame: &[u8]) -> i32 {
    let err = frame.get(ReplyHeader::LEN..).and_then(<[u8]>::first_chunk);
    err.map_or(0, |err| i32::from_be_bytes(*err))
}
