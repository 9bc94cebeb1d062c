//! The list of an ensemble's sessions.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The answer of `GET /sessions`.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct List {
    /// Each session once.
    pub sessions: Vec<Session>,
    /// The members whose connections and local sessions are not known, each with the cause.
    #[serde(default)]
    pub missing: BTreeMap<i64, String>,
}

/// A session, and its connection if that is known.
#[derive(Debug, Serialize, Deserialize)]
pub struct Session {
    /// The id, in hex.
    pub session: String,
    /// The negotiated timeout.
    pub timeout_ms: i64,
    /// Whether only its own server knows it.
    pub local: bool,
    /// The number of its ephemeral nodes.
    pub ephemerals: u64,
    /// The member that has its connection, or the local session.
    pub server: Option<i64>,
    /// The address and port of its client.
    pub address: Option<String>,
    /// The names under which its connection has logged in.
    #[serde(default)]
    pub users: Vec<String>,
    /// Whether its connection is without TLS.
    #[serde(default)]
    pub plain: Option<bool>,
}

impl List {
    /// Adds what another member knows.
    pub fn merge(&mut self, more: Vec<Session>) {
        self.sessions.extend(more);
        // Longer hex numbers are higher.
        self.sessions.sort_by_cached_key(|row| {
            (row.session.len(), row.session.clone(), row.server.is_none())
        });
        self.sessions.dedup_by(|later, first| later.session == first.session);
    }
}
