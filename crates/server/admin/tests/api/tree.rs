//! Browsing, editing, searching, exporting and importing.

use std::process::Command;

use client::{CreateMode, Op};
use serde_json::{Value, json};
use testkit::java::ox_binary;

use super::{Fixture, column, create_all, lines, list, str_of};

#[tokio::test]
async fn a_node_is_created_edited_and_deleted_with_version_checks() {
    let Fixture { http, server: _server } = &Fixture::writable();
    let binary = json!({ "base64": "AP8=" });
    http.refuses("POST /api/node?path=/a/b", "", "404 no_node").await;
    http.ok("POST /api/node?path=/a/b", json!({ "data": binary, "parents": true })).await;
    http.refuses("POST /api/node?path=/a/b", "", "409 node_exists").await;
    let node = http.get("/api/node?path=/a/b").await;
    assert_eq!((&node["data"], &node["acl"]), (&binary, &json!(["world:anyone:cdrwa"])));
    assert_eq!((&node["stat"]["size"], &node["stat"]["version"]), (&json!(2), &json!(0)));
    let created = http.ok("POST /api/node?path=/a/", json!({ "mode": "sequential" })).await;
    assert_eq!(created["path"], "/a/0000000001");

    let set = json!({ "data": null, "version": 0 });
    assert_eq!(http.ok("PUT /api/node?path=/a/b", &set).await["stat"]["version"], 1);
    http.refuses("PUT /api/node?path=/a/b", &set, "409 version_conflict").await;
    let set_acl = json!({ "acl": ["world:anyone:ra"], "version": 0 });
    http.ok("PUT /api/acl?path=/a/b", &set_acl).await;
    http.refuses("PUT /api/acl?path=/a/b", &set_acl, "409 version_conflict").await;

    http.refuses("DELETE /api/node?path=/a&version=0", "", "409 not_empty").await;
    http.refuses("DELETE /api/node?path=/a&version=7&recursive=true", "", "409 version_conflict")
        .await;
    assert_eq!(http.get("/api/count?path=/a").await["nodes"], 3);
    assert_eq!(
        http.ok("DELETE /api/node?path=/a&version=0&recursive=true", "").await["deleted"],
        3
    );
    http.refuses("GET /api/children?path=/a", "", "404 no_node").await;
}

