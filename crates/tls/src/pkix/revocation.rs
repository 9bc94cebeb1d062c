//! Revocation lists of a trust store (RFC 5280, section 6.3), without delta and indirect lists.

use std::collections::HashSet;

use rustls::crypto::WebPkiSupportedAlgorithms;
use rustls::pki_types::CertificateRevocationListDer;
use x509_parser::num_bigint::BigUint;
use x509_parser::prelude::{
    CertificateRevocationList, DistributionPointName, FromDer, ParsedExtension,
};

use super::{Certificate, Name, Reason};
use crate::Problem;
use crate::signature::Signed;

#[derive(Debug)]
pub struct RevocationList {
    der: CertificateRevocationListDer<'static>,
    issuer: Name,
    serials: HashSet<BigUint>,
    /// `Some(true)` for a list of CAs only, `Some(false)` for one without them.
    of_authorities: Option<bool>,
    /// The distribution points that it is limited to, if any.
    points: Vec<String>,
}

impl RevocationList {
    pub fn parse(der: &CertificateRevocationListDer<'static>) -> Result<Self, Problem> {
        let damaged = |detail: String| Problem::Damaged { kind: "trust", detail };
        let (_, parsed) = CertificateRevocationList::from_der(der)
            .map_err(|error| damaged(format!("a revocation list cannot be read: {error}")))?;
        let mut list = RevocationList {
            der: der.clone(),
            issuer: Name::new(parsed.issuer()),
            serials: parsed.iter_revoked_certificates().map(|one| one.serial().clone()).collect(),
            of_authorities: None,
            points: Vec::new(),
        };
        for extension in parsed.extensions() {
            match extension.parsed_extension() {
                ParsedExtension::IssuingDistributionPoint(scope)
                    if !scope.indirect_crl
                        && !scope.only_contains_attribute_certs
                        && scope.only_some_reasons.is_none() =>
                {
                    let is_limited = scope.only_contains_ca_certs || scope.only_contains_user_certs;
                    list.of_authorities = is_limited.then_some(scope.only_contains_ca_certs);
                    list.points = point_names(scope.distribution_point.as_ref());
                }
                other
                    if extension.critical
                        || matches!(other, ParsedExtension::IssuingDistributionPoint(_)) =>
                {
                    let oid = &extension.oid;
                    return Err(damaged(format!(
                        "a revocation list has the unsupported extension {oid}; use a full list"
                    )));
                }
                _ => {}
            }
        }
        Ok(list)
    }

    /// Whether a certificate that it does not list is not revoked.
    fn covers(&self, certificate: &Certificate<'_>) -> bool {
        let mut points = Vec::new();
        for extension in certificate.extensions() {
            if let ParsedExtension::CRLDistributionPoints(all) = extension {
                points.extend(
                    all.iter().flat_map(|one| point_names(one.distribution_point.as_ref())),
                );
            }
        }
        self.of_authorities.is_none_or(|only| only == certificate.parsed.is_ca())
            && (self.points.is_empty()
                || points.is_empty()
                || points.iter().any(|point| self.points.contains(point)))
    }
}

fn point_names(point: Option<&DistributionPointName<'_>>) -> Vec<String> {
    match point {
        Some(DistributionPointName::FullName(names)) => {
            names.iter().map(ToString::to_string).collect()
        }
        Some(relative) => vec![format!("{relative:?}")],
        None => Vec::new(),
    }
}

/// A certificate for which its issuer has signed no list is refused, too.
pub fn check(
    certificate: &Certificate<'_>,
    issuer: &Certificate<'_>,
    lists: &[RevocationList],
    algorithms: &WebPkiSupportedAlgorithms,
) -> Result<(), Reason> {
    let usage = issuer.parsed.key_usage().ok().flatten();
    let may_sign = usage.is_none_or(|usage| usage.value.crl_sign());
    let is_signed = |list: &&RevocationList| {
        Signed::parse(&list.der).and_then(|list| list.is_by(issuer.key(), algorithms)) == Some(true)
    };
    let named = lists.iter().filter(|list| may_sign && list.issuer == certificate.issuer);
    let mut status = Err(Reason::NoRevocationList(issuer.subject_text()));
    for list in named.filter(is_signed) {
        if list.serials.contains(&certificate.parsed.serial) {
            return Err(Reason::Revoked);
        }
        if list.covers(certificate) {
            status = Ok(());
        }
    }
    status
}
