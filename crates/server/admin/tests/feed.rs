use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use serde_json::{Value, json};
use testkit::client::request;
use testkit::http;
use testkit::poll::wait_until;

use crate::common::Running;
use crate::common::history::{CREDENTIALS, EPHEMERAL, bob, create_part, private, restart, set_acl};

/// A response over HTTP/1.0, whose body is not chunked.
struct Response {
    status: u16,
    body: BufReader<TcpStream>,
}

impl Response {
    /// As an administrator, whom ACLs restrict like any client.
    fn open(server: &Running, query: &str, headers: &str) -> Self {
        let token = http::token(server.server().admin_address().unwrap());
        Self::open_without_token(server, query, &format!("{}: {token}\r\n{headers}", http::TOKEN))
    }

    fn open_without_token(server: &Running, query: &str, headers: &str) -> Self {
        let mut socket = TcpStream::connect(server.server().admin_address().unwrap()).unwrap();
        socket.set_read_timeout(Some(Duration::from_secs(60))).unwrap();
        let request = format!("GET /changes?{query} HTTP/1.0\r\n{headers}\r\n");
        socket.write_all(request.as_bytes()).unwrap();
        let mut response = Response { status: 0, body: BufReader::new(socket) };
        response.status = response.line().split(' ').nth(1).unwrap().parse().unwrap();
        while !response.line().is_empty() {}
        response
    }

    fn line(&mut self) -> String {
        self.body.by_ref().lines().next().unwrap().unwrap()
    }

    fn all(self) -> Vec<Value> {
        self.body.lines().map(|line| serde_json::from_str(&line.unwrap()).unwrap()).collect()
    }
}

fn changes(server: &Running, query: &str) -> Vec<Value> {
    let response = Response::open(server, query, "");
    assert!(response.status == 200, "{query}: {:?}", response.all());
    response.all()
}

fn brief(changes: &[Value]) -> Vec<String> {
    let text = |value: &Value| value.as_str().unwrap().to_owned();
    changes.iter().map(|it| format!("{} {}", text(&it["type"]), text(&it["path"]))).collect()
}

#[test]
fn every_position_resumes_exactly_from_memory_and_from_files() {
    let mut server = Running::start(&[], "-Dzookeeper.closeSessionTxn.enabled=false");
    assert!(changes(&server, "").is_empty());
    let (mut client, mut owner) = (server.connect(), server.connect());
    client.create("/app", b"text", 0).unwrap();
    client.create("/apple", b"", 0).unwrap();
    client.multi(&["/app/a", "/other", "/app/b"].map(create_part)).unwrap();
    client.multi(&["/app/c", "/app/a"].map(create_part)).unwrap();
    client.set_data("/app/a", &[0xff, 0], -1).unwrap();
    for path in ["/app/y", "/x", "/app/x"] {
        owner.create(path, b"", EPHEMERAL).unwrap();
    }
    let session = owner.session_id().to_string();
    owner.close_session().unwrap();
    let all = changes(&server, "path=/app&data=true");
    let creates = ["create /app", "create /app/a", "create /app/b", "setData /app/a"];
    let ephemerals = ["create /app/y", "create /app/x", "delete /app/x", "delete /app/y"];
    assert_eq!(brief(&all), [creates, ephemerals].concat());
    let data = [0, 1, 3].map(|at| all[at]["data"].clone());
    assert_eq!(data, [json!("text"), json!(null), json!({ "base64": "/wA=" })]);
    assert_eq!((&all[7]["session"], &all[7]["cause"]), (&json!(session), &json!("sessionEnded")));
    for _ in 0..2 {
        for (at, change) in all.iter().enumerate() {
            let since = change["position"].as_str().unwrap();
            assert_eq!(changes(&server, &format!("path=/app&data&since={since}")), all[at + 1..]);
        }
        restart(&mut server);
    }
    assert_eq!(changes(&server, "path=/app&data&since=5"), all[3..]);
    assert_eq!(changes(&server, "path=/app&data&since=2001-01-01T00:00:00Z"), all);
    assert!(changes(&server, "since=2999-01-01T00:00:00Z").is_empty());
}

