//! Copy, move and the recursive change of an ACL.

use client::{Client, CreateMode, NewNode, Op};
use serde_json::{Value, json};

use super::{ALICE, Fixture, Http, acl, create_all, private, str_of};

async fn data(client: &Client, path: &str) -> Option<Vec<u8>> {
    client.get(path).await.ok()?.0.bytes().map(<[u8]>::to_vec)
}

/// Two children that do not fit into one transaction.
async fn make_large(client: &Client, parent: &str) {
    for name in ["large1", "large2"] {
        client.create(&format!("{parent}/{name}"), &*"x".repeat(600_000)).await.unwrap();
    }
}

#[tokio::test]
async fn a_copy_and_a_move_keep_data_acls_and_counters() {
    let fixture = Fixture::writable();
    let (http, client) = (fixture.http.signed_in(ALICE), fixture.client().await);
    client.create("/a", private("top")).await.unwrap();
    client.create("/a/queue", CreateMode::Persistent).await.unwrap();
    client.create("/a/queue/binary", &[0, 255][..]).await.unwrap();
    client.create("/a/queue/live", CreateMode::Ephemeral).await.unwrap();
    let plan = http.ok("POST /api/copy?path=/a&to=/new/b&dry_run=true", "").await;
    let paths = ["/new/b", "/new/b/queue", "/new/b/queue/binary"];
    let expected =
        json!({ "nodes": 3, "ephemerals": 1, "warnings": [], "dry_run": true, "paths": paths });
    assert_eq!(plan, expected);
    assert_eq!(client.exists("/new").await.unwrap(), None);
    http.ok("POST /api/copy?path=/a&to=/new/b", "").await;
    fixture.http.refuses("POST /api/node?path=/new/other", "", "403 no_permission").await;
    http.refuses("POST /api/move?path=/a&to=/c", "", "409 conflict").await;
    http.refuses("POST /api/copy?path=/a/queue/live&to=/c", "", "409 conflict").await;
    client.delete("/a/queue/live", None).await.unwrap();

    let export = async |path| http.text(&format!("GET /api/export?path={path}"), "").await;
    let original = export("/a").await;
    assert_eq!(export("/new/b").await, original);
    http.ok("POST /api/move?path=/a&to=/c", "").await;
    assert_eq!(export("/c").await, original);
    let stat = async |path| client.exists(path).await.unwrap();
    assert_eq!(stat("/c").await.unwrap().czxid, stat("/").await.unwrap().pzxid, "it is atomic");

    make_large(&client, "/c").await;
    create_all(&client, (0..700).map(|number| format!("/c/queue/{number}"))).await;
    let original = export("/c").await;
    assert_eq!(http.ok("POST /api/move?path=/c&to=/d", "").await["nodes"], 705);
    assert!(export("/d").await == original);
    assert_eq!(client.children_paged("/", 9).await.unwrap().0, ["d", "new", "zookeeper"]);
}

#[tokio::test]
async fn a_move_that_cannot_succeed_changes_nothing() {
    let fixture = Fixture::writable();
    let (http, client) = (&fixture.http, fixture.client().await);
    create_all(&client, ["/a", "/a/b", "/a/b/c"].map(String::from)).await;
    make_large(&client, "/a").await;
    for (query, expected) in [
        ("path=/a", "400 bad_request"),
        ("path=/a&to=/a/new", "400 bad_request"),
        ("path=/&to=/to", "400 bad_request"),
        ("path=/a&to=/zookeeper/a", "400 bad_request"),
        ("path=/zookeeper/quota&to=/to", "400 bad_request"),
        ("path=/a/b&to=/a", "409 node_exists"),
        ("path=/missing&to=/to", "404 no_node"),
    ] {
        http.refuses(&format!("POST /api/move?{query}"), "", expected).await;
    }
    // Without ADMIN, the digest is masked.
    for letters in ["cdwa", "crwa", "drwa", "cdrw"] {
        let entries = acl(&["auth::cdrwa", &format!("world:anyone:{letters}")]);
        client.set_acl("/a/b", &entries, None).await.unwrap();
        http.refuses("POST /api/move?path=/a&to=/to/a", "", "403 no_permission").await;
    }
    assert_eq!(client.exists("/to").await.unwrap(), None);
    assert_eq!(client.all_children_number("/a").await.unwrap(), 4);
}

#[tokio::test]
async fn a_counter_that_cannot_be_kept_is_reported() {
    let fixture = Fixture::writable();
    let (http, client) = (&fixture.http, fixture.client().await);
    create_all(&client, ["/a", "/a/b"].map(String::from)).await;
    client.delete("/a/b", None).await.unwrap();
    client.set_acl("/a", &acl(&["world:anyone:r"]), None).await.unwrap();
    http.refuses("POST /api/move?path=/a&to=/b", "", "409 conflict").await;
    let copied = http.ok("POST /api/copy?path=/a&to=/b", "").await;
    assert!(str_of(&copied["warnings"][0]).contains("counter of /a"), "{copied}");
}

