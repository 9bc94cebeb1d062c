use std::collections::BTreeMap;
use std::fmt::Debug;
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::mpsc::{Receiver, channel};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use proto::{ServerId, Zxid};
use quorum_net::{ElectionEvent, ElectionPort, ElectionSettings};
use testkit::process::{free_port, loopback};
use zab::ServerState;
use zab::wire::{HostPort, InitialMessage, Notification, put_election_frame};

/// Far more than anything takes, even on a loaded machine.
pub const TIMEOUT: Duration = Duration::from_secs(60);

/// Held by tests that start processes, and by those that expect a closed port: until its `exec`,
/// a child keeps every listener of this process open.
pub fn lock_spawning() -> MutexGuard<'static, ()> {
    static SPAWNING: Mutex<()> = Mutex::new(());
    SPAWNING.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A loopback address with a free port.
pub fn endpoint() -> HostPort {
    HostPort { host: "127.0.0.1".to_owned(), port: free_port().unwrap() }
}

/// A callback and the receiver of its events.
pub fn events<T: Send + 'static>() -> (Arc<dyn Fn(T) + Send + Sync>, Receiver<T>) {
    let (sender, receiver) = channel();
    // The test may have dropped the receiver.
    (Arc::new(move |event| drop(sender.send(event))), receiver)
}

/// The first event that `pick` accepts; others are skipped.
#[track_caller]
pub fn wait_for<T: Debug, R>(events: &Receiver<T>, mut pick: impl FnMut(T) -> Option<R>) -> R {
    loop {
        if let Some(found) = pick(events.recv_timeout(TIMEOUT).expect("an event")) {
            return found;
        }
    }
}

/// The election port of server `me` in an ensemble of these.
pub fn start(me: i64, slots: &BTreeMap<i64, HostPort>) -> (ElectionPort, Receiver<ElectionEvent>) {
    start_with(me, slots, |_| ())
}

pub fn start_with(
    me: i64,
    slots: &BTreeMap<i64, HostPort>,
    adjust: impl FnOnce(&mut ElectionSettings),
) -> (ElectionPort, Receiver<ElectionEvent>) {
    let members =
        slots.iter().map(|(id, endpoint)| (ServerId(*id), vec![endpoint.clone()])).collect();
    let mut settings = ElectionSettings::new(ServerId(me), vec![slots[&me].clone()], members);
    adjust(&mut settings);
    let (callback, events) = events();
    (ElectionPort::start(settings, callback).unwrap(), events)
}

/// A vote that is identified by its round.
pub fn vote(round: i64) -> Notification {
    Notification {
        state: ServerState::Looking,
        leader: ServerId(2),
        zxid: Zxid(7),
        round,
        peer_epoch: 1,
        version: Notification::VERSION,
        config: Some(zab::wire::ConfigText::new("version=0")),
        proposed: None,
        status: None,
    }
}

pub fn framed(notification: &Notification) -> Vec<u8> {
    let (mut message, mut frame) = (Vec::new(), Vec::new());
    notification.encode(&mut message);
    put_election_frame(&mut frame, &message);
    frame
}

pub fn initial_message(server: i64, endpoint: &HostPort) -> Vec<u8> {
    let mut bytes = Vec::new();
    let message = InitialMessage { server: ServerId(server), addresses: vec![endpoint.clone()] };
    message.encode(false, &mut bytes);
    bytes
}

#[track_caller]
pub fn wait_for_vote(events: &Receiver<ElectionEvent>, from: i64, round: i64) {
    wait_for(events, |event| match event {
        ElectionEvent::Notification { from: sender, notification } => {
            (sender == ServerId(from) && notification.round == round).then_some(())
        }
        _ => None,
    });
}

#[track_caller]
pub fn wait_for_link(events: &Receiver<ElectionEvent>, to: i64) {
    wait_for(events, |event| {
        matches!(event, ElectionEvent::LinkUp(server) if server == ServerId(to)).then_some(())
    });
}

pub fn listen(endpoint: &HostPort) -> TcpListener {
    let listener = TcpListener::bind(loopback(endpoint.port)).unwrap();
    // For `accept`, too.
    socket2::SockRef::from(&listener).set_read_timeout(Some(TIMEOUT)).unwrap();
    listener
}

/// A connection to `endpoint`, tried until somebody listens there.
pub fn connect(endpoint: &HostPort) -> TcpStream {
    let mut socket = None;
    testkit::poll::wait_until("the port is open", || {
        socket = TcpStream::connect(loopback(endpoint.port)).ok();
        socket.is_some()
    });
    with_timeouts(socket.unwrap())
}

pub fn accept(listener: &TcpListener) -> TcpStream {
    with_timeouts(listener.accept().unwrap().0)
}

fn with_timeouts(socket: TcpStream) -> TcpStream {
    socket.set_read_timeout(Some(TIMEOUT)).unwrap();
    socket
}

/// Reads exactly these bytes.
#[track_caller]
pub fn expect(mut socket: &TcpStream, bytes: &[u8]) {
    let mut got = vec![0; bytes.len()];
    socket.read_exact(&mut got).unwrap();
    assert_eq!(got, bytes);
}

/// Waits for the other side to close the connection; nothing else may come.
#[track_caller]
pub fn expect_end(mut socket: &TcpStream) {
    match socket.read(&mut [0; 100]) {
        Ok(count) => assert_eq!(count, 0),
        Err(error) => assert_eq!(error.kind(), std::io::ErrorKind::ConnectionReset),
    }
}

pub fn say(mut socket: &TcpStream, bytes: &[u8]) {
    socket.write_all(bytes).unwrap();
}
