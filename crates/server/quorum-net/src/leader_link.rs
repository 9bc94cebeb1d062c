//! The connection of a learner to its leader.
//!
//! Source: `Learner.connectToLeader`, without the protocol, which is `zab`'s.

use std::convert::Infallible;
use std::fmt;
use std::io::{self, Read};
use std::sync::mpsc::Receiver;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use proto::Zxid;
use proto::jute::Limits;
use zab::wire::{Error, FromLeader, FromLearner, HostPort};

use super::backpressure::DiskBackpressure;
use super::connect::{ConnectOptions, connect};
use super::inbound::{Inbound, packet_max_bytes};
use super::out_buffer::OutBuffer;
use super::reactor::{Reactor, register};
use super::sasl::{QuorumSasl, SaslHandshake};
use super::sender::{Encoder, PacketSender};
use super::shutdown::Shutdown;
use super::stream::{HandshakeLimit, Reader, Stream, Writer};
use super::thread_group::ThreadGroup;
use super::tls::QuorumTls;
use super::tracker::Tracker;
use super::transfer::Transfer;

/// A leader sends what the ensemble has accepted, perhaps under a higher `jute.maxbuffer`. A learner
/// that refused it could never catch up. Memory grows only with the bytes that arrive.
const LEADER_LIMITS: Limits = Limits::NONE;
/// The approximate overhead of a packet.
const PACKET_BYTES: usize = 64;

/// Half of the first backoff between connection attempts.
const FIRST_BACKOFF: Duration = Duration::from_millis(2);

/// After this many failed attempts an observer falls back to the leader. Observer masters need a
/// moment after an election before they serve.
const MASTER_ATTEMPTS: u32 = 10;

const STOPPED: &str = "this server has stopped following";
const CLOSED: &str = "the leader closed the connection";

/// An event of a [`LeaderLink`].
#[derive(Debug)]
pub enum LeaderEvent {
    /// The connection to this address is established.
    Connected(HostPort),
    /// The packets of one read, ending early after a SNAP.
    Packets(Vec<FromLeader>),
    /// Part of a snapshot or of a large packet has arrived, or reading is waiting for the disk.
    Progress,
    /// The snapshot is complete and stored. It has this digest.
    SnapshotReceived(i64),
    /// The connection failed or closed, with the reason. The last event.
    Disconnected(String),
}

/// Stores the leader's history. Called on the thread that reads from the leader.
pub trait HistorySink: Send + Sync {
    /// Reads the snapshot and its signature, and no further: packets follow. The stream is
    /// buffered. Returns the digest of its nodes.
    ///
    /// # Errors
    /// The reason for the log; the connection is then closed.
    fn receive(&self, zxid: Zxid, stream: &mut dyn Read) -> Result<i64, String>;

    /// Returns a channel that closes when the log thread has reached the packets emitted so far.
    fn mark(&self) -> Receiver<()>;
}

/// The addresses, timeouts and security settings of a [`LeaderLink`].
#[derive(Debug, Clone)]
pub struct LeaderLinkSettings {
    /// The quorum addresses of the leader; the first that answers is taken.
    pub addresses: Vec<HostPort>,
    /// Observer masters (`observerMasterPort`). The leader is the fallback if none is reachable.
    pub masters: Vec<HostPort>,
    /// The delay before the first attempt.
    pub backoff: Duration,
    /// The connect timeout: initLimit or `connectToLearnerMasterLimit`.
    pub connect_timeout: Duration,
    /// The limit of connection attempts. On a busy host the leader may need longer to listen than
    /// Java's 5 attempts allow, and would then wait until initLimit.
    pub attempts: u32,
    /// The delay between attempts (`zookeeper.leaderConnectDelayDuringRetryMs`).
    pub attempt_pause: Duration,
    /// TCP keepalive (`zookeeper.tcpKeepAlive`).
    pub keep_alive: bool,
    /// TLS, if this server connects with it.
    pub tls: Option<Arc<QuorumTls>>,
    /// Quorum SASL, if enabled.
    pub sasl: Option<Arc<QuorumSasl>>,
    /// Takes over reading from the link's thread after UPTODATE.
    pub reactor: Option<Arc<dyn Reactor>>,
    /// The limit of the send queue; the connection is closed above it.
    pub waiting_max_bytes: usize,
    /// How many recent packets per direction are logged when the connection ends.
    pub tracked_packets_max: usize,
}

impl LeaderLinkSettings {
    /// Java's defaults, except for `attempts`.
    pub fn new(addresses: Vec<HostPort>) -> Self {
        LeaderLinkSettings {
            addresses,
            masters: Vec::new(),
            backoff: Duration::ZERO,
            connect_timeout: Duration::from_secs(20),
            attempts: 30,
            attempt_pause: Duration::from_millis(100),
            keep_alive: false,
            tls: None,
            sasl: None,
            reactor: None,
            waiting_max_bytes: 256 << 20,
            tracked_packets_max: 0,
        }
    }
}

/// A connection to the leader. See the [crate documentation](crate).
#[derive(Debug)]
pub struct LeaderLink {
    context: Arc<LinkContext>,
}