#[tokio::test]
async fn a_move_that_exceeds_a_quota_says_what_was_done() {
    let fixture = Fixture::start(&[("oxkeeper.console", "read-write"), ("enforceQuota", "true")]);
    let (http, client) = (&fixture.http, fixture.client().await);
    create_all(&client, ["/a", "/to", "/zookeeper/quota/to"].map(String::from)).await;
    make_large(&client, "/a").await;
    let limits = "count=-1,bytes=-1=;byteHardLimit=1900000;countHardLimit=-1";
    client.create("/zookeeper/quota/to/zookeeper_limits", limits).await.unwrap();
    client.create("/zookeeper/quota/to/zookeeper_stats", "count=0,bytes=0").await.unwrap();
    http.ok("POST /api/copy?path=/a&to=/to/a", "").await;
    http.refuses("POST /api/copy?path=/a&to=/to/b", "", "429 limit").await;
    assert_eq!(client.exists("/to/b").await.unwrap(), None);
    let error = http.refuses("POST /api/move?path=/to/a&to=/to/b", "", "429 limit").await;
    assert!(error["created"] == 2 && error["deleted"] == 0, "{error}");
    assert_eq!(client.all_children_number("/to/a").await.unwrap(), 2);
    let plan = http.ok("POST /api/move?path=/to&to=/b&dry_run=true", "").await;
    assert!(str_of(&plan["warnings"][0]).contains("quotas"), "{plan}");
}

#[tokio::test]
async fn a_move_loses_no_concurrent_write() {
    let fixture = Fixture::writable();
    let (http, client) = (&fixture.http, fixture.client().await);
    for round in 0..90 {
        let (from, to) = (format!("/from{round}"), format!("/to{round}"));
        let (path, child) = (&format!("{from}/z"), &format!("{from}/z/new"));
        create_all(&client, [from.clone(), path.clone()]).await;
        if round % 10 == 9 {
            make_large(&client, &from).await;
        }
        let create = |path| Op::Create { path, node: "new".into() };
        let (ops, written) = match round % 3 {
            0 => (vec![Op::Set { path, data: b"new", version: None }], path),
            1 => (vec![Op::Delete { path, version: None }, create(path)], path),
            _ => (vec![create(child)], child),
        };
        let write = async {
            // Each round meets the move at another point.
            for _ in 0..round / 3 {
                client.exists("/").await.unwrap();
            }
            client.multi(&ops).await.is_ok()
        };
        let line = format!("POST /api/move?path={from}&to={to}");
        let (response, is_written) = tokio::join!(http.send(&line, ""), write);
        let answer: Value = serde_json::from_str(&response.text().await.unwrap()).unwrap();
        let is_moved = answer["code"].is_null();
        assert!(is_moved || (is_written && answer["code"] == "version_conflict"), "{answer}");
        let now = if is_moved { written.replace(&from, &to) } else { written.clone() };
        assert_eq!(data(&client, &now).await.is_some_and(|it| it == b"new"), is_written, "{now}");
    }
}

#[tokio::test]
async fn a_move_loses_no_concurrent_acl() {
    let fixture = Fixture::writable();
    move_beside_acl_changes(&fixture.http, &fixture.client().await).await;
}

pub(super) async fn move_beside_acl_changes(http: &Http, client: &Client) {
    let tighter = acl(&["world:anyone:cdra"]);
    for round in 0..120 {
        let (from, to) = (format!("/from{round}"), format!("/to{round}"));
        create_all(client, [from.clone(), format!("{from}/z")]).await;
        let set = async {
            // Each round meets the move at another point.
            for _ in 0..round / 3 {
                client.exists("/").await.unwrap();
            }
            client.set_acl(&format!("{from}/z"), &tighter, None).await.is_ok()
        };
        let line = format!("POST /api/move?path={from}&to={to}");
        let (response, is_set) = tokio::join!(http.send(&line, ""), set);
        let top = if response.status().is_success() { &to } else { &from };
        assert_eq!(client.acl(&format!("{top}/z")).await.unwrap().0 == tighter, is_set, "{top}");
    }
}

