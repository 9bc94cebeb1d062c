//! The connection of a learner to its leader.
//!
//! Source: `Learner.connectToLeader`, without the protocol, which is `zab`'s.

use std::convert::Infallible;
use std::fmt;
use std::io::{self, Read};
use std::sync::mpsc::Receiver;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use jute::Limits;
use proto::Zxid;
use zab::wire::{Error, FromLeader, FromLearner, HostPort};

use super::connect::{Manner, connect};
use super::crew::Crew;
use super::inbound::{Inbound, packet_max_bytes};
use super::loan::{Borrower, lend};
use super::out_buffer::OutBuffer;
use super::outlet::{Outlet, Packer};
use super::pace::Pace;
use super::quit::Quit;
use super::sasl::{Porch, QuorumSasl};
use super::stream::{Patience, Reading, Stream, Writing};
use super::tls::QuorumTls;
use super::tracker::Tracker;
use super::transfer::Transfer;

/// What a packet takes beside its data, bytes.
const PACKET_BYTES: usize = 64;

/// Half of the first pause between two attempts.
const FIRST_PAUSE: Duration = Duration::from_millis(2);

/// After so many attempts in vain observers turn to the leader. Followers that have just found it
/// need a moment before they serve.
const MASTER_ATTEMPTS: u32 = 10;

const STOPPED: &str = "this server has stopped following";
const CLOSED: &str = "the leader closed the connection";

/// What a link to the leader has to tell.
#[derive(Debug)]
pub enum LeaderEvent {
    /// There is a connection to this address.
    Connected(HostPort),
    /// The leader said something: all that one read brought, or up to a SNAP and with it.
    Packets(Vec<FromLeader>),
    /// Part of the snapshot that SNAP announced has come, or reading waits for the disk.
    Progress,
    /// The snapshot has come, and its sink has taken it.
    SnapshotReceived,
    /// There is no connection, or none any more, with the reason. The last event.
    Disconnected(String),
}

/// Where the leader's history goes. Called on the thread that reads from the leader.
pub trait HistorySink: Send + Sync {
    /// Reads the snapshot up to its signature and with it, and not a byte more: packets follow.
    /// Small reads cost little, the stream is buffered.
    ///
    /// # Errors
    /// A sentence for the log; the connection is closed then.
    fn receive(&self, zxid: Zxid, stream: &mut dyn Read) -> Result<(), String>;

    /// Gives a channel that is closed when the disk has about reached the packets told so far.
    fn mark(&self) -> Receiver<()>;
}

/// Where the leader is, and how long it is looked for.
#[derive(Debug, Clone)]
pub struct LeaderLinkSettings {
    /// The quorum addresses of the leader; the first that answers is taken.
    pub addresses: Vec<HostPort>,
    /// Followers that an observer learns from (`observerMasterPort`). The leader is asked only when
    /// none of them can be reached for a while.
    pub masters: Vec<HostPort>,
    /// How long to wait before the leader is asked at all.
    pub rest: Duration,
    /// How long connecting may take: initLimit, or `connectToLearnerMasterLimit`, in time.
    pub connect_timeout: Duration,
    /// How often it is tried. The leader may not know yet that it leads: on a busy machine that
    /// takes more than the 5 attempts of Java, and who gives up leaves it to wait for initLimit.
    pub attempts: u32,
    /// Between two attempts (`zookeeper.leaderConnectDelayDuringRetryMs`).
    pub attempt_pause: Duration,
    /// Let the system find dead connections (`zookeeper.tcpKeepAlive`).
    pub keep_alive: bool,
    /// TLS, if this server connects with it.
    pub tls: Option<Arc<QuorumTls>>,
    /// Logins between servers, if there are any.
    pub sasl: Option<Arc<QuorumSasl>>,
    /// Who reads the connection from UPTODATE on, in place of its thread.
    pub borrower: Option<Arc<dyn Borrower>>,
    /// How much may wait for the leader, bytes; the connection is closed when it is more.
    pub waiting_max_bytes: usize,
    /// How many packets of each direction are remembered for the end of the connection.
    pub tracked_packets_max: usize,
    /// `jute.maxbuffer`.
    pub limits: Limits,
}

impl LeaderLinkSettings {
    /// The defaults for a leader at these addresses: Java's, but for the attempts.
    pub fn new(addresses: Vec<HostPort>) -> Self {
        LeaderLinkSettings {
            addresses,
            masters: Vec::new(),
            rest: Duration::ZERO,
            connect_timeout: Duration::from_secs(20),
            attempts: 30,
            attempt_pause: Duration::from_millis(100),
            keep_alive: false,
            tls: None,
            sasl: None,
            borrower: None,
            waiting_max_bytes: 256 << 20,
            tracked_packets_max: 0,
            limits: Limits::default(),
        }
    }
}

