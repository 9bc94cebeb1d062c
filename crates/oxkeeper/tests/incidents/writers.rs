use proto::OpCode;
use rustix::process::Signal;
use serde_json::Value;
use testkit::client::request::{self, Part};

use super::SETTINGS;
use crate::cluster::Cluster;

#[test]
fn every_member_names_the_writer_after_a_restart_and_so_does_a_backup() {
    let mut cluster = Cluster::start_with(false, SETTINGS);
    cluster.client(1).create("/old", b"kept", 0).unwrap();
    cluster.get(1, "/commands/snapshot?streaming=false");
    cluster.administer(1, "backup --to saved");
    let mut clients = [1, 2, 3].map(|id| cluster.client(id));
    clients[0].auth("digest", b"alice:pw").unwrap();
    clients[2].auth("digest", b"eve address=10.0.0.1:pw").unwrap();
    clients[0].create("/flags", b"on", 0).unwrap();
    clients[1].set_data("/flags", b"off", -1).unwrap();
    clients[2].delete("/flags", -1).unwrap();
    clients.into_iter().for_each(|client| client.close_session().unwrap());
    cluster.settle(1);
    cluster.administer(1, "backup --to saved");
    (1..=3).for_each(|id| cluster.stop(id, Signal::KILL));
    let stored =
        ["saved", "2"].map(|from| cluster.administer(1, &format!("changes / --from {from}")));
    (1..=3).for_each(|id| cluster.launch(id, 3));
    cluster.settle(1);

    let ends = ["version=0 user=alice", "version=1", "user=\"eve address=10.0.0.1\""];
    for text in [1, 2, 3].map(|id| cluster.administer(id, "history /flags")).iter().chain(&stored) {
        for end in ends {
            assert!(text.contains(&format!("{end} address=127.0.0.1\n")), "{end}: {text}");
        }
    }
    for from in ["", " --from saved"] {
        let by_alice = cluster.administer(2, &format!("changes / --by alice{from}"));
        assert!(by_alice.lines().count() == 1 && by_alice.contains("create"), "{by_alice}");
    }
    let old = cluster.administer(1, "history /old --from saved");
    assert!(old.contains("oldest retained") && old.contains("+kept"), "{old}");
    let plan = cluster.administer(3, "undelete /flags --dry-run");
    assert!(plan.contains("(user \"eve address=10.0.0.1\" from 127.0.0.1)"), "{plan}");

    let (_, out, _) = cluster.try_command(1, "changes /flags --json --auth=digest:alice:pw");
    assert!(out.lines().count() == 3 && !out.contains("alice") && !out.contains("127."), "{out}");
    let (code, out, _) = cluster.try_command(1, "changes / --by alice");
    assert_eq!((code, &*out), (1, ""));
}

#[test]
fn a_mistyped_setting_records_no_writer() {
    let cluster = Cluster::start_with(false, "oxkeeper.recordWriters=no");
    cluster.client(1).create("/flags", b"on", 0).unwrap();
    let changes = cluster.administer(1, "history /flags");
    assert!(changes.contains("create") && !changes.contains("127."), "{changes}");
}

#[test]
fn pages_of_the_history_have_a_recursive_delete_once() {
    let cluster = Cluster::start_with(false, "oxkeeper.recordWriters=false");
    let (mut deleter, mut other) = (cluster.client(1), cluster.client(1));
    let paths = ["/app", "/app/a", "/app/a/x", "/app/b", "/apple"];
    for path in paths {
        other.create(path, b"", 0).unwrap();
    }
    for path in paths.iter().rev() {
        deleter.delete(path, -1).unwrap();
        if *path == "/app/b" {
            let create = request::create(Some("/check"), None, Some(&request::open_acl()), 0);
            let delete = request::path_version(Some("/check"), -1);
            deleter
                .multi(&[Part::new(OpCode::Create, create), Part::new(OpCode::Delete, delete)])
                .unwrap();
        }
        other.set_data("/", b"", -1).unwrap();
    }
    let all_pages = |filter: &str| {
        let (mut until, mut rows) = ("now".to_owned(), Vec::new());
        loop {
            let page =
                cluster.get(1, &format!("/changes?last=2&progress=true&until={until}&{filter}"));
            let mut lines: Vec<Value> =
                page.lines().map(|it| serde_json::from_str(it).unwrap()).collect();
            until = lines[0]["position"].as_str().unwrap().to_owned();
            lines.retain(|line| line["type"] != "progress");
            if lines.is_empty() {
                return rows.join(", ");
            }
            for line in lines.iter().rev() {
                assert_eq!(line.get("address"), None);
                rows.push(format!(
                    "{} {}",
                    line["path"].as_str().unwrap(),
                    line["nodes"].as_u64().unwrap_or(1)
                ));
            }
        }
    };
    assert_eq!(
        all_pages("type=delete"),
        "/app 1, /app/a 1, /app/a/x 1, /check 1, /app/b 1, /apple 1"
    );
    assert_eq!(
        all_pages("type=delete,setData&group=true"),
        "/ 1, /app 4, / 1, / 1, / 1, / 1, /apple 1"
    );
    for wrong in ["type=remove", "group=true", "until=now&follow=true", "until=yesterday"] {
        assert_eq!(cluster.get_json(1, &format!("/changes?{wrong}"))["code"], "bad_request");
    }
}
