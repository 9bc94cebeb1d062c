use std::thread::sleep;
use std::time::Duration;

use proto::OpCode;
use rustix::process::Signal;
use serde_json::Value;
use testkit::client::request;
use testkit::poll::eventually;

use super::SETTINGS;
use crate::cluster::Cluster;

const PAUSE: Duration = Duration::from_millis(1500);

/// The slowest request for a path.
#[track_caller]
fn slowest(cluster: &Cluster, path: &str) -> Value {
    let requests = cluster.rows(1, "top --slow --rows 200", "requests");
    let found = requests.iter().find(|request| request["path"] == path);
    let request = found.unwrap_or_else(|| panic!("no {path} in {requests:?}"));
    let sum: f64 = request["stages"].as_object().unwrap().values().filter_map(Value::as_f64).sum();
    assert!((sum - request["total_ms"].as_f64().unwrap()).abs() < 0.01, "{request}");
    request.clone()
}

#[track_caller]
fn assert_waited(request: &Value, stage: &str) {
    assert!(request["stages"][stage].as_f64().unwrap() > 500.0, "{stage}: {request}");
}

#[test]
fn a_slow_request_names_its_path_its_client_and_what_it_waited_for() {
    let cluster = Cluster::start_with(false, SETTINGS);
    let leader = cluster.leader(1);
    let followers = [leader % 3 + 1, (leader + 1) % 3 + 1];
    for (via, paused, stage) in
        [(followers[0], &[leader][..], "leader"), (leader, &followers, "quorum")]
    {
        let (mut client, path) = (cluster.client(via), format!("/{stage}"));
        client.auth("digest", b"alice:pw").unwrap();
        paused.iter().for_each(|id| cluster.pause(*id));
        let create = request::create(Some(&path), None, Some(&request::open_acl()), 0);
        client.send(OpCode::Create, &create).unwrap();
        eventually(|| cluster.get(via, "/metrics").contains("\noutstanding_requests 1.0"));
        sleep(PAUSE);
        paused.iter().for_each(|id| cluster.signal(*id, Signal::CONT));
        client.receive_reply().unwrap();

        let request = slowest(&cluster, &path);
        assert_waited(&request, stage);
        assert_eq!(request["type"], "create");
        assert!(request.to_string().contains("digest:alice"), "{request}");
        eventually(|| cluster.log(via).contains(&format!(" ms for {path:?}")));
    }
    assert!(cluster.log(followers[0]).contains("It waited for the leader, which was paused"));

    cluster.administer(1, "limit set --path /limited --reads 1");
    let (mut client, exists) = (cluster.client(1), request::path_watch(Some("/limited"), false));
    client.send_all([(OpCode::Exists, &exists[..]); 4]).unwrap();
    (0..4).for_each(|_| drop(client.receive_reply().unwrap()));
    assert_waited(&slowest(&cluster, "/limited"), "limit");
    assert!(
        cluster
            .administer(2, "events --type limit")
            .contains("/limited is at its limit of 1 reads")
    );

    client.create("/large", &vec![0; 900_000], 0).unwrap();
    let get = request::path_watch(Some("/large"), false);
    client.send_all([(OpCode::GetData, &get[..]); 20]).unwrap();
    client.receive_reply().unwrap();
    sleep(PAUSE);
    (1..20).for_each(|_| drop(client.receive_reply().unwrap()));
    assert_waited(&slowest(&cluster, "/large"), "send");

    let servers = cluster.rows(2, "top --slow --threshold 0ms", "servers");
    assert_eq!(Vec::from_iter(servers.iter().map(|it| &it["threshold_ms"])), [0; 3]);
    client.exists("/fast", false).unwrap();
    assert_eq!(slowest(&cluster, "/fast")["type"], "exists");
    assert_eq!(cluster.try_command(1, "top --slow --threshold 1h").0, 1);
}

#[test]
fn the_histograms_count_every_request_once() {
    let cluster = Cluster::start(false);
    let mut client = cluster.client(1);
    let (read, write) =
        (request::path_watch(Some("/"), false), request::set_data(Some("/"), None, -1));
    let (read, write) = ((OpCode::GetData, &read[..]), (OpCode::SetData, &write[..]));
    client
        .send_all([[read; 300], [write; 300]].concat().into_iter().chain([read, write].repeat(100)))
        .unwrap();
    (0..800).for_each(|_| drop(client.receive_reply().unwrap()));
    client.ping().unwrap();
    // The session's creation is a write.
    for count in ["{type=\"read\",} 400.0", "{type=\"write\",} 401.0"] {
        let line = format!("\nrequest_latency_seconds_count{count}\n");
        eventually(|| cluster.get(1, "/metrics").contains(&line));
    }
}
