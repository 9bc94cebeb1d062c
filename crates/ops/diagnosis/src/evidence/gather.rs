//! Chooses the probes for a request, and runs them in rounds within its time.

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use config::SystemProperties;
use net::is_wildcard;
use storage::DataDirs;
use tls::rustls::ClientConfig;

use super::client_tls::ClientTls;
use super::parallel::{Job, run_parallel};
use super::probes::{Fact, connect, ports_of, probe_tls_port, query, query_admin, resolve};
use super::server::WORDS;
use super::{
    ConfigFile, DataFiles, Evidence, Installation, OwnPort, Reach, Request, owner_pid,
    revocation_lists,
};
use crate::{Target, system};

/// One probe's timeout is this fraction of the total time: connect and query, and both again for
/// the members that the servers report.
const TIMEOUT_DIVISOR: u32 = 5;

impl Request {
    /// The timeout of one probe.
    pub(super) fn timeout(&self) -> Duration {
        self.time / TIMEOUT_DIVISOR
    }
}

impl Evidence {
    /// Runs all probes concurrently. Fails when a configuration cannot be read at all.
    pub fn gather(request: &Request) -> io::Result<Self> {
        Self::gather_with(request, None)
    }

    /// Gathers the evidence, with the caller's own keys for the TLS ports.
    pub fn gather_with(request: &Request, tls: Option<Arc<ClientConfig>>) -> io::Result<Self> {
        let evidence = Evidence { tls, ..Evidence::default() };
        evidence.gather_all(request, request, &SystemProperties::from_process([]))
    }

    /// For a server with these flags, without any write. A probe of the network gets `probe_timeout`, however long the
    /// data may take.
    pub fn gather_as(
        request: &Request,
        properties: &SystemProperties,
        probe_timeout: Duration,
    ) -> io::Result<Self> {
        let probes = Request { time: probe_timeout * TIMEOUT_DIVISOR, ..request.clone() };
        Evidence { is_read_only: true, ..Evidence::default() }
            .gather_all(request, &probes, properties)
    }

    fn gather_all(
        self,
        request: &Request,
        probes: &Request,
        properties: &SystemProperties,
    ) -> io::Result<Self> {
        let machine = system::machine(&request.system);
        let system = request.system.clone();
        let mut evidence = Evidence { machine, system, ..self };
        for target in &request.targets {
            if let Target::Config(path) = target {
                let named = |error| io::Error::other(format!("{}: {error}", path.display()));
                evidence.configs.push(ConfigFile::find(path, properties).map_err(named)?);
            }
        }
        let first = evidence.configs.first().map(|config| config.path.as_path());
        evidence.installation = Installation::find(first);
        // Only now: on a busy machine the steps above can use up the time of the first probes.
        let start = Instant::now();
        let soon = start + request.time * 2 / 3;
        let end = start + request.time;
        // Which ports are asked depends on which hosts are this machine.
        evidence.run_jobs(evidence.host_jobs(), start + probes.time / 3);
        let mut jobs = evidence.data_jobs(request, start + request.time / 2);
        jobs.extend(evidence.own_port_jobs(probes.timeout()));
        jobs.extend(evidence.server_jobs(probes));
        let had_list = evidence.list().is_some();
        if had_list {
            jobs.extend(evidence.member_jobs(probes));
        }
        // A second round needs time left, or its servers would be reported as unresponsive.
        evidence.run_jobs(jobs, if had_list { end } else { soon });
        if !had_list && evidence.list().is_some() {
            // The servers have reported the other members.
            let mut jobs = evidence.member_jobs(probes);
            jobs.extend(evidence.host_jobs());
            evidence.run_jobs(jobs, end);
        }
        evidence.merge_aliases();
        evidence.find_other_programs();
        evidence.stale_lists = evidence.configs.iter().flat_map(revocation_lists::stale).collect();
        evidence.examine_certificates(probes, end);
        Ok(evidence)
    }

    pub(super) fn host_jobs(&self) -> Vec<Job<Fact>> {
        let members = self.list().into_iter().flat_map(|list| list.members.into_values());
        let hosts: BTreeSet<String> =
            members.flat_map(|member| member.addresses).map(|address| address.host).collect();
        hosts.iter().map(|host| resolve(host)).collect()
    }

    fn data_jobs(&self, request: &Request, until: Instant) -> Vec<Job<Fact>> {
        let mut all: Vec<DataDirs> = Vec::new();
        for target in &request.targets {
            if let Target::Data(path) = target {
                all.push(DataDirs::new(path));
            }
        }
        for config in &self.configs {
            if let (Some(data_dir), Some(data_log_dir)) = (config.data_dir(), config.data_log_dir())
            {
                all.push(DataDirs { data_dir, data_log_dir });
            }
        }
        let mut seen = BTreeSet::new();
        all.retain(|dirs| seen.insert(dirs.data_dir.clone()));
        let share = all.len().max(1) as u64;
        let available_bytes = self.machine.available_bytes.map(|available| available / share);
        let job = |dirs: DataDirs| {
            let name = format!("the files in {}", dirs.data_dir.display());
            let may_write = !self.is_read_only;
            let read = move || DataFiles::read(dirs, available_bytes, may_write, until);
            Job::new(name, move || Fact::Data(Box::new(read())))
        };
        all.into_iter().map(job).collect()
    }

