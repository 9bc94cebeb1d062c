//! The feed's `last` and `rate`, and undelete.

use reqwest::Response;
use serde_json::{Value, json};

use super::{Fixture, column, create_all, lines, str_of};

struct Feed(Response, Vec<u8>);

impl Feed {
    async fn next(&mut self) -> Value {
        loop {
            if let Some(end) = self.1.iter().position(|byte| *byte == b'\n') {
                return serde_json::from_slice(self.1.drain(..=end).as_slice()).unwrap();
            }
            self.1.extend(self.0.chunk().await.unwrap().expect("the feed goes on"));
        }
    }
}

#[tokio::test]
async fn the_last_changes_are_found_near_and_far() {
    let fixture = Fixture::start(&[]);
    let client = fixture.client().await;
    create_all(&client, ["/quiet", "/quiet/a", "/quiet/b", "/busy"].map(String::from)).await;
    create_all(&client, (0..4100).map(|number| format!("/busy/{number}"))).await;
    for (query, paths) in [
        ("last=2", json!(["/busy/4098", "/busy/4099"])),
        ("last=2&path=/quiet", json!(["/quiet/a", "/quiet/b"])),
        ("last=9&path=/quiet", json!(["/quiet", "/quiet/a", "/quiet/b"])),
        ("last=9&path=/none", json!([])),
    ] {
        let feed = fixture.http.text(&format!("GET /api/changes?{query}"), "").await;
        assert_eq!(column(&lines(&feed), "path"), paths, "{query}");
    }
}

#[tokio::test]
async fn a_feed_above_its_rate_says_that_it_skips_and_goes_on() {
    let fixture = Fixture::start(&[]);
    let client = fixture.client().await;
    let response = fixture.http.send("GET /api/changes?follow=true&rate=3", "").await;
    let mut feed = Feed(response, Vec::new());
    let paths = ["/a", "/b", "/c", "/d", "/e"];
    client.multi(&paths.map(|path| client::Op::Create { path, node: "".into() })).await.unwrap();
    for path in &paths[..3] {
        assert_eq!(feed.next().await["path"], *path);
    }
    assert_eq!(feed.next().await["type"], "skipped");
    client.create("/later", "").await.unwrap();
    assert_eq!(feed.next().await["path"], "/later");
}

#[tokio::test]
async fn a_deleted_subtree_comes_back_as_the_dry_run_has_shown() {
    let fixture = Fixture::writable();
    let (http, client) = (&fixture.http, fixture.client().await);
    create_all(&client, ["/app", "/app/a", "/app/a/b"].map(String::from)).await;
    create_all(&client, (0..700).map(|number| format!("/app/{number}"))).await;
    let before = http.text("GET /api/export?path=/app", "").await;
    http.refuses("POST /api/undelete?path=/app", "", "409 conflict").await;
    http.ok("DELETE /api/node?path=/app&version=0&recursive=true", "").await;
    let plan = http.ok("POST /api/undelete?path=/app&dry_run=true", "").await;
    assert_eq!((&plan["created"], &plan["deletion"]["nodes"]), (&json!(703), &json!(703)));
    assert_eq!(super::list(&plan["paths"]["created"]).len(), 100);
    assert_eq!(client.exists("/app").await.unwrap(), None);
    let undelete = format!("POST /api/undelete?path=/app&at={}", str_of(&plan["zxid"]));
    assert_eq!(http.ok(&undelete, "").await["applied"], true);
    assert_eq!(http.text("GET /api/export?path=/app", "").await, before);
}

#[tokio::test]
async fn one_of_several_deletions_is_named_by_its_id() {
    let fixture = Fixture::writable();
    let (http, client) = (&fixture.http, fixture.client().await);
    create_all(&client, ["/app", "/app/a", "/app/b"].map(String::from)).await;
    client.delete("/app/a", None).await.unwrap();
    http.ok("DELETE /api/node?path=/app/b&version=0", "").await;
    http.refuses("POST /api/undelete?path=/app", "", "409 conflict").await;
    let listed = http.ok("POST /api/undelete?path=/app&list=true", "").await;
    assert_eq!((&listed["total"], &listed["deletions"][0]["path"]), (&json!(2), &json!(null)));
    let id = str_of(&listed["deletions"][0]["id"]);
    let undelete = format!("POST /api/undelete?path=/app&deletion={id}");
    client.create("/app/a", client::CreateMode::Ephemeral).await.unwrap();
    http.refuses(&undelete, "", "409 conflict").await;
    assert_eq!(http.ok(&format!("{undelete}&partial=true"), "").await["complete"], false);
    client.delete("/app/a", None).await.unwrap();
    assert_eq!(http.ok(&undelete, "").await["paths"]["created"], json!(["/app/a"]));
}

#[tokio::test]
async fn without_the_feed_there_is_no_history() {
    let settings = [("oxkeeper.changeFeed", "false"), ("oxkeeper.console", "read-write")];
    let Fixture { http, server: _server } = &Fixture::start(&settings);
    assert_eq!(http.get("/api/session").await["history"], false);
    http.refuses("GET /api/changes", "", "403 disabled").await;
    http.refuses("POST /api/undelete?path=/a", "", "403 disabled").await;
}
