use serde_json::{Value, json};
use testkit::ensemble::EnsembleOptions;
use testkit::java::{ServerKind, ServerOptions};
use testkit::process::free_port;

use crate::{Fixture, eventually};

const EPHEMERAL: i32 = 1;

fn top(fixture: &Fixture, options: &str) -> Value {
    serde_json::from_str(&fixture.run(&format!("top --json --window 10 {options}"))).unwrap()
}

#[test]
fn load_is_attributed_to_session_address_identity_and_subtree() {
    let fixture = Fixture::new();
    let (mut busy, _without_user) = (fixture.user("alice:secret"), fixture.user("secret"));
    busy.create("/app", b"", 0).unwrap();
    busy.create("/app/e", b"", EPHEMERAL).unwrap();
    busy.get_children("/app", true).unwrap();
    let mut report = Value::Null;
    // On a slow machine the requests may be out of the window when it is read.
    eventually(|| {
        (0..50).for_each(|_| drop(busy.get_data("/app/e", false).unwrap()));
        let mut brief = fixture.user("bob:secret");
        brief.exists("/other", false).unwrap();
        brief.close_session().unwrap();
        report = top(&fixture, "--rows 200");
        report["paths"][0]["reads_per_second"].as_f64() > Some(4.0)
            && report["identities"][1]["identity"] == "digest:bob"
    });
    let session = &report["sessions"][0];
    assert_eq!(session["session"], busy.session_id().to_string());
    assert_eq!(session["identities"], json!(["digest:alice"]));
    assert_eq!((&session["watches"], &session["ephemerals"]), (&json!(1), &json!(1)));
    assert!(session["bytes_out_per_second"].as_f64() > session["bytes_in_per_second"].as_f64());
    assert_eq!(report["addresses"][0]["address"], "127.0.0.1");
    assert_eq!(report["identities"][0]["identity"], "digest:alice");
    assert_eq!(report["paths"][0]["path"], "/app");
    assert_eq!(report["paths"][0]["watches"], 1);
    assert!(!report.to_string().contains("secret"), "{report}");
    assert!(fixture.run("top").contains(&busy.session_id().to_string()));
}

#[test]
fn only_an_administrator_sees_the_load() {
    let port = free_port().unwrap();
    let options = ServerOptions::new()
        .property("zookeeper.admin.enableServer", true)
        .property("zookeeper.admin.serverPort", port);
    let fixture = Fixture::with_super_user(options);
    let by_http = format!("top --admin 127.0.0.1:{port}");
    assert!(fixture.run(&by_http).contains("standalone"));
    fixture.remove_token();
    fixture.fails(&by_http, 1, "401");
    fixture.fails(&format!("{by_http} --auth digest:alice:x"), 1, "403");
    fixture.run(&format!("{by_http} --auth digest:root:secret"));
    fixture.fails("top --auth digest:alice:x", 1, "only an administrator");
    fixture.fails("top --owner / --auth digest:root:secret", 1, "is not ephemeral");
    fixture.fails("top /missing --auth digest:root:secret", 1, "does not exist");
}

#[test]
fn an_ensemble_shares_its_limits_and_is_shown_whole() {
    let fixture = Fixture::new();
    let mut ensemble = EnsembleOptions::voters([ServerKind::Ox; 3]).start().unwrap();
    let servers: Vec<_> = ensemble.addrs().iter().map(ToString::to_string).collect();
    let all = format!("--servers {}", servers.join(","));
    fixture.run(&format!("limit set --servers {} --path / --yes --ephemerals 1", servers[0]));
    let hello = testkit::client::Hello::with_timeout_ms(60_000);
    let mut owner = ensemble.connect(2, &hello).unwrap();
    owner.auth("digest", b"alice:x").unwrap();
    owner.create("/lock", b"", EPHEMERAL).unwrap();
    let refused = ensemble.client(3).unwrap().create("/second", b"", EPHEMERAL).unwrap_err();
    assert_eq!(refused.code(), Some(proto::ErrorCode::SystemError));

    let named = top(&fixture, &format!("{all} --owner /lock"));
    assert_eq!(named["session"], owner.session_id().to_string());
    assert_eq!((&named["server"], &named["address"]), (&json!(2), &json!("127.0.0.1")));
    assert_eq!(named["identities"], json!(["digest:alice"]));

    ensemble.kill(3);
    eventually(|| {
        let Ok(output) = fixture.command(&format!("top --json {all}")).output() else {
            return false;
        };
        let report: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
        let has_error = |at: usize| report["servers"][at]["error"].is_string();
        [0, 1, 2, 3].map(has_error) == [false, false, true, false]
    });
}
