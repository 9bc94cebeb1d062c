//! `oxkeeper member` and `oxkeeper session`.

mod maintenance;

use proto::OpCode;
use rustix::process::Signal;
use serde_json::json;
use testkit::client::{Client, Hello, request};
use testkit::process::loopback;

use crate::cluster::{Cluster, SUPER};
use crate::program::{oxkeeper, texts};

#[test]
fn leadership_moves_on_request_and_on_sigterm() {
    let mut cluster = Cluster::start(false);
    let old = cluster.leader(1);
    let (new, third) = (old % 3 + 1, (old + 1) % 3 + 1);
    let (mut watcher, mut writer) = (cluster.client(new), cluster.client(old));
    writer.create("/own", b"", 1).unwrap();
    assert!(watcher.exists("/later", true).unwrap().is_none());
    let mut stale = cluster.client(third);
    let resume = Hello::resume(stale.greeting());
    let mut resumed = Client::connect(loopback(cluster.ports[old - 1][0]), &resume).unwrap();

    let moved = cluster.json(third, &["transfer-leader", &new.to_string()]);
    assert_eq!(moved, json!({ "leader": new, "previous": old }));
    // Both connections, the session and the watch are still there.
    writer.create("/later", b"", 0).unwrap();
    watcher.set_data("/own", b"1", 0).unwrap();
    assert_eq!(watcher.events().len(), 1);
    // The new leader could not tell which of the two connections owns the session.
    stale.wait_closed().unwrap();
    resumed.create("/moved", b"", 0).unwrap();
    let (code, _, err) = cluster.member(old, &["transfer-leader", "9"]);
    assert!(code == 1 && err.contains("server 9 cannot take over: it is not a voter"), "{err}");
    assert!(cluster.administer(old, "events").contains("No leader transfer: server 9 cannot"));

    let (code, out, _) = cluster.member(1, &["add", "4", "zk4"]);
    // The new host gets a copy of the file, and with it this client port.
    assert!(code == 1 && out.contains("server.4=zk4:2888:3888:participant;"), "{out}");
    assert!(!out.contains(";2181"), "{out}");

    assert_eq!(cluster.leader(1), new);
    cluster.stop(new, Signal::TERM);
    writer.set_data("/own", b"2", 1).unwrap();

    let create =
        request::create_ttl(Some("/ttl"), Some(b""), Some(&request::open_acl()), 5, 900_000);
    writer.call(OpCode::CreateTtl, &create).unwrap();
    writer.delete("/ttl", -1).unwrap();

    let shed = cluster.http(old, "POST /commands/shed_connections", r#"{"percentage": 100}"#);
    assert!(shed.contains("\"percentage_requested\" : 100"), "{shed}");
    writer.wait_closed().unwrap();
    assert!(cluster.http(old, "POST /commands/shed", "{}").starts_with("HTTP/1.1 400"));

    let page = cluster.http(old, "GET /metrics", "");
    for line in ["has_leader 1.0", "ttl_node_created_count 1.0", "ttl_node_deleted_count 1.0"] {
        assert!(page.contains(&format!("\n{line}\n")), "{line} in {page}");
    }
    cluster.stop(third, Signal::KILL);
    testkit::poll::eventually(|| {
        cluster.http(old, "GET /metrics", "").contains("\nhas_leader 0.0\n")
    });
}

#[test]
fn an_ensemble_grows_and_shrinks_without_a_manual_step() {
    let mut cluster = Cluster::start(true);
    cluster.client(1).create("/kept", b"", 0).unwrap();
    let (four, five) = (cluster.line(4), cluster.line(5));
    let via = cluster.leader(1) % 3 + 1;
    // The ACL of /zookeeper/config lets nobody write, and blocks no administrator.
    let (code, _, err) = cluster.member(via, &["add", &four, "--auth=digest:super:wrong"]);
    assert!(code == 1 && err.contains("superDigest"), "{err}");

    // The first attempt is interrupted while it waits for the server.
    let (code, out, err) = cluster.member(via, &["add", &four, SUPER, "--timeout=2s"]);
    assert_eq!(code, 124, "{out}{err}");
    (4..=5).for_each(|id| cluster.launch(id, 5));
    assert_eq!(cluster.json(via, &["add", &four, SUPER])["voters"], json!([1, 2, 3, 4]));
    assert_eq!(cluster.json(1, &["add", &five])["voters"], json!([1, 2, 3, 4, 5]));
    assert_eq!(cluster.json(1, &["add", &five, SUPER])["changed"], false);

    // The list outlives a restart with the old variables.
    cluster.stop(2, Signal::TERM);
    cluster.launch(2, 3);
    assert_eq!(cluster.settle(2)["members"].as_array().unwrap().len(), 5);

    cluster.json(1, &["transfer-leader", "5", SUPER]);
    cluster.settle(1);
    for id in [5, 4] {
        cluster.json(1, &["remove", &id.to_string(), SUPER]);
        cluster.stop(id, Signal::TERM);
        cluster.settle(1);
    }

    cluster.stop(3, Signal::KILL);
    while cluster.settle(1)["members"][2]["role"] != "unreachable" {}
    let (code, _, err) = cluster.member(1, &["remove", "2", SUPER]);
    assert!(code == 1 && err.contains("the quorum would be lost"), "{err}");
    // It returns with the volume that it had when it was removed.
    cluster.launch(4, 4);
    assert_eq!(cluster.json(1, &["replace", "3", &four, SUPER])["voters"], json!([1, 2, 4]));
    cluster.settle(1);
    assert!(cluster.client(4).exists("/kept", false).unwrap().is_some());
}

#[test]
fn most_voters_are_removed_only_with_consent() {
    let cluster = Cluster::start_with(true, "standaloneEnabled=false");
    let one = cluster.line(1);
    let cut = one.split(';').next().unwrap();
    for options in [&[][..], &["--remove-only"], &["--remove-only", "--if-running"]] {
        let (code, _, err) = cluster.member(1, &[&["apply", cut, SUPER], options].concat());
        assert!(code == 1 && err.contains("2 of 3 voters") && err.contains("--yes"), "{err}");
    }
    let observer = |id| cluster.line(id).replace(';', ":observer;");
    let (code, _, err) = cluster.member(1, &["apply", &one, &cluster.line(2), &observer(3), SUPER]);
    assert!(code == 1 && err.contains("server 3 is a voter"), "{err}");
    for query in ["leaving=2,3".to_owned(), format!("leaving=2&joining={}", observer(3))] {
        let request = format!("POST /members/reconfig?{query}");
        let response = cluster.http_as(1, "digest super:secret", &request, "");
        assert!(response.starts_with("HTTP/1.1 409") && response.contains("2 of 3"), "{response}");
    }
    assert_eq!(cluster.json(1, &["apply", &one, "--yes", SUPER])["voters"], json!([1]));
}

#[test]
fn a_session_is_closed_through_any_server_by_an_administrator() {
    let cluster = Cluster::start_with(false, "oxkeeper.admin.superUserOnly=true");
    let session = |via: usize, arguments: &[&str]| {
        let admin = format!("--admin=127.0.0.1:{}", cluster.ports[via - 1][3]);
        texts(&oxkeeper(&["session", &admin]).args(arguments).output().unwrap())
    };
    for (via, own) in [(1, 1), (2, 2), (3, 3), (1, 2), (2, 3), (3, 1)] {
        let (mut holder, mut other) = (cluster.client(own), cluster.client(via));
        holder.create("/lock", b"", 1).unwrap();
        // A write brings its server up to date.
        other.create("/step-", b"", 2).unwrap();
        let id = format!("{:#x}", other.exists("/lock", false).unwrap().unwrap().ephemeral_owner);
        let (_, list, _) = session(via, &["list", SUPER]);
        assert!(list.contains(&format!("{id} timeout=40000ms ephemerals=1")), "{list}");

        let refused = cluster.http(via, &format!("POST /sessions/close?session={id}"), "");
        assert!(refused.contains("403"), "{refused}");
        let (code, _, err) = session(via, &["close", &id, SUPER]);
        assert_eq!(code, 0, "{err}");
        assert!(other.exists("/lock", false).unwrap().is_none());
        holder.wait_closed().unwrap();
        let (code, _, err) = session(via, &["close", &id, SUPER]);
        assert!(code == 1 && err.contains("there is no session"), "{err}");
    }
}
