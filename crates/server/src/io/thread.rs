use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::time::Duration;

use foldhash::fast::RandomState;
use hashbrown::HashMap;
use mio::net::TcpStream;
use mio::{Events, Interest, Poll, Token};
use peer::{ConnId, Input, RequestBatch};
use tracing::{info, warn};

use super::accept::Acceptor;
use super::audit::Audit;
use super::conn::Conn;
use super::expiry::Expiry;
use super::heavy_line::HeavyLine;
use super::inbound::SCRATCH_BYTES;
use super::post::{IoMessage, IoPost};
use super::requests::Lane;
use super::secure::Secure;
use super::servers::Servers;
use super::slow::SlowRequests;
use super::tally::Tally;
use crate::client_tls::Door;
use crate::core_gate::RUN_HERE_MAX;
use crate::manners::Manners;
use crate::metrics::Counter;
use crate::shared::{CoreMessage, Shared};

/// Events taken from the system at once.
const EVENTS: usize = 256;

const WAKE: Token = Token(usize::MAX);
/// Listeners have the numbers below it.
pub(super) const LISTEN: usize = usize::MAX - 1;
const LISTENERS_MAX: usize = 2;

/// The token of the thread's waker.
pub(crate) fn wake_token() -> Token {
    WAKE
}

/// One I/O thread.
pub(crate) struct IoThread<'a> {
    pub(super) number: u16,
    pub(super) shared: &'a Shared,
    pub(super) poll: Poll,
    /// One for each port, on one of the threads.
    pub(super) acceptors: Vec<Acceptor>,
    pub(super) conns: HashMap<ConnId, Box<Conn>, RandomState>,
    /// Connections that are gone while the core still works on requests of theirs, with how many.
    pub(super) leaving: HashMap<ConnId, u32, RandomState>,
    pub(super) lane: Lane<'a>,
    pub(super) expiry: Expiry,
    pub(super) servers: Servers,
    next_conn: u64,
    /// When the core last asked who is active.
    pub(super) reported_ms: i64,
    /// What was just read.
    pub(super) scratch: Vec<u8>,
    /// The same before TLS has opened it.
    pub(super) sealed: Vec<u8>,
    messages: Vec<IoMessage>,
    /// To be written to at the end of the round.
    pub(super) dirty: Vec<ConnId>,
    /// To be looked at in the next round although no event says so.
    pub(super) again: Vec<ConnId>,
    /// Where [`IoThread::pump_again`] begins.
    pub(super) turn: usize,
    is_stopping: bool,
}

impl<'a> IoThread<'a> {
    /// A thread for `poll`, whose waker is in `shared.io[number]`; one of them accepts.
    pub(crate) fn new(
        number: u16,
        shared: &'a Shared,
        poll: Poll,
        listeners: Vec<(std::net::TcpListener, Door)>,
    ) -> io::Result<Self> {
        let mut acceptors = Vec::with_capacity(LISTENERS_MAX);
        for (at, (listener, door)) in listeners.into_iter().enumerate() {
            let mut listener = mio::net::TcpListener::from_std(listener);
            poll.registry().register(&mut listener, Token(LISTEN - at), Interest::READABLE)?;
            acceptors.push(Acceptor::new(listener, door));
        }
        let sessionless_ms = i64::from(shared.config.listeners.sessionless_timeout_ms);
        Ok(IoThread {
            number,
            shared,
            poll,
            acceptors,
            conns: HashMap::default(),
            leaving: HashMap::default(),
            lane: Lane {
                shared,
                to_core: RequestBatch::default(),
                tally: Tally::default(),
                now_us: 0,
                stalled: Vec::new(),
                has_searched: false,
                heavy_line: HeavyLine::new(shared.io.len()),
                audit: shared.config.audit.enabled.then(Audit::default),
                slow: SlowRequests::new(shared),
            },
            expiry: Expiry::new(sessionless_ms),
            servers: Servers::default(),
            next_conn: 0,
            reported_ms: 0,
            scratch: vec![0; SCRATCH_BYTES],
            sealed: Vec::new(),
            messages: Vec::new(),
            dirty: Vec::new(),
            again: Vec::new(),
            turn: 0,
            is_stopping: false,
        })
    }

