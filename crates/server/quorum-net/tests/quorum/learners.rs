//! A leader's port and a learner's link, against each other and against raw bytes.

use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::sync::mpsc::Receiver;
use std::sync::{Arc, Barrier, OnceLock};

use proto::{OpCode, ServerId, SessionId, TxnHeader, Zxid};
use quorum_net::{
    HistorySink, HistorySource, LeaderEvent, LeaderLink, LeaderLinkSettings, LearnerEvent,
    LearnerPort, LearnerPortSettings, QuorumSasl,
};
use zab::leader::{Item, LearnerId};
use zab::wire::{FromLeader, FromLearner, HostPort, LearnerInfo, ProposedTxn};

use crate::common::*;

const SNAPSHOT_BYTES: usize = 3_000_000;
const SIGNATURE: &[u8] = b"signature";

fn snapshot() -> Vec<u8> {
    (0..SNAPSHOT_BYTES).map(|at| (at % 251) as u8).chain(SIGNATURE.iter().copied()).collect()
}

pub fn txn(counter: u32, data: &[u8]) -> ProposedTxn {
    let zxid = Zxid::new(1, counter);
    let mut record = Vec::new();
    let header =
        TxnHeader { client_id: SessionId(1), cxid: 1, zxid, time_ms: 0, op: OpCode::Create as i32 };
    header.encode(&mut record);
    record.extend_from_slice(data);
    ProposedTxn { zxid, record: record.into() }
}

/// Knows every entry and one snapshot.
pub struct History;

impl HistorySource for History {
    fn entries(
        &self,
        _: LearnerId,
        after: Zxid,
        ends: &[Zxid],
        each: &mut dyn FnMut(Zxid, &[u8]) -> io::Result<()>,
    ) -> Result<(), String> {
        for counter in after.counter() + 1..=ends[0].counter() {
            let txn = txn(counter, b"old");
            each(txn.zxid, &txn.record).map_err(|error| error.to_string())?;
        }
        Ok(())
    }

    fn tree(&self, _: &zab::history::Snapshot, _: &mut dyn Write) -> Result<(), String> {
        Err("there is none".to_owned())
    }

    fn snapshot(&self, _: LearnerId, zxid: Zxid, out: &mut dyn Write) -> Result<(), String> {
        if zxid != Zxid::new(1, 5) {
            return Err(format!("there is no snapshot {zxid:?}"));
        }
        out.write_all(&snapshot()).map_err(|error| error.to_string())
    }
}

/// Takes the snapshot of [`History`].
pub struct Sink;

impl HistorySink for Sink {
    fn receive(&self, zxid: Zxid, stream: &mut dyn Read) -> Result<i64, String> {
        assert_eq!(zxid, Zxid::new(1, 5));
        let mut got = vec![0; SNAPSHOT_BYTES + SIGNATURE.len()];
        // Read sizes that align with no boundary.
        for piece in got.chunks_mut(77_777) {
            stream.read_exact(piece).map_err(|error| error.to_string())?;
        }
        assert!(got == snapshot());
        Ok(0)
    }

    fn mark(&self) -> Receiver<()> {
        std::sync::mpsc::channel().1
    }
}

fn lead(endpoint: &HostPort) -> (LearnerPort, Receiver<LearnerEvent>) {
    lead_with(endpoint, None)
}

pub fn lead_with(
    endpoint: &HostPort,
    sasl: Option<QuorumSasl>,
) -> (LearnerPort, Receiver<LearnerEvent>) {
    let mut settings = LearnerPortSettings::new(vec![endpoint.clone()]);
    settings.waiting_max_bytes = 20 << 20;
    settings.sasl = sasl.map(Arc::new);
    let (callback, events) = events();
    (LearnerPort::start(settings, Arc::new(History), callback).unwrap(), events)
}

fn follow(endpoint: &HostPort) -> (LeaderLink, Receiver<LeaderEvent>) {
    follow_with(endpoint, None)
}

pub fn follow_with(
    endpoint: &HostPort,
    sasl: Option<QuorumSasl>,
) -> (LeaderLink, Receiver<LeaderEvent>) {
    let mut settings = LeaderLinkSettings::new(vec![endpoint.clone()]);
    settings.attempts = u32::MAX;
    settings.connect_timeout = TIMEOUT;
    settings.sasl = sasl.map(Arc::new);
    let (callback, events) = events();
    (LeaderLink::connect(settings, Arc::new(Sink), callback).unwrap(), events)
}

pub fn connected(events: &Receiver<LearnerEvent>) -> LearnerId {
    wait_for(events, |event| match event {
        LearnerEvent::Connected(learner, _) => Some(learner),
        _ => None,
    })
}

#[track_caller]
pub fn disconnected(events: &Receiver<LearnerEvent>, whom: LearnerId) -> String {
    wait_for(events, |event| match event {
        LearnerEvent::Disconnected(learner, why) if learner == whom => Some(why),
        _ => None,
    })
}

pub fn commit(counter: u32) -> FromLeader {
    FromLeader::Commit { zxid: Zxid::new(1, counter) }
}

