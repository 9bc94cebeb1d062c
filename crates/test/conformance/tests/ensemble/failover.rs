//! Leaders that fall silent, make no progress or run out of zxids. With limits far beyond the time
//! that a test waits, only heartbeats and stall detection can end them.

use std::thread;
use std::time::Duration;

use proto::OpCode;
use testkit::client::request;
use testkit::ensemble::{Ensemble, EnsembleOptions, Flow, HEARTBEAT_TIMEOUT, MyId};
use testkit::java::ServerKind::{self, Java, Ox};

use super::damage::stop_all;
use super::mixed::{assert_equal, has_java, start_led_by_second};

fn without_timeouts(voters: usize) -> EnsembleOptions {
    let options =
        EnsembleOptions::voters(vec![Ox; voters]).with_links().property(HEARTBEAT_TIMEOUT, 1400);
    options.config("tickTime", 2000).config("initLimit", 1000).config("syncLimit", 1000)
}

fn wait_for_other_leader(ensemble: &Ensemble, old: MyId) -> MyId {
    ensemble
        .wait_until("another one leads", |all| all.leader().is_some_and(|id| id != old))
        .unwrap();
    let leader = ensemble.wait_for_leader().unwrap();
    ensemble.client(leader).unwrap().create("/", b"", 2).unwrap();
    leader
}

#[test]
fn a_leader_that_is_frozen_or_deaf_is_replaced() {
    let mut ensemble = without_timeouts(3).start().unwrap();
    let frozen = ensemble.wait_for_leader().unwrap();
    ensemble.pause(frozen).unwrap();
    let deaf = wait_for_other_leader(&ensemble, frozen);
    ensemble.resume(frozen).unwrap();
    ensemble
        .wait_until("one leads", |all| all.mode(frozen) == Some(testkit::ensemble::Mode::Follower))
        .unwrap();
    for id in ensemble.ids().into_iter().filter(|id| *id != deaf) {
        ensemble.links().set(id, deaf, Flow::Silent);
    }
    wait_for_other_leader(&ensemble, deaf);
    ensemble.links().heal();
    assert_equal(&mut ensemble);
}

#[test]
fn a_leader_whose_quorum_port_is_blocked_is_not_elected_again() {
    let mut ensemble = without_timeouts(3).start().unwrap();
    ensemble.wait_until_all_serve().unwrap();
    let blocked = ensemble.wait_for_leader().unwrap();
    ensemble.links().block_quorum_port(blocked);
    wait_for_other_leader(&ensemble, blocked);
    ensemble.links().heal();
    assert_equal(&mut ensemble);
}

#[test]
fn writes_resume_when_a_follower_returns_to_a_leader_whose_disk_hangs() {
    let mut ensemble = without_timeouts(3).with_disks().start().unwrap();
    ensemble.wait_until_all_serve().unwrap();
    let hung = ensemble.wait_for_leader().unwrap();
    let returning = hung % 3 + 1;
    ensemble.kill(returning);
    let mut client = ensemble.client(returning % 3 + 1).unwrap();
    client.create("/missed", b"", 0).unwrap();
    ensemble.hang_disk(hung).unwrap();
    client.send(OpCode::SetData, &request::set_data(Some("/missed"), Some(b"x"), -1)).unwrap();
    ensemble.start(returning).unwrap();
    client.receive_reply().unwrap();
    assert_eq!(client.exists("/missed", false).unwrap().unwrap().version, 1);
    assert_eq!(ensemble.leader(), Some(hung), "that needs no election");
    ensemble.heal_disk(hung).unwrap();
    assert_equal(&mut ensemble);
    assert!(ensemble.client(returning).unwrap().exists("/missed", false).unwrap().is_some());
}

#[test]
fn the_longest_heartbeat_timeout_of_two_servers_counts() {
    let mut ensemble = start_led_by_second(&without_timeouts(3).config_of(
        2,
        "oxkeeper.heartbeatTimeoutMs",
        600_000,
    ));
    ensemble.pause(2).unwrap();
    thread::sleep(Duration::from_secs(3));
    ensemble.resume(2).unwrap();
    ensemble.client(1).unwrap().create("/a", b"", 0).unwrap();
    assert_eq!(ensemble.wait_until_equal().unwrap().epoch(), 1);
}

/// Returns the epoch of the last write.
fn write_through_elections(ensemble: &mut Ensemble, count: usize) -> u32 {
    let mut written = 0;
    let done = ensemble.wait_until("everything is written", |all| {
        let Ok(mut client) = all.client(1) else { return false };
        while written < count && client.create("/n", b"", 2).is_ok() {
            written += 1;
        }
        written == count
    });
    done.unwrap();
    ensemble.wait_until_equal().unwrap().epoch()
}

fn rolls_over(kinds: [ServerKind; 3], initial_zxid: u32) -> u32 {
    let options =
        EnsembleOptions::voters(kinds).property("zookeeper.testingonly.initialZxid", initial_zxid);
    let mut ensemble = start_led_by_second(&options);
    let mut client = ensemble.client(1).unwrap();
    client.create("/first", b"", 0).unwrap();
    assert_eq!(client.exists("/first", false).unwrap().unwrap().czxid.counter(), initial_zxid + 2);
    let epoch = write_through_elections(&mut ensemble, 100);
    stop_all(&mut ensemble);
    ensemble.start_all().unwrap();
    ensemble.wait_until_all_serve().unwrap();
    for id in ensemble.ids() {
        assert!(ensemble.client(id).unwrap().get_children("/", false).unwrap().len() >= 102);
        assert!(!ensemble.output(id).contains("Damaged data"), "{}", ensemble.output(id));
    }
    epoch
}

#[test]
fn the_zxid_rolls_over_into_a_new_epoch() {
    assert!(rolls_over([Ox; 3], 0xffff_ffc0) > 1);
    assert_eq!(rolls_over([Ox; 3], 1000), 1);
    if has_java("the_zxid_rolls_over_into_a_new_epoch") {
        assert!(rolls_over([Ox, Java, Ox], 0xffff_ffc0) > 1);
    }
}