struct LinkContext {
    settings: LeaderLinkSettings,
    events: Arc<dyn Fn(LeaderEvent) + Send + Sync>,
    sender: PacketSender<FromLearner>,
    tracker: Tracker,
    threads: ThreadGroup,
    shutdown: Shutdown,
    /// The connection, once there is one.
    writing: Mutex<Option<Writer>>,
    /// Why the connection ended; the first reason wins.
    end: Mutex<Option<String>>,
}

impl LeaderLink {
    /// Starts connecting in the background.
    ///
    /// # Errors
    /// When threads or sockets are exhausted.
    pub fn connect(
        settings: LeaderLinkSettings,
        sink: Arc<dyn HistorySink>,
        events: Arc<dyn Fn(LeaderEvent) + Send + Sync>,
    ) -> io::Result<Self> {
        let sender = PacketSender::new(settings.waiting_max_bytes);
        let (threads, shutdown) = (ThreadGroup::default(), Shutdown::new()?);
        let (writing, end) = (Mutex::default(), Mutex::default());
        let tracker = Tracker::new(settings.tracked_packets_max);
        let context = Arc::new(LinkContext {
            settings,
            events,
            sender,
            tracker,
            threads,
            shutdown,
            writing,
            end,
        });
        let reader = context.clone();
        context.threads.spawn("from leader".to_owned(), move || {
            let Err(end) = run(&reader, &*sink);
            let end = reader.close(end);
            reader.tracker.log("the leader");
            reader.emit(LeaderEvent::Disconnected(end));
        })?;
        Ok(LeaderLink { context })
    }

    /// Sends packets in order. Never blocks.
    pub fn send(&self, packets: Vec<FromLearner>) {
        let bytes = packets.iter().map(size_bytes).sum();
        if let Err(waiting) = self.context.sender.send(packets, bytes, &*self.context) {
            let why = format!("the leader reads too slowly: {waiting} bytes are queued");
            self.context.close(why);
        }
    }

    /// Closes the connection and waits for the threads.
    pub fn stop(&self) {
        self.context.shutdown.trigger();
        self.context.close(STOPPED.to_owned());
        self.context.threads.join();
    }
}

impl Drop for LeaderLink {
    fn drop(&mut self) {
        self.stop();
    }
}

impl LinkContext {
    fn emit(&self, event: LeaderEvent) {
        if !self.shutdown.is_triggered() {
            (self.events)(event);
        }
    }

    /// Closes the connection; returns the first recorded reason.
    fn close(&self, why: String) -> String {
        let why = lock(&self.end).get_or_insert(why).clone();
        if let Some(writing) = &*lock(&self.writing) {
            writing.disconnect();
        }
        self.sender.close();
        why
    }
}

impl Encoder<FromLearner> for LinkContext {
    fn encode(&self, packet: FromLearner, out: &mut Vec<u8>) -> Result<(), FromLearner> {
        let packet = packet.into_packet();
        self.tracker.sent(packet.kind);
        packet.encode(out);
        Ok(())
    }

    /// A learner has no bulk transfers.
    fn transfer(&self, _: FromLearner, _: &mut OutBuffer<Writer>) -> Result<(), String> {
        Ok(())
    }
}

impl fmt::Debug for LinkContext {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Context").field("settings", &self.settings).finish_non_exhaustive()
    }
}

fn lock<T>(value: &Mutex<T>) -> MutexGuard<'_, T> {
    value.lock().unwrap_or_else(PoisonError::into_inner)
}

fn size_bytes(packet: &FromLearner) -> usize {
    PACKET_BYTES
        + match packet {
            FromLearner::Request(request) => request.body().len(),
            FromLearner::Ping { touched, .. } => touched.len(),
            _ => 0,
        }
}

/// Runs the connection; the error is why it ended.
fn run(context: &Arc<LinkContext>, sink: &dyn HistorySink) -> Result<Infallible, String> {
    let (Stream { reading, mut writing }, address) = find_leader(context)?;
    *lock(&context.writing) = Some(writing.clone());
    // An earlier `stop` found no connection to close.
    if context.shutdown.is_triggered() {
        return Err(STOPPED.to_owned());
    }
    let mut inbound = Inbound::new(reading, packet_max_bytes(LEADER_LIMITS));
    authenticate(context, &address.host, &mut inbound, &mut writing)?;
    context.emit(LeaderEvent::Connected(address));
    let writer = context.clone();
    context
        .threads
        .spawn("to leader".to_owned(), move || write(&writer, writing))
        .map_err(|error| format!("cannot start the thread that writes to the leader: {error}"))?;
    read(context, inbound, sink)
}

fn authenticate(
    context: &LinkContext,
    host: &str,
    inbound: &mut Inbound<Reader>,
    writing: &mut Writer,
) -> Result<(), String> {
    let Some(sasl) = &context.settings.sasl else { return Ok(()) };
    let is_wanted = || !context.shutdown.is_triggered();
    let limit = HandshakeLimit { timeout: context.settings.connect_timeout, is_wanted: &is_wanted };
    sasl.authenticate(SaslHandshake { inbound, writing, limit: &limit }, host)
        .map_err(|error| format!("SASL authentication with the leader failed: {error}"))
}

