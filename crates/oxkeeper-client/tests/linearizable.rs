//! `Client::linearizable` against servers that have no setting for it.

use std::time::Duration;

use oxkeeper_client::{Client, ErrorCode, Options, State};
use testkit::ensemble::{Ensemble, EnsembleOptions, Flow, HEARTBEAT_TIMEOUT, MyId};
use testkit::java::{ServerKind, java_class_path, skip};

fn options(kind: ServerKind) -> EnsembleOptions {
    EnsembleOptions::voters([kind; 3])
        .config("maxSessionTimeout", 120_000)
        .property("zookeeper.oxkeeper.linearizableReads", false)
}

async fn connect(ensemble: &Ensemble, id: MyId) -> Client {
    let options = Options::new().session_timeout(Duration::from_secs(120));
    options.connect(&ensemble.addr(id).to_string()).await.unwrap()
}

/// Returns how many transactions a linearizable read has taken.
async fn read_at_a_lagging_follower(kind: ServerKind) -> i64 {
    let options = options(kind).with_links().config("syncLimit", 240);
    let ensemble = options.property(HEARTBEAT_TIMEOUT, 0).start().unwrap();
    let leader = ensemble.wait_for_leader().unwrap();
    let follower = leader % 3 + 1;
    let (writer, reader) = (connect(&ensemble, leader).await, connect(&ensemble, follower).await);
    reader.create("/a", "old").await.unwrap();
    ensemble.links().set(leader, follower, Flow::Silent);
    let written = writer.set("/a", b"new", None).await.unwrap();
    assert_eq!(reader.get("/a").await.unwrap().0.bytes(), Some(&b"old"[..]));

    let mut read = reader.linearizable().get("/a");
    let own_write = reader.set("/a", b"own", None);
    assert!(tokio::time::timeout(Duration::from_millis(300), &mut read).await.is_err());
    ensemble.links().heal();
    assert_eq!(read.await.unwrap().0.bytes(), Some(&b"new"[..]));
    let own = own_write.await.unwrap();
    assert_eq!(reader.linearizable().exists("/none").await.unwrap(), None);
    own.mzxid.0 - written.mzxid.0 - 1
}

#[tokio::test]
async fn oxkeeper_catches_up_without_a_transaction() {
    assert_eq!(read_at_a_lagging_follower(ServerKind::Ox).await, 0);
}

#[tokio::test]
async fn java_catches_up_with_an_empty_transaction() {
    if let Err(why) = java_class_path() {
        return skip("java_catches_up_with_an_empty_transaction", &why);
    }
    assert_eq!(read_at_a_lagging_follower(ServerKind::Java).await, 1);
}

#[tokio::test]
async fn a_read_only_server_refuses() {
    let options = options(ServerKind::Ox).property("readonlymode.enabled", true);
    let mut ensemble = options.start().unwrap();
    ensemble.kill(2);
    ensemble.kill(3);
    ensemble
        .wait_until("server 1 is read-only", |it| it.output(1).contains("Read-only server started"))
        .unwrap();
    let client =
        Options::new().read_only(true).connect(&ensemble.addr(1).to_string()).await.unwrap();
    assert_eq!(client.state(), State::ConnectedReadOnly);
    let refused = client.linearizable().exists("/none").await.unwrap_err();
    assert_eq!(refused.code(), ErrorCode::NotReadOnly);
    assert_eq!(client.exists("/none").await.unwrap(), None);
}
