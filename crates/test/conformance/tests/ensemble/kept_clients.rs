//! Clients of the surviving servers stay connected while a failed leader is replaced.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::thread;
use std::time::Duration;

use proto::{ConnectRequest, ErrorCode, OpCode, SessionId, Zxid};
use testkit::client::{Client, Error, Hello, frame, put_frame, request};
use testkit::ensemble::{Ensemble, EnsembleOptions, Flow, HEARTBEAT_TIMEOUT, MyId};
use testkit::java::ServerKind::{self, Java, Ox};
use testkit::keys::Keys;
use testkit::poll::wait_until;
use testkit::probe;
use testkit::process::{free_port, loopback};
use tls::rustls::{ClientConnection, StreamOwned};

use super::mixed::{assert_equal, has_java, start_led_by_second};

const SEQUENTIAL: i32 = 2;
/// So long that no connection is closed because the machine is slow.
const LONG_TIMEOUT_MS: i32 = 600_000;

fn options<const N: usize>(voters: [ServerKind; N]) -> EnsembleOptions {
    EnsembleOptions::voters(voters)
        .config("maxSessionTimeout", LONG_TIMEOUT_MS)
        .config("syncLimit", 1200)
        .property(HEARTBEAT_TIMEOUT, LONG_TIMEOUT_MS)
}

fn connect(ensemble: &Ensemble, id: MyId) -> Client {
    ensemble.connect(id, &Hello::with_timeout_ms(LONG_TIMEOUT_MS)).unwrap()
}

fn create(path: &str, data: &[u8], flags: i32) -> Vec<u8> {
    request::create(Some(path), Some(data), Some(&request::open_acl()), flags)
}

#[track_caller]
fn assert_counted(ensemble: &Ensemble, id: MyId, metric: &str) {
    let name = format!("zk_connections_{metric}");
    wait_until(&name, || probe::metric(ensemble.addr(id), &name).is_ok_and(|count| count > 0));
}

#[test]
fn requests_in_flight_are_answered_once_and_in_order() {
    let mut ensemble = start_led_by_second(&options([Ox; 3]).with_links());
    let (mut client, mut other) = (connect(&ensemble, 1), connect(&ensemble, 3));
    client.create("/q", b"", 0).unwrap();
    assert_eq!(client.exists("/flag", true).unwrap(), None);
    let next = create("/q/n", b"", SEQUENTIAL);

    // These are committed, but server 1 does not hear of it.
    ensemble.links().set(2, 1, Flow::Silent);
    let mut xids = client.send_all([(OpCode::Create, &next[..]); 5]).unwrap();
    wait_until("five are committed", || {
        other.get_children("/q", false).is_ok_and(|children| children.len() == 5)
    });
    other.create("/flag", b"", 0).unwrap();
    // These never reach the leader.
    ensemble.links().set(1, 2, Flow::Silent);
    xids.extend(client.send_all([(OpCode::Create, &next[..]); 5]).unwrap());
    client.send(OpCode::Create, &create("/flag", b"", 0)).unwrap();
    ensemble.kill(2);
    ensemble.links().heal();

    for (number, xid) in xids.into_iter().enumerate() {
        let reply = client.receive_reply().unwrap();
        assert_eq!((reply.header.xid, reply.header.err), (xid, 0));
        assert!(reply.body.ends_with(format!("/q/n{number:010}").as_bytes()), "{reply:?}");
    }
    assert_eq!(client.receive_reply().unwrap().header.err, ErrorCode::NodeExists.code());
    assert_eq!(client.events().len(), 1);
    assert_eq!(client.get_children("/q", false).unwrap().len(), 10);
    assert_eq!(client.events(), []);
    other.create("/later", b"", 0).unwrap();
    for id in [1, 3] {
        assert_counted(&ensemble, id, "kept_election");
    }
}

#[test]
fn observers_keep_their_clients_and_those_their_identities() {
    let mut ensemble = start_led_by_second(&options([Ox; 3]).observers([Ox]));
    let mut client = connect(&ensemble, 4);
    client.auth("digest", b"user:password").unwrap();
    let own = proto::Acl { perms: 31, id: proto::Id::new("auth", "") };
    client.create_with_acl("/mine", b"", &[own], 0).unwrap();
    ensemble.kill(2);
    client.set_data("/mine", b"new", 0).unwrap();
    assert_counted(&ensemble, 4, "kept_election");
}

