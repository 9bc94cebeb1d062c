//! A starved server leaves its role to the others, and still serves clients.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::thread;
use std::time::{Duration, Instant};

use rustix::process::Signal;
use testkit::poll::eventually;

use crate::cluster::Cluster;

/// Ends the starvation if the test has failed before it could.
const STARVE_MAX: Duration = Duration::from_secs(90);

#[test]
fn a_starved_leader_gives_way_and_serves_as_a_follower() {
    let cluster = Cluster::start_with(false, "oxkeeper.heartbeatTimeoutMs=1400");
    let sick = cluster.leader(1);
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
        let has_metric = |line| cluster.http(sick, "GET /metrics", "").contains(line);
        eventually(|| has_metric("\ngave_way_count 1.0\n"));
        assert_ne!(cluster.leader(sick), sick);
        eventually(|| has_metric("\nis_starved 1.0\n"));
        cluster.client(sick).create("/slowly", b"", 0).unwrap();
        is_over.store(true, Relaxed);
    });
    eventually(|| cluster.http(sick, "GET /metrics", "").contains("\nis_starved 0.0\n"));
}
