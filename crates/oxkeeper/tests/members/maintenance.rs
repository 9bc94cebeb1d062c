//! `member ok-to-stop` and `member wait-healthy`.

use rustix::process::Signal;
use serde_json::json;

use crate::cluster::Cluster;
use crate::program::{oxkeeper, texts};

#[test]
fn a_server_may_stop_only_while_the_others_are_a_healthy_quorum() {
    let mut cluster = Cluster::start(false);
    let leader = cluster.leader(1);
    let (one, other) = (leader % 3 + 1, (leader + 1) % 3 + 1);
    let [leader_id, one_id, other_id] = [leader, one, other].map(|id| id.to_string());
    let mut others = [leader, other];
    others.sort_unstable();
    assert_eq!(
        cluster.json(one, &["ok-to-stop", &one_id, "--wait"])["healthy_others"],
        json!(others)
    );
    for (ids, reason) in [(&["1", "2"][..], "no quorum"), (&["7"], "there is no server 7")] {
        let (code, _, err) = cluster.member(1, &[&["ok-to-stop", "--wait"], ids].concat());
        assert!(code == 1 && err.contains(reason), "{err}");
    }

    cluster.pause(one);
    for id in [&leader_id, &other_id] {
        let (code, _, err) = cluster.member(other, &["ok-to-stop", id]);
        assert!(code == 1 && err.contains(&format!("Server {one} is not")), "{err}");
    }
    cluster.stop(one, Signal::KILL);
    assert_eq!(cluster.json(other, &["ok-to-stop", &one_id, "--wait"])["ok"], true);
    let (code, _, err) = cluster.member(other, &["wait-healthy", "--for=0s", "--timeout=1s"]);
    assert!(code == 124 && err.contains(&format!("Server {one} is not healthy")), "{err}");

    cluster.launch(one, 3);
    assert_eq!(cluster.json(other, &["wait-healthy", &one_id, "--for=1s"])["healthy"], true);
    assert_eq!(cluster.json(other, &["ok-to-stop", &leader_id, "--wait"])["ok"], true);
}

#[test]
fn the_questions_need_only_a_client_port() {
    let cluster = Cluster::start_with(false, "oxkeeper.admin.superUserOnly=true");
    let servers = format!("--servers=127.0.0.1:{}", cluster.ports[0][0]);
    for question in [&["wait-healthy", "--for=0s"][..], &["ok-to-stop", "2", "--wait"]] {
        let mut command = oxkeeper(&["member", &servers, "--timeout=2m"]);
        let (code, out, err) = texts(&command.args(question).output().unwrap());
        assert_eq!(code, 0, "{out}{err}");
    }
}
