//! The whole ensemble from the admin port of one member.

use client::{Client, ErrorCode, Reconfig};
use ops::subtree::{Seen, Unguarded, are_guards_known, replace_acl};
use serde_json::{Value, json};
use testkit::ensemble::{Ensemble, EnsembleOptions};
use testkit::java::{ServerKind, java_class_path, skip};
use testkit::poll::wait_until_async;
use testkit::process::free_port;

use super::subtrees::move_beside_acl_changes;
use super::{ALICE, Http, acl, column, connect, list, str_of};

/// Only server 1 has an admin port, and the only four-letter word is `srvr`, as by default.
fn start(options: EnsembleOptions) -> (Ensemble, Http) {
    let port = free_port().unwrap();
    let options = options
        .config("4lw.commands.whitelist", "srvr")
        .config_of(1, "admin.enableServer", true)
        .config_of(1, "admin.serverPort", port)
        .config_of(1, "audit.enable", true)
        .config_of(1, "oxkeeper.console", "read-write");
    let mut ensemble = options.start().unwrap();
    ensemble.wait_until_all_serve().unwrap();
    (ensemble, Http::administrator(port))
}

async fn members(http: &Http) -> Vec<Value> {
    list(&http.get("/api/ensemble").await["members"]).to_vec()
}

#[tokio::test]
async fn one_member_shows_all_and_follows_their_failures() {
    let (mut ensemble, anyone) = start(EnsembleOptions::voters([ServerKind::Ox; 3]));
    let (http, client) = (anyone.signed_in(ALICE), connect(&ensemble.addr(3).to_string()).await);
    client.set_acl("/", &acl(&["auth::cdrwa"]), None).await.unwrap();
    http.get("/api/limits").await;
    for member in members(&anyone).await {
        assert_eq!(member["implementation"], "oxkeeper", "{member}");
        assert!(member["counters"]["memory_bytes"].as_u64() > Some(0), "{member}");
        assert!(member["counters"]["sync_count"].is_u64(), "{member}");
    }
    let load = http.get("/api/clients").await;
    assert_eq!(column(list(&load["servers"]), "error"), json!([null, null, null]));
    let session = client.session().id.to_string();
    let row = list(&load["sessions"]).iter().find(|row| row["session"] == session).unwrap();
    assert_eq!((&row["server"], &row["identities"]), (&json!(3), &json!(["digest:alice"])));

    let target = if ensemble.wait_for_leader().unwrap() == 2 { 3 } else { 2 };
    let transfer = format!("POST /api/transfer-leader?target={target}");
    assert_eq!(http.ok(&transfer, "").await["leader"], target);
    assert_eq!(http.get("/api/ensemble").await["leader"], target);
    let older = anyone.anonymous().with("authorization", "digest made:up");
    assert_eq!(older.send("POST /members/reconfig?leaving=3", "").await.status(), 403);
    for line in [
        "user=alice,127.0.0.1\tip=127.0.0.1\toperation=leaderTransfer\tresult=success",
        "user=made,127.0.0.1\tip=127.0.0.1\toperation=reconfig\tznode=/zookeeper/config\tresult=failure",
    ] {
        wait_until_async(line, async || ensemble.output(1).contains(line)).await;
    }

    ensemble.kill(target);
    let is_created = async || http.send("POST /api/node?path=/a", "").await.status() != 503;
    wait_until_async("another leader takes writes", is_created).await;
    http.get("/api/node?path=/a").await;
    let load = http.get("/api/clients").await;
    assert!(load["servers"][usize::from(target) - 1]["error"].is_string(), "{load}");
    let report = http.get("/api/doctor").await;
    let address = ensemble.addr(target).to_string();
    assert!(
        list(&report["findings"]).iter().any(|it| it.to_string().contains(&address)),
        "{report}"
    );

    ensemble.kill(5 - target);
    let roles = json!(["looking", "unreachable", "unreachable"]);
    wait_until_async("the quorum is lost", async || column(&members(&http).await, "role") == roles)
        .await;
    assert_eq!(http.get("/api/session").await["serving"], false);
    for line in ["GET /api/node?path=/a", "GET /api/changes", "GET /api/clients", &transfer] {
        http.refuses(line, "", "503 no_quorum").await;
    }
    ensemble.start(target).unwrap();
    let is_read = async || http.send("GET /api/node?path=/a", "").await.status() == 200;
    wait_until_async("the quorum is back", is_read).await;
}

