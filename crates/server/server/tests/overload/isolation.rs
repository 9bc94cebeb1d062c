//! One client's large request or backlog costs bounded work and memory.

use std::io::{Read, Write};
use std::time::Duration;

use proto::jute::{Put, Reader};
use proto::{AclList, CreateMode, EventKind, OpCode};
use testkit::client::{Client, Error, Packet, request};
use testkit::poll::wait_until;

use super::{LONG_TIMEOUT, long_timeout_client};
use crate::common::Running;

const OUT_OF_MEMORY: i32 = -1;
const RECURSIVE: i32 = 1;

fn metric(server: &Running, name: &str) -> usize {
    server.value("mntr", &format!("zk_{name}")).parse().unwrap()
}

pub fn create_many(client: &mut Client, prefix: &str, mode: CreateMode, thousands: usize) {
    let create = request::create(Some(prefix), None, Some(AclList::open().entries()), mode as i32);
    let multi = request::multi(&vec![request::Part::new(OpCode::Create, create); 1000]);
    (0..thousands).for_each(|_| drop(client.call(OpCode::Multi, &multi).unwrap()));
}

fn set_watches(seen: i64, data: &[String], exist: &[String]) -> Vec<u8> {
    let mut body = Vec::new();
    body.put_i64(seen);
    for paths in [data, exist, &[]] {
        body.put_count(Some(paths.len()));
        paths.iter().for_each(|path| body.put_string(Some(path)));
    }
    body
}

fn paths(count: usize) -> Vec<String> {
    (0..count).map(|number| format!("/{number:0100}")).collect()
}

#[test]
fn the_events_of_a_session_end_are_held_once_and_precede_later_replies() {
    let server = Running::start(&[LONG_TIMEOUT], "");
    let mut owner = long_timeout_client(&server);
    owner.create("/a", b"", 0).unwrap();
    let prefix = format!("/a/{}", "n".repeat(500));
    create_many(&mut owner, &prefix, CreateMode::EphemeralSequential, 16);
    let mut watchers: Vec<_> = (0..20).map(|_| long_timeout_client(&server)).collect();
    for watcher in &mut watchers {
        watcher.call(OpCode::AddWatch, &request::path_version(Some("/a"), RECURSIVE)).unwrap();
    }
    owner.call(OpCode::CloseSession, &[]).unwrap();
    long_timeout_client(&server).create("/a/last", b"", 0).unwrap();
    // Each of the 20 is to get 9 MB.
    assert!(metric(&server, "memory_unsent_bytes") < 30 << 20);
    let watcher = &mut watchers[7];
    watcher.send_all([(OpCode::Ping, &[][..])]).unwrap();
    for number in 0..=16_000 {
        let Ok(Packet::Event(event)) = watcher.receive() else { panic!("event {number}") };
        let expected = match number {
            16_000 => (EventKind::NodeCreated, "/a/last".to_owned()),
            _ => (EventKind::NodeDeleted, format!("{prefix}{number:010}")),
        };
        assert_eq!((event.event.kind, event.event.path), (expected.0 as i32, expected.1));
    }
    assert!(matches!(watcher.receive(), Ok(Packet::Reply(_))));
    drop(watchers);
    wait_until("the events are freed", || metric(&server, "memory_unsent_bytes") == 0);
}

#[test]
fn a_large_list_is_not_copied_and_shows_one_moment() {
    let server = Running::start(&[LONG_TIMEOUT], "");
    let mut writer = long_timeout_client(&server);
    writer.create("/a", b"", 0).unwrap();
    let prefix = format!("/a/{}", "n".repeat(700));
    create_many(&mut writer, &prefix, CreateMode::PersistentSequential, 15);
    let list = request::path_watch(Some("/a"), false);
    let write = request::set_data(Some("/a"), Some(b"x"), -1);
    let (mut direct, mut fenced) = (long_timeout_client(&server), long_timeout_client(&server));
    let answered = metric(&server, "response_bytes");
    direct.send_all([(OpCode::GetChildren2, &list[..])]).unwrap();
    fenced.send_all([(OpCode::SetData, &write[..]), (OpCode::GetChildren2, &list[..])]).unwrap();
    wait_until("both are answered", || metric(&server, "response_bytes") > answered + 20_000_000);
    assert!(metric(&server, "memory_unsent_bytes") < 1 << 20);
    writer.delete(&format!("{prefix}0000014999"), -1).unwrap();
    fenced.receive_reply().unwrap();
    for client in [&mut direct, &mut fenced] {
        let body = client.receive_reply().unwrap().body;
        let mut reader = Reader::new(&body);
        let names = reader.vector(|it| it.string()).unwrap().unwrap();
        assert_eq!(names.len(), 15_000);
        assert_eq!(proto::Stat::decode(&mut reader).unwrap().num_children, 15_000);
        client.call(OpCode::Ping, &[]).unwrap();
    }
}

