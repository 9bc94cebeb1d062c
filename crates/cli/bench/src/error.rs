//! The errors of the load generator.

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;

/// Why a benchmark could not be run.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The options do not fit together.
    #[error("{0}")]
    Options(String),
    /// A server's name has no address.
    #[error("server {server}: {source}; give host:port")]
    Resolve {
        /// The name.
        server: String,
        /// What the system said.
        source: io::Error,
    },
    /// A connection failed.
    #[error("connection to {server}: {source}")]
    Connection {
        /// The server.
        server: SocketAddr,
        /// What the system said.
        source: io::Error,
    },
    /// The server answered a handshake with a refusal.
    #[error("{server} refused the session")]
    SessionRefused {
        /// The server.
        server: SocketAddr,
    },
    /// A node could not be made or removed.
    #[error("{server} answered {code} to the {what} of {path}")]
    Node {
        /// The server.
        server: SocketAddr,
        /// The request, such as `create`.
        what: &'static str,
        /// The node.
        path: String,
        /// The code's name.
        code: String,
    },
    /// The nodes of the run could not be removed.
    #[error(
        "{cause}. {folder} is left behind; remove it with: oxkeeper cli -server {server} deleteall {folder}"
    )]
    LeftBehind {
        /// The server.
        server: SocketAddr,
        /// The run's folder.
        folder: String,
        /// Why.
        cause: Box<Error>,
    },
    /// The epoll instance failed.
    #[error("waiting for connections: {0}")]
    Wait(#[source] io::Error),
    /// The usage of a process cannot be read.
    #[error("usage of process {pid}: {source}")]
    Usage {
        /// The process.
        pid: u32,
        /// What the system said.
        source: io::Error,
    },
    /// The result could not be written.
    #[error("{path}: {source}")]
    File {
        /// The file.
        path: PathBuf,
        /// What the system said.
        source: io::Error,
    },
    /// The report could not be printed.
    #[error("cannot write to standard output: {0}")]
    Output(#[source] io::Error),
    /// The report includes failures.
    #[error(
        "{errors} requests failed and {lost} connections were lost during the measurement. \
             The server's log has the cause, such as a request above jute.maxbuffer, the memory \
             limit or a tenant limit"
    )]
    Incomplete {
        /// Requests that were answered with an error.
        errors: u64,
        /// Connections that ended early.
        lost: u64,
    },
    /// A thread of the load generator ended with a panic.
    #[error("a thread of the load generator died; this is a bug of the benchmark")]
    WorkerDied,
}
