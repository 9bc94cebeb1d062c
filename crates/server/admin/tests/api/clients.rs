//! What clients hold: locks, leadership and registrations.

use client::{CreateMode, NewNode, Op};
use recipes::{Election, Instance, Mutex, Registry, Semaphore};
use serde_json::json;
use testkit::poll::wait_until_async;

use super::{Fixture, column, create_all, list, private};

#[tokio::test]
async fn holders_waiters_leaders_and_instances_are_found() {
    let fixture = Fixture::start(&[]);
    let (first, second) = (fixture.client().await, fixture.client().await);
    let _held = Mutex::new(&first, "/locks/a").acquire().await.unwrap();
    let waiter = Mutex::new(&second, "/locks/a");
    tokio::spawn(async move { waiter.acquire().await });
    let _permit =
        Semaphore::new(&first, "/locks/pool", 2.try_into().unwrap()).acquire().await.unwrap();
    let _leads = Election::new(&first, "/leader").campaign("node-1").await.unwrap();
    let registry = Registry::new(&first, "/services");
    let _web = registry.register(&Instance::new("web", "192.0.2.5", 80)).await.unwrap();
    first.create("/services/other", "").await.unwrap();
    first.create("/services/other/a", r#"{"name":"no","id":"instance"}"#).await.unwrap();
    wait_until_async("the second waits", async || {
        first.children("/locks/a").await.unwrap().len() == 2
    })
    .await;

    let locks = fixture.http.all("/api/recipes?path=/", "locks").await;
    assert_eq!(column(&locks, "path"), json!(["/locks/a", "/locks/pool", "/leader"]));
    assert_eq!(column(&locks, "kind"), json!(["lock", "semaphore", "election"]));
    let queue = list(&locks[0]["contenders"]);
    assert_eq!(column(queue, "holder"), json!([true, false]));
    assert_eq!(
        column(queue, "session"),
        json!([&first, &second].map(|it| it.session().id.to_string()))
    );
    assert_eq!(locks[2]["contenders"][0]["identity"], "node-1");
    let services = fixture.http.all("/api/recipes?path=/", "services").await;
    assert_eq!(column(&services, "name"), json!(["web"]));
    assert_eq!(services[0]["instances"][0]["address"], "192.0.2.5");

    let owner = fixture.http.get(&format!("/api/client?session={}", second.session().id)).await;
    assert_eq!(owner["ephemerals"], json!([queue[1]["path"]]));
}

#[tokio::test]
async fn the_parents_of_ephemerals_come_first_and_none_twice() {
    let fixture = Fixture::start(&[]);
    let (http, client) = (&fixture.http, fixture.client().await);
    let mut locks = Vec::from_iter((0..120).map(|number| format!("/lock{number}")));
    let others = Vec::from_iter((0..300).map(|number| format!("/{number:01000}")));
    let parents = ["/fixed", "/mixed", "/pool", "/pool/locks", "/pool/leases"].map(String::from);
    create_all(&client, [&others[..], &locks, &parents].concat()).await;
    client.create("/vault", private("")).await.unwrap();
    client.create("/vault/open", "").await.unwrap();
    // More than one scan reads under the lock, below more parents than one step takes.
    let mut paths = Vec::from_iter((0..2100).map(|number| format!("/{number}-")));
    paths.extend(others.iter().map(|parent| format!("{parent}/member-")));
    paths.extend(locks.iter().map(|lock| format!("{lock}/a-lock-")));
    paths.extend(
        ["/pool/leases/a-lease-", "/pool/locks/a-lock-", "/vault/open/a-lock-"].map(String::from),
    );
    let node = || CreateMode::EphemeralSequential.into();
    let ops = Vec::from_iter(paths.iter().map(|path| Op::Create { path, node: node() }));
    client.multi(&ops).await.unwrap();
    let (permanent, live) = (CreateMode::Persistent, CreateMode::Ephemeral);
    for (name, mode) in [("fixed", permanent), ("mixed", permanent), ("mixed", live)] {
        let instance = Instance::new(name, "192.0.2.5", 80);
        let json = serde_json::to_vec(&instance).unwrap();
        let node = NewNode::from(mode).data(&json);
        client.create(&format!("/{name}/{}", instance.id), node).await.unwrap();
    }

    locks.push("/pool".to_owned());
    for (walk, services) in [(false, json!(["mixed"])), (true, json!(["mixed", "fixed"]))] {
        let target = format!("/api/recipes?walk={walk}");
        assert_eq!(column(&http.all(&target, "locks").await, "path"), json!(locks));
        assert_eq!(column(&http.all(&target, "services").await, "name"), services);
    }
    for top in ["/lock1", "/vault/open"] {
        let answer = http.get(&format!("/api/recipes?walk=false&path={top}")).await;
        assert_eq!(column(list(&answer["locks"]), "path"), json!([top]));
        assert_eq!(answer["visited"], 1);
    }
    http.refuses("GET /api/recipes?walk=false&path=/vault", "", "403 no_permission").await;
}
