//! The admin commands `dirs`, `hash` and `server_stats`.

use std::sync::atomic::Ordering::Relaxed;

use storage::directory_size;
use storage::vfs::OsVfs;

use super::json::{Fields, Json, fields};
use crate::admin::context::CommandRequest;
use crate::observe::metrics::BufferStats;

pub(super) fn dirs(request: &CommandRequest<'_>) -> Fields {
    let server = request.server;
    fields([
        ("datadir_size", directory_size(&OsVfs, server.snap_dir()).into()),
        ("logdir_size", directory_size(&OsVfs, server.log_dir()).into()),
    ])
}

pub(super) fn digests(request: &CommandRequest<'_>) -> Fields {
    let digest = |digest: tree::ZxidDigest| {
        fields([
            ("zxid", digest.zxid.0.into()),
            ("digest", digest.digest.into()),
            ("digest_version", digest.version.into()),
        ])
    };
    fields([("digests", request.server.tree().digest_log().map(digest).collect())])
}

/// The response of `server_stats`, and the first part of `stats`.
pub(super) fn stats(request: &CommandRequest<'_>) -> Fields {
    let server = request.server;
    let (zxid, nodes) = {
        let tree = server.tree();
        (tree.last_processed(), tree.node_count())
    };
    let state = server.status().mode();
    let (stats, client_sizes) = (server.stats(), sizes(&server.stats().response_sizes));
    let totals = fields([
        ("packets_sent", stats.packets_sent.load(Relaxed).into()),
        ("packets_received", stats.packets_received.load(Relaxed).into()),
        ("fsync_threshold_exceed_count", stats.slow_syncs.load(Relaxed).into()),
        ("client_response_stats", client_sizes.clone()),
        ("provider_null", false.into()),
        ("data_dir_size", directory_size(&OsVfs, server.snap_dir()).into()),
        ("log_dir_size", directory_size(&OsVfs, server.log_dir()).into()),
        ("last_processed_zxid", zxid.0.into()),
        ("outstanding_requests", stats.in_process.load(Relaxed).max(0).into()),
        ("server_state", state.into()),
        ("avg_latency", stats.latency.average().into()),
        ("max_latency", stats.latency.max().into()),
        ("min_latency", stats.latency.min().into()),
        ("num_alive_client_connections", i64::from(server.connection_count()).into()),
        ("uptime", server.clock().monotonic_ms().into()),
        ("auth_failed_count", 0.into()),
        // Java's JSON spelling of mTLS.
        ("non_mtlsremote_conn_count", 0.into()),
        ("non_mtlslocal_conn_count", 0.into()),
    ]);
    let mut answer = fields([
        ("version", server.version().full().into()),
        ("read_only", (state == "read-only").into()),
        ("server_stats", totals.into()),
        ("client_response", client_sizes),
    ]);
    if state == "leader" {
        answer.extend(fields([("proposal_stats", sizes(&server.metrics().proposal_sizes))]));
    }
    answer.extend(fields([("node_count", nodes.into())]));
    answer
}

fn sizes(sizes: &BufferStats) -> Json {
    Json::from(fields([
        ("last_buffer_size", sizes.last().into()),
        ("min_buffer_size", sizes.min().into()),
        ("max_buffer_size", sizes.max().into()),
    ]))
}
