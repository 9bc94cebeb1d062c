use std::time::Duration;

use oxkeeper_client::{Op, Options};
use oxkeeper_recipes::{ClientSource, Error, Group, Instance, Registry, TreeCache};
use tokio::time::timeout;

use crate::{await_children, connect, expire, server, soon};

#[tokio::test]
async fn a_registration_and_a_watch_survive_deletion_and_session_expiry() {
    let server = server();
    let other = connect(&server).await;
    let source = ClientSource::reconnecting(Options::new(), &server.connect_string()).unwrap();
    let (registry, instance) =
        (Registry::new(&source, "/services"), Instance::new("web", "::1", 80));
    let registration = registry.register(&instance).await.unwrap();
    let mut watch = registry.watch("web").await.unwrap();
    assert_eq!(watch.next().await.unwrap().available, [instance]);
    other.delete(registration.path(), None).await.unwrap();
    await_children(&other, "/services/web", 1).await;
    expire(&server, &source.client()).await;
    await_children(&other, "/services/web", 1).await;
    other.create("/services/web/junk", "not JSON").await.unwrap();
    let disabled = r#"{"name":"web","id":"off","address":"h","port":1,"enabled":false,"new":1}"#;
    other.create("/services/web/off", disabled).await.unwrap();
    while soon(watch.next()).await.unwrap().invalid.is_empty() {}
    let found = registry.discover("web").await.unwrap();
    let endpoints: Vec<_> = found.available.iter().filter_map(Instance::endpoint).collect();
    assert_eq!((endpoints, found.invalid.len()), (vec!["[::1]:80".to_owned()], 1));
    drop(registration);
    await_children(&other, "/services/web", 2).await;
    assert!(matches!(registry.discover("../web").await, Err(Error::InvalidArgument(_))));
}

#[tokio::test]
async fn a_member_never_takes_or_deletes_the_node_of_another_session() {
    let server = server();
    let (first, second) = (connect(&server).await, connect(&server).await);
    let (group, rival) = (Group::new(&first, "/g"), Group::new(&second, "/g"));
    let member = group.join("a", "first").await.unwrap();
    assert!(timeout(Duration::from_millis(300), rival.join("a", "second")).await.is_err());
    assert_eq!(rival.members().await.unwrap()["a"], b"first");
    let (successor, ()) = tokio::join!(rival.join("a", "second"), expire(&server, &first));
    assert!(soon(member.failed()).await.is_session_expired());
    member.remove().await.unwrap();
    assert_eq!(rival.members().await.unwrap()["a"], b"second");
    successor.unwrap().remove().await.unwrap();
    assert!(rival.members().await.unwrap().is_empty());
}

#[tokio::test]
async fn a_cache_shows_transactions_whole_and_follows_a_recreated_root() {
    let server = server();
    let (reader, writer) = (connect(&server).await, connect(&server).await);
    let mut cache = TreeCache::start(&reader, "/c").await.unwrap();
    assert!(cache.next().await.unwrap().is_empty());
    let mut paths = vec!["/c".to_owned(), "/c/d".to_owned()];
    paths.extend((0..150).map(|number| format!("/c/d/{number}")));
    let creates: Vec<_> = paths.iter().map(|path| Op::Create { path, node: "0".into() }).collect();
    for _ in 0..2 {
        writer.multi(&creates).await.unwrap();
        assert_eq!(soon(cache.next()).await.unwrap().len(), paths.len());
        for data in [b"1", b"2"] {
            let set = |path| Op::Set { path, data, version: None };
            writer.multi(&paths.iter().map(|path| set(path)).collect::<Vec<_>>()).await.unwrap();
            let tree = soon(cache.next()).await.unwrap();
            assert!(tree.values().all(|node| node.data.bytes() == Some(data)));
        }
        let deletes = paths.iter().rev().map(|path| Op::Delete { path, version: None });
        writer.multi(&deletes.collect::<Vec<_>>()).await.unwrap();
        assert!(soon(cache.next()).await.unwrap().is_empty());
    }
}
