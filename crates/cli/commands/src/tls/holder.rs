//! Whom a certificate is for.

use std::net::IpAddr;

use rcgen::{CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose};
use x509_parser::prelude::{GeneralName, X509Certificate};

use super::names::Host;

/// For the admin port, which listens on the loopback address by default.
const LOOPBACK: [&str; 3] = ["localhost", "127.0.0.1", "::1"];
/// Without any host name, a client's common name would count as one, and could admit it to the quorum.
const NO_HOST: &str = "client.invalid";

#[derive(Debug)]
pub(super) struct Holder {
    pub folder: String,
    pub common_name: String,
    /// Empty for a client.
    pub hosts: Vec<Host>,
}

impl Holder {
    pub fn server(host: &Host, also: &[Host]) -> Self {
        let mut hosts = Vec::new();
        let loopback = LOOPBACK.map(|name| Host(name.to_owned()));
        for name in [host].into_iter().chain(also).chain(&loopback) {
            if !hosts.contains(name) {
                hosts.push(name.clone());
            }
        }
        // X.509 allows no longer one; the alternative names count.
        let common_name = host.0.chars().take(64).collect();
        Holder { folder: host.folder(), common_name, hosts }
    }

    pub fn client(name: &str) -> Self {
        Holder { folder: name.to_owned(), common_name: name.to_owned(), hosts: Vec::new() }
    }

    /// `None` if a renewal would change the subject or lose a name.
    pub fn of(folder: &str, certificate: &X509Certificate<'_>) -> Option<Self> {
        let subject = certificate.subject();
        let common_name = subject.iter_common_name().next()?.as_str().ok()?.to_owned();
        let host = |name: &GeneralName<'_>| match *name {
            GeneralName::DNSName(name) => Some(Host(name.to_owned())),
            GeneralName::IPAddress(bytes) => {
                let v6 = || <[u8; 16]>::try_from(bytes).map(IpAddr::from);
                let address = <[u8; 4]>::try_from(bytes).map(IpAddr::from).or_else(|_| v6());
                Some(Host(address.ok()?.to_string()))
            }
            _ => None,
        };
        let names = &certificate.subject_alternative_name().ok()??.value.general_names;
        let mut hosts: Vec<Host> = names.iter().map(host).collect::<Option<_>>()?;
        hosts.retain(|host| host.0 != NO_HOST);
        let is_server = certificate.extended_key_usage().ok()??.value.server_auth;
        (subject.iter_attributes().count() == 1 && is_server != hosts.is_empty()).then(|| Holder {
            folder: folder.to_owned(),
            common_name,
            hosts,
        })
    }

    pub fn is_server(&self) -> bool {
        !self.hosts.is_empty()
    }

    /// A server is also a client of the other servers.
    pub fn params(&self) -> Result<CertificateParams, rcgen::Error> {
        let mut params = named(&self.common_name);
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        let no_host = [Host(NO_HOST.to_owned())];
        let mut hosts = &no_host[..];
        if self.is_server() {
            params.extended_key_usages.push(ExtendedKeyUsagePurpose::ServerAuth);
            hosts = &self.hosts;
        }
        params.subject_alt_names =
            hosts.iter().map(Host::alternative_name).collect::<Result<_, _>>()?;
        Ok(params)
    }
}

/// A certificate whose subject is this common name alone.
pub(super) fn named(common_name: &str) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, common_name);
    params
}