#[test]
fn a_server_without_a_quorum_answers_nothing_and_closes_by_the_session_timeout() {
    let mut ensemble = start_led_by_second(&options([Ox; 3]));
    ensemble.kill(3);
    let mut patient = connect(&ensemble, 1);
    let mut hurried = ensemble.connect(1, &Hello::with_timeout_ms(6000)).unwrap();
    ensemble.kill(2);
    ensemble.wait_until("server 1 has noticed", |all| all.mode(1).is_none()).unwrap();
    patient.send(OpCode::Create, &create("/a", b"", 0)).unwrap();
    assert!(matches!(hurried.ping(), Err(Error::Closed | Error::Socket(_))));
    assert!(Client::connect(ensemble.addr(1), &Hello::default()).is_err());

    ensemble.start(3).unwrap();
    assert_eq!(patient.receive_reply().unwrap().header.err, 0);
    assert_counted(&ensemble, 1, "not_kept_timeout");
    assert_counted(&ensemble, 1, "kept_election");
}

#[test]
fn a_long_session_does_not_keep_a_client_at_a_server_without_a_quorum() {
    let options = EnsembleOptions::voters([Ox; 3]).config("maxSessionTimeout", LONG_TIMEOUT_MS);
    let mut ensemble = start_led_by_second(&options);
    ensemble.kill(3);
    let mut client = connect(&ensemble, 1);
    ensemble.kill(2);
    client.wait_closed().unwrap();
    // A server reports its metrics only while it serves.
    ensemble.start(3).unwrap();
    assert_counted(&ensemble, 1, "not_kept_timeout");
}

#[test]
fn watches_restored_during_an_election_miss_no_event() {
    let options = options([Ox; 3]).config("oxkeeper.watchReplay", true);
    let mut ensemble = start_led_by_second(&options);
    ensemble.kill(3);
    let mut client = connect(&ensemble, 1);
    client.create("/a", b"", 0).unwrap();
    let seen = client.last_zxid();
    client.set_data("/a", b"missed", -1).unwrap();
    ensemble.kill(2);
    ensemble.wait_until("server 1 has noticed", |all| all.mode(1).is_none()).unwrap();
    let persistent = [vec![], vec![], vec![], vec!["/a".to_owned()], vec![]];
    client.send(OpCode::SetWatches2, &request::set_watches(seen.0, &persistent)).unwrap();
    client.send(OpCode::Exists, &request::path_watch(Some("/a"), false)).unwrap();
    ensemble.start(3).unwrap();
    match client.receive_reply() {
        Ok(_) => assert_eq!(client.events().len(), 1),
        // The election has taken longer than a replay may, and a real client would ask again.
        Err(error) => assert!(matches!(error, Error::Closed), "{error:?}"),
    }
}

#[test]
fn what_a_client_sends_during_an_election_is_bounded() {
    const COUNT: usize = 1500;
    let mut ensemble = start_led_by_second(&options([Ox; 3]));
    ensemble.kill(3);
    let mut client = connect(&ensemble, 1);
    client.create("/a", b"", 0).unwrap();
    ensemble.kill(2);
    ensemble.wait_until("server 1 has noticed", |all| all.mode(1).is_none()).unwrap();
    let before = ensemble.usage(1).unwrap().rss_bytes;

    // 150 MB in all. The version is wrong, so nothing of that is logged.
    let body = request::set_data(Some("/a"), Some(&vec![0; 100_000]), 7);
    let mut bytes = Vec::new();
    put_frame(&mut bytes, &frame(9, OpCode::SetData.code(), &body));
    let mut stream = client.into_stream();
    stream.set_write_timeout(None).unwrap();
    let mut sending = stream.try_clone().unwrap();
    let sender = thread::spawn(move || (0..COUNT).try_for_each(|_| sending.write_all(&bytes)));
    thread::sleep(Duration::from_secs(2));
    assert!(!sender.is_finished());
    let grown = ensemble.usage(1).unwrap().rss_bytes.saturating_sub(before);
    assert!(grown < 64 << 20, "{grown} bytes");

    ensemble.start(3).unwrap();
    for _ in 0..COUNT {
        assert!(read_frame(&mut stream).ends_with(&ErrorCode::BadVersion.code().to_be_bytes()));
    }
    sender.join().unwrap().unwrap();
}

fn read_frame(stream: &mut impl Read) -> Vec<u8> {
    let mut length = [0; 4];
    stream.read_exact(&mut length).unwrap();
    let mut frame = vec![0; u32::from_be_bytes(length) as usize];
    stream.read_exact(&mut frame).unwrap();
    frame
}

