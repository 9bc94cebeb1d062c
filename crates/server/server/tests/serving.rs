//! Clients of a whole server: sessions, order, watches, recovery.

use std::io::{Read, Write};
use std::thread;

use proto::jute::Reader;
use proto::{ConnectResponse, EventKind, OpCode, SessionId};
use testkit::client::{Body, Client, Error, Hello, MultiResult, Packet, request};
use testkit::poll::wait_until;

use crate::common::Running;

const SEVERAL_IO_THREADS: &str = "-Dzookeeper.nio.numSelectorThreads=3";

#[test]
fn what_was_acknowledged_is_there_after_a_restart() {
    let mut server = Running::start(&[], "");
    let mut client = server.connect();
    client.create("/a", b"1", 0).unwrap();
    client.create("/a/e", b"", 1).unwrap();
    let zxid = client.set_data("/a", b"2", 0).unwrap().mzxid;
    server.stop();
    server.start_again();
    let mut other = server.connect();
    let (data, stat) = other.get_data("/a", false).unwrap();
    assert_eq!((&data[..], stat.mzxid), (&b"2"[..], zxid));
    assert!(other.get_data("/a/e", false).is_ok(), "its session has not expired yet");
    let again = Client::connect(server.address(), &Hello::resume(client.greeting())).unwrap();
    assert_eq!(again.session_id(), client.session_id());
}

/// ZOOKEEPER-1046: the counter of a node was wrong after a start, and names came twice.
#[test]
fn zk1046_sequential_names_go_on_after_a_restart() {
    let mut server = Running::start(&["snapCount=100"], "");
    server.connect().create("/queue", b"", 0).unwrap();
    let mut last = String::new();
    for _ in 0..4 {
        let mut client = server.connect();
        for _ in 0..60 {
            let path = client.create("/queue/n-", b"", 2).unwrap();
            assert!(path > last, "{path} after {last}");
            client.delete(&path, -1).unwrap();
            last = path;
        }
        server.stop();
        server.start_again();
    }
}

#[test]
fn a_read_behind_a_write_sees_it() {
    let server = Running::start(&[], "");
    let mut client = server.connect();
    client.create("/a", b"", 0).unwrap();
    for round in 0..50_u8 {
        let set = request::set_data(Some("/a"), Some(&[round]), -1);
        let get = request::path_watch(Some("/a"), false);
        let requests = [(OpCode::SetData, &set[..]), (OpCode::GetData, &get), (OpCode::Ping, &[])];
        let xids = client.send_all(requests).unwrap();
        assert_eq!(client.receive_reply().unwrap().header.xid, xids[0]);
        let read = client.receive_reply().unwrap();
        assert_eq!(read.header.xid, xids[1]);
        let body = Body::decode(OpCode::GetData, &mut Reader::new(&read.body)).unwrap();
        assert!(matches!(body, Body::Data(Some(data), _) if data == [round]));
        assert_eq!(client.receive_reply().unwrap().header.xid, -2, "a ping keeps its place");
    }
}

/// ZOOKEEPER-2024: reads of others go on during a write. They must not see half of it.
#[test]
fn zk2024_a_read_sees_all_of_a_write_or_nothing() {
    const PAIR: [&str; 2] = ["/left", "/right"];
    const ROUNDS: u32 = 2000;
    let part = |op, body| request::Part::new(op, body);
    let server = Running::start(&[], SEVERAL_IO_THREADS);
    let mut writer = server.connect();
    PAIR.iter().for_each(|path| _ = writer.create(path, b"", 0).unwrap());
    let mut readers = [server.connect(), server.connect(), server.connect()];
    let both = PAIR.map(|path| part(OpCode::GetData, request::path_watch(Some(path), false)));
    let both = request::multi(&both);
    thread::scope(|scope| {
        let writing = scope.spawn(|| {
            for round in 0..ROUNDS {
                let data = round.to_be_bytes();
                let set = |path| request::set_data(Some(path), Some(&data), -1);
                let sets = PAIR.map(|path| part(OpCode::SetData, set(path)));
                writer.send(OpCode::Multi, &request::multi(&sets)).unwrap();
            }
            (0..ROUNDS).for_each(|_| assert_eq!(writer.receive_reply().unwrap().header.err, 0));
        });
        while !writing.is_finished() {
            for reader in &mut readers {
                let seen = reader.call(OpCode::MultiRead, &both).unwrap();
                let Body::Multi(seen) = seen else { panic!("{seen:?}") };
                let [MultiResult::GetData(left, l), MultiResult::GetData(right, r)] = &seen[..]
                else {
                    panic!("{seen:?}")
                };
                assert_eq!((left, l.version), (right, r.version));
            }
        }
    });
}

