//! `oxkeeper.linearizableReads` on real processes.

use std::time::Duration;

use conformance::faults::{self, Fault, LINEARIZABLE_READS};
use conformance::history::check::STALE_READ;
use conformance::population::super_client;
use conformance::workload::{self, Reads};
use proto::jute::Reader;
use proto::{ErrorCode, OpCode, read_barrier};
use testkit::client::{Client, Error, Hello, Reply, TIMEOUT, request};
use testkit::ensemble::{Ensemble, EnsembleOptions, Flow, HEARTBEAT_TIMEOUT, MyId};
use testkit::java::ServerKind::{self, Java, Ox};
use testkit::process::{four_letter_word, free_port};

use super::mixed::{assert_equal, has_java, start_led_by_second};

/// No server gives up on a silent one during a test.
fn patient(voters: impl IntoIterator<Item = ServerKind>, setting: &str) -> EnsembleOptions {
    workload::options(voters)
        .with_links()
        .config("syncLimit", 240)
        .property(HEARTBEAT_TIMEOUT, 0)
        .property(LINEARIZABLE_READS, setting)
}

fn metric(ensemble: &Ensemble, id: MyId, name: &str) -> u64 {
    let answer = four_letter_word(ensemble.addr(id), "mntr", TIMEOUT).unwrap();
    let value = answer.lines().find_map(|line| line.strip_prefix(&format!("zk_{name}\t")));
    value.unwrap().parse().unwrap()
}

fn get(path: &str) -> Vec<u8> {
    request::path_watch(Some(path), false)
}

fn data(reply: &Reply) -> &[u8] {
    assert_eq!(reply.header.err, 0);
    Reader::new(&reply.body).buffer().unwrap().unwrap()
}

#[track_caller]
fn assert_waits(client: &mut Client) {
    client.set_timeout(Duration::from_millis(300)).unwrap();
    let reply = client.receive_reply();
    assert!(matches!(reply, Err(Error::Silent(_))), "{reply:?}");
    client.set_timeout(TIMEOUT).unwrap();
}

fn run_strict(linearizable_reads: bool, faults: &[Fault]) -> workload::Report {
    let options = faults::Options {
        faults: faults.to_vec(),
        rounds: faults.len(),
        observers: vec![Ox],
        clients: 2,
        linearizable_reads,
        reads: Reads::Strict,
        ..faults::Options::default()
    };
    faults::run(&options, |line| println!("{line}")).unwrap().workload
}

#[test]
fn no_read_is_stale_under_partitions_and_pauses() {
    let report = run_strict(true, &[Fault::Slow, Fault::PauseLeader, Fault::MuteLeader]);
    assert!(report.findings.is_empty(), "{:#?}", report.findings);
    assert!(report.answered > 100 && report.events > 0, "{report:?}");
}

#[test]
fn the_strict_check_fails_with_the_setting_off() {
    let findings = run_strict(false, &[Fault::Slow]).findings;
    let (files, findings) = findings.split_last().expect("there are findings");
    std::fs::remove_dir_all(files.strip_prefix(workload::FILES_KEPT).unwrap()).unwrap();
    assert!(findings.iter().all(|it| it.contains(STALE_READ)), "{findings:#?}");
}

#[test]
fn a_follower_that_is_cut_off_holds_only_the_reads_of_the_listed_subtrees() {
    let ensemble = start_led_by_second(&patient([Ox; 3], "/app/locks,/other"));
    let mut writer = ensemble.client(2).unwrap();
    for path in ["/app", "/app/locks", "/cache"] {
        writer.create(path, b"old", 0).unwrap();
    }
    let [mut reader, mut lister, mut asker, mut plain] =
        [1; 4].map(|id| ensemble.client(id).unwrap());
    reader.get_data("/app/locks", true).unwrap();
    ensemble.links().set(2, 1, Flow::Silent);
    writer.set_data("/app/locks", b"new", -1).unwrap();
    writer.set_data("/cache", b"new", -1).unwrap();
    writer.create("/other", b"", 0).unwrap();

    let (read, write) =
        (get("/app/locks"), request::set_data(Some("/app/locks"), Some(b"own"), -1));
    let requests = [(OpCode::GetData, &read), (OpCode::SetData, &write), (OpCode::GetData, &read)];
    let xids = reader.send_all(requests.map(|(op, body)| (op, &body[..]))).unwrap();
    lister.send(OpCode::GetChildren, &get("/")).unwrap();
    asker.send(OpCode::Multi, read_barrier::BODY).unwrap();
    asker.send(OpCode::GetData, &get("/cache")).unwrap();
    [&mut reader, &mut lister, &mut asker].into_iter().for_each(assert_waits);
    plain.ping().unwrap();
    assert_eq!(plain.get_data("/cache", false).unwrap().0, b"old");

    ensemble.links().heal();
    let first = reader.receive_reply().unwrap();
    assert_eq!(reader.events().len(), 1, "the event precedes the data");
    let [second, third] = [(); 2].map(|()| reader.receive_reply().unwrap());
    assert_eq!([first.header.xid, second.header.xid, third.header.xid], xids[..]);
    assert_eq!((data(&first), data(&third)), (&b"new"[..], &b"own"[..]));
    assert!(lister.receive_reply().unwrap().body.windows(5).any(|name| name == b"other"));
    assert_eq!(asker.receive_reply().unwrap().header.err, 0);
    assert_eq!(data(&asker.receive_reply().unwrap()), b"new");
    // A follower may answer before the leader has applied the write, and a ping does not wait.
    assert_eq!(writer.get_data("/app/locks", false).unwrap().0, b"own");
    assert_eq!(writer.ping().unwrap(), second.header.zxid, "no barrier took a transaction");

    let barriers = metric(&ensemble, 1, "read_barriers");
    reader.send_all([(OpCode::GetData, &read[..]); 200]).unwrap();
    (0..200).for_each(|_| assert_eq!(data(&reader.receive_reply().unwrap()), b"own"));
    let barriers = metric(&ensemble, 1, "read_barriers") - barriers;
    assert!((1..20).contains(&barriers), "pipelined reads share barriers, but took {barriers}");
    let has_counted = |ensemble: &Ensemble| metric(ensemble, 1, "linearizable_reads") == 205;
    ensemble.wait_until("every read is counted once", has_counted).unwrap();
}

