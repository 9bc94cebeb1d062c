use std::num::NonZeroUsize;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use std::time::{Duration, Instant};

use oxkeeper_client::{Client, CreateMode, ErrorCode, Op, Options};
use oxkeeper_recipes::{
    Compat, Election, Error, LockKind, Loss, Mutex, RwLock, Semaphore, contenders,
};
use testkit::ensemble::{EnsembleOptions, Flow};
use testkit::java::ServerKind;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use crate::proxy::{CREATE2, DELETE, Fault, Proxy};
use crate::{await_children, children, connect, expire, server, soon};

const NOW: Duration = Duration::ZERO;

#[tokio::test]
async fn waiters_are_served_in_order_and_watch_only_their_predecessor() {
    let server = server();
    let client = connect(&server).await;
    let first = Mutex::new(&client, "/a/b/lock").acquire().await.unwrap();
    let mut waiters = JoinSet::new();
    for number in 0..4 {
        let mutex = Mutex::new(&connect(&server).await, "/a/b/lock");
        waiters.spawn(async move { (number, mutex.acquire().await.unwrap()) });
        await_children(&client, "/a/b/lock", number + 2).await;
    }
    let watches = || server.four_letter_word("wchp").unwrap();
    testkit::poll::wait_until_async("all watch", async || watches().matches("0x").count() >= 4)
        .await;
    let watches = watches();
    assert_eq!((watches.matches("-lock-").count(), watches.matches("0x").count()), (4, 4));
    let mut token = first.token();
    drop(first);
    for expected in 0..4 {
        let (number, guard) = soon(waiters.join_next()).await.unwrap().unwrap();
        assert_eq!(number, expected);
        assert!(guard.token() > std::mem::replace(&mut token, guard.token()));
        guard.release().await.unwrap();
    }
    // The sequence restarts with a new parent, but the token does not.
    let _ = client.delete("/a/b/lock", None).await;
    assert!(Mutex::new(&client, "/a/b/lock").acquire().await.unwrap().token() > token);
}

#[tokio::test]
async fn cancelling_at_any_point_leaves_no_node() {
    let server = server();
    let client = connect(&server).await;
    let (mutex, one) = (Mutex::new(&client, "/m"), NonZeroUsize::MIN);
    let semaphore = Semaphore::new(&client, "/s", one);
    let held = (mutex.acquire().await.unwrap(), semaphore.acquire().await.unwrap());
    for ms in 0..12 {
        let limit = Duration::from_millis(ms);
        assert!(timeout(limit, mutex.acquire()).await.is_err());
        assert!(timeout(limit, semaphore.acquire()).await.is_err());
    }
    assert!(mutex.try_acquire(NOW).await.unwrap().is_none());
    assert!(semaphore.try_acquire(NOW).await.unwrap().is_none());
    drop(held);
    for path in ["/m", "/s/locks", "/s/leases"] {
        await_children(&client, path, 0).await;
    }
}

#[tokio::test]
async fn a_connection_loss_during_create_or_delete_leaves_no_orphan() {
    let server = server();
    let proxy = Proxy::start(server.client_addr()).await;
    let (client, observer) =
        (Client::connect(&proxy.address).await.unwrap(), connect(&server).await);
    observer.create("/lock", "").await.unwrap();
    for fault in [Fault::LoseReply, Fault::LoseRequest] {
        proxy.inject(fault(CREATE2));
        let guard = soon(Mutex::new(&client, "/lock").acquire()).await.unwrap();
        assert!(proxy.has_fired());
        assert_eq!(children(&observer, "/lock").await.len(), 1);
        assert_eq!(observer.exists(guard.path()).await.unwrap().unwrap().czxid.0, guard.token());
        proxy.inject(fault(DELETE));
        soon(guard.release()).await.unwrap();
        assert!(proxy.has_fired());
        assert_eq!(children(&observer, "/lock").await.len(), 0);
    }
}

