//! The event loop of an I/O thread.

use std::collections::VecDeque;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::time::Duration;

use foldhash::fast::RandomState;
use hashbrown::HashMap;
use mio::net::TcpStream;
use mio::{Events, Interest, Poll, Token};
use peer::{ConnId, Input, RequestBatch};
use queues::EventLoopInbox;
use tracing::{info, warn};

use super::buffer_memory::BufferMemory;
use super::drain::Drains;
use super::inbox::{IoMessage, WAKE};
use super::quorum_conns::QuorumConns;
use super::rescheduled::Rescheduled;
use super::turns::{Background, Turn};
use super::unanswered::Unanswered;
use crate::clients::connection::close_cause::CloseCause;
use crate::clients::connection::expiry::Expiry;
use crate::clients::connection::info::ConnInfo;
use crate::clients::connection::schedule::Schedule;
use crate::clients::connection::state::Conn;
use crate::clients::context::Clients;
use crate::clients::observe::accounting::ThreadLoad;
use crate::clients::observe::audit::Audit;
use crate::clients::observe::local_stats::LocalStats;
use crate::clients::observe::timing::ThreadTiming;
use crate::clients::ports::listener::{Acceptor, LISTEN, LISTENERS_MAX};
use crate::clients::requests::delay::Delays;
use crate::clients::requests::handler::RequestHandler;
use crate::clients::requests::linearizable::Linearizable;
use crate::clients::tls::config::ListenerKind;
use crate::clients::tls::session::TlsSession;
use crate::limits::RequestLimits;
use crate::observe::metrics::Counter;
use crate::pipeline::CoreHandle;
use crate::shared::Shared;

/// The limit of readiness events per poll.
const EVENTS: usize = 256;
/// The size of one read from a connection.
pub(in crate::clients) const SCRATCH_BYTES: usize = 64 * 1024;

/// One I/O thread.
pub(crate) struct IoThread<'a> {
    pub(in crate::clients) number: u16,
    pub(in crate::clients) shared: &'a Shared,
    pub(in crate::clients) clients: &'a Clients,
    pub(in crate::clients) core: &'a CoreHandle,
    pub(in crate::clients) poll: Poll,
    /// An acceptor for each client port. Only the first thread has any.
    pub(in crate::clients) acceptors: Vec<Acceptor>,
    pub(in crate::clients) conns: HashMap<ConnId, Box<Conn>, RandomState>,
    pub(in crate::clients) unanswered: Unanswered,
    pub(in crate::clients) handler: RequestHandler<'a>,
    /// Connections with an earlier login that is still to be compared with a password.
    pub(in crate::clients) unchecked_logins: Vec<ConnId>,
    /// The table of users and roles that the connections were last compared with.
    pub(in crate::clients) users_generation: u64,
    pub(in crate::clients) expiry: Expiry,
    /// When each new connection must have sent its handshake, earliest first.
    handshake_deadlines: VecDeque<(i64, ConnId)>,
    pub(super) background: Background,
    pub(in crate::clients) memory: BufferMemory,
    pub(super) quorum: QuorumConns,
    pub(in crate::clients) next_conn: u64,
    /// When activity was last reported to the core.
    pub(super) reported_ms: i64,
    /// The read buffer, shared by all connections.
    pub(in crate::clients) scratch: Vec<u8>,
    /// The read buffer for TLS records.
    pub(in crate::clients) ciphertext: Vec<u8>,
    messages: Vec<IoMessage>,
    /// Connections to flush at the end of the round.
    pub(super) dirty: Vec<ConnId>,
    pub(super) rescheduled: Rescheduled,
    pub(super) drains: Drains,
    /// The output of all clients waits for the next leader; see [`peer::IoItem::Pause`].
    pub(super) is_paused: bool,
    is_stopping: bool,
}

