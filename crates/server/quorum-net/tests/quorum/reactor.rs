//! Connections that are read by a reactor, which the test plays.

use std::net::TcpStream;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::Duration;

use proto::Zxid;
use quorum_net::{
    LeaderEvent, LeaderLink, LeaderLinkSettings, LearnerEvent, LearnerPort, LearnerPortSettings,
    QuorumKeys, QuorumTls, Reactor, ReadHalf, ReadStatus,
};
use testkit::keys::Keys;
use zab::leader::{Item, LearnerId};
use zab::wire::{FromLeader, FromLearner, QuorumPacket};

use crate::common::*;
use crate::learners::{History, Sink, commit, connected, disconnected, txn};

#[derive(Debug)]
struct Test(Sender<ReadHalf>);

impl Reactor for Test {
    fn register(&self, half: ReadHalf) {
        self.0.send(half).unwrap();
    }
}

fn reactor() -> (Option<Arc<dyn Reactor>>, Receiver<ReadHalf>) {
    let (sender, halves) = channel();
    (Some(Arc::new(Test(sender))), halves)
}

fn bytes(packet: &QuorumPacket) -> Vec<u8> {
    let mut bytes = Vec::new();
    packet.encode(&mut bytes);
    bytes
}

/// Waits until the socket is readable, as a reactor does, and reads once.
fn read(half: &mut ReadHalf) -> ReadStatus {
    // The read reports any error, too.
    let _ = half.socket().unwrap().peek(&mut [0]);
    half.read()
}

fn ack(counter: u32) -> FromLearner {
    FromLearner::Ack { zxid: Zxid::new(1, counter) }
}

/// A link that has received UPTODATE from the test.
struct Following {
    link: LeaderLink,
    events: Receiver<LeaderEvent>,
    leader: TcpStream,
    half: ReadHalf,
}

fn following() -> Following {
    let endpoint = endpoint();
    let listener = listen(&endpoint);
    let (mut settings, halves) = (LeaderLinkSettings::new(vec![endpoint]), reactor());
    settings.reactor = halves.0;
    let (callback, events) = events();
    let link = LeaderLink::connect(settings, Arc::new(Sink), callback).unwrap();
    let leader = accept(&listener);
    for packet in [commit(1), commit(2), FromLeader::UpToDate] {
        assert!(halves.1.try_recv().is_err(), "who synchronizes may have to wait for the disk");
        say(&leader, &bytes(&packet.to_packet()));
        assert_eq!(from_leader(&events), [packet]);
    }
    Following { link, events, leader, half: halves.1.recv_timeout(TIMEOUT).unwrap() }
}

fn from_leader(events: &Receiver<LeaderEvent>) -> Vec<FromLeader> {
    wait_for(events, |event| match event {
        LeaderEvent::Packets(packets) => Some(packets),
        LeaderEvent::Disconnected(why) => panic!("{why}"),
        _ => None,
    })
}

fn end_of(events: &Receiver<LeaderEvent>) -> String {
    wait_for(events, |event| match event {
        LeaderEvent::Disconnected(why) => Some(why),
        _ => None,
    })
}

/// A port that has received one packet from the test.
struct Leading {
    _port: LearnerPort,
    events: Receiver<LearnerEvent>,
    learner: (LearnerId, TcpStream),
    half: ReadHalf,
}

fn leading(read_timeout: Duration) -> Leading {
    let endpoint = endpoint();
    let (mut settings, halves) = (LearnerPortSettings::new(vec![endpoint.clone()]), reactor());
    (settings.reactor, settings.read_timeout) = (halves.0, read_timeout);
    let (callback, events) = events();
    let _port = LearnerPort::start(settings, Arc::new(History), callback).unwrap();
    let socket = connect(&endpoint);
    say(&socket, &bytes(&ack(1).to_packet()));
    let learner = (connected(&events), socket);
    assert_eq!(from_learner(&events), [ack(1)]);
    Leading { _port, events, learner, half: halves.1.recv_timeout(TIMEOUT).unwrap() }
}