#[tokio::test]
async fn a_holder_that_is_cut_off_knows_before_the_next_one_starts() {
    let server = server();
    let proxy = Proxy::start(server.client_addr()).await;
    let options = Options::new().session_timeout(Duration::from_secs(6));
    let client = options.connect(&proxy.address).await.unwrap();
    let guard = Mutex::new(&client, "/lock").acquire().await.unwrap();
    // The heartbeat moves the lease past its first end.
    let first = guard.lease();
    while guard.lease().in_doubt_at <= first.expires_at {
        guard.extended(guard.lease()).await.unwrap();
    }
    proxy.inject(Fault::Partition);
    let _next = soon(Mutex::new(&connect(&server).await, "/lock").acquire()).await.unwrap();
    assert!(Instant::now() >= guard.lease().expires_at);
    assert!(!guard.is_held());
    assert_eq!(guard.lost().await, Loss::InDoubt);
}

/// The follower keeps answering pings and reads until `syncLimit`, long after the session is gone.
#[tokio::test]
async fn a_holder_on_a_follower_without_its_leader_knows_in_time() {
    let options = EnsembleOptions::voters([ServerKind::Ox; 3]).config("syncLimit", 60);
    let mut ensemble = options.with_links().start().unwrap();
    ensemble.wait_until_all_serve().unwrap();
    let leader = ensemble.wait_for_leader().unwrap();
    let follower = ensemble.ids().into_iter().find(|id| *id != leader).unwrap();
    let options = Options::new().session_timeout(Duration::from_secs(5));
    let client = options.connect(&ensemble.addr(follower).to_string()).await.unwrap();
    let rival = Client::connect(&ensemble.addr(leader).to_string()).await.unwrap();
    let guard = Mutex::new(&client, "/lock").acquire().await.unwrap();
    let first = guard.lease();
    while guard.extended(guard.lease()).await.unwrap().expires_at == first.expires_at {}
    ensemble.links().set_around(follower, Flow::Silent);
    let _next = soon(Mutex::new(&rival, "/lock").acquire()).await.unwrap();
    assert!(Instant::now() >= guard.lease().expires_at);
    assert_eq!(guard.lost().await, Loss::InDoubt);
}

#[tokio::test]
async fn a_guarded_multi_needs_the_lock() {
    let server = server();
    let client = connect(&server).await;
    let create = |path| [Op::Create { path, node: "".into() }];
    let guard = Mutex::new(&client, "/lock").acquire().await.unwrap();
    assert_eq!(guard.multi(&create("/a")).await.unwrap().len(), 1);
    assert_eq!(guard.multi(&create("/x/y")).await.unwrap_err().code(), Some(ErrorCode::NoNode));
    connect(&server).await.delete(guard.path(), None).await.unwrap();
    assert_eq!(guard.multi(&create("/b")).await, Err(Error::Lost(Loss::NodeDeleted)));
    assert_eq!(client.exists("/b").await.unwrap(), None);

    let guard = Mutex::new(&client, "/lock").acquire().await.unwrap();
    expire(&server, &client).await;
    assert_eq!(soon(guard.lost()).await, Loss::SessionEnded);
    assert_eq!(guard.multi(&create("/b")).await, Err(Error::Lost(Loss::SessionEnded)));
}

#[tokio::test]
async fn readers_share_and_all_names_form_one_queue() {
    let server = server();
    let client = connect(&server).await;
    client.create("/rw", "").await.unwrap();
    client.create("/rw/notes", "").await.unwrap();
    client.create("/rw/item-", CreateMode::PersistentSequential).await.unwrap();
    let (curator, mutex) = (RwLock::new(&client, "/rw"), Mutex::new(&client, "/rw"));
    let kazoo = curator.clone().compat(Compat::Kazoo).identity("snake");
    let readers = (curator.read().await.unwrap(), kazoo.try_read(NOW).await.unwrap().unwrap());
    assert!(mutex.try_acquire(NOW).await.unwrap().is_none());
    let writer = tokio::spawn(async move { kazoo.write().await.unwrap() });
    await_children(&client, "/rw", 5).await;
    assert!(curator.try_read(NOW).await.unwrap().is_none());
    let status = contenders(&client, "/rw").await.unwrap();
    let roles: Vec<_> = status.iter().map(|it| (it.kind, it.is_holder)).collect();
    assert_eq!(
        roles,
        [(LockKind::Read, true), (LockKind::Read, true), (LockKind::Exclusive, false)]
    );
    assert_eq!((status[2].identity.as_str(), status[2].session), ("snake", client.session().id));
    drop(readers);
    let _writer = soon(writer).await.unwrap();
    assert!(curator.try_write(NOW).await.unwrap().is_none());
}

