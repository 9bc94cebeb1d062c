//! Quotas, limits, the audit log and the change feed count each node.

use oxkeeper_client::clickhouse::Change;
use oxkeeper_client::{CreateMode, ErrorCode, Op, perms};
use proto::OpCode;
use testkit::client::request::{self, Part};
use testkit::process::free_port;

use super::wire::raw_client;
use super::{
    await_metric, code, create_all, eventually, family, for_everybody, node_with, options, start,
    stdout,
};

#[tokio::test]
async fn quotas_and_the_memory_limit_apply_and_a_removal_frees_them() {
    let options = options().property("zookeeper.enforceQuota", true);
    let (server, client) = start(options.config("oxkeeper.memoryLimit", "4m")).await;
    let keeper = client.clickhouse();
    create_all(&client, &["/q", "/q/a", "/q/a/b"]).await;
    stdout(server.client_addr(), "cli -server SERVER setquota -N 3 /q");
    keeper.create_if_not_exists("/q/a", "").await.unwrap();
    assert_eq!(code(keeper.create_if_not_exists("/q/c", "").await), ErrorCode::QuotaExceeded);
    keeper.remove_recursive("/q/a", 2).await.unwrap();
    create_all(&client, &["/q/c", "/q/d", "/full"]).await;

    let data = [0; 200_000];
    let mut results = Vec::new();
    for number in 0..30 {
        results.push(keeper.create_if_not_exists(&format!("/full/{number}"), &data).await);
    }
    // The connection's buffer counts at times, so the last node that fits may follow a refusal.
    let refusals = Vec::from_iter(results.into_iter().filter(Result::is_err).map(code));
    assert!(refusals.len() >= 12, "{refusals:?}");
    assert!(refusals.iter().all(|code| *code == ErrorCode::SystemError), "{refusals:?}");
    keeper.create_if_not_exists("/full/0", &data).await.unwrap();
    let remove = Change::RemoveRecursive { path: "/full", limit: 100 };
    let create = Change::CreateIfNotExists { path: "/full", node: (&data).into() };
    keeper.multi(&[remove, create]).await.unwrap();
}

#[tokio::test]
async fn the_limits_of_tenants_apply() {
    let (server, client) = start(options()).await;
    let (keeper, addr) = (client.clickhouse(), server.client_addr());
    create_all(&client, &["/w", "/w/a", "/top"]).await;
    create_all(&client, &family("/top/t", 3000, 4)).await;
    stdout(addr, "limit set --path /w --watches 1 --ephemerals 0");
    let ephemeral = Change::CreateIfNotExists { path: "/w/e", node: CreateMode::Ephemeral.into() };
    assert_eq!(code(keeper.multi(&[ephemeral]).await), ErrorCode::SystemError);
    let mut raw = raw_client(&server);
    let mut watch = |paths: &[&str]| {
        let part = |path: &&str| Part::new(OpCode::Exists, request::path_watch(Some(path), true));
        let body = request::multi(&Vec::from_iter(paths.iter().map(part)));
        raw.ask(OpCode::MultiRead, &body).unwrap().header.err
    };
    assert_eq!(watch(&["/w", "/w/a"]), ErrorCode::SystemError.code());
    assert_eq!(watch(&["/w", "/w", "/top"]), 0);

    // The removal names no path of the tenant, and uses up its writes for the next 50 minutes.
    stdout(addr, "limit set --path /top/t --writes 1");
    keeper.remove_recursive("/top", 5000).await.unwrap();
    raw.send(OpCode::Delete, &request::path_version(Some("/top/t"), -1)).unwrap();
    await_metric(addr, "tenant_delayed_requests", 1);

    client.set_acl("/", &for_everybody(perms::ALL & !perms::ADMIN), None).await.unwrap();
    let limits = "/zookeeper/limits";
    assert_eq!(code(keeper.remove_recursive(limits, 1).await), ErrorCode::NoAuth);
    let check = Change::CheckStat { path: "/w", stat: oxkeeper_client::clickhouse::ANY_STAT };
    let hidden = [check, Change::TryRemove { path: limits, version: None }];
    assert_eq!(code(keeper.multi(&hidden).await), ErrorCode::NoAuth);
}

#[tokio::test]
async fn the_audit_log_and_the_change_feed_have_each_changed_node_and_no_other() {
    let admin = free_port().unwrap();
    let options = options()
        .config("audit.enable", true)
        .property("zookeeper.admin.enableServer", true)
        .config("admin.serverAddress", "127.0.0.1")
        .config("admin.serverPort", admin);
    let (server, client) = start(options).await;
    let keeper = client.clickhouse();
    keeper.create_if_not_exists("/a", "").await.unwrap();
    keeper.create_if_not_exists("/a", "").await.unwrap();
    keeper.try_remove("/a/none", None).await.unwrap();
    let create = Op::Create { path: "/a/b", node: "".into() };
    keeper.multi(&[create.into(), Change::RemoveRecursive { path: "/a", limit: 2 }]).await.unwrap();
    let feed =
        stdout(server.client_addr(), &format!("changes / --since 10m --admin 127.0.0.1:{admin}"));
    let changes =
        feed.lines().map(|line| Vec::from_iter(line.split_whitespace().skip(2).take(2)).join(" "));
    assert_eq!(
        Vec::from_iter(changes),
        ["create /a", "create /a/b", "delete /a/b", "delete /a"],
        "{feed}"
    );

    client.create("/kept", node_with(perms::READ)).await.unwrap();
    assert_eq!(code(keeper.remove_recursive("/kept", 1).await), ErrorCode::NoAuth);
    eventually(|| server.output().contains("result=failure"));
    let output = server.output();
    let audited = output.lines().filter_map(|line| line.split_once("operation="));
    let audited = audited.filter(|(_, entry)| entry.contains("znode="));
    assert_eq!(
        Vec::from_iter(audited.map(|(_, entry)| entry.replace('\t', " "))),
        [
            "create znode=/a znode_type=persistent result=success",
            "create znode=/a/b znode_type=persistent result=success",
            "delete znode=/a/b result=success",
            "delete znode=/a result=success",
            "create znode=/kept znode_type=persistent result=success",
            "delete znode=/kept result=failure",
        ]
    );
}
