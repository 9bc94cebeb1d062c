//! Writes to client sockets and closes them.

use std::net::Shutdown;

use net::Flushed;
use peer::{ConnId, Input};
use tracing::debug;

use super::send_buffer::LimitedWriter;
use super::thread::IoThread;
use crate::clients::connection::pacing::TURN_BYTES;
use crate::clients::connection::state::Conn;

/// Java sends long answers in pieces of this size, and counts each as a packet.
const WORD_CHUNK_BYTES: usize = 8192;

/// The write path, and closing connections.
impl IoThread<'_> {
    pub(in crate::clients) fn mark_dirty(&mut self, id: ConnId) {
        if let Some(conn) = self.conns.get_mut(&id)
            && conn.schedule.queue_flush()
        {
            self.dirty.push(id);
        }
    }

    pub(super) fn flush_all(&mut self) {
        let count = self.dirty.len();
        for at in 0..count {
            let id = self.dirty[at];
            if let Some(conn) = self.conns.get_mut(&id) {
                conn.schedule.flush_dequeued();
                self.flush(id);
            }
            self.poll_quorum_if_overdue();
        }
        self.dirty.drain(..count);
    }

    /// Schedules output that may wait for other connections.
    pub(super) fn send_in_background(&mut self, id: ConnId) {
        if let Some(conn) = self.conns.get_mut(&id)
            && !conn.readiness.is_blocked()
            && conn.schedule.queue_background_send()
        {
            self.background.sending.push_back(id);
        }
    }

    pub(super) fn flush_queued(&mut self, id: ConnId) {
        if let Some(conn) = self.conns.get_mut(&id) {
            conn.schedule.background_send_dequeued();
            self.flush(id);
            self.poll_quorum_if_overdue();
        }
    }

    /// Withholds the output of clients, or sends what was withheld.
    pub(super) fn set_paused(&mut self, is_paused: bool) {
        self.is_paused = is_paused;
        if !is_paused {
            let paused =
                self.conns.values().filter(|conn| conn.pacing.is_paused()).map(|conn| conn.id);
            paused.collect::<Vec<_>>().into_iter().for_each(|id| self.mark_dirty(id));
        }
    }

    /// Sends for one turn.
    fn flush(&mut self, id: ConnId) {
        let now_ms = self.now_ms();
        let Some(conn) = self.conns.get_mut(&id) else { return };
        if conn.pacing.is_paused() {
            conn.timing.resumed(self.handler.now_us);
        }
        conn.pacing.set_paused(self.is_paused && conn.lifecycle.is_known_to_core());
        // Which events it may see depends on the password that is being checked.
        let awaits_password = conn.logins.is_unverified() && conn.out.has_queue();
        if conn.readiness.is_blocked() || conn.pacing.is_paused() || awaits_password {
            return self.memory.update(conn);
        }
        let was_slow = conn.is_slow_reader();
        let turn_bytes = conn.pacing.begin_turn();
        // A refill may end with a frame that goes a little beyond the turn.
        let limit = turn_bytes + TURN_BYTES / 8;
        let mut socket = LimitedWriter { socket: &conn.socket, left: limit };
        let direct = match &mut conn.tls {
            None => conn.out.write_shared(turn_bytes, &mut socket),
            Some(tls) => tls.write_shared(&mut conn.out, turn_bytes, &mut socket),
        };
        let mut has_withheld = false;
        let flushed = direct.unwrap_or_else(|| {
            has_withheld = conn.out.refill(turn_bytes, &self.shared.rules, |bytes| {
                conn.stats.sent += 1;
                self.handler.local_stats.event(bytes);
            });
            match &mut conn.tls {
                None => conn.out.ready.flush(&mut socket),
                Some(tls) => tls.flush(&mut conn.out.ready, &mut socket),
            }
        });
        let left = socket.left;
        if has_withheld {
            self.handler.event_withheld(conn);
        }
        if left < limit {
            conn.activity.sent(now_ms);
            self.handler.account_sent(conn, limit - left);
            self.handler.time_sent(conn, limit - left);
        }
        conn.pacing.end_turn(conn.out.owned_bytes());
        self.memory.update(conn);
        let resumes = was_slow && !conn.is_slow_reader();
        if resumes {
            conn.timing.held_by_replies(conn.readiness.is_readable());
        }
        match flushed {
            Ok(Flushed::All) if !conn.out.has_queue() => {
                if conn.is_drained() {
                    self.close_drained(id);
                } else if conn.lifecycle.is_closing() {
                    self.close(id);
                }
            }
            Ok(Flushed::Blocked) if left > 0 => {
                conn.readiness.write_would_block();
                self.memory.blocked(now_ms);
            }
            Ok(_) => self.send_in_background(id),
            Err(error) => {
                debug!("Cannot send to {}: {error}", net::java_address(conn.address));
                self.close(id);
            }
        }
        if resumes {
            self.reschedule(id);
        }
    }

    /// Closes a connection at once.
    pub(in crate::clients) fn close(&mut self, id: ConnId) {
        let Some(conn) = self.release(id) else { return };
        // Fails only if the client has already disconnected.
        let _ = conn.socket.shutdown(Shutdown::Both);
    }

    /// Ends a connection and releases its watches and limits. The caller closes its socket.
    pub(in crate::clients) fn release(&mut self, id: ConnId) -> Option<Box<Conn>> {
        let mut conn = self.conns.remove(&id)?;
        self.close_secure(&mut conn);
        self.end_drain(&conn);
        self.clients.connections.leave(conn.ip());
        self.memory.release(&conn);
        self.handler.delays.take(id);
        self.handler.record_unanswered_change(&mut conn);
        self.handler.account_closed(&mut conn);
        self.handler.time_closed(&mut conn);
        self.handler.limits.closed(&conn.in_flight);
        if conn.lifecycle.is_known_to_core() {
            self.remove_watches(id);
            self.unanswered.closed(id, conn.fence.with_core());
            // The connection's requests must reach the core before its close.
            self.post_requests();
            let last_seen_ms = conn.activity.last_seen_ms();
            self.core.post(Input::Closed { conn: id, last_seen_ms });
        }
        debug!(
            "Closed socket connection for client {} with session {}",
            net::java_address(conn.address),
            conn.session_text()
        );
        Some(conn)
    }

    /// Sends the answer to a four-letter word, then closes the connection.
    pub(super) fn word_answer(&mut self, id: ConnId, answer: &[u8]) {
        let Some(conn) = self.conns.get_mut(&id) else { return };
        conn.out.buffer().extend_from_slice(answer);
        conn.lifecycle.close_after_flush();
        let chunks = answer.len().div_ceil(WORD_CHUNK_BYTES) as u64;
        conn.stats.sent += chunks;
        self.handler.local_stats.totals.packets_sent += chunks;
        self.mark_dirty(id);
    }
}
