//! The names that a CA may issue certificates for (RFC 5280, section 4.2.1.10).

use std::mem::discriminant;
use std::net::IpAddr;

use x509_parser::prelude::{GeneralName, GeneralSubtree, ParsedExtension};

use super::{Certificate, Name, Reason};

/// Checks every name of `certificate` against the constraints of a CA above it.
pub fn check(
    certificate: &Certificate<'_>,
    authority: &Certificate<'_>,
    is_peer: bool,
) -> Result<(), Reason> {
    let constraints = authority.parsed.name_constraints().map_err(|_| Reason::Unreadable)?;
    let Some(constraints) = constraints.map(|extension| extension.value) else { return Ok(()) };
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
    let common = subject.iter_common_name().last().and_then(|name| name.as_str().ok());
    let address = common.and_then(|name| name.parse().ok()).map(|address| match address {
        IpAddr::V4(address) => address.octets().to_vec(),
        IpAddr::V6(address) => address.octets().to_vec(),
    });
    let host = common.filter(|name| is_peer && is_host_name(name)).map(GeneralName::DNSName);
    if let Some(implied) = address.as_deref().map(GeneralName::IPAddress).or(host)
        && names.iter().all(|name| discriminant(name) != discriminant(&implied))
    {
        names.push(implied);
    }
    if !certificate.subject.is_empty() {
        names.push(GeneralName::DirectoryName(subject.clone()));
    }
    for name in &names {
        let permitted = verdicts(name, constraints.permitted_subtrees.as_deref());
        let excluded = verdicts(name, constraints.excluded_subtrees.as_deref());
        let is_permitted = permitted.is_empty() || permitted.contains(&Some(true));
        let is_excluded = excluded.iter().any(|verdict| *verdict != Some(false))
            || covers_excluded(name, constraints.excluded_subtrees.as_deref());
        if !is_permitted || is_excluded || matches!(name, GeneralName::Invalid(..)) {
            let (name, authority) = (name.to_string(), authority.subject_text());
            return Err(Reason::NameConstraint { name, authority });
        }
    }
    Ok(())
}

fn is_host_name(name: &str) -> bool {
    !name.is_empty() && name.bytes().all(|c| c.is_ascii_alphanumeric() || b".-*".contains(&c))
}

/// Whether a wildcard name stands for an excluded host.
fn covers_excluded(name: &GeneralName<'_>, excluded: Option<&[GeneralSubtree<'_>]>) -> bool {
    let GeneralName::DNSName(pattern) = name else { return false };
    excluded.unwrap_or_default().iter().any(|subtree| {
        matches!(subtree.base, GeneralName::DNSName(host) if crate::hostname::is_host(pattern, host))
    })
}

/// For each subtree of the name's type, whether the name is within it; `None` if that is unknown.
fn verdicts(name: &GeneralName<'_>, subtrees: Option<&[GeneralSubtree<'_>]>) -> Vec<Option<bool>> {
    let bases = subtrees.unwrap_or_default().iter().map(|subtree| &subtree.base);
    let bases = bases.filter(|base| discriminant(*base) == discriminant(name));
    bases.map(|base| is_within(name, base)).collect()
}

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