#[test]
fn set_watches_may_exceed_jute_maxbuffer_up_to_its_own_limit() {
    let server = Running::start(&[LONG_TIMEOUT], "-Djute.maxbuffer=20000");
    let mut client = long_timeout_client(&server);
    let body = set_watches(0, &["/gone".to_owned()], &paths(20_000));
    let write = request::set_data(Some("/"), Some(b"x"), -1);
    let requests =
        [(OpCode::SetData, &write[..]), (OpCode::SetWatches, &body), (OpCode::Ping, &[])];
    let xids = client.send_all(requests).unwrap();
    assert_eq!(client.receive_reply().unwrap().header.xid, xids[0]);
    assert!(matches!(client.receive(), Ok(Packet::Event(event)) if event.event.path == "/gone"));
    let header = client.receive_reply().unwrap().header;
    assert_eq!((header.xid, header.err), (xids[1], 0));
    assert_eq!(client.receive_reply().unwrap().header.xid, proto::xid::PING);
    assert_eq!(metric(&server, "watch_count"), 20_000);

    client.send_raw(&(128 * 20_000 + 1_u32).to_be_bytes()).unwrap();
    assert!(matches!(client.receive(), Err(Error::Closed | Error::Socket(_))));
    wait_until("its watches are removed", || metric(&server, "watch_count") == 0);
}

#[test]
fn bytes_that_trickle_in_do_not_keep_a_connection_without_a_session() {
    let server = Running::start(&[], "-Dzookeeper.nio.sessionlessCnxnTimeout=300");
    let mut socket = server.socket();
    socket.write_all(&100_000_u32.to_be_bytes()).unwrap();
    socket.set_read_timeout(Some(Duration::from_millis(5))).unwrap();
    wait_until("it is closed", || socket.write_all(&[0]).is_err() || socket.read(&mut [0]).is_ok());
}

#[test]
fn above_the_memory_limit_growth_is_refused_also_after_a_restart() {
    let mut server = Running::start(&[LONG_TIMEOUT, "oxkeeper.memoryLimit=8m"], "");
    let mut client = long_timeout_client(&server);
    let mut create = |number: usize| client.create(&format!("/{number}"), &[0; 100_000], 0);
    let count = (0..200).position(|number| create(number).is_err()).unwrap();
    assert!((50..80).contains(&count), "{count}");
    assert!(metric(&server, "memory_used_bytes") <= metric(&server, "memory_limit_bytes"));
    assert_eq!(metric(&server, "memory_refused_writes"), 1);
    server.stop();
    server.start_again();
    let mut client = long_timeout_client(&server);
    assert_eq!(client.get_data("/0", true).unwrap().0.len(), 100_000);
    assert!(client.create("/more", &[0; 200_000], 0).is_err());
    client.create("/lock", b"holder", CreateMode::Ephemeral as i32).unwrap();
    client.delete("/1", -1).unwrap();
    client.delete("/2", -1).unwrap();
    client.create("/more", &[0; 100_000], 0).unwrap();
}

#[test]
fn a_client_that_watches_without_end_is_refused_and_others_are_not() {
    let server = Running::start(&[LONG_TIMEOUT, "oxkeeper.memoryLimit=1m"], "");
    let mut client = long_timeout_client(&server);
    let watch = |client: &mut Client, path: &str| {
        client.ask(OpCode::Exists, &request::path_watch(Some(path), true)).unwrap().header.err
    };
    assert!(paths(10_000).iter().any(|path| watch(&mut client, path) == OUT_OF_MEMORY));
    assert!(metric(&server, "memory_watches_bytes") < 1 << 20);
    assert_eq!(watch(&mut long_timeout_client(&server), "/"), 0);
    // A client would not notice an error here, and wait for events for ever.
    let restored =
        long_timeout_client(&server).ask(OpCode::SetWatches, &set_watches(0, &[], &paths(9000)));
    assert!(matches!(restored, Err(Error::Closed | Error::Socket(_))));
}

