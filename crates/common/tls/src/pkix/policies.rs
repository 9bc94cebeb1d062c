//! Certificate policies (RFC 5280, section 6.1). Any policy is acceptable here, so they only matter
//! where a CA sets `requireExplicitPolicy`: then some policy has to hold along the whole path.

use std::collections::BTreeSet;

use x509_parser::prelude::{ParsedExtension, PolicyMapping};

use super::{Certificate, Reason, Refusal};

/// 2.5.29.32.0
const ANY_POLICY: &[u8] = &[0x55, 0x1d, 0x20, 0];

/// `path` begins at the peer's certificate.
pub fn check(path: &[Certificate<'_>]) -> Result<(), Refusal> {
    // The leaves of the RFC's policy tree, by the policy that they expect next.
    let mut expected = BTreeSet::from([ANY_POLICY]);
    // How many more certificates pass before each restriction applies.
    let (mut explicit, mut mapping, mut any) = (u32::MAX, u32::MAX, u32::MAX);
    for (at, certificate) in path.iter().enumerate().rev() {
        let is_counted = at == 0 || !certificate.is_self_issued();
        let mut listed = BTreeSet::new();
        let mut mappings: Vec<&PolicyMapping<'_>> = Vec::new();
        for extension in certificate.parsed.tbs_certificate.extensions() {
            match extension.parsed_extension() {
                ParsedExtension::CertificatePolicies(policies) => {
                    // A critical qualifier would have to be shown to a person.
                    let has_qualifier = policies.iter().any(|one| {
                        one.policy_qualifiers.is_some() && one.policy_id.as_bytes() != ANY_POLICY
                    });
                    if extension.critical && has_qualifier && !expected.is_empty() {
                        let reason = Reason::Extension(extension.oid.to_id_string());
                        return Err(certificate.refuse(reason));
                    }
                    listed.extend(policies.iter().map(|policy| policy.policy_id.as_bytes()));
                }
                ParsedExtension::PolicyMappings(all) if at > 0 => mappings.extend(&all.mappings),
                _ => {}
            }
        }
        let lists_any = listed.remove(ANY_POLICY) && (any > 0 || !is_counted);
        listed.retain(|policy| expected.contains(policy) || expected.contains(ANY_POLICY));
        if lists_any {
            listed.append(&mut expected);
        }
        let mut mapped =
            mappings.iter().flat_map(|map| [&map.issuer_domain_policy, &map.subject_domain_policy]);
        // Java reads the mappings only while some policy holds.
        if !listed.is_empty() && mapped.any(|policy| policy.as_bytes() == ANY_POLICY) {
            return Err(certificate.refuse(Reason::Malformed("it maps anyPolicy")));
        }
        expected = listed.clone();
        for map in &mappings {
            expected.remove(map.issuer_domain_policy.as_bytes());
        }
        for map in mappings.iter().filter(|_| mapping > 0) {
            if listed.contains(map.issuer_domain_policy.as_bytes()) || listed.contains(ANY_POLICY) {
                expected.insert(map.subject_domain_policy.as_bytes());
            }
        }
        if is_counted {
            [explicit, mapping, any] = [explicit, mapping, any].map(|left| left.saturating_sub(1));
        }
        for extension in certificate.extensions() {
            match extension {
                ParsedExtension::PolicyConstraints(limits) => {
                    explicit = explicit.min(limits.require_explicit_policy.unwrap_or(u32::MAX));
                    mapping = mapping.min(limits.inhibit_policy_mapping.unwrap_or(u32::MAX));
                }
                ParsedExtension::InhibitAnyPolicy(limit) => any = any.min(limit.skip_certs),
                _ => {}
            }
        }
        if explicit == 0 && expected.is_empty() {
            return Err(certificate.refuse(Reason::Policy));
        }
    }
    Ok(())
}
