//! Puts the members' certificates through the hostname verification that a server applies, so that
//! a refusal is known while the ensemble still runs a version without it.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use config::{Member, Membership, PeerAddress, ServerId};
use net::is_wildcard;
use tls::rustls::pki_types::CertificateDer;
use tls::{CertSummary, Family, HostMismatch, QuorumHostCheck, Resolver, Settings};

use super::client_tls::ClientTls;
use super::parallel::{Job, run_parallel};
use super::{
    CertificateDates, ConfigFile, Evidence, Reach, Request, Server, admin, session, tls_probe,
};

/// A plaintext election port may stay silent after a TLS handshake has begun.
const PROBE_TIMEOUT_MAX: Duration = Duration::from_secs(2);

type Properties = BTreeMap<String, String>;
/// The refusal of a certificate, if any, or why it could not be checked.
type Outcome = Result<Option<RefusedCertificate>, String>;
/// An election port as `host:port`, and the certificate that it presents.
type Presented = Option<(String, CertSummary)>;

/// A member's certificate that the other members refuse.
#[derive(Debug)]
pub struct RefusedCertificate {
    /// The member.
    pub id: ServerId,
    /// Where the certificate was found.
    pub source: CertificateSource,
    /// Why it is refused.
    pub mismatch: HostMismatch,
    /// Whether the ensemble's settings were read. Otherwise the defaults were assumed.
    pub are_settings_known: bool,
}

/// Where a member's certificate was found.
#[derive(Debug)]
pub enum CertificateSource {
    /// In the key store that this configuration names.
    Config(PathBuf),
    /// On this election port, as `host:port`.
    Port(String),
}

/// One address of one member, and what the configurations at hand say about it.
struct Examination {
    id: ServerId,
    address: PeerAddress,
    /// The member's own configuration.
    own: Option<(PathBuf, Settings)>,
    /// The settings of another member, which does the checking.
    others: Option<Settings>,
    /// The addresses that it connects from, if it is on this machine.
    sources: Vec<IpAddr>,
    dns: Dns,
    admin_port: u16,
    timeout: Duration,
}

impl Evidence {
    /// Runs after all other probes, because it needs the lists that the servers have reported.
    pub(super) fn examine_certificates(&mut self, request: &Request, until: Instant) {
        let mut loaded =
            self.configs.iter().filter_map(|file| file.loaded.as_ref().ok()).peekable();
        if loaded.peek().is_some() && !loaded.any(|config| config.ensemble.tls.needs_keys()) {
            return;
        }
        let outcomes = match self.member_addresses(request, until) {
            Ok(all) => run_parallel(self.certificate_jobs(&all, request), until).0,
            Err(why) => {
                let advice = "Run doctor with a member's zoo.cfg";
                vec![(None, Err(format!("the members' certificates: {why}. {advice}")))]
            }
        };
        for (presented, outcome) in outcomes {
            let dates = presented
                .map(|(port, certificate)| (port, CertificateDates::new(certificate.chain)));
            self.election_certificates.extend(dates);
            match outcome {
                Ok(refused) => self.refused_certificates.extend(refused),
                Err(why) => self.unchecked_certificates.push(why),
            }
        }
    }

    /// The addresses at which the members dial each other; none for a single server.
    fn member_addresses(
        &self,
        request: &Request,
        until: Instant,
    ) -> Result<Vec<(ServerId, PeerAddress)>, String> {
        let configured = self.configs.iter().filter_map(|file| file.list.clone());
        let mut lists =
            Vec::from_iter(configured.chain(self.servers.iter().filter_map(Server::list)));
        if lists.is_empty() || addresses(&lists).iter().any(|(_, at)| is_wildcard(&at.host)) {
            let (read, _) = run_parallel(self.list_jobs(request), until);
            let failure = read.iter().find_map(|list| list.as_ref().err().cloned());
            lists.extend(read.into_iter().flatten().flatten());
            if let Some(failure) = failure.filter(|_| lists.is_empty()) {
                return Err(failure);
            }
        }
        let is_ensemble = lists.first().is_some_and(|list| list.members.len() > 1);
        Ok(if is_ensemble { addresses(&lists) } else { Vec::new() })
    }

