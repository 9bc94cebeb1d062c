//! What a server tells systemd.

use std::os::unix::net::UnixDatagram;

use rustix::process::Signal;

use crate::cluster::Cluster;
use crate::common::TIMEOUT;

/// Starts server `id` again, with a socket in place of systemd.
fn launch(cluster: &mut Cluster, id: usize) -> UnixDatagram {
    let systemd = UnixDatagram::bind(cluster.notify_socket(id)).unwrap();
    systemd.set_read_timeout(Some(TIMEOUT)).unwrap();
    cluster.launch(id, 3);
    systemd
}

/// The next message that contains `text`.
fn wait_for(systemd: &UnixDatagram, text: &str) -> String {
    let mut buffer = [0; 4096];
    loop {
        let count = systemd.recv(&mut buffer).expect(text);
        let message = String::from_utf8_lossy(&buffer[..count]);
        if message.contains(text) {
            return message.into_owned();
        }
    }
}

#[test]
fn a_restarted_member_is_ready_when_it_serves() {
    let mut cluster = Cluster::start(false);
    let follower = cluster.leader(1) % 3 + 1;
    cluster.stop(follower, Signal::TERM);
    let systemd = launch(&mut cluster, follower);
    assert_eq!(wait_for(&systemd, "STATUS="), "STATUS=Loading the data");
    assert_eq!(wait_for(&systemd, "READY=1"), "READY=1\nSTATUS=Serving: follower");
    assert!(cluster.http(follower, "GET /readyz", "").contains("200 OK"));
    cluster.stop(follower, Signal::TERM);
    wait_for(&systemd, "STOPPING=1");
}

#[test]
fn the_first_member_does_not_block_the_start_of_the_others() {
    let mut cluster = Cluster::start(false);
    (1..=3).for_each(|id| cluster.stop(id, Signal::KILL));
    let systemd = launch(&mut cluster, 1);
    assert!(wait_for(&systemd, "READY=1").contains("STATUS=Looking for a leader"));
    cluster.launch(2, 3);
    cluster.launch(3, 3);
    wait_for(&systemd, "STATUS=Serving");
}