/// A connection that waits for a rate is read ahead, past the barrier of its first read.
#[test]
fn a_read_behind_a_rate_limited_one_gets_a_barrier_of_its_own() {
    let ensemble = start_led_by_second(&patient([Ox; 3], "true"));
    let limits = br#"{"version":1,"limits":[{"path":"/slow","reads":1}]}"#;
    let mut writer = super_client(ensemble.addr(2)).unwrap();
    writer.create("/zookeeper/limits", limits, 0).unwrap();
    writer.create("/a", b"old", 0).unwrap();
    let mut reader = ensemble.client(1).unwrap();
    reader.send_all([(OpCode::Exists, &get("/slow")[..]); 3]).unwrap();
    let is_delayed = |ensemble: &Ensemble| metric(ensemble, 1, "tenant_delayed_requests") > 0;
    ensemble.wait_until("a read is delayed", is_delayed).unwrap();
    ensemble.links().set(2, 1, Flow::Silent);
    writer.set_data("/a", b"new", -1).unwrap();
    let xid = reader.send(OpCode::GetData, &get("/a")).unwrap();
    reader.set_timeout(Duration::from_secs(3)).unwrap();
    while let Ok(reply) = reader.receive_reply() {
        assert_ne!(reply.header.xid, xid, "it is answered without a barrier");
    }
    ensemble.links().heal();
    reader.set_timeout(TIMEOUT).unwrap();
    let mut replies = std::iter::repeat_with(|| reader.receive_reply().unwrap());
    assert_eq!(data(&replies.find(|reply| reply.header.xid == xid).unwrap()), b"new");
}

#[test]
fn a_read_only_server_refuses_linearizable_reads_and_answers_the_rest() {
    let options = workload::options([Ox; 2])
        .property("readonlymode.enabled", true)
        .property(LINEARIZABLE_READS, "/locks");
    let mut ensemble = options.start().unwrap();
    let mut writer = ensemble.client(1).unwrap();
    writer.create("/locks", b"", 0).unwrap();
    writer.create("/cache", b"old", 0).unwrap();
    ensemble.kill(2);
    let hello = Hello { read_only: Some(true), ..Hello::with_timeout_ms(60_000) };
    let is_read_only = |ensemble: &Ensemble| {
        ensemble.connect(1, &hello).is_ok_and(|client| client.greeting().read_only == Some(true))
    };
    ensemble.wait_until("server 1 is read-only", is_read_only).unwrap();
    let mut client = ensemble.connect(1, &hello).unwrap();
    let (locks, cache) = (get("/locks"), get("/cache"));
    let barrier = (OpCode::Multi, read_barrier::BODY);
    client.send_all([(OpCode::GetData, &locks[..]), (OpCode::GetData, &cache), barrier]).unwrap();
    let refused = ErrorCode::NotReadOnly.code();
    assert_eq!([(); 3].map(|()| client.receive_reply().unwrap().header.err), [refused, 0, refused]);
    client.ping().unwrap();
}

/// Server 2 leads, server 1 is the other voter and the observer master of server 3.
#[track_caller]
fn barriers_need_both_voters(follower: ServerKind, leader: ServerKind) {
    let options = patient([follower, leader], "true")
        .observers([Ox])
        .config("observerMasterPort", free_port().unwrap());
    let mut ensemble = start_led_by_second(&options);
    let ours: Vec<MyId> = (1..=3).filter(|id| ensemble.kind(*id) == Ox).collect();
    let mut readers: Vec<Client> = ours.iter().map(|id| ensemble.client(*id).unwrap()).collect();
    let mut writer = ensemble.client(2).unwrap();
    writer.create("/a", b"", 0).unwrap();
    for round in 0..50 {
        writer.set_data("/a", &[round], -1).unwrap();
        let reader = &mut readers[usize::from(round) % ours.len()];
        assert_eq!(reader.get_data("/a", false).unwrap().0, [round]);
    }
    for id in &ours {
        let asks_java = ensemble.kind(if *id == 3 { 1 } else { 2 }) == Java;
        assert_eq!(metric(&ensemble, *id, "read_barrier_txns") > 0, asks_java, "server {id}");
    }
    ensemble.links().set(1, 2, Flow::Silent);
    for reader in &mut readers {
        reader.send(OpCode::GetData, &get("/a")).unwrap();
        assert_waits(reader);
    }
    ensemble.links().heal();
    for reader in &mut readers {
        assert_eq!(data(&reader.receive_reply().unwrap()), [49]);
    }
    assert_equal(&mut ensemble);
}

#[test]
fn barriers_work_under_a_java_leader() {
    if has_java("barriers_work_under_a_java_leader") {
        barriers_need_both_voters(Ox, Java);
    }
}

#[test]
fn barriers_work_with_a_java_follower_that_is_an_observer_master() {
    if has_java("barriers_work_with_a_java_follower_that_is_an_observer_master") {
        barriers_need_both_voters(Java, Ox);
    }
}
