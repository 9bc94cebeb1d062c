//! The metrics of a server, by Java's names (`ServerMetrics`).
//!
//! Metrics of components that this server lacks stay at zero, because monitoring expects the keys:
//! the commit processor's queues and pool, the response and dead-watcher caches, Netty, JVM pauses
//! and observer masters.

macro_rules! names {
    ($(#[$doc:meta])* $kind:ident { $($variant:ident = $name:literal,)* }) => {
        $(#[$doc])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub(crate) enum $kind {
            $($variant,)*
        }

        impl $kind {
            /// All of them, in the order of their numbers.
            pub(crate) const ALL: &[$kind] = &[$($kind::$variant,)*];

            /// The key in `mntr`, without its prefix.
            pub(crate) fn name(self) -> &'static str {
                match self {
                    $($kind::$variant => $name,)*
                }
            }
        }
    };
}

names! {
    /// Monotonic counters.
    Counter {
        SnapshotErrorCount = "snapshot_error_count",
        SnapshotRateLimitedCount = "snapshot_rate_limited_count",
        RestoreErrorCount = "restore_error_count",
        RestoreRateLimitedCount = "restore_rate_limited_count",
        LookingCount = "looking_count",
        DiffCount = "diff_count",
        SnapCount = "snap_count",
        CommitCount = "commit_count",
        ConnectionRequestCount = "connection_request_count",
        ConnectionRejected = "connection_rejected",
        BytesReceivedCount = "bytes_received_count",
        UnrecoverableErrorCount = "unrecoverable_error_count",
        AddDeadWatcherStallTime = "add_dead_watcher_stall_time",
        DeadWatchersQueued = "dead_watchers_queued",
        DeadWatchersCleared = "dead_watchers_cleared",
        ResponsePacketCacheHits = "response_packet_cache_hits",
        ResponsePacketCacheMisses = "response_packet_cache_misses",
        ResponsePacketGetChildrenCacheHits = "response_packet_get_children_cache_hits",
        ResponsePacketGetChildrenCacheMisses = "response_packet_get_children_cache_misses",
        EnsembleAuthSuccess = "ensemble_auth_success",
        EnsembleAuthFail = "ensemble_auth_fail",
        EnsembleAuthSkip = "ensemble_auth_skip",
        PrepProcessorRequestQueued = "prep_processor_request_queued",
        OutstandingChangesQueued = "outstanding_changes_queued",
        OutstandingChangesRemoved = "outstanding_changes_removed",
        RevalidateCount = "revalidate_count",
        ConnectionDropCount = "connection_drop_count",
        ConnectionRevalidateCount = "connection_revalidate_count",
        SessionlessConnectionsExpired = "sessionless_connections_expired",
        StaleSessionsExpired = "stale_sessions_expired",
        RequestCommitQueued = "request_commit_queued",
        // `op_counts.rs` relies on these being adjacent.
        OpCountAddWatch = "op_count_add_watch",
        OpCountCheck = "op_count_check",
        OpCountCheckWatches = "op_count_check_watches",
        OpCountCloseSession = "op_count_close_session",
        OpCountCreate = "op_count_create",
        OpCountCreateSession = "op_count_create_session",
        OpCountDelete = "op_count_delete",
        OpCountExists = "op_count_exists",
        OpCountGetAcl = "op_count_get_acl",
        OpCountGetAllChildrenNumber = "op_count_get_all_children_number",
        OpCountGetChildren = "op_count_get_children",
        OpCountGetData = "op_count_get_data",
        OpCountGetEphemerals = "op_count_get_ephemerals",
        OpCountMulti = "op_count_multi",
        OpCountMultiRead = "op_count_multi_read",
        OpCountPing = "op_count_ping",
        OpCountReconfig = "op_count_reconfig",
        OpCountRemoveWatches = "op_count_remove_watches",
        OpCountSetAcl = "op_count_set_acl",
        OpCountSetData = "op_count_set_data",
        OpCountSetWatches = "op_count_set_watches",
        OpCountSync = "op_count_sync",
        OpCountWhoAmI = "op_count_who_am_i",
        TtlNodeCreatedCount = "ttl_node_created_count",
        TtlNodeDeletedCount = "ttl_node_deleted_count",
        ThrottledOps = "throttled_ops",
        LearnerProposalReceivedCount = "learner_proposal_received_count",
        LearnerCommitReceivedCount = "learner_commit_received_count",
        SyncProcessorRequestQueued = "sync_processor_request_queued",
        ProposalCount = "proposal_count",
        QuitLeadingDueToDisloyalVoter = "quit_leading_due_to_disloyal_voter",
        StaleRequests = "stale_requests",
        StaleRequestsDropped = "stale_requests_dropped",
        StaleReplies = "stale_replies",
        ClickHouseCheckNotExists = "clickhouse_check_not_exists",
        ClickHouseCheckStat = "clickhouse_check_stat",
        ClickHouseCreateIfNotExists = "clickhouse_create_if_not_exists",
        ClickHouseFilteredList = "clickhouse_filtered_list",
        ClickHouseListRecursive = "clickhouse_list_recursive",
        ClickHouseListWithData = "clickhouse_list_with_data",
        ClickHouseListWithOptions = "clickhouse_list_with_options",
        ClickHouseRefusedWrites = "clickhouse_refused_writes",
        ClickHouseRemoveRecursive = "clickhouse_remove_recursive",
        ClickHouseTryRemove = "clickhouse_try_remove",
        WatchReplays = "watch_replays",
        WatchReplaysSkipped = "watch_replays_skipped",
        LinearizableReads = "linearizable_reads",
        ReadBarriers = "read_barriers",
        ReadBarrierTimeMs = "read_barrier_time_ms",
        ReadBarrierTxns = "read_barrier_txns",
        ConnectionsKeptElection = "connections_kept_election",
        ConnectionsKeptTransfer = "connections_kept_transfer",
        ConnectionsNotKeptDisabled = "connections_not_kept_disabled",
        ConnectionsNotKeptUnsupportedLeader = "connections_not_kept_unsupported_leader",
        ConnectionsNotKeptOwnRole = "connections_not_kept_own_role",
        ConnectionsNotKeptTimeout = "connections_not_kept_timeout",
        ConnectionsNotKeptReadOnly = "connections_not_kept_read_only",
        ConnectionsNotKeptTimeoutChanged = "connections_not_kept_timeout_changed",
        ConnectionsNotKeptSameLeader = "connections_not_kept_same_leader",
        ConnectionsNotKeptSnapshot = "connections_not_kept_snapshot",
        ConnectionsNotKeptReconfigured = "connections_not_kept_reconfigured",
        ConnectionsNotKeptSessionMoved = "connections_not_kept_session_moved",
        GaveWayCount = "gave_way_count",
        StalledLeadersCount = "stalled_leaders_count",
        RequestThrottleWaitCount = "request_throttle_wait_count",
        LargeRequestsRejected = "large_requests_rejected",
        DigestMismatchesCount = "digest_mismatches_count",
        UnsuccessfulHandshake = "unsuccessful_handshake",
        InsecureAdminCount = "insecure_admin_count",
        TlsHandshakeExceeded = "tls_handshake_exceeded",
        CnxnClosedWithoutZkServerRunning = "cnxn_closed_without_zk_server_running",
        SkipLearnerRequestToNextProcessorCount = "skip_learner_request_to_next_processor_count",
        RequestsNotForwardedToCommitProcessor = "requests_not_forwarded_to_commit_processor",
        ResponseBytes = "response_bytes",
        WatchBytes = "watch_bytes",
        MemoryRefusedWrites = "memory_refused_writes",
        MemoryRefusedWatches = "memory_refused_watches",
        MemoryClosedConnections = "memory_closed_connections",
        TenantDelayedRequests = "tenant_delayed_requests",
        TenantDelayMs = "tenant_delay_ms",
        TenantRefusedRequests = "tenant_refused_requests",
        TenantRefusedConnections = "tenant_refused_connections",
    }
}

