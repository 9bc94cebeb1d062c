use std::fmt;
use std::net::SocketAddr;

use super::Error;
use super::profile::Profile;
use testkit::ensemble::{Ensemble, EnsembleOptions, HEARTBEAT_TIMEOUT, Mode, MyId};
use testkit::io_threads;
use testkit::java::ServerKind;
use testkit::process::ServerProcess;

/// Where the clients of a round connect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// A standalone server.
    Standalone,
    /// The leader of an ensemble.
    Leader,
    /// A follower.
    Follower,
    /// An observer.
    Observer,
    /// All three, from one to the next.
    Everywhere,
}

/// The roles in an ensemble. Rounds take them in turn.
pub const ROLES: &[Role] = &[Role::Follower, Role::Leader, Role::Observer, Role::Everywhere];

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Role::Standalone => "standalone",
            Role::Leader => "leader",
            Role::Follower => "follower",
            Role::Observer => "observer",
            Role::Everywhere => "everywhere",
        })
    }
}

/// The servers that a round talks to, with those they need. Dropping it kills them.
#[derive(Debug)]
pub enum Subject {
    /// A standalone server.
    Standalone(ServerProcess),
    /// Some of a leader, a follower and an observer.
    Members(Ensemble, Vec<MyId>),
}

impl Subject {
    /// Starts them on fresh files; an ensemble is led by a server of the kind `leader`.
    ///
    /// # Errors
    /// [`Error::Process`] and [`Error::Ensemble`].
    pub fn start(
        kind: ServerKind,
        leader: ServerKind,
        profile: Profile,
        role: Role,
        round: usize,
    ) -> Result<Self, Error> {
        let wanted = match role {
            Role::Standalone => {
                let options = profile.options().io_threads(io_threads::alternate(round));
                return Ok(Subject::Standalone(options.start(kind)?));
            }
            Role::Leader => vec![Mode::Leader],
            Role::Follower => vec![Mode::Follower],
            Role::Observer => vec![Mode::Observer],
            Role::Everywhere => vec![Mode::Leader, Mode::Follower, Mode::Observer],
        };
        let server = profile
            .options()
            .config("initLimit", 30)
            .config("syncLimit", 8)
            .property(HEARTBEAT_TIMEOUT, 4000);
        // Of two new servers the second is elected.
        let options = EnsembleOptions::voters([kind, leader]).observers([kind]).server(server);
        // Each role gets the other I/O thread count in its next turn.
        let ensemble = options.alternate_io_threads(Some(round / ROLES.len())).start()?;
        let is = |id: &MyId, mode: &Mode| ensemble.mode(*id) == Some(*mode);
        let found =
            wanted.iter().filter_map(|mode| ensemble.ids().into_iter().find(|id| is(id, mode)));
        let found = found.collect();
        Ok(Subject::Members(ensemble, found))
    }

    /// Where clients connect.
    pub fn addrs(&self) -> Vec<SocketAddr> {
        match self {
            Subject::Standalone(server) => vec![server.client_addr()],
            Subject::Members(ensemble, ids) => ids.iter().map(|id| ensemble.addr(*id)).collect(),
        }
    }

    /// The ports on which the ensemble speaks among itself.
    pub fn peer_ports(&self) -> Vec<u16> {
        let Subject::Members(ensemble, _) = self else { return Vec::new() };
        let addrs = ensemble.ids().into_iter().map(|id| ensemble.peer_addrs(id));
        addrs.flat_map(|(quorum, election)| [quorum.port(), election.port()]).collect()
    }

    /// What they have printed.
    pub fn output(&self) -> String {
        match self {
            Subject::Standalone(server) => server.output(),
            Subject::Members(ensemble, ids) => ids.iter().map(|id| ensemble.output(*id)).collect(),
        }
    }

    /// Whether no server has exited.
    pub fn is_running(&mut self) -> bool {
        match self {
            Subject::Standalone(server) => server.is_running(),
            Subject::Members(ensemble, _) => ensemble.awake().len() == ensemble.ids().len(),
        }
    }
}
