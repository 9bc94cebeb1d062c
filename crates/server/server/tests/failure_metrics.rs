//! The metrics of failures and rejections.

use proto::OpCode;
use testkit::client::{Client, Error, Hello, request};
use testkit::http;
use testkit::poll::wait_until;

use crate::common::Running;

/// Waits until a metric is above zero.
#[track_caller]
fn moves(server: &Running, name: &str) {
    wait_until(name, || is_above_zero(server, name));
}

fn is_above_zero(server: &Running, name: &str) -> bool {
    let value: f64 = server.value("mntr", &format!("zk_{name}\t")).parse().unwrap();
    value > 0.0
}

#[test]
fn rejected_clients_are_counted() {
    let server = Running::start(&["maxClientCnxns=2"], "");
    let two = [server.connect(), server.connect()];
    assert!(Client::connect(server.address(), &Hello::default()).is_err());
    drop(two);
    wait_until("a place is free", || !server.word("srvr").is_empty());
    moves(&server, "connection_rejected");

    let flags = "-Dzookeeper.largeRequestThreshold=1000 -Dzookeeper.largeRequestMaxBytes=5000";
    let server = Running::start(&[], flags);
    let refused = server.connect().create("/b", &[0; 6000], 0);
    assert!(matches!(refused, Err(Error::Closed | Error::Socket(_))));
    moves(&server, "large_requests_rejected");
}

#[test]
fn sessions_that_end_and_come_back() {
    let server = Running::start(&["minSessionTimeout=100"], "");
    let client = Client::connect(server.address(), &Hello::with_timeout_ms(100)).unwrap();
    client.disconnect();
    moves(&server, "stale_sessions_expired");
    let client = server.connect();
    let resume = Hello::resume(client.greeting());
    client.disconnect();
    Client::connect(server.address(), &resume).unwrap();
    moves(&server, "connection_revalidate_count");
}

#[test]
fn names_of_ensembles() {
    let provider = "authProvider.1=org.apache.zookeeper.server.auth.EnsembleAuthenticationProvider";
    let server = Running::start(&[provider], "-Dzookeeper.ensembleAuthName=ours");
    server.connect().auth("ensemble", b"ours").unwrap();
    moves(&server, "ensemble_auth_success");
    assert!(server.connect().auth("ensemble", b"theirs").is_err());
    moves(&server, "ensemble_auth_fail");
    server.connect().auth("ensemble", b"").unwrap();
    moves(&server, "ensemble_auth_skip");
}

#[test]
fn throttled_requests_are_counted() {
    let flood = |server: &Running, timeout_ms: i32| {
        let hello = Hello::with_timeout_ms(timeout_ms);
        let mut client = Client::connect(server.address(), &hello).unwrap();
        let set = request::set_data(Some("/"), Some(b"x"), -1);
        // The session may have expired already.
        let _ = client.send_all((0..500).map(|_| (OpCode::SetData, &set[..])));
        client
    };
    let flags = "-Dzookeeper.request_throttle_max_requests=1 \
                 -Dzookeeper.throttled_op_wait_time=1";
    let server = Running::start(&[], flags);
    wait_until("requests are refused after a while", || {
        let _clients = [flood(&server, 30_000), flood(&server, 30_000), flood(&server, 30_000)];
        std::thread::sleep(std::time::Duration::from_millis(50));
        is_above_zero(&server, "throttled_ops")
    });
    moves(&server, "request_throttle_wait_count");

    let flags = "-Dzookeeper.request_throttle_max_requests=1 \
                 -Dzookeeper.request_stale_latency_check=true";
    let server = Running::start(&["minSessionTimeout=1"], flags);
    wait_until("requests are dropped with their session", || {
        let _clients = [flood(&server, 1), flood(&server, 1), flood(&server, 1)];
        std::thread::sleep(std::time::Duration::from_millis(50));
        is_above_zero(&server, "stale_requests_dropped")
    });
}

#[test]
fn quotas_that_are_exceeded() {
    let server = Running::start(&["enforceQuota=true"], "");
    let mut client = server.connect();
    client.create("/app", b"", 0).unwrap();
    client.create("/zookeeper/quota/app", b"", 0).unwrap();
    let limits = b"count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=1";
    client.create("/zookeeper/quota/app/zookeeper_limits", limits, 0).unwrap();
    client.create("/zookeeper/quota/app/zookeeper_stats", b"count=1,bytes=0", 0).unwrap();
    assert!(client.create("/app/one", b"", 0).is_err());
    moves(&server, "app_quota_exceeded_error_per_namespace");
    assert_eq!(server.value("mntr", "zk_app_quota_count_usage_per_namespace\t"), "1");
}

#[test]
fn a_start_from_logs_and_snapshots_that_fail() {
    let mut server = Running::start(&["admin.rateLimiterIntervalInMS=60000000"], "");
    let mut client = server.connect();
    for _ in 0..200 {
        client.set_data("/", b"x", -1).unwrap();
    }
    server.stop();
    server.start_again();
    assert_eq!(server.value("mntr", "zk_cnt_startup_txns_load_time\t"), "1");

    let admin = server.server().admin_address().unwrap();
    let token = http::token(admin);
    let target = "/commands/snapshot?streaming=false";
    let snapshot = || http::ask(admin, "GET", target, &[(http::TOKEN, &token)], b"").status;
    // Without its folder no file can be made.
    let folder = server.folder().join("data/version-2");
    std::fs::rename(&folder, folder.with_file_name("away")).unwrap();
    assert_eq!(snapshot(), 500);
    moves(&server, "snapshot_error_count");
    assert_eq!(snapshot(), 429);
    moves(&server, "snapshot_rate_limited_count");
    std::fs::rename(folder.with_file_name("away"), &folder).unwrap();
}
