//! Holds a connection's next request back, and keeps its session alive meanwhile.
//!
//! Client libraries need different things, and get all of them:
//!
//! - kazoo gives up unless a ping is answered in time, whatever else arrives, and when its socket
//!   stays full. So the server reads ahead into a [`Backlog`] and answers pings out of order.
//! - The C client does not ping while it waits for a reply, and Java's does not while it sends. Both
//!   give up after two thirds of the session timeout in silence. So the server sends a ping reply
//!   of its own accord, and counts the waiting request as a sign of life.
//!
//! Invariant: while a connection is delayed, only this module reads its socket, and `inbound` has
//! whole frames only.

use std::collections::BTreeSet;

use foldhash::fast::RandomState;
use hashbrown::HashMap;
use peer::ConnId;
use proto::{ErrorCode, xid};
use tracing::debug;

use super::backlog::Backlog;
use super::handler::{RequestHandler, Taken};
use crate::clients::connection::state::Conn;
use crate::clients::io::inbound::{Received, receive};
use crate::clients::io::thread::IoThread;

/// How far one connection is read ahead. Beyond that, TCP holds the client back.
const CONN_BACKLOG_MAX_BYTES: usize = 16 << 20;
/// How far all connections of a server together are read ahead.
const SERVER_BACKLOG_MAX_BYTES: usize = 32 << 20;
/// A delayed session is kept alive this many times per session timeout.
const TICKS_PER_TIMEOUT: i64 = 8;
/// The limit of [`Delay::turn_frames`].
const TURN_FRAMES_MAX: usize = 256;

/// What a request waits for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::clients) enum Wait {
    /// A time on the monotonic clock, in microseconds.
    Until(i64),
    /// The replies to all earlier requests of its connection.
    Replies,
}

/// A connection from its first delayed request until its backlog is empty.
#[derive(Debug, Default)]
pub(in crate::clients) struct Delay {
    wait: Option<Wait>,
    /// The requests that were read ahead; `None` while `inbound` still has all that was received.
    backlog: Option<Backlog>,
    /// The frames of the next turn. It starts at one after a wait and then doubles, so that
    /// connections that wake together share what their tenant has saved up.
    turn_frames: usize,
    /// The client pings while it waits, so its silence means that it is gone.
    pings_while_waiting: bool,
    tick_us: i64,
    /// The entry in [`Delays::timers`].
    timer_us: i64,
}

/// The delayed connections of an I/O thread.
#[derive(Debug, Default)]
pub(in crate::clients) struct Delays {
    by_conn: HashMap<ConnId, Delay, RandomState>,
    timers: BTreeSet<(i64, ConnId)>,
    backlog_bytes: usize,
}

impl Delays {
    pub(in crate::clients) fn take(&mut self, id: ConnId) -> Option<Delay> {
        let delay = self.by_conn.remove(&id)?;
        self.timers.remove(&(delay.timer_us, id));
        self.backlog_bytes -= delay.backlog_bytes();
        Some(delay)
    }

    pub(in crate::clients) fn take_due(&mut self, now_us: i64) -> Option<ConnId> {
        self.timers.first().filter(|(at_us, _)| *at_us <= now_us)?;
        self.timers.pop_first().map(|(_, id)| id)
    }

    /// Lets every waiting request be checked again. Returns their connections.
    pub(in crate::clients) fn end_waits(&mut self) -> Vec<ConnId> {
        self.by_conn.values_mut().for_each(|delay| delay.wait = None);
        self.by_conn.keys().copied().collect()
    }

    pub(in crate::clients) fn next_ms(&self) -> Option<i64> {
        self.timers.first().map(|(at_us, _)| at_us / 1000)
    }

    fn put(&mut self, id: ConnId, mut delay: Delay) {
        delay.timer_us = match delay.wait {
            Some(Wait::Until(at_us)) => at_us.min(delay.tick_us),
            Some(Wait::Replies) | None => delay.tick_us,
        };
        self.timers.insert((delay.timer_us, id));
        self.backlog_bytes += delay.backlog_bytes();
        self.by_conn.insert(id, delay);
    }
}

impl Delay {
    fn backlog_bytes(&self) -> usize {
        self.backlog.as_ref().map_or(0, Backlog::bytes)
    }

    fn is_waiting(&self, conn: &Conn, now_us: i64) -> bool {
        match self.wait {
            Some(Wait::Until(at_us)) => now_us < at_us,
            Some(Wait::Replies) => conn.fence.with_core() > 0,
            None => false,
        }
    }
}

