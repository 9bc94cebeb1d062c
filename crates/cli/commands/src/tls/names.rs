//! The names of hosts and clients, which are also those of their folders.

use std::net::IpAddr;

use rcgen::SanType;
use tls::folder::AUTHORITY;

use super::authority::AUTHORITY_KEY;

/// A host name in lower case, or an IP address in its usual form.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Host(pub String);

impl Host {
    pub fn parse(text: &str) -> Result<Self, String> {
        let text = text.trim();
        let bare = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(text);
        if let Ok(address) = bare.parse::<IpAddr>() {
            return if address.is_unspecified() {
                Err("give the address at which the others reach this server".to_owned())
            } else {
                Ok(Host(address.to_canonical().to_string()))
            };
        }
        let name = text.strip_suffix('.').unwrap_or(text).to_ascii_lowercase();
        let is_label = |label: &str| {
            (1..=63).contains(&label.len())
                && !label.starts_with('-')
                && label.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c))
        };
        // Such as 10.0.0.256.
        let is_numeric = name.chars().all(|c| c.is_ascii_digit() || c == '.');
        let labels = name.strip_prefix("*.").unwrap_or(&name).split('.');
        if name.len() > 253 || is_numeric || !labels.into_iter().all(is_label) {
            return Err("expected a host name in ASCII or an IP address, without a port".to_owned());
        }
        unreserved(name).map(Host)
    }

    /// Windows allows neither character in a file name.
    pub fn folder(&self) -> String {
        self.0.replace([':', '*'], "_")
    }

    pub fn alternative_name(&self) -> Result<SanType, rcgen::Error> {
        match self.0.parse() {
            Ok(address) => Ok(SanType::IpAddress(address)),
            Err(_) => Ok(SanType::DnsName(self.0.as_str().try_into()?)),
        }
    }
}

/// The common name of a client. These characters need no escape in an ACL.
pub(super) fn client(text: &str) -> Result<String, String> {
    let text = text.trim();
    let is_valid = text.len() <= 64
        && text.starts_with(|c: char| c.is_ascii_alphanumeric())
        && text.chars().all(|c| c.is_ascii_alphanumeric() || "._-@".contains(c));
    if is_valid {
        unreserved(text.to_owned())
    } else {
        Err("use up to 64 ASCII letters, digits, and . _ - @".to_owned())
    }
}

fn unreserved(name: String) -> Result<String, String> {
    if [AUTHORITY, AUTHORITY_KEY].iter().any(|file| name.eq_ignore_ascii_case(file)) {
        return Err("that is a file of the authority; choose another name".to_owned());
    }
    Ok(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_are_normalized_and_never_leave_the_directory() {
        for (text, folder) in [
            (" ZK1.Example.com. ", "zk1.example.com"),
            ("[2001:DB8:0::1]", "2001_db8__1"),
            ("::ffff:10.0.0.1", "10.0.0.1"),
            ("*.zk.svc", "_.zk.svc"),
        ] {
            assert_eq!(Host::parse(text).unwrap().folder(), folder);
        }
        for text in ["", ".", "..", "../a", "a/b", "zk1:2181", "10.0.0.256", "0.0.0.0", "ca.key"] {
            assert!(Host::parse(text).is_err(), "{text}");
        }
        for text in ["", "..", "a/b", "a,O=b", "CA.crt"] {
            assert!(client(text).is_err(), "{text}");
        }
    }
}
