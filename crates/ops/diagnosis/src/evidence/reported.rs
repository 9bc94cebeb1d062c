//! What a server has told an administrator about itself and the other members.

use admin_types::examination::{Examination, SelfReport};
use admin_types::members::{List, Member};
use net::Ports;

use super::admin::ahead_ms;
use super::{Evidence, Reach, Server};

/// The answers of one server to an administrator. Empty without such a login.
#[derive(Debug, Default)]
pub struct Reported {
    /// Its survey. A standalone server has no members here.
    pub list: List,
    /// What each member says about itself.
    pub examination: Examination,
    /// This machine's wall clock before the questions and after the answers.
    pub asked_ms: (i64, i64),
}

impl Evidence {
    /// Completes what this machine could see with what a server has told an administrator.
    pub fn add_reported(&mut self, reported: Reported) {
        for report in &reported.examination.reports {
            self.add_report(report, &reported);
        }
        // The ports between servers need not be open to a workstation.
        let is_workstation = self.configs.is_empty();
        for port in self.peer_ports.iter_mut().filter(|_| is_workstation) {
            if reported.list.member(port.id.0).is_some_and(|member| member.role.has_leader()) {
                port.reach = Reach::Open;
            }
        }
        self.reported = reported;
    }

    fn add_report(&mut self, report: &SelfReport, reported: &Reported) {
        let Some(ports) = Ports::parse(&report.ports) else { return };
        let is_it = |server: &Server| match server.process() {
            Some(process) => process == ports.process,
            None => server.id().is_some() && server.id() == ports.id,
        };
        let at = self.servers.iter().position(is_it).or_else(|| {
            self.servers.push(self.relayed(&ports, &reported.list)?);
            Some(self.servers.len() - 1)
        });
        let Some(server) = at.map(|at| &mut self.servers[at]) else { return };
        server.add_words(&report.words);
        server.ports = Some(ports);
        let (before_ms, after_ms) = reported.asked_ms;
        server.clock_ahead_ms.get_or_insert(ahead_ms(report.time_ms, before_ms, after_ms));
    }

    /// A member that this machine has not tried to reach. One that it has failed to reach keeps that
    /// finding.
    fn relayed(&self, ports: &Ports, list: &List) -> Option<Server> {
        let line = format!("server.{}={}", ports.id?, list.member(ports.id?)?.address.as_ref()?);
        let member = config::read_members(line.as_bytes()).ok()?.members.into_values().next()?;
        let host = &member.addresses.first()?.host;
        let port = ports.client.as_ref().or(ports.secure_client.as_ref())?.number;
        let was_tried = self.server_of(&member).is_some()
            || self.servers.iter().any(|server| server.host == *host && server.port == port);
        (!was_tried).then(|| Server::relayed(host, port))
    }

    /// The reported members that were not examined. A configuration is the better source.
    pub(crate) fn only_reported(&self) -> Vec<&Member> {
        let members = self.members();
        let is_examined = |id| {
            !self.configs.is_empty()
                || id == self.reported.list.server
                || members.iter().any(|member| member.id.0 == id && member.server.is_some())
        };
        self.reported.list.members.iter().filter(|member| !is_examined(member.id)).collect()
    }

    /// Whether the ensemble has members that were neither examined nor reported.
    pub(crate) fn has_unknown_members(&self) -> bool {
        let is_member =
            |server: &Server| matches!(server.mode(), Some("leader" | "follower" | "observer"));
        // Without a server list, there is probably at least one more.
        let count = self.list().map_or(2, |list| list.members.len());
        self.configs.is_empty()
            && self.reported.list.members.is_empty()
            && self.servers.iter().any(is_member)
            && self.servers.len() < count
    }
}
