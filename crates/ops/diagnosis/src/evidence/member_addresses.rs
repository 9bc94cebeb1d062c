//! Finds where the listed members serve clients.

use config::Member;
use net::is_wildcard;

use super::{ConfigFile, Evidence, Server};

impl Evidence {
    /// The server at the client port of a member, or else the one that tells its id.
    pub fn server_of(&self, member: &Member) -> Option<&Server> {
        let by_id = || self.servers.iter().find(|server| server.id() == Some(member.id.0));
        self.server_at_address_of(member).or_else(by_id)
    }

    pub(super) fn server_at_address_of(&self, member: &Member) -> Option<&Server> {
        let (host, port) = self.client_address(member)?;
        let here = "here".to_owned();
        let known = self.host(&host).and_then(|known| known.machine.as_ref());
        let machine = if host == "localhost" { Some(&here) } else { known };
        let is_there = |server: &Server| {
            server.host == host || (machine.is_some() && server.machine.as_ref() == machine)
        };
        self.servers.iter().find(|server| server.port == port && is_there(server))
    }

    /// Where a member serves clients: by the list, by its own configuration, or else at the port
    /// that this one has.
    pub(super) fn client_address(&self, member: &Member) -> Option<(String, u16)> {
        let host = &member.addresses.first()?.host;
        if let Some(client) = &member.client {
            let own = client.host.as_ref().filter(|host| !is_wildcard(host));
            return Some((own.unwrap_or(host).clone(), client.port));
        }
        let port = |config: &ConfigFile| {
            let port = config.number("clientPort").or_else(|| config.number("secureClientPort"));
            u16::try_from(port?).ok()
        };
        let own = self.configs.iter().find(|config| config.server_id() == Some(member.id));
        if let Some(own) = own {
            let bound = own.value("clientPortAddress").filter(|bound| !is_wildcard(bound));
            let is_resolved = self.host(host).is_none_or(|known| known.addresses.is_ok());
            let host = bound.unwrap_or(if is_resolved { host } else { "localhost" });
            return Some((host.to_owned(), port(own)?));
        }
        // Servers that share a machine have different client ports.
        let machine = |host: &String| self.host(host).and_then(|known| known.machine.clone());
        let is_same = |other: &String| {
            other == host || machine(other).is_some() && machine(other) == machine(host)
        };
        let is_alone_there = |other: &Member| {
            other.id == member.id || other.addresses.first().is_none_or(|at| !is_same(&at.host))
        };
        let list = self.list().filter(|list| list.members.values().all(is_alone_there))?;
        // With a network of their own for clients, the addresses of the others are unknown.
        let serves_at_listed_host = |config: &&ConfigFile| {
            config.value("clientPortAddress").is_none_or(|bound| {
                let mut listed = list.members.values().flat_map(|member| &member.addresses);
                is_wildcard(bound) || listed.any(|listed| listed.host == bound)
            })
        };
        let is_local = self.host(host).is_some_and(|known| known.is_local);
        let has_id = self.configs.iter().any(|config| config.server_id().is_some());
        let guess = self.configs.iter().filter(serves_at_listed_host).find_map(port);
        guess.filter(|_| !(is_local && has_id)).map(|port| (host.clone(), port))
    }
}