#[test]
fn connections_that_hold_the_most_are_closed_when_memory_is_used_up() {
    let server = Running::start(&[LONG_TIMEOUT, "oxkeeper.memoryLimit=10m"], "");
    let mut light = long_timeout_client(&server);
    let half_a_request = [&1_000_000_u32.to_be_bytes()[..], &vec![0; 900_000]].concat();
    let hoard = |_| {
        let mut client = long_timeout_client(&server);
        let _ = client.send_raw(&half_a_request);
        client
    };
    let _hoarders: Vec<_> = (0..30).map(hoard).collect();
    wait_until("they are closed", || {
        metric(&server, "memory_closed_connections") >= 15
            && metric(&server, "memory_connections_bytes") < 10 << 20
    });
    light.get_data("/", false).unwrap();
}

/// Adds watches on new paths, each with the request that `watch` makes, until that fails.
fn leak(client: &mut Client, name: &str, watch: fn(&str) -> (OpCode, Vec<u8>)) {
    let is_refused = (0..10_000).any(|number| {
        let (op, body) = watch(&format!("/{name}/{number:01000}"));
        client.ask(op, &body).map_or(true, |reply| reply.header.err == OUT_OF_MEMORY)
    });
    assert!(is_refused, "{name}");
}

fn exists(path: &str) -> (OpCode, Vec<u8>) {
    (OpCode::Exists, request::path_watch(Some(path), true))
}

#[test]
fn clients_that_leak_any_kind_of_watch_leave_writes_and_watches_to_others() {
    let server = Running::start(&[LONG_TIMEOUT, "oxkeeper.memoryLimit=4m"], "");
    let kinds: [fn(&str) -> _; 4] = [
        exists,
        |path| (OpCode::AddWatch, request::path_version(Some(path), 0)),
        |path| (OpCode::AddWatch, request::path_version(Some(path), RECURSIVE)),
        |path| (OpCode::SetWatches, set_watches(0, &[], &[path.to_owned()])),
    ];
    let (mut other, mut leakers) = (long_timeout_client(&server), Vec::new());
    for (number, kind) in kinds.into_iter().cycle().take(8).enumerate() {
        let mut leaker = long_timeout_client(&server);
        leak(&mut leaker, &number.to_string(), kind);
        leakers.push(leaker);
        other.create(&format!("/other{number}"), &[0; 50_000], 0).unwrap();
        // Far more than every connection may have.
        for path in paths(40) {
            let (op, body) = exists(&format!("{path}/{number}"));
            wait_until("it is watched", || other.ask(op, &body).unwrap().header.err == -101);
        }
    }
    assert!(metric(&server, "memory_used_bytes") <= metric(&server, "memory_limit_bytes"));
}

#[test]
fn a_client_that_leaks_watches_is_closed_when_the_tree_needs_the_memory() {
    let server = Running::start(&[LONG_TIMEOUT, "oxkeeper.memoryLimit=4m"], "");
    let (mut leaker, mut writer) = (long_timeout_client(&server), long_timeout_client(&server));
    leak(&mut leaker, "leak", exists);
    leaker.call(OpCode::Ping, &[]).unwrap();
    for number in 0..30 {
        wait_until("it fits", || writer.create(&format!("/{number}"), &[0; 100_000], 0).is_ok());
    }
    assert!(leaker.call(OpCode::Ping, &[]).is_err());
    assert_eq!(metric(&server, "memory_closed_connections"), 1);
}

#[test]
fn one_request_cannot_restore_more_watches_than_fit() {
    let server = Running::start(&[LONG_TIMEOUT, "oxkeeper.memoryLimit=1m"], "");
    let short: Vec<_> = (0..6000).map(|number| format!("/{number}")).collect();
    let restored =
        long_timeout_client(&server).ask(OpCode::SetWatches, &set_watches(0, &[], &short));
    assert!(matches!(restored, Err(Error::Closed | Error::Socket(_))));
}
