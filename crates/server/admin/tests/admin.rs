//! The admin server as operators and their tools call it.

use proto::{Acl, Id, OpCode, perms};
use serde_json::json;
use testkit::client::{Client, Hello, request};
use testkit::http::{Answer, administer, ask, get};
use testkit::poll::wait_until;

use crate::common::Running;

const OPEN_ROOT: &str = "oxkeeper.admin.openRoot=true";
const NO_LIMIT: &str = "admin.rateLimiterIntervalInMS=0";

fn command(server: &Running, name: &str) -> Answer {
    get(server.server().admin_address().unwrap(), &format!("/commands/{name}"))
}

fn restore(server: &Running, snapshot: &[u8]) -> Answer {
    let address = server.server().admin_address().unwrap();
    administer(address, "POST", "/commands/restore", snapshot)
}

fn snapshot(server: &Running, query: &str) -> Answer {
    let address = server.server().admin_address().unwrap();
    administer(address, "GET", &format!("/commands/snapshot{query}"), b"")
}

#[test]
fn answers_are_laid_out_as_javas() {
    let server = Running::start(&[], "");
    let answer = command(&server, "isro");
    assert_eq!(answer.header("content-type"), Some("application/json"));
    assert_eq!(
        answer.text(),
        "{\n  \"read_only\" : false,\n  \"command\" : \"is_read_only\",\n  \"error\" : null\n}"
    );
    assert_eq!(
        command(&server, "leader").text(),
        "{\n  \"error\" : \"server is not initialized\",\n  \"command\" : \"leader\"\n}"
    );
    let unknown = command(&server, "nosuch");
    assert_eq!(
        (unknown.status, &unknown.json()["error"]),
        (200, &"Unknown command: nosuch".into())
    );
}

#[test]
fn the_index_links_every_command() {
    let server = Running::start(&["admin.commandURL=/zk"], "");
    let address = server.server().admin_address().unwrap();
    for path in ["/zk", "/zk/"] {
        let page = get(address, path);
        assert!(
            page.text().starts_with("<a href=\"/zk/configuration\">configuration</a>\n<br/>\n")
        );
        assert_eq!(page.text().lines().count(), 58, "29 commands of two lines");
    }
    assert_eq!(get(address, "/commands/ruok").status, 404);
    assert_eq!(get(address, "/zkx").status, 404);
    assert_eq!(get(address, "/zk/ruok").json()["command"], "ruok");
}

#[test]
fn commands_report_connections_sessions_and_watches() {
    let server = Running::start(&[], "");
    let mut client = server.connect();
    client.create("/e", b"12", 1).unwrap();
    client.get_data("/e", true).unwrap();
    let session = client.session_id().0;
    let connections = command(&server, "cons").json();
    let connection = &connections["connections"][0];
    assert_eq!(connection["session_id"], session);
    assert_eq!(connection["last_operation"], "GETD");
    assert_eq!(connection["last_zxid"], 2);
    let dump = command(&server, "dump").json();
    assert_eq!(dump["session_id_to_ephemeral_paths"][session.to_string()][0], "/e");
    let expiry = dump["expiry_time_to_session_ids"].as_object().unwrap();
    assert!(expiry.values().any(|sessions| sessions[0] == session));
    let watches = command(&server, "wchc").json();
    assert_eq!(watches["session_id_to_watched_paths"][session.to_string()][0], "/e");
    assert_eq!(command(&server, "wchp").json()["path_to_session_ids"]["/e"][0], session);
    let hex = format!("0x{session:x}");
    assert_eq!(connection["session_id_hex"], hex);
    assert_eq!(dump["session_id_to_ephemeral_paths_hex"][&hex][0], "/e");
    assert_eq!(watches["session_id_to_watched_paths_hex"][&hex][0], "/e");
    assert_eq!(command(&server, "wchp").json()["path_to_session_ids_hex"]["/e"][0], hex);
    assert_eq!(command(&server, "wchs").json()["num_total_watches"], 1);
    let stats = command(&server, "stat").json();
    assert_eq!(stats["server_stats"]["last_processed_zxid"], 2);
    assert_eq!(
        (&stats["node_count"], &stats["connections"][0]["packets_sent"]),
        (&6.into(), &3.into())
    );
    assert_eq!(command(&server, "crst").json()["error"], serde_json::Value::Null);
    wait_until("the connection's counters are reset", || {
        command(&server, "cons").json()["connections"][0]["last_operation"] == "NA"
    });
}

#[test]
fn the_trace_mask_is_that_of_the_four_letter_words() {
    let server = Running::start(&[], "");
    assert_eq!(command(&server, "set_trace_mask?traceMask=7&traceMask=8").json()["tracemask"], 7);
    assert_eq!(server.word("gtmk"), "7");
    let error = command(&server, "stmk?traceMask=a%20b").json();
    assert_eq!(error["error"], "setTraceMask requires long traceMask argument, got a b");
}

