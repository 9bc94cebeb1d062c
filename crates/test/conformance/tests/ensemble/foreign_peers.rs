//! Servers that are not in the membership do no harm and are logged.

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use testkit::client::Hello;
use testkit::ensemble::{Ensemble, EnsembleOptions};
use testkit::java::ServerKind::Ox;
use testkit::java::ServerOptions;
use testkit::process::{Readiness, ServerProcess, free_port};

const SESSION_TIMEOUT_MS: i32 = 600_000;

fn send(addr: SocketAddr, bytes: &[u8]) {
    let mut stream = TcpStream::connect(addr).unwrap();
    stream.set_read_timeout(Some(Duration::from_secs(60))).unwrap();
    // It may be closed before everything is sent.
    let _ = stream.write_all(bytes);
    let _ = stream.read_to_end(&mut Vec::new());
}

/// A server with the ensemble's server list, but for its own line.
fn foreign_peer(ensemble: &Ensemble, my_id: &str, own_line: Option<&str>) -> ServerProcess {
    let folder = tempfile::tempdir().unwrap().keep();
    fs::write(folder.join("myid"), my_id).unwrap();
    let mut options = ServerOptions::new()
        .config("tickTime", 500)
        .config("initLimit", 20)
        .config("syncLimit", 8)
        .readiness(Readiness::Running)
        .data_dir(&folder);
    for id in ensemble.ids() {
        let (quorum, election) = ensemble.peer_addrs(id);
        let line = format!("127.0.0.1:{}:{}", quorum.port(), election.port());
        options = options.config(&format!("server.{id}"), line);
    }
    if let Some(line) = own_line {
        options = options.config(&format!("server.{my_id}"), line);
    }
    options.start(Ox).unwrap()
}

fn new_line() -> String {
    format!("127.0.0.1:{}:{}", free_port().unwrap(), free_port().unwrap())
}

#[test]
fn foreign_peers_are_logged_and_do_no_harm() {
    let ensemble = EnsembleOptions::voters([Ox; 3]).start().unwrap();
    let leader = ensemble.wait_for_leader().unwrap();
    let mut client = ensemble.client(leader).unwrap();
    client.create("/counter", b"", 0).unwrap();

    let (quorum, election) = ensemble.peer_addrs(leader);
    let garbage = [
        b"GET / HTTP/1.1\r\nHost: zookeeper\r\n\r\n".to_vec(),
        vec![0xff; 100_000],
        vec![0; 64],
        [&[0x7f, 0xff, 0xff, 0xff][..], &[7; 5000]].concat(),
    ];
    for bytes in &garbage {
        send(quorum, bytes);
        send(election, bytes);
        client.set_data("/counter", b"still here", -1).unwrap();
    }

    let mut unlisted = foreign_peer(&ensemble, "9", None);
    assert!(unlisted.wait_for_exit(Duration::from_secs(60)).is_some(), "it is in no list");
    let said = unlisted.output();
    assert!(said.contains("My id 9 not in the peer list"), "{said}");

    let newcomer = foreign_peer(&ensemble, "7", Some(&new_line()));
    let double = foreign_peer(&ensemble, "1", Some(&new_line()));
    for text in ["7 is not in the server list", "another server with myid"] {
        let is_named = |ensemble: &Ensemble| {
            ensemble.ids().into_iter().any(|id| ensemble.output(id).contains(text))
        };
        ensemble.wait_until(&format!("somebody says: {text}"), is_named).unwrap();
    }
    for _ in 0..20 {
        client.set_data("/counter", b"still here", -1).unwrap();
    }
    drop((newcomer, double));
    assert_eq!(ensemble.leader(), Some(leader), "the leader stays");
    for id in ensemble.ids() {
        assert!(!ensemble.output(id).contains("panicked"), "server {id}");
    }
}

#[test]
fn idle_connections_keep_no_member_out() {
    // No timeout expires in this test.
    let options =
        EnsembleOptions::voters([Ox; 3]).config("initLimit", 5000).config("syncLimit", 5000);
    let mut ensemble = options.start().unwrap();
    let leader = ensemble.wait_for_leader().unwrap();
    let follower = if leader == 1 { 2 } else { 1 };
    ensemble.kill(follower);
    let (quorum, election) = ensemble.peer_addrs(leader);
    let _crowd =
        [quorum, election].map(|addr| [(); 150].map(|()| TcpStream::connect(addr).unwrap()));
    for port in ["Closing election connection from", "Connection from"] {
        let names_it =
            |line: &str| line.contains(port) && line.contains("evicted: too many connections");
        ensemble.wait_until(port, |all| all.output(leader).lines().any(names_it)).unwrap();
    }
    ensemble.start(follower).unwrap();
    ensemble.wait_until_equal().unwrap();
    assert_eq!(ensemble.leader(), Some(leader));
}

#[test]
fn a_client_with_endless_identities_cuts_no_follower_off() {
    // The clients send no pings, and on a busy machine each identity takes seconds.
    let hello = Hello::with_timeout_ms(SESSION_TIMEOUT_MS);
    let options = EnsembleOptions::voters([Ox; 3]).config("maxSessionTimeout", SESSION_TIMEOUT_MS);
    let ensemble = options.start().unwrap();
    let follower = if ensemble.wait_for_leader().unwrap() == 1 { 2 } else { 1 };
    let [mut greedy, mut other] = [(); 2].map(|()| ensemble.connect(follower, &hello).unwrap());
    let user = |letter: &str| format!("{}:secret", letter.repeat(1_000_000)).into_bytes();
    greedy.auth("digest", &user("a")).unwrap();
    greedy.auth("digest", &user("a")).expect("the same one counts once");
    greedy.create("/largest", &vec![0; 1_000_000], 0).unwrap();
    assert!(greedy.auth("digest", &user("b")).is_err());
    other.create("/undisturbed", b"", 0).unwrap();
    let why = "identities would exceed jute.maxbuffer";
    ensemble.wait_until("the refusal is logged", |all| all.output(follower).contains(why)).unwrap();
}
