//! Metrics that are read from the server's state on demand.

mod disk;
mod memory;
mod role;

use std::collections::BTreeMap;
use std::sync::atomic::Ordering::Relaxed;

use peer::Peer;
use proto::path;
use tree::DataTree;
use tree::quota::{self, StatsTrack};
use zab::leader::LearnerView;

use crate::control::ServerHandle;
use crate::observe::dropped_lines;
use crate::observe::metrics::{Number, Reading, Readings};
use crate::system::{descriptors_max, open_descriptors};

/// Every metric with its current value.
pub(crate) fn all(server: &ServerHandle) -> Readings {
    let mut readings = read(server);
    server.metrics().read(&mut readings);
    readings
}

/// The gauges, which are read on demand.
fn read(server: &ServerHandle) -> Readings {
    let stats = server.stats();
    let whole = |value: i64| Reading::Gauge(Number::Whole(value));
    let real = |value: f64| Reading::Gauge(Number::Real(value));
    let count = |peer: &Peer| (peer.session_count(), peer.local_session_count());
    let (sessions, local_sessions) = server.query_core(count).unwrap_or_default();
    let mut readings = vec![
        ("avg_latency", real(stats.latency.average())),
        ("max_latency", whole(stats.latency.max())),
        ("min_latency", whole(stats.latency.min())),
        ("packets_received", whole(stats.packets_received.load(Relaxed) as i64)),
        ("packets_sent", whole(stats.packets_sent.load(Relaxed) as i64)),
        ("num_alive_connections", whole(i64::from(server.connection_count()))),
        ("outstanding_requests", whole(stats.in_process.load(Relaxed).max(0))),
        ("uptime", whole(server.clock().monotonic_ms())),
        ("global_sessions", whole((sessions - local_sessions) as i64)),
        ("local_sessions", whole(local_sessions as i64)),
        ("open_file_descriptor_count", whole(open_descriptors())),
        ("max_file_descriptor_count", whole(descriptors_max())),
        ("connection_drop_probability", real(server.connection_drop_probability())),
        ("last_client_response_size", whole(stats.response_sizes.last())),
        ("max_client_response_size", whole(stats.response_sizes.max())),
        ("min_client_response_size", whole(stats.response_sizes.min())),
        ("outstanding_tls_handshake", whole(server.tls_handshakes())),
        // Java counts these for TLS only.
        ("auth_failed_count", whole(stats.failed_tls_handshakes.load(Relaxed))),
        ("non_mtls_remote_conn_count", whole(stats.plain_remote.load(Relaxed))),
        ("non_mtls_local_conn_count", whole(stats.plain_local.load(Relaxed))),
    ];
    readings.extend(dropped_lines::counts().map(|(name, n)| (name, Reading::Counter(n as i64))));
    let backup_age = server.backup_age().get();
    readings.extend(backup_age.map(|age| ("backup_age_seconds", whole(age.as_secs() as i64))));
    read_tree(server, &mut readings);
    memory::read(server, &mut readings);
    disk::read(server, &mut readings);
    read_member(server, &mut readings);
    role::read(server, &mut readings);
    readings.push(("op_count_total", Reading::Counter(server.metrics().op_count_total())));
    readings
}

/// The gauges of an ensemble member.
fn read_member(server: &ServerHandle, readings: &mut Readings) {
    let Some(member) = server.member() else { return };
    let membership = server.status().members();
    let voters: Vec<i64> = membership.voters().map(|member| member.id.0).collect();
    let mut put = |name, value: i64| readings.push((name, Reading::Gauge(Number::Whole(value))));
    put("quorum_size", voters.len() as i64);
    put("settings_checksum", server.settings_checksum().into());
    put("data_repairs", server.stats().data_repairs.load(Relaxed) as i64);
    put("data_needs_repair", i64::from(!member.is_trusted));
    put("data_differs", i64::from(server.tree().digest_differs()));
    put("is_starved", i64::from(member.is_starved));
    let Some(learners) = member.learners else { return };
    let count = |is_counted: &dyn Fn(&LearnerView) -> bool| {
        learners.iter().filter(|learner| is_counted(learner)).count() as i64
    };
    put("synced_observers", count(&|learner| learner.is_synced && !learner.is_follower));
    let Some(leading) = member.leading else { return };
    let votes = |learner: &LearnerView| voters.contains(&learner.server.0);
    let follows = |learner: &LearnerView| learner.is_synced && learner.is_follower;
    put("learners", learners.len() as i64);
    put("synced_followers", count(&|learner| follows(learner) && votes(learner)));
    put("synced_non_voting_followers", count(&|learner| follows(learner) && !votes(learner)));
    put("pending_syncs", leading.pending_syncs as i64);
    put("leader_uptime", server.clock().monotonic_ms() - leading.started_ms);
    let sizes = &server.metrics().proposal_sizes;
    put("last_proposal_size", sizes.last());
    put("max_proposal_size", sizes.max());
    put("min_proposal_size", sizes.min());
}

