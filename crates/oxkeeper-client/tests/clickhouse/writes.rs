//! The writes and checks on one server.

use oxkeeper_client::ErrorCode::*;
use oxkeeper_client::clickhouse::{ANY_STAT, Change, REMOVED_NODES_MAX};
use oxkeeper_client::{CreateMode, EventKind, Op, OpResult, Options, Stat, perms};

use super::{
    SETTING, await_metric, code, create_all, family, next_node_event, node_with, options, run,
    start, stdout,
};

#[tokio::test]
async fn each_operation_follows_keepers_rules() {
    let (server, client) = start(options()).await;
    let keeper = client.clickhouse();
    for data in ["first", "second"] {
        assert_eq!(keeper.create_if_not_exists("/a", data).await.unwrap(), "/a");
    }
    assert_eq!(client.get("/a").await.unwrap().0.bytes(), Some(&b"first"[..]));
    assert_eq!(code(keeper.create_if_not_exists("/no/a", "").await), NoNode);
    let child = keeper.create_if_not_exists("/a/", CreateMode::EphemeralSequential).await.unwrap();
    assert_eq!(child, "/a/0000000000");

    keeper.check_not_exists("/no/a", None).await.unwrap();
    keeper.check_not_exists("/a", Some(1)).await.unwrap();
    assert_eq!(code(keeper.check_not_exists("/a", Some(0)).await), NodeExists);
    let stat = client.exists(&child).await.unwrap().unwrap();
    keeper.check_stat(&child, stat).await.unwrap();
    keeper.multi(&[Change::CheckStat { path: &child, stat }]).await.unwrap();
    assert_eq!(
        code(keeper.check_stat("/a", Stat { num_children: 0, ..ANY_STAT }).await),
        BadVersion
    );
    assert_eq!(code(keeper.check_stat("/no", ANY_STAT).await), NoNode);

    for (path, version) in [("/no/a", None), ("/a", None), (&child[..], Some(7))] {
        keeper.try_remove(path, version).await.unwrap();
    }
    assert_eq!(code(keeper.remove_recursive("/a", 1).await), NotEmpty);
    assert_eq!(client.all_children_number("/a").await.unwrap(), 1);
    keeper.try_remove(&child, Some(0)).await.unwrap();
    keeper.remove_recursive("/a", 1).await.unwrap();
    keeper.remove_recursive("/a/b", 1).await.unwrap();
    for own in ["/", "/zookeeper", "/zookeeper/quota"] {
        assert_eq!(code(keeper.remove_recursive(own, 100).await), BadArguments);
    }
    assert_eq!(client.children("/").await.unwrap(), ["zookeeper"]);
    for (name, count) in [
        ("create_if_not_exists", 4),
        ("check_not_exists", 3),
        ("check_stat", 4),
        ("try_remove", 4),
        ("remove_recursive", 6),
    ] {
        await_metric(server.client_addr(), &format!("clickhouse_{name}"), count);
    }
}

#[tokio::test]
async fn a_multi_sees_its_own_parts_and_fails_as_a_whole() {
    let (server, client) = start(options()).await;
    create_all(&client, &["/r", "/r/a", "/r/a/b", "/r/a/b/c", "/r/a-x", "/r/a0"]).await;
    let chrooted = format!("{}/r", server.connect_string());
    let chrooted = Options::new().connect(&chrooted).await.unwrap();
    let create = |path| Change::CreateIfNotExists { path, node: "new".into() };
    let mut changes = vec![
        create("/a/b"),
        create("/a/b/d"),
        Op::Delete { path: "/a/b/c", version: None }.into(),
        Change::RemoveRecursive { path: "/a", limit: 3 },
        Change::RemoveRecursive { path: "/a", limit: 3 },
        Change::CheckNotExists { path: "/a/b/d", version: None },
        create("/a"),
        Change::TryRemove { path: "/a/b", version: None },
        Change::CheckNotExists { path: "/a0", version: None },
    ];
    let error = chrooted.clickhouse().multi(&changes).await.unwrap_err();
    assert_eq!((error.code(), error.path()), (NodeExists, Some("/a0")));
    assert_eq!(client.all_children_number("/r").await.unwrap(), 5);

    changes.pop();
    use OpResult::{Checked, Created, Deleted};
    let [b, d, a] = ["/a/b", "/a/b/d", "/a"].map(|path| Created(path.into()));
    let results = chrooted.clickhouse().multi(&changes).await.unwrap();
    assert_eq!(results, [b, d, Deleted, Deleted, Deleted, Checked, a, Deleted]);
    let left = chrooted.clickhouse().descendants("/", 100).await.unwrap();
    assert_eq!(left, ["/a-x", "/a0", "/a"]);
}

