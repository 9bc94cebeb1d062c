//! Sessions that go from server to server, end, and have ephemeral nodes.

use std::thread;
use std::time::{Duration, Instant};

use conformance::faults::LINEARIZABLE_READS;
use conformance::history::Order;
use proto::{CreateMode, ErrorCode, EventKind, OpCode, Txn};
use testkit::client::{Client, Error, Hello, Packet, request};
use testkit::ensemble::{Ensemble, EnsembleOptions, Mode};
use testkit::java::ServerKind::{self, Java, Ox};
use testkit::java::{java_class_path, skip};

const EPHEMERAL: i32 = CreateMode::Ephemeral as i32;

/// Sees everything that was done before.
fn synced(ensemble: &Ensemble, id: u8) -> Client {
    let mut client = ensemble.client(id).unwrap();
    client.call(OpCode::Sync, &request::path(Some("/"))).unwrap();
    client
}

fn late_part() -> request::Part {
    request::Part::new(OpCode::SetData, request::set_data(Some("/mine"), Some(b"late"), -1))
}

/// A session goes round all servers. What it left behind cannot write any more, and its ephemeral
/// node ends once, with the session.
fn a_session_goes_round(kinds: [ServerKind; 3]) {
    let ensemble = EnsembleOptions::voters(kinds).start().unwrap();
    let mut client = ensemble.client(1).unwrap();
    client.create("/mine", b"", EPHEMERAL).unwrap();
    let mut watcher = synced(&ensemble, 3);
    assert!(watcher.exists("/mine", true).unwrap().is_some());
    for id in [2, 3, 1, 3, 2] {
        // A server that is behind what the client has seen does not take it.
        let hello =
            Hello { last_zxid_seen: client.last_zxid(), ..Hello::resume(client.greeting()) };
        let mut moved = None;
        let takes = |ensemble: &Ensemble| {
            moved = ensemble.connect(id, &hello).ok();
            moved.is_some()
        };
        ensemble.wait_until("the server takes the session", takes).unwrap();
        let mut moved = moved.unwrap();
        assert_eq!(moved.session_id(), client.session_id());
        moved.set_data("/mine", &[id], -1).unwrap();
        let late = match id {
            3 => client.multi(&[late_part()]).map(drop),
            _ => client.set_data("/mine", b"late", -1).map(drop),
        };
        assert!(matches!(late, Err(Error::Closed)), "{kinds:?}, moved to {id}: {late:?}");
        assert_eq!(moved.get_data("/mine", false).unwrap().0, [id]);
        client = moved;
    }
    client.close_session().unwrap();
    for id in [1, 2, 3] {
        assert_eq!(synced(&ensemble, id).exists("/mine", false).unwrap(), None, "server {id}");
    }
    // The watch fired at the first change; what follows is of no interest to it.
    let Packet::Event(event) = watcher.receive().unwrap() else { panic!("no event") };
    assert_eq!(event.event.kind, EventKind::NodeDataChanged as i32);
}

/// A client that found its connection closed would reconnect, and take the session back.
#[test]
fn a_connection_that_a_session_has_left_stays_open_until_the_session_ends() {
    let ensemble = EnsembleOptions::voters([Ox; 3]).start().unwrap();
    for (from, to) in [(1, 2), (2, 3), (3, 1)] {
        let mut left = ensemble.client(from).unwrap();
        let moved = ensemble.connect(to, &Hello::resume(left.greeting())).unwrap();
        synced(&ensemble, from);
        left.set_timeout(Duration::from_millis(100)).unwrap();
        assert!(!matches!(left.receive(), Err(Error::Closed)), "from {from}");
        moved.close_session().unwrap();
        synced(&ensemble, from);
        left.set_timeout(Duration::from_secs(5)).unwrap();
        left.wait_closed().unwrap();
    }
}

#[test]
fn a_session_moves_between_our_servers() {
    a_session_goes_round([Ox, Ox, Ox]);
}

#[test]
fn a_session_moves_between_ours_and_java() {
    match java_class_path() {
        Ok(_) => a_session_goes_round([Java, Ox, Ox]),
        Err(why) => skip("a_session_moves_between_ours_and_java", &why),
    }
}

