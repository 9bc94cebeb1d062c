//! Hostname verification.

use std::net::IpAddr;

use rustls::pki_types::{CertificateDer, ServerName};
use x509_parser::prelude::{FromDer, GeneralName, X509Certificate};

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
        let address = address.to_canonical();
        let has_address =
            |host: &String| look_up(host).into_iter().any(|found| found.to_canonical() == address);
        self == ClientHostnameCheck::Any
            || has_name(own, &ServerName::from(address))
            || self == ClientHostnameCheck::Host && hosts(own).iter().any(has_address)
    }
}

/// Whether a certificate is for this server. As in Java, the common name counts for a host when the
/// certificate lists no hosts.
pub(crate) fn has_name(own: &CertificateDer<'_>, name: &ServerName<'_>) -> bool {
    match name {
        ServerName::DnsName(host) => hosts(own).iter().any(|known| is_host(known, host.as_ref())),
        ServerName::IpAddress(address) => has_address(own, IpAddr::from(*address)),
        _ => false,
    }
}

fn has_address(own: &CertificateDer<'_>, address: IpAddr) -> bool {
    let Ok((_, own)) = X509Certificate::from_der(own) else { return false };
    let Ok(Some(others)) = own.subject_alternative_name() else { return false };
    others.value.general_names.iter().any(|name| match (name, address) {
        (GeneralName::IPAddress(listed), IpAddr::V4(address)) => *listed == address.octets(),
        (GeneralName::IPAddress(listed), IpAddr::V6(address)) => *listed == address.octets(),
        _ => false,
    })
}

/// The hosts that a certificate is for.
fn hosts(own: &CertificateDer<'_>) -> Vec<String> {
    match named_hosts(own) {
        (listed, Some(common)) if listed.is_empty() => vec![common],
        (listed, _) => listed,
    }
}

/// The hosts that a certificate lists, and its common name.
fn named_hosts(own: &CertificateDer<'_>) -> (Vec<String>, Option<String>) {
    let Ok((_, own)) = X509Certificate::from_der(own) else { return (Vec::new(), None) };
    let others = own.subject_alternative_name().ok().flatten();
    let listed = others.into_iter().flat_map(|others| &others.value.general_names);
    let listed = listed.filter_map(|name| match name {
        GeneralName::DNSName(host) => Some((*host).to_owned()),
        _ => None,
    });
    let common = own.subject().iter_common_name().last().and_then(|name| name.as_str().ok());
    (listed.collect(), common.map(str::to_owned))
}

/// `*` in the first label matches any part of that label, as in `*.example.com` and
/// `zk*.example.com`.
pub(crate) fn is_host(pattern: &str, host: &str) -> bool {
    let pattern = pattern.to_ascii_lowercase();
    let host = host.strip_suffix('.').unwrap_or(host).to_ascii_lowercase();
    let is_wildcard_match = || {
        let ((first, domain), (label, host_domain)) =
            (pattern.split_once('.')?, host.split_once('.')?);
        let (start, end) = first.split_once('*')?;
        Some(domain == host_domain && label.strip_prefix(start)?.ends_with(end))
    };
    pattern == host || is_wildcard_match() == Some(true)
}
