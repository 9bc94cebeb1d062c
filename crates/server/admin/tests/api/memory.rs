//! What requests hold counts against the memory limit, for each caller.

use client::{CreateMode, NewNode};
use serde_json::json;
use testkit::poll::wait_until_async;

use super::{ALICE, ALICE_IS_SUPER, Fixture, acl, create_all, list, str_of};

/// One caller's share is then 12 MiB, and that of administrators about 42 MiB.
/// The fixture's caller is no administrator unless it signs in as Alice.
fn limited() -> Fixture {
    let mut fixture = Fixture::start(&[
        ("oxkeeper.console", "read-write"),
        ("oxkeeper.memoryLimit", "96m"),
        ("oxkeeper.admin.openData", "true"),
        ALICE_IS_SUPER,
    ]);
    fixture.http = fixture.http.anonymous();
    fixture
}

fn held_bytes(fixture: &Fixture) -> u64 {
    testkit::probe::metric(fixture.server.client_addr(), "zk_memory_connections_bytes").unwrap()
}

#[tokio::test]
async fn feeds_use_up_only_their_callers_share_and_release_it() {
    let fixture = limited();
    let (anyone, client) = (&fixture.http, fixture.client().await);
    client.set_acl("/", &acl(&["auth::cdrwa", "world:anyone:r"]), None).await.unwrap();
    let mut feeds = Vec::new();
    // A feed that has caught up gives some of its memory back.
    wait_until_async("the share stays used up", async || {
        let refused = loop {
            let response = anyone.send("GET /changes?follow=true", "").await;
            if response.status() != 200 {
                break response;
            }
            feeds.push(response);
        };
        assert_eq!(refused.status(), 429);
        assert!(refused.text().await.unwrap().contains("oxkeeper.memoryLimit"));
        anyone.signed_in("made:up").send("GET /api/children", "").await.status() == 429
    })
    .await;
    assert!(held_bytes(&fixture) > 10 << 20);
    // The bodies of public routes do not depend on the share.
    assert!(anyone.text("GET /console/app.js", "").await.len() > 64 << 10);
    anyone.signed_in(ALICE).get("/api/children").await;
    client.create("/written", &*"x".repeat(900_000)).await.unwrap();
    drop(feeds);
    wait_until_async("the memory is released", async || held_bytes(&fixture) < 1 << 20).await;
    anyone.get("/api/node?path=/written").await;
}

#[tokio::test]
async fn bodies_count_with_what_is_parsed_from_them() {
    let fixture = limited();
    let http = &fixture.http;
    let objects = format!("[{}0]", r#"{"a":0},"#.repeat(100_000));
    let record = |data: &str| format!(r#"{{"path":"","acl":["world:anyone:r"],"data":{data}}}"#);
    for (line, body) in [
        ("POST /api/node?path=/a", format!(r#"{{"data":{objects}}}"#)),
        ("PUT /api/acl?path=/", objects.clone()),
        ("POST /api/import?path=/a", record(&objects)),
        ("POST /api/import?path=/a", "\n".repeat(13 << 20)),
    ] {
        let error = http.refuses(line, body, "429 limit").await;
        assert!(str_of(&error["error"]).contains("oxkeeper.memoryLimit"), "{line}: {error}");
    }
    // Within a string the same characters cost nothing.
    http.ok("POST /api/node?path=/a", json!({ "data": objects })).await;
    let name = "x".repeat(1 << 20);
    let error = http.refuses("POST /api/node?path=/b", json!({ name: 0 }), "400 bad_request").await;
    assert!(error.to_string().len() < 32 << 10);
}

#[tokio::test]
async fn a_subtree_larger_than_the_share_is_read_in_parts_but_not_rebuilt() {
    let fixture = limited();
    let (anyone, client) = (&fixture.http, fixture.client().await);
    client.create("/big", "").await.unwrap();
    let value = "x".repeat(900_000);
    for number in 0..16 {
        client.create(&format!("/big/{number}"), &*value).await.unwrap();
    }
    assert_eq!(anyone.text("GET /api/export?path=/big", "").await.lines().count(), 17);
    assert_eq!(anyone.all("/api/search?path=/big&data=x", "matches").await.len(), 16);
    anyone.ok("DELETE /api/node?path=/big&version=-1&recursive=true", "").await;
    let undelete = "POST /api/undelete?path=/big";
    client.set_acl("/", &acl(&["auth::cdrwa", "world:anyone:r"]), None).await.unwrap();
    assert_eq!(anyone.signed_in(ALICE).ok(undelete, "").await["created"], 17);
    for number in 16..32 {
        client.create(&format!("/big/{number}"), &*value).await.unwrap();
    }
    anyone.signed_in(ALICE).ok("DELETE /api/node?path=/big&version=-1&recursive=true", "").await;
    // A larger tree leaves administrators less than that subtree takes.
    for number in 0..50 {
        client.create(&format!("/other-{number}"), &*value).await.unwrap();
    }
    anyone.signed_in(ALICE).refuses(undelete, "", "429 limit").await;
}

#[tokio::test]
async fn long_paths_count_for_each_request_about_a_child() {
    let fixture = limited();
    let (http, client) = (&fixture.http, fixture.client().await);
    let parent = format!("/{}", "p".repeat(20_000));
    create_all(&client, [parent.clone()]).await;
    create_all(&client, (0..300).map(|number| format!("{parent}/{number}"))).await;
    http.refuses(&format!("GET /api/children?path={parent}&limit=300"), "", "429 limit").await;
    let page = http.get(&format!("/api/children?path={parent}&limit=50")).await;
    assert_eq!(list(&page["children"]).len(), 50);
}

#[tokio::test]
async fn listings_are_refused_before_they_are_built() {
    let fixture = limited();
    let (anyone, client) = (&fixture.http, fixture.client().await);
    let watcher = client.watcher();
    for number in 0..3 {
        let path = format!("/{number}{}", "\"".repeat(500_000));
        client.create(&path, NewNode::from(CreateMode::Ephemeral)).await.unwrap();
        client.watching(&watcher).get(&path).await.unwrap();
    }
    client.set_acl("/", &acl(&["auth::cdrwa", "world:anyone:r"]), None).await.unwrap();
    for command in ["dump", "watches", "watches_by_path"] {
        let line = format!("GET /commands/{command}");
        // The text alone would fit.
        let refused = anyone.send(&line, "").await;
        assert_eq!(refused.status(), 429, "{command}");
        assert!(refused.text().await.unwrap().contains("oxkeeper.memoryLimit"));
        assert!(anyone.signed_in(ALICE).text(&line, "").await.len() > 6_000_000);
    }
}