#[test]
fn an_event_comes_before_the_data_it_announces() {
    let server = Running::start(&[], SEVERAL_IO_THREADS);
    let (mut writer, mut reader) = (server.connect(), server.connect());
    writer.create("/a", b"0", 0).unwrap();
    for round in 1..200_i32 {
        let (before, _) = reader.get_data("/a", true).unwrap();
        let text = round.to_string();
        writer
            .send(OpCode::SetData, &request::set_data(Some("/a"), Some(text.as_bytes()), -1))
            .unwrap();
        loop {
            let (now, _) = reader.get_data("/a", false).unwrap();
            let events = reader.events();
            if now != before {
                assert_eq!(events.len(), 1, "the new data came without its event");
                assert_eq!(events[0].event.kind, EventKind::NodeDataChanged as i32);
                break;
            }
            if !events.is_empty() {
                // The event is early; the data is on its way.
                break;
            }
        }
        writer.receive_reply().unwrap();
    }
}

#[test]
fn connections_of_all_io_threads_are_served_and_shown() {
    let server = Running::start(&[], SEVERAL_IO_THREADS);
    let mut clients: Vec<Client> = (0..8).map(|_| server.connect()).collect();
    for (at, client) in clients.iter_mut().enumerate() {
        client.create(&format!("/n{at}"), b"", 1).unwrap();
    }
    let cons = server.word("cons");
    assert!(clients.iter().all(|client| cons.contains(&format!("sid={}", client.session_id()))));
    let mut moved =
        Client::connect(server.address(), &Hello::resume(clients[0].greeting())).unwrap();
    assert!(matches!(clients[0].receive(), Err(Error::Closed | Error::Socket(_))));
    assert!(moved.get_data("/n0", false).is_ok());
}

#[test]
fn requests_sent_with_the_handshake_wait_for_the_session() {
    let server = Running::start(&[], "");
    let mut bytes = connect_frame(&Hello::default());
    bytes.extend(request_frame(1, OpCode::Exists, &request::path_watch(Some("/zookeeper"), false)));
    bytes.extend(request_frame(2, OpCode::CloseSession, &[]));
    let answer = server.exchange(&bytes);
    let greeting = 4 + 37;
    let xid = |at: usize| i32::from_be_bytes(answer[at + 4..at + 8].try_into().unwrap());
    assert_eq!(xid(greeting), 1);
    assert_eq!(xid(greeting + 4 + 16 + 68), 2);
    assert_eq!(answer.len(), greeting + 4 + 16 + 68 + 4 + 16, "and then it is closed");
}

#[test]
fn an_old_client_gets_an_answer_without_the_read_only_octet() {
    let server = Running::start(&[], "");
    let mut bytes = connect_frame(&Hello { read_only: None, ..Hello::default() });
    bytes.extend(request_frame(1, OpCode::CloseSession, &[]));
    assert_eq!(server.exchange(&bytes).len(), 4 + 36 + 4 + 16);
}

#[test]
fn a_session_goes_to_the_newest_connection() {
    let server = Running::start(&[], "");
    let mut first = server.connect();
    first.create("/e", b"", 1).unwrap();
    let mut second = Client::connect(server.address(), &Hello::resume(first.greeting())).unwrap();
    assert!(matches!(first.receive(), Err(Error::Closed | Error::Socket(_))));
    assert!(second.get_data("/e", false).is_ok());
}

/// The server may learn of the drop only after the reconnect, and must not forget the new connection then.
#[test]
fn a_connection_that_replaced_a_dropped_one_is_closed_by_the_next() {
    let server = Running::start(&[], SEVERAL_IO_THREADS);
    let mut newest = server.connect();
    let hello = Hello::resume(newest.greeting());
    for _ in 0..500 {
        newest.disconnect();
        let mut older = Client::connect(server.address(), &hello).unwrap();
        older.ping().unwrap();
        newest = Client::connect(server.address(), &hello).unwrap();
        older.wait_closed().unwrap();
    }
    newest.ping().unwrap();
}

#[test]
fn a_silent_session_expires_with_its_ephemerals() {
    let server = Running::start(&[], "");
    let mut watcher = server.connect();
    let mut silent = Client::connect(server.address(), &Hello::with_timeout_ms(400)).unwrap();
    silent.create("/e", b"", 1).unwrap();
    watcher.get_data("/e", true).unwrap();
    let Ok(Packet::Event(event)) = watcher.receive() else { panic!("an event was due") };
    assert_eq!(event.event.kind, EventKind::NodeDeleted as i32);
    assert!(matches!(silent.receive(), Err(Error::Closed | Error::Socket(_))));
    let resumed = Client::connect(server.address(), &Hello::resume(silent.greeting()));
    assert!(matches!(resumed, Err(Error::SessionRefused)));
}

/// ZOOKEEPER-1049, 1669, 3169: healthy sessions expired when all clients reconnected at once.
#[test]
fn zk1049_thousands_come_back_at_once_and_keep_their_sessions() {
    const ALL: usize = 3000;
    let lines = ["maxClientCnxns=0", "maxSessionTimeout=600000"];
    let mut server = Running::start(&lines, SEVERAL_IO_THREADS);
    // Every third session does not reconnect, and expires.
    let timeout_ms = |n: usize| if n.is_multiple_of(3) { 400 } else { 600_000 };
    let hellos: Vec<_> = (0..ALL).map(|n| Hello::with_timeout_ms(timeout_ms(n))).collect();
    let mut sessions = greet_all(&server, &hellos);
    sessions.retain(|greeting| greeting.timeout_ms == 600_000);
    assert_eq!(sessions.len(), ALL / 3 * 2);
    server.stop();
    server.start_again();
    let hellos: Vec<_> = sessions.iter().map(Hello::resume).collect();
    assert!(greet_all(&server, &hellos) == sessions, "some were refused or got another session");
    wait_until("only the others are gone", || {
        server.value("mntr", "zk_global_sessions") == sessions.len().to_string()
    });
}

