//! Hostname verification between servers.
//!
//! Java has two sets of rules. In FIPS mode, the default, they are those of HTTPS: the certificate
//! names the host as the server list has it. Otherwise its address or its name will do.
//!
//! Source: `SSLContextAndOptions`, `ZKTrustManager`, `ZKHostnameVerifier`.

use std::net::IpAddr;

use rustls::pki_types::CertificateDer;
use thiserror::Error;

use crate::certificate_names::{CertificateNames, is_host, is_match};
use crate::holder::Holder;
use crate::hostname::contains;
use crate::{ClientHostnameCheck, Settings, subject};

/// Name resolution. Its functions may block.
pub trait Resolver {
    /// The addresses of a host; empty if it has none.
    fn addresses(&self, host: &str) -> Vec<IpAddr>;
    /// The hosts of the committed and the proposed server list, as they are spelled there.
    fn server_hosts(&self) -> Vec<String>;
    /// The reverse DNS name of an address.
    fn host(&self, address: IpAddr) -> Option<String> {
        dns_lookup::lookup_addr(&address).ok()
    }
}

/// Decides whether a trusted certificate belongs to the server that presents it.
#[derive(Debug, Clone)]
pub struct QuorumHostCheck {
    checks_servers: bool,
    checks_callers: bool,
    allows_lookup: bool,
    is_fips: bool,
    /// The subjects and names of this server's certificates, if all servers share them.
    shared: Vec<Holder>,
}

/// A certificate that is not for the host that presents it.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("{}; {}", self.cause(), self.advice())]
pub struct HostMismatch {
    subject: String,
    names: String,
    /// What the certificate lacks, such as `DNS:zk1`.
    needed: String,
    /// The setting that lifts the check.
    setting: &'static str,
}

impl HostMismatch {
    /// What the certificate names and what it should.
    pub fn cause(&self) -> String {
        let HostMismatch { subject, names, needed, .. } = self;
        format!(
            "its certificate does not name its host: {subject:?} has {names}, but needs {needed}"
        )
    }

    /// The two ways out.
    pub fn advice(&self) -> String {
        format!(
            "reissue it with that subject alternative name, or set {}=false on the other servers",
            self.setting
        )
    }
}

