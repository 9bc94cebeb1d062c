//! Compares every admin command with the Java server's, if that is installed.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use serde_json::Value;
use testkit::client::{Client, Hello};
use testkit::http::get;
use testkit::java::{ServerKind, ServerOptions, skip};
use testkit::process::free_port;

use crate::common::Running;

/// The commands whose answers are compared field by field. `system_properties` lists what a
/// process has been given; `snapshot` and `restore` are in `admin.rs`.
const COMMANDS: [&str; 25] = [
    "configuration",
    "connection_stat_reset",
    "connections",
    "dirs",
    "dump",
    "environment",
    "get_trace_mask",
    "hash",
    "initial_configuration",
    "is_read_only",
    "last_snapshot",
    "leader",
    "monitor",
    "observer_connection_stat_reset",
    "observers",
    "ruok",
    "server_stats",
    "set_trace_mask?traceMask=306",
    "stats",
    "stat_reset",
    "voting_view",
    "watch_summary",
    "watches",
    "watches_by_path",
    "zabstate",
];

/// Metrics that Java does not have.
const ADDITIONS: &[&str] = &[
    "monitor.audit_records_dropped",
    "monitor.clickhouse_",
    "monitor.connections_kept_",
    "monitor.connections_not_kept_",
    "monitor.current_epoch",
    "monitor.data_dir_free_bytes",
    "monitor.data_dir_total_bytes",
    "monitor.disk_limit_bytes",
    "monitor.disk_used_bytes",
    "monitor.gave_way_count",
    "monitor.history_age_seconds",
    "monitor.log_dir_free_bytes",
    "monitor.log_dir_total_bytes",
    "monitor.has_leader",
    "monitor.is_leader",
    "monitor.last_zxid",
    "monitor.leader_id",
    "monitor.linearizable_reads",
    "monitor.log_lines_dropped",
    "monitor.max_follower_lag",
    "monitor.memory_",
    "monitor.read_barrier",
    "monitor.server_id",
    "monitor.stalled_leaders_count",
    "monitor.watch_replays",
    "monitor.op_count_",
    "monitor.ttl_node_",
];

/// The names and types in an answer. Names that are numbers or paths are data.
fn shape(at: &str, value: &Value, into: &mut BTreeSet<String>) {
    let kind = match value {
        Value::Object(fields) => {
            // Session ids in hex and the metrics of tenants are additions.
            let is_java = |name: &str| !name.ends_with("_hex") && !name.starts_with("tenant_");
            for (name, value) in fields.iter().filter(|(name, _)| is_java(name)) {
                let is_data = name.starts_with('/') || name.parse::<i64>().is_ok();
                shape(&format!("{at}.{}", if is_data { "*" } else { name }), value, into);
            }
            "object"
        }
        Value::Array(values) => {
            values.iter().for_each(|value| shape(&format!("{at}[]"), value, into));
            "array"
        }
        Value::Number(number) if number.is_f64() => "double",
        Value::Number(_) => "integer",
        Value::String(_) => "text",
        Value::Bool(_) => "boolean",
        Value::Null => "null",
    };
    into.insert(format!("{at}: {kind}"));
}

fn shapes(admin: SocketAddr, clients: SocketAddr) -> BTreeSet<String> {
    let mut client = Client::connect(clients, &Hello::default()).unwrap();
    client.create("/a", b"1", 1).unwrap();
    client.get_data("/a", true).unwrap();
    let mut all = BTreeSet::new();
    for command in COMMANDS {
        let answer = get(admin, &format!("/commands/{command}"));
        assert_eq!((answer.status, answer.header("content-type")), (200, Some("application/json")));
        shape(command, &answer.json(), &mut all);
    }
    all
}

#[test]
fn every_command_has_the_fields_of_the_java_server() {
    let port = free_port().unwrap();
    let java = ServerOptions::new()
        .property("zookeeper.admin.enableServer", true)
        .property("zookeeper.admin.serverAddress", "127.0.0.1")
        .property("zookeeper.admin.serverPort", port)
        .heap_mb(300)
        .start(ServerKind::Java);
    let java = match java {
        Ok(java) => java,
        Err(error) => return skip("every_command_has_the_fields_of_the_java_server", &error),
    };
    let ox = Running::start(&[], "");
    let ours = shapes(ox.server().admin_address().unwrap(), ox.address());
    let theirs = shapes(SocketAddr::from(([127, 0, 0, 1], port)), java.client_addr());
    let missing: Vec<_> = theirs.difference(&ours).collect();
    let is_addition = |field: &&String| {
        field.contains("server_role") || ADDITIONS.iter().any(|name| field.starts_with(name))
    };
    let surplus: Vec<_> = ours.difference(&theirs).filter(|field| !is_addition(field)).collect();
    assert!(missing.is_empty() && surplus.is_empty(), "missing {missing:#?}\nsurplus {surplus:#?}");
}
