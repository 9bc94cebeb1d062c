//! A starved server leaves its role and its clients to the others.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::thread;
use std::time::{Duration, Instant};

use rustix::process::Signal;
use testkit::client::{Client, Hello};
use testkit::poll::eventually;
use testkit::process::loopback;

use crate::cluster::Cluster;

/// Ends the starvation if the test has failed before it could.
const STARVE_MAX: Duration = Duration::from_secs(90);

#[test]
fn a_starved_leader_gives_way_until_it_runs_again() {
    let cluster = Cluster::start_with(false, "oxkeeper.heartbeatTimeoutMs=1400");
    let sick = cluster.leader(1);
    let address = loopback(cluster.ports[sick - 1][0]);
    let mut client = cluster.client(sick);
    let is_over = AtomicBool::new(false);
    thread::scope(|scope| {
        scope.spawn(|| {
            let began = Instant::now();
            while !is_over.load(Relaxed) && began.elapsed() < STARVE_MAX {
                cluster.signal(sick, Signal::STOP);
                thread::sleep(Duration::from_millis(700));
                cluster.signal(sick, Signal::CONT);
                thread::sleep(Duration::from_millis(300));
            }
        });
        eventually(|| cluster.http(sick, "GET /readyz", "").contains("is starved"));
        client.wait_closed().unwrap();
        eventually(|| Client::connect_raw(address, &Hello::with_timeout_ms(40_000)).is_err());
        is_over.store(true, Relaxed);
    });
    assert_ne!(cluster.leader(sick), sick);
    cluster.client(sick).create("/back", b"", 0).unwrap();
    assert!(cluster.http(sick, "GET /metrics", "").contains("\ngave_way_count 1.0\n"));
    assert!(cluster.log(sick).contains("This server accepts clients again"));
}