    /// Asks the members that have not reported their list. One without quorum TLS gives `None`.
    fn list_jobs(&self, request: &Request) -> Vec<Job<Result<Option<Membership>, String>>> {
        let admin_port = self.admin_port(request);
        let timeout = request.timeout();
        let client_tls = ClientTls::find(self);
        let has_list = self.list().is_some();
        let is_asked = |server: &&Server| {
            (server.is_named || has_list)
                && server.mode() != Some("standalone")
                && server.list().is_none()
        };
        let job = |server: &Server| {
            let host = server.host.clone();
            let port = server.port;
            let is_serving = server.is_serving();
            let tls = server.tls.as_ref().map(|_| client_tls.clone());
            let address = server.address();
            let failure =
                move |why: &str| format!("/zookeeper/config cannot be read at {address} ({why})");
            let late = Err(failure("timed out"));
            let work = move || {
                if !is_serving {
                    return Err(failure("it does not serve clients"));
                }
                if admin::properties(&host, admin_port, timeout)
                    .is_some_and(|properties| lacks_quorum_tls(&properties))
                {
                    return Ok(None);
                }
                match session::server_list(&host, port, tls.as_ref(), timeout) {
                    Ok(list) if list.members.is_empty() => Err(failure("it lists no server")),
                    Ok(list) => Ok(Some(list)),
                    Err(why) => Err(failure(&why.to_string())),
                }
            };
            Job::new("", work).or_on_timeout(late)
        };
        self.servers.iter().filter(is_asked).map(job).collect()
    }

    fn certificate_jobs(
        &self,
        all: &[(ServerId, PeerAddress)],
        request: &Request,
    ) -> Vec<Job<(Presented, Outcome)>> {
        let admin_port = self.admin_port(request);
        let timeout = request.timeout();
        let dns = Dns(all.iter().map(|(_, address)| address.host.clone()).collect());
        let job = |&(id, ref address): &(ServerId, PeerAddress)| {
            let (own, others): (Vec<_>, Vec<_>) =
                self.configs.iter().partition(|file| file.server_id() == Some(id));
            let is_local = self.host(&address.host).is_some_and(|host| host.is_local);
            let peers = self.hosts.iter().filter(|host| is_local && host.host != address.host);
            let examination = Examination {
                id,
                address: address.clone(),
                own: own.iter().find_map(|file| Some((file.path.clone(), settings(file)?))),
                others: others.iter().chain(&own).find_map(|file| settings(file)),
                sources: peers.filter_map(|host| host.source).collect(),
                dns: dns.clone(),
                admin_port,
                timeout: timeout.min(PROBE_TIMEOUT_MAX),
            };
            let late = (None, Err(examination.skipped("it timed out")));
            Job::new("", move || examination.run()).or_on_timeout(late)
        };
        all.iter().map(job).collect()
    }
}

impl Examination {
    fn skipped(&self, why: &str) -> String {
        format!("the certificate of server {} at {}: {why}", self.id, self.address.host)
    }

    fn run(self) -> (Presented, Outcome) {
        if is_wildcard(&self.address.host) {
            let why = "only the others' lists have its host. Name another member as well";
            return (None, Err(self.skipped(why)));
        }
        let known = self.others.clone().map(|settings| (settings, true));
        let Some((settings, are_settings_known)) = known.or_else(|| self.reported_settings())
        else {
            return (None, Ok(None));
        };
        let presented = self.presented();
        (presented.clone(), self.check_host(presented, &settings, are_settings_known))
    }

