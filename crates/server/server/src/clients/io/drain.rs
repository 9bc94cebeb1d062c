//! Closes connections in order, for a stop, `shed_connections` and a removed observer.
//!
//! A draining connection takes no further request, and is closed once those that it has taken are
//! answered. So a write without an answer was not applied, unless the drain ran out of time.

use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::net::Shutdown;
use std::sync::mpsc::Sender;

use foldhash::fast::RandomState;
use hashbrown::HashMap;
use mio::net::TcpStream;
use peer::ConnId;
use tracing::warn;

use super::inbound::read;
use super::thread::IoThread;
use crate::clients::connection::state::Conn;

/// How long a drain may take.
const DRAIN_MAX_MS: i64 = 5000;
/// Pings are not read during a drain, so it takes at most the session timeout divided by this. A
/// client pings after a third, and has the last third to find another server.
const TIMEOUT_DIVISOR: i64 = 3;
/// How long after its last answer an idle connection lingers. It is shorter than a drain, so that a
/// client that has vanished does not delay a restart.
const IDLE_LINGER_MS: i64 = 1000;
/// Limits the time for a client that keeps sending to a lingering socket.
const DISCARDED_READS_MAX: usize = 64;

/// The connections of an I/O thread that are being closed in order.
#[derive(Debug, Default)]
pub(super) struct Drains {
    by_conn: HashMap<ConnId, Drain, RandomState>,
    deadlines: BTreeSet<(i64, ConnId)>,
    /// Dropped when the last drain has ended, which wakes the thread that stops the server.
    waiting_stop: Option<Sender<()>>,
}

#[derive(Debug)]
struct Drain {
    deadline_ms: i64,
    stage: Stage,
}

#[derive(Debug)]
enum Stage {
    /// The connection waits for its answers, or sends them.
    Answering { linger_until_ms: i64 },
    /// The socket is closed for writing, and waits for the client's close. A request to a fully
    /// closed socket resets the connection, and the client loses the answers that it has not read.
    Lingering(TcpStream),
}

impl Drains {
    fn insert(&mut self, id: ConnId, drain: Drain) {
        self.deadlines.insert((drain.deadline_ms, id));
        self.by_conn.insert(id, drain);
    }

    fn remove(&mut self, id: ConnId) -> Option<Stage> {
        let drain = self.by_conn.remove(&id)?;
        self.deadlines.remove(&(drain.deadline_ms, id));
        Some(drain.stage)
    }

    pub(super) fn next_ms(&self) -> Option<i64> {
        self.deadlines.first().map(|(at_ms, _)| *at_ms)
    }

    fn first_due(&self, now_ms: i64) -> Option<ConnId> {
        self.deadlines.first().filter(|(at_ms, _)| *at_ms <= now_ms).map(|(_, id)| *id)
    }

    /// Discards what the client has sent to a lingering socket, and closes that after the client.
    pub(super) fn discard_input(&mut self, id: ConnId) {
        let Some(Drain { stage: Stage::Lingering(socket), .. }) = self.by_conn.get(&id) else {
            return;
        };
        let mut discarded = [0; 16 << 10];
        for _ in 0..DISCARDED_READS_MAX {
            match read(socket, &mut discarded) {
                Ok(1..) => {}
                Err(error) if error.kind() == ErrorKind::WouldBlock => return,
                Ok(0) | Err(_) => return drop(self.remove(id)),
            }
        }
    }

    pub(super) fn report_if_done(&mut self) {
        if self.by_conn.is_empty() {
            self.waiting_stop = None;
        }
    }
}

impl IoThread<'_> {
    /// Drains the connections of all clients, and drops `waiting_stop` when they are closed.
    pub(super) fn drain_all(&mut self, waiting_stop: Option<Sender<()>>) {
        let clients = self.conns.values().filter(|conn| conn.lifecycle.is_known_to_core());
        let clients: Vec<ConnId> = clients.map(|conn| conn.id).collect();
        clients.into_iter().for_each(|id| self.drain(id));
        self.drains.waiting_stop = waiting_stop.or(self.drains.waiting_stop.take());
    }

    pub(super) fn drain(&mut self, id: ConnId) {
        let now_ms = self.now_ms();
        let Some(conn) = self.conns.get_mut(&id) else { return };
        if conn.lifecycle.is_draining() {
            return;
        }
        conn.lifecycle.drain();
        let wait_ms = DRAIN_MAX_MS.min(i64::from(conn.activity.timeout_ms()) / TIMEOUT_DIVISOR);
        let is_idle = conn.is_drained() && conn.out.is_empty();
        let linger_ms =
            if is_idle { IDLE_LINGER_MS - conn.activity.since_sent_ms(now_ms) } else { wait_ms };
        let stage = Stage::Answering { linger_until_ms: now_ms + linger_ms };
        self.drains.insert(id, Drain { deadline_ms: now_ms + wait_ms, stage });
        // Nothing is flushed while a leader is awaited, and an idle client need not wait for one.
        if is_idle && self.is_paused { self.close_drained(id) } else { self.mark_dirty(id) }
    }

    /// Closes a connection whose answers are all with the operating system.
    pub(super) fn close_drained(&mut self, id: ConnId) {
        let Some(Stage::Answering { linger_until_ms }) = self.drains.remove(id) else {
            unreachable!("a drained connection has a drain until it is released");
        };
        let Some(conn) = self.release(id) else { return };
        if conn.socket.shutdown(Shutdown::Write).is_ok() {
            let stage = Stage::Lingering(conn.socket);
            self.drains.insert(id, Drain { deadline_ms: linger_until_ms, stage });
            self.drains.discard_input(id);
        }
    }

    /// Closes the connections and the lingering sockets whose time is up.
    pub(super) fn end_overdue_drains(&mut self) {
        while let Some(id) = self.drains.first_due(self.now_ms()) {
            self.close(id);
            self.drains.remove(id);
        }
    }

    /// Ends the drain of a connection that is being closed, whether or not it has its answers.
    pub(super) fn end_drain(&mut self, conn: &Conn) {
        if !conn.lifecycle.is_draining() {
            return;
        }
        self.drains.remove(conn.id);
        if !conn.is_drained() || !conn.out.is_empty() {
            warn!(
                "Closing session {} of {} before it has all its answers: a write without an answer \
                 may have been applied",
                conn.session_text(),
                net::java_address(conn.address)
            );
        }
    }
}
