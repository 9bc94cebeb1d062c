//! Why a backup, a restore or an undelete fails.

use std::fmt::Display;
use std::io;
use std::path::Path;

use ops::{Failure, admin_port};

pub type Result<T, E = Error> = std::result::Result<T, E>;

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error(transparent)]
    Admin(#[from] admin_port::Error),
    #[error(
        "{0} does not serve its history: it is Apache ZooKeeper. Name another \
         member with --admin, or use `oxkeeper restore --from` its data directory"
    )]
    Unsupported(String),
    /// A file or a bucket cannot be read or written; a retry may succeed.
    #[error("cannot {action} {place}: {cause}")]
    Io { action: &'static str, place: String, cause: String },
    /// The destination of a backup has no room.
    #[error("cannot write {place}: {cause}. Free some space there, or pass a shorter --keep")]
    Full { place: String, cause: String },
    /// A file of a backup is not what its manifest says.
    #[error("{file} {problem}")]
    Damaged { file: String, problem: String },
    #[error(transparent)]
    Storage(#[from] storage::Error),
    #[error("{}", .0.message)]
    Command(Failure),
    #[error("{0}")]
    Refused(String),
}

impl Error {
    pub fn io(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> Self {
        move |error| Error::Io {
            action,
            place: path.display().to_string(),
            cause: error.to_string(),
        }
    }

    pub fn damaged(file: String, problem: impl Display) -> Self {
        Error::Damaged { file, problem: problem.to_string() }
    }
}

impl From<Failure> for Error {
    fn from(failure: Failure) -> Self {
        Error::Command(failure)
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        match error {
            Error::Command(failure) => failure,
            Error::Admin(error) => error.into(),
            error => Failure::new(error.to_string()),
        }
    }
}

/// Returns [`Error::Refused`] with a formatted message.
macro_rules! refuse {
    ($($message:tt)*) => {
        return Err($crate::error::Error::Refused(format!($($message)*)).into())
    };
}
pub(crate) use refuse;
