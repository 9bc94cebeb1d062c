//! ACLs hold for what the API reads late or from the past, and for the parents that it creates.

use client::{Client, ErrorCode};
use serde_json::json;
use testkit::poll::wait_until_async;

use super::{ALICE, Fixture, acl, create_all, private};

async fn close(client: &Client, path: &str) {
    client.set_acl(path, &acl(&["auth::cdrwa"]), None).await.unwrap();
}

async fn last_zxid(client: &Client, path: &str) -> String {
    client.exists(path).await.unwrap().unwrap().mzxid.to_string()
}

#[tokio::test]
async fn created_parents_are_as_protected_as_their_node() {
    let fixture = Fixture::writable();
    let alice = fixture.http.signed_in(ALICE);
    let node = json!({ "acl": ["auth::cdrwa"], "parents": true });
    alice.ok("POST /api/node?path=/created/dir/node", node).await;
    let record = json!({ "path": "", "data": "x", "acl": ["auth::cdrwa"] });
    alice.ok("POST /api/import?path=/imported/dir/node", &record).await;
    alice.ok("POST /api/import?path=/restored/dir/node", &record).await;
    alice.ok("DELETE /api/node?path=/restored&version=-1&recursive=true", "").await;
    alice.ok("POST /api/undelete?path=/restored/dir/node", "").await;
    let stranger = Client::connect(&fixture.server.connect_string()).await.unwrap();
    for top in ["/created", "/imported", "/restored"] {
        let deleted = stranger.delete(&format!("{top}/dir/node"), None).await;
        assert_eq!(deleted.unwrap_err().code(), ErrorCode::NoAuth, "{top}");
        let created = stranger.create(&format!("{top}/other"), "").await;
        assert_eq!(created.unwrap_err().code(), ErrorCode::NoAuth, "{top}");
    }
}

#[tokio::test]
async fn parents_are_closed_also_if_the_caller_disconnects() {
    let fixture = Fixture::writable();
    let (client, path) = (fixture.client().await, "/p".repeat(200));
    let node = json!({ "acl": ["ip:192.0.2.1:cdrwa", "world:anyone:r"], "parents": true });
    let line = format!("POST /api/node?path={path}");
    tokio::select! {
        _ = fixture.http.send(&line, node) => {}
        () = wait_until_async("a parent", async || client.exists("/p").await.unwrap().is_some()) => {}
    }
    let is_closed = async || client.acl(&path[2..]).await.is_ok_and(|it| it.0.entries().len() == 2);
    wait_until_async("the last parent is closed", is_closed).await;
}

#[tokio::test]
async fn an_undelete_does_not_go_back_behind_a_tightened_acl() {
    let fixture = Fixture::writable();
    let (anyone, alice) = (&fixture.http, fixture.http.signed_in(ALICE));
    let client = fixture.client().await;
    create_all(&client, ["/app", "/app/secret", "/up", "/up/open"].map(String::from)).await;
    let at = last_zxid(&client, "/up/open").await;
    let undelete = |path| format!("POST /api/undelete?path={path}&dry_run=true&at={at}");
    close(&client, "/app/secret").await;
    close(&client, "/up").await;
    for is_deleted in [false, true] {
        if is_deleted {
            for path in ["/app/secret", "/app", "/up/open", "/up"] {
                client.delete(path, None).await.unwrap();
            }
            // It would bring back the data of its parent.
            anyone.refuses(&undelete("/up/open"), "", "403 no_permission").await;
        } else {
            anyone.ok(&undelete("/up/open"), "").await;
        }
        let refusal = anyone.refuses(&undelete("/app"), "", "403 no_permission").await;
        assert!(!refusal.to_string().contains("secret"), "{refusal}");
        alice.ok(&undelete("/app"), "").await;
    }
}

#[tokio::test]
async fn an_undelete_only_counts_the_nodes_that_its_caller_cannot_read() {
    let fixture = Fixture::writable();
    let client = fixture.client().await;
    create_all(&client, ["/app", "/app/secret"].map(String::from)).await;
    let at = last_zxid(&client, "/app/secret").await;
    client.delete("/app/secret", None).await.unwrap();
    client.create("/app/secret", private("")).await.unwrap();
    let plan = fixture.http.ok(&format!("POST /api/undelete?path=/app&at={at}"), "").await;
    assert_eq!((&plan["unreadable"], &plan["paths"]["unreadable"]), (&json!(1), &json!([])));
}

#[tokio::test]
async fn a_stalled_export_ends_when_its_subtree_is_closed() {
    let fixture = Fixture::writable();
    let client = fixture.client().await;
    client.create("/app", "").await.unwrap();
    // More than the sockets can buffer.
    let value = "x".repeat(900_000);
    for number in 0..40 {
        client.create(&format!("/app/{number}"), &*value).await.unwrap();
    }
    client.create("/app/secret", "").await.unwrap();
    let mut response = fixture.http.send("GET /api/export?path=/app", "").await;
    close(&client, "/app").await;
    while let Ok(chunk) = response.chunk().await {
        let chunk = chunk.expect("the transfer is aborted");
        assert!(!String::from_utf8_lossy(&chunk).contains("secret"));
    }
}
