//! Connections that somebody reads in place of their threads. Here that is the test.

use std::net::TcpStream;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::Duration;

use proto::Zxid;
use quorum_net::{
    Borrower, LeaderEvent, LeaderLink, LeaderLinkSettings, LearnerEvent, LearnerPort,
    LearnerPortSettings, Left, Loan,
};
use zab::leader::LearnerId;
use zab::wire::{FromLeader, FromLearner, QuorumPacket};

use crate::common::*;
use crate::learners::{History, Sink, commit, connected, disconnected, txn};

#[derive(Debug)]
struct Test(Sender<Loan>);

impl Borrower for Test {
    fn take(&self, loan: Loan) {
        self.0.send(loan).unwrap();
    }
}

fn borrower() -> (Option<Arc<dyn Borrower>>, Receiver<Loan>) {
    let (sender, loans) = channel();
    (Some(Arc::new(Test(sender))), loans)
}

fn bytes(packet: &QuorumPacket) -> Vec<u8> {
    let mut bytes = Vec::new();
    packet.encode(&mut bytes);
    bytes
}

/// Waits until the socket has something, as a borrower does, and reads once.
fn read(loan: &mut Loan) -> Left {
    // Whatever is wrong, the read finds it, too.
    let _ = loan.socket().unwrap().peek(&mut [0]);
    loan.read()
}

fn ack(counter: u32) -> FromLearner {
    FromLearner::Ack { zxid: Zxid::new(1, counter) }
}

/// A link that has heard UPTODATE from the test.
struct Following {
    link: LeaderLink,
    events: Receiver<LeaderEvent>,
    leader: TcpStream,
    loan: Loan,
}

fn following() -> Following {
    let place = place();
    let listener = listen(&place);
    let (mut settings, loans) = (LeaderLinkSettings::new(vec![place]), borrower());
    settings.borrower = loans.0;
    let (callback, events) = events();
    let link = LeaderLink::connect(settings, Arc::new(Sink), callback).unwrap();
    let leader = accept(&listener);
    for packet in [commit(1), commit(2), FromLeader::UpToDate] {
        assert!(loans.1.try_recv().is_err(), "who synchronizes may have to wait for the disk");
        say(&leader, &bytes(&packet.to_packet()));
        assert_eq!(from_leader(&events), [packet]);
    }
    Following { link, events, leader, loan: loans.1.recv_timeout(PATIENCE).unwrap() }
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

/// A port that has heard one packet from the test.
struct Leading {
    _port: LearnerPort,
    events: Receiver<LearnerEvent>,
    learner: (LearnerId, TcpStream),
    loan: Loan,
}

fn leading(silence_max: Duration) -> Leading {
    let place = place();
    let (mut settings, loans) = (LearnerPortSettings::new(vec![place.clone()]), borrower());
    (settings.borrower, settings.silence_max) = (loans.0, silence_max);
    let (callback, events) = events();
    let _port = LearnerPort::start(settings, Arc::new(History), callback).unwrap();
    let socket = connect(&place);
    say(&socket, &bytes(&ack(1).to_packet()));
    let learner = (connected(&events), socket);
    assert_eq!(from_learner(&events), [ack(1)]);
    Leading { _port, events, learner, loan: loans.1.recv_timeout(PATIENCE).unwrap() }
}

fn from_learner(events: &Receiver<LearnerEvent>) -> Vec<FromLearner> {
    wait_for(events, |event| match event {
        LearnerEvent::Packets(_, packets) => Some(packets),
        LearnerEvent::Disconnected(_, why) => panic!("{why}"),
        _ => None,
    })
}

#[test]
fn the_borrower_never_waits_and_is_told_what_is_left() {
    let Following { link: _link, events, leader, mut loan } = following();
    assert_eq!(loan.read(), Left::Nothing);
    say(&leader, &bytes(&commit(3).to_packet()));
    assert_eq!(read(&mut loan), Left::NoBytes);
    assert_eq!(from_leader(&events), [commit(3)]);

    // Whoever goes by what is left, and by the socket's word otherwise, gets all of it.
    let large = FromLeader::Proposal(txn(4, &vec![7; 900_000]));
    let mut left = Left::Nothing;
    std::thread::scope(|scope| {
        scope.spawn(|| say(&leader, &bytes(&large.to_packet())));
        let event = loop {
            left = if left == Left::More { loan.read() } else { read(&mut loan) };
            if let Ok(event) = events.try_recv() {
                break event;
            }
        };
        assert!(matches!(event, LeaderEvent::Packets(packets) if packets == [large.clone()]));
    });
}

#[test]
fn a_loan_that_is_dropped_in_the_middle_of_a_packet_loses_nothing() {
    let Following { link: _link, events, leader, mut loan } = following();
    let packet = bytes(&commit(3).to_packet());
    say(&leader, &packet[..7]);
    read(&mut loan);
    drop(loan);
    say(&leader, &packet[7..]);
    assert_eq!(from_leader(&events), [commit(3)]);

    let Leading { _port, events, learner: (_, learner), mut loan } = leading(PATIENCE);
    let packet = bytes(&ack(2).to_packet());
    say(&learner, &packet[..7]);
    read(&mut loan);
    drop(loan);
    say(&learner, &packet[7..]);
    assert_eq!(from_learner(&events), [ack(2)]);
}

#[test]
fn the_end_comes_behind_the_last_packet_and_has_its_reason() {
    let Following { link: _link, events, leader, mut loan } = following();
    say(&leader, &bytes(&commit(3).to_packet()));
    drop(leader);
    while read(&mut loan) != Left::End {}
    assert_eq!(from_leader(&events), [commit(3)]);
    assert_eq!(end_of(&events), "the leader closed the connection");

    let Following { link: _link, events, leader, mut loan } = following();
    say(&leader, &bytes(&FromLeader::Snap { zxid: Zxid::new(1, 5) }.to_packet()));
    assert_eq!(read(&mut loan), Left::End);
    assert!(end_of(&events).ends_with("SNAP after UPTODATE"));

    let Leading { _port, events, learner: (id, learner), mut loan } = leading(PATIENCE);
    say(&learner, b"GET / HTTP/1.1\r\n\r\n");
    assert_eq!(read(&mut loan), Left::End);
    assert!(disconnected(&events, id).starts_with("it sent what no learner sends"));
    expect_end(&learner);
}

#[test]
fn stopping_ends_the_loan() {
    let Following { link, events, leader, mut loan } = following();
    std::thread::scope(|scope| {
        scope.spawn(|| link.stop());
        assert_eq!(read(&mut loan), Left::End);
    });
    expect_end(&leader);
    assert!(events.try_recv().is_err());
}

#[test]
fn a_silent_learner_is_given_up_while_it_is_lent() {
    let Leading { _port, events, learner: (id, learner), mut loan } =
        leading(Duration::from_secs(2));
    expect_end(&learner);
    assert_eq!(read(&mut loan), Left::End);
    assert_eq!(disconnected(&events, id), "it said nothing for 2000 ms");
}