#[tokio::test]
async fn a_removal_needs_permission_on_every_node_and_fires_every_watch() {
    let (_server, client) = start(options()).await;
    create_all(&client, &["/a", "/a/b"]).await;
    client.create("/a/b/kept", node_with(perms::ADMIN)).await.unwrap();
    let keeper = client.clickhouse();
    assert_eq!(code(keeper.remove_recursive("/a", 10).await), NoAuth);
    assert_eq!(code(keeper.check_not_exists("/a/b/kept", Some(5)).await), NoAuth);
    client.create("/closed", node_with(perms::READ)).await.unwrap();
    assert_eq!(code(keeper.create_if_not_exists("/closed/a", "").await), NoAuth);
    assert_eq!(code(keeper.try_remove("/closed/a", None).await), NoAuth);
    client.delete("/a/b/kept", None).await.unwrap();

    let mut watcher = client.watcher();
    for path in ["/a", "/a/b"] {
        client.watching(&watcher).get(path).await.unwrap();
    }
    keeper.remove_recursive("/a", 10).await.unwrap();
    for path in ["/a/b", "/a"] {
        let deleted = (EventKind::NodeDeleted, path.into());
        assert_eq!(next_node_event(&mut watcher).await, deleted);
    }
}

#[tokio::test]
async fn a_removal_is_bounded_and_deleteall_goes_beyond() {
    let (server, client) = start(options()).await;
    let (keeper, addr) = (client.clickhouse(), server.client_addr());
    create_all(&client, &family("/many", REMOVED_NODES_MAX as usize, 4)).await;
    create_all(&client, &family("/long", 1100, 1000)).await;
    for top in ["/many", "/long"] {
        assert_eq!(code(keeper.remove_recursive(top, u32::MAX).await), NotEmpty);
    }
    client.delete("/many/0000", None).await.unwrap();
    client.create("/other", "").await.unwrap();
    // The bound is for the whole request.
    let remove = |path| Change::RemoveRecursive { path, limit: u32::MAX };
    assert_eq!(code(keeper.multi(&[remove("/many"), remove("/other")]).await), NotEmpty);

    keeper.multi(&[remove("/other")]).await.unwrap();
    let before = testkit::probe::zxid(addr).unwrap();
    stdout(addr, "cli -server SERVER deleteall /many");
    // The shell's session begins and ends.
    assert!(testkit::probe::zxid(addr).unwrap().0 <= before.0 + 3);
    stdout(addr, "cli -server SERVER deleteall /long");
    assert_eq!(client.children("/").await.unwrap(), ["zookeeper"]);
    let missing = run(addr, "cli -server SERVER deleteall /long");
    assert!(String::from_utf8_lossy(&missing.stderr).contains("Node does not exist: /long"));
}

#[tokio::test]
async fn the_virtual_nodes_are_read_only_and_a_real_keeper_node_stays() {
    let data = tempfile::tempdir().unwrap();
    let on = options().data_dir(data.path());
    let (server, client) = start(on.clone()).await;
    assert_eq!(client.children("/keeper").await.unwrap(), ["api_version", "feature_flags"]);
    for path in ["/keeper", "/keeper/api_version", "/keeper/other"] {
        assert_eq!(code(client.create(path, "").await), BadArguments);
        assert_eq!(code(client.set(path, b"", None).await), BadArguments);
        assert_eq!(code(client.clickhouse().remove_recursive(path, 9).await), BadArguments);
    }
    client.create("/keepers", "").await.unwrap();
    drop(server);

    let (server, client) = start(on.clone().property(SETTING, false)).await;
    assert_eq!(client.clickhouse().features().await.unwrap(), Default::default());
    assert_eq!(client.exists("/keeper").await.unwrap(), None);
    create_all(&client, &["/keeper", "/keeper/api_version", "/keeper/mine"]).await;
    assert_eq!(code(client.clickhouse().try_remove("/keepers", None).await), Unimplemented);
    drop(server);

    let (_server, client) = start(on).await;
    client.set("/keeper/mine", b"", None).await.unwrap();
    assert_eq!(client.get("/keeper").await.unwrap().0.bytes(), Some(&b"/keeper"[..]));
    assert_eq!(client.get("/keeper/api_version").await.unwrap().0.bytes(), Some(&b"2"[..]));
    client.clickhouse().remove_recursive("/keeper", 3).await.unwrap();
    assert_eq!(client.children("/").await.unwrap(), ["zookeeper", "keepers"]);
}