/// Only heartbeats at a follower keep a session; without them it ends, on all servers.
#[test]
fn sessions_with_heartbeats_stay_and_silent_ones_expire() {
    const SILENT_MS: i32 = 2_000;
    const LIVING_MS: i32 = 8_000;
    let ensemble = EnsembleOptions::voters([Ox; 3]).start().unwrap();
    let leader = ensemble.wait_for_leader().unwrap();
    let others: Vec<u8> = ensemble.ids().into_iter().filter(|id| *id != leader).collect();
    let mut living = ensemble.connect(others[0], &Hello::with_timeout_ms(LIVING_MS)).unwrap();
    living.create("/living", b"", EPHEMERAL).unwrap();
    let mut silent = ensemble.connect(others[1], &Hello::with_timeout_ms(SILENT_MS)).unwrap();
    silent.create("/silent", b"", EPHEMERAL).unwrap();
    let begun = Instant::now();
    let mut watcher = synced(&ensemble, leader);
    while begun.elapsed() < Duration::from_millis(LIVING_MS as u64 + 2_000)
        || watcher.exists("/silent", false).unwrap().is_some()
    {
        assert!(begun.elapsed() < Duration::from_secs(60), "the silent session does not end");
        living.ping().unwrap();
        watcher.ping().unwrap();
        thread::sleep(Duration::from_millis(100));
    }
    for id in ensemble.ids() {
        let mut client = synced(&ensemble, id);
        assert!(client.exists("/living", false).unwrap().is_some(), "server {id}");
        assert_eq!(client.exists("/silent", false).unwrap(), None, "server {id}");
    }
    silent.wait_closed().unwrap();
    let gone = ensemble.connect(leader, &Hello::resume(silent.greeting()));
    assert!(gone.is_err_and(|error| error.to_string().contains("refused the session")));
}

#[test]
fn a_paused_leader_asks_its_followers_before_it_expires_sessions() {
    let options = EnsembleOptions::voters([Ox; 2]).config("tickTime", 2000).config("syncLimit", 30);
    // The follower must answer reads without its leader.
    let options = options.property(LINEARIZABLE_READS, false);
    let mut ensemble = options.config("oxkeeper.heartbeatTimeoutMs", 0).start().unwrap();
    let leader = ensemble.wait_for_leader().unwrap();
    let connect = |_| ensemble.connect(3 - leader, &Hello::with_timeout_ms(6000)).unwrap();
    let [mut living, mut silent] = [(); 2].map(connect);
    silent.create("/silent", b"", EPHEMERAL).unwrap();
    ensemble.pause(leader).unwrap();
    let mut is_silent_there = || {
        thread::sleep(Duration::from_millis(100));
        living.exists("/silent", false).unwrap().is_some()
    };
    assert!((0..85).all(|_| is_silent_there()));
    ensemble.resume(leader).unwrap();
    assert!((0..600).any(|_| !is_silent_there()));
    living.create("/living", b"", EPHEMERAL).unwrap();
}

/// A session and its ephemeral node outlive the leader, and end once.
#[test]
fn a_session_outlives_its_leader() {
    let mut ensemble = EnsembleOptions::voters([Ox; 3]).start().unwrap();
    let leader = ensemble.wait_for_leader().unwrap();
    let mut client = ensemble.client(leader).unwrap();
    client.create("/mine", b"", EPHEMERAL).unwrap();
    let (greeting, session) = (client.greeting().clone(), client.session_id());
    ensemble.kill(leader);
    ensemble.wait_for_leader().unwrap();
    let next = ensemble.awake()[0];
    let serves = |ensemble: &Ensemble| ensemble.mode(next).is_some();
    ensemble.wait_until("the next server serves", serves).unwrap();
    let mut client = ensemble.connect(next, &Hello::resume(&greeting)).unwrap();
    assert!(client.exists("/mine", false).unwrap().is_some());
    client.close_session().unwrap();
    ensemble.start(leader).unwrap();
    ensemble.wait_until_equal().unwrap();
    assert_eq!(synced(&ensemble, leader).exists("/mine", false).unwrap(), None);
    let mut findings = Vec::new();
    let order = Order::read(&ensemble.all_data_dirs(), &mut findings).unwrap();
    assert_eq!(findings, [""; 0]);
    let is_end = |txn: &Txn| matches!(txn, Txn::CloseSession { .. });
    let ends = order.records().filter(|r| r.header.client_id == session && is_end(&r.txn));
    assert_eq!(ends.count(), 1);
}

/// With local sessions a follower does not contact the leader until a session wants an ephemeral
/// node.
#[test]
fn local_sessions_become_global_when_they_must() {
    let options = EnsembleOptions::voters([Ox; 3]).config("localSessionsEnabled", true);
    let mut ensemble =
        options.clone().config("localSessionsUpgradingEnabled", true).start().unwrap();
    let before = ensemble.wait_until_equal().unwrap();
    for id in ensemble.ids() {
        let mut client = ensemble.client(id).unwrap();
        assert_eq!(client.exists("/mine", false).unwrap(), None);
        client.close_session().unwrap();
    }
    assert_eq!(ensemble.wait_until_equal().unwrap(), before, "sessions took zxids");
    for id in ensemble.ids() {
        let mut client = ensemble.client(id).unwrap();
        client.create("/mine", b"", EPHEMERAL).unwrap();
        let other = if id == 1 { 2 } else { 1 };
        let greeting = client.greeting().clone();
        client.disconnect();
        let mut client = ensemble.connect(other, &Hello::resume(&greeting)).unwrap();
        client.set_data("/mine", b"moved", -1).unwrap();
        client.close_session().unwrap();
        assert_eq!(synced(&ensemble, id).exists("/mine", false).unwrap(), None, "server {id}");
    }
    drop(ensemble);

    let ensemble = options.start().unwrap();
    for id in ensemble.ids() {
        let refused = ensemble.client(id).unwrap().create("/mine", b"", EPHEMERAL).unwrap_err();
        assert_eq!(refused.code(), Some(ErrorCode::EphemeralOnLocalSession), "server {id}");
    }
}

