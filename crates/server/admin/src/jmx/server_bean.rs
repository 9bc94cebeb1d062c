//! The attributes of `ZooKeeperServerMXBean`, and those that each role adds.

use config::Config;
use server::control::{MemberView, ServerHandle};
use storage::directory_size;
use storage::vfs::OsVfs;
use zab::ServerState;

use super::beans::{Attributes, start_time};
use super::exporter::Value;

/// Attributes for parts that this server does not have, with the settings that they repeat.
pub(super) fn without_effect(config: &Config) -> [(&'static str, i64); 5] {
    [
        ("CommitProcMaxCommitBatchSize", config.jmx.commit_batch_max),
        ("CommitProcMaxReadBatchSize", config.jmx.read_batch_max),
        ("MaxConcurrentDiffSyncs", config.jmx.diff_syncs_max),
        ("MaxConcurrentSnapSyncs", config.jmx.snap_syncs_max),
        ("ObserverMasterPacketSizeLimit", config.jmx.observer_master_max_bytes),
    ]
}

/// What the server's bean and that of its replica both have.
pub(super) fn limits(server: &ServerHandle) -> Attributes {
    let (config, reloadable) = (server.config(), server.reloadable());
    vec![
        ("MaxClientCnxnsPerHost", reloadable.max_client_cnxns.unwrap_or(0).into()),
        ("MaxCnxns", reloadable.max_cnxns.unwrap_or(0).into()),
        ("MaxSessionTimeout", config.max_session_timeout_ms.into()),
        ("MinSessionTimeout", config.min_session_timeout_ms.into()),
        ("TickTime", config.tick_time_ms.into()),
    ]
}

pub(super) fn attributes(server: &ServerHandle, view: Option<&MemberView>) -> Attributes {
    let config = server.config();
    let mut all = [statistics(server), settings(server), limits(server)].concat();
    // The commit processor, then what a leader has, then what a follower has.
    let unused = match view.map(|view| view.state) {
        Some(ServerState::Following) => 5,
        Some(ServerState::Leading) => 4,
        _ => 2,
    };
    let unused = without_effect(config).into_iter().take(unused);
    all.extend(unused.map(|(name, value)| (name, value.into())));
    all.extend(view.into_iter().flat_map(|view| of_role(server, view)));
    all
}

fn statistics(server: &ServerHandle) -> Attributes {
    let stats = server.statistics();
    let sizes = stats.response_sizes;
    let secure = server.config().listeners.secure.as_ref();
    vec![
        ("AuthFailedCount", stats.failed_tls_handshakes.into()),
        ("AvgRequestLatency", stats.latency_average_ms.into()),
        ("ClientPort", server.client_port().to_string().into()),
        ("DataDirSize", directory_size(&OsVfs, server.snap_dir()).into()),
        ("FsyncThresholdExceedCount", stats.slow_syncs.into()),
        ("LastClientResponseSize", sizes.last.into()),
        ("LogDirSize", directory_size(&OsVfs, server.log_dir()).into()),
        ("MaxClientResponseSize", sizes.max.into()),
        ("MaxRequestLatency", stats.latency_max_ms.into()),
        ("MinClientResponseSize", sizes.min.into()),
        ("MinRequestLatency", stats.latency_min_ms.into()),
        ("NonMTLSLocalConnCount", stats.plain_local.into()),
        ("NonMTLSRemoteConnCount", stats.plain_remote.into()),
        ("NumAliveConnections", server.connection_count().into()),
        ("OutstandingRequests", stats.outstanding.into()),
        ("PacketsReceived", stats.packets_received.into()),
        ("PacketsSent", stats.packets_sent.into()),
        ("SecureClientAddress", secure.map(ToString::to_string).unwrap_or_default().into()),
        (
            "SecureClientPort",
            secure.map(|address| address.port.to_string()).unwrap_or_default().into(),
        ),
        start_time(server),
        ("TxnLogElapsedSyncTime", stats.last_sync_ms.into()),
        ("Version", server.version().full().into()),
    ]
}

fn settings(server: &ServerHandle) -> Attributes {
    let (config, reloadable) = (server.config(), server.reloadable());
    let connections = &config.connection_throttle;
    let requests = &config.request_throttle;
    let storage = &config.storage;
    let limits = &config.limits;
    vec![
        ("ConnectionDecreaseRatio", connections.decrease_ratio.into()),
        ("ConnectionDropDecrease", connections.drop_decrease.into()),
        ("ConnectionDropIncrease", connections.drop_increase.into()),
        ("ConnectionFreezeTime", connections.freeze_time_ms.into()),
        ("ConnectionMaxTokens", connections.tokens.into()),
        ("ConnectionTokenFillCount", connections.fill_count.into()),
        ("ConnectionTokenFillTime", connections.fill_time_ms.into()),
        ("FlushDelay", storage.flush_delay_ms.into()),
        ("JuteMaxBufferSize", limits.jute_max_buffer_bytes.into()),
        ("LargeRequestMaxBytes", reloadable.large_request_max_bytes.into()),
        (
            "LargeRequestThreshold",
            reloadable.large_request_threshold_bytes.map_or(-1, i64::from).into(),
        ),
        ("MaxBatchSize", storage.max_batch_size.unwrap_or(0).into()),
        ("MaxWriteQueuePollTime", storage.max_write_queue_poll_time_ms.into()),
        ("RequestStaleConnectionCheck", requests.stale_connection_check.into()),
        ("RequestStaleLatencyCheck", requests.stale_latency_check.into()),
        ("RequestThrottleDropStale", requests.drop_stale.into()),
        ("RequestThrottleLimit", requests.max_requests.unwrap_or(0).into()),
        ("RequestThrottleStallTime", requests.stall_time_ms.into()),
        // Replies are made from the tree, which is no slower than Java's cache.
        ("ResponseCachingEnabled", false.into()),
        ("ThrottledOpWaitTime", requests.throttled_op_wait_time_ms.unwrap_or(0).into()),
    ]
}

fn of_role(server: &ServerHandle, view: &MemberView) -> Attributes {
    let zxid: Value = server.tree().last_processed().to_string().into();
    let election = ("ElectionTimeTaken", server.statistics().last_election_ms.into());
    let members = server.status().members();
    let master = members.members.get(&proto::ServerId(server.status().learner_master()));
    let master = master.and_then(|member| member.addresses.first());
    let master: Value = master
        .map(|address| format!("{}:{}", address.host, address.quorum_port))
        .unwrap_or_default()
        .into();
    let revalidations = server.query_core(|peer| peer.pending_revalidations() as u64).unwrap_or(0);
    let learner =
        [("PendingRevalidationCount", revalidations.into()), ("QuorumAddress", master.clone())];
    let sizes = server.statistics().proposal_sizes;
    match view.state {
        ServerState::Leading => vec![
            ("CurrentZxid", zxid),
            election,
            ("LastProposalSize", sizes.last.into()),
            ("MaxProposalSize", sizes.max.into()),
            ("MinProposalSize", sizes.min.into()),
        ],
        ServerState::Following => [[election, ("LastQueuedZxid", zxid)], learner].concat(),
        ServerState::Observing => [&[("LearnerMaster", master)][..], &learner].concat(),
        ServerState::Looking => Vec::new(),
    }
}
