//! Evidence for the short diagnosis: no data files, no admin servers, short timeouts.

use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use config::{Member, SystemProperties};

use super::client_tls::ClientTls;
use super::gather::here;
use super::parallel::Job;
use super::probes::{Fact, connect, ports_of, query};
use super::{ConfigFile, Evidence, Installation, Purpose, Server, ServerProcess};

const TIMEOUT: Duration = Duration::from_secs(1);
/// For a round of jobs: a lookup, a connection and an answer.
const ROUND_TIME: Duration = Duration::from_secs(3);

/// The caller of the diagnosis, which limits what it may probe.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    /// A server whose start has failed. No connection is opened.
    FailedStart,
    /// A server about itself. No connection is opened.
    OwnSetup,
    /// A server about itself and the other members.
    OwnNetwork,
    /// A script about a server that may be running.
    Script,
    /// A script about a server that serves. It may be a liveness probe, so no name is looked up and
    /// no connection is opened.
    Serving,
}

impl Evidence {
    pub(crate) fn of_one_server(
        path: &Path,
        properties: &SystemProperties,
        scope: Scope,
    ) -> io::Result<Self> {
        let installation = Installation::find(Some(path));
        let process = match scope {
            Scope::FailedStart => None,
            Scope::OwnSetup | Scope::OwnNetwork => Some(ServerProcess::current()),
            Scope::Script | Scope::Serving => ServerProcess::find(path),
        };
        let is_running = process.is_some();
        let config = ConfigFile::read(path, properties, &installation, process)?;
        let is_member = config.is_member();
        let mut evidence = Evidence { configs: vec![config], installation, ..Evidence::default() };
        if scope == Scope::Serving {
            return Ok(evidence);
        }
        evidence.round(evidence.host_jobs());
        if matches!(scope, Scope::FailedStart | Scope::OwnSetup) {
            return Ok(evidence);
        }
        evidence.has_probed_network = is_running && is_member;
        let list = evidence.list().filter(|_| evidence.has_probed_network);
        let members: Vec<Member> =
            list.into_iter().flat_map(|list| list.members.into_values()).collect();
        let mut addresses: Vec<_> =
            members.iter().flat_map(|member| evidence.client_address(member)).collect();
        if !is_running {
            // Its process may be hidden from this user.
            let own = evidence.configs[0].client_address();
            addresses.extend(own.map(|(host, port)| (here(&host).to_owned(), port)));
        }
        let client_tls = ClientTls::find(&evidence).without_pipes();
        let mut jobs = evidence.own_port_jobs(TIMEOUT);
        for (host, port) in addresses {
            jobs.extend(query(&host, port, false, TIMEOUT, &client_tls, &["srvr"]));
        }
        evidence.round(jobs);
        let mut jobs = Vec::new();
        for member in &members {
            for address in &member.addresses {
                for (port, purpose) in ports_of(address) {
                    if evidence.is_worth_probing(member, purpose) {
                        jobs.push(connect(member.id, &address.host, port, purpose, TIMEOUT));
                    }
                }
            }
        }
        evidence.round(jobs);
        evidence.find_other_programs();
        Ok(evidence)
    }

    fn round(&mut self, jobs: Vec<Job<Fact>>) {
        self.run_jobs(jobs, Instant::now() + ROUND_TIME);
    }

    pub(crate) fn is_own_server_serving(&self) -> bool {
        let own = self.configs[0].own_member().and_then(|own| self.server_of(own));
        own.is_some_and(Server::is_serving)
    }

    /// While this server serves clients, no probe may leave a line in another server's log. A leader
    /// logs each connection, Java also one to its election port.
    fn is_worth_probing(&self, member: &Member, purpose: Purpose) -> bool {
        if !self.is_own_server_serving() {
            return true;
        }
        let serving = self.server_of(member).filter(|server| server.is_serving());
        match purpose {
            Purpose::Election => serving.is_none_or(Server::is_oxkeeper),
            Purpose::Quorum => serving.is_some_and(|server| server.mode() != Some("leader")),
        }
    }
}