/// Only its own server knows a local session, even when that server leads.
#[test]
fn local_sessions_stay_where_they_are() {
    let options = EnsembleOptions::voters([Ox; 3]).config("localSessionsEnabled", true);
    let ensemble = options.config("localSessionsUpgradingEnabled", true).start().unwrap();
    for id in ensemble.ids() {
        let mut client = ensemble.client(id).unwrap();
        let hello = Hello::resume(client.greeting());
        for other in ensemble.ids().into_iter().filter(|other| *other != id) {
            let refused = Client::connect(ensemble.addr(other), &hello).unwrap_err();
            assert!(matches!(refused, Error::SessionRefused), "from {id} to {other}: {refused:?}");
        }
        client.set_data("/", b"still here", -1).unwrap();
    }
}

/// Linearizable reads, which a test run can turn on everywhere, rule out reads without a leader.
fn with_read_only_mode(kind: ServerKind) -> EnsembleOptions {
    let options = EnsembleOptions::voters([kind; 3]).property("readonlymode.enabled", true);
    options.property(LINEARIZABLE_READS, false)
}

/// A client that accepts read-only mode is served without a leader, but cannot write.
#[test]
fn reads_go_on_without_a_leader() {
    let options = with_read_only_mode(Ox);
    let mut ensemble = options.start().unwrap();
    let mut client = ensemble.client(1).unwrap();
    client.create("/kept", b"here", 0).unwrap();
    ensemble.wait_until_equal().unwrap();
    ensemble.kill(2);
    ensemble.kill(3);
    client.wait_closed().unwrap();
    let is_read_only = |ensemble: &Ensemble| ensemble.mode(1) == Some(Mode::ReadOnly);
    ensemble.wait_until("server 1 answers reads", is_read_only).unwrap();
    // The log is written by a thread of its own.
    let has_logged = |ensemble: &Ensemble| ensemble.output(1).contains("Read-only server started");
    ensemble.wait_until("server 1 logs the mode", has_logged).unwrap();
    assert!(ensemble.client(1).is_err(), "who wants to write is not served");
    let hello = Hello { read_only: Some(true), ..Hello::default() };
    let mut reader = ensemble.connect(1, &hello).unwrap();
    assert_eq!(reader.greeting().read_only, Some(true));
    assert_eq!(reader.get_data("/kept", false).unwrap().0, b"here");
    let refused = reader.set_data("/kept", b"", -1).unwrap_err();
    assert_eq!(refused.code(), Some(ErrorCode::NotReadOnly));

    ensemble.start_all().unwrap();
    reader.wait_closed().unwrap();
    ensemble.wait_until_all_serve().unwrap();
    let mut writer = ensemble.connect(1, &hello).unwrap();
    assert_eq!(writer.greeting().read_only, Some(false));
    writer.set_data("/kept", b"changed", -1).unwrap();
}

/// The last server of three answers reads. A client comes back to it with a session that it does
/// not know: it is unknown whether that one has ended, but a local one is lost.
fn an_unknown_session_without_a_leader(kind: ServerKind, local_sessions: bool) {
    let options = with_read_only_mode(kind);
    let mut ensemble = options.config("localSessionsEnabled", local_sessions).start().unwrap();
    let ended = ensemble.client(1).unwrap();
    let hello = Hello { read_only: Some(true), ..Hello::resume(ended.greeting()) };
    ended.close_session().unwrap();
    ensemble.kill(2);
    ensemble.kill(3);
    let is_read_only = |ensemble: &Ensemble| ensemble.mode(1) == Some(Mode::ReadOnly);
    ensemble.wait_until("server 1 answers reads", is_read_only).unwrap();
    match (Client::connect(ensemble.addr(1), &hello), local_sessions) {
        (Ok(mut reader), false) => {
            assert_eq!(reader.session_id(), hello.session_id);
            assert_eq!(reader.greeting().read_only, Some(true));
            assert_eq!(reader.get_data("/", false).unwrap().0, b"");
        }
        (Err(Error::SessionRefused), true) => {}
        (other, _) => panic!("{kind:?}, local sessions {local_sessions}: {other:?}"),
    }
    let wrong = Hello { password: Some(Box::new([7; 16])), ..hello };
    let refused = Client::connect(ensemble.addr(1), &wrong).unwrap_err();
    assert!(matches!(refused, Error::SessionRefused), "{kind:?}, wrong password: {refused:?}");
}

#[test]
fn without_a_leader_unknown_sessions_read_and_local_ones_are_lost() {
    for local_sessions in [false, true] {
        an_unknown_session_without_a_leader(Ox, local_sessions);
    }
}

#[test]
fn java_treats_unknown_sessions_without_a_leader_alike() {
    if let Err(why) = java_class_path() {
        return skip("java_treats_unknown_sessions_without_a_leader_alike", &why);
    }
    for local_sessions in [false, true] {
        an_unknown_session_without_a_leader(Java, local_sessions);
    }
}
