//! The error of every recipe.

use oxkeeper_client::ErrorCode;

use crate::Loss;

/// Why a recipe failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// A request failed.
    #[error(transparent)]
    Client(#[from] oxkeeper_client::Error),
    /// The lock or leadership is no longer held.
    #[error("the lock is no longer held: {0}")]
    Lost(#[from] Loss),
    /// A node holds data that the recipe cannot use.
    #[error("{path}: {reason}")]
    InvalidData {
        /// The node.
        path: String,
        /// What is wrong with its data.
        reason: String,
    },
    /// An argument was rejected before anything was sent.
    #[error("{0}")]
    InvalidArgument(String),
}

impl Error {
    /// ZooKeeper's error code, if a request failed.
    pub fn code(&self) -> Option<ErrorCode> {
        match self {
            Error::Client(error) => Some(error.code()),
            _ => None,
        }
    }

    /// Whether the session has ended, so that only a new client can continue.
    pub fn is_session_expired(&self) -> bool {
        self.code() == Some(ErrorCode::SessionExpired)
    }
}

/// Turns one expected error code into `None`.
pub(crate) trait Tolerate<T> {
    fn tolerate(self, code: ErrorCode) -> Result<Option<T>, oxkeeper_client::Error>;
}

impl<T> Tolerate<T> for Result<T, oxkeeper_client::Error> {
    fn tolerate(self, code: ErrorCode) -> Result<Option<T>, oxkeeper_client::Error> {
        match self {
            Err(error) if error.code() == code => Ok(None),
            result => result.map(Some),
        }
    }
}