fn find_leader(context: &LinkContext) -> Result<(Stream, HostPort), String> {
    let settings = &context.settings;
    if !context.shutdown.sleep(settings.backoff) {
        return Err(STOPPED.to_owned());
    }
    let deadline = Instant::now() + settings.connect_timeout;
    // The backoff may have taken half of initLimit, and the leader must still get its turn.
    let masters_deadline = Instant::now() + settings.connect_timeout / 4;
    let is_wanted = || !context.shutdown.is_triggered();
    let mut attempt = 1;
    let mut pause = FIRST_BACKOFF;
    let options = ConnectOptions { keep_alive: settings.keep_alive, tls: settings.tls.as_deref() };
    loop {
        let now = Instant::now();
        let asks_masters =
            attempt <= MASTER_ATTEMPTS && now < masters_deadline && !settings.masters.is_empty();
        let (addresses, timeout) = if asks_masters {
            (&settings.masters, masters_deadline - now)
        } else {
            (&settings.addresses, deadline.saturating_duration_since(now))
        };
        match connect(addresses, options, timeout, &is_wanted) {
            Ok(found) => return Ok(found),
            Err(error) if attempt >= settings.attempts || Instant::now() >= deadline => {
                let advice = error.advice(addresses.first().map_or(0, |address| address.port));
                return Err(format!(
                    "cannot connect to the leader's quorum port: {error}. {advice}"
                ));
            }
            Err(_) => {}
        }
        // A new leader listens a moment later, so the first retries are quick and do not count.
        if pause < settings.attempt_pause {
            pause *= 2;
        } else {
            attempt += 1;
        }
        if !context.shutdown.sleep(pause.min(settings.attempt_pause)) {
            return Err(STOPPED.to_owned());
        }
    }
}

fn write(context: &LinkContext, writing: Writer) {
    if let Err(error) = context.sender.run(writing, context) {
        context.close(error);
    }
}

fn read(
    context: &Arc<LinkContext>,
    mut inbound: Inbound<Reader>,
    sink: &dyn HistorySink,
) -> Result<Infallible, String> {
    // Backpressure ends with UPTODATE; afterwards it would delay this server's clients.
    let mut backpressure = Some(DiskBackpressure::default());
    let mut reactor = context.settings.reactor.as_deref();
    let waits_on = || {
        context.emit(LeaderEvent::Progress);
        !context.shutdown.is_triggered()
    };
    loop {
        while let Some(zxid) = deliver(context, &mut inbound, &mut backpressure)? {
            let on_progress = || context.emit(LeaderEvent::Progress);
            let digest = sink.receive(zxid, &mut Transfer::new(&mut inbound, &on_progress))?;
            context.emit(LeaderEvent::SnapshotReceived(digest));
        }
        if let Some(reactor) = reactor.take_if(|_| backpressure.is_none()) {
            inbound = read_in_reactor(context, reactor, inbound)?;
        }
        match inbound.fill() {
            Ok(0) => return Err(CLOSED.to_owned()),
            Ok(bytes) => {
                if let Some(backpressure) = &mut backpressure {
                    backpressure.step(bytes, || sink.mark(), waits_on);
                }
            }
            Err(error) => return Err(error.to_string()),
        }
    }
}

/// Lets `reactor` read until it drops the connection.
fn read_in_reactor(
    context: &Arc<LinkContext>,
    reactor: &dyn Reactor,
    inbound: Inbound<Reader>,
) -> Result<Inbound<Reader>, String> {
    let context = context.clone();
    let emit = move |inbound: &mut _| match deliver(&context, inbound, &mut None)? {
        Some(_) => Err("invalid packet from the leader: SNAP after UPTODATE".to_owned()),
        None => Ok(()),
    };
    register(reactor, inbound, CLOSED, emit).wait()
}

/// Emits the buffered packets. After a SNAP, returns the zxid of the snapshot that follows.
fn deliver(
    context: &LinkContext,
    inbound: &mut Inbound<Reader>,
    backpressure: &mut Option<DiskBackpressure>,
) -> Result<Option<Zxid>, String> {
    let mut packets = Vec::with_capacity(inbound.packets_guess());
    let result = take_packets(context, inbound, &mut packets);
    backpressure.take_if(|_| packets.contains(&FromLeader::UpToDate));
    if !packets.is_empty() {
        context.emit(LeaderEvent::Packets(packets));
    } else if inbound.is_progress_due() {
        context.emit(LeaderEvent::Progress);
    }
    result.map_err(|error| format!("invalid packet from the leader: {error}"))
}

fn take_packets(
    context: &LinkContext,
    inbound: &mut Inbound<Reader>,
    packets: &mut Vec<FromLeader>,
) -> Result<Option<Zxid>, Error> {
    while let Some(packet) = inbound.next_packet(LEADER_LIMITS)? {
        context.tracker.received(packet.kind);
        packets.push(FromLeader::from_packet(packet)?);
        if let Some(FromLeader::Snap { zxid }) = packets.last() {
            return Ok(Some(*zxid));
        }
    }
    Ok(None)
}
