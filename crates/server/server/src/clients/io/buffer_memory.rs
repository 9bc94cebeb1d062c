//! Counts the memory of connections, and closes those that hold the most when it is used up.

use std::cmp::Reverse;

use peer::ConnId;
use tracing::warn;

use super::thread::IoThread;
use crate::clients::connection::state::Conn;
use crate::memory::ConnectionMemory;
use crate::observe::events::EventType;
use crate::observe::metrics::Counter;
use crate::shared::Shared;

/// Estimates for an idle connection, and for its TLS state.
const CONNECTION_BYTES: usize = 1024;
const TLS_BYTES: usize = 10 << 10;
/// A connection that holds less is never closed for its memory.
const CLOSED_MIN_BYTES: usize = 32 << 10;
/// Shared output counts as a connection's own when it has sent nothing for this long: by then the
/// tree may have dropped it.
const STALLED_MS: i64 = 1000;
/// The least time between two searches while the memory is used up.
const SEARCH_INTERVAL_MS: i64 = 10;

/// The part of one connection in its thread's [`BufferMemory`].
#[derive(Debug, Default)]
pub(in crate::clients) struct CountedMemory {
    counted: ConnectionMemory,
    /// The requests that were read ahead while the connection is delayed.
    backlog_bytes: usize,
}

/// What the connections of one I/O thread hold.
#[derive(Debug, Default)]
pub(in crate::clients) struct BufferMemory {
    held: ConnectionMemory,
    published: ConnectionMemory,
    /// When to look for stalled connections; `None` while no socket is full.
    pub(super) check_ms: Option<i64>,
    searched_ms: i64,
}

impl BufferMemory {
    /// Counts a connection anew. Call it whenever the connection's buffers may have changed.
    pub(in crate::clients) fn update(&mut self, conn: &mut Conn) {
        let fixed = CONNECTION_BYTES + conn.tls.as_ref().map_or(0, |_| TLS_BYTES);
        let now = ConnectionMemory {
            connections: fixed + conn.inbound.capacity() + conn.memory.backlog_bytes,
            unsent: conn.out.memory_bytes(),
        };
        self.release(conn);
        self.held.connections += now.connections;
        self.held.unsent += now.unsent;
        conn.memory.counted = now;
    }

    /// Updates a connection that has `bytes` of delayed requests outside its buffers.
    pub(in crate::clients) fn update_with_backlog(&mut self, conn: &mut Conn, bytes: usize) {
        conn.memory.backlog_bytes = bytes;
        self.update(conn);
    }

    pub(super) fn release(&mut self, conn: &Conn) {
        self.held.connections -= conn.memory.counted.connections;
        self.held.unsent -= conn.memory.counted.unsent;
    }

    /// Schedules a search for stalled connections, because a socket is full.
    pub(super) fn blocked(&mut self, now_ms: i64) {
        self.check_ms.get_or_insert(now_ms + STALLED_MS);
    }
}

impl IoThread<'_> {
    /// Publishes the thread's memory at the end of a round, and closes connections if it is used
    /// up.
    pub(super) fn enforce_memory_limit(&mut self) {
        let now_ms = self.now_ms();
        let memory = &mut self.memory;
        let has_changed = memory.held != memory.published;
        if has_changed {
            self.shared.memory.update_connections(memory.published, memory.held);
            memory.published = memory.held;
        }
        let is_due = memory.check_ms.is_some_and(|at_ms| at_ms <= now_ms)
            || (has_changed
                && now_ms - memory.searched_ms >= SEARCH_INTERVAL_MS
                && self.shared.memory.buffer_excess(0) > 0);
        if is_due {
            self.close_largest(now_ms);
        }
    }

    pub(super) fn close_for_watches(&mut self, id: ConnId, bytes: usize) {
        let Some(conn) = self.conns.get(&id) else { return self.remove_watches(id) };
        warn!(
            "Closing session {} of {}: its watches hold {bytes} bytes, and oxkeeper.memoryLimit \
             leaves too little for other clients. Check it for a watch leak, or raise the limit",
            conn.session_text(),
            net::java_address(conn.address),
        );
        count_closed(self.shared, conn);
        self.close(id);
    }

    fn close_largest(&mut self, now_ms: i64) {
        let mut stalled_reply_bytes = 0;
        let mut stalled_event_bytes = 0;
        let mut is_any_blocked = false;
        let mut largest: Vec<(usize, ConnId)> = Vec::new();
        for conn in self.conns.values() {
            is_any_blocked |= conn.readiness.is_blocked();
            let is_stalled =
                conn.readiness.is_blocked() && conn.activity.since_sent_ms(now_ms) >= STALLED_MS;
            let shared = if is_stalled { conn.out.shared_bytes() } else { 0 };
            let unsent = if conn.readiness.is_blocked() || conn.pacing.is_paused() {
                conn.memory.counted.unsent
            } else {
                0
            };
            let events = if is_stalled { conn.out.event_bytes() } else { 0 };
            stalled_reply_bytes += shared - events;
            stalled_event_bytes += events;
            let bytes = conn.inbound.capacity() + unsent + shared;
            if bytes >= CLOSED_MIN_BYTES {
                largest.push((bytes, conn.id));
            }
        }
        self.memory.searched_ms = now_ms;
        self.memory.check_ms = is_any_blocked.then_some(now_ms + STALLED_MS);
        // An event is in memory once, however many watchers have yet to read it.
        let stalled_bytes =
            stalled_reply_bytes + stalled_event_bytes.min(self.shared.memory.events());
        // The other I/O threads close their share.
        let threads = self.clients.inboxes.len();
        let mut excess = self.shared.memory.buffer_excess(stalled_bytes).div_ceil(threads);
        largest.sort_unstable_by_key(|(bytes, _)| Reverse(*bytes));
        for (bytes, id) in largest {
            let Some(conn) = self.conns.get(&id).filter(|_| excess > 0) else { break };
            warn!(
                "Closing session {} of {}: oxkeeper.memoryLimit is reached, and the connection \
                 holds {bytes} bytes of unread replies or of an incomplete request",
                conn.session_text(),
                net::java_address(conn.address),
            );
            count_closed(self.shared, conn);
            excess = excess.saturating_sub(bytes);
            self.close(id);
        }
        self.shared.memory.update_connections(self.memory.published, self.memory.held);
        self.memory.published = self.memory.held;
    }
}

/// Counts a connection that is closed for lack of memory.
pub(super) fn count_closed(shared: &Shared, conn: &Conn) {
    shared.metrics.count(Counter::MemoryClosedConnections, 1);
    let message =
        format!("oxkeeper.memoryLimit is reached: closed a connection from {}", conn.ip());
    shared.events.count(EventType::Limit, "memory", message);
}
