//! Counts a server once that was reached at two addresses, such as its own and a balancer's.

use super::{Evidence, Server};

impl Evidence {
    /// Keeps two servers with one id only if they are shown to be two.
    pub(super) fn merge_aliases(&mut self) {
        let mut at = 0;
        while let Some(server) = self.servers.get(at) {
            let is_alias = |other: &Server| self.is_same(other, server) != Some(false);
            let Some(first) = self.servers[..at].iter().position(is_alias) else {
                at += 1;
                continue;
            };
            let other = &self.servers[first];
            if self.is_same(other, server).is_none() {
                let (one, two) = (other.address(), server.address());
                self.missed
                    .push(format!("whether {one} and {two} are one server, as their id says"));
            }
            // A balancer may have sent each word to another server.
            if self.is_at_own_address(server) && !self.is_at_own_address(other) {
                self.servers.swap(first, at);
            }
            let alias = self.servers.remove(at);
            self.servers[first].is_named |= alias.is_named;
            self.servers[first].aliases.push(alias.address());
        }
    }

    /// `None` if they tell one id, and nothing shows whether they are one process.
    fn is_same(&self, one: &Server, other: &Server) -> Option<bool> {
        if let (Some(one), Some(other)) = (one.process(), other.process()) {
            return Some(one == other);
        }
        let are_two = one.id().is_none()
            || one.id() != other.id()
            || self.is_at_own_address(one) && self.is_at_own_address(other);
        are_two.then_some(false)
    }

    /// Whether it was reached on a host of the server list, at a port that it has itself.
    fn is_at_own_address(&self, server: &Server) -> bool {
        let is_its_host = |host: &String| {
            let machine = self.host(host).and_then(|known| known.machine.as_ref());
            *host == server.host || machine.is_some() && machine == server.machine.as_ref()
        };
        let is_listed = self.list().is_none_or(|list| {
            list.members
                .values()
                .flat_map(|member| &member.addresses)
                .any(|at| is_its_host(&at.host))
        });
        let ports = ["clientPort", "secureClientPort"].map(|key| server.setting(key));
        let port = server.port.to_string();
        is_listed && (ports == [None, None] || ports.contains(&Some(&port)))
    }
}