#[test]
fn configurations_are_shown_without_their_secrets() {
    let lines = ["ssl.keyStore.password=hush", "snapCount=1000"];
    let server = Running::start(&lines, "-Dzookeeper.ssl.trustStore.password=hush");
    let text = command(&server, "icfg").json()["initial_configuration"].to_string();
    assert!(text.contains("snapCount=1000") && text.contains("ssl.keyStore.password=(hidden)"));
    let properties = command(&server, "sysp").json();
    assert_eq!(properties["zookeeper.snapCount"], "1000");
    assert_eq!(properties["zookeeper.ssl.trustStore.password"], "(hidden)");
    assert!(!command(&server, "sysp").text().contains("hush"));
}

#[test]
fn by_javas_rule_snapshots_require_all_permissions_on_the_root() {
    let server = Running::start(&[NO_LIMIT, OPEN_ROOT], "");
    let address = server.server().admin_address().unwrap();
    let as_who = |headers: &[(&str, &str)]| {
        let answer = ask(address, "GET", "/commands/snapshot?streaming=false", headers, b"");
        (answer.status, answer.json()["error"].as_str().unwrap_or("none").to_owned())
    };
    assert_eq!(as_who(&[]), (200, "none".to_owned()));
    for nobody in ["digest", "digest a b", "sasl x", "world anyone", "x509"] {
        assert_eq!(as_who(&[("Authorization", nobody)]), (401, "Not authenticated".to_owned()));
    }
    assert_eq!(as_who(&[("Authorization", "ip")]), (200, "none".to_owned()));
    let refused = (403, "Not authorized".to_owned());
    let mut client = server.connect();
    let mut only = |perms, address| {
        let acl = [Acl { perms, id: Id::new("ip", address) }];
        client.call(OpCode::SetAcl, &request::set_acl(Some("/"), Some(&acl), -1)).unwrap();
    };
    // CVE-2025-58457, ZOOKEEPER-4964: some of the permissions were enough.
    for missing in [perms::READ, perms::WRITE, perms::CREATE, perms::DELETE] {
        only(perms::ALL & !missing, "127.0.0.1");
        assert_eq!(as_who(&[("Authorization", "ip")]), refused, "without {missing}");
    }
    only(perms::ALL, "10.0.0.1");
    assert_eq!(as_who(&[]), (401, "Auth info is missing for the command".to_owned()));
    assert_eq!(as_who(&[("Authorization", "digest bob:secret")]), refused);
    // CVE-2024-51504: a spoofed address header was enough to authenticate.
    let pretends = [("Authorization", "ip"), ("X-Forwarded-For", "10.0.0.1")];
    assert_eq!(as_who(&pretends), refused);
}

#[test]
fn only_the_last_forwarded_address_counts() {
    let server = Running::start(
        &[NO_LIMIT, OPEN_ROOT, "IPAuthenticationProvider.usexforwardedfor=true"],
        "",
    );
    let acl = [Acl { perms: perms::ALL, id: Id::new("ip", "10.0.0.1") }];
    server.connect().call(OpCode::SetAcl, &request::set_acl(Some("/"), Some(&acl), -1)).unwrap();
    let is_admitted = |list| {
        let headers = [("Authorization", "ip"), ("X-Forwarded-For", list)];
        let address = server.server().admin_address().unwrap();
        ask(address, "GET", "/commands/snapshot", &headers, b"").status == 200
    };
    assert!(!is_admitted("10.0.0.1, 10.0.0.2"));
    assert!(is_admitted("10.0.0.2, 10.0.0.1"));
}

#[test]
fn a_snapshot_is_the_file_on_the_disk() {
    let server = Running::start(&[NO_LIMIT], "");
    server.connect().create("/a", b"1", 0).unwrap();
    let answer = snapshot(&server, "");
    assert_eq!(answer.status, 200);
    assert_eq!(answer.header("content-type"), Some("application/octet-stream"));
    let zxid = answer.header("last_zxid").unwrap().strip_prefix("0x").unwrap();
    let file = server.folder().join(format!("data/version-2/snapshot.{zxid}"));
    assert_eq!(answer.body, std::fs::read(file).unwrap());
    assert_eq!(answer.header("snapshot_size"), Some(&*answer.body.len().to_string()));
    let last = command(&server, "lsnp").json();
    assert_eq!(last["zxid"], zxid);
}