impl QuorumHostCheck {
    /// `own` are the certificates that this server presents.
    pub fn new(settings: &Settings, own: &[CertificateDer<'_>]) -> Self {
        let shared = own.iter().filter(|_| settings.is_certificate_shared);
        QuorumHostCheck {
            checks_servers: settings.checks_server_names,
            checks_callers: settings.client_hostname_check != ClientHostnameCheck::Any,
            allows_lookup: settings.allows_lookup,
            is_fips: settings.is_fips,
            shared: shared.map(|der| Holder::of(der)).collect(),
        }
    }

    /// For a server that was dialed as `host`, its entry in the server list, at `address`.
    ///
    /// # Errors
    /// [`HostMismatch`]
    pub fn check_server(
        &self,
        certificate: &CertificateDer<'_>,
        host: &str,
        address: IpAddr,
        resolver: &dyn Resolver,
    ) -> Result<(), HostMismatch> {
        let names = CertificateNames::of(certificate);
        // An IPv6 address may have brackets and a scope.
        let is_address = host.contains(':') || host.parse::<IpAddr>().is_ok();
        let is_named = || match (is_address, self.is_fips) {
            (true, true) => self.has_address(&names, address),
            (true, false) => self.is_at(&names, address, resolver),
            (false, true) => self.has_host(&names, host),
            (false, false) => self.has_address(&names, address) || self.has_host(&names, host),
        };
        if !self.checks_servers || self.is_shared(certificate) || is_named() {
            return Ok(());
        }
        let needed = if is_address {
            format!("IP:{}", address.to_canonical())
        } else {
            format!("DNS:{host}")
        };
        Err(mismatch(certificate, &names, needed, "ssl.quorum.hostnameVerification"))
    }

    /// For a server that has connected from `address`.
    ///
    /// # Errors
    /// [`HostMismatch`]
    pub fn check_caller(
        &self,
        certificate: &CertificateDer<'_>,
        address: IpAddr,
        resolver: &dyn Resolver,
    ) -> Result<(), HostMismatch> {
        let names = CertificateNames::of(certificate);
        if !self.checks_callers || self.is_shared(certificate) {
            return Ok(());
        }
        let fits = if self.is_fips {
            self.is_listed_at(&names, address, resolver)
        } else {
            self.is_at(&names, address, resolver)
        };
        let needed = if !self.shared.is_empty() && !self.names_a_member(&names, resolver) {
            "the subject and names of the shared certificate, or a host or address of the server list"
                .to_owned()
        } else if fits {
            return Ok(());
        } else {
            let or_host = match (self.allows_lookup, self.is_fips) {
                (false, _) => "",
                (true, true) => " or a host name of the server list with that address",
                (true, false) => " or a host name with that address",
            };
            format!("IP:{}{or_host}", address.to_canonical())
        };
        Err(mismatch(certificate, &names, needed, "ssl.quorum.clientHostnameVerification"))
    }

    /// Compares names, not keys: a renewed certificate reaches the servers one after the other.
    fn is_shared(&self, certificate: &CertificateDer<'_>) -> bool {
        self.shared.contains(&Holder::of(certificate))
    }

    /// Outside FIPS mode, a listed address rules out the common name, too.
    fn patterns<'a>(&self, names: &'a CertificateNames) -> &'a [String] {
        if self.is_fips || names.addresses.is_empty() { names.https_hosts() } else { &names.hosts }
    }

    fn has_host(&self, names: &CertificateNames, host: &str) -> bool {
        let matches = if self.is_fips { is_host } else { is_match };
        self.patterns(names).iter().any(|pattern| matches(pattern, host))
    }

    /// Outside FIPS mode, the common name may be an address.
    fn has_address(&self, names: &CertificateNames, address: IpAddr) -> bool {
        let is_common = || {
            let common = names.common.as_ref().and_then(|common| common.parse::<IpAddr>().ok());
            names.hosts.is_empty()
                && names.addresses.is_empty()
                && contains(common.as_slice(), address)
        };
        names.has_address(address) || !self.is_fips && is_common()
    }

    fn has_host_at(
        &self,
        names: &CertificateNames,
        host: &str,
        address: IpAddr,
        resolver: &dyn Resolver,
    ) -> bool {
        host.parse::<IpAddr>().is_err()
            && self.has_host(names, host)
            && contains(&resolver.addresses(host), address)
    }

    /// Whether the certificate names a host of the server list, or an address of one.
    fn names_a_member(&self, names: &CertificateNames, resolver: &dyn Resolver) -> bool {
        let hosts = resolver.server_hosts();
        let mut addresses = hosts.iter().flat_map(|host| resolver.addresses(host));
        hosts.iter().any(|host| host.parse::<IpAddr>().is_err() && self.has_host(names, host))
            || addresses.any(|it| !it.is_unspecified() && self.has_address(names, it))
    }

    /// Java takes only the address in FIPS mode. A name counts only for a listed host, because every
    /// other machine may have a certificate of the same CA for its own name.
    fn is_listed_at(
        &self,
        names: &CertificateNames,
        address: IpAddr,
        resolver: &dyn Resolver,
    ) -> bool {
        let is_there = |host: &String| self.has_host_at(names, host, address, resolver);
        self.has_address(names, address)
            || self.allows_lookup && resolver.server_hosts().iter().any(is_there)
    }

    /// Whether the certificate names the address, or a host that resolves to it. Reverse DNS only
    /// suggests a name for a wildcard, because whoever owns an address controls it.
    fn is_at(&self, names: &CertificateNames, address: IpAddr, resolver: &dyn Resolver) -> bool {
        let is_there = |host: &String| self.has_host_at(names, host, address, resolver);
        let (wildcards, hosts): (Vec<_>, Vec<_>) =
            self.patterns(names).iter().partition(|pattern| pattern.contains('*'));
        let is_covered = || {
            resolver.server_hosts().iter().any(is_there)
                || resolver.host(address.to_canonical()).iter().any(is_there)
        };
        self.has_address(names, address)
            || self.allows_lookup
                && (hosts.into_iter().any(is_there) || !wildcards.is_empty() && is_covered())
    }
}

fn mismatch(
    certificate: &CertificateDer<'_>,
    names: &CertificateNames,
    needed: String,
    setting: &'static str,
) -> HostMismatch {
    let subject = subject(certificate).unwrap_or_default();
    HostMismatch { subject, names: names.to_string(), needed, setting }
}
