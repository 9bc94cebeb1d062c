//! What has happened on a server.

use serde::{Deserialize, Serialize};

/// The kinds of event. A newer server may have more, so an [`Event`] has the name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[allow(missing_docs, reason = "docs/reference/incidents.md lists them")]
pub enum EventType {
    Start,
    Election,
    Role,
    MemberLost,
    MemberBack,
    Reconfiguration,
    Repair,
    SlowSync,
    Disk,
    Pause,
    Limit,
    SessionExpiry,
    Administration,
}

impl EventType {
    /// In the order of the variants.
    pub const NAMES: [&str; 13] = [
        "start",
        "election",
        "role",
        "member_lost",
        "member_back",
        "reconfiguration",
        "repair",
        "slow_sync",
        "disk",
        "pause",
        "limit",
        "session_expiry",
        "administration",
    ];

    /// As in [`Event::kind`].
    pub fn name(self) -> &'static str {
        Self::NAMES[self as usize]
    }
}

/// How serious an event is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[allow(missing_docs, reason = "the names say it")]
pub enum Level {
    Info,
    Warning,
    Error,
}

/// An entry of the timeline.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Event {
    /// In ms since 1970.
    pub time: i64,
    /// The server that has recorded it.
    pub server: i64,
    /// See [`EventType`].
    #[serde(rename = "type")]
    pub kind: String,
    /// How serious it is.
    pub level: Level,
    /// One line.
    pub message: String,
    /// How many like it occurred in the minute from `time`.
    pub count: u64,
}
