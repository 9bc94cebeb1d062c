//! The properties that tune elections, synchronization and the connections between servers.

use std::time::Duration;

use crate::settings::Settings;

/// A leader without followers steps down after this if its voters are looking again. By default
/// Java waits for initLimit, and no client can write meanwhile.
const EPOCH_WAIT_MS: i64 = 2000;

/// Timeouts and limits between servers. A number that is out of range counts as not set.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QuorumTuning {
    /// The timeout for opening an election connection.
    pub connect_timeout: Duration,
    /// The timeout of an election connection's handshake; `None` for `syncLimit`.
    pub handshake_timeout: Option<Duration>,
    /// How often binding the election port is tried.
    pub election_bind_attempts: u32,
    /// The first pause between repeated votes; `None` for the protocol's default.
    pub notification_interval_min_ms: Option<i64>,
    /// The longest pause between repeated votes; `None` for the protocol's default.
    pub notification_interval_max_ms: Option<i64>,
    /// How long a new leader waits for voters that are looking again; `None` for `initLimit`.
    pub epoch_wait_max_ms: Option<i64>,
    /// The pause between two attempts to connect to the leader.
    pub leader_retry_pause: Duration,
    /// The longest backoff of an observer that has lost its leader.
    pub observer_backoff_max: Duration,
    /// How many learners may get a snapshot at once; `None` for the protocol's default.
    pub snap_syncs_max: Option<usize>,
    /// How many learners may get a DIFF at once; `None` for the protocol's default.
    pub diff_syncs_max: Option<usize>,
    /// Whether every learner is synchronized with a snapshot.
    pub force_snapshot_sync: bool,
    /// A learner that lacks at most this many transactions gets a DIFF; 0 if it is not set.
    pub commit_log_count: u64,
    /// The largest DIFF from the logs, in thousandths of a snapshot; `None` for no such DIFF.
    pub snapshot_size_permille: Option<u64>,
    /// How many of a connection's last packets are kept for the log; 0 for none.
    pub tracked_packets_max: usize,
    /// The counter with which the zxids of an epoch begin, for tests of its rollover.
    pub initial_zxid_counter: u32,
}

impl QuorumTuning {
    pub(crate) fn read(settings: Settings<'_>) -> Self {
        let millis =
            |name, default| Duration::from_millis(unsigned(settings, name).unwrap_or(default));
        let interval = |name| settings.decimal::<i64>(name).filter(|ms| *ms > 0);
        let limit = |name| unsigned::<usize>(settings, name).filter(|max| *max > 0);
        let epoch_wait_ms =
            settings.decimal("zookeeper.leader.maxTimeToWaitForEpoch").unwrap_or(EPOCH_WAIT_MS);
        let size_factor: f64 = settings.decimal("zookeeper.snapshotSizeFactor").unwrap_or(0.33);
        QuorumTuning {
            connect_timeout: millis("zookeeper.cnxTimeout", 5000),
            handshake_timeout: unsigned(settings, "zookeeper.quorumCnxnTimeoutMs")
                .map(Duration::from_millis),
            election_bind_attempts: unsigned(settings, "zookeeper.electionPortBindRetry")
                .unwrap_or(3),
            notification_interval_min_ms: interval("zookeeper.fastleader.minNotificationInterval"),
            notification_interval_max_ms: interval("zookeeper.fastleader.maxNotificationInterval"),
            epoch_wait_max_ms: (epoch_wait_ms >= 0).then_some(epoch_wait_ms),
            leader_retry_pause: millis("zookeeper.leaderConnectDelayDuringRetryMs", 100),
            observer_backoff_max: millis("zookeeper.observer.reconnectDelayMs", 0)
                + millis("zookeeper.observer.election.DelayMs", 200),
            snap_syncs_max: limit("zookeeper.leader.maxConcurrentSnapSyncs"),
            diff_syncs_max: limit("zookeeper.leader.maxConcurrentDiffSyncs"),
            force_snapshot_sync: settings.trimmed_bool("zookeeper.forceSnapshotSync"),
            commit_log_count: settings.decimal("zookeeper.commitLogCount").unwrap_or(0),
            snapshot_size_permille: (size_factor >= 0.0).then_some((size_factor * 1000.0) as u64),
            tracked_packets_max: tracked_packets_max(settings),
            initial_zxid_counter: settings
                .decimal("zookeeper.testingonly.initialZxid")
                .unwrap_or(0),
        }
    }
}

fn tracked_packets_max(settings: Settings<'_>) -> usize {
    if !settings.trimmed_bool("zookeeper.messageTracker.Enabled") {
        return 0;
    }
    unsigned(settings, "zookeeper.messageTracker.BufferSize").unwrap_or(10)
}

/// A Java `long` that fits into the unsigned type `T`.
fn unsigned<T: TryFrom<i64>>(settings: Settings<'_>, name: &str) -> Option<T> {
    settings.decimal::<i64>(name)?.try_into().ok()
}
