use std::collections::BTreeSet;
use std::num::NonZeroU32;
use std::time::Duration;

use oxkeeper_client::{AclList, Client, NewNode, Op};
use oxkeeper_recipes::{Barrier, Change, Counter, Error, IdGenerator, Queue, Tree, TreeCache};
use proto::{Acl, Id, perms};
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::proxy::{Fault, MULTI, Proxy};
use crate::{await_children, connect, server, soon};

#[tokio::test]
async fn a_connection_loss_neither_repeats_nor_drops_an_operation() {
    let server = server();
    let proxy = Proxy::start(server.client_addr()).await;
    let client = Client::connect(&proxy.address).await.unwrap();
    let (queue, counter) = (Queue::new(&client, "/q/jobs"), Counter::new(&client, "/n/sum"));
    queue.push(b"0").await.unwrap();
    for (fault, item, sum) in
        [(Fault::LoseReply(MULTI), b"1", 5), (Fault::LoseRequest(MULTI), b"2", 10)]
    {
        proxy.inject(fault);
        queue.push(item).await.unwrap();
        assert!(proxy.has_fired());
        proxy.inject(fault);
        assert_eq!(soon(queue.pop()).await.unwrap(), [item[0] - 1]);
        proxy.inject(fault);
        assert_eq!(counter.add(5).await.unwrap(), sum);
    }
    assert_eq!(queue.try_pop().await.unwrap(), Some(b"2".to_vec()));
    assert_eq!((queue.try_pop().await.unwrap(), counter.get().await.unwrap()), (None, 10));
    await_children(&client, "/q/jobs", 0).await;
    await_children(&client, "/n/sum", 0).await;
}

#[tokio::test]
async fn concurrent_ids_are_unique_and_each_item_has_one_consumer() {
    let server = server();
    let client = connect(&server).await;
    let mut tasks = JoinSet::new();
    for _ in 0..12 {
        let client = connect(&server).await;
        tasks.spawn(async move {
            let item = Queue::new(&client, "/q").pop().await.unwrap();
            (IdGenerator::new(&client, "/ids/a").next().await.unwrap(), i64::from(item[0]))
        });
    }
    for item in 1..=12 {
        Queue::new(&client, "/q").push(&[item]).await.unwrap();
    }
    let (ids, items): (BTreeSet<_>, BTreeSet<_>) = soon(tasks.join_all()).await.into_iter().unzip();
    assert_eq!((ids, items), ((1..=12).collect(), (1..=12).collect()));
    let reserved = IdGenerator::new(&client, "/ids/a").reserve(NonZeroU32::new(3).unwrap()).await;
    assert_eq!(reserved, Ok(13..=15));
}

#[tokio::test]
async fn a_counter_keeps_foreign_data_and_does_not_wrap() {
    let server = server();
    let client = connect(&server).await;
    client.create("/text", "hello").await.unwrap();
    client.create("/full", &i64::MAX.to_be_bytes()).await.unwrap();
    for path in ["/text", "/full"] {
        let added = Counter::new(&client, path).add(1).await;
        assert!(matches!(added, Err(Error::InvalidData { .. })), "{added:?}");
        assert_eq!(client.get(path).await.unwrap().1.version, 0);
    }
}

#[tokio::test]
async fn a_barrier_blocks_until_it_is_removed() {
    let server = server();
    let barrier = Barrier::new(&connect(&server).await, "/deploy/gate");
    soon(barrier.wait()).await.unwrap();
    barrier.set().await.unwrap();
    let mut wait = Box::pin(barrier.wait());
    assert!(timeout(Duration::from_millis(200), &mut wait).await.is_err());
    barrier.remove().await.unwrap();
    soon(wait).await.unwrap();
}

