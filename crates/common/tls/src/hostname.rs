//! Hostname verification between clients and servers.

use std::net::IpAddr;

use rustls::pki_types::{CertificateDer, ServerName};

use crate::certificate_names::CertificateNames;

/// How a client's certificate is matched against its address (`clientHostnameVerification`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ClientHostnameCheck {
    /// No verification: any trusted certificate is accepted.
    Any,
    /// The certificate must name the client's IP address.
    Address,
    /// It may also name a host that resolves to that address (`allowReverseDnsLookup`).
    Host,
}

impl ClientHostnameCheck {
    /// Whether a client at `address` may present the certificate `own`. `look_up` resolves a host
    /// name. The certificate's names are resolved forwards, because whoever owns an address
    /// controls its reverse DNS.
    ///
    /// Source: `ZKTrustManager.checkClientTrusted`, which uses reverse DNS.
    pub fn allow(
        self,
        own: &CertificateDer<'_>,
        address: IpAddr,
        look_up: impl Fn(&str) -> Vec<IpAddr>,
    ) -> bool {
        if self == ClientHostnameCheck::Any {
            return true;
        }
        let names = CertificateNames::of(own);
        let is_there = |host: &String| contains(&look_up(host), address);
        names.has_address(address)
            || self == ClientHostnameCheck::Host && names.https_hosts().iter().any(is_there)
    }
}

/// An IPv4 address is also found in its IPv6 form.
pub(crate) fn contains(addresses: &[IpAddr], wanted: IpAddr) -> bool {
    addresses.iter().any(|address| address.to_canonical() == wanted.to_canonical())
}

/// Whether a certificate is for this server.
pub(crate) fn has_name(own: &CertificateDer<'_>, name: &ServerName<'_>) -> bool {
    let names = CertificateNames::of(own);
    match name {
        ServerName::DnsName(host) => names.has_host(host.as_ref()),
        ServerName::IpAddress(address) => names.has_address(IpAddr::from(*address)),
        _ => false,
    }
}
