//! The reasons for which a leader transfer is refused or cancelled.

use thiserror::Error;

/// Why leadership is not transferred. The numbers are sent between servers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum TransferError {
    /// No leader is established.
    #[error("there is no leader at the moment; try again")]
    NoLeader = 0,
    /// The leader cannot hand over.
    #[error(
        "the leader is a Java server, or this server learns from an observer \
         master; restart the leader to have another one elected"
    )]
    LeaderUnsupported = 1,
    /// Something else is in progress.
    #[error("another transfer or a reconfiguration is in progress; try again")]
    Busy = 2,
    /// The target cannot lead now.
    #[error("it is not a voter that is synchronized with the leader")]
    NotAFollower = 3,
    /// The target cannot take over.
    #[error("it is a Java server")]
    TargetUnsupported = 4,
    /// The target is too far behind, or did not answer.
    #[error("it has not caught up in time; check its disk and network")]
    TargetLags = 5,
    /// The new leader would have to wait for an election among the others.
    #[error(
        "the synchronized voters that support a transfer are no quorum; the others are down or \
         Java servers"
    )]
    NoQuorum = 6,
}

impl TransferError {
    pub(crate) fn from_code(code: u8) -> Self {
        use TransferError::*;
        let all =
            [NoLeader, LeaderUnsupported, NotAFollower, TargetUnsupported, TargetLags, NoQuorum];
        all.into_iter().find(|error| *error as u8 == code).unwrap_or(Busy)
    }
}
