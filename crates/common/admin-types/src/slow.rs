//! The slowest recent requests of a server.

use serde::{Deserialize, Serialize};

use crate::report::Client;

/// A PUT to this route of the admin port sets the threshold.
pub const THRESHOLD_ROUTE: &str = "/slow_threshold";
/// So does a setData of this path, which is no node.
pub const THRESHOLD_NODE: &str = "/zookeeper/load/slow-threshold";
/// An hour.
pub const THRESHOLD_MAX_MS: u32 = 3_600_000;
/// How long a server keeps a slow request.
pub const KEPT_MINUTES: i64 = 15;

/// Parses the body or the data that sets the threshold.
pub fn parse_threshold_ms(text: &[u8]) -> Result<u32, String> {
    let number = String::from_utf8_lossy(text).trim().parse().ok();
    number.filter(|ms| *ms <= THRESHOLD_MAX_MS).ok_or_else(|| {
        format!(
            "the threshold must be a whole number of milliseconds, from 0 to {THRESHOLD_MAX_MS}"
        )
    })
}

/// The answer of one server.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SlowReport {
    /// Faster requests are not kept.
    pub threshold_ms: i64,
    /// Set if the server has run for less than [`KEPT_MINUTES`]. It keeps no request from before its start.
    #[serde(default)]
    pub started_ms_ago: Option<i64>,
    /// The slowest first.
    pub requests: Vec<SlowRequest>,
}

/// A request, and where its time went.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SlowRequest {
    /// When it arrived, in ms since 1970.
    pub time: i64,
    /// The operation, such as `setData`.
    #[serde(rename = "type")]
    pub kind: String,
    /// The first that it names; a long one is cut.
    pub path: Option<String>,
    /// Who sent it.
    #[serde(flatten)]
    pub client: Client,
    /// False if the connection was closed first.
    pub answered: bool,
    /// The sum of the stages.
    pub total_ms: f64,
    /// In ms.
    pub stages: Stages,
}

/// The parts of a request's time, in their order.
#[derive(Debug, Clone, Copy, PartialEq, Default, Serialize, Deserialize)]
#[serde(default)]
#[allow(missing_docs, reason = "docs/guide/incidents.md explains them")]
pub struct Stages {
    pub queue: f64,
    pub limit: f64,
    pub leader: f64,
    pub log_sync: f64,
    pub quorum: f64,
    pub apply: f64,
    pub send: f64,
}

impl Stages {
    /// The names of the fields.
    pub const NAMES: [&str; 7] =
        ["queue", "limit", "leader", "log_sync", "quorum", "apply", "send"];

    /// From values in the order of [`Stages::NAMES`].
    pub fn new([queue, limit, leader, log_sync, quorum, apply, send]: [f64; 7]) -> Self {
        Stages { queue, limit, leader, log_sync, quorum, apply, send }
    }

    /// The inverse of [`Stages::new`].
    pub fn values(&self) -> [f64; 7] {
        [self.queue, self.limit, self.leader, self.log_sync, self.quorum, self.apply, self.send]
    }
}
