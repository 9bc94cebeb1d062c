//! The client against a real server.

use std::time::Duration;

use oxkeeper_client::{
    Acl, AclList, AddWatchMode, CreateMode, ErrorCode, Event, EventKind, Id, NewNode, Op, OpResult,
    Options, PageCursor, ReadOp, ReadResult, Reconfig, State, WatcherKind, perms,
};
use testkit::java::{ServerKind, ServerOptions, skip};
use testkit::process::{Error, ServerProcess};

/// A server; `None` if the test is skipped.
fn server(test: &str) -> Option<ServerProcess> {
    let options = ServerOptions::new()
        // Long enough that no session expires on a slow machine.
        .config("maxSessionTimeout", 120_000)
        .property("zookeeper.extendedTypesEnabled", true);
    match options.start(ServerKind::Ox) {
        Ok(server) => Some(server),
        Err(why @ Error::PeerMissing { .. }) => {
            skip(test, &why);
            None
        }
        Err(other) => panic!("{other}"),
    }
}

fn session_timeout() -> Options {
    Options::new().session_timeout(Duration::from_secs(120))
}

#[tokio::test]
async fn every_operation_has_its_answer() {
    let Some(server) = server("every_operation_has_its_answer") else { return };
    let client = session_timeout().connect(&server.connect_string()).await.unwrap();

    assert_eq!(client.create("/a", "one").await.unwrap(), "/a");
    assert_eq!(client.create("/a", "one").await.unwrap_err().code(), ErrorCode::NodeExists);
    let (path, stat) = client.create2("/a/s-", CreateMode::EphemeralSequential).await.unwrap();
    assert_eq!((path.as_str(), stat.data_length), ("/a/s-0000000000", 0));
    assert_eq!(stat.ephemeral_owner, client.session().id.0);
    client.create("/a/box", CreateMode::Container).await.unwrap();
    let ttl = NewNode::from("x").ttl(Duration::from_secs(600));
    client.create("/a/ttl", ttl).await.unwrap();

    let (data, stat) = client.get("/a").await.unwrap();
    assert_eq!((data.bytes(), stat.num_children), (Some(&b"one"[..]), 3));
    assert_eq!(client.get("/a/box").await.unwrap().0.bytes(), None);
    assert_eq!(client.set("/a", b"two", Some(0)).await.unwrap().version, 1);
    let refused = client.set("/a", b"three", Some(0)).await.unwrap_err();
    assert_eq!((refused.code(), refused.path()), (ErrorCode::BadVersion, Some("/a")));
    client.set_null("/a", Some(1)).await.unwrap();
    assert_eq!(client.get("/a").await.unwrap().0.bytes(), None);
    assert_eq!(client.exists("/none").await.unwrap(), None);
    let (mut names, stat) = client.children2("/a").await.unwrap();
    names.sort();
    assert_eq!(names, ["box", "s-0000000000", "ttl"]);
    assert_eq!(stat.num_children, 3);
    assert_eq!(client.all_children_number("/a").await.unwrap(), 3);
    assert_eq!(client.ephemerals("/").await.unwrap(), ["/a/s-0000000000"]);
    client.sync("/").await.unwrap();

    client.add_auth("digest", b"alice:secret").await.unwrap();
    let who = client.who_am_i().await.unwrap();
    assert!(who.contains(&Id::new("digest", "alice")), "{who:?}");
    let mine = vec![Acl { perms: perms::READ, id: Id::new("auth", "") }];
    client.set_acl("/a/ttl", &AclList::from(mine), None).await.unwrap();
    let (acl, _) = client.acl("/a/ttl").await.unwrap();
    assert_eq!(acl.entries()[0].id.scheme(), "digest");

    assert_eq!(client.config().await.unwrap().0.len(), 0);
    let change = Reconfig {
        joining: None,
        leaving: Some("1".into()),
        new_members: None,
        current_config: -1,
    };
    assert!(client.reconfig(change).await.is_err());

    client.close().await.unwrap();
    assert_eq!(client.get("/a").await.unwrap_err().code(), ErrorCode::SessionExpired);
    assert_eq!(client.state(), State::Closed);
    assert_eq!(client.watcher().next().await, None);
}

