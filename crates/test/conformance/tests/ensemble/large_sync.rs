//! Servers that are behind by much data, and the memory that it takes.

use std::thread;
use std::time::Duration;

use conformance::faults::LINEARIZABLE_READS;
use conformance::workload;
use proto::OpCode;
use testkit::client::{Hello, request};
use testkit::ensemble::{Ensemble, EnsembleOptions, Flow, MyId};
use testkit::java::ServerKind::{Java, Ox};
use testkit::probe;

use super::mixed::{assert_equal, has_java, start_led_by_second};

const LEADER: MyId = 2;
const MB: usize = 1_000_000;

fn write(ensemble: &Ensemble, megabytes: usize) {
    let (mut client, data) = (ensemble.client(LEADER).unwrap(), vec![b'x'; MB]);
    for _ in 0..megabytes {
        client.set_data("/large", &data, -1).unwrap();
    }
}

fn syncs(ensemble: &Ensemble) -> u64 {
    let count = |name| probe::metric(ensemble.addr(LEADER), name).unwrap();
    count("zk_diff_count") + count("zk_snap_count")
}

fn peak_mb(ensemble: &Ensemble, id: MyId) -> usize {
    let peak_mb = ensemble.usage(id).unwrap().rss_peak_bytes as usize / MB;
    println!("server {id} took {peak_mb} MB at most");
    peak_mb
}

fn with_long_limits(options: EnsembleOptions) -> EnsembleOptions {
    options.config("initLimit", 1000).config("syncLimit", 100)
}

/// The synchronization of those that are `late` stalls while the data is written. They need no
/// second one.
fn join(options: EnsembleOptions, late: &[MyId], megabytes: usize) -> Ensemble {
    let mut ensemble = start_led_by_second(&with_long_limits(options).with_links());
    ensemble.client(LEADER).unwrap().create("/large", b"", 0).unwrap();
    late.iter().for_each(|id| ensemble.kill(*id));
    write(&ensemble, 6);
    for &id in late {
        let before = syncs(&ensemble);
        ensemble.links().set(LEADER, id, Flow::Slow(Duration::from_millis(100)));
        ensemble.start(id).unwrap();
        ensemble.wait_until("it is being synchronized", |all| syncs(all) > before).unwrap();
        ensemble.links().set(LEADER, id, Flow::Silent);
        assert_eq!(ensemble.mode(id), None);
    }
    let begun = syncs(&ensemble);
    write(&ensemble, megabytes);
    ensemble.links().heal();
    write(&ensemble, 5);
    assert_equal(&mut ensemble);
    assert_eq!(syncs(&ensemble), begun, "{}", ensemble.output(LEADER));
    ensemble
}

/// It is more than a connection may have waiting.
#[test]
fn writes_during_a_sync_are_not_buffered_in_memory() {
    let ensemble = join(workload::options([Ox; 3]), &[3], 400);
    assert!(peak_mb(&ensemble, LEADER) < 200);
    assert!(peak_mb(&ensemble, 3) < 200);
}

#[test]
fn java_servers_and_observers_get_it_from_the_log_too() {
    if has_java("java_servers_and_observers_get_it_from_the_log_too") {
        join(workload::options([Ox, Ox, Java]).observers([Java, Ox]), &[3, 4, 5], 25);
    }
}

#[test]
fn the_old_tree_goes_before_the_new_one_comes() {
    const TREE_MB: usize = 200;
    let options = workload::options([Ox; 3]).property("zookeeper.forceSnapshotSync", true);
    // After an election on a busy machine, the leader would send its log instead.
    let options = options.config("oxkeeper.heartbeatTimeoutMs", 0);
    let mut ensemble = start_led_by_second(&with_long_limits(options));
    let (mut client, data) = (ensemble.client(LEADER).unwrap(), vec![b'x'; MB]);
    for node in 0..TREE_MB {
        client.create(&format!("/n{node}"), &data, 0).unwrap();
    }
    ensemble.wait_until_equal().unwrap();
    ensemble.stop(3).unwrap();
    ensemble.start(3).unwrap();
    ensemble.wait_until_equal().unwrap();
    let said = ensemble.output(3);
    assert!(
        said.rsplit("Starting oxkeeper").next().unwrap().contains("received the leader's snapshot"),
        "{said}"
    );
    assert!(peak_mb(&ensemble, 3) < 2 * TREE_MB);
}

#[test]
fn without_digests_no_voter_is_spared_a_forced_snapshot() {
    let options = workload::options([Ox; 2])
        .property("zookeeper.forceSnapshotSync", true)
        .property("zookeeper.digest.enabled", false);
    let mut ensemble = start_led_by_second(&options);
    ensemble.client(LEADER).unwrap().create("/a", b"", 0).unwrap();
    ensemble.stop(1).unwrap();
    ensemble.start(1).unwrap();
    ensemble.wait_until_all_serve().unwrap();
    let leader = ensemble.wait_for_leader().unwrap();
    let said = ensemble.output(if leader == 1 { 2 } else { 1 });
    let since_election = said.rsplit("LOOKING for a leader").next().unwrap();
    assert!(since_election.contains("received the leader's snapshot"), "{said}");
}

#[test]
fn an_observer_with_a_full_disk_steps_back_and_returns() {
    let mut ensemble = start_led_by_second(&workload::options([Ox; 2]).observers([Ox]));
    ensemble.limit_files(3, Some(MB as u64)).unwrap();
    ensemble.client(LEADER).unwrap().create("/large", b"", 0).unwrap();
    write(&ensemble, 2);
    let has_left = |all: &Ensemble| {
        all.mode(3).is_none()
            && all.output(3).contains("Stopped following the leader: its disk is full or slow")
    };
    ensemble.wait_until("the observer steps back", has_left).unwrap();
    ensemble.limit_files(3, None).unwrap();
    assert_equal(&mut ensemble);
}

/// Together they are more than a connection between servers may have waiting.
#[test]
fn writes_that_come_faster_than_the_network_carries_them_cost_no_follower() {
    const WRITERS: usize = 320;
    let options = with_long_limits(workload::options([Ox; 2])).config("maxClientCnxns", 0);
    // The link is silent for longer than heartbeats allow.
    let options = options.config("oxkeeper.heartbeatTimeoutMs", 0);
    // The leader must answer reads without its follower.
    let options = options.property(LINEARIZABLE_READS, false);
    let ensemble = start_led_by_second(&options.with_links());
    let connect = || ensemble.connect(LEADER, &Hello::with_timeout_ms(120_000)).unwrap();
    let (mut reader, data) = (connect(), vec![b'x'; MB]);
    reader.create("/large", b"", 0).unwrap();
    let mut writers: Vec<_> = (0..WRITERS).map(|_| connect()).collect();
    let begun = syncs(&ensemble);
    ensemble.links().set(LEADER, 1, Flow::Silent);
    let body = request::set_data(Some("/large"), Some(&data), -1);
    for writer in &mut writers {
        writer.send(OpCode::SetData, &body).unwrap();
        assert_eq!(reader.get_data("/large", false).unwrap().1.version, 0, "reads go on");
    }
    thread::sleep(Duration::from_secs(1));
    ensemble.links().heal();
    for writer in &mut writers {
        assert_eq!(writer.receive_reply().unwrap().header.err, 0);
    }
    assert_eq!(syncs(&ensemble), begun);
}