#[tokio::test]
async fn a_move_keeps_containers_and_ttls() {
    let fixture =
        Fixture::start(&[("oxkeeper.console", "read-write"), ("extendedTypesEnabled", "true")]);
    let (http, client) = (&fixture.http, fixture.client().await);
    let ttl = NewNode::from(CreateMode::Persistent).ttl(std::time::Duration::from_secs(3600));
    client.create("/a", CreateMode::Container).await.unwrap();
    client.create("/a/ttl", ttl).await.unwrap();
    http.ok("POST /api/move?path=/a&to=/b", "").await;
    assert_eq!(data(&client, "/zookeeper/kind/b").await.unwrap(), b"container");
    assert_eq!(data(&client, "/zookeeper/kind/b/ttl").await.unwrap(), b"ttl 3600000");
}

#[tokio::test]
async fn an_import_opens_a_protected_node_only_after_a_confirmation() {
    let fixture = Fixture::writable();
    let (http, client) = (fixture.http.signed_in(ALICE), fixture.client().await);
    client.create("/a", private("secret")).await.unwrap();
    let record = json!({ "path": "", "data": "new", "acl": ["world:anyone:cdrwa"] });
    let import = "POST /api/import?path=/a&overwrite=true";
    let plan = http.ok(&format!("{import}&dry_run=true"), &record).await;
    assert!(str_of(&plan["warnings"][0]).contains("OPEN 1 node"), "{plan}");
    http.refuses(import, &record, "409 conflict").await;
    assert_eq!(data(&client, "/a").await.unwrap(), b"secret");
    http.ok(&format!("{import}&confirm=true"), &record).await;
    assert_eq!(fixture.http.get("/api/node?path=/a").await["data"], "new");
}

#[tokio::test]
async fn a_copy_out_of_a_protected_path_warns() {
    let fixture = Fixture::writable();
    let http = fixture.http.signed_in(ALICE);
    create_all(&fixture.client().await, ["/app", "/app/a"].map(String::from)).await;
    for change in [
        json!({ "action": "grant_role", "name": "app", "path": "/app", "permissions": "all",
            "capabilities": ["observe", "operate", "backup", "restore"] }),
        json!({ "action": "add_user", "name": "alice", "password": "pass word",
            "items": { "roles": ["app"] } }),
        json!({ "action": "enable" }),
    ] {
        http.ok("POST /api/access?confirm=true", change).await;
    }
    fixture.http.refuses("POST /api/copy?path=/app/a&to=/a", "", "403 no_permission").await;
    assert_eq!(http.ok("POST /api/move?path=/app/a&to=/app/b", "").await["warnings"], json!([]));
    let plan = http.ok("POST /api/copy?path=/app/b&to=/b&dry_run=true", "").await;
    assert!(str_of(&plan["warnings"][0]).contains("grants that protect /app/b"), "{plan}");
    http.refuses("POST /api/copy?path=/app/b&to=/b", "", "409 conflict").await;
    fixture.http.refuses("GET /api/node?path=/b", "", "404 no_node").await;
    http.ok("POST /api/copy?path=/app/b&to=/b&confirm=true", "").await;
}

#[tokio::test]
async fn a_recursive_acl_is_checked_first_and_may_shut_its_caller_out() {
    let fixture = Fixture::writable();
    let (http, client) = (&fixture.http, fixture.client().await);
    create_all(&client, ["/a", "/a/b"].map(String::from)).await;
    create_all(&client, (0..300).map(|number| format!("/a/b/{number}"))).await;
    let foreign = NewNode::from("").acl(acl(&["auth::cdrwa", "world:anyone:r"]));
    client.create("/a/b/299/c", foreign).await.unwrap();
    let alice = http.signed_in(ALICE).get("/api/node?path=/a/b/299/c").await["acl"][0].clone();
    let body = |version: i32| json!({ "acl": [alice], "version": version });
    let line = "PUT /api/acl?path=/&recursive=true";
    assert_eq!(http.refuses(line, body(0), "403 no_permission").await["path"], "/a/b/299/c");
    client.set_acl("/a/b/299/c", &acl(&["world:anyone:a"]), None).await.unwrap();
    http.refuses(line, body(7), "409 version_conflict").await;
    assert_eq!(http.ok(&format!("{line}&dry_run=true"), body(0)).await["nodes"], 304);
    assert_eq!(http.ok("PUT /api/acl?path=/a&dry_run=true", body(0)).await["nodes"], 1);
    assert_eq!(client.acl("/a").await.unwrap().1.aversion, 0);

    let answer = http.ok(line, body(0)).await;
    assert!(answer["nodes"] == 304 && answer["stat"]["aversion"] == 1, "{answer}");
    for path in ["/", "/a", "/a/b/0", "/a/b/299/c"] {
        assert_eq!(client.acl(path).await.unwrap().0, acl(&[str_of(&alice)]), "{path}");
    }
    for path in ["/zookeeper", "/zookeeper/quota"] {
        assert!(client.acl(path).await.unwrap().0.is_open(), "{path}");
    }
}