#[tokio::test]
async fn a_transaction_is_all_or_nothing() {
    let Some(server) = server("a_transaction_is_all_or_nothing") else { return };
    let address = server.connect_string();
    let client = session_timeout().connect(&address).await.unwrap();
    client.create("/app", "").await.unwrap();
    let client = session_timeout().connect(&format!("{address}/app")).await.unwrap();
    let good = [
        Op::Create { path: "/a", node: "1".into() },
        Op::Set { path: "/a", data: b"2", version: Some(0) },
        Op::Check { path: "/a", version: Some(1) },
        Op::Create { path: "/b", node: CreateMode::Container.into() },
        Op::Delete { path: "/b", version: None },
    ];
    let results = client.multi(&good).await.unwrap();
    assert_eq!(results[0], OpResult::Created("/a".into()));
    assert_eq!(results[3], OpResult::Created("/b".into()));
    assert!(matches!(results[1], OpResult::Set(stat) if stat.version == 1));

    let bad = [
        Op::Set { path: "/a", data: b"3", version: None },
        Op::Delete { path: "/none", version: None },
        Op::Delete { path: "/a", version: None },
    ];
    let error = client.multi(&bad).await.unwrap_err();
    assert_eq!((error.code(), error.path()), (ErrorCode::NoNode, Some("/none")));

    let reads = [ReadOp::Get("/a"), ReadOp::Children("/"), ReadOp::Get("/none")];
    let answers = client.multi_read(&reads).await.unwrap();
    assert!(matches!(&answers[0], Ok(ReadResult::Data(data, _)) if data.bytes() == Some(b"2")));
    assert_eq!(answers[1], Ok(ReadResult::Children(vec!["a".into()])));
    assert_eq!(answers[2].as_ref().unwrap_err().code(), ErrorCode::NoNode);
}

#[tokio::test]
async fn requests_take_effect_in_the_order_of_the_calls() {
    let Some(server) = server("requests_take_effect_in_the_order_of_the_calls") else { return };
    let client = session_timeout().connect(&server.connect_string()).await.unwrap();
    // A request takes effect even if its future is dropped.
    drop(client.create("/a", "0"));
    let sets: Vec<_> = (0..500).map(|number| client.set("/a", b"x", Some(number))).collect();
    for set in sets {
        set.await.unwrap();
    }
    assert_eq!(client.exists("/a").await.unwrap().unwrap().version, 500);
}

#[tokio::test]
async fn session_and_watches_survive_a_restart_of_the_server() {
    let test = "session_and_watches_survive_a_restart_of_the_server";
    let Some(mut server) = server(test) else { return };
    let address = server.connect_string();
    let (client, mut watcher) = session_timeout().open(&address).unwrap();
    client.create("/a", CreateMode::Ephemeral).await.unwrap();
    client.create("/tree", "").await.unwrap();
    client.watching(&watcher).get("/a").await.unwrap();
    client.watching(&watcher).exists("/later").await.unwrap();
    client.watching(&watcher).add_watch("/tree", AddWatchMode::PersistentRecursive).await.unwrap();
    let session = client.session();

    server.kill();
    server.start_again().unwrap();

    let other = session_timeout().connect(&address).await.unwrap();
    client.connected().await.unwrap();
    // The first request after the reconnect comes behind the watches.
    while client.exists("/a").await.is_err() {}
    assert_eq!(client.session(), session);
    other.set("/a", b"changed", None).await.unwrap();
    other.create("/later", "").await.unwrap();
    other.create("/tree/x", "").await.unwrap();
    let mut seen = Vec::new();
    while seen.len() < 6 {
        match watcher.next().await.unwrap() {
            Event::Node { kind, path, .. } => seen.push(format!("{kind:?} {path}")),
            Event::State(state) => seen.push(format!("{state:?}")),
            other => panic!("{other:?}"),
        }
    }
    assert_eq!(
        seen,
        [
            "Connected",
            "Connecting",
            "Connected",
            "NodeDataChanged /a",
            "NodeCreated /later",
            "NodeCreated /tree/x"
        ]
    );
    client.remove_watches("/tree", WatcherKind::Any, false).await.unwrap();
    assert!(matches!(watcher.next().await, Some(Event::Unwatched { .. })));
    let none = client.remove_watches("/tree", WatcherKind::Any, false).await.unwrap_err();
    assert_eq!(none.code(), ErrorCode::NoWatcher);
}

#[test]
fn a_session_outlives_its_program_and_can_be_resumed() {
    let Some(server) = server("a_session_outlives_its_program_and_can_be_resumed") else { return };
    let address = server.connect_string();
    let session = as_program(async {
        let client = session_timeout().connect(&address).await.unwrap();
        client.create("/mine", CreateMode::Ephemeral).await.unwrap();
        client.session()
    });
    as_program(async {
        let client = session_timeout().resume(session.clone()).connect(&address).await.unwrap();
        assert_eq!(client.session().id, session.id);
        assert!(client.exists("/mine").await.unwrap().is_some());
        client.close().await.unwrap();
    });
    as_program(async {
        let gone = session_timeout().resume(session.clone()).connect(&address).await.unwrap_err();
        assert_eq!(gone.code(), ErrorCode::SessionExpired);
    });
}