fn from_learner(events: &Receiver<LearnerEvent>) -> Vec<FromLearner> {
    wait_for(events, |event| match event {
        LearnerEvent::Packets(_, packets) => Some(packets),
        LearnerEvent::Disconnected(_, why) => panic!("{why}"),
        _ => None,
    })
}

/// The parts of a large packet are reported if it takes long.
fn is_no_progress(event: &LeaderEvent) -> bool {
    !matches!(event, LeaderEvent::Progress)
}

#[test]
fn reactor_reads_never_block_and_report_what_is_left() {
    let Following { link: _link, events, leader, mut half } = following();
    assert_eq!(half.read(), ReadStatus::WouldBlock);
    say(&leader, &bytes(&commit(3).to_packet()));
    assert_eq!(read(&mut half), ReadStatus::Drained);
    assert_eq!(from_leader(&events), [commit(3)]);

    // Following `ReadStatus` and readiness alone must deliver every packet.
    let large = FromLeader::Proposal(txn(4, &vec![7; 900_000]));
    let mut left = ReadStatus::WouldBlock;
    std::thread::scope(|scope| {
        scope.spawn(|| say(&leader, &bytes(&large.to_packet())));
        let event = loop {
            left = if left == ReadStatus::More { half.read() } else { read(&mut half) };
            if let Some(event) = events.try_iter().find(is_no_progress) {
                break event;
            }
        };
        assert!(matches!(event, LeaderEvent::Packets(packets) if packets == [large.clone()]));
    });
}

#[test]
fn a_read_half_dropped_within_a_packet_loses_nothing() {
    let Following { link: _link, events, leader, mut half } = following();
    let packet = bytes(&commit(3).to_packet());
    say(&leader, &packet[..7]);
    read(&mut half);
    drop(half);
    say(&leader, &packet[7..]);
    assert_eq!(from_leader(&events), [commit(3)]);

    let Leading { _port, events, learner: (_, learner), mut half } = leading(TIMEOUT);
    let packet = bytes(&ack(2).to_packet());
    say(&learner, &packet[..7]);
    read(&mut half);
    drop(half);
    say(&learner, &packet[7..]);
    assert_eq!(from_learner(&events), [ack(2)]);
}

#[test]
fn the_end_comes_behind_the_last_packet_and_has_its_reason() {
    let Following { link: _link, events, leader, mut half } = following();
    say(&leader, &bytes(&commit(3).to_packet()));
    drop(leader);
    while read(&mut half) != ReadStatus::Closed {}
    assert_eq!(from_leader(&events), [commit(3)]);
    assert_eq!(end_of(&events), "the leader closed the connection");

    let Following { link: _link, events, leader, mut half } = following();
    say(&leader, &bytes(&FromLeader::Snap { zxid: Zxid::new(1, 5) }.to_packet()));
    assert_eq!(read(&mut half), ReadStatus::Closed);
    assert!(end_of(&events).ends_with("SNAP after UPTODATE"));

    let Leading { _port, events, learner: (id, learner), mut half } = leading(TIMEOUT);
    say(&learner, b"GET / HTTP/1.1\r\n\r\n");
    assert_eq!(read(&mut half), ReadStatus::Closed);
    assert!(disconnected(&events, id).starts_with("invalid packet from the learner"));
    expect_end(&learner);
}

#[test]
fn stopping_closes_the_read_half() {
    let Following { link, events, leader, mut half } = following();
    std::thread::scope(|scope| {
        scope.spawn(|| link.stop());
        assert_eq!(read(&mut half), ReadStatus::Closed);
    });
    expect_end(&leader);
    assert!(events.try_recv().is_err());
}