#[tokio::test]
async fn what_a_java_member_does_not_tell_is_marked() {
    if let Err(why) = java_class_path() {
        return skip("what_a_java_member_does_not_tell_is_marked", &why);
    }
    let options = EnsembleOptions::voters([ServerKind::Ox, ServerKind::Ox, ServerKind::Java]);
    let options = options.founded_by(3).config("reconfigEnabled", true).config("skipACL", "yes");
    let (ensemble, http) = start(options);
    // Java does not announce its client port, and the list does not have it yet.
    assert_eq!(members(&http).await[2]["counters"], Value::Null);
    let joining = Some(ensemble.spec(3).into());
    let change = Reconfig { joining, leaving: None, new_members: None, current_config: -1 };
    connect(&ensemble.addr(1).to_string()).await.reconfig(change).await.unwrap();
    let is_known = async || members(&http).await[2]["counters"].is_object();
    wait_until_async("the Java member tells what it has", is_known).await;
    let java = &members(&http).await[2];
    assert_eq!(java["implementation"], "java", "{java}");
    assert!(java["counters"]["nodes"].is_u64() && java["counters"]["sync_count"].is_null());
    wait_until_async("the Java member answers", async || {
        str_of(&http.get("/api/clients").await["servers"][2]["error"]).contains("no accounting")
    })
    .await;
}

#[tokio::test]
async fn a_leader_without_guards_loses_no_acl_of_a_move_and_no_replaced_node() {
    if let Err(why) = java_class_path() {
        return skip("a_leader_without_guards_loses_no_acl_of_a_move_and_no_replaced_node", &why);
    }
    let options = EnsembleOptions::voters([ServerKind::Ox, ServerKind::Ox, ServerKind::Java]);
    let (mut ensemble, http) = start(options.config("forceSync", "no"));
    ensemble.wait_until_equal().unwrap();
    // Of the other two, the higher id wins.
    ensemble.kill(2);
    assert_eq!(ensemble.wait_for_leader().unwrap(), 3);
    ensemble.start(2).unwrap();
    ensemble.wait_until_all_serve().unwrap();
    let client = connect(&ensemble.addr(1).to_string()).await;
    assert!(!are_guards_known(&client).await.unwrap());
    move_beside_acl_changes(&http, &client).await;
    write_only_what_was_seen(&client, "/under-java", Unguarded::Accepted).await;
    ask_before_unguarded_writes(&http, &client).await;

    // A Java follower passes guards on to a leader that knows them.
    ensemble.stop(3).unwrap();
    ensemble.wait_for_leader().unwrap();
    ensemble.start(3).unwrap();
    ensemble.wait_until_all_serve().unwrap();
    let client = connect(&ensemble.addr(3).to_string()).await;
    assert!(are_guards_known(&client).await.unwrap());
    write_only_what_was_seen(&client, "/through-java", Unguarded::Refused).await;
}

async fn ask_before_unguarded_writes(http: &Http, client: &Client) {
    client.create("/asked", "").await.unwrap();
    for (method, route) in [("PUT", "node"), ("PUT", "acl"), ("DELETE", "node")] {
        let stat = client.exists("/asked").await.unwrap().unwrap();
        let (mzxid, czxid) = (stat.mzxid.to_string(), stat.czxid.to_string());
        let (query, body) = match (method, route) {
            ("DELETE", _) => (format!("&version=1&mzxid={mzxid}"), Value::Null),
            (_, "node") => (String::new(), json!({ "data": "x", "version": 0, "mzxid": mzxid })),
            _ => {
                (String::new(), json!({ "acl": ["world:anyone:ra"], "version": 0, "czxid": czxid }))
            }
        };
        let line = format!("{method} /api/{route}?path=/asked{query}");
        http.refuses(&line, &body, "409 needs_confirmation").await;
        assert_eq!(client.exists("/asked").await.unwrap(), Some(stat));
        http.ok(&format!("{line}&confirm=true"), &body).await;
        assert_ne!(client.exists("/asked").await.unwrap(), Some(stat));
    }
}

async fn write_only_what_was_seen(client: &Client, path: &str, unguarded: Unguarded) {
    let create = async || {
        client.create(path, "").await.unwrap();
        let stat = client.get(path).await.unwrap().1;
        (Seen::new(path.to_owned(), &stat), stat)
    };
    let (earlier, earlier_stat) = create().await;
    earlier.delete(client, &[], unguarded).await.unwrap();
    let (later, later_stat) = create().await;
    let conflict = client::Error::new(ErrorCode::BadVersion).at(path);
    assert_eq!(earlier.set(client, Some(b"x"), unguarded).await.unwrap_err(), conflict);
    assert_eq!(earlier.delete(client, &[], unguarded).await.unwrap_err(), conflict);
    assert_eq!(later.set(client, Some(b"x"), unguarded).await.unwrap().version, 1);
    let acl = client::AclList::read_only();
    assert_eq!(
        replace_acl(client, path, &earlier_stat, &acl, unguarded).await.unwrap_err(),
        conflict
    );
    assert_eq!(replace_acl(client, path, &later_stat, &acl, unguarded).await.unwrap().aversion, 1);
}