#[test]
fn a_caller_sees_only_what_it_could_and_can_read() {
    let mut server = Running::start(&[], "");
    changes(&server, "");
    let mut client = bob(&server);
    client.create_with_acl("/gone", b"secret", &private(), 0).unwrap();
    client.create("/gone/child", b"", 0).unwrap();
    client.delete("/gone/child", -1).unwrap();
    client.delete("/gone", -1).unwrap();
    client.create_with_acl("/opened", b"secret", &private(), 0).unwrap();
    client.create("/closed", b"secret", 0).unwrap();
    set_acl(&mut client, "/closed", &private());
    let middle = client.last_zxid();
    client.set_data("/opened", b"secret", -1).unwrap();
    set_acl(&mut client, "/opened", &request::open_acl());
    client.set_data("/opened", b"public", -1).unwrap();
    let header = format!("Authorization: digest {CREDENTIALS}\r\n");
    for _ in 0..2 {
        for query in ["data".to_owned(), format!("since={middle}")] {
            assert_eq!(brief(&changes(&server, &query)), ["setACL /opened", "setData /opened"]);
        }
        assert_eq!(changes(&server, "path=/gone/child").len(), 2);
        assert_eq!(Response::open(&server, "", &header).all().len(), 10);
        restart(&mut server);
    }
}

#[test]
fn what_an_acl_has_hidden_stays_hidden() {
    let mut server = Running::start(&[], "");
    changes(&server, "");
    let mut client = bob(&server);
    for path in ["/deleted", "/replaced", "/reopened", "/up", "/up/gone", "/public"] {
        client.create(path, b"old", 0).unwrap();
    }
    client.delete("/up/gone", -1).unwrap();
    // Only the later node with this path is closed.
    client.delete("/public", -1).unwrap();
    client.multi(&[create_part("/public")]).unwrap();
    for path in ["/deleted", "/replaced", "/reopened", "/up", "/public"] {
        set_acl(&mut client, path, &private());
    }
    for path in ["/deleted", "/replaced", "/up", "/public"] {
        client.delete(path, -1).unwrap();
    }
    client.create("/replaced", b"new", 0).unwrap();
    set_acl(&mut client, "/reopened", &request::open_acl());
    let shown = ["create /public", "delete /public", "create /replaced", "setACL /reopened"];
    let header = format!("Authorization: digest {CREDENTIALS}\r\n");
    for _ in 0..2 {
        assert_eq!(brief(&changes(&server, "")), shown);
        assert_eq!(brief(&changes(&server, "last=3")), shown[1..]);
        let versions = changes(&server, "path=/replaced&recursive=false&data&initial");
        assert_eq!((versions.len(), &versions[0]["data"]), (1, &json!("new")));
        assert_eq!(Response::open(&server, "", &header).all().len(), 20);
        restart(&mut server);
    }
}

#[test]
fn a_hidden_version_in_the_oldest_snapshot_stays_hidden() {
    let mut server = Running::start(&[], "");
    server.connect().create("/a", b"old", 0).unwrap();
    restart(&mut server);
    let dir = server.folder().join("data/version-2");
    wait_until("a snapshot", || dir.join("snapshot.2").exists());
    ["log.1", "snapshot.0"].iter().for_each(|name| std::fs::remove_file(dir.join(name)).unwrap());
    assert_eq!(brief(&changes(&server, "path=/a&initial")), ["initial /a"]);
    let mut client = bob(&server);
    set_acl(&mut client, "/a", &private());
    client.delete("/a", -1).unwrap();
    assert!(changes(&server, "path=/a&initial").is_empty());
}

#[test]
fn a_lagging_feed_does_not_send_what_was_hidden_meanwhile() {
    let server = Running::start(&[], "-Dzookeeper.forceSync=no");
    let mut stalled = Response::open(&server, "follow&data", "");
    let mut client = bob(&server);
    client.create("/big", b"", 0).unwrap();
    // More than the sockets can buffer.
    for _ in 0..48 {
        client.set_data("/big", &vec![b'x'; 500_000], -1).unwrap();
    }
    client.create("/secret", b"", 0).unwrap();
    set_acl(&mut client, "/secret", &private());
    client.delete("/secret", -1).unwrap();
    client.create("/end", b"", 0).unwrap();
    let next = std::iter::repeat_with(|| stalled.line()).find(|line| !line.contains("\"/big\""));
    assert!(next.as_ref().unwrap().contains("\"/end\""), "{next:?}");
}