    fn server_jobs(&self, request: &Request) -> Vec<Job<Fact>> {
        let timeout = request.timeout();
        let client_tls = ClientTls::find(self);
        let mut jobs = Vec::new();
        for target in &request.targets {
            if let Target::Server { host, port } = target {
                jobs.extend(query(host, *port, true, timeout, &client_tls, &WORDS));
                jobs.push(query_admin(host, request.admin_port, timeout));
            }
        }
        // The others are left to `member_jobs`.
        let is_alone = |config: &&ConfigFile| {
            !config.is_member() || config.list.as_ref().is_none_or(|list| list.members.len() == 1)
        };
        for config in self.configs.iter().filter(is_alone) {
            let plain = config.client_address().filter(|(_, port)| *port > 0);
            let secure = config.secure_address();
            if let (Some(_), Some((host, port))) = (&plain, &secure) {
                jobs.push(probe_tls_port(here(host), *port, timeout));
            }
            let Some((host, port)) = plain.or(secure) else { continue };
            let host = here(&host);
            jobs.extend(query(host, port, false, timeout, &client_tls, &WORDS));
            jobs.push(query_admin(host, self.admin_port(request), timeout));
        }
        jobs
    }

    /// Probes for the listed members that were not probed yet.
    fn member_jobs(&self, request: &Request) -> Vec<Job<Fact>> {
        let list = self.list().filter(|list| list.members.len() > 1);
        let Some(list) = list else { return Vec::new() };
        let is_asked = |host: &str, port: u16| {
            let known =
                self.servers.iter().any(|server| server.host == host && server.port == port);
            known || request.targets.contains(&Target::Server { host: host.to_owned(), port })
        };
        let timeout = request.timeout();
        let client_tls = ClientTls::find(self);
        let mut jobs = Vec::new();
        let mut hosts = BTreeSet::new();
        for member in list.members.values() {
            for address in &member.addresses {
                for (port, purpose) in ports_of(address) {
                    jobs.push(connect(member.id, &address.host, port, purpose, timeout));
                }
                if hosts.insert(address.host.clone()) {
                    jobs.push(query_admin(&address.host, self.admin_port(request), timeout));
                }
            }
            if let Some((host, port)) = self.client_address(member)
                && !is_asked(&host, port)
            {
                jobs.extend(query(&host, port, false, timeout, &client_tls, &WORDS));
            }
        }
        jobs
    }

    pub(super) fn admin_port(&self, request: &Request) -> u16 {
        let configured = self.configs.iter().find_map(|config| config.number("admin.serverPort"));
        configured.and_then(|port| u16::try_from(port).ok()).unwrap_or(request.admin_port)
    }

    pub(super) fn own_port_jobs(&self, timeout: Duration) -> Vec<Job<Fact>> {
        let mut jobs = Vec::new();
        for (at, config) in self.configs.iter().enumerate() {
            for (key, host, port) in config.own_ports() {
                // With a wrong myid the line is that of another machine.
                if self.host(&host).is_some_and(|known| !known.is_local) {
                    continue;
                }
                let host = here(&host).to_owned();
                let pid = config.process.as_ref().map(|process| process.pid);
                jobs.push(Job::new(format!("port {port}"), move || {
                    let is_own =
                        || pid.is_some_and(|pid| system::listens_on(pid, port) != Some(false));
                    // Asked twice: a server opens its quorum port when it becomes the leader.
                    let is_taken =
                        !is_own() && Reach::of(&host, port, timeout) == Reach::Open && !is_own();
                    let owner = if is_taken { net::port_owner(port) } else { None };
                    let is_owner_server =
                        owner.as_deref().and_then(owner_pid).is_some_and(system::is_server);
                    Fact::OwnPort(OwnPort {
                        config: at,
                        key,
                        port,
                        is_taken,
                        owner,
                        is_owner_server,
                    })
                }));
            }
        }
        jobs
    }

    pub(super) fn run_jobs(&mut self, jobs: Vec<Job<Fact>>, until: Instant) {
        let (facts, missed) = run_parallel(jobs, until);
        self.missed.extend(missed);
        let mut views = Vec::new();
        for fact in facts {
            match fact {
                Fact::Data(data) => self.data.push(*data),
                Fact::Server(server) => self.servers.push(*server),
                Fact::SecurePort(port) => self.secure_ports.push(port),
                Fact::Admin(host, view) => views.push((host, view)),
                Fact::PeerPort(port) => self.peer_ports.push(port),
                Fact::Host(host) => self.hosts.push(host),
                Fact::OwnPort(port) => self.own_ports.push(port),
            }
        }
        // A lookup that hangs is no timeout of the port.
        let mut reaches: Vec<_> =
            self.peer_ports.iter_mut().map(|port| (&port.host, &mut port.reach)).collect();
        reaches.extend(self.servers.iter_mut().map(|server| (&server.host, &mut server.reach)));
        for (host, reach) in reaches {
            let known = self.hosts.iter().find(|known| known.host == *host);
            if let Some(Err(reason)) = known.map(|known| &known.addresses) {
                *reach = Reach::Unresolved(reason.clone());
            }
        }
        // A server may have been probed under two host names.
        let mut seen = BTreeSet::new();
        self.servers.retain(|server| {
            let machine = server.machine.clone().unwrap_or_else(|| server.host.clone());
            seen.insert((machine, server.port))
        });
        for (host, view) in &views {
            self.servers
                .iter_mut()
                .filter(|server| server.host == *host)
                .for_each(|server| server.add(view));
        }
    }
}

/// The host name at which to reach a local listener.
pub(super) fn here(host: &str) -> &str {
    if is_wildcard(host) { "localhost" } else { host }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_resolved_also_when_no_time_is_left() {
        let mut evidence = Evidence::default();
        evidence.run_jobs((0..20).map(|_| resolve("127.0.0.1")).collect(), Instant::now());
        assert!(!evidence.hosts.is_empty());
        assert!(evidence.hosts.iter().all(|host| host.is_local), "{:?}", evidence.hosts);
    }
}