    fn check_host(
        &self,
        presented: Presented,
        settings: &Settings,
        are_settings_known: bool,
    ) -> Outcome {
        let PeerAddress { host, election_port, .. } = &self.address;
        let presented = presented
            .map(|(port, certificate)| (vec![certificate.der], CertificateSource::Port(port)));
        let Some(&listed) = self.dns.addresses(host).first() else {
            return Err(self.skipped("its host cannot be resolved"));
        };
        let Some((certificates, source)) = self.stored().or(presented) else {
            // An open port without a certificate has no TLS, unless the settings say otherwise.
            return match Reach::of(host, *election_port, self.timeout) {
                Reach::Open if self.others.is_none() => Ok(None),
                Reach::Open => Err(self.skipped("its election port presents none")),
                _ => Err(self.skipped("its election port cannot be reached")),
            };
        };
        // Without the others' key stores, a certificate that is meant to be shared is taken to be.
        let others = self.others.as_ref().and_then(|others| tls::server_keys(others).ok());
        let shared = others.map_or_else(|| certificates.clone(), |keys| keys.certificates);
        let check = QuorumHostCheck::new(settings, &shared);
        let sources = self.sources.iter().filter(|at| at.is_loopback() == listed.is_loopback());
        let sources = Vec::from_iter(sources.copied());
        let sources = if sources.is_empty() { vec![listed] } else { sources };
        let mismatch = certificates.iter().find_map(|certificate| {
            let as_caller = |from: &IpAddr| check.check_caller(certificate, *from, &self.dns);
            let as_server = check.check_server(certificate, host, listed, &self.dns);
            as_server.and_then(|()| sources.iter().try_for_each(as_caller)).err()
        });
        Ok(mismatch.map(|mismatch| RefusedCertificate {
            id: self.id,
            source,
            mismatch,
            are_settings_known,
        }))
    }

    /// The settings that its admin server shows, or else the defaults; `None` if they have no TLS.
    fn reported_settings(&self) -> Option<(Settings, bool)> {
        let reported = admin::properties(&self.address.host, self.admin_port, self.timeout);
        if reported.as_ref().is_some_and(lacks_quorum_tls) {
            return None;
        }
        let read = |all: &Properties| {
            Settings::read(Family::Servers, |name| all.get(name).map(String::as_str)).ok()
        };
        match reported.as_ref().and_then(read) {
            Some(settings) => Some((settings, true)),
            None => Some((read(&Properties::new())?, false)),
        }
    }

    fn stored(&self) -> Option<(Vec<CertificateDer<'static>>, CertificateSource)> {
        let (path, settings) = self.own.as_ref()?;
        let certificates = tls::server_keys(settings).ok()?.certificates;
        Some((certificates, CertificateSource::Config(path.clone())))
    }

    fn presented(&self) -> Presented {
        let PeerAddress { host, election_port: port, .. } = &self.address;
        let certificate = tls_probe::certificate(host, *port, self.timeout)?;
        let host = if host.contains(':') { format!("[{host}]") } else { host.clone() };
        Some((format!("{host}:{port}"), certificate))
    }
}

/// A server may list itself as 0.0.0.0. The others dial it by the host in their own lists.
fn addresses(lists: &[Membership]) -> Vec<(ServerId, PeerAddress)> {
    let with_hosts = |member: &Member| {
        let mut all = lists.iter().filter_map(|list| list.members.get(&member.id));
        let named = all.find(|listed| !listed.addresses.iter().any(|at| is_wildcard(&at.host)));
        let id = member.id;
        let addresses = named.unwrap_or(member).addresses.clone();
        addresses.into_iter().map(move |address| (id, address))
    };
    lists.first().into_iter().flat_map(|list| list.members.values()).flat_map(with_hosts).collect()
}

fn lacks_quorum_tls(reported: &Properties) -> bool {
    !reported.contains_key(tls::folder::PROPERTY)
        && !reported.keys().any(|name| name.starts_with(Family::Servers.prefix()))
}

fn settings(file: &ConfigFile) -> Option<Settings> {
    let config = file.loaded.as_ref().ok().filter(|config| config.ensemble.tls.needs_keys())?;
    Settings::read(Family::Servers, |name| config.tls_setting(name))
        .ok()
        .filter(|settings| !settings.has_pipe())
}

/// This machine's resolver, and the hosts of the server list.
#[derive(Clone)]
struct Dns(Vec<String>);

impl Resolver for Dns {
    fn addresses(&self, host: &str) -> Vec<IpAddr> {
        net::resolve_uncached(host).into_iter().flatten().map(|address| address.ip()).collect()
    }

    fn server_hosts(&self) -> Vec<String> {
        self.0.clone()
    }
}
