use std::fmt::Display;

use proto::Zxid;

use crate::OutOfMemory;

/// Why a history cannot be read from a position.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The server has no quorum, or lost it since the reader began.
    #[error("this server is not serving with a quorum. Retry, or ask another server")]
    NotServing,
    /// What follows the position was purged, reached this server as a snapshot, or was replaced.
    #[error(
        "the history after {position} was purged from this server, or replaced by a restore; the \
         oldest position left is {oldest}. Ask another server, or read the current state and continue from there"
    )]
    Purged {
        /// The reader's position.
        position: Zxid,
        /// The oldest position after it that can be read from.
        oldest: Zxid,
    },
    /// The server has not reached the position.
    #[error(
        "position {position} is ahead of this server, which is at {applied}. Retry, or check that \
         the position comes from this ensemble"
    )]
    Ahead {
        /// The reader's position.
        position: Zxid,
        /// The last transaction that is applied here.
        applied: Zxid,
    },
    /// The history has no such transaction.
    #[error(
        "position {position} is not in this server's history. It comes from another ensemble, or \
         from before a restore: read the current state and continue from there"
    )]
    Unknown {
        /// The reader's position.
        position: Zxid,
    },
    /// A file is damaged or cannot be read.
    #[error("cannot read the history: {0}. Check the files with `oxkeeper doctor`")]
    Unreadable(String),
    /// The account of the reader has no room.
    #[error(transparent)]
    OutOfMemory(#[from] OutOfMemory),
}

impl Error {
    pub(crate) fn in_txn<E: Display>(zxid: Zxid) -> impl FnOnce(E) -> Self {
        move |error| Error::Unreadable(format!("transaction {zxid}: {error}"))
    }
}

impl From<storage::Error> for Error {
    fn from(error: storage::Error) -> Self {
        Error::Unreadable(error.to_string())
    }
}