#[tokio::test]
async fn bad_input_is_refused_and_the_session_goes_on() {
    let Fixture { http, server: _server } = &Fixture::writable();
    for (line, body) in [
        ("GET /api/node", ""),
        ("GET /api/node?path=a", ""),
        ("GET /api/node?path=/a%00", ""),
        ("GET /api/children?limit=0", ""),
        ("GET /api/children?cursor=x", ""),
        ("GET /api/children?pat=/", ""),
        ("GET /api/children?order=size", ""),
        ("GET /api/recipes?cursor=x", ""),
        ("GET /api/search", ""),
        ("GET /api/client?session=7", ""),
        ("GET /api/changes?last=1&follow=true", ""),
        ("POST /api/node?path=/a", "{"),
        ("POST /api/node?path=/a", r#"{"data":7}"#),
        ("POST /api/node?path=/a", r#"{"acl":["world"]}"#),
        ("POST /api/node?path=/a", r#"{"acl":["auth::r"]}"#),
        ("POST /api/node?path=/a", r#"{"mode":"ephemeral"}"#),
        ("POST /api/node?path=/a", r#"{"ttl":5000}"#),
        ("PUT /api/node?path=/", r#"{"data":"no version"}"#),
        ("PUT /api/node?path=/", r#"{"version":-1}"#),
        ("DELETE /api/node?path=/&version=-1&recursive=true", ""),
        ("POST /api/undelete?path=/a&at=never", ""),
        ("PUT /api/limits", r#"{"writes":1}"#),
    ] {
        http.refuses(line, body, "400 bad_request").await;
    }
    let of_size = |bytes| json!({ "data": "x".repeat(bytes) });
    http.refuses("POST /api/node?path=/a", of_size(1 << 20), "413 too_large").await;
    http.ok("POST /api/node?path=/a", of_size((1 << 20) - 100)).await;
}

#[tokio::test]
async fn hostile_names_and_values_stay_data() {
    let fixture = Fixture::writable();
    let name = "<img src=x onerror=\"a('&')\"> ?#%+\\ 节点";
    let (path, data) = (format!("/{name}"), "</script>\0\n\u{2028}");
    let request = |line| fixture.http.request(line).query(&[("path", &path)]);
    let created = request("POST /api/node").body(json!({ "data": data }).to_string()).send();
    assert_eq!(created.await.unwrap().status(), 200);
    assert_eq!(fixture.client().await.get(&path).await.unwrap().0.bytes(), Some(data.as_bytes()));
    assert_eq!(fixture.http.get("/api/children").await["children"][0]["name"], name);
    for line in ["GET /api/node", "GET /api/export", "POST /api/node"] {
        let response = request(line).send().await.unwrap();
        assert!(response.headers()["content-type"].to_str().unwrap().ends_with("json"));
        assert_eq!(response.headers()["x-content-type-options"], "nosniff");
        let answer = &lines(&response.text().await.unwrap())[0];
        assert!(answer["data"] == data || answer["path"] == path, "{answer}");
    }
}

#[tokio::test]
async fn pages_and_searches_have_each_node_once() {
    let fixture = Fixture::writable();
    let (http, client) = (&fixture.http, fixture.client().await);
    let names = |count: usize| (0..count).rev().map(|number| format!("n{number:04}"));
    create_all(&client, ["/few", "/many"].map(String::from)).await;
    create_all(&client, names(30).map(|name| format!("/few/{name}"))).await;
    create_all(&client, names(1500).map(|name| format!("/many/{name}"))).await;
    create_all(&client, names(30).map(|name| format!("/many/n0700/{name}"))).await;
    let few = http.all("/api/children?path=/few&limit=7", "children").await;
    assert_eq!(column(&few, "name"), json!(names(30).rev().collect::<Vec<_>>()));
    let many = http.all("/api/children?path=/many&limit=400", "children").await;
    assert_eq!(column(&many, "name"), json!(names(1500).collect::<Vec<_>>()));
    assert_eq!(
        many[799],
        json!({ "name": "n0700", "children": 30, "size": 1, "ephemeral": false })
    );

    // Some steps end at a node with children, and some among them.
    let mut found = http.all("/api/search?name=N0&limit=20", "matches").await;
    assert_eq!(found.len(), 30 + 1000 + 30);
    found.sort_by_key(Value::to_string);
    found.dedup();
    assert_eq!(found.len(), 30 + 1000 + 30);
    let value = format!("{}a NEEDLE here", "é".repeat(99));
    client.set("/many/n0700/n0003", value.as_bytes(), None).await.unwrap();
    let found = http.all("/api/search?name=needle&data=needle", "matches").await;
    assert_eq!(column(&found, "path"), json!(["/many/n0700/n0003"]));
    assert!(str_of(&found[0]["excerpt"]).ends_with("éa NEEDLE here"));

    for (limit, is_replaced, left) in [(5, false, 25), (4, true, 26)] {
        let first = http.get(&format!("/api/search?path=/few&name=n0&limit={limit}")).await;
        let last = str_of(&first["matches"][limit - 1]["path"]).to_owned();
        client.delete(&last, None).await.unwrap();
        create_all(&client, is_replaced.then_some(last)).await;
        let rest = format!("/api/search?path=/few&name=n0&cursor={}", str_of(&first["next"]));
        assert_eq!(list(&http.get(&rest).await["matches"]).len(), left);
    }

    let deleted = http.ok("DELETE /api/node?path=/many&version=-1&recursive=true", "").await;
    assert_eq!(deleted["deleted"], 1531);
    assert_eq!(client.exists("/many").await.unwrap(), None);
}

#[tokio::test]
async fn an_export_is_the_shells_and_imports_again() {
    let fixture = Fixture::writable();
    let (http, client) = (&fixture.http, fixture.client().await);
    client.create("/app", &[0, 255][..]).await.unwrap();
    for name in ["a", "b", "c"] {
        client.create(&format!("/app/{name}"), &*name.repeat(600_000)).await.unwrap();
    }
    client.create("/app/live", CreateMode::Ephemeral).await.unwrap();
    let export = http.text("GET /api/export?path=/app", "").await;
    let mut shell = Command::new(ox_binary().unwrap());
    shell.args(["cli", "-server", &fixture.server.connect_string(), "export", "/app"]);
    assert!(shell.output().unwrap().stdout == export.as_bytes());

    for bad in ["{}", r#"{"path":"x","data":null,"acl":["world:anyone:r"]}"#] {
        let body = format!("{export}{bad}");
        let error = http.refuses("POST /api/import?path=/to/app", body, "400 bad_request").await;
        assert!(str_of(&error["error"]).starts_with("line 6:"), "{error}");
    }
    let plan = http.ok("POST /api/import?path=/to/app&dry_run=true", &export).await;
    assert_eq!((&plan["created"], &plan["ephemerals"]), (&json!(4), &json!(1)));
    assert_eq!(client.exists("/to").await.unwrap(), None);
    let saved_on_windows = format!("\u{feff}{}", export.replace('\n', "\r\n"));
    assert_eq!(http.ok("POST /api/import?path=/to/app", saved_on_windows).await["created"], 4);
    client.set("/to/app/a", b"newer", None).await.unwrap();
    assert_eq!(http.ok("POST /api/import?path=/to/app", &export).await["kept"], 4);
    let again = http.ok("POST /api/import?path=/to/app&overwrite=true", &export).await;
    assert_eq!((&again["overwritten"], &again["kept"]), (&json!(1), &json!(3)));
    let copy = lines(&http.text("GET /api/export?path=/to/app", "").await);
    assert!(column(&copy, "data") == column(&lines(&export)[..4], "data"));

    // Once the response has begun, an error must not look like its end.
    client.create("/app/z", super::private("")).await.unwrap();
    assert!(http.send("GET /api/export?path=/app", "").await.text().await.is_err());
}

#[tokio::test]
async fn an_import_that_cannot_restore_a_counter_fails() {
    let Fixture { http, server: _server } = &Fixture::writable();
    let record =
        json!({ "acl": ["world:anyone:cdrwa"], "data": null, "path": "", "sequence": i32::MAX });
    let error = http.refuses("POST /api/import?path=/queue", record, "409 conflict").await;
    assert!(error["created"] == 1 && str_of(&error["warnings"][0]).contains("/queue"), "{error}");
}

#[tokio::test]
async fn children_are_filtered_and_in_natural_order() {
    let fixture = Fixture::writable();
    let (http, client) = (&fixture.http, fixture.client().await);
    let (long, longer) = ("9".repeat(50), "1".repeat(51));
    let names = ["-", "0", "00", "02", "2", "2a", "02b", "10", &long, &longer, "A2", "A10", "é"];
    create_all(&client, ["/few", "/many"].map(String::from)).await;
    create_all(&client, names.iter().rev().map(|name| format!("/few/{name}"))).await;
    let listed = async |query: &str| {
        let target = format!("/api/children?limit=2&{query}");
        let order = http.get(&target).await["order"].clone();
        json!([order, column(&http.all(&target, "children").await, "name")])
    };
    assert_eq!(listed("path=/few&order=natural").await, json!(["natural", names]));
    assert_eq!(listed("path=/few&filter=a").await, json!(["name", ["2a", "A10", "A2"]]));

    let name = |number: usize| format!("{number}{}", if number % 4000 == 7 { "x" } else { "" });
    for thousand in (0..20).rev() {
        let paths =
            Vec::from_iter((0..1000).map(|it| format!("/many/{}", name(1000 * thousand + it))));
        let ops = Vec::from_iter(paths.iter().map(|path| Op::Create { path, node: "".into() }));
        client.multi(&ops).await.unwrap();
    }
    let query = "path=/many&order=natural&filter=X";
    let mut matches = [7, 4007, 8007, 12_007, 16_007].map(name);
    assert_eq!(listed(query).await, json!(["natural", matches]));
    client.create("/many/more", "").await.unwrap();
    matches.reverse();
    assert_eq!(listed(query).await, json!(["creation", matches]));
    let page = http.get(&format!("/api/children?limit=1&{query}")).await;
    assert_eq!(column(list(&page["children"]), "name"), json!(matches[..1]));
}
