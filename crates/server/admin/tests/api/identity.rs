//! ACLs, required authentication, limits and the audit log are those of the client port.

use std::process::Command;

use client::{CreateMode, NewNode};
use serde_json::json;
use testkit::keys::Keys;
use testkit::poll::wait_until_async;

use super::{ALICE, Fixture, acl, column, lines, list, private, str_of};

const OPEN_DATA: (&str, &str) = ("oxkeeper.admin.openData", "true");
const WRITABLE: (&str, &str) = ("oxkeeper.console", "read-write");

#[tokio::test]
async fn acls_hide_nodes_in_every_route() {
    let fixture = Fixture::writable();
    let (anyone, client) = (&fixture.http, fixture.client().await);
    client.create("/app", "").await.unwrap();
    client.create("/app/vault", private("secret 1")).await.unwrap();
    client.create("/app/vault/secret-name", "secret 2").await.unwrap();
    let ephemeral = NewNode::from(CreateMode::Ephemeral);
    client.create("/app/vault/secret-lock-0000000001", ephemeral).await.unwrap();
    let owner = format!("/api/client?session={}", client.session().id);
    let views = ["/api/search?name=secret&data=secret", "/api/changes?data=true&last=9"];
    let views = [&views[..], &["/api/recipes", &owner]].concat();

    for stranger in [anyone.clone(), anyone.signed_in("alice:wrong")] {
        for route in ["node", "children", "count", "export"] {
            let line = format!("GET /api/{route}?path=/app/vault");
            stranger.refuses(&line, "", "403 no_permission").await;
        }
        stranger.refuses("GET /api/export?path=/app", "", "403 no_permission").await;
        let listed =
            json!([{ "name": "vault", "children": null, "size": null, "ephemeral": null }]);
        assert_eq!(stranger.get("/api/children?path=/app").await["children"], listed);
        assert_eq!(stranger.get(views[0]).await["unreadable"], 1);
        for view in &views {
            let text = stranger.text(&format!("GET {view}"), "").await;
            assert!(!text.contains("secret"), "{view}: {text}");
        }
        let set = json!({ "data": "x", "version": -1 });
        stranger.refuses("PUT /api/node?path=/app/vault", set, "403 no_permission").await;
        let delete = "DELETE /api/node?path=/app&version=-1&recursive=true";
        assert_eq!(stranger.refuses(delete, "", "403 no_permission").await["deleted"], 0);
        let record = json!({ "path": "", "data": "x", "acl": ["world:anyone:cdrwa"] });
        let import = "POST /api/import?path=/app/vault&overwrite=true";
        stranger.refuses(import, record, "403 no_permission").await;
    }
    let alice = anyone.with("authorization", &format!("digest {ALICE}"));
    for view in views.iter().chain(&["/api/export?path=/app"]) {
        assert!(alice.text(&format!("GET {view}"), "").await.contains("secret"), "{view}");
    }
    assert_eq!(alice.get("/api/node?path=/app/vault").await["data"], "secret 1");

    // An administrator must not learn what was private either.
    alice.ok("DELETE /api/node?path=/app&version=-1&recursive=true", "").await;
    let undelete = "POST /api/undelete?path=/app&dry_run=true";
    anyone.refuses(undelete, "", "403 no_permission").await;
    assert_eq!(alice.ok(undelete, "").await["created"], 3);
}

#[tokio::test]
async fn a_subtree_whose_top_cannot_be_deleted_stays_whole() {
    let fixture = Fixture::writable();
    let client = fixture.client().await;
    client.create("/kept", NewNode::from("").acl(acl(&["world:anyone:cr"]))).await.unwrap();
    super::create_all(&client, ["/kept/a", "/kept/a/b"].map(String::from)).await;
    let delete = "DELETE /api/node?path=/kept/a&version=-1&recursive=true";
    fixture.http.refuses(delete, "", "403 no_permission").await;
    assert!(client.exists("/kept/a/b").await.unwrap().is_some());
}

#[tokio::test]
async fn required_authentication_covers_every_route() {
    let enforced =
        [("enforce.auth.enabled", "true"), ("enforce.auth.schemes", "digest"), OPEN_DATA];
    let fixture = Fixture::start(&enforced);
    let http = fixture.http.anonymous();
    let session = http.get("/api/session").await;
    assert_eq!(
        (&session["sign_in_required"], &session["administrator"]),
        (&json!(true), &json!(false))
    );
    let routes = "ensemble changes clients client?session=0x1 limits recipes children search?name=a \
                  node?path=/ count?path=/ export?path=/";
    for route in routes.split(' ') {
        let line = format!("GET /api/{route}");
        http.refuses(&line, "", "401 not_signed_in").await;
        if route.starts_with("client") {
            // Any password passes, so it makes nobody an administrator.
            drop(http.signed_in(ALICE).refuses(&line, "", "403 not_administrator").await)
        } else {
            drop(http.signed_in(ALICE).text(&line, "").await)
        }
    }
    http.refuses("GET /api/doctor", "", "401 not_signed_in").await;
    assert_eq!(
        http.signed_in(ALICE).get("/api/session").await["identities"],
        json!(["digest:alice"])
    );
    for header in ["Basic !", "Bearer a:b", "digest only-a-password"] {
        http.with("authorization", header)
            .refuses("GET /api/session", "", "401 not_signed_in")
            .await;
    }
}

