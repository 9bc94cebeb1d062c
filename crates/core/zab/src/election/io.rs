//! The settings, inputs and outputs of an election.

use proto::ServerId;

use super::{HistoryEnd, Vote};
use crate::ServerState;
use crate::wire::{ConfigText, Notification};
use membership::quorum::Quorums;

/// The timeouts of an election.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Settings {
    /// How long a quorum waits for a better vote (`finalizeWait`), ms.
    pub finalize_wait_ms: i64,
    /// The first backoff before votes are resent (`zookeeper.fastleader.minNotificationInterval`),
    /// ms.
    pub notification_interval_min_ms: i64,
    /// The longest backoff before votes are resent
    /// (`zookeeper.fastleader.maxNotificationInterval`), ms.
    pub notification_interval_max_ms: i64,
    /// Whether a newer configuration is adopted before the vote that carries it
    /// (`reconfigEnabled`).
    pub takes_configs: bool,
}

impl Default for Settings {
    fn default() -> Self {
        Settings {
            finalize_wait_ms: 200,
            notification_interval_min_ms: 200,
            notification_interval_max_ms: 60_000,
            takes_configs: false,
        }
    }
}

/// The inputs of an election.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Input {
    /// Look for a leader. No log write may be in flight.
    Start {
        /// Where the durable history ends. `None` if this server must not vote: it is an observer,
        /// or its disk is empty or damaged and that was not confirmed as intended.
        history_end: Option<HistoryEnd>,
    },
    /// As [`Input::Start`], for a server that offers no history of its own. It votes for nothing
    /// worse than this one.
    Support {
        /// The server with that history, possibly this one.
        candidate: ServerId,
        /// Where that server's history ends.
        history_end: HistoryEnd,
    },
    /// As [`Input::Start`], for a voter that casts no vote, but may follow the leader of the others.
    StandBack,
    /// The role that was decided on has ended. Votes are kept until the next start.
    Stop,
    /// A reconfiguration or a transfer designated the leader, so no election is held.
    Appointed {
        /// The designated leader.
        leader: ServerId,
        /// Where this server's history ends.
        history_end: HistoryEnd,
    },
    /// The leader decided on is established.
    Established {
        /// Its epoch.
        epoch: crate::Epoch,
    },
    /// A notification came.
    Notification {
        /// The sender.
        from: ServerId,
        /// The notification.
        notification: Notification,
    },
    /// See [`crate::member::Input::Oracle`].
    Oracle {
        /// Until when this server may decide alone.
        until_ms: i64,
    },
    /// There is a connection to this server again.
    LinkUp(ServerId),
    /// Nothing answers at this server's address.
    LinkDown(ServerId),
    /// The configuration changed.
    Configured {
        /// The quorums now in force.
        quorums: Box<Quorums>,
        /// The committed configuration as text.
        config: ConfigText,
        /// The proposed configuration, if any.
        proposed: Option<ConfigText>,
        /// Whether this server is an observer in it.
        observes: bool,
    },
    /// [`super::Election::poll_timeout`] has passed.
    Timeout,
}

/// The outputs of an election.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Output {
    /// Send this; only the newest for each server matters.
    Send {
        /// The recipient.
        to: ServerId,
        /// The notification.
        notification: Notification,
    },
    /// Connect to those voters that there is no connection to.
    Reconnect,
    /// There is a leader.
    Decided {
        /// What this server does now.
        state: ServerState,
        /// The vote it settled on.
        vote: Vote,
    },
    /// A voter looks for a leader while this server leads.
    VoterLooking {
        /// The voter.
        voter: ServerId,
        /// The epoch of the history that it votes for.
        peer_epoch: i64,
    },
    /// While this server is looking, a peer reported a newer configuration, committed or proposed.
    /// The vote that came with it was ignored.
    NewerConfig {
        /// The sender.
        from: ServerId,
        /// Its notification.
        notification: Notification,
    },
}