names! {
    /// Summaries without quantiles.
    Basic {
        Fsynctime = "fsynctime",
        Snapshottime = "snapshottime",
        RestoreTime = "restore_time",
        Dbinittime = "dbinittime",
        FollowerSyncTime = "follower_sync_time",
        ObserverSyncTime = "observer_sync_time",
        ElectionTime = "election_time",
        ConnectionTokenDeficit = "connection_token_deficit",
        InflightSnapCount = "inflight_snap_count",
        InflightDiffCount = "inflight_diff_count",
        NodeCreatedWatchCount = "node_created_watch_count",
        NodeDeletedWatchCount = "node_deleted_watch_count",
        NodeChangedWatchCount = "node_changed_watch_count",
        NodeChildrenWatchCount = "node_children_watch_count",
        PrepProcessorQueueSize = "prep_processor_queue_size",
        PrepProcessTime = "prep_process_time",
        ProposalProcessTime = "proposal_process_time",
        UnavailableTime = "unavailable_time",
        LeaderUnavailableTime = "leader_unavailable_time",
        RequestsInSessionQueue = "requests_in_session_queue",
        PendingSessionQueueSize = "pending_session_queue_size",
        ReadsAfterWriteInSessionQueue = "reads_after_write_in_session_queue",
        ReadsIssuedFromSessionQueue = "reads_issued_from_session_queue",
        SessionQueuesDrained = "session_queues_drained",
        TimeWaitingEmptyPoolInCommitProcessorReadMs = "time_waiting_empty_pool_in_commit_processor_read_ms",
        WriteBatchTimeInCommitProcessor = "write_batch_time_in_commit_processor",
        ConcurrentRequestProcessingInCommitProcessor = "concurrent_request_processing_in_commit_processor",
        ReadCommitProcReqQueued = "read_commit_proc_req_queued",
        WriteCommitProcReqQueued = "write_commit_proc_req_queued",
        CommitCommitProcReqQueued = "commit_commit_proc_req_queued",
        ReadCommitProcIssued = "read_commit_proc_issued",
        WriteCommitProcIssued = "write_commit_proc_issued",
        CommitProcessTime = "commit_process_time",
        StartupTxnsLoaded = "startup_txns_loaded",
        StartupTxnsLoadTime = "startup_txns_load_time",
        StartupSnapLoadTime = "startup_snap_load_time",
        SyncProcessorQueueSize = "sync_processor_queue_size",
        SyncProcessTime = "sync_process_time",
        SyncProcessorBatchSize = "sync_processor_batch_size",
        NettyQueuedBufferCapacity = "netty_queued_buffer_capacity",
        LearnerRequestProcessorQueueSize = "learner_request_processor_queue_size",
        SocketClosingTime = "socket_closing_time",
    }
}

