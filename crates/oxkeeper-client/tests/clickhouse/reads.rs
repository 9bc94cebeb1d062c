//! The lists and the multi read.

use std::collections::BTreeSet;

use oxkeeper_client::clickhouse::{ListFilter, ListOptions, Listing, Read, ReadResult};
use oxkeeper_client::{CreateMode, ErrorCode, EventKind, ReadOp, perms};

use super::{await_metric, code, create_all, family, next_node_event, node_with, options, start};

fn names(listing: Listing) -> Vec<String> {
    listing.nodes.into_iter().map(|node| node.name).collect()
}

#[tokio::test]
async fn lists_filter_descend_and_respect_acls() {
    let (server, client) = start(options()).await;
    create_all(&client, &["/a", "/a/p", "/a/p/q"]).await;
    client.create("/a/e", CreateMode::Ephemeral).await.unwrap();
    client.create("/a/c", CreateMode::Container).await.unwrap();
    let (keeper, all) = (client.clickhouse(), ListOptions::default());
    let (persistent, ephemeral) =
        (all.filter(ListFilter::Persistent), all.filter(ListFilter::Ephemeral));
    assert_eq!(names(keeper.list("/a", all).await.unwrap()), ["p", "e", "c"]);
    assert_eq!(names(keeper.list("/a", persistent).await.unwrap()), ["p", "c"]);
    assert_eq!(names(keeper.list("/a", ephemeral).await.unwrap()), ["e"]);
    let full = keeper.list("/a", all.with_stat().with_data()).await.unwrap();
    let (data, stat) = client.get("/a/p").await.unwrap();
    assert_eq!((&full.nodes[0].data, full.nodes[0].stat), (&Some(data), Some(stat)));
    assert_eq!(full.stat.num_children, 3);
    for (limit, is_truncated) in [(2, true), (3, false)] {
        let listing = keeper.list("/a", persistent.recursive().limit(limit)).await.unwrap();
        assert_eq!(listing.is_truncated, is_truncated);
        assert_eq!(names(listing), ["p", "c", "p/q"][..limit as usize]);
    }

    client.create("/a/secret", node_with(perms::CREATE)).await.unwrap();
    client.create("/a/secret/below", "").await.unwrap();
    assert_eq!(keeper.list("/a", all).await.unwrap().nodes.len(), 4);
    for options in [persistent, all.with_stat(), all.with_data().limit(9)] {
        assert_eq!(code(keeper.list("/a", options).await), ErrorCode::NoAuth);
    }
    assert_eq!(keeper.descendants("/a", 9).await.unwrap(), ["/a/p", "/a/e", "/a/c", "/a/p/q"]);
    assert_eq!(keeper.descendants("/a", 1).await.unwrap(), ["/a/p"]);
    for (name, count) in [
        ("filtered_list", 5),
        ("list_with_data", 2),
        ("list_recursive", 2),
        ("list_with_options", 3),
    ] {
        await_metric(server.client_addr(), &format!("clickhouse_{name}"), count);
    }
}

#[tokio::test]
async fn a_list_sets_a_watch_and_can_be_shuffled() {
    let (_server, client) = start(options()).await;
    create_all(&client, &family("/a", 100, 2)).await;
    let mut watcher = client.watcher();
    let (watching, one) = (client.watching(&watcher).clickhouse(), ListOptions::default().limit(1));
    assert_eq!(code(watching.list("/a", one.recursive()).await), ErrorCode::BadArguments);
    let mut picked = BTreeSet::new();
    for _ in 0..20 {
        picked.extend(names(watching.list("/a", one.shuffled()).await.unwrap()));
    }
    assert!(picked.len() > 1, "{picked:?}");
    client.delete("/a/07", None).await.unwrap();
    let changed = (EventKind::NodeChildrenChanged, "/a".into());
    assert_eq!(next_node_event(&mut watcher).await, changed);
}

#[tokio::test]
async fn the_parts_of_a_multi_read_fail_alone() {
    let (_server, client) = start(options()).await;
    create_all(&client, &["/a"]).await;
    client.create("/a/large", &[7; 100_000]).await.unwrap();
    let list = |path| Read::List(path, ListOptions::default().with_data());
    let reads = [
        Read::Exists("/no"),
        list("/a"),
        list("/no"),
        Read::Get("/keeper/api_version"),
        Read::Exists("/a"),
    ];
    let results = client.clickhouse().multi_read(&reads).await.unwrap();
    let [
        Err(_),
        Ok(ReadResult::List(list)),
        Err(missing),
        Ok(ReadResult::Data(..)),
        Ok(ReadResult::Stat(_)),
    ] = &results[..]
    else {
        panic!("{results:?}")
    };
    assert_eq!(list.nodes[0].data.as_ref().unwrap().bytes(), Some(&[7; 100_000][..]));
    assert_eq!((missing.code(), missing.path()), (ErrorCode::NoNode, Some("/no")));

    // This changes the form of an error.
    client.clickhouse().features().await.unwrap();
    let results = client.multi_read(&[ReadOp::Get("/no"), ReadOp::Get("/a")]).await.unwrap();
    assert!(matches!(&results[..], [Err(error), Ok(_)] if error.code() == ErrorCode::NoNode));
}

#[tokio::test]
async fn a_small_multi_read_cannot_ask_for_unbounded_work() {
    let (_server, client) = start(options()).await;
    create_all(&client, &family("/a", 1000, 3)).await;
    let reads = [Read::List("/a", ListOptions::default().filter(ListFilter::Ephemeral)); 2000];
    assert_eq!(code(client.clickhouse().multi_read(&reads).await), ErrorCode::MarshallingError);
    client.clickhouse().multi_read(&reads[..500]).await.unwrap();
}