impl RequestHandler<'_> {
    /// Holds the connection's next request back, at most until that time.
    pub(in crate::clients) fn delay_until(&mut self, conn: &Conn, at_us: i64) -> Taken {
        self.delay(conn, Wait::Until(at_us))
    }

    /// Holds the connection's next request back. It is offered again after `wait`.
    pub(in crate::clients) fn delay(&mut self, conn: &Conn, wait: Wait) -> Taken {
        let delay = self.delays.take(conn.id).unwrap_or_default();
        self.delays.put(conn.id, Delay { wait: Some(wait), turn_frames: 1, ..delay });
        Taken::Held
    }

    /// Adds received bytes to the backlog, and answers the pings among them.
    fn queue_behind(&mut self, conn: &mut Conn, delay: &mut Delay, bytes: &[u8], arrived_us: i64) {
        let backlog = delay.backlog.get_or_insert_default();
        let pings = backlog.push(bytes, self.shared.limits.max_buffer_bytes, arrived_us);
        delay.pings_while_waiting |= pings > 0;
        conn.stats.received += pings as u64;
        self.local_stats.totals.packets_received += pings as u64;
        (0..pings).for_each(|_| self.send_ping_reply(conn));
    }

    /// Sends a ping reply. It repeats the last zxid, because the client has not seen the replies to
    /// anything later.
    fn send_ping_reply(&mut self, conn: &mut Conn) {
        self.reply(conn, xid::PING, conn.stats.last_zxid, ErrorCode::Ok);
    }

    /// Whether the backlog has room for more. `delay` must be out of the thread's list, or it
    /// counts twice.
    fn may_read_ahead(&self, conn: &Conn, delay: &Delay) -> bool {
        let bytes = delay.backlog_bytes();
        let threads = usize::from(self.clients.io_threads());
        let server_bytes = (bytes + self.delays.backlog_bytes) * threads;
        bytes < CONN_BACKLOG_MAX_BYTES
            && server_bytes < SERVER_BACKLOG_MAX_BYTES
            // Backlogs leave as much room as they take, so that no connection is closed for them.
            && self.shared.memory.buffer_excess(server_bytes) == 0
            && delay.backlog.as_ref().is_none_or(Backlog::accepts_more)
            && !conn.lifecycle.is_closing()
            && !conn.is_slow_reader()
    }

    fn keep_alive(&mut self, conn: &mut Conn, delay: &mut Delay) {
        let now_ms = self.now_us / 1000;
        let timeout_ms = i64::from(conn.activity.timeout_ms());
        delay.tick_us = self.now_us + (timeout_ms * 1000 / TICKS_PER_TIMEOUT).max(1000);
        if conn.lifecycle.is_closing() || conn.is_slow_reader() {
            return;
        }
        let may_hide_pings = conn.readiness.is_readable() && !self.may_read_ahead(conn, delay);
        if may_hide_pings || !delay.pings_while_waiting {
            conn.activity.touch_session(now_ms);
        }
        // A client that is logging in takes any reply for that of its login.
        let is_logging_in = conn.logins.is_logging_in();
        if !is_logging_in
            && (may_hide_pings || conn.activity.since_sent_ms(now_ms) >= timeout_ms / 3)
        {
            self.send_ping_reply(conn);
        }
    }
}

impl IoThread<'_> {
    /// Reschedules the delayed connections whose timers are due.
    pub(in crate::clients) fn resume_delayed(&mut self) {
        while let Some(id) = self.handler.delays.take_due(self.handler.now_us) {
            self.reschedule(id);
        }
    }

    /// Serves a delayed connection. False if the ordinary path may go on with `inbound`.
    #[inline]
    pub(in crate::clients) fn is_delayed(&mut self, id: ConnId) -> bool {
        !self.handler.delays.by_conn.is_empty() && self.serve_delayed(id)
    }

    fn serve_delayed(&mut self, id: ConnId) -> bool {
        let Some(mut delay) = self.handler.delays.take(id) else { return false };
        self.read_ahead(id, &mut delay);
        let (Some(conn), handler) = (self.conns.get_mut(&id), &mut self.handler) else {
            return true;
        };
        if delay.tick_us <= handler.now_us {
            handler.keep_alive(conn, &mut delay);
        }
        if !delay.is_waiting(conn, handler.now_us) {
            delay.wait = None;
        }
        let may_proceed = delay.wait.is_none() && handler.may_read(conn);
        if let Some(backlog) = &mut delay.backlog
            && may_proceed
            && conn.inbound.is_empty()
        {
            let arrived_us = conn.inbound.refill(|bytes| backlog.take(delay.turn_frames, bytes));
            conn.timing.taken_from_backlog(arrived_us.unwrap_or(handler.now_us));
            delay.turn_frames = (delay.turn_frames * 2).min(TURN_FRAMES_MAX);
        }
        let has_work =
            may_proceed || (conn.readiness.is_readable() && handler.may_read_ahead(conn, &delay));
        // Whatever frees the connection, such as a reply, then reschedules it.
        conn.inbound.hold();
        if may_proceed && conn.inbound.is_empty() {
            let tail = delay.backlog.map(Backlog::into_tail).unwrap_or_default();
            conn.inbound.refill(|bytes| *bytes = tail);
            self.memory.update_with_backlog(conn, 0);
        } else {
            self.memory.update_with_backlog(conn, delay.backlog_bytes());
            handler.delays.put(id, delay);
        }
        if !conn.out.is_empty() {
            self.mark_dirty(id);
        }
        if has_work {
            self.reschedule(id);
        }
        !may_proceed
    }

    /// Reads once. It may close the connection.
    fn read_ahead(&mut self, id: ConnId, delay: &mut Delay) {
        let Some(conn) = self.conns.get_mut(&id) else { return };
        if delay.backlog.is_none() {
            let received = conn.inbound.take();
            let arrived_us = conn.timing.arrived_us();
            self.handler.queue_behind(conn, delay, &received, arrived_us);
        }
        if !conn.readiness.is_readable() || !self.handler.may_read_ahead(conn, delay) {
            return;
        }
        let mut scratch = std::mem::take(&mut self.scratch);
        let received = match conn.tls {
            None => receive(conn, &mut scratch),
            Some(_) => self.receive_secure(id, &mut scratch),
        };
        match (received, self.conns.get_mut(&id)) {
            (Received::Bytes(count), Some(conn)) => {
                conn.activity.touch_session(self.handler.now_us / 1000);
                let arrived_us = conn.timing.take_readable_us(self.handler.now_us);
                self.handler.queue_behind(conn, delay, &scratch[..count], arrived_us);
            }
            (Received::End | Received::Failed(_), Some(conn)) => {
                debug!("Session {} disconnected with delayed requests", conn.session_text());
                self.close(id);
            }
            (Received::Nothing, _) | (_, None) => {}
        }
        self.scratch = scratch;
    }
}