#[test]
fn the_read_timeout_applies_while_the_reactor_reads() {
    let Leading { _port, events, learner: (id, learner), mut half } =
        leading(Duration::from_secs(2));
    expect_end(&learner);
    assert_eq!(read(&mut half), ReadStatus::Closed);
    assert_eq!(disconnected(&events, id), "read timed out after 2000 ms");
}

fn quorum_tls(keys: &Keys) -> Option<Arc<QuorumTls>> {
    let (key, trust) = (keys.text("server.pem"), keys.text("ca.pem"));
    let settings = tls::Settings::read(tls::Family::Servers, |name| match name {
        "zookeeper.ssl.quorum.keyStore.location" => Some(&*key),
        "zookeeper.ssl.quorum.trustStore.location" => Some(&*trust),
        _ => None,
    });
    let settings = settings.unwrap();
    let connecting = tls::client_config(&settings).unwrap();
    let accepting = tls::server_config(&settings).unwrap();
    let keys = QuorumKeys { connecting, accepting, host_check: Arc::new(|_, _, _| Ok(())) };
    Some(Arc::new(QuorumTls::new(keys)))
}

/// Acts as an edge-triggered event loop: it waits for the socket only after a read said so.
fn read_until(half: &mut ReadHalf, mut is_done: impl FnMut() -> bool) {
    let socket = half.socket().unwrap();
    socket.set_read_timeout(Some(TIMEOUT)).unwrap();
    loop {
        let status = half.read();
        assert_ne!(status, ReadStatus::Closed);
        if is_done() {
            return;
        }
        if status != ReadStatus::More {
            socket.peek(&mut [0]).expect("more bytes");
        }
    }
}

#[test]
fn tls_connections_are_read_by_the_reactor_and_survive_a_full_socket() {
    let _spawning = lock_spawning();
    let Some(keys) = Keys::for_test("quorum TLS in a reactor") else { return };
    let address = endpoint();
    let (mut settings, leader_reactor) =
        (LearnerPortSettings::new(vec![address.clone()]), reactor());
    (settings.reactor, settings.tls) = (leader_reactor.0, quorum_tls(&keys));
    let (callback, leader_events) = events();
    let port = LearnerPort::start(settings, Arc::new(History), callback).unwrap();
    let (mut settings, learner_reactor) = (LeaderLinkSettings::new(vec![address]), reactor());
    (settings.reactor, settings.tls) = (learner_reactor.0, quorum_tls(&keys));
    let (callback, learner_events) = events();
    let link = LeaderLink::connect(settings, Arc::new(Sink), callback).unwrap();

    link.send(vec![ack(1)]);
    let learner = connected(&leader_events);
    assert_eq!(from_learner(&leader_events), [ack(1)]);
    port.send(learner, vec![Item::Packet(FromLeader::UpToDate)]);
    assert_eq!(from_leader(&learner_events), [FromLeader::UpToDate]);
    let mut leader_half = leader_reactor.1.recv_timeout(TIMEOUT).unwrap();
    let mut learner_half = learner_reactor.1.recv_timeout(TIMEOUT).unwrap();
    assert_eq!(learner_half.read(), ReadStatus::WouldBlock);

    // Nobody reads yet, so the socket fills and the writer thread takes over within a record.
    let sent: Vec<_> =
        (1..400).map(|at| FromLeader::Proposal(txn(at, &[at as u8; 50_001]))).collect();
    sent.iter().for_each(|packet| port.send(learner, vec![Item::Packet(packet.clone())]));
    let mut received = Vec::new();
    read_until(&mut learner_half, || {
        for event in learner_events.try_iter().filter(is_no_progress) {
            let LeaderEvent::Packets(packets) = event else { panic!("{event:?}") };
            received.extend(packets);
        }
        received.len() >= sent.len()
    });
    assert!(received == sent);

    link.send(vec![ack(2)]);
    read_until(&mut leader_half, || {
        let is_ack = |event| matches!(event, LearnerEvent::Packets(_, it) if it == [ack(2)]);
        leader_events.try_iter().any(is_ack)
    });
}