#[test]
fn a_tls_connection_is_kept() {
    let Some(keys) = Keys::for_test("a_tls_connection_is_kept") else { return };
    let (port, own, trust) = (free_port().unwrap(), keys.text("client.pem"), keys.text("ca.pem"));
    let options = options([Ox; 3])
        .config("serverCnxnFactory", "org.apache.zookeeper.server.NettyServerCnxnFactory")
        .config("ssl.keyStore.location", keys.text("server.pem"))
        .config("ssl.trustStore.location", &trust)
        .config_of(1, "secureClientPortAddress", "127.0.0.1")
        .config_of(1, "secureClientPort", port);
    let mut ensemble = start_led_by_second(&options);
    let value = |name: &str| match name {
        "zookeeper.ssl.keyStore.location" => Some(&*own),
        "zookeeper.ssl.trustStore.location" => Some(&*trust),
        _ => None,
    };
    let config = tls::client_config(&tls::Settings::read(tls::Family::Clients, value).unwrap());
    let address = loopback(port);
    let connection = ClientConnection::new(config.unwrap(), address.ip().into()).unwrap();
    let socket = TcpStream::connect(address).unwrap();
    socket.set_read_timeout(Some(testkit::client::TIMEOUT)).unwrap();
    let mut stream = StreamOwned::new(connection, socket);
    let mut ask = |request: &[u8]| {
        let mut bytes = Vec::new();
        put_frame(&mut bytes, request);
        stream.write_all(&bytes).unwrap();
        read_frame(&mut stream)
    };
    let mut hello = Vec::new();
    ConnectRequest {
        protocol_version: 0,
        last_zxid_seen: Zxid::ZERO,
        timeout_ms: LONG_TIMEOUT_MS,
        session_id: SessionId(0),
        password: None,
        read_only: None,
    }
    .encode(&mut hello);
    ask(&hello);
    ensemble.kill(2);
    assert!(ask(&frame(1, OpCode::Create.code(), &create("/kept", b"", 0))).ends_with(b"/kept"));
    assert_counted(&ensemble, 1, "kept_election");
}

#[test]
fn a_session_with_a_changed_timeout_reconnects_to_tell_the_next_leader() {
    let mut ensemble = start_led_by_second(&options([Ox; 3]));
    let first = ensemble.connect(3, &Hello::default()).unwrap();
    let longer = Hello { timeout_ms: LONG_TIMEOUT_MS, ..Hello::resume(first.greeting()) };
    let mut client = ensemble.connect(1, &longer).unwrap();
    // Its reply shows that server 1 has applied the session's creation.
    client.create("/a", b"", 0).unwrap();
    ensemble.kill(2);
    client.wait_closed().unwrap();
    assert_counted(&ensemble, 1, "not_kept_timeout_changed");
}

#[track_caller]
fn assert_disconnects(options: &EnsembleOptions, reason: &str) {
    let mut ensemble = start_led_by_second(options);
    let mut client = connect(&ensemble, 1);
    ensemble.kill(2);
    client.wait_closed().unwrap();
    assert_counted(&ensemble, 1, reason);
}

#[test]
fn the_setting_turns_it_off_on_a_follower_or_on_the_leader() {
    let off_on = |id| options([Ox; 3]).config_of(id, "oxkeeper.keepClients", false);
    assert_disconnects(&off_on(1), "not_kept_disabled");
    assert_disconnects(&off_on(2), "not_kept_unsupported_leader");
}

#[test]
fn clients_are_kept_beside_java_unless_it_led() {
    if !has_java("clients_are_kept_beside_java_unless_it_led") {
        return;
    }
    assert_disconnects(&options([Ox, Java, Ox]), "not_kept_unsupported_leader");

    let mut ensemble = start_led_by_second(&options([Ox, Ox, Java]));
    // Java has to apply the record of this reconnect.
    let first = connect(&ensemble, 3);
    let mut client = ensemble.connect(1, &Hello::resume(first.greeting())).unwrap();
    client.create("/before", b"", 0).unwrap();
    ensemble.wait_until_equal().unwrap();
    ensemble.kill(2);
    client.create("/after", b"", 0).unwrap();
    assert_counted(&ensemble, 1, "kept_election");
    ensemble.start(2).unwrap();
    assert_equal(&mut ensemble);
}