#[test]
fn required_authentication_applies() {
    let flags = "-Dzookeeper.enforce.auth.enabled=true -Dzookeeper.enforce.auth.schemes=digest";
    let server = Running::start(&["oxkeeper.admin.openData=true"], flags);
    for (header, status) in [("", 401), ("ip", 401), ("Bearer x", 401), ("digest a:b", 200)] {
        let header =
            if header.is_empty() { String::new() } else { format!("Authorization: {header}\r\n") };
        assert_eq!(Response::open_without_token(&server, "", &header).status, status, "{header}");
    }
}

#[test]
fn the_feed_can_be_disabled() {
    let server = Running::start(&["oxkeeper.changeFeed=false"], "");
    assert_eq!(Response::open(&server, "", "").status, 403);
}

#[test]
fn bad_requests_and_positions_are_named() {
    let mut server = Running::start(&[], "");
    let mut client = server.connect();
    client.create("/a", b"old", 0).unwrap();
    restart(&mut server);
    let dir = server.folder().join("data/version-2");
    wait_until("a snapshot", || dir.join("snapshot.2").exists());
    ["log.1", "snapshot.0"].iter().for_each(|name| std::fs::remove_file(dir.join(name)).unwrap());
    for (query, status, text) in [
        ("path=app", 400, "znode path"),
        ("since=soon", 400, "position"),
        ("folow=true", 400, "folow"),
        ("since=0x7777", 409, "ahead"),
        ("since=1", 410, "oldest position left is 0x2"),
        ("since=2001-01-01T00:00:00Z", 410, "oldest position left is 0x2"),
    ] {
        let response = Response::open(&server, query, "");
        assert_eq!(response.status, status, "{query}");
        assert!(response.all()[0]["error"].as_str().unwrap().contains(text), "{query}");
    }
    let initial = changes(&server, "path=/a&initial&data");
    assert_eq!((brief(&initial), &initial[0]["data"]), (vec!["initial /a".into()], &json!("old")));
}

#[test]
fn events_follow_and_resume_by_their_id() {
    let server = Running::start(&[], "");
    let mut client = server.connect();
    client.create("/before", b"", 0).unwrap();
    let accept = "Accept: text/event-stream\r\n";
    let mut events = Response::open(&server, "follow=true", accept);
    let start = events.line();
    assert!(start.starts_with("id: 0x2@"), "{start}");
    assert_eq!(events.line(), "");
    client.multi(&["/a", "/b"].map(create_part)).unwrap();
    let id = std::iter::repeat_with(|| events.line()).find(|it| it.starts_with("id: 0x3:1"));
    let id = id.unwrap();
    assert!(events.line().starts_with("data: {\"zxid\":\"0x3\""));
    let resume = |server, id: &str| {
        Response::open(server, "follow=true&since=0", &format!("{accept}Last-Event-{id}\r\n"))
    };
    // The ids of earlier releases have no time.
    for id in [&id, "id: 0x3:1"] {
        let mut resumed = resume(&server, id);
        let data = std::iter::repeat_with(|| resumed.line()).find(|it| it.starts_with("data: "));
        assert!(data.unwrap().contains("\"path\":\"/b\""));
    }
    let other = Running::start(&[], "");
    for path in ["/x", "/y"] {
        other.connect().create(path, b"", 0).unwrap();
    }
    assert_eq!([resume(&other, &start).status, resume(&other, &id).status], [409, 409]);
}

#[test]
fn stalled_consumers_hold_up_nobody_and_are_limited() {
    let server = Running::start(&[], "-Dzookeeper.forceSync=no");
    let mut stalled = Response::open(&server, "path=/big&follow&data", "");
    let idle: Vec<_> = (1..64).map(|_| Response::open(&server, "path=/idle&follow", "")).collect();
    assert_eq!(Response::open(&server, "", "").status, 429);
    let mut client = server.connect();
    client.create("/big", b"", 0).unwrap();
    // More than the sockets can buffer.
    for _ in 0..24 {
        client.set_data("/big", &vec![b'x'; 500_000], -1).unwrap();
    }
    assert_eq!(http::get(server.server().admin_address().unwrap(), "/commands/ruok").status, 200);
    drop(idle);
    wait_until("a free slot", || Response::open(&server, "path=/idle", "").status == 200);
    for version in 0..=24 {
        assert!(stalled.line().contains(&format!("\"version\":{version},")));
    }
}