    /// Runs until it is told to stop.
    ///
    /// # Errors
    /// When the system's readiness queue fails, which leaves nothing to be done here.
    pub(crate) fn run(mut self) -> io::Result<()> {
        let (mut events, mut manners) = (Events::with_capacity(EVENTS), Manners::of_this_thread());
        while !self.is_stopping {
            self.wait(&mut events)?;
            self.lane.now_us = self.shared.clock.monotonic_us();
            self.servers.looked_at(self.lane.now_us);
            self.take_messages();
            for event in &events {
                let half_closed = event.is_read_closed() || event.is_error();
                match event.token() {
                    WAKE => {}
                    token if Servers::owns(token) => self.servers.ready(token, half_closed),
                    Token(id) if id > LISTEN - LISTENERS_MAX => self.accept(LISTEN - id),
                    Token(id) => {
                        self.ready(
                            ConnId(id as u64),
                            event.is_readable() || half_closed,
                            event.is_writable(),
                            half_closed,
                        );
                    }
                }
            }
            self.resume_stalled();
            self.pump_again();
            self.timers();
            self.hand_over_or_run();
            self.take_messages();
            self.flush_all();
            self.call_heavy_writes();
            let (shared, began_us) = (&self.shared, self.lane.now_us);
            manners.worked(self.lane.tally.packets_received as usize, began_us);
            self.lane.tally.hand_in(&shared.stats, &shared.metrics, &shared.clock, began_us);
        }
        self.flush_all();
        Ok(())
    }

    fn wait(&mut self, events: &mut Events) -> io::Result<()> {
        let may_sleep =
            self.post().may_sleep() && self.again.is_empty() && !self.servers.are_readable();
        let patience = if may_sleep { self.patience() } else { Some(Duration::ZERO) };
        let polled = self.poll.poll(events, patience);
        self.post().awake();
        match polled {
            Err(error) if error.kind() != ErrorKind::Interrupted => Err(error),
            _ => Ok(()),
        }
    }