/// A connection to the leader. See the [module](super).
#[derive(Debug)]
pub struct LeaderLink {
    hub: Arc<Hub>,
}

struct Hub {
    settings: LeaderLinkSettings,
    events: Arc<dyn Fn(LeaderEvent) + Send + Sync>,
    outlet: Outlet<FromLearner>,
    tracker: Tracker,
    crew: Crew,
    quit: Quit,
    /// The connection, once there is one.
    writing: Mutex<Option<Writing>>,
    /// Why it ended; the first reason is the true one.
    end: Mutex<Option<String>>,
}

impl LeaderLink {
    /// Begins to connect.
    ///
    /// # Errors
    /// When the system has no threads or sockets left.
    pub fn connect(
        settings: LeaderLinkSettings,
        sink: Arc<dyn HistorySink>,
        events: Arc<dyn Fn(LeaderEvent) + Send + Sync>,
    ) -> io::Result<Self> {
        let outlet = Outlet::new(settings.waiting_max_bytes);
        let (crew, quit) = (Crew::default(), Quit::new()?);
        let (writing, end) = (Mutex::default(), Mutex::default());
        let tracker = Tracker::new(settings.tracked_packets_max);
        let hub = Arc::new(Hub { settings, events, outlet, tracker, crew, quit, writing, end });
        let reader = hub.clone();
        hub.crew.spawn("from leader".to_owned(), move || {
            let Err(end) = run(&reader, &*sink);
            let end = reader.close(end);
            reader.tracker.tell("the leader");
            reader.tell(LeaderEvent::Disconnected(end));
        })?;
        Ok(LeaderLink { hub })
    }

    /// Sends packets, behind all that was sent before.
    pub fn send(&self, packets: Vec<FromLearner>) {
        let bytes = packets.iter().map(size_bytes).sum();
        if let Err(waiting) = self.hub.outlet.send(packets, bytes, &*self.hub) {
            let why = format!("the leader takes too slowly what it is sent: {waiting} bytes wait");
            self.hub.close(why);
        }
    }

    /// Closes the connection and waits for the threads.
    pub fn stop(&self) {
        self.hub.quit.say();
        self.hub.close(STOPPED.to_owned());
        self.hub.crew.join();
    }
}

impl Drop for LeaderLink {
    fn drop(&mut self) {
        self.stop();
    }
}

impl Hub {
    fn tell(&self, event: LeaderEvent) {
        if !self.quit.is_said() {
            (self.events)(event);
        }
    }

    /// Ends the connection; gives the reason that counts.
    fn close(&self, why: String) -> String {
        let why = lock(&self.end).get_or_insert(why).clone();
        if let Some(writing) = &*lock(&self.writing) {
            writing.hang_up();
        }
        self.outlet.close();
        why
    }
}

impl Packer<FromLearner> for Hub {
    fn pack(&self, packet: FromLearner, out: &mut Vec<u8>) -> Result<(), FromLearner> {
        let packet = packet.into_packet();
        self.tracker.sent(packet.kind);
        packet.encode(out);
        Ok(())
    }

    /// Nothing is large.
    fn transfer(&self, _: FromLearner, _: &mut OutBuffer<Writing>) -> Result<(), String> {
        Ok(())
    }
}

