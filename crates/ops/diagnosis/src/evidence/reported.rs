//! What a named server says about the members that this machine cannot examine.

use admin_types::members::Member;

use super::{Evidence, Reach};

impl Evidence {
    /// The ports between servers need not be open to a workstation. Those of a member that serves, and
    /// that the named server reaches, count as open.
    pub(super) fn trust_reported(&mut self) {
        for port in &mut self.peer_ports {
            if self.reported.iter().any(|member| member.id == port.id.0 && serves(member)) {
                port.reach = Reach::Open;
            }
        }
    }

    /// The reported members whose own client port was not examined.
    pub(crate) fn only_reported(&self) -> Vec<&Member> {
        let members = self.members();
        let is_examined =
            |id| members.iter().any(|member| member.id.0 == id && member.server.is_some());
        self.reported.iter().filter(|member| !is_examined(member.id)).collect()
    }

    /// Whether the server list has members that were neither examined nor reported.
    pub(crate) fn has_unknown_members(&self) -> bool {
        self.configs.is_empty()
            && self.reported.is_empty()
            && self.members().len() > self.servers.len()
    }
}

pub(crate) fn serves(member: &Member) -> bool {
    member.role.has_leader() && member.problem.is_none()
}