#[test]
fn thousands_of_packets_arrive_in_order_both_ways() {
    const COUNT: u32 = 20_000;
    let endpoint = endpoint();
    let (follower, from_leader) = follow(&endpoint);
    let (leader, from_learners) = lead(&endpoint);
    let learner = connected(&from_learners);
    let proposal = |counter| FromLeader::Proposal(txn(counter, b"data"));
    for counter in 0..COUNT {
        leader.send(learner, vec![Item::Packet(proposal(counter)), Item::Packet(commit(counter))]);
        follower.send(vec![FromLearner::Ack { zxid: Zxid::new(1, counter) }]);
    }
    let mut expected =
        (0..COUNT).flat_map(|counter| [proposal(counter), commit(counter)]).peekable();
    wait_for(&from_leader, |event| {
        if let LeaderEvent::Packets(packets) = event {
            packets.into_iter().for_each(|packet| assert_eq!(Some(packet), expected.next()));
        }
        expected.peek().is_none().then_some(())
    });
    let mut next = 0;
    wait_for(&from_learners, |event| {
        if let LearnerEvent::Packets(_, packets) = event {
            for packet in packets {
                assert_eq!(packet, FromLearner::Ack { zxid: Zxid::new(1, next) });
                next += 1;
            }
        }
        (next == COUNT).then_some(())
    });
}

#[test]
fn a_snapshot_and_old_entries_come_between_packets() {
    let endpoint = endpoint();
    let (leader, from_learners) = lead(&endpoint);
    let (_follower, from_leader) = follow(&endpoint);
    let learner = connected(&from_learners);
    let (after, upto) = (Zxid::new(1, 5), Zxid::new(1, 8));
    let items = vec![
        Item::Packet(commit(100)),
        Item::Snapshot { zxid: after },
        Item::entries(after, upto),
        Item::Packet(FromLeader::UpToDate),
    ];
    leader.send(learner, items);

    let mut received_events = Vec::new();
    wait_for(&from_leader, |event| {
        match event {
            LeaderEvent::Packets(packets) => {
                received_events
                    .extend(packets.iter().map(|packet| format!("{:?}", packet.to_packet().kind)));
            }
            LeaderEvent::SnapshotReceived(_) => received_events.push("the snapshot".to_owned()),
            LeaderEvent::Connected(_) | LeaderEvent::Progress => {}
            LeaderEvent::Disconnected(why) => panic!("{why}"),
        }
        (received_events.last().is_some_and(|last| last == "UpToDate")).then_some(())
    });
    let entry = "Proposal Commit";
    assert_eq!(
        received_events.join(" "),
        format!("Commit Snap the snapshot {entry} {entry} {entry} UpToDate")
    );
}

#[test]
fn a_history_that_fails_ends_the_connection_with_its_reason() {
    let endpoint = endpoint();
    let (leader, from_learners) = lead(&endpoint);
    let (_follower, from_leader) = follow(&endpoint);
    let learner = connected(&from_learners);
    leader.send(learner, vec![Item::Snapshot { zxid: Zxid::new(1, 6) }]);
    assert!(disconnected(&from_learners, learner).starts_with("there is no snapshot"));
    wait_for(&from_leader, |event| matches!(event, LeaderEvent::Disconnected(_)).then_some(()));
}

#[test]
fn a_stalled_learner_is_disconnected_without_affecting_others() {
    let endpoint = endpoint();
    let (leader, from_learners) = lead(&endpoint);
    let lazy = connect(&endpoint);
    let learner = connected(&from_learners);
    let (_follower, from_leader) = follow(&endpoint);
    let good = connected(&from_learners);
    let proposal = FromLeader::Proposal(txn(1, &vec![0; 1 << 20]));
    let why = loop {
        leader.send(learner, vec![Item::Packet(proposal.clone())]);
        match from_learners.try_recv() {
            Ok(LearnerEvent::Disconnected(learner_gone, why)) => {
                assert_eq!(learner_gone, learner);
                break why;
            }
            _ => std::thread::yield_now(),
        }
    };
    assert!(why.starts_with("the learner reads too slowly"), "{why}");
    leader.send(good, vec![Item::Packet(FromLeader::UpToDate)]);
    wait_for(&from_leader, |event| {
        matches!(event, LeaderEvent::Packets(p) if p == [FromLeader::UpToDate]).then_some(())
    });
    drop(lazy);
}

#[test]
fn an_invalid_packet_closes_the_connection() {
    let endpoint = endpoint();
    let (_leader, from_learners) = lead(&endpoint);
    let socket = connect(&endpoint);
    let learner = connected(&from_learners);
    let info = LearnerInfo {
        server: Some(ServerId(1)),
        protocol_version: 1,
        config_version: 0,
        extension: None,
    };
    let hello = FromLearner::FollowerInfo { accepted_epoch: zab::Epoch(3), info };
    let mut bytes = Vec::new();
    hello.to_packet().encode(&mut bytes);
    bytes.extend_from_slice(b"GET / HTTP/1.1\r\n\r\n");
    say(&socket, &bytes);
    wait_for(&from_learners, |event| {
        matches!(event, LearnerEvent::Packets(_, packets) if packets == [hello.clone()])
            .then_some(())
    });
    let why = disconnected(&from_learners, learner);
    assert!(why.starts_with("invalid packet from the learner"), "{why}");
    expect_end(&socket);
}

