//! The settings that bound replication: timeouts, concurrent synchronizations and backlogs.

/// The timeouts and concurrency limits of replication.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Limits {
    /// The length of a tick (`tickTime`), ms.
    pub tick_ms: i64,
    /// How long agreeing on an epoch and each step of synchronization may take (`initLimit`),
    /// ticks.
    pub init_ticks: i64,
    /// How long a peer may be silent once it is synchronized (`syncLimit`), ticks.
    pub sync_ticks: i64,
    /// How long a leader without a quorum waits for a voter that looks again
    /// (`zookeeper.leader.maxTimeToWaitForEpoch`), ms; `None` waits until `init_ticks`.
    pub epoch_wait_max_ms: Option<i64>,
    /// How long a peer that sends heartbeats may be silent (`oxkeeper.heartbeatTimeoutMs`), ms;
    /// 0 turns them off.
    pub heartbeat_timeout_ms: i64,
    /// `oxkeeper.stallDetection`; see [`Limits::detects_stalls`].
    pub stall_detection: bool,
    /// The counter of an epoch starts after this (`zookeeper.testingonly.initialZxid`).
    pub initial_counter: u32,
    /// The last counter assigned; after it a new epoch is needed.
    pub counter_max: u32,
    /// The most observers that receive a snapshot at once (`leader.maxConcurrentSnapSyncs`).
    pub snap_syncs_max: usize,
    /// The most observers that receive a DIFF at once (`leader.maxConcurrentDiffSyncs`).
    pub diff_syncs_max: usize,
    /// How much of what is written may wait in memory for a learner that joins, bytes. It gets the
    /// rest from the log.
    pub backlog_max_bytes: usize,
    /// Synchronize by snapshot even if the log would do (`zookeeper.forceSnapshotSync`).
    pub force_snapshot: bool,
    /// Whether clients stay connected through an election (`oxkeeper.keepClients`). As a leader the
    /// server then logs each reconnect of a session.
    pub keeps_clients: bool,
}

impl Limits {
    /// `initLimit`, ms.
    pub fn init_ms(&self) -> i64 {
        self.init_ticks.saturating_mul(self.tick_ms)
    }

    /// `syncLimit`, ms.
    pub fn sync_ms(&self) -> i64 {
        self.sync_ticks.saturating_mul(self.tick_ms)
    }

    /// Whether a server that makes no progress gives way. Its times derive from the heartbeat timeout.
    pub fn detects_stalls(&self) -> bool {
        self.stall_detection && self.heartbeat_timeout_ms > 0
    }

    /// How long a server may make no progress before it has to give way, ms.
    pub(crate) fn patience_ms(&self) -> i64 {
        self.heartbeat_timeout_ms.saturating_mul(2)
    }

    /// How many observers may be synchronized at once, by snapshot or by DIFF.
    pub fn syncs_max(&self, by_snapshot: bool) -> usize {
        if by_snapshot { self.snap_syncs_max } else { self.diff_syncs_max }
    }
}

impl Default for Limits {
    fn default() -> Self {
        Limits {
            tick_ms: 2000,
            init_ticks: 10,
            sync_ticks: 5,
            epoch_wait_max_ms: None,
            heartbeat_timeout_ms: 0,
            stall_detection: true,
            initial_counter: 0,
            // 0xffffffff forces an election in Java; it is never assigned here either.
            counter_max: u32::MAX - 1,
            snap_syncs_max: 10,
            diff_syncs_max: 100,
            backlog_max_bytes: 8 << 20,
            force_snapshot: false,
            keeps_clients: false,
        }
    }
}
