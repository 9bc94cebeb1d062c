//! The admin commands `dirs`, `hash` and `server_stats`.

use server::control::{Mode, Sizes};
use storage::directory_size;
use storage::vfs::OsVfs;

use super::json::{Fields, Json, fields};
use crate::context::CommandRequest;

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
    let mode = server.status().mode();
    let stats = server.statistics();
    let client_sizes = sizes(stats.response_sizes);
    let totals = fields([
        ("packets_sent", stats.packets_sent.into()),
        ("packets_received", stats.packets_received.into()),
        ("fsync_threshold_exceed_count", stats.slow_syncs.into()),
        ("client_response_stats", client_sizes.clone()),
        ("provider_null", false.into()),
        ("data_dir_size", directory_size(&OsVfs, server.snap_dir()).into()),
        ("log_dir_size", directory_size(&OsVfs, server.log_dir()).into()),
        ("last_processed_zxid", zxid.0.into()),
        ("outstanding_requests", stats.outstanding.into()),
        ("server_state", mode.name().into()),
        ("avg_latency", stats.latency_average_ms.into()),
        ("max_latency", stats.latency_max_ms.into()),
        ("min_latency", stats.latency_min_ms.into()),
        ("num_alive_client_connections", i64::from(server.connection_count()).into()),
        ("uptime", server.uptime_ms().into()),
        ("auth_failed_count", 0.into()),
        // Java's JSON spelling of mTLS.
        ("non_mtlsremote_conn_count", stats.plain_remote.into()),
        ("non_mtlslocal_conn_count", stats.plain_local.into()),
    ]);
    let mut answer = fields([
        ("version", server.version().full().into()),
        ("read_only", (mode == Mode::ReadOnly).into()),
        ("server_stats", totals.into()),
        ("client_response", client_sizes),
    ]);
    if mode == Mode::Leader {
        answer.extend(fields([("proposal_stats", sizes(stats.proposal_sizes))]));
    }
    answer.extend(fields([("node_count", nodes.into())]));
    answer
}

fn sizes(sizes: Sizes) -> Json {
    Json::from(fields([
        ("last_buffer_size", sizes.last.into()),
        ("min_buffer_size", sizes.min.into()),
        ("max_buffer_size", sizes.max.into()),
    ]))
}