/// Runs in its own runtime, whose end drops all connections as a crash would.
fn as_program<T>(work: impl Future<Output = T>) -> T {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    runtime.unwrap().block_on(work)
}

#[tokio::test]
async fn the_last_clone_closes_the_session() {
    let Some(server) = server("the_last_clone_closes_the_session") else { return };
    let address = server.connect_string();
    let other = session_timeout().connect(&address).await.unwrap();
    let client = session_timeout().connect(&address).await.unwrap();
    client.create("/mine", CreateMode::Ephemeral).await.unwrap();
    let mut watcher = other.watcher();
    assert!(other.watching(&watcher).exists("/mine").await.unwrap().is_some());
    drop(client.clone());
    assert!(client.exists("/mine").await.unwrap().is_some());
    drop(client);
    let event = watcher.next().await.unwrap();
    assert!(matches!(event, Event::Node { kind: EventKind::NodeDeleted, .. }), "{event:?}");
}

#[tokio::test]
async fn an_unreachable_server_is_reported_with_the_reason() {
    let options = Options::new().session_timeout(Duration::from_secs(2));
    let error = options.connect("127.0.0.1:1").await.unwrap_err();
    assert_eq!(error.code(), ErrorCode::ConnectionLoss);
    assert!(error.to_string().contains("refused"), "{error}");
}

/// Creates `/p` with 25 children in one multi, and returns their sorted names.
async fn create_family(client: &oxkeeper_client::Client) -> Vec<String> {
    client.create("/p", "").await.unwrap();
    let names: Vec<String> = ('a'..='y').map(String::from).collect();
    let paths: Vec<String> = names.iter().map(|name| format!("/p/{name}")).collect();
    let creates = paths.iter().map(|path| Op::Create { path, node: "".into() });
    client.multi(&Vec::from_iter(creates)).await.unwrap();
    names
}

#[tokio::test]
async fn children_come_in_pages() {
    let Some(server) = server("children_come_in_pages") else { return };
    let client = session_timeout().connect(&server.connect_string()).await.unwrap();
    let names = create_family(&client).await;
    let mut watcher = client.watcher();
    let watching = client.watching(&watcher);

    let first = watching.children_page("/p", PageCursor::default(), 20).await.unwrap();
    assert_eq!((first.children.len(), first.stat.num_children), (20, 25));
    let unwatched = client.remove_watches("/p", WatcherKind::Children, true).await;
    assert_eq!(unwatched.unwrap_err().code(), ErrorCode::NoWatcher);
    let last = client.children_page("/p", first.next.unwrap(), 20).await.unwrap();
    assert_eq!((last.children.len(), last.next), (5, None));

    assert_eq!(watching.children_paged("/p", 4).await.unwrap().0, names);
    client.delete("/p/a", None).await.unwrap();
    while !matches!(
        watcher.next().await.unwrap(),
        Event::Node { kind: EventKind::NodeChildrenChanged, .. }
    ) {}
    assert_eq!(client.children_paged("/none", 4).await.unwrap_err().code(), ErrorCode::NoNode);
    assert_eq!(client.children_paged("/p", 0).await.unwrap_err().code(), ErrorCode::BadArguments);
}

#[tokio::test]
async fn a_server_without_paging_is_asked_for_the_whole_list() {
    let options = ServerOptions::new().config("maxSessionTimeout", 120_000);
    let server = match options.start(ServerKind::Java) {
        Err(why @ Error::PeerMissing { .. }) => {
            return skip("a_server_without_paging_is_asked_for_the_whole_list", &why);
        }
        server => server.unwrap(),
    };
    let client = session_timeout().connect(&server.connect_string()).await.unwrap();
    let names = create_family(&client).await;
    assert_eq!(client.children_paged("/p", 4).await.unwrap().0, names);
    // The second time the connection stays, so a request behind it succeeds.
    let (again, behind) = tokio::join!(client.children_paged("/p", 4), client.sync("/"));
    assert_eq!((again.unwrap().0, behind), (names, Ok(())));
    let refused = client.children_page("/p", PageCursor::default(), 4).await.unwrap_err();
    assert_eq!(refused.code(), ErrorCode::Unimplemented);
}
