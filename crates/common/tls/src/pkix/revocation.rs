//! Revocation lists of a trust store (RFC 5280, section 6.3), without delta and indirect lists.

use std::collections::HashSet;

use rustls::crypto::WebPkiSupportedAlgorithms;
use rustls::pki_types::CertificateRevocationListDer;
use tracing::warn;
use x509_parser::num_bigint::BigUint;
use x509_parser::prelude::{
    ASN1Time, CertificateRevocationList, DistributionPointName, FromDer, GeneralName,
    ParsedExtension,
};

use super::{Certificate, Name, Reason};
use crate::signature::{self, Signed};
use crate::{Problem, Trusted, subject};

/// How far Java lets the clocks of CA and server differ.
const CLOCK_SKEW_S: i64 = 15 * 60;

#[derive(Debug)]
pub struct RevocationList {
    der: CertificateRevocationListDer<'static>,
    issuer: Name,
    issued: ASN1Time,
    next_update: Option<ASN1Time>,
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
        if !signature::is_same_algorithm(
            &parsed.tbs_cert_list.signature,
            &parsed.signature_algorithm,
        ) {
            return Err(damaged("a revocation list names two signature algorithms".to_owned()));
        }
        let mut list = RevocationList {
            der: der.clone(),
            issuer: Name::new(parsed.issuer()),
            issued: parsed.last_update(),
            next_update: parsed.next_update(),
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
        if let Err(flaw) = list.check_dates(ASN1Time::now().timestamp()) {
            warn!(
                "The revocation list (CRL) of {:?} {flaw}. Without a current one in the trust \
                 store, all certificates of that CA are refused",
                subject::name(parsed.issuer())
            );
        }
        Ok(list)
    }

    /// Only a current list says anything (RFC 5280, section 6.3.3).
    fn check_dates(&self, now: i64) -> Result<(), String> {
        match self.next_update {
            None => Err("has no nextUpdate".to_owned()),
            Some(end) if end.timestamp() + CLOCK_SKEW_S < now => Err(format!("expired on {end}")),
            Some(_) if self.issued.timestamp() - CLOCK_SKEW_S > now => {
                Err(format!("is not valid before {}", self.issued))
            }
            Some(_) => Ok(()),
        }
    }

    /// Whether a certificate that it does not list is not revoked.
    fn covers(&self, certificate: &Certificate<'_>) -> bool {
        let named = certificate.extensions().find_map(|extension| match extension {
            ParsedExtension::CRLDistributionPoints(all) => Some(all),
            _ => None,
        });
        let is_listed = |name: &String| self.points.contains(name);
        let is_in_scope = match named {
            Some(all) => all.iter().any(|one| {
                let is_partial_or_indirect = one.reasons.is_some() || one.crl_issuer.is_some();
                let names = point_names(one.distribution_point.as_ref());
                !is_partial_or_indirect && (self.points.is_empty() || names.iter().any(is_listed))
            }),
            None => {
                let issuer = GeneralName::DirectoryName(certificate.parsed.issuer().clone());
                self.points.is_empty() || is_listed(&issuer.to_string())
            }
        };
        is_in_scope && self.of_authorities.is_none_or(|only| only == certificate.parsed.is_ca())
    }
}

impl Trusted {
    /// Describes each revocation list that is not current, unless its CA has another one that is.
    pub fn stale_revocation_lists(&self) -> Vec<String> {
        let now = ASN1Time::now().timestamp();
        let lists = self.revocations.iter().filter_map(|der| RevocationList::parse(der).ok());
        let lists: Vec<_> = lists.collect();
        let describe = |list: &RevocationList| {
            let flaw = list.check_dates(now).err()?;
            let (_, parsed) = CertificateRevocationList::from_der(&list.der).ok()?;
            let issuer = subject::name(parsed.issuer());
            let mut others = lists.iter().filter(|other| other.issuer == list.issuer);
            let is_replaced = others.any(|other| other.check_dates(now).is_ok());
            (!is_replaced).then(|| format!("the revocation list (CRL) of {issuer:?} {flaw}"))
        };
        lists.iter().filter_map(describe).collect()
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

/// A certificate for which its issuer has signed no current list is refused, too. `path` has
/// the certificate and all above it; a CA that has changed its key is there twice, and either key
/// may sign its lists.
pub fn check(
    certificate: &Certificate<'_>,
    path: &[&Certificate<'_>],
    lists: &[RevocationList],
    algorithms: &WebPkiSupportedAlgorithms,
    now: i64,
) -> Result<(), Reason> {
    let may_sign = |signer: &&&Certificate<'_>| {
        let usage = signer.parsed.key_usage().ok().flatten();
        signer.subject == certificate.issuer && usage.is_none_or(|usage| usage.value.crl_sign())
    };
    let is_signed = |list: &&RevocationList| {
        let Some(list) = Signed::parse(&list.der) else { return false };
        path.iter()
            .filter(may_sign)
            .any(|signer| list.is_by(signer.key(), algorithms) == Some(true))
    };
    let issuer = || subject::name(certificate.parsed.issuer());
    let named = lists.iter().filter(|list| list.issuer == certificate.issuer);
    let mut status = Err(Reason::NoRevocationList(issuer()));
    for list in named.filter(is_signed) {
        if let Err(flaw) = list.check_dates(now) {
            status = status.map_err(|_| Reason::StaleRevocationList { issuer: issuer(), flaw });
            continue;
        }
        if list.serials.contains(&certificate.parsed.serial) {
            return Err(Reason::Revoked);
        }
        if list.covers(certificate) {
            status = Ok(());
        }
    }
    status
}