#[tokio::test]
async fn a_lock_is_never_held_beside_a_program_that_ignores_it() {
    let server = server();
    let client = connect(&server).await;
    client.create("/l", "").await.unwrap();
    let mutex = Mutex::new(&client, "/l");
    for (name, advice) in [
        ("1f__lock__", "--compat kazoo"),
        ("_c_1f-__READ__", "--shared"),
        ("_c_1f-latch-", "elect"),
    ] {
        let path = format!("/l/{name}");
        let guard = mutex.acquire().await.unwrap();
        let other = client.create(&path, CreateMode::EphemeralSequential).await.unwrap();
        soon(guard.lost()).await;
        assert!(guard.refusal().unwrap().to_string().contains("ignore this lock"));
        guard.release().await.unwrap();
        let refused = mutex.try_acquire(NOW).await.unwrap_err().to_string();
        assert!(refused.contains(&other) && refused.contains(advice), "{refused}");
        await_children(&client, "/l", 1).await;
        client.delete(&other, None).await.unwrap();
    }
    client.create("/l/1f__rlock__", CreateMode::EphemeralSequential).await.unwrap();
    assert!(mutex.compat(Compat::Kazoo).try_acquire(NOW).await.unwrap().is_none());
}

/// Servers give negative and repeated numbers once a parent has had 2^31 children.
#[tokio::test]
async fn after_a_sequence_overflow_the_oldest_node_holds_the_lock() {
    let server = server();
    let client = connect(&server).await;
    client.create("/lock", "").await.unwrap();
    let names = ["z-lock-2147483647", "m-lock--2147483648", "a-lock-2147483647"];
    for name in names {
        client.create(&format!("/lock/{name}"), CreateMode::Ephemeral).await.unwrap();
    }
    let status = contenders(&client, "/lock").await.unwrap();
    assert_eq!(status.iter().map(|it| &it.path[6..]).collect::<Vec<_>>(), names);
    assert!(Mutex::new(&client, "/lock").try_acquire(NOW).await.unwrap().is_none());
}

#[tokio::test]
async fn a_semaphore_admits_as_many_as_it_has_permits() {
    let server = server();
    let client = connect(&server).await;
    let semaphore = Semaphore::new(&client, "/s", NonZeroUsize::new(2).unwrap());
    let both = tokio::join!(semaphore.acquire(), semaphore.acquire());
    let (inside, mut tasks) = (Arc::new(AtomicUsize::new(0)), JoinSet::new());
    for _ in 0..8 {
        let (semaphore, inside) = (semaphore.clone(), inside.clone());
        tasks.spawn(async move {
            let _permit = semaphore.acquire().await.unwrap();
            assert!(inside.fetch_add(1, SeqCst) < 2);
            sleep(Duration::from_millis(30)).await;
            inside.fetch_sub(1, SeqCst);
        });
    }
    await_children(&client, "/s/leases", 3).await;
    await_children(&client, "/s/locks", 8).await;
    let status = contenders(&client, "/s").await.unwrap();
    assert_eq!((status.iter().filter(|it| it.is_holder).count(), status.len()), (2, 10));
    drop(both);
    soon(tasks.join_all()).await;
}

#[tokio::test]
async fn an_observer_sees_each_leader_below_a_missing_chroot() {
    let server = server();
    let client = Client::connect(&format!("{}/app", server.connect_string())).await.unwrap();
    let election = Election::new(&client, "/jobs/leader");
    let mut observer = election.observe();
    let mut next = async || soon(observer.next()).await.unwrap().map(|leader| leader.identity);
    assert_eq!(next().await, None);
    let first = election.campaign("a").await.unwrap();
    assert_eq!(next().await.as_deref(), Some("a"));
    let rival = election.clone();
    let second = tokio::spawn(async move { rival.campaign("b").await.unwrap() });
    await_children(&connect(&server).await, "/app/jobs/leader", 2).await;
    drop(first);
    assert_eq!(next().await.as_deref(), Some("b"));
    drop(second.await);
    assert_eq!(next().await, None);
}