#[tokio::test]
async fn a_cache_says_what_has_changed() {
    let server = server();
    let client = connect(&server).await;
    for path in ["/c", "/c/kept", "/c/replaced", "/c/written"] {
        client.create(path, "").await.unwrap();
    }
    let mut cache = TreeCache::start(&client, "/c").await.unwrap();
    let mut changes = async || {
        let text = |change| match change {
            Change::Created { path, .. } => format!("+{path}"),
            Change::Updated { path, old, node } => {
                format!("~{path} {} {}", old.data.len(), node.data.len())
            }
            Change::Deleted { path, .. } => format!("-{path}"),
        };
        Vec::from_iter(soon(cache.changes()).await.unwrap().into_iter().map(text))
    };
    assert_eq!(changes().await, ["+/c", "+/c/kept", "+/c/replaced", "+/c/written"]);
    let writes = [
        Op::Set { path: "/c/written", data: b"new", version: None },
        Op::Delete { path: "/c/replaced", version: None },
        Op::Create { path: "/c/replaced", node: "".into() },
    ];
    client.multi(&writes).await.unwrap();
    assert_eq!(changes().await, ["-/c/replaced", "+/c/replaced", "~/c/written 0 3"]);
    client.delete_recursive("/c/kept").await.unwrap();
    assert_eq!(changes().await, ["-/c/kept"]);
}

#[tokio::test]
async fn a_cache_of_readable_nodes_goes_on_beside_a_protected_one() {
    let server = server();
    let client = connect(&server).await;
    let closed = AclList::from(vec![Acl { perms: perms::ALL, id: Id::new("ip", "192.0.2.1") }]);
    client.create("/c", "").await.unwrap();
    client.create("/c/closed", NewNode::from("").acl(closed.clone())).await.unwrap();
    assert!(TreeCache::start(&client, "/c").await.is_err());
    let mut cache = TreeCache::of_readable(&client, "/c").await.unwrap();
    assert_eq!(soon(cache.changes()).await.unwrap().len(), 1);
    client.create("/c/open", "").await.unwrap();
    let changes = soon(cache.changes()).await.unwrap();
    assert!(matches!(&changes[..], [Change::Created { path, .. }] if path == "/c/open"));
    client.create("/c/open/below", "").await.unwrap();
    soon(cache.changes()).await.unwrap();
    // The event of the write is sent before the node is closed, and the read comes after that.
    let (written, closing) =
        (client.set("/c/open", b"new", None), client.set_acl("/c/open", &closed, None));
    tokio::try_join!(written, closing).unwrap();
    assert_eq!(soon(cache.changes()).await.unwrap().len(), 2);
    assert_eq!(cache.snapshot().len(), 1);
}

#[tokio::test]
async fn a_cache_shows_only_real_states_beside_a_busy_writer() {
    const WRITES: usize = 500;
    let server = server();
    let (reader, writer) = (connect(&server).await, connect(&server).await);
    writer.create("/c", "").await.unwrap();
    let mut cache = TreeCache::start(&reader, "/c").await.unwrap();
    // Each transaction moves the one token to a new node.
    writer.create("/c/0", "token").await.unwrap();
    for number in 0..WRITES {
        let (from, to) = (format!("/c/{number}"), format!("/c/{}", number + 1));
        let take = match number % 2 {
            0 => Op::Set { path: &from, data: b"", version: None },
            _ => Op::Delete { path: &from, version: None },
        };
        writer.multi(&[take, Op::Create { path: &to, node: "token".into() }]).await.unwrap();
        // The test is about order, so the reader gets a pause long before it would give up.
        if number % 20 == 19 {
            while !cache.snapshot().contains_key(&to) {
                let tree = soon(cache.next()).await.unwrap();
                assert!(tree.len() == 1 || tokens(&tree) == 1, "{tree:?}");
            }
        }
        let tree = cache.snapshot();
        assert!(tree.len() == 1 || tokens(&tree) == 1, "{tree:?}");
    }
    assert_eq!(cache.snapshot().len(), 2 + WRITES / 2);
}

fn tokens(tree: &Tree) -> usize {
    tree.values().filter(|node| !node.data.is_empty()).count()
}
