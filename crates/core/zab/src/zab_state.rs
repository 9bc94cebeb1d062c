//! The phase of the protocol that a server is in, as operators see it.

use std::fmt;

/// How far a server is on the way to serving clients (`QuorumPeer.ZabState`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ZabState {
    /// It looks for a leader.
    Election,
    /// Epochs are being agreed on.
    Discovery,
    /// Histories are being made equal.
    Synchronization,
    /// The epoch is established.
    Broadcast,
}

impl fmt::Display for ZabState {
    /// The name shown to operators.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            ZabState::Election => "election",
            ZabState::Discovery => "discovery",
            ZabState::Synchronization => "synchronization",
            ZabState::Broadcast => "broadcast",
        })
    }
}