/// Sends many handshakes at once, and gives the answers.
fn greet_all(server: &Running, hellos: &[Hello]) -> Vec<ConnectResponse> {
    // A process may not have many more files.
    const AT_ONCE: usize = 200;
    let mut answers = Vec::new();
    for hellos in hellos.chunks(AT_ONCE) {
        let mut sockets: Vec<_> = hellos.iter().map(|_| server.socket()).collect();
        for (socket, hello) in sockets.iter_mut().zip(hellos) {
            socket.write_all(&connect_frame(hello)).unwrap();
        }
        for mut socket in sockets {
            let mut answer = [0; 4 + 37];
            socket.read_exact(&mut answer).unwrap();
            answers.push(ConnectResponse::decode(&mut Reader::new(&answer[4..])).unwrap());
        }
    }
    answers
}

#[test]
fn pings_keep_a_session_alive() {
    let server = Running::start(&[], "");
    let mut client = Client::connect(server.address(), &Hello::with_timeout_ms(400)).unwrap();
    client.create("/e", b"", 1).unwrap();
    for _ in 0..15 {
        thread::sleep(std::time::Duration::from_millis(100));
        client.send(OpCode::Ping, &[]).unwrap();
        client.receive_reply().unwrap();
    }
    assert!(client.get_data("/e", false).is_ok());
}

#[test]
fn a_client_that_has_seen_more_is_sent_elsewhere() {
    let server = Running::start(&[], "");
    let hello = Hello { last_zxid_seen: proto::Zxid(1 << 40), ..Hello::default() };
    assert!(server.exchange(&connect_frame(&hello)).is_empty());
}

#[test]
fn a_wrong_password_is_refused_with_zeros() {
    let server = Running::start(&[], "");
    let client = server.connect();
    let hello = Hello { password: Some(Box::new([1; 16])), ..Hello::resume(client.greeting()) };
    let answer = server.exchange(&connect_frame(&hello));
    assert_eq!(answer.len(), 4 + 37);
    assert!(answer[8..].iter().all(|byte| matches!(*byte, 0 | 16)), "{answer:?}");
}

#[test]
fn a_watch_of_a_closed_connection_is_gone() {
    let server = Running::start(&[], "");
    let mut client = server.connect();
    client.create("/a", b"", 0).unwrap();
    let set = request::set_data(Some("/a"), Some(b"x"), -1);
    let get = request::path_watch(Some("/a"), true);
    // The read waits behind the write; the connection does not wait for either.
    client.send_all([(OpCode::SetData, &set[..]), (OpCode::GetData, &get)]).unwrap();
    drop(client);
    let mut other = server.connect();
    wait_until("the write is applied", || other.get_data("/a", false).unwrap().0 == b"x");
    wait_until("the watch is gone", || {
        server.word("wchs").starts_with("0 connections watching 0 paths")
            || server.word("wchs").contains("Total watches:0")
    });
}

#[test]
fn a_snapshot_is_taken_under_load() {
    let mut server = Running::start(&["snapCount=100"], "");
    let mut client = server.connect();
    for at in 0..500 {
        client.create(&format!("/n{at}"), b"data", 0).unwrap();
    }
    let snapshots = || {
        let files = std::fs::read_dir(server.folder().join("data/version-2")).unwrap();
        let is_one = |name: &str| name.starts_with("snapshot.") && name != "snapshot.0";
        files.flatten().filter(|file| is_one(file.file_name().to_str().unwrap())).count()
    };
    // Only a write starts a snapshot, and the cooldown after a slow one can outlast those above.
    wait_until("two snapshots", || {
        client.set_data("/n0", b"data", -1).unwrap();
        snapshots() >= 2
    });
    server.stop();
    server.start_again();
    let mut client = server.connect();
    assert!((0..500).all(|at| client.get_data(&format!("/n{at}"), false).is_ok()));
}

fn connect_frame(hello: &Hello) -> Vec<u8> {
    let mut body = Vec::new();
    proto::ConnectRequest {
        protocol_version: 0,
        last_zxid_seen: hello.last_zxid_seen,
        timeout_ms: hello.timeout_ms,
        session_id: SessionId(hello.session_id.0),
        password: hello.password.clone(),
        read_only: hello.read_only,
    }
    .encode(&mut body);
    framed(&body)
}

fn request_frame(xid: i32, op: OpCode, body: &[u8]) -> Vec<u8> {
    let mut frame = Vec::new();
    frame.extend(xid.to_be_bytes());
    frame.extend(op.code().to_be_bytes());
    frame.extend(body);
    framed(&frame)
}

fn framed(body: &[u8]) -> Vec<u8> {
    let mut frame = (body.len() as u32).to_be_bytes().to_vec();
    frame.extend(body);
    frame
}
