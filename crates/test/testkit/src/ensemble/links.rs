//! A proxy for the connections between servers, so that they can be cut.
//!
//! Every server finds every other one at an address of this proxy. On the election port a server
//! announces where to connect back; that address is replaced by the proxy's too, or the others
//! would go around it.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher as _, RandomState};
use std::io::{self, Read as _, Write as _};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use zab::wire::{Decoded, HostPort, InitialMessage};

use super::{Error, MyId};
use crate::process::{free_listener, loopback};

/// What happens to bytes in transit from one server to another.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Flow {
    /// They arrive.
    Open,
    /// Each chunk is delayed by this long.
    Slow(Duration),
    /// Some chunks are late, as when TCP has to send a lost packet again.
    Lossy,
    /// Small chunks arrive. The first large one, and all behind it on its connection, wait until
    /// the flow changes.
    SmallMtu,
    /// They wait until the flow changes; connections stay open.
    Silent,
    /// Connections are closed, and new ones too.
    Cut,
}

/// How long a connection is held for a port that is closed.
pub(super) const OPENING_TIMEOUT: Duration = Duration::from_secs(1);
/// The largest chunk that passes [`Flow::SmallMtu`].
const SMALL_MTU_BYTES: usize = 1200;
/// [`Flow::Lossy`] loses one in so many transmissions.
const LOSS_ONE_IN: u64 = 10;
/// Linux's least retransmission timeout. It doubles with each loss of the same packet.
const RETRANSMISSION_TIMEOUT: Duration = Duration::from_millis(200);

/// Sender and receiver.
type Direction = (MyId, MyId);

/// One direction of a connection.
#[derive(Debug, Clone, Copy)]
struct Lane {
    way: Direction,
    /// Whose quorum port the connection was made to; `None` for an election port.
    quorum_port: Option<MyId>,
}

/// All links of an ensemble.
#[derive(Debug)]
pub struct Links {
    proxy: Arc<Proxy>,
    /// Where the first finds the second: quorum port and election port.
    addrs: BTreeMap<Direction, (SocketAddr, SocketAddr)>,
}

#[derive(Debug, Default)]
struct Proxy {
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Debug, Default)]
struct State {
    is_over: bool,
    flows: BTreeMap<Direction, Flow>,
    blocked_quorum_ports: BTreeSet<MyId>,
    /// Open connections by number, with their direction.
    open: BTreeMap<u64, (Direction, TcpStream, TcpStream)>,
    last_number: u64,
}

impl Links {
    pub(super) fn new(
        members: impl Iterator<Item = (MyId, SocketAddr, SocketAddr)>,
    ) -> Result<Self, Error> {
        let members: Vec<_> = members.collect();
        let mut addrs = BTreeMap::new();
        let mut doors = Vec::new();
        for (from, ..) in &members {
            for (to, real_quorum, real_election) in members.iter().filter(|(to, ..)| to != from) {
                let (quorum_port, quorum) = free_listener()?;
                let (election_port, election) = free_listener()?;
                addrs.insert((*from, *to), (loopback(quorum_port), loopback(election_port)));
                doors.push(((*from, *to), quorum, *real_quorum, election, *real_election));
            }
        }
        let proxy = Arc::new(Proxy::default());
        for (way, quorum, real_quorum, election, real_election) in doors {
            let (from, to) = way;
            listen(&proxy, Lane { way, quorum_port: Some(to) }, quorum, real_quorum, None);
            let back = addrs[&(to, from)].1;
            listen(&proxy, Lane { way, quorum_port: None }, election, real_election, Some(back));
        }
        Ok(Links { proxy, addrs })
    }

    /// Where `from` finds `to`: quorum port and election port.
    pub(super) fn addrs(&self, from: MyId, to: MyId) -> (SocketAddr, SocketAddr) {
        self.addrs[&(from, to)]
    }

    /// Changes what happens to bytes from one server to another.
    pub fn set(&self, from: MyId, to: MyId, flow: Flow) {
        let mut state = self.proxy.lock();
        state.flows.insert((from, to), flow);
        if flow == Flow::Cut {
            state.close(|way| way == (from, to) || way == (to, from));
        }
        self.proxy.changed.notify_all();
    }

    /// Changes both directions between a server and all others.
    pub fn set_around(&self, id: MyId, flow: Flow) {
        self.set_from(id, flow);
        self.set_to(id, flow);
    }

    /// Changes what happens to the bytes that a server sends.
    pub fn set_from(&self, id: MyId, flow: Flow) {
        for (_, to) in self.addrs.keys().filter(|(from, _)| *from == id) {
            self.set(id, *to, flow);
        }
    }

    /// Changes what happens to the bytes that are sent to a server.
    pub fn set_to(&self, id: MyId, flow: Flow) {
        for (from, _) in self.addrs.keys().filter(|(_, to)| *to == id) {
            self.set(*from, id, flow);
        }
    }

    /// Silences the connections to a server's quorum port: it can vote and follow, but not lead.
    /// Unlike a firewall, the proxy still accepts new connections.
    pub fn block_quorum_port(&self, id: MyId) {
        self.proxy.lock().blocked_quorum_ports.insert(id);
    }

    /// Opens everything.
    pub fn heal(&self) {
        let mut state = self.proxy.lock();
        state.flows.clear();
        state.blocked_quorum_ports.clear();
        self.proxy.changed.notify_all();
    }
}

impl Drop for Links {
    fn drop(&mut self) {
        let mut state = self.proxy.lock();
        state.is_over = true;
        state.close(|_| true);
        drop(state);
        self.proxy.changed.notify_all();
        for (quorum, election) in self.addrs.values() {
            // Wakes the accept loops, so that they see the shutdown.
            let _ = TcpStream::connect(quorum);
            let _ = TcpStream::connect(election);
        }
    }
}

