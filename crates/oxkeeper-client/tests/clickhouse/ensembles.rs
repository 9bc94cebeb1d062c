//! The writes among Java servers and servers without the setting.

use std::net::SocketAddr;

use oxkeeper_client::clickhouse::Change;
use oxkeeper_client::{Client, CreateMode, ErrorCode, Op};
use testkit::ensemble::{Ensemble, EnsembleOptions};
use testkit::java::ServerKind::{self, Java, Ox};
use testkit::java::{java_class_path, skip};
use testkit::probe;
use testkit::process::free_port;

use super::{SETTING, code, connect, create_all, eventually, family, options, start, stdout};

fn has_java(test: &str) -> bool {
    java_class_path().map_err(|why| skip(test, &why)).is_ok()
}

/// Server 2 leads, and server 1 is the observer master of the last server.
fn with_observer(voters: [ServerKind; 2]) -> Ensemble {
    let options = EnsembleOptions::voters(voters)
        .observers([Ox])
        .config("observerMasterPort", free_port().unwrap())
        .config("maxSessionTimeout", 120_000)
        .config("localSessionsEnabled", true)
        .config("localSessionsUpgradingEnabled", true)
        .property(SETTING, true);
    let mut ensemble = options.start().unwrap();
    ensemble.wait_until_all_serve().unwrap();
    assert_eq!(ensemble.leader(), Some(2));
    ensemble
}

/// Every kind of transaction that the dialect makes, and the largest. It leaves `/left/e`.
async fn write_everything(client: &Client) {
    let keeper = client.clickhouse();
    // With 12 bytes for each delete, this is 0.1% below jute.maxbuffer.
    create_all(client, &family("/large", 1028, 1000)).await;
    keeper.remove_recursive("/large", u32::MAX).await.unwrap();
    for _ in 0..2 {
        assert_eq!(keeper.create_if_not_exists("/left", "").await.unwrap(), "/left");
    }
    keeper.create_if_not_exists("/left/e", CreateMode::Ephemeral).await.unwrap();
    keeper.try_remove("/left", None).await.unwrap();
    let remove = |path| Change::RemoveRecursive { path, limit: 9 };
    let absent = |path| Change::CheckNotExists { path, version: None };
    assert_eq!(code(keeper.multi(&[remove("/left"), absent("/")]).await), ErrorCode::NodeExists);
    let create = |path| Change::CreateIfNotExists { path, node: "".into() };
    let changes = [create("/a"), create("/a/b"), remove("/a"), absent("/a"), create("/left")];
    assert_eq!(keeper.multi(&changes).await.unwrap().len(), changes.len());
}

async fn assert_left(server: SocketAddr) {
    let client = connect(server).await;
    client.sync("/").await.unwrap();
    assert_eq!(client.children_paged("/", 100).await.unwrap().0, ["left", "zookeeper"]);
    assert_eq!(client.children("/left").await.unwrap(), ["e"]);
    assert_eq!(probe::digest_mismatches(server).unwrap(), 0);
}

#[tokio::test]
async fn java_follows_the_writes_and_forwards_them_for_an_observer() {
    if !has_java("java_follows_the_writes_and_forwards_them_for_an_observer") {
        return;
    }
    let ensemble = with_observer([Java, Ox]);
    let client = connect(ensemble.addr(3)).await;
    write_everything(&client).await;
    // Java forwards any multi, but could not answer this one.
    let on_java = connect(ensemble.addr(1)).await;
    let remove = [Change::RemoveRecursive { path: "/left", limit: 9 }];
    assert_eq!(code(on_java.clickhouse().multi(&remove).await), ErrorCode::MarshallingError);
    for server in ensemble.addrs() {
        assert_left(server).await;
    }
}

#[tokio::test]
async fn java_replays_the_log() {
    if !has_java("java_replays_the_log") {
        return;
    }
    let data = tempfile::tempdir().unwrap();
    let options = options().data_dir(data.path());
    let (mut server, client) = start(options.clone()).await;
    write_everything(&client).await;
    server.kill();
    assert_left(options.start(Java).unwrap().client_addr()).await;
}

/// Each write fails with UNIMPLEMENTED, in its place among the session's requests.
async fn assert_refused(server: SocketAddr) {
    let client = connect(server).await;
    let keeper = client.clickhouse();
    let created = client.create("/a", "");
    let refused = [keeper.remove_recursive("/a", 1), keeper.try_remove("/a", None)];
    let create = keeper.create_if_not_exists("/b", "");
    let delete = Op::Delete { path: "/a", version: None }.into();
    let multi = keeper.multi(&[delete, Change::CheckNotExists { path: "/b", version: None }]);
    let listed = keeper.descendants("/a", 1);
    created.await.unwrap();
    for result in refused {
        assert_eq!(code(result.await), ErrorCode::Unimplemented);
    }
    assert_eq!([code(create.await), code(multi.await)], [ErrorCode::Unimplemented; 2]);
    listed.await.unwrap();
    stdout(server, "cli -server SERVER deleteall /a");
    client.sync("/").await.unwrap();
    assert_eq!(client.children("/").await.unwrap(), ["zookeeper"]);
}

#[tokio::test]
async fn a_java_leader_refuses_the_writes() {
    if !has_java("a_java_leader_refuses_the_writes") {
        return;
    }
    let mut ensemble = with_observer([Ox, Java]);
    for id in [1, 3] {
        assert_refused(ensemble.addr(id)).await;
        eventually(|| {
            ensemble.output(id).contains("the leader does not have ClickHouse's requests")
        });
    }
    ensemble.wait_until_equal().unwrap();
}

#[tokio::test]
async fn a_leader_without_the_setting_takes_over_while_a_write_is_forwarded() {
    let mut ensemble = EnsembleOptions::voters([Ox; 3])
        .config("maxSessionTimeout", 120_000)
        .config_of(1, "oxkeeper.clickhouse", true)
        .config_of(2, "oxkeeper.clickhouse", false)
        .config_of(3, "oxkeeper.clickhouse", true)
        .create()
        .unwrap();
    for id in [1, 3, 2] {
        ensemble.start(id).unwrap();
        if id == 3 {
            assert_eq!(ensemble.wait_for_leader().unwrap(), 3);
        }
    }
    ensemble.wait_until_all_serve().unwrap();
    let client = connect(ensemble.addr(1)).await;
    let keeper = client.clickhouse();
    create_all(&client, &["/old", "/old/a"]).await;
    keeper.try_remove("/none", None).await.unwrap();
    ensemble.wait_until_equal().unwrap();

    // With equal histories the higher id wins, so server 2 succeeds the paused leader.
    ensemble.pause(3).unwrap();
    let forwarded = keeper.remove_recursive("/old", 2);
    // On a stalled machine the request may reach only the next leader.
    assert!(matches!(code(forwarded.await), ErrorCode::ConnectionLoss | ErrorCode::Unimplemented));
    ensemble.kill(3);
    ensemble.wait_until_all_serve().unwrap();
    assert_eq!(ensemble.leader(), Some(2));
    let client = connect(ensemble.addr(1)).await;
    assert_eq!(client.children("/old").await.unwrap(), ["a"]);
    stdout(ensemble.addr(1), "cli -server SERVER deleteall /old");
    assert_refused(ensemble.addr(1)).await;
}
