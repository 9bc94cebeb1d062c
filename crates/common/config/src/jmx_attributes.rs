//! The settings that the page of the JMX exporter repeats.

use crate::settings::Settings;

/// Settings as Java's beans show them: with Java's notations of numbers and Java's defaults.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JmxAttributes {
    /// `commitProcessor.maxCommitBatchSize`.
    pub commit_batch_max: i64,
    /// `commitProcessor.maxReadBatchSize`.
    pub read_batch_max: i64,
    /// `leader.maxConcurrentDiffSyncs`.
    pub diff_syncs_max: i64,
    /// `leader.maxConcurrentSnapSyncs`.
    pub snap_syncs_max: i64,
    /// `observerMaster.sizeLimit`.
    pub observer_master_max_bytes: i64,
    /// `observer.election.DelayMs`.
    pub observer_election_delay_ms: i64,
}

impl JmxAttributes {
    pub(crate) fn read(settings: Settings<'_>) -> Self {
        JmxAttributes {
            commit_batch_max: settings.long("zookeeper.commitProcessor.maxCommitBatchSize", 1),
            read_batch_max: settings.long("zookeeper.commitProcessor.maxReadBatchSize", -1),
            diff_syncs_max: settings.long("zookeeper.leader.maxConcurrentDiffSyncs", 100),
            snap_syncs_max: settings.long("zookeeper.leader.maxConcurrentSnapSyncs", 10),
            observer_master_max_bytes: settings
                .long("zookeeper.observerMaster.sizeLimit", 32 << 20),
            observer_election_delay_ms: settings.long("zookeeper.observer.election.DelayMs", 200),
        }
    }
}