impl<'a> IoThread<'a> {
    /// The I/O thread `number`, which accepts connections on `listeners`.
    pub(crate) fn new(
        number: u16,
        shared: &'a Shared,
        clients: &'a Clients,
        core: &'a CoreHandle,
        poll: Poll,
        listeners: Vec<(std::net::TcpListener, ListenerKind)>,
    ) -> io::Result<Self> {
        let mut acceptors = Vec::with_capacity(LISTENERS_MAX);
        for (at, (listener, kind)) in listeners.into_iter().enumerate() {
            let mut listener = mio::net::TcpListener::from_std(listener);
            poll.registry().register(&mut listener, Token(LISTEN - at), Interest::READABLE)?;
            acceptors.push(Acceptor::new(listener, kind));
        }
        let sessionless_ms = i64::from(shared.config.listeners.sessionless_timeout_ms);
        Ok(IoThread {
            number,
            shared,
            clients,
            core,
            poll,
            acceptors,
            conns: HashMap::default(),
            unanswered: Unanswered::default(),
            handler: RequestHandler {
                shared,
                clients,
                core,
                to_core: RequestBatch::default(),
                local_stats: LocalStats::default(),
                now_us: 0,
                stalled: Vec::new(),
                turn: Turn::default(),
                copied_bytes: 0,
                limits: RequestLimits::new(shared, clients.inboxes.len()),
                audit: shared.config.audit.enabled.then(Audit::default),
                timing: ThreadTiming::new(shared.config.is_distributed()),
                load: ThreadLoad::default(),
                tenant_table: None,
                delays: Delays::default(),
                linearizable: Linearizable::new(shared),
            },
            unchecked_logins: Vec::new(),
            users_generation: 0,
            expiry: Expiry::new(sessionless_ms),
            handshake_deadlines: VecDeque::new(),
            background: Background::default(),
            memory: BufferMemory::default(),
            quorum: QuorumConns::default(),
            next_conn: 0,
            reported_ms: 0,
            scratch: vec![0; SCRATCH_BYTES],
            ciphertext: Vec::new(),
            messages: Vec::new(),
            dirty: Vec::new(),
            rescheduled: Rescheduled::default(),
            drains: Drains::default(),
            is_paused: false,
            is_stopping: false,
        })
    }