names! {
    /// Summaries with quantiles.
    Advanced {
        Readlatency = "readlatency",
        Updatelatency = "updatelatency",
        PropagationLatency = "propagation_latency",
        DeadWatchersCleanerLatency = "dead_watchers_cleaner_latency",
        PrepProcessorQueueTimeMs = "prep_processor_queue_time_ms",
        CloseSessionPrepTime = "close_session_prep_time",
        ReadCommitprocTimeMs = "read_commitproc_time_ms",
        WriteCommitprocTimeMs = "write_commitproc_time_ms",
        LocalWriteCommittedTimeMs = "local_write_committed_time_ms",
        ServerWriteCommittedTimeMs = "server_write_committed_time_ms",
        OmProposalProcessTimeMs = "om_proposal_process_time_ms",
        OmCommitProcessTimeMs = "om_commit_process_time_ms",
        ReadFinalProcTimeMs = "read_final_proc_time_ms",
        WriteFinalProcTimeMs = "write_final_proc_time_ms",
        ProposalLatency = "proposal_latency",
        ProposalAckCreationLatency = "proposal_ack_creation_latency",
        CommitPropagationLatency = "commit_propagation_latency",
        SyncProcessorQueueAndFlushTimeMs = "sync_processor_queue_and_flush_time_ms",
        SyncProcessorQueueTimeMs = "sync_processor_queue_time_ms",
        SyncProcessorQueueFlushTimeMs = "sync_processor_queue_flush_time_ms",
        QuorumAckLatency = "quorum_ack_latency",
        RequestThrottleQueueTimeMs = "request_throttle_queue_time_ms",
        JvmPauseTimeMs = "jvm_pause_time_ms",
    }
}

names! {
    /// Counters with a key each: the first component of a path.
    KeyedCounter {
        QuotaExceededErrorPerNamespace = "quota_exceeded_error_per_namespace",
    }
}

names! {
    /// Summaries with a key each: the first component of a path, or a server's id.
    KeyedSummary {
        WritePerNamespace = "write_per_namespace",
        ReadPerNamespace = "read_per_namespace",
        AckLatency = "ack_latency",
        LearnerHandlerQpSize = "learner_handler_qp_size",
        LearnerHandlerQpTimeMs = "learner_handler_qp_time_ms",
    }
}

impl KeyedSummary {
    /// Whether it has all quantiles.
    pub(crate) fn is_advanced(self) -> bool {
        matches!(self, KeyedSummary::AckLatency | KeyedSummary::LearnerHandlerQpTimeMs)
    }
}
