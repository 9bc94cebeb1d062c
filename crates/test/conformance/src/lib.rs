//! Checks of whole servers from the outside.
//!
//! - [`differential`]: the same random requests to Java and Oxkeeper, every reply compared.
//! - [`faults`]: an ensemble under a [`workload`] while servers, disks and links fail; [`history`]
//!   checks what the clients saw.
//! - [`kill9`]: crash recovery of a standalone server under load.
//! - [`swap`]: one dataDir handed back and forth between Java and Oxkeeper.
//! - [`fuzz`]: a target for every parser of outside input.
//!
//! [`dump`] reads a server's tree and [`files`] its logs, with other code than the server's own.

pub mod differential;
pub mod dump;
pub mod faults;
pub mod files;
pub mod fuzz;
pub mod history;
pub mod kill9;
pub mod population;
pub mod recovery;
pub mod restore_points;
pub mod rng;
pub mod swap;
pub mod workload;

use std::io;
use std::path::{Path, PathBuf};

use proto::OpCode;
use proto::jute::Reader;

use testkit::client::{Body, Client};
use testkit::{client, ensemble, probe, process};

/// Why a check could not be carried out. Wrong behaviour of a server is not an error but a finding
/// in the report.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A server could not be started or stopped.
    #[error(transparent)]
    Process(#[from] process::Error),
    /// An ensemble did not do what it had to.
    #[error(transparent)]
    Ensemble(#[from] ensemble::Error),
    /// A request failed that must not.
    #[error("{doing}: {source}")]
    Client {
        /// What was tried.
        doing: String,
        /// How it failed.
        source: client::Error,
    },
    /// A file of the test could not be read or changed.
    #[error("{}: {source}", path.display())]
    File {
        /// The file.
        path: PathBuf,
        /// The system error.
        source: io::Error,
    },
    /// A four-letter word failed.
    #[error(transparent)]
    Probe(#[from] probe::Error),
    /// A transaction log that does not have the format.
    #[error("{}: no record at offset {offset}: {reason}", path.display())]
    Log {
        /// The log.
        path: PathBuf,
        /// Where.
        offset: u64,
        /// Why not.
        reason: &'static str,
    },
}

impl Error {
    pub(crate) fn file(path: &Path) -> impl FnOnce(io::Error) -> Error {
        let path = path.to_path_buf();
        move |source| Error::File { path, source }
    }
}

/// Adds the attempted action to the error of a failed request.
trait Context<T> {
    /// Adds the words to the error.
    fn context(self, what: &str) -> Result<T, Error>;
}

impl<T> Context<T> for Result<T, client::Error> {
    fn context(self, what: &str) -> Result<T, Error> {
        self.map_err(|source| Error::Client { doing: what.to_owned(), source })
    }
}

/// The body of the next reply, which answers `op`; a result code other than OK is an error.
fn receive_body(client: &mut Client, op: OpCode) -> Result<Body, client::Error> {
    let reply = client.receive_reply()?;
    match reply.header.err {
        0 => Ok(Body::decode(op, &mut Reader::new(&reply.body))?),
        code => Err(client::Error::Refused(code)),
    }
}

/// The property that makes [`SUPER_AUTH`] the super user, on Java and here alike.
pub const SUPER_PROPERTY: (&str, &str) = (
    "zookeeper.DigestAuthenticationProvider.superDigest",
    // Base64 of the SHA-1 of "super:proof".
    "super:3/1C1tu5gHki2ujupdutfbTntRM=",
);

/// The credentials of the super user.
pub const SUPER_AUTH: &[u8] = b"super:proof";