#[test]
fn a_restored_tree_outlives_a_restart() {
    let mut server = Running::start(&[NO_LIMIT, "maxSessionTimeout=60000"], "");
    let hello = Hello::with_timeout_ms(60_000);
    let mut early = Client::connect(server.address(), &hello).unwrap();
    early.create("/kept", b"1", 0).unwrap();
    early.create("/session", b"", 1).unwrap();
    let taken = snapshot(&server, "").body;
    let mut late = server.connect();
    late.create("/forgotten", b"", 0).unwrap();
    let zxid = late.set_data("/kept", b"2", -1).unwrap().mzxid;

    let answer = restore(&server, &taken);
    assert_eq!(answer.status, 200, "{}", answer.text());
    assert_eq!(answer.json()["last_zxid"], 3);
    assert!(late.get_data("/kept", false).is_err(), "clients are disconnected");
    for (round, path) in [("restored", "/1"), ("started again", "/2")] {
        let again = Client::connect(server.address(), &Hello::resume(early.greeting()));
        let mut again = again.unwrap_or_else(|error| panic!("{round}: {error}"));
        assert_eq!(again.session_id(), early.session_id(), "{round}");
        assert_eq!(again.get_data("/kept", false).unwrap().0, b"1", "{round}");
        assert!(again.get_data("/session", false).is_ok(), "{round}");
        assert!(again.get_data("/forgotten", false).is_err(), "{round}");
        again.create(path, b"", 0).unwrap();
        let (_, stat) = again.get_data(path, false).unwrap();
        assert!(stat.czxid > zxid, "{round}: no zxid comes twice");
        drop(again);
        server.stop();
        server.start_again();
    }
}

#[test]
fn a_bad_snapshot_changes_nothing() {
    let server = Running::start(&[NO_LIMIT], "");
    let mut client = server.connect();
    client.create("/a", b"1", 0).unwrap();
    let mut taken = snapshot(&server, "").body;
    let middle = taken.len() / 2;
    taken[middle] ^= 1;
    assert_eq!(restore(&server, &taken).status, 500);
    assert_eq!(restore(&server, b"").status, 400);
    assert_eq!(client.get_data("/a", false).unwrap().0, b"1");
    assert_eq!(server.value("mntr", "zk_restore_error_count"), "1");
}

#[test]
fn disabled_and_rate_limited_commands_return_error_statuses() {
    let server = Running::start(&["admin.snapshot.enabled=false"], "");
    assert_eq!(snapshot(&server, "").status, 503);
    let taken = [0; 9];
    assert_eq!(restore(&server, &taken).status, 500);
    assert_eq!(restore(&server, &taken).status, 429);
    assert_eq!(server.value("mntr", "zk_restore_rate_limited_count"), "1");
    let address = server.server().admin_address().unwrap();
    for (method, path, status) in [
        ("POST", "/commands/ruok", 405),
        ("PUT", "/commands/ruok", 405),
        ("TRACE", "/commands/ruok", 403),
        ("HEAD", "/commands/ruok", 200),
    ] {
        assert_eq!(ask(address, method, path, &[], b"").status, status, "{method} {path}");
    }
}

/// ZOOKEEPER-5050: by default, any host could read paths and settings.
#[test]
fn zk5050_the_admin_server_binds_loopback_by_default() {
    let server = Running::start(&[], "");
    assert!(server.server().admin_address().unwrap().ip().is_loopback());
}

#[test]
fn health_probes_need_no_authentication() {
    let server = Running::start(&[], "");
    let address = server.server().admin_address().unwrap();
    for path in ["/livez", "/readyz"] {
        let answer = get(address, path);
        assert_eq!((answer.status, answer.text()), (200, "ok\n"));
    }
}

#[test]
fn a_taken_port_does_not_stop_the_server() {
    let first = Running::start(&[], "");
    let taken = first.server().admin_address().unwrap().port();
    let second = Running::start(&[&format!("admin.serverPort={taken}")], "");
    assert_eq!(second.server().admin_address(), None);
    assert_eq!(second.word("ruok"), "imok");
    let off = Running::start(&["admin.enableServer=false"], "");
    assert_eq!(off.server().admin_address(), None);
}

#[test]
fn the_busiest_paths_are_listed_when_they_are_counted() {
    let lines = ["pathStats.enabled=true", "pathStats.sampleRate=1", "pathStats.maxDepth=2"];
    let server = Running::start(&lines, "");
    let mut client = server.connect();
    client.create("/app", b"", 0).unwrap();
    client.get_data("/app", false).unwrap();
    assert_eq!(client.exists("/app/1/a", false).unwrap(), None);
    assert_eq!(client.exists("/app/1/b", false).unwrap(), None);
    let top = administer(server.server().admin_address().unwrap(), "GET", "/top_paths", b"");
    let path = |path, count| json!({"path": path, "count": count});
    let wanted =
        json!({"reads": [path("/app/1", 2), path("/app", 1)], "writes": [path("/app", 1)]});
    assert_eq!(top.json(), wanted);
    let server = Running::start(&[], "");
    assert_eq!(
        administer(server.server().admin_address().unwrap(), "GET", "/top_paths", b"").status,
        404
    );
}