    /// Runs until [`IoMessage::Stop`].
    ///
    /// # Errors
    /// When polling fails.
    pub(crate) fn run(mut self) -> io::Result<()> {
        let mut events = Events::with_capacity(EVENTS);
        while !self.is_stopping {
            self.wait(&mut events)?;
            self.handler.now_us = self.shared.clock.monotonic_us();
            self.quorum.polled(self.handler.now_us);
            self.publish_load_if_due();
            self.resume_delayed();
            self.take_messages();
            for event in &events {
                let half_closed = event.is_read_closed() || event.is_error();
                match event.token() {
                    WAKE => {}
                    token if QuorumConns::owns(token) => self.quorum.ready(token, half_closed),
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
            self.pump_rescheduled();
            self.timers();
            self.run_core();
            self.take_messages();
            self.flush_all();
            self.run_background();
            self.enforce_memory_limit();
            self.admit_large_writes();
            self.drains.report_if_done();
            self.handler.linearizable.publish(&self.shared.metrics);
            let RequestHandler { local_stats, now_us, .. } = &mut self.handler;
            self.clients.stats.end_round(self.number, local_stats, self.shared, *now_us);
        }
        self.flush_all();
        Ok(())
    }

    fn wait(&mut self, events: &mut Events) -> io::Result<()> {
        let may_sleep = self.inbox().may_sleep()
            && self.rescheduled.is_empty()
            && self.background.is_empty()
            && !self.quorum.are_readable();
        let timeout = if may_sleep { self.timeout() } else { Some(Duration::ZERO) };
        let polled = self.poll.poll(events, timeout);
        self.inbox().woke_up();
        match polled {
            Err(error) if error.kind() != ErrorKind::Interrupted => Err(error),
            _ => Ok(()),
        }
    }

    fn inbox(&self) -> &'a EventLoopInbox<IoMessage> {
        &self.clients.inboxes[usize::from(self.number)].queue
    }

    /// The time until the next timer.
    fn timeout(&self) -> Option<Duration> {
        let accept = self.acceptors.iter().filter_map(Acceptor::retry_ms).min();
        let stall_ms = i64::from(self.shared.config.request_throttle.stall_time_ms);
        let stall = (!self.handler.stalled.is_empty()).then(|| self.now_ms() + stall_ms);
        let load = self.handler.load.next_ms();
        let delay = self.handler.delays.next_ms();
        let handshake = self.handshake_deadlines.front().map(|(at_ms, _)| *at_ms);
        let drain = self.drains.next_ms();
        let timers = [
            self.expiry.next_ms(),
            accept,
            stall,
            handshake,
            self.memory.check_ms,
            load,
            delay,
            drain,
        ];
        let next_ms = timers.into_iter().flatten().min()?;
        let wait_ms = (next_ms - self.shared.clock.monotonic_ms()).max(0);
        // Round up, because the clock is read in whole milliseconds.
        Some(Duration::from_millis(wait_ms as u64 + 1))
    }

    /// Drains the inbox.
    pub(super) fn take_messages(&mut self) {
        let mut messages = std::mem::take(&mut self.messages);
        self.inbox().take(&mut messages);
        for message in messages.drain(..) {
            match message {
                IoMessage::Batch(batch, round) => self.deliver(batch, round),
                IoMessage::Adopt(socket, address, kind) => self.adopt(socket, address, kind),
                IoMessage::AdoptAs(socket, caller) => self.adopt_as(socket, caller),
                IoMessage::QuorumConn(half) => self.quorum.register(half, self.poll.registry()),
                IoMessage::ListenAt(address) => self.listen_at(&address),
                IoMessage::Word { conn, answer } => self.word_answer(conn, &answer),
                IoMessage::Replayed(replayed) => self.replayed(&replayed),
                IoMessage::Describe(to) => {
                    // The caller may have timed out.
                    let _ = to.send(self.describe());
                }
                IoMessage::DescribeLoad(to) => drop(to.send(self.describe_load())),
                IoMessage::ReplayInterrupted(id) => self.close_for(id, &CloseCause::NotServing),
                IoMessage::UsersChanged => self.follow_users(),
                IoMessage::PasswordChecked => self.passwords_checked(),
                IoMessage::LimitsChanged => self.limits_changed(),
                IoMessage::ResetStats { are_secure } => {
                    let conns = self.conns.values_mut();
                    conns
                        .filter(|conn| {
                            are_secure.is_none_or(|wanted| conn.is_on_secure_port == wanted)
                        })
                        .for_each(|conn| conn.stats.reset());
                }
                IoMessage::Drain(conn) => self.drain(conn),
                IoMessage::DrainAll(waiting_stop) => self.drain_all(waiting_stop),
                IoMessage::CloseForWatches { conn, bytes } => self.close_for_watches(conn, bytes),
                IoMessage::DisconnectAll => self.disconnect_all(),
                IoMessage::Stop => self.is_stopping = true,
            }
        }
        self.messages = messages;
    }

    /// Registers an accepted connection with this thread.
    pub(in crate::clients) fn adopt(
        &mut self,
        mut socket: TcpStream,
        address: SocketAddr,
        kind: ListenerKind,
    ) {
        self.next_conn += 1;
        let id = ConnId::new(self.number, self.next_conn);
        let interest = Interest::READABLE | Interest::WRITABLE;
        let registry = self.poll.registry();
        let tls = registry
            .register(&mut socket, Token(id.0 as usize), interest)
            .and_then(|()| TlsSession::new(self.clients.tls.as_ref(), kind));
        let tls = match tls {
            Ok(tls) => tls,
            Err(error) => {
                warn!("Cannot set up the connection from {}: {error}", net::java_address(address));
                self.clients.connections.leave(address.ip().to_canonical());
                if kind != ListenerKind::Plain {
                    self.end_handshake();
                }
                return;
            }
        };
        let timeout_ms = self.shared.config.listeners.sessionless_timeout_ms as i32;
        let now_ms = self.now_ms();
        let mut conn = Conn::new(id, socket, address, timeout_ms, now_ms);
        if tls.is_some() {
            conn.schedule = Schedule::heavy();
        }
        conn.tls = tls;
        conn.is_on_secure_port = kind == ListenerKind::Secure;
        self.memory.update(&mut conn);
        self.conns.insert(id, Box::new(conn));
        self.handshake_deadlines.push_back((now_ms + i64::from(timeout_ms), id));
        self.expiry.put(id, self.expiry.round_up(now_ms + i64::from(timeout_ms)));
    }

    fn ready(&mut self, id: ConnId, readable: bool, writable: bool, half_closed: bool) {
        let Some(conn) = self.conns.get_mut(&id) else {
            return self.drains.discard_input(id);
        };
        if !conn.readiness.is_readable() {
            conn.timing.became_readable(self.handler.now_us);
        }
        conn.readiness.polled(readable, half_closed);
        let is_heavy = conn.schedule.is_heavy();
        if writable && conn.readiness.unblock() {
            self.send_in_background(id);
        }
        if readable && is_heavy {
            self.reschedule(id);
        } else if readable {
            self.pump(id);
        }
    }

    /// Gives the core this round's requests and the packets of other servers, and runs it if it is
    /// idle. The caller holds no lock.
    pub(super) fn run_core(&mut self) {
        let has_requests =
            !self.handler.to_core.items.is_empty() || self.handler.linearizable.queue.has_request();
        if !has_requests && !self.quorum.are_readable() {
            return;
        }
        self.core.run_after(self.handler.to_core.items.len(), || {
            self.post_requests();
            if let Some(barrier) = self.handler.linearizable.queue.take_request(self.number) {
                self.core.post(barrier);
            }
            self.quorum.read(self.poll.registry());
        });
    }

    /// Reads the quorum connections if they are overdue. It runs between two clients, so that a
    /// long round does not delay the other servers.
    pub(super) fn poll_quorum_if_overdue(&mut self) {
        if self.quorum.mark_if_overdue(&self.shared.clock) {
            self.run_core();
            self.quorum.polled(self.shared.clock.monotonic_us());
        }
    }

    /// Posts the requests that this round has gathered so far.
    pub(super) fn post_requests(&mut self) {
        if !self.handler.to_core.items.is_empty() {
            self.core.post(Input::Requests(self.handler.to_core.take()));
        }
    }

    fn timers(&mut self) {
        let now_ms = self.now_ms();
        while let Some(due) = self.expiry.take_due(now_ms) {
            due.into_iter().for_each(|id| self.close_if_idle(id, now_ms));
        }
        while let Some((_, id)) =
            self.handshake_deadlines.pop_front_if(|(at_ms, _)| *at_ms <= now_ms)
        {
            self.close_if_new(id);
        }
        self.end_overdue_drains();
        for at in 0..self.acceptors.len() {
            if self.acceptors[at].retry_ms().is_some_and(|at_ms| at_ms <= now_ms) {
                self.accept(at);
            }
        }
    }

    /// Reschedules throttled connections, which then check the throttle again.
    fn resume_stalled(&mut self) {
        for id in std::mem::take(&mut self.handler.stalled) {
            if let Some(conn) = self.conns.get_mut(&id) {
                conn.stall.end();
                self.reschedule(id);
            }
        }
    }

    /// Resumes the large writes that fit. It runs last in a round, after every step that can free
    /// capacity.
    fn admit_large_writes(&mut self) {
        let mut admitted = Vec::new();
        self.handler.limits.admit_waiting_writes(|id| {
            let Some(conn) = self.conns.get_mut(&id) else { return false };
            conn.stall.end();
            conn.in_flight.admit_write();
            admitted.push(id);
            true
        });
        admitted.into_iter().for_each(|id| self.reschedule(id));
    }

    fn close_if_idle(&mut self, id: ConnId, now_ms: i64) {
        let Some(conn) = self.conns.get(&id) else { return };
        let due_ms = self.expiry.round_up(conn.activity.idle_deadline_ms());
        if due_ms > now_ms {
            self.expiry.put(id, due_ms);
            return;
        }
        let address = net::java_address(conn.address);
        let session = conn.session_text();
        info!("Closing the idle connection of {address}, session {session}");
        self.shared.metrics.count(Counter::SessionlessConnectionsExpired, 1);
        self.close(id);
    }

    /// Closes a connection that has sent no handshake in time. Bytes that trickle in do not extend
    /// the time for the handshake.
    fn close_if_new(&mut self, id: ConnId) {
        let Some(conn) = self.conns.get(&id).filter(|conn| conn.lifecycle.is_new()) else {
            return;
        };
        info!(
            "Closing the connection of {}: no handshake within {} ms (nio.sessionlessCnxnTimeout)",
            net::java_address(conn.address),
            conn.activity.timeout_ms()
        );
        self.shared.metrics.count(Counter::SessionlessConnectionsExpired, 1);
        self.close(id);
    }

    fn describe(&self) -> Vec<ConnInfo> {
        let info = |conn: &Conn| conn.info(self.expiry.round_up(conn.activity.idle_deadline_ms()));
        self.conns
            .values()
            .filter(|conn| !conn.lifecycle.has_moved())
            .map(|conn| info(conn))
            .collect()
    }

    pub(in crate::clients) fn now_ms(&self) -> i64 {
        self.handler.now_us / 1000
    }
}

/// Whichever way the thread ends, no other thread may wait for its reply.
impl Drop for IoThread<'_> {
    fn drop(&mut self) {
        self.inbox().close();
    }
}
