//! Gathers the evidence for the checks, concurrently and before any of them runs.

mod access;
mod admin;
mod aliases;
mod certificate_dates;
mod client_tls;
mod config_file;
mod contents;
mod data_files;
mod directory;
mod disk;
mod history;
mod installation;
mod key_stores;
mod machine;
mod member;
mod member_certificates;
mod one_server;
mod parallel;
mod process;
mod protection;
mod reachability;
mod recent_txns;
mod reported;
mod revocation_lists;
mod running_flags;
mod server;
mod server_settings;
mod session;
mod tls_probe;

use std::collections::BTreeSet;
use std::io;
use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use config::{Member, Membership, PeerAddress, ServerId, SystemProperties};
use net::is_wildcard;
use storage::DataDirs;
use tls::rustls::ClientConfig;

pub use access::{Denied, DirState};
pub use certificate_dates::CertificateDates;
pub use client_tls::has_keys_in_flags;
pub use config_file::ConfigFile;
pub use contents::Contents;
pub use data_files::{DataFiles, FileFacts, PidFile};
pub(crate) use directory::has_data;
pub use directory::{Directory, PathFlaw};
pub(crate) use disk::FSYNC_FAST;
pub use disk::{Disk, SyncTimes};
pub use history::{History, QuotaDrift};
pub use installation::{Installation, User};
pub use key_stores::KeyStore;
pub use machine::Machine;
pub(crate) use member::MemberState;
pub use member_certificates::{CertificateSource, RefusedCertificate};
pub use one_server::Scope;
pub use process::{Process, ServerProcess};
pub use protection::{Protection, protection_of};
pub use reachability::{HostName, PeerPort, Purpose, Reach};
pub use recent_txns::RecentTxns;
pub use reported::Reported;
pub use revocation_lists::StaleList;
pub use server::Server;
pub(crate) use server_settings::{ServerSettings, name_of};
pub use tls_probe::TlsProbe;

use crate::{Target, system};
use admin::AdminView;
use client_tls::ClientTls;
use parallel::{Job, run_parallel};
use server::WORDS;

/// One probe's timeout is this fraction of the total time: connect and query, and both again for
/// the members that the servers report.
const TIMEOUT_DIVISOR: u32 = 5;

/// What to examine, and how.
#[derive(Debug, Clone)]
pub struct Request {
    /// The servers, configurations and folders.
    pub targets: Vec<Target>,
    /// The admin server port, unless the configuration sets one.
    pub admin_port: u16,
    /// The time limit, after which the report uses what has been gathered.
    pub time: Duration,
    /// Where `proc` and `sys` are; `/` but for tests.
    pub system: PathBuf,
}

impl Request {
    /// The timeout of one probe.
    fn timeout(&self) -> Duration {
        self.time / TIMEOUT_DIVISOR
    }
}

/// Everything that was gathered.
#[derive(Debug, Default)]
pub struct Evidence {
    /// The configurations that were named.
    pub configs: Vec<ConfigFile>,
    /// The data directories that were named, or that the configurations name.
    pub data: Vec<DataFiles>,
    /// The servers, by their client ports.
    pub servers: Vec<Server>,
    /// The TLS ports of configurations that also have a plaintext port.
    pub secure_ports: Vec<SecurePort>,
    /// What a server has told an administrator.
    pub reported: Reported,
    /// The ports between servers.
    pub peer_ports: Vec<PeerPort>,
    /// The members' certificates that fail hostname verification.
    pub refused_certificates: Vec<RefusedCertificate>,
    /// The certificates that could not be put through it, and why.
    pub unchecked_certificates: Vec<String>,
    /// The election ports that present a certificate, as `host:port`.
    pub election_certificates: Vec<(String, CertificateDates)>,
    /// The revocation lists of the configurations that are out of date.
    pub stale_lists: Vec<StaleList>,
    /// The result of [`Evidence::ask_protection`].
    pub asked_protection: Option<Protection>,
    /// The hosts of the server list.
    pub hosts: Vec<HostName>,
    /// The local ports that the configurations listen on.
    pub own_ports: Vec<OwnPort>,
    /// This machine's memory settings.
    pub machine: Machine,
    /// The probes that did not finish in time.
    pub missed: Vec<String>,
    /// The program and scripts that suggested commands use.
    pub installation: Installation,
    /// Where `proc` and `sys` are.
    pub system: PathBuf,
    /// Preferred to the key stores of the configurations.
    pub tls: Option<Arc<ClientConfig>>,
    client_tls: OnceLock<ClientTls>,
    /// Whether the short diagnosis has looked at the other members.
    pub(crate) has_probed_network: bool,
    /// Whether the fsync probe is left out, which writes a temporary file.
    pub(crate) is_read_only: bool,
}

/// A local port that a configuration listens on.
#[derive(Debug)]
pub struct OwnPort {
    /// Which of [`Evidence::configs`].
    pub config: usize,
    /// The key that sets it.
    pub key: &'static str,
    /// The port.
    pub port: u16,
    /// Whether a process other than the configuration's server listens on it.
    pub is_taken: bool,
    /// That process, if it is visible.
    pub owner: Option<String>,
    /// Whether that is a ZooKeeper server.
    pub is_owner_server: bool,
}

/// A local TLS port.
#[derive(Debug)]
pub struct SecurePort {
    /// `host:port`
    pub address: String,
    /// Whether it accepts connections.
    pub is_open: bool,
    /// `None` if it does not use TLS.
    pub tls: Option<TlsProbe>,
}

