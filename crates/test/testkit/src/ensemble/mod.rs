//! Ensembles under test: servers of both kinds, voters and observers, from one description.
//!
//! ```no_run
//! # use testkit::ensemble::EnsembleOptions;
//! # use testkit::java::ServerKind::{Java, Ox};
//! let mut ensemble = EnsembleOptions::voters([Ox, Ox, Java]).observers([Ox]).start()?;
//! let leader = ensemble.wait_for_leader()?;
//! ensemble.kill(leader);
//! assert_ne!(ensemble.wait_for_leader()?, leader);
//! # Ok::<(), testkit::ensemble::Error>(())
//! ```
//!
//! A member keeps its ports and its dataDir for as long as the ensemble lives, across restarts: it
//! can be killed, wiped, and started again as a server of the other kind.

mod links;
mod member;
mod running;

use std::fmt::Display;
use std::io;
use std::net::{IpAddr, Ipv4Addr};
use std::path::PathBuf;

use crate::java::{ServerKind, ServerOptions};
use crate::{client, io_threads, process};

pub use links::{Flow, Links};
pub use member::{Mode, status};
pub use running::{Ensemble, TIMEOUT};

/// The property for the silence after which an Oxkeeper peer counts as failed, in ms.
pub const HEARTBEAT_TIMEOUT: &str = "zookeeper.oxkeeper.heartbeatTimeoutMs";

/// The value of `myid`: the members are numbered from 1 on.
pub type MyId = u8;

/// What can go wrong with an ensemble under test.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A server could not be started or signalled.
    #[error(transparent)]
    Process(#[from] process::Error),
    /// A file of the test could not be made or removed.
    #[error("{}: {source}", path.display())]
    File {
        /// The file or folder.
        path: PathBuf,
        /// The system error.
        source: io::Error,
    },
    /// A client could not connect.
    #[error("a client of server {id}: {source}")]
    Client {
        /// The server.
        id: MyId,
        /// How it failed.
        source: client::Error,
    },
    /// Something did not come true in time.
    #[error("timed out waiting until {what}; {state}")]
    Timeout {
        /// What was waited for.
        what: String,
        /// What every member does instead.
        state: String,
    },
}

/// The members of the ensemble and their configuration.
#[derive(Debug, Clone)]
pub struct EnsembleOptions {
    members: Vec<Description>,
    server: ServerOptions,
    has_links: bool,
    has_disks: bool,
    peer_host: IpAddr,
    founders: Option<MyId>,
    io_thread_index: Option<usize>,
}

#[derive(Debug, Clone)]
struct Description {
    kind: ServerKind,
    is_observer: bool,
    extras: Vec<(String, String)>,
}

impl EnsembleOptions {
    /// An ensemble of these voters, numbered from 1 on.
    pub fn voters(kinds: impl IntoIterator<Item = ServerKind>) -> Self {
        let server = ServerOptions::new()
            .config("tickTime", 500)
            .config("initLimit", 30)
            .config("syncLimit", 8)
            .config("maxClientCnxns", 0)
            // The default of 1.4 s lets a stall of a busy machine start an election that no test
            // expects. This is as long as syncLimit.
            .property(HEARTBEAT_TIMEOUT, 4000)
            .heap_mb(256);
        let options = EnsembleOptions {
            members: Vec::new(),
            server,
            has_links: false,
            has_disks: false,
            peer_host: Ipv4Addr::LOCALHOST.into(),
            founders: None,
            io_thread_index: Some(io_threads::index_of_test()),
        };
        options.with(kinds, false)
    }

    /// Adds observers, numbered after the existing members.
    #[must_use]
    pub fn observers(self, kinds: impl IntoIterator<Item = ServerKind>) -> Self {
        self.with(kinds, true)
    }

    fn with(mut self, kinds: impl IntoIterator<Item = ServerKind>, is_observer: bool) -> Self {
        let describe = |kind| Description { kind, is_observer, extras: Vec::new() };
        self.members.extend(kinds.into_iter().map(describe));
        self
    }

    /// Starts every member like this, instead of small and quick to elect.
    #[must_use]
    pub fn server(mut self, server: ServerOptions) -> Self {
        self.server = server;
        self
    }

    /// A variable in every member's environment.
    #[must_use]
    pub fn env(mut self, name: &str, value: impl Display) -> Self {
        self.server = self.server.env(name, value);
        self
    }

    /// The release of every Java member, see [`ServerOptions::java_release`].
    #[must_use]
    pub fn java_release(mut self, release: &str) -> Self {
        self.server = self.server.java_release(release);
        self
    }

    /// A line of every member's `zoo.cfg`.
    #[must_use]
    pub fn config(mut self, key: &str, value: impl Display) -> Self {
        self.server = self.server.config(key, value);
        self
    }

    /// A line of one member's `zoo.cfg`.
    ///
    /// # Panics
    /// When there is no such member.
    #[must_use]
    pub fn config_of(mut self, id: MyId, key: &str, value: impl Display) -> Self {
        let extras = &mut self.members[usize::from(id) - 1].extras;
        extras.push((key.to_owned(), value.to_string()));
        self
    }

    /// A `-Dname=value` of every member.
    #[must_use]
    pub fn property(mut self, name: &str, value: impl Display) -> Self {
        self.server = self.server.property(name, value);
        self
    }

    /// Member `id` gets [`io_threads::alternate`]`(index + id)` I/O threads; by default the index
    /// follows from the test's name. With `None` the server options decide.
    #[must_use]
    pub fn alternate_io_threads(mut self, index: Option<usize>) -> Self {
        self.io_thread_index = index;
        self
    }

    /// Clients may change the server list. At first only members up to this one are in it; every
    /// other one knows those and itself.
    #[must_use]
    pub fn founded_by(mut self, last: MyId) -> Self {
        self.founders = Some(last);
        self
    }

    /// Servers reach each other through [`Links`], which can be cut.
    #[must_use]
    pub fn with_links(mut self) -> Self {
        self.has_links = true;
        self
    }

    /// Members have disks that can be slow or hang, see [`Ensemble::slow_disk`]. It needs `cc`.
    #[must_use]
    pub fn with_disks(mut self) -> Self {
        self.has_disks = true;
        self
    }

    /// The address of the quorum and election ports, in the caller's own network namespace.
    #[must_use]
    pub fn peer_host(mut self, address: IpAddr) -> Self {
        self.peer_host = address;
        self
    }

    /// Makes folders and finds ports; no server runs yet.
    ///
    /// # Errors
    /// [`Error::Process`] and [`Error::File`].
    pub fn create(&self) -> Result<Ensemble, Error> {
        Ensemble::new(self)
    }

    /// Starts all members and returns when all of them serve.
    ///
    /// # Errors
    /// Any.
    pub fn start(&self) -> Result<Ensemble, Error> {
        let mut ensemble = self.create()?;
        ensemble.start_all()?;
        ensemble.wait_until_all_serve()?;
        Ok(ensemble)
    }
}
