//! The names that a CA may issue certificates for (RFC 5280, section 4.2.1.10).

use std::mem::discriminant;
use std::net::Ipv6Addr;

use x509_parser::prelude::{GeneralName, ParsedExtension};

use super::subtrees::{Subtrees, is_host_name};
use super::{Certificate, Name, Reason};
use crate::certificate_names::{CertificateNames, is_host};

/// Which common names stand in for a missing host name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CommonName {
    /// All that are valid as one, as in Java.
    Any,
    /// Those with a domain, as in OpenSSL: `CN=kafka` names a user rather than a host.
    Qualified,
    /// None.
    Ignored,
}

/// Checks every name of `certificate` against the constraints of a CA above it.
pub fn check(
    certificate: &Certificate<'_>,
    authority: &Certificate<'_>,
    subtrees: &Subtrees<'_>,
    counted: CommonName,
) -> Result<(), Reason> {
    if subtrees.permitted.is_empty() && subtrees.excluded.is_empty() {
        return Ok(());
    }
    let subject = certificate.parsed.subject();
    let mut names: Vec<GeneralName<'_>> = Vec::new();
    for extension in certificate.extensions() {
        if let ParsedExtension::SubjectAlternativeName(others) = extension {
            names.extend(others.general_names.iter().cloned());
        }
    }
    if names.is_empty() {
        names.extend(
            subject.iter_email().flat_map(|mail| mail.as_str()).map(GeneralName::RFC822Name),
        );
    }
    // The common name stands in for a missing host name or address, here as in hostname verification.
    let common = CertificateNames::of(certificate.der).common;
    let common = common.as_deref().filter(|_| counted != CommonName::Ignored);
    let address = common.and_then(address);
    let host = common.filter(|name| {
        is_host_name(&name.replace('*', "x"))
            && !name.bytes().all(|c| c.is_ascii_digit())
            && (counted == CommonName::Any || name.contains('.'))
    });
    if let Some(implied) =
        address.as_deref().map(GeneralName::IPAddress).or(host.map(GeneralName::DNSName))
        && names.iter().all(|name| discriminant(name) != discriminant(&implied))
    {
        names.push(implied);
    }
    if !certificate.subject.is_empty() {
        names.push(GeneralName::DirectoryName(subject.clone()));
    }
    match names.iter().find(|name| !is_allowed(name, subtrees)) {
        Some(name) => Err(Reason::NameConstraint {
            name: name.to_string(),
            authority: authority.subject_text(),
        }),
        None => Ok(()),
    }
}

/// Like Java, this takes short forms such as `10.1` for 10.0.0.1.
fn address(text: &str) -> Option<Vec<u8>> {
    if let Ok(address) = text.parse::<Ipv6Addr>() {
        return Some(address.octets().to_vec());
    }
    let (leading, last) = text.rsplit_once('.')?;
    let mut bytes: Vec<u8> =
        leading.split('.').map(|part| part.parse().ok()).collect::<Option<_>>()?;
    let last = last.parse::<u32>().ok()?.to_be_bytes();
    let (unused, rest) = last.split_at_checked(bytes.len()).filter(|(_, rest)| !rest.is_empty())?;
    bytes.extend(rest);
    unused.iter().all(|byte| *byte == 0).then_some(bytes)
}

/// A name of a type that cannot be compared is allowed only where its type is not constrained.
fn is_allowed(name: &GeneralName<'_>, subtrees: &Subtrees<'_>) -> bool {
    let is_same_type = |base: &&GeneralName<'_>| discriminant(*base) == discriminant(name);
    let mut permitted = subtrees.permitted.iter().filter(is_same_type).peekable();
    let mut excluded = subtrees.excluded.iter().filter(is_same_type);
    let permits = |base| is_within(name, base) == Some(true) && !is_empty_range(base);
    let excludes = |base| is_within(name, base) != Some(false) || is_wildcard_for(name, base);
    (permitted.peek().is_none() || permitted.any(permits))
        && !excluded.any(excludes)
        && !matches!(name, GeneralName::Invalid(..))
}

/// For Java, a network with bits outside its mask has no addresses.
fn is_empty_range(base: &GeneralName<'_>) -> bool {
    let GeneralName::IPAddress(range) = base else { return false };
    let (network, mask) = range.split_at(range.len() / 2);
    matches!(range.len(), 8 | 32) && network.iter().zip(mask).any(|(n, m)| n & m != *n)
}

fn is_wildcard_for(name: &GeneralName<'_>, base: &GeneralName<'_>) -> bool {
    matches!((name, base), (GeneralName::DNSName(name), GeneralName::DNSName(base)) if is_host(name, base))
}

/// `None` if that is unknown.
fn is_within(name: &GeneralName<'_>, base: &GeneralName<'_>) -> Option<bool> {
    use GeneralName::{DNSName, DirectoryName, IPAddress, RFC822Name, URI};
    Some(match (name, base) {
        (DirectoryName(name), DirectoryName(base)) => Name::new(name).is_within(&Name::new(base)),
        (DNSName(host), DNSName(base)) => {
            base.is_empty() || is_at(host, base) || is_at(host, &format!(".{base}"))
        }
        (RFC822Name(mail), RFC822Name(base)) if base.contains('@') => {
            mail.eq_ignore_ascii_case(base)
        }
        (RFC822Name(mail), RFC822Name(base)) => is_at(mail.rsplit_once('@')?.1, base),
        (URI(uri), URI(base)) => {
            let authority = uri.split_once("://")?.1.split(['/', '?', '#']).next()?;
            is_at(authority.rsplit('@').next()?.split(':').next()?, base)
        }
        (IPAddress(address), IPAddress(one)) if matches!(one.len(), 4 | 16) => address == one,
        (IPAddress(address), IPAddress(range)) => {
            let (network, mask) = range.split_at(range.len() / 2);
            let mut bytes = address.iter().zip(network).zip(mask);
            address.len() == network.len() && bytes.all(|((a, n), m)| a & m == n & m)
        }
        _ => return None,
    })
}

/// `base` is one host, or with a leading dot every host of a domain.
fn is_at(host: &str, base: &str) -> bool {
    let (host, base) = (host.to_ascii_lowercase(), base.to_ascii_lowercase());
    if base.starts_with('.') { host.ends_with(&base) } else { host == base }
}
