//! One member: its addresses, its files and its current process.

use std::fs;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::{Description, Error, MyId};
use crate::faults::Faults;
use crate::java::ServerKind;
use crate::process::{ServerProcess, Starvation, four_letter_word, free_port, loopback};

/// The mode that a server reports (`srvr`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[allow(missing_docs, reason = "the names are the words")]
pub enum Mode {
    Leader,
    Follower,
    Observer,
    ReadOnly,
    Standalone,
}

impl Mode {
    fn from_word(word: &str) -> Option<Self> {
        Some(match word {
            "leader" => Mode::Leader,
            "follower" => Mode::Follower,
            "observer" => Mode::Observer,
            "read-only" => Mode::ReadOnly,
            "standalone" => Mode::Standalone,
            _ => return None,
        })
    }
}

/// A server on a loaded machine answers in milliseconds; one that is stopped never does.
const STATUS_TIMEOUT: Duration = Duration::from_secs(2);

/// What the server at this address is, if it serves.
pub fn status(server: SocketAddr) -> Option<Mode> {
    let answer = four_letter_word(server, "srvr", STATUS_TIMEOUT).ok()?;
    Mode::from_word(net::Srvr(&answer).mode()?)
}

/// One member of the ensemble.
#[derive(Debug)]
pub(super) struct Member {
    pub(super) id: MyId,
    pub(super) kind: ServerKind,
    pub(super) is_observer: bool,
    pub(super) extras: Vec<(String, String)>,
    /// See [`super::Ensemble::set_server_list`].
    pub(super) server_list: Option<Vec<MyId>>,
    pub(super) client: SocketAddr,
    /// Where the others really connect.
    pub(super) quorum: SocketAddr,
    pub(super) election: SocketAddr,
    pub(super) data_dir: PathBuf,
    pub(super) disk: Option<Faults>,
    pub(super) server: Option<ServerProcess>,
    pub(super) is_paused: bool,
    pub(super) starvation: Option<Starvation>,
    /// What servers that are gone have printed.
    past_output: String,
}

impl Member {
    pub(super) fn new(
        id: MyId,
        description: &Description,
        peer_host: IpAddr,
        folder: &Path,
    ) -> Result<Self, Error> {
        let Description { kind, is_observer, extras } = description.clone();
        let member = Member {
            id,
            kind,
            is_observer,
            extras,
            server_list: None,
            client: loopback(free_port()?),
            quorum: SocketAddr::new(peer_host, free_port()?),
            election: SocketAddr::new(peer_host, free_port()?),
            data_dir: folder.join(format!("server-{id}")),
            disk: None,
            server: None,
            is_paused: false,
            starvation: None,
            past_output: String::new(),
        };
        member.make_data_dir()?;
        Ok(member)
    }

    fn make_data_dir(&self) -> Result<(), Error> {
        let error = |source| Error::File { path: self.data_dir.clone(), source };
        fs::create_dir_all(&self.data_dir).map_err(error)?;
        fs::write(self.data_dir.join("myid"), format!("{}\n", self.id)).map_err(error)
    }

    pub(super) fn add_disk(&mut self) -> Result<(), Error> {
        let error = |source| Error::File { path: self.data_dir.clone(), source };
        self.disk = Some(Faults::new().map_err(error)?);
        // The preloaded library compares it with the paths of open files.
        self.data_dir = self.data_dir.canonicalize().map_err(error)?;
        Ok(())
    }

    pub(super) fn wipe(&self) -> Result<(), Error> {
        let error = |source| Error::File { path: self.data_dir.clone(), source };
        fs::remove_dir_all(&self.data_dir).map_err(error)?;
        self.make_data_dir()
    }

    /// Its line in the server list, with the addresses where others are to find it.
    pub(super) fn line(&self, quorum: SocketAddr, election: SocketAddr) -> String {
        let role = if self.is_observer { ":observer" } else { "" };
        format!("{}:{}:{}{role}", quorum.ip(), quorum.port(), election.port())
    }

    pub(super) fn is_running(&mut self) -> bool {
        self.server.as_mut().is_some_and(ServerProcess::is_running)
    }

    /// Stops the server with `end`, and keeps what it printed.
    pub(super) fn end(&mut self, end: impl FnOnce(&mut ServerProcess)) {
        self.starvation = None;
        if let Some(mut server) = self.server.take() {
            end(&mut server);
            server.kill();
            self.past_output.push_str(&server.output());
        }
        self.is_paused = false;
    }

    /// Everything that servers have printed here.
    pub(super) fn output(&self) -> String {
        let present = self.server.as_ref().map(ServerProcess::output).unwrap_or_default();
        format!("{}{present}", self.past_output)
    }
}