fn read_tree(server: &ServerHandle, readings: &mut Readings) {
    let tree = server.tree();
    let numbers = [
        ("znode_count", tree.node_count()),
        ("watch_count", server.watches().watch_count()),
        ("ephemerals_count", tree.ephemeral_count()),
        ("approximate_data_size", tree.approximate_data_size() as usize),
    ];
    readings
        .extend(numbers.map(|(name, value)| (name, Reading::Gauge(Number::Whole(value as i64)))));
    let non_ascii = Some(tree.non_ascii_path_count() as i64).filter(|count| *count > 0);
    readings.extend(non_ascii.map(|n| ("non_ascii_path_count", Reading::Gauge(Number::Whole(n)))));
    read_quotas(&tree, readings);
}

/// Limits and usage, summed per first path component (`QuotaMetricsUtils`).
fn read_quotas(tree: &DataTree, readings: &mut Readings) {
    let mut namespaces: BTreeMap<String, Quota> = BTreeMap::new();
    collect_quotas(tree, path::QUOTA.to_owned(), &mut namespaces);
    let gauges = [
        ("quota_count_limit_per_namespace", Quota::count_limit as fn(&Quota) -> i64),
        ("quota_bytes_limit_per_namespace", Quota::bytes_limit),
        ("quota_count_usage_per_namespace", Quota::count),
        ("quota_bytes_usage_per_namespace", Quota::bytes),
    ];
    for (name, value) in gauges {
        let values =
            namespaces.iter().map(|(key, quota)| (key.clone(), Number::Whole(value(quota))));
        readings.push((name, Reading::Gauges(values.collect())));
    }
}

#[derive(Default)]
struct Quota {
    count_limit: i64,
    bytes_limit: i64,
    count: i64,
    bytes: i64,
}

impl Quota {
    fn count_limit(&self) -> i64 {
        self.count_limit
    }

    fn bytes_limit(&self) -> i64 {
        self.bytes_limit
    }

    fn count(&self) -> i64 {
        self.count
    }

    fn bytes(&self) -> i64 {
        self.bytes
    }
}

fn collect_quotas(tree: &DataTree, at: String, namespaces: &mut BTreeMap<String, Quota>) {
    let Some(node) = tree.find(&at).map(|id| tree.node(id)) else { return };
    for name in node.children() {
        let child = format!("{at}/{name}");
        if name == quota::LIMITS_NAME || name == quota::STATS_NAME {
            add_quota(tree, &child, name, namespaces);
        } else {
            collect_quotas(tree, child, namespaces);
        }
    }
}

fn add_quota(
    tree: &DataTree,
    quota_path: &str,
    name: &str,
    namespaces: &mut BTreeMap<String, Quota>,
) {
    let below = quota_path.strip_prefix(path::QUOTA).unwrap_or_default();
    let namespace = below.split('/').nth(1).unwrap_or_default();
    let Some(node) = tree.find(quota_path).map(|id| tree.node(id)) else { return };
    let Ok(track) = StatsTrack::parse(node.data().bytes().unwrap_or_default()) else { return };
    let sums = namespaces.entry(namespace.to_owned()).or_default();
    if name == quota::LIMITS_NAME {
        // A hard limit takes precedence over the soft one.
        let limit = |hard: i64, soft: i64| if hard > -1 { hard } else { soft };
        sums.count_limit += limit(track.count_hard_limit(), track.count());
        sums.bytes_limit += limit(track.byte_hard_limit(), track.bytes());
    } else {
        sums.count += track.count();
        sums.bytes += track.bytes();
    }
}
