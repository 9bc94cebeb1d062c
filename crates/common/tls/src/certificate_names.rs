//! The hosts and addresses that a certificate is for.

use std::fmt;
use std::net::IpAddr;

use x509_parser::prelude::{FromDer, GeneralName, X509Certificate};

/// The names in a certificate. An unreadable certificate has none.
#[derive(Debug, Clone, Default)]
pub(crate) struct CertificateNames {
    /// The DNS names among the subject alternative names.
    pub hosts: Vec<String>,
    /// The IP addresses among them.
    pub addresses: Vec<IpAddr>,
    /// The names of all other kinds, as messages show them.
    others: Vec<String>,
    /// The most specific common name.
    pub common: Option<String>,
}

impl CertificateNames {
    pub fn of(der: &[u8]) -> Self {
        let mut names = CertificateNames::default();
        let Ok((_, own)) = X509Certificate::from_der(der) else { return names };
        let others = own.subject_alternative_name().ok().flatten();
        for name in others.into_iter().flat_map(|others| &others.value.general_names) {
            match *name {
                GeneralName::DNSName(host) => names.hosts.push(host.to_owned()),
                GeneralName::IPAddress(bytes) => names.addresses.extend(address(bytes)),
                GeneralName::URI(uri) => names.others.push(format!("URI:{uri}")),
                GeneralName::RFC822Name(email) => names.others.push(format!("email:{email}")),
                _ => names.others.push(name.to_string()),
            }
        }
        let common = own.subject().iter_common_name().last();
        names.common = common.and_then(|name| crate::subject::text(name.attr_value()));
        names
    }

    /// The names that count for a host in HTTPS: the common name only if no host is listed.
    pub fn https_hosts(&self) -> &[String] {
        if self.hosts.is_empty() { self.common.as_slice() } else { &self.hosts }
    }

    /// Whether the certificate is for `host` by the rules of HTTPS.
    pub fn has_host(&self, host: &str) -> bool {
        self.https_hosts().iter().any(|pattern| is_host(pattern, host))
    }

    /// Whether some host or address is in both.
    pub fn overlaps(&self, other: &Self) -> bool {
        self.https_hosts().iter().any(|host| other.has_host(host))
            || other.https_hosts().iter().any(|host| self.has_host(host))
            || self.addresses.iter().any(|address| other.has_address(*address))
    }

    /// The hosts and addresses that none of `others` is for.
    pub fn missing_in(&self, others: &[Self]) -> Vec<String> {
        let hosts = self.hosts.iter().filter(|host| {
            !others.iter().any(|other| other.hosts.contains(host) || other.has_host(host))
        });
        let addresses = self
            .addresses
            .iter()
            .filter(|address| !others.iter().any(|other| other.has_address(**address)));
        hosts
            .map(|host| host.escape_debug().to_string())
            .chain(addresses.map(IpAddr::to_string))
            .collect()
    }

    pub fn has_address(&self, address: IpAddr) -> bool {
        self.addresses.contains(&address.to_canonical())
    }
}

/// As in OpenSSL's configuration, such as `DNS:zk1, IP:10.0.0.1`.
impl fmt::Display for CertificateNames {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let hosts = self.hosts.iter().map(|host| format!("DNS:{}", host.escape_debug()));
        let addresses = self.addresses.iter().map(|address| format!("IP:{address}"));
        let others = self.others.iter().map(|name| name.escape_debug().to_string());
        match hosts.chain(addresses).chain(others).collect::<Vec<_>>() {
            all if all.is_empty() => f.write_str("no subject alternative names"),
            all => f.write_str(&all.join(", ")),
        }
    }
}

fn address(bytes: &[u8]) -> Option<IpAddr> {
    let v6 = || <[u8; 16]>::try_from(bytes).map(|bytes| IpAddr::from(bytes).to_canonical());
    <[u8; 4]>::try_from(bytes).map(IpAddr::from).or_else(|_| v6()).ok()
}

/// `*` in the first label matches any part of that label, as in `*.example.com` and
/// `zk*.example.com`.
pub(crate) fn is_host(pattern: &str, host: &str) -> bool {
    let has_valid_wildcard = pattern.split_once('.').is_some_and(|(first, _)| first.contains('*'));
    (has_valid_wildcard || !pattern.contains('*')) && is_match(pattern, host)
}

/// One `*` anywhere matches any text without a dot.
pub(crate) fn is_match(pattern: &str, host: &str) -> bool {
    let pattern = pattern.to_ascii_lowercase();
    let host = host.strip_suffix('.').unwrap_or(host).to_ascii_lowercase();
    match pattern.split_once('*') {
        None => pattern == host,
        Some((start, end)) => {
            let rest = host.strip_prefix(start).and_then(|rest| rest.strip_suffix(end));
            rest.is_some_and(|rest| !rest.contains('.'))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_missing_unless_a_new_one_covers_it() {
        let names = |hosts: &str| CertificateNames {
            hosts: hosts.split(' ').map(str::to_owned).collect(),
            ..Default::default()
        };
        let mut old = names("zk1 zk1.example.com *.example.com");
        old.addresses.push([10, 0, 0, 1].into());
        assert_eq!(old.missing_in(&[names("*.example.com")]), ["zk1", "10.0.0.1"]);
    }
}
