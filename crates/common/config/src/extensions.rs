//! The switches of features that Java does not have.

use crate::settings::Settings;

/// Longer than a disk stall of a second, and short enough for a failover within two.
const HEARTBEAT_TIMEOUT_MS: i64 = 1400;

/// The features that Java does not have.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Extensions {
    /// Whether the admin port serves the change feed.
    pub change_feed: bool,
    /// Whether transactions record who has made them.
    pub record_writers: bool,
    /// Whether a client that restores persistent watches gets the events that it has missed.
    pub watch_replay: bool,
    /// Whether the requests of ClickHouse's dialect are served.
    pub clickhouse: bool,
    /// Whether clients stay connected while the leader changes.
    pub keep_clients: bool,
    /// How long another Oxkeeper server may be silent before it counts as failed; 0 for off.
    pub heartbeat_timeout_ms: i64,
    /// Whether a member that makes no progress gives way.
    pub stall_detection: bool,
    /// Whether a member with an empty data directory votes, as in Java.
    pub empty_server_votes: bool,
    /// Whether a new ensemble waits for every voter before its first election.
    pub bootstrap_needs_all_voters: bool,
}

impl Extensions {
    pub(crate) fn read(settings: Settings<'_>) -> Self {
        let heartbeat_timeout_ms =
            settings.own("oxkeeper.heartbeatTimeoutMs").and_then(|text| text.parse().ok());
        Extensions {
            change_feed: settings.own_bool("oxkeeper.changeFeed", true),
            record_writers: settings.own_bool("oxkeeper.recordWriters", true),
            watch_replay: settings.own_bool("oxkeeper.watchReplay", false),
            clickhouse: settings.own_bool("oxkeeper.clickhouse", false),
            keep_clients: settings.own_protection("oxkeeper.keepClients", true),
            heartbeat_timeout_ms: heartbeat_timeout_ms.unwrap_or(HEARTBEAT_TIMEOUT_MS).max(0),
            stall_detection: settings.own_bool("oxkeeper.stallDetection", true),
            empty_server_votes: settings.own_bool("oxkeeper.emptyServerVotes", false),
            bootstrap_needs_all_voters: settings
                .own_bool("oxkeeper.bootstrapNeedsAllVoters", false),
        }
    }
}
