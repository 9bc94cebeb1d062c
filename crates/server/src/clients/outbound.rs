//! Writes to client sockets and closes them.

use std::net::Shutdown;

use net::Flushed;
use peer::{ConnId, Input};
use tracing::debug;

use super::conn::{OUT_PAUSE_BYTES, Phase};
use super::thread::IoThread;

/// Java sends long answers in pieces of this size, and counts each as a packet.
const WORD_CHUNK_BYTES: usize = 8192;

/// The write path, and closing connections.
impl IoThread<'_> {
    pub(super) fn mark_dirty(&mut self, id: ConnId) {
        if let Some(conn) = self.conns.get_mut(&id)
            && !conn.is_dirty
        {
            conn.is_dirty = true;
            self.dirty.push(id);
        }
    }

    pub(super) fn flush_all(&mut self) {
        let count = self.dirty.len();
        for at in 0..count {
            self.flush(self.dirty[at]);
            self.poll_quorum_if_overdue();
        }
        self.dirty.drain(..count);
    }

    fn flush(&mut self, id: ConnId) {
        let now_ms = self.now_ms();
        let Some(conn) = self.conns.get_mut(&id) else { return };
        conn.is_dirty = false;
        if conn.is_blocked {
            return;
        }
        let was_paused = conn.out.len() > OUT_PAUSE_BYTES;
        let flushed = match &mut conn.tls {
            None => conn.out.flush(&conn.socket),
            Some(tls) => tls.flush(&mut conn.out, &conn.socket),
        };
        match flushed {
            Ok(Flushed::All) if conn.is_closing => self.close(id),
            Ok(Flushed::All) => {
                conn.last_io_ms = now_ms;
                conn.unsent_event_bytes = 0;
                if was_paused {
                    self.reschedule(id);
                }
            }
            Ok(Flushed::Blocked) => {
                conn.is_blocked = true;
                if was_paused && conn.out.len() <= OUT_PAUSE_BYTES {
                    self.reschedule(id);
                }
            }
            Err(error) => {
                debug!("Cannot send to {}: {error}", net::java_address(conn.address));
                self.close(id);
            }
        }
    }

    /// Closes a connection and releases its watches and limits.
    pub(super) fn close(&mut self, id: ConnId) {
        let Some(mut conn) = self.conns.remove(&id) else { return };
        self.close_secure(&mut conn);
        // Fails only if the client has already disconnected.
        let _ = conn.socket.shutdown(Shutdown::Both);
        self.clients.connections.leave(conn.ip());
        self.handler.limits.closed(&conn.in_flight);
        if matches!(conn.phase, Phase::Connecting | Phase::Ready) {
            self.shared.watches().remove_watcher(id.watcher());
            if conn.fence.with_core() > 0 {
                self.closed_with_requests.insert(id, conn.fence.with_core());
            }
            // The connection's requests must reach the core before its close.
            self.post_requests();
            let last_seen_ms = conn.last_seen_ms;
            self.core.post(Input::Closed { conn: id, last_seen_ms });
        }
        debug!(
            "Closed socket connection for client {} with session {}",
            net::java_address(conn.address),
            conn.session_text()
        );
    }

    /// Sends the answer to a four-letter word, then closes the connection.
    pub(super) fn word_answer(&mut self, id: ConnId, answer: &[u8]) {
        let Some(conn) = self.conns.get_mut(&id) else { return };
        conn.out.buffer().extend_from_slice(answer);
        conn.is_closing = true;
        let chunks = answer.len().div_ceil(WORD_CHUNK_BYTES) as u64;
        conn.stats.sent += chunks;
        self.handler.local_stats.packets_sent += chunks;
        self.mark_dirty(id);
    }
}
