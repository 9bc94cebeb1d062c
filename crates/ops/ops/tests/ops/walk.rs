//! The walk and the deletion against a real server, on trees that exceed their windows.

use client::{Client, CreateMode, NewNode, Op};
use ops::subtree::path::walk_order;
use ops::subtree::{Deletion, Walk};
use testkit::java::{ServerKind, ServerOptions};

/// Wide and narrow parents at several depths, and a chain. Parents come first.
fn paths() -> Vec<String> {
    let mut paths = vec!["/t".to_owned()];
    for first in 0..90 {
        paths.push(format!("/t/{first}"));
        for second in 0..[0, 1, 9000, 3, 40][if first < 5 { first } else { first % 2 * 4 }] {
            paths.push(format!("/t/{first}/{second}"));
            paths.extend((second % 7 == 0).then(|| format!("/t/{first}/{second}/leaf")));
        }
    }
    paths.extend((1..50).map(|depth| format!("/t{}", "/chain".repeat(depth))));
    paths
}

#[tokio::test]
async fn every_node_is_visited_in_order_and_deleted_beside_foreign_writes() {
    let server = ServerOptions::new().start(ServerKind::Ox).unwrap();
    let client = Client::connect(&server.connect_string()).await.unwrap();
    let mut paths = paths();
    for some in paths.chunks(1000) {
        let node = |path| NewNode::from(CreateMode::Persistent).data(String::as_bytes(path));
        let ops = Vec::from_iter(some.iter().map(|path| Op::Create { path, node: node(path) }));
        client.multi(&ops).await.unwrap();
    }
    paths.sort_by(|left, right| walk_order(left, right));
    let mut walk = Walk::contents(&client, "/t");
    for path in &paths {
        let node = walk.next().await.unwrap().unwrap();
        assert_eq!(node.content.unwrap().data.bytes(), Some(path.as_bytes()));
    }
    assert!(walk.next().await.unwrap().is_none());

    let doomed = Walk::names(&client, "/t").paths_to_delete().await.unwrap();
    client.delete("/t/2/8999", None).await.unwrap();
    client.create("/t/3/1/new", "").await.unwrap();
    let mut deletion = Deletion::new(&client);
    assert_eq!(deletion.delete(&doomed).await.unwrap_err().path(), Some("/t/3/1"));
    assert_eq!((deletion.deleted, deletion.spared), (paths.len() - 3, 3));
    let left = Walk::names(&client, "/t").paths_to_delete().await.unwrap();
    assert_eq!(left, ["/t/3/1/new", "/t/3/1", "/t/3", "/t"]);
}
