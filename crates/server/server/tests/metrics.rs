//! Metrics in `mntr`, the `monitor` command and the Prometheus page.

use std::collections::BTreeMap;

use proto::{EventKind, OpCode};
use testkit::client::request;
use testkit::http::get;
use testkit::poll::wait_until;

use crate::common::Running;

/// What a standalone server does when clients work with it, as the Java server counts it. Those
/// without a sample in a short run (expired sessions, full disks, limits) have tests of their own.
const MOVED: [&str; 34] = [
    "bytes_received_count",
    "cnt_app_read_per_namespace",
    "cnt_app_write_per_namespace",
    "cnt_close_session_prep_time",
    "cnt_connection_token_deficit",
    "cnt_dbinittime",
    "cnt_fsynctime",
    "cnt_node_changed_watch_count",
    "cnt_node_children_watch_count",
    "cnt_node_created_watch_count",
    "cnt_node_deleted_watch_count",
    "cnt_prep_process_time",
    "cnt_prep_processor_queue_size",
    "cnt_prep_processor_queue_time_ms",
    "cnt_propagation_latency",
    "cnt_proposal_process_time",
    "cnt_readlatency",
    "cnt_request_throttle_queue_time_ms",
    "cnt_snapshottime",
    "cnt_startup_snap_load_time",
    "cnt_sync_process_time",
    "cnt_sync_processor_batch_size",
    "cnt_sync_processor_queue_and_flush_time_ms",
    "cnt_sync_processor_queue_flush_time_ms",
    "cnt_sync_processor_queue_size",
    "cnt_sync_processor_queue_time_ms",
    "cnt_updatelatency",
    "connection_drop_count",
    "connection_request_count",
    "outstanding_changes_queued",
    "prep_processor_request_queued",
    "response_bytes",
    "sync_processor_request_queued",
    "watch_bytes",
];

/// Does everything that [`MOVED`] counts.
fn work(server: &Running) {
    let (mut writer, mut watcher) = (server.connect(), server.connect());
    writer.create("/app", b"", 0).unwrap();
    assert!(watcher.exists("/app/n", true).unwrap().is_none());
    watcher.get_children("/app", true).unwrap();
    writer.create("/app/n", b"123", 0).unwrap();
    watcher.get_data("/app/n", true).unwrap();
    writer.set_data("/app/n", b"4", -1).unwrap();
    watcher.get_data("/app/n", true).unwrap();
    writer.delete("/app/n", -1).unwrap();
    let mut kinds = Vec::new();
    wait_until("all watches fired", || {
        watcher.ping().unwrap();
        kinds.extend(watcher.events().into_iter().map(|event| event.event.kind));
        [EventKind::NodeCreated, EventKind::NodeDataChanged, EventKind::NodeDeleted]
            .iter()
            .all(|kind| kinds.contains(&(*kind as i32)))
    });
    writer.close_session().unwrap();
    watcher.disconnect();
}

fn mntr(server: &Running) -> BTreeMap<String, String> {
    let answer = server.word("mntr");
    let pair = |line: &str| {
        let (key, value) = line.strip_prefix("zk_").unwrap().split_once('\t').unwrap();
        (key.to_owned(), value.to_owned())
    };
    answer.lines().map(pair).collect()
}

#[test]
fn what_a_standalone_server_does_is_counted() {
    let server = Running::start(&[], "");
    work(&server);
    wait_until("everything was counted", || {
        let metrics = mntr(&server);
        MOVED.iter().all(|name| metrics.get(*name).is_some_and(|value| value != "0"))
    });
    let metrics = mntr(&server);
    for (name, value) in [
        ("cnt_app_write_per_namespace", "4"),
        // /app; /app/n twice, once with 3 bytes and once with 1; /app/n without data.
        ("sum_app_write_per_namespace", "26"),
        ("sum_node_changed_watch_count", "1"),
        ("cnt_startup_txns_loaded", "0"),
        ("outstanding_changes_queued", "7"),
        ("outstanding_changes_removed", "7"),
        ("server_state", "standalone"),
    ] {
        assert_eq!(metrics.get(name).map(String::as_str), Some(value), "{name}");
    }
}

#[test]
fn the_monitor_command_has_the_keys_of_mntr_and_numbers() {
    let server = Running::start(&[], "");
    let monitor = get(server.server().admin_address().unwrap(), "/commands/monitor").json();
    let monitor = monitor.as_object().unwrap();
    let mut words = mntr(&server);
    for name in monitor.keys().filter(|name| !matches!(name.as_str(), "command" | "error")) {
        assert!(words.remove(name).is_some(), "{name}");
    }
    assert!(words.is_empty(), "{words:?}");
    assert_eq!((&monitor["znode_count"], &monitor["avg_latency"]), (&5.into(), &0.0.into()));
}

#[test]
fn prometheus_finds_javas_names_and_numbers_that_only_grow() {
    let provider = "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider";
    let server = Running::start(
        &[provider, "metricsProvider.httpPort=0", "metricsProvider.httpHost=127.0.0.1"],
        "",
    );
    let mut client = server.connect();
    client.create("/app", b"1", 0).unwrap();
    client.ask(OpCode::GetData, &request::path_watch(Some("/app"), false)).unwrap();
    let address = server.server().metrics_addresses()[0];
    assert_eq!(server.word("srst"), "Server stats reset.\n");
    let page = get(address, "/metrics");
    assert_eq!(page.header("content-type"), Some("text/plain; version=0.0.4; charset=utf-8"));
    let page = page.text();
    for lines in [
        "\nop_count_create 1.0\n",
        "\nop_count_get_data 1.0\n",
        "\nop_count_total 3.0\n",
        "\nhas_leader 1.0\n",
        "# HELP znode_count Nodes in the tree.\n# TYPE znode_count gauge\nznode_count 6.0\n",
        "# TYPE commit_count counter\ncommit_count 0.0\n",
        "# TYPE restore_time summary\nrestore_time{quantile=\"0.5\",} NaN\nrestore_time_count 0.0\n",
        "\nupdatelatency_count 2.0\n",
        "\nwrite_per_namespace{key=\"app\",quantile=\"0.5\",} 5.0\n",
        "\nwrite_per_namespace_sum{key=\"app\",} 5.0\n",
        "\nprocess_resident_memory_bytes ",
    ] {
        assert!(page.contains(lines), "{lines} in {page}");
    }
    let mut helps = page.lines().filter_map(|line| line.strip_prefix("# HELP ")?.split_once(' '));
    assert_eq!(helps.find(|(name, text)| name == text), None, "add it to help.txt");
    assert_eq!(get(address, "/commands").status, 404);
    assert_eq!(mntr(&server)["write_per_namespace_sum{key=\"app\"}"], "5.0");
}
