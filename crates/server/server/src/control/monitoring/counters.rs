//! The counters behind the console's charts, and how one member asks another for them.
//!
//! They are one more line in the answer to `srvr`, beside the server's standing.

use std::sync::atomic::Ordering::Relaxed;

use net::Srvr;
use serde::{Deserialize, Serialize};

use crate::control::ServerHandle;
use crate::observe::metrics::Basic;

const LABEL: &str = "Counters: ";

/// The main counters of a server. A field is `None` if the server does not tell it.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Counters {
    pub(crate) requests: Option<u64>,
    latency_count: Option<i64>,
    latency_sum_ms: Option<i64>,
    latency_avg_ms: Option<f64>,
    sync_count: Option<i64>,
    sync_sum_ms: Option<i64>,
    /// Those of clients, without the console's own.
    pub(crate) connections: Option<u32>,
    pub(crate) outstanding: Option<i64>,
    pub(crate) nodes: Option<usize>,
    pub(crate) watches: Option<usize>,
    pub(crate) memory_bytes: Option<usize>,
    memory_limit_bytes: Option<usize>,
}

impl Counters {
    /// Reads this server's counters. It does not wait for the core.
    pub fn read(server: &ServerHandle) -> Self {
        let stats = server.stats();
        let (latency_count, latency_sum_ms) = stats.latency.count_and_sum();
        let (sync_count, sync_sum_ms) = server.metrics().basic(Basic::Fsynctime).count_and_sum();
        let (nodes, tree_bytes) = {
            let tree = server.tree();
            (tree.node_count(), tree.memory_bytes() + tree.snapshot_bytes())
        };
        let (watches, watch_bytes) = {
            let watches = server.watches();
            (watches.watch_count(), watches.memory_bytes())
        };
        let buffers = server.memory().connections();
        Counters {
            requests: Some(stats.packets_received.load(Relaxed)),
            latency_count: Some(latency_count),
            latency_sum_ms: Some(latency_sum_ms),
            latency_avg_ms: Some(stats.latency.average()),
            sync_count: Some(sync_count),
            sync_sum_ms: Some(sync_sum_ms),
            connections: Some(server.session_count()),
            outstanding: Some(stats.in_process.load(Relaxed).max(0)),
            nodes: Some(nodes),
            watches: Some(watches),
            memory_bytes: Some(tree_bytes + watch_bytes + buffers.connections + buffers.unsent),
            memory_limit_bytes: server.memory().limit(),
        }
    }

    /// The added line of `srvr`.
    pub(crate) fn line(&self) -> String {
        format!("{LABEL}{}\n", serde_json::to_string(self).unwrap_or_default())
    }

    /// Reads the counters in any server's answer to `srvr`; `None` if it is not serving.
    pub fn parse(text: &str) -> Option<Self> {
        let srvr = Srvr(text);
        if let Some(all) = srvr.field(LABEL).and_then(|json| serde_json::from_str(json).ok()) {
            return Some(all);
        }
        let average = srvr.field("Latency min/avg/max:").and_then(|all| all.split('/').nth(1));
        Some(Counters {
            requests: srvr.field("Received:")?.parse().ok(),
            latency_avg_ms: average.and_then(|text| text.parse().ok()),
            // One of them is the connection that has asked.
            connections: srvr.number("Connections:").map(|all: u32| all.saturating_sub(1)),
            outstanding: srvr.number("Outstanding:"),
            nodes: srvr.number("Node count:"),
            ..Counters::default()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_java_does_not_tell_stays_unknown() {
        let java = "Zookeeper version: 3.9.5\nLatency min/avg/max: 0/1.25/9\nReceived: 17\nSent: 16\n\
                    Connections: 2\nOutstanding: 0\nZxid: 0x5\nMode: follower\nNode count: 7\n";
        let counters = Counters::parse(java).unwrap();
        assert_eq!(
            (counters.requests, counters.latency_avg_ms, counters.nodes),
            (Some(17), Some(1.25), Some(7))
        );
        assert_eq!(counters.connections, Some(1));
        assert_eq!((counters.sync_count, counters.memory_bytes), (None, None));
        assert!(Counters::parse("This ZooKeeper instance is not currently serving").is_none());
    }
}
