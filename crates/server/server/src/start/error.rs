//! Why a server does not start, and the exit code for each cause.

use std::io;

use config::ExitCode;
use net::ListenError;
use persistence::OpenError;
use storage::{DirsError, RecoveryError};
use thiserror::Error;

use crate::clients::auth::jaas::SaslError;
use crate::ensemble::EnsembleError;

/// Why a server does not start.
#[derive(Debug, Error)]
pub enum StartError {
    /// The configuration names no port for clients.
    #[error(
        "no client port is configured: set clientPort or secureClientPort in the configuration"
    )]
    NoClientPort,
    /// Client TLS cannot be set up.
    #[error("cannot set up client TLS: {0}")]
    Tls(#[from] tls::Error),
    /// None of the enforced authentication schemes is supported.
    #[error(
        "clients must authenticate with one of [{0}] (enforce.auth.schemes or \
         sessionRequireClientSASLAuth), but none of these is supported: use digest, ip, x509, \
         sasl or ensemble"
    )]
    EnforcedSchemes(String),
    /// Client SASL cannot be set up.
    #[error("cannot set up client SASL: {0}")]
    Sasl(#[from] SaslError),
    /// A data directory is unusable, or locked by another server.
    #[error("{0}")]
    Datadir(#[from] DirsError),
    /// The client port cannot be bound.
    #[error("{0}")]
    Listen(#[from] ListenError),
    /// The data cannot be recovered from the files on disk.
    #[error("{0}")]
    Recovery(#[from] RecoveryError),
    /// A file cannot be written.
    #[error("{0}")]
    Storage(#[from] storage::Error),
    /// The files on disk are damaged, and no other server can repair them.
    #[error("{0}")]
    Open(#[from] OpenError),
    /// The ensemble configuration is unusable.
    #[error("{0}")]
    Ensemble(#[from] EnsembleError),
    /// The system refused a thread, a descriptor or random numbers.
    #[error("cannot obtain {what} from the operating system: {source}")]
    System {
        /// The resource that was requested.
        what: &'static str,
        /// The operating system's error.
        source: io::Error,
    },
}

impl StartError {
    /// The exit code of the process.
    pub fn exit_code(&self) -> ExitCode {
        match self {
            StartError::Ensemble(EnsembleError::Sasl(_)) => ExitCode::Unexpected,
            StartError::NoClientPort
            | StartError::Tls(_)
            | StartError::EnforcedSchemes(_)
            | StartError::Ensemble(_) => ExitCode::InvalidInvocation,
            StartError::Datadir(_) => ExitCode::DatadirNotAccessible,
            _ => ExitCode::Unexpected,
        }
    }
}
