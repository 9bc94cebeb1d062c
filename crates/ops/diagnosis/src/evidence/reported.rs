//! What a named server says about the members that this machine cannot examine.

use admin_types::members::Member;

use super::{Evidence, Reach, Server};

impl Evidence {
    /// The ports between servers need not be open to a workstation. Those of a member that serves
    /// count as open.
    pub(super) fn trust_reported(&mut self) {
        for port in &mut self.peer_ports {
            if self.reported.member(port.id.0).is_some_and(|member| member.role.has_leader()) {
                port.reach = Reach::Open;
            }
        }
    }

    /// The reported members whose own client port was not examined.
    pub(crate) fn only_reported(&self) -> Vec<&Member> {
        let members = self.members();
        let is_examined = |id| {
            id == self.reported.server
                || members.iter().any(|member| member.id.0 == id && member.server.is_some())
        };
        self.reported.members.iter().filter(|member| !is_examined(member.id)).collect()
    }

    /// Whether the ensemble has members that were neither examined nor reported.
    pub(crate) fn has_unknown_members(&self) -> bool {
        let is_member =
            |server: &Server| matches!(server.mode(), Some("leader" | "follower" | "observer"));
        // Without a server list, there is probably at least one more.
        let count = self.list().map_or(2, |list| list.members.len());
        self.configs.is_empty()
            && self.reported.members.is_empty()
            && self.servers.iter().any(is_member)
            && self.servers.len() < count
    }
}