/// The result of one probe.
enum Fact {
    Data(Box<DataFiles>),
    Server(Box<Server>),
    SecurePort(SecurePort),
    Admin(String, Box<AdminView>),
    PeerPort(PeerPort),
    Host(HostName),
    OwnPort(OwnPort),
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

    /// The server list: from a configuration, or else as a server reports it.
    pub fn list(&self) -> Option<Membership> {
        let configured = self.configs.iter().find_map(|config| config.list.clone());
        configured.or_else(|| self.servers.iter().find_map(Server::list))
    }

    /// The data directory of a configuration.
    pub fn data_of(&self, config: &ConfigFile) -> Option<&DataFiles> {
        let dir = config.data_dir()?;
        self.data.iter().find(|data| data.dirs.data_dir == dir)
    }

    /// The configuration of a data directory.
    pub fn config_of(&self, data: &DataFiles) -> Option<&ConfigFile> {
        self.configs.iter().find(|config| config.data_dir().as_ref() == Some(&data.dirs.data_dir))
    }

    /// Whether a server runs on the files, also one of another user.
    pub fn is_in_use(&self, data: &DataFiles) -> bool {
        data.user.is_some()
            || data.pid_file.as_ref().is_some_and(|file| file.is_live)
            || self.config_of(data).is_some_and(|config| config.process.is_some())
    }

    /// What the resolver says of a host of the server list.
    pub fn host(&self, name: &str) -> Option<&HostName> {
        self.hosts.iter().find(|known| known.host == name)
    }

    /// The server at the client port of a member, or else the one that tells its id.
    pub fn server_of(&self, member: &Member) -> Option<&Server> {
        let by_id = || self.servers.iter().find(|server| server.id() == Some(member.id.0));
        self.server_at_address_of(member).or_else(by_id)
    }

    fn server_at_address_of(&self, member: &Member) -> Option<&Server> {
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
    fn client_address(&self, member: &Member) -> Option<(String, u16)> {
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

    fn host_jobs(&self) -> Vec<Job<Fact>> {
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

    fn admin_port(&self, request: &Request) -> u16 {
        let configured = self.configs.iter().find_map(|config| config.number("admin.serverPort"));
        configured.and_then(|port| u16::try_from(port).ok()).unwrap_or(request.admin_port)
    }

    fn own_port_jobs(&self, timeout: Duration) -> Vec<Job<Fact>> {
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

    fn run_jobs(&mut self, jobs: Vec<Job<Fact>>, until: Instant) {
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

fn query(
    host: &str,
    port: u16,
    is_named: bool,
    timeout: Duration,
    client_tls: &ClientTls,
    words: &'static [&'static str],
) -> Option<Job<Fact>> {
    let silent = Fact::Server(Box::new(Server::silent(host, port, is_named)));
    let host = host.to_owned();
    let name = format!("the server at {host}:{port}");
    let client_tls = client_tls.clone();
    let work = move || {
        Fact::Server(Box::new(Server::query(&host, port, is_named, timeout, &client_tls, words)))
    };
    (port > 0).then(|| Job::new(name, work).or_on_timeout(silent))
}

/// A closed port is no finding here: the server may be down, which its other port shows.
fn probe_tls_port(host: &str, port: u16, timeout: Duration) -> Job<Fact> {
    let host = host.to_owned();
    Job::new(format!("the TLS port {host}:{port}"), move || {
        let is_open = Reach::of(&host, port, timeout) == Reach::Open;
        let tls = if is_open { TlsProbe::probe(&host, port, timeout) } else { None };
        Fact::SecurePort(SecurePort { address: format!("{host}:{port}"), is_open, tls })
    })
}

/// A missing admin server is no finding.
fn query_admin(host: &str, port: u16, timeout: Duration) -> Job<Fact> {
    let late = Fact::Admin(host.to_owned(), Box::default());
    let host = host.to_owned();
    let work = move || {
        let view = AdminView::query(&host, port, timeout);
        Fact::Admin(host, Box::new(view))
    };
    Job::new("", work).or_on_timeout(late)
}

fn ports_of(address: &PeerAddress) -> [(u16, Purpose); 2] {
    [(address.quorum_port, Purpose::Quorum), (address.election_port, Purpose::Election)]
}

fn connect(id: ServerId, host: &str, port: u16, purpose: Purpose, timeout: Duration) -> Job<Fact> {
    let port_of = move |host: &str, reach| {
        Fact::PeerPort(PeerPort {
            id,
            host: host.to_owned(),
            port,
            purpose,
            reach,
            other_program: None,
        })
    };
    let silent = port_of(host, Reach::TimedOut);
    let host = host.to_owned();
    let work = move || port_of(&host, Reach::of(&host, port, timeout));
    Job::new("", work).or_on_timeout(silent)
}

fn resolve(host: &str) -> Job<Fact> {
    let late = Fact::Host(match host.parse::<IpAddr>() {
        // An address needs no lookup, so none can time out.
        Ok(_) => HostName::resolve(host),
        Err(_) => HostName::unresolved(host, "the DNS lookup timed out".to_owned()),
    });
    let host = host.to_owned();
    Job::new("", move || Fact::Host(HostName::resolve(&host))).or_on_timeout(late)
}

/// The host name at which to reach a local listener.
fn here(host: &str) -> &str {
    if is_wildcard(host) { "localhost" } else { host }
}

/// The process id in what [`net::port_owner`] says.
pub(crate) fn owner_pid(owner: &str) -> Option<u32> {
    owner.split(' ').nth(1)?.parse().ok()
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