#[tokio::test]
async fn sessions_and_actions_need_an_administrator() {
    let fixture =
        Fixture::start(&[WRITABLE, ("IPAuthenticationProvider.usexforwardedfor", "true")]);
    let (http, transfer) = (&fixture.http, "POST /api/transfer-leader");
    let remote = http.anonymous().with("x-forwarded-for", "192.0.2.7");
    remote.signed_in("made:up").refuses(transfer, "", "403 not_administrator").await;
    http.refuses(transfer, "", "409 conflict").await;

    let root = acl(&["auth::cdrwa", "world:anyone:r"]);
    fixture.client().await.set_acl("/", &root, None).await.unwrap();
    let anonymous = http.anonymous();
    for (stranger, status) in [(anonymous.signed_in("made:up"), 403), (anonymous.clone(), 401)] {
        assert_eq!(stranger.get("/api/session").await["administrator"], false);
        let reads = ["GET /api/clients", "GET /api/client?session=0x1", "GET /api/doctor"];
        for line in
            [&reads[..], &[transfer, "PUT /api/limits", "POST /api/undelete?path=/a"]].concat()
        {
            stranger.refuses(line, "", &format!("{status} not_administrator")).await;
        }
    }
    remote.signed_in(ALICE).refuses(transfer, "", "403 not_administrator").await;
    anonymous.signed_in(ALICE).refuses(transfer, "", "403 not_administrator").await;
}

#[tokio::test]
async fn the_callers_address_and_name_reach_acls_limits_and_the_audit_log() {
    let settings =
        [WRITABLE, ("IPAuthenticationProvider.usexforwardedfor", "true"), ("audit.enable", "true")];
    let more = [("maxClientCnxns", "3"), ("oxkeeper.admin.openRoot", "true")];
    let fixture = Fixture::start(&[&settings[..], &more].concat());
    let local = fixture.http.anonymous();
    let remote = local.with("x-forwarded-for", "192.0.2.7");
    let alice = remote.signed_in(ALICE);
    alice.ok("POST /api/node?path=/a", json!({ "acl": ["ip:192.0.2.0/24:cdrwa"] })).await;
    local.refuses("GET /api/node?path=/a", "", "403 no_permission").await;
    local.refuses("POST /api/node?path=/a/b", "", "403 no_permission").await;
    local.refuses("POST /api/transfer-leader", "", "409 conflict").await;
    for line in [
        "user=alice,192.0.2.7\tip=192.0.2.7\toperation=create\tznode=/a\tznode_type=persistent\tresult=success",
        "user=127.0.0.1\tip=127.0.0.1\toperation=create\tznode=/a/b\tznode_type=persistent\tresult=failure",
        "user=127.0.0.1\tip=127.0.0.1\toperation=leaderTransfer\tresult=failure",
    ] {
        wait_until_async(line, async || fixture.server.output().contains(line)).await;
    }

    let limit = json!({ "address": "192.0.2.7", "connections": 1 });
    assert_eq!(local.ok("PUT /api/limits", &limit).await["limits"], json!([limit]));
    remote.refuses("GET /api/node?path=/a", "", "429 limit").await;
    // The limit does not lock an administrator out.
    let lift = json!({ "address": "192.0.2.7" });
    let root = json!({ "acl": ["world:anyone:r", "ip:127.0.0.1:cdrwa"], "version": -1 });
    local.ok("PUT /api/acl?path=/", root).await;
    remote.refuses("PUT /api/limits", &lift, "401 not_administrator").await;
    let root = json!({ "acl": ["world:anyone:cdrwa", "ip:192.0.2.7:cdrwa"], "version": -1 });
    local.ok("PUT /api/acl?path=/", root).await;
    let lifted = remote.ok("PUT /api/limits", lift).await;
    assert_eq!(lifted["limits"], json!([]));
    remote.signed_in("third:one").get("/api/node?path=/a").await;
    let error = remote.signed_in("fourth:one").refuses("GET /api/children", "", "429 limit").await;
    assert!(str_of(&error["error"]).contains("max is 3"), "{error}");

    local.ok("PUT /api/limits", json!({ "identity": "digest:alice", "reads": 20 })).await;
    wait_until_async("a search is delayed", async || {
        assert!(!list(&alice.get("/api/search?name=zoo").await["matches"]).is_empty());
        testkit::probe::metric(fixture.server.client_addr(), "zk_tenant_delayed_requests").unwrap()
            > 0
    })
    .await;
}

#[tokio::test]
async fn a_certificate_is_an_identity_if_clients_may_use_it() {
    let Some(keys) = Keys::for_test("a_certificate_is_an_identity") else { return };
    let others = Keys::make().unwrap();
    for (trusted, is_known) in [(&keys, true), (&others, false)] {
        let fixture = Fixture::start(&[
            WRITABLE,
            ("admin.forceHttps", "true"),
            ("admin.needClientAuth", "true"),
            ("authProvider.1", "org.apache.zookeeper.server.auth.X509AuthenticationProvider"),
            ("ssl.quorum.keyStore.location", &keys.text("server.pem")),
            ("ssl.quorum.trustStore.location", &keys.text("ca.pem")),
            ("ssl.trustStore.location", &trusted.text("ca.pem")),
            ("ssl.clientHostnameVerification", "false"),
        ]);
        let curl = |target: &str, more: &[&str]| {
            let mut curl = Command::new("curl");
            curl.args(["-s", "--cacert", &keys.text("ca.pem"), "--cert", &keys.text("client.pem")]);
            curl.args(more).arg(format!("https://127.0.0.1:{}{target}", fixture.http.port));
            lines(&String::from_utf8(curl.output().unwrap().stdout).unwrap())
        };
        let created = curl("/api/node?path=/a", &["-d", r#"{"acl":["auth::r"]}"#]);
        assert_eq!(column(&created, "code"), json!([(!is_known).then_some("not_signed_in")]));
        let node = curl("/api/node?path=/a", &[]);
        assert_eq!(str_of(&node[0]["acl"][0]).starts_with("x509:CN="), is_known, "{node:?}");
    }
}
