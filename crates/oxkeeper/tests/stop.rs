//! A stop, `shed_connections` and `member remove` answer every write that the server has taken.

use std::thread;
use std::time::{Duration, Instant};

use proto::OpCode;
use rustix::process::Signal;
use testkit::client::{Client, Hello, request};
use testkit::poll::eventually;
use testkit::process::loopback;

use crate::cluster::{Cluster, SUPER};

fn send_write(client: &mut Client) -> bool {
    client.send(OpCode::SetData, &request::set_data(Some("/n"), Some(b"x"), -1)).is_ok()
}

/// Keeps some writes in flight until the connection ends. Returns how many were answered.
fn write_until_closed(mut client: Client) -> i32 {
    for _ in 0..8 {
        send_write(&mut client);
    }
    let mut answered = 0;
    while client.receive_reply().is_ok() {
        answered += 1;
        send_write(&mut client);
    }
    answered
}

fn applied_writes(cluster: &Cluster, via: usize) -> i32 {
    let mut client = cluster.client(via);
    client.call(OpCode::Sync, &request::path(Some("/n"))).unwrap();
    client.get_data("/n", false).unwrap().1.version
}

/// Runs `close` while clients of server `id` write, and compares their answers with the tree.
fn check_answers(cluster: &mut Cluster, id: usize, close: impl FnOnce(&mut Cluster)) {
    let other = id % 3 + 1;
    let before = applied_writes(cluster, other);
    let clients: Vec<Client> = (0..4).map(|_| cluster.client(id)).collect();
    let writers: Vec<_> =
        clients.into_iter().map(|client| thread::spawn(|| write_until_closed(client))).collect();
    eventually(|| applied_writes(cluster, other) > before + 200);
    close(cluster);
    let answered: i32 = writers.into_iter().map(|writer| writer.join().unwrap()).sum();
    cluster.settle(other);
    assert_eq!(applied_writes(cluster, other) - before, answered, "server {id}");
}

/// An ensemble whose leader is frozen, and a follower's client whose write waits for that leader.
struct WaitingWrite {
    cluster: Cluster,
    leader: usize,
    follower: usize,
    client: Client,
}

impl WaitingWrite {
    fn stage(session_timeout_ms: i32) -> Self {
        let cluster = Cluster::start(false);
        let leader = cluster.leader(1);
        let follower = leader % 3 + 1;
        let address = loopback(cluster.ports[follower - 1][0]);
        let hello = Hello::with_timeout_ms(session_timeout_ms);
        let mut client = Client::connect(address, &hello).unwrap();
        client.create("/n", b"", 0).unwrap();
        cluster.pause(leader);
        assert!(send_write(&mut client));
        eventually(|| {
            cluster.http(follower, "GET /metrics", "").contains("\noutstanding_requests 1.0\n")
        });
        WaitingWrite { cluster, leader, follower, client }
    }
}

#[test]
fn a_write_without_an_answer_was_not_applied() {
    let mut cluster = Cluster::start(false);
    cluster.client(1).create("/n", b"", 0).unwrap();
    let leader = cluster.leader(1);
    let follower = leader % 3 + 1;
    check_answers(&mut cluster, follower, |cluster| {
        cluster.http(follower, "POST /commands/shed_connections", r#"{"percentage": 100}"#);
    });
    for id in [follower, leader] {
        check_answers(&mut cluster, id, |cluster| cluster.stop(id, Signal::TERM));
        cluster.launch(id, 3);
        cluster.settle(id);
    }
}

#[test]
fn a_removed_member_answers_its_writes() {
    let mut cluster = Cluster::start(true);
    cluster.client(1).create("/n", b"", 0).unwrap();
    cluster.launch(4, 4);
    cluster.json(1, &["add", &cluster.line(4), "--observer", SUPER]);
    cluster.settle(1);
    check_answers(&mut cluster, 4, |cluster| drop(cluster.json(1, &["remove", "4", SUPER])));
    cluster.stop(4, Signal::TERM);
    let leader = cluster.leader(1);
    check_answers(&mut cluster, leader, |cluster| {
        cluster.json(leader % 3 + 1, &["remove", &leader.to_string(), SUPER]);
        cluster.stop(leader, Signal::TERM);
    });
}

#[test]
fn a_stopping_server_is_not_ready_and_waits_for_its_answers() {
    let WaitingWrite { cluster, leader, follower, mut client } = WaitingWrite::stage(40_000);
    cluster.signal(follower, Signal::TERM);
    eventually(|| cluster.http(follower, "GET /readyz", "").contains("being stopped"));
    let address = loopback(cluster.ports[follower - 1][0]);
    assert!(Client::connect_raw(address, &Hello::with_timeout_ms(40_000)).is_err());
    cluster.signal(leader, Signal::CONT);
    client.receive_reply().unwrap();
    client.wait_closed().unwrap();
    assert_eq!(applied_writes(&cluster, leader), 1);
}

#[test]
fn a_stop_gives_up_an_answer_that_does_not_come() {
    let WaitingWrite { mut cluster, follower, mut client, .. } = WaitingWrite::stage(9000);
    cluster.stop(follower, Signal::TERM);
    assert!(client.receive_reply().is_err());
    let log = cluster.log(follower);
    assert!(log.contains("a write without an answer may have been applied"), "{log}");
}

/// Client libraries give up a connection when a send fails, without reading what has arrived.
#[test]
fn a_request_that_crosses_the_close_does_not_reset_the_connection() {
    let cluster = Cluster::start(false);
    let mut client = cluster.client(1);
    let began = Instant::now();
    client.create("/n", b"", 0).unwrap();
    cluster.http(1, "POST /commands/shed_connections", r#"{"percentage": 100}"#);
    client.wait_closed().unwrap();
    let is_sent = (0..3).all(|_| send_write(&mut client));
    assert!(is_sent || began.elapsed() > Duration::from_millis(900));
    assert_eq!(applied_writes(&cluster, 2), 0);
}
