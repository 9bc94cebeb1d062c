//! Joins all evidence about one member of the server list.

use config::{Member, ServerId};

use super::{Evidence, PeerPort, Purpose, Reach, Server, owner_pid};
use crate::system;

/// What was seen of one member of the server list.
#[derive(Debug)]
pub(crate) struct MemberState<'a> {
    pub(crate) id: ServerId,
    pub(crate) host: String,
    pub(crate) is_voter: bool,
    /// Whether its process runs on this machine.
    pub(crate) runs_here: bool,
    /// Its client port, if the number is known.
    pub(crate) server: Option<&'a Server>,
    /// Its election and quorum ports.
    pub(crate) ports: Vec<&'a PeerPort>,
}

impl MemberState<'_> {
    /// Whether it runs, or at least seems to, because its election port is open.
    pub(crate) fn is_running(&self) -> bool {
        self.is_known_to_run() || self.is_election_port_open() && self.displaced_by().is_none()
    }

    /// Whether its process was seen, or has answered.
    pub(crate) fn is_known_to_run(&self) -> bool {
        self.runs_here || self.server.is_some_and(Server::is_zookeeper)
    }

    /// Its election port, if another program has that. While its client port is not known to be
    /// closed, that program may be a proxy in front of it.
    pub(crate) fn displaced_by(&self) -> Option<&PeerPort> {
        self.server.filter(|server| server.reach != Reach::Open)?;
        self.port(Purpose::Election).filter(|port| port.other_program.is_some())
    }

    /// Whether its election port can be reached.
    pub(crate) fn is_election_port_open(&self) -> bool {
        self.ports.iter().any(|port| port.purpose == Purpose::Election && port.reach == Reach::Open)
    }

    /// Whether every port refuses connections, as those of a stopped server do.
    pub(crate) fn looks_stopped(&self) -> bool {
        !self.runs_here && self.reaches().all(|reach| *reach == Reach::Refused)
    }

    /// Whether some port answers, if only with a refusal.
    pub(crate) fn is_host_up(&self) -> bool {
        self.reaches().any(|reach| matches!(reach, Reach::Open | Reach::Refused))
    }

    pub(crate) fn port(&self, purpose: Purpose) -> Option<&PeerPort> {
        self.ports.iter().copied().find(|port| port.purpose == purpose)
    }

    fn reaches(&self) -> impl Iterator<Item = &Reach> {
        let ports = self.ports.iter().map(|port| &port.reach);
        ports.chain(self.server.map(|server| &server.reach))
    }
}

impl Evidence {
    /// Looks who listens on the local ports of the members that are not known to serve.
    pub(super) fn find_other_programs(&mut self) {
        let is_here = |host: &str| {
            self.host(host).is_some_and(|host| host.machine.as_deref() == Some("here"))
        };
        let mut members = self.members();
        members.retain(|member| {
            is_here(&member.host) && !member.server.is_some_and(Server::is_serving)
        });
        let ids: Vec<ServerId> = members.iter().map(|member| member.id).collect();
        // This process may be a server that examines itself.
        let is_other = |pid| pid != std::process::id() && !system::is_server(pid);
        for port in &mut self.peer_ports {
            if port.reach == Reach::Open && ids.contains(&port.id) {
                let owner = net::port_owner(port.port);
                port.other_program = owner.filter(|owner| owner_pid(owner).is_some_and(is_other));
            }
        }
    }

    /// The members of the server list.
    pub(crate) fn members(&self) -> Vec<MemberState<'_>> {
        let Some(list) = self.list() else { return Vec::new() };
        let runs_here = |id| {
            let mut running = self.configs.iter().filter(|config| config.process.is_some());
            running.any(|config| config.server_id() == Some(id))
        };
        let state = |member: &Member| MemberState {
            id: member.id,
            host: member.addresses.first().map(|at| at.host.clone()).unwrap_or_default(),
            is_voter: list.voters().any(|voter| voter.id == member.id),
            runs_here: runs_here(member.id),
            server: self.server_of(member),
            ports: self.peer_ports.iter().filter(|port| port.id == member.id).collect(),
        };
        list.members.values().map(state).collect()
    }
}