impl State {
    fn flow(&self, lane: Lane) -> Flow {
        let flow = self.flows.get(&lane.way).copied().unwrap_or(Flow::Open);
        let is_blocked = lane.quorum_port.is_some_and(|id| self.blocked_quorum_ports.contains(&id));
        if is_blocked && flow != Flow::Cut { Flow::Silent } else { flow }
    }

    fn close(&mut self, is_meant: impl Fn(Direction) -> bool) {
        for (_, near, far) in self.open.values().filter(|(way, ..)| is_meant(*way)) {
            shut(near);
            shut(far);
        }
    }
}

impl Proxy {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits until so many bytes may go on; false when the connection is to be closed.
    fn pass(&self, lane: Lane, bytes: usize) -> bool {
        let mut state = self.lock();
        loop {
            match state.flow(lane) {
                _ if state.is_over => return false,
                Flow::Open => return true,
                Flow::Cut => return false,
                Flow::SmallMtu if bytes <= SMALL_MTU_BYTES => return true,
                Flow::Silent | Flow::SmallMtu => {
                    state = self.changed.wait(state).unwrap_or_else(PoisonError::into_inner);
                }
                Flow::Slow(delay) => {
                    drop(state);
                    thread::sleep(delay);
                    return true;
                }
                Flow::Lossy => {
                    drop(state);
                    thread::sleep(retransmission_delay());
                    return true;
                }
            }
        }
    }
}

/// Mostly zero. A packet is lost four times at most, so that a stall does not outlast a test.
fn retransmission_delay() -> Duration {
    // Each `RandomState` has other keys.
    let is_lost = || RandomState::new().hash_one(()).is_multiple_of(LOSS_ONE_IN);
    (0..4).take_while(|_| is_lost()).map(|losses| RETRANSMISSION_TIMEOUT * (1 << losses)).sum()
}

fn listen(
    proxy: &Arc<Proxy>,
    lane: Lane,
    listener: TcpListener,
    target: SocketAddr,
    back: Option<SocketAddr>,
) {
    let proxy = proxy.clone();
    thread::spawn(move || {
        for near in listener.incoming().flatten() {
            if proxy.lock().is_over {
                return;
            }
            let proxy = proxy.clone();
            // A failure just breaks the link: the servers notice, so it needs no report.
            thread::spawn(move || link(&proxy, lane, near, target, back));
        }
    });
}

/// Carries one connection until either side ends it.
fn link(
    proxy: &Arc<Proxy>,
    lane: Lane,
    mut near: TcpStream,
    target: SocketAddr,
    back: Option<SocketAddr>,
) -> io::Result<()> {
    if !proxy.pass(lane, 0) {
        return Ok(());
    }
    let mut far = connect(target)?;
    near.set_nodelay(true)?;
    far.set_nodelay(true)?;
    let number = {
        let mut state = proxy.lock();
        state.last_number += 1;
        let number = state.last_number;
        state.open.insert(number, (lane.way, near.try_clone()?, far.try_clone()?));
        number
    };
    let (mut from_far, mut to_near) = (far.try_clone()?, near.try_clone()?);
    let answers = proxy.clone();
    let (from, to) = lane.way;
    let backwards = thread::spawn(move || {
        pump(&answers, Lane { way: (to, from), ..lane }, &mut from_far, &mut to_near);
    });
    let greeted = match back {
        Some(back) => greet(&mut near, &mut far, back),
        None => Ok(()),
    };
    if greeted.is_ok() {
        pump(proxy, lane, &mut near, &mut far);
    }
    shut(&near);
    shut(&far);
    let _ = backwards.join();
    proxy.lock().open.remove(&number);
    greeted
}

/// A server that has just been elected opens its port in a moment. Without the proxy the others
/// would be refused and try again; here they are connected already and must be kept waiting.
fn connect(target: SocketAddr) -> io::Result<TcpStream> {
    let deadline = Instant::now() + OPENING_TIMEOUT;
    loop {
        match TcpStream::connect(target) {
            Err(_) if Instant::now() < deadline => thread::sleep(Duration::from_millis(5)),
            connected => return connected,
        }
    }
}

/// Passes the first message of an election connection on with the proxy's address in it.
fn greet(near: &mut TcpStream, far: &mut TcpStream, back: SocketAddr) -> io::Result<()> {
    let mut received = Vec::new();
    let mut piece = [0; 4096];
    loop {
        let count = near.read(&mut piece)?;
        received.extend_from_slice(&piece[..count]);
        match InitialMessage::decode(&received) {
            Ok(Decoded::Incomplete) if count > 0 => {}
            Ok(Decoded::Whole { mut value, bytes }) if !value.addresses.is_empty() => {
                value.addresses = vec![HostPort { host: back.ip().to_string(), port: back.port() }];
                let mut message = Vec::new();
                value.encode(false, &mut message);
                message.extend_from_slice(&received[bytes..]);
                return far.write_all(&message);
            }
            // Anything else is passed on unchanged.
            _ => return far.write_all(&received),
        }
    }
}

fn pump(proxy: &Proxy, lane: Lane, from: &mut TcpStream, to: &mut TcpStream) {
    let mut piece = vec![0; 1 << 16];
    while let Ok(count) = from.read(&mut piece) {
        if !proxy.pass(lane, count) || count == 0 || to.write_all(&piece[..count]).is_err() {
            break;
        }
    }
    shut(from);
    shut(to);
}

/// Fails only for a connection that is closed already.
fn shut(stream: &TcpStream) {
    let _ = stream.shutdown(Shutdown::Both);
}