#[test]
fn both_sides_notice_when_the_other_is_gone() {
    let _spawning = lock_spawning();
    let endpoint = endpoint();
    let (leader, from_learners) = lead(&endpoint);
    let (follower, from_leader) = follow(&endpoint);
    let learner = connected(&from_learners);
    follower.stop();
    disconnected(&from_learners, learner);
    assert!(!from_leader.try_iter().any(|event| matches!(event, LeaderEvent::Disconnected(_))));

    let (_follower, from_leader) = follow(&endpoint);
    let learner = connected(&from_learners);
    leader.close(learner);
    assert_eq!(disconnected(&from_learners, learner), "this server closed it");
    wait_for(&from_leader, |event| matches!(event, LeaderEvent::Disconnected(_)).then_some(()));
    leader.stop();
    assert!(TcpStream::connect((endpoint.host.as_str(), endpoint.port)).is_err());
}

/// Its log hangs between two waits at the barrier.
struct Hanging(Barrier);

impl HistorySource for Hanging {
    fn entries(
        &self,
        _: LearnerId,
        _: Zxid,
        _: &[Zxid],
        _: &mut dyn FnMut(Zxid, &[u8]) -> io::Result<()>,
    ) -> Result<(), String> {
        self.0.wait();
        self.0.wait();
        Ok(())
    }

    fn tree(&self, _: &zab::history::Snapshot, _: &mut dyn Write) -> Result<(), String> {
        Err("there is none".to_owned())
    }

    fn snapshot(&self, _: LearnerId, _: Zxid, _: &mut dyn Write) -> Result<(), String> {
        Err("there is none".to_owned())
    }
}

#[test]
fn a_leader_stops_while_its_log_hangs() {
    let (endpoint, history) = (endpoint(), Arc::new(Hanging(Barrier::new(2))));
    let (callback, from_learners) = events();
    let settings = LearnerPortSettings::new(vec![endpoint.clone()]);
    let leader = LearnerPort::start(settings, history.clone(), callback).unwrap();
    let socket = connect(&endpoint);
    let entries = Item::Entries { after: Zxid::ZERO, ends: vec![Zxid::new(1, 1)], recent: vec![] };
    leader.send(connected(&from_learners), vec![entries]);
    history.0.wait();
    let (told, stopped) = events::<()>();
    std::thread::spawn(move || {
        leader.stop();
        told(());
    });
    assert_eq!(stopped.recv_timeout(TIMEOUT), Ok(()));
    expect_end(&socket);
    history.0.wait();
}

#[test]
fn a_leader_that_does_not_listen_is_reported() {
    let mut settings = LeaderLinkSettings::new(vec![endpoint()]);
    settings.attempts = 2;
    let (callback, events) = events();
    let _link = LeaderLink::connect(settings, Arc::new(Sink), callback).unwrap();
    let why = wait_for(&events, |event| match event {
        LeaderEvent::Disconnected(why) => Some(why),
        _ => None,
    });
    assert!(why.starts_with("cannot connect to the leader's quorum port"), "{why}");
}

#[test]
fn half_a_snapshot_is_no_snapshot() {
    let endpoint = endpoint();
    let listener = listen(&endpoint);
    let (_follower, from_leader) = follow(&endpoint);
    let leader = accept(&listener);
    let mut bytes = Vec::new();
    FromLeader::Snap { zxid: Zxid::new(1, 5) }.to_packet().encode(&mut bytes);
    bytes.extend_from_slice(&snapshot()[..SNAPSHOT_BYTES / 2]);
    say(&leader, &bytes);
    drop(leader);
    wait_for(&from_leader, |event| {
        assert!(!matches!(event, LeaderEvent::SnapshotReceived(_)));
        matches!(event, LeaderEvent::Disconnected(_)).then_some(())
    });
}

#[test]
fn a_link_can_be_stopped_from_its_callback() {
    let endpoint = endpoint();
    let listener = listen(&endpoint);
    let link = Arc::new(OnceLock::<LeaderLink>::new());
    let (told, events) = events::<&str>();
    let own = link.clone();
    let callback = Arc::new(move |event| {
        if let LeaderEvent::Packets(_) = event {
            own.wait().stop();
            told("stopped");
        } else if let LeaderEvent::Disconnected(_) = event {
            told("too late");
        }
    });
    let settings = LeaderLinkSettings::new(vec![endpoint]);
    link.set(LeaderLink::connect(settings, Arc::new(Sink), callback).unwrap()).unwrap();
    let leader = accept(&listener);
    let mut bytes = Vec::new();
    FromLeader::UpToDate.to_packet().encode(&mut bytes);
    say(&leader, &bytes);
    assert_eq!(events.recv_timeout(TIMEOUT), Ok("stopped"));
    expect_end(&leader);
    link.wait().stop();
    assert!(events.try_recv().is_err());
}