impl fmt::Debug for Hub {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Hub").field("settings", &self.settings).finish_non_exhaustive()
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

/// The life of the connection, and why it ended.
fn run(hub: &Arc<Hub>, sink: &dyn HistorySink) -> Result<Infallible, String> {
    let (Stream { reading, mut writing }, address) = find_leader(hub)?;
    *lock(&hub.writing) = Some(writing.clone());
    // Whoever said it before may have found no connection to close.
    if hub.quit.is_said() {
        return Err(STOPPED.to_owned());
    }
    let mut inbound = Inbound::new(reading, packet_max_bytes(hub.settings.limits));
    log_in(hub, &address.host, &mut inbound, &mut writing)?;
    hub.tell(LeaderEvent::Connected(address));
    let writer = hub.clone();
    hub.crew
        .spawn("to leader".to_owned(), move || write(&writer, writing))
        .map_err(|error| format!("there is no thread to write to the leader: {error}"))?;
    read(hub, inbound, sink)
}

fn log_in(
    hub: &Hub,
    host: &str,
    inbound: &mut Inbound<Reading>,
    writing: &mut Writing,
) -> Result<(), String> {
    let Some(sasl) = &hub.settings.sasl else { return Ok(()) };
    let is_wanted = || !hub.quit.is_said();
    let patience = Patience { time: hub.settings.connect_timeout, is_wanted: &is_wanted };
    sasl.log_in(Porch { inbound, writing, patience: &patience }, host)
        .map_err(|error| format!("SASL authentication with the leader failed: {error}"))
}

fn find_leader(hub: &Hub) -> Result<(Stream, HostPort), String> {
    let settings = &hub.settings;
    if !hub.quit.sleep(settings.rest) {
        return Err(STOPPED.to_owned());
    }
    let deadline = Instant::now() + settings.connect_timeout;
    let is_wanted = || !hub.quit.is_said();
    let mut attempt = 1;
    let mut pause = FIRST_PAUSE;
    let manner = Manner { keep_alive: settings.keep_alive, tls: settings.tls.as_deref() };
    loop {
        let patience = deadline.saturating_duration_since(Instant::now());
        let asks_masters = attempt <= MASTER_ATTEMPTS && !settings.masters.is_empty();
        let addresses = if asks_masters { &settings.masters } else { &settings.addresses };
        match connect(addresses, manner, patience, &is_wanted) {
            Ok(found) => return Ok(found),
            Err(error) if attempt >= settings.attempts || Instant::now() >= deadline => {
                let advice = error.advice(addresses.first().map_or(0, |address| address.port));
                return Err(format!(
                    "cannot connect to the leader's quorum port: {error}. {advice}"
                ));
            }
            Err(_) => {}
        }
        // An elected leader listens a moment later: the first pauses are short, and do not count.
        if pause < settings.attempt_pause {
            pause *= 2;
        } else {
            attempt += 1;
        }
        if !hub.quit.sleep(pause.min(settings.attempt_pause)) {
            return Err(STOPPED.to_owned());
        }
    }
}

fn write(hub: &Hub, writing: Writing) {
    if let Err(error) = hub.outlet.run(writing, hub) {
        hub.close(error);
    }
}

fn read(
    hub: &Arc<Hub>,
    mut inbound: Inbound<Reading>,
    sink: &dyn HistorySink,
) -> Result<Infallible, String> {
    // Until UPTODATE. Afterwards the clients here would wait, too.
    let mut pace = Some(Pace::default());
    let mut borrower = hub.settings.borrower.as_deref();
    let waits_on = || {
        hub.tell(LeaderEvent::Progress);
        !hub.quit.is_said()
    };
    loop {
        while let Some(zxid) = deliver(hub, &mut inbound, &mut pace)? {
            let flows = || hub.tell(LeaderEvent::Progress);
            sink.receive(zxid, &mut Transfer::new(&mut inbound, &flows))?;
            hub.tell(LeaderEvent::SnapshotReceived);
        }
        if let Some(borrower) = borrower.take_if(|_| pace.is_none()) {
            inbound = let_read(hub, borrower, inbound)?;
        }
        match inbound.fill() {
            Ok(0) => return Err(CLOSED.to_owned()),
            Ok(bytes) => {
                if let Some(pace) = &mut pace {
                    pace.step(bytes, || sink.mark(), waits_on);
                }
            }
            Err(error) => return Err(error.to_string()),
        }
    }
}

/// Leaves the reading to `borrower` as long as that wants it.
fn let_read(
    hub: &Arc<Hub>,
    borrower: &dyn Borrower,
    inbound: Inbound<Reading>,
) -> Result<Inbound<Reading>, String> {
    let hub = hub.clone();
    let tell = move |inbound: &mut _| match deliver(&hub, inbound, &mut None)? {
        Some(_) => Err("the leader sent what no leader sends: SNAP after UPTODATE".to_owned()),
        None => Ok(()),
    };
    lend(borrower, inbound, CLOSED, tell).wait()
}

/// Tells what has come. After a SNAP it gives what the snapshot holds that follows on the stream.
fn deliver(
    hub: &Hub,
    inbound: &mut Inbound<Reading>,
    pace: &mut Option<Pace>,
) -> Result<Option<Zxid>, String> {
    let mut packets = Vec::with_capacity(inbound.packets_guess());
    let result = take_packets(hub, inbound, &mut packets);
    pace.take_if(|_| packets.contains(&FromLeader::UpToDate));
    if !packets.is_empty() {
        hub.tell(LeaderEvent::Packets(packets));
    }
    result.map_err(|error| format!("the leader sent what no leader sends: {error}"))
}

fn take_packets(
    hub: &Hub,
    inbound: &mut Inbound<Reading>,
    packets: &mut Vec<FromLeader>,
) -> Result<Option<Zxid>, Error> {
    while let Some(packet) = inbound.next_packet(hub.settings.limits)? {
        hub.tracker.received(packet.kind);
        packets.push(FromLeader::from_packet(packet)?);
        if let Some(FromLeader::Snap { zxid }) = packets.last() {
            return Ok(Some(*zxid));
        }
    }
    Ok(None)
}