    fn post(&self) -> &'a IoPost {
        &self.shared.io[usize::from(self.number)]
    }

    /// How long there is nothing to do on its own.
    fn patience(&self) -> Option<Duration> {
        let accept = self.acceptors.iter().filter_map(Acceptor::retry_ms).min();
        let stall_ms = i64::from(self.shared.config.request_throttle.stall_time_ms);
        let stall = (!self.lane.stalled.is_empty()).then(|| self.now_ms() + stall_ms);
        let next_ms = [self.expiry.next_ms(), accept, stall].into_iter().flatten().min()?;
        let wait_ms = (next_ms - self.shared.clock.monotonic_ms()).max(0);
        // One more, because the clock is read in whole milliseconds.
        Some(Duration::from_millis(wait_ms as u64 + 1))
    }

    /// Takes what other threads sent.
    pub(super) fn take_messages(&mut self) {
        let mut messages = std::mem::take(&mut self.messages);
        self.post().take(&mut messages);
        for message in messages.drain(..) {
            match message {
                IoMessage::Batch(batch) => self.deliver(batch),
                IoMessage::Adopt(socket, address, door) => self.adopt(socket, address, door),
                IoMessage::Borrow(loan) => self.servers.borrow(loan, self.poll.registry()),
                IoMessage::ListenAt(address) => self.listen_at(&address),
                IoMessage::Word { conn, answer } => self.word_answer(conn, &answer),
                IoMessage::Describe(to) => {
                    // Whoever asked may have given up.
                    let _ = to.send(self.describe());
                }
                IoMessage::ResetStats { are_secure } => {
                    let conns = self.conns.values_mut();
                    conns
                        .filter(|conn| {
                            are_secure.is_none_or(|wanted| conn.is_of_secure_port == wanted)
                        })
                        .for_each(|conn| conn.stats.reset());
                }
                IoMessage::HangUp => self.hang_up(),
                IoMessage::Stop => self.is_stopping = true,
            }
        }
        self.messages = messages;
    }

    /// Takes a connection that was accepted.
    pub(super) fn adopt(&mut self, mut socket: TcpStream, address: SocketAddr, door: Door) {
        self.next_conn += 1;
        let id = ConnId::new(self.number, self.next_conn);
        let interest = Interest::READABLE | Interest::WRITABLE;
        let registry = self.poll.registry();
        let tls = registry
            .register(&mut socket, Token(id.0 as usize), interest)
            .and_then(|()| Secure::new(self.shared.client_tls.as_ref(), door));
        let tls = match tls {
            Ok(tls) => tls,
            Err(error) => {
                warn!("cannot serve {}: {error}", net::java_address(address));
                self.shared.admission.leave(address.ip().to_canonical());
                if door != Door::Plain {
                    self.end_handshake();
                }
                return;
            }
        };
        let timeout_ms = self.shared.config.listeners.sessionless_timeout_ms as i32;
        let now_ms = self.now_ms();
        let mut conn = Conn::new(id, socket, address, timeout_ms, now_ms);
        conn.tls = tls;
        conn.is_of_secure_port = door == Door::Secure;
        self.conns.insert(id, Box::new(conn));
        self.expiry.put(id, self.expiry.round_up(now_ms + i64::from(timeout_ms)));
    }

    fn ready(&mut self, id: ConnId, readable: bool, writable: bool, half_closed: bool) {
        let Some(conn) = self.conns.get_mut(&id) else { return };
        conn.is_readable |= readable;
        conn.is_half_closed |= half_closed;
        if writable && conn.is_blocked {
            conn.is_blocked = false;
            self.mark_dirty(id);
        }
        if readable {
            self.pump(id);
        }
    }

    /// Gives the core the requests of this round and what other servers have said, and does its work
    /// if that is little or the server is cramped. The caller holds no lock.
    pub(super) fn hand_over_or_run(&mut self) {
        let (shared, requests) = (self.shared, self.lane.to_core.items.len());
        if requests > RUN_HERE_MAX && !shared.is_cramped() {
            return self.hand_over();
        }
        if requests == 0 && !self.servers.are_readable() {
            return;
        }
        shared.core.gather_and_run(shared, || {
            if requests > 0 {
                let batch = self.lane.to_core.take();
                shared.core.push_and_run(CoreMessage::Input(Input::Requests(batch)), shared);
            }
            self.servers.read(self.poll.registry());
        });
    }

    /// Between two clients of a long round the other servers have their turn.
    pub(super) fn look_after_servers(&mut self) {
        if self.servers.are_neglected(&self.shared.clock) {
            self.hand_over_or_run();
            self.servers.looked_at(self.shared.clock.monotonic_us());
        }
    }

    /// Gives the core the requests of this round.
    pub(super) fn hand_over(&mut self) {
        if !self.lane.to_core.items.is_empty() {
            let batch = self.lane.to_core.take();
            self.to_core(Input::Requests(batch));
        }
    }

    pub(super) fn to_core(&self, input: Input) {
        self.shared.core.push(CoreMessage::Input(input));
    }

    fn timers(&mut self) {
        let now_ms = self.now_ms();
        while let Some(due) = self.expiry.take_due(now_ms) {
            due.into_iter().for_each(|id| self.look_for_idleness(id, now_ms));
        }
        for at in 0..self.acceptors.len() {
            if self.acceptors[at].retry_ms().is_some_and(|at_ms| at_ms <= now_ms) {
                self.accept(at);
            }
        }
    }

    /// Lets connections go on that waited for room in the pipeline; what they find decides.
    fn resume_stalled(&mut self) {
        for id in std::mem::take(&mut self.lane.stalled) {
            if let Some(conn) = self.conns.get_mut(&id) {
                conn.is_stalled = false;
                self.look_again(id);
            }
        }
    }

    /// Last in a round, behind everything that can make room.
    fn call_heavy_writes(&mut self) {
        let mut called = Vec::new();
        self.lane.heavy_line.call(|id| {
            let Some(conn) = self.conns.get_mut(&id) else { return false };
            (conn.is_stalled, conn.has_turn) = (false, true);
            called.push(id);
            true
        });
        called.into_iter().for_each(|id| self.look_again(id));
    }

    fn look_for_idleness(&mut self, id: ConnId, now_ms: i64) {
        let Some(conn) = self.conns.get(&id) else { return };
        let due_ms = self.expiry.round_up(conn.last_io_ms + i64::from(conn.timeout_ms));
        if due_ms > now_ms {
            self.expiry.put(id, due_ms);
            return;
        }
        let (address, session) = (net::java_address(conn.address), conn.session_text());
        info!("closing the idle connection of {address}, session {session}");
        self.shared.metrics.count(Counter::SessionlessConnectionsExpired, 1);
        self.close(id);
    }

    fn describe(&self) -> Vec<super::ConnInfo> {
        let info = |conn: &Conn| {
            conn.info(self.expiry.round_up(conn.last_io_ms + i64::from(conn.timeout_ms)))
        };
        self.conns.values().map(|conn| info(conn)).collect()
    }

    pub(super) fn now_ms(&self) -> i64 {
        self.lane.now_us / 1000
    }
}
