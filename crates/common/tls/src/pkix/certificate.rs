//! One certificate, and the checks that need no other.

use x509_parser::num_bigint::BigUint;
use x509_parser::prelude::{
    FromDer, GeneralName, ParsedExtension, X509Certificate, X509Extension, X509Version,
};

use super::subtrees::Subtrees;
use super::{Name, Reason, Refusal};
use crate::{signature, subject};

/// Server Gated Cryptography, which Java takes for serverAuth.
const STEP_UP: [&str; 2] = ["1.3.6.1.4.1.311.10.3.3", "2.16.840.1.113730.4.1"];

/// What a certificate is to be used for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Use {
    /// TLS client authentication.
    Client,
    /// TLS server authentication.
    Server,
}

#[derive(Debug, Clone)]
pub struct Certificate<'a> {
    pub(super) der: &'a [u8],
    pub parsed: X509Certificate<'a>,
    pub subject: Name,
    pub issuer: Name,
}

impl<'a> Certificate<'a> {
    pub fn parse(der: &'a [u8]) -> Result<Self, Refusal> {
        let Ok(([], parsed)) = X509Certificate::from_der(der) else {
            return Err(Refusal { subject: String::new(), reason: Reason::Unreadable });
        };
        let (subject, issuer) = (Name::new(parsed.subject()), Name::new(parsed.issuer()));
        Ok(Certificate { der, parsed, subject, issuer })
    }

    /// As [`Certificate::parse`], but refuses what Java's parser refuses.
    pub(super) fn parse_strictly(der: &'a [u8]) -> Result<Self, Refusal> {
        let own = Certificate::parse(der)?;
        own.check_form().map_err(|reason| own.refuse(reason))?;
        Ok(own)
    }

    fn check_form(&self) -> Result<(), Reason> {
        let (own, version) = (&self.parsed, self.parsed.version());
        let has_critical_names =
            || own.subject_alternative_name().ok().flatten().is_some_and(|names| names.critical);
        let flaw = if !signature::is_same_algorithm(&own.signature, &own.signature_algorithm) {
            "it names two different signature algorithms"
        } else if version != X509Version::V3 && !own.extensions().is_empty() {
            "it has extensions but is not of version 3"
        } else if own.extensions_map().is_err() {
            "it has an extension twice"
        } else if self.issuer.is_empty() {
            "its issuer is empty"
        } else if self.subject.is_empty() && !has_critical_names() {
            "it has neither a subject nor a critical subjectAltName"
        } else {
            let mut critical = own.extensions().iter().filter(|extension| extension.critical);
            return critical.try_for_each(|extension| self.check_readable(extension));
        };
        Err(Reason::Malformed(flaw))
    }

    fn check_readable(&self, extension: &X509Extension<'_>) -> Result<(), Reason> {
        let is_invalid = |name: &GeneralName<'_>| match name {
            GeneralName::IPAddress(bytes) => !matches!(bytes.len(), 4 | 8 | 16 | 32),
            other => matches!(other, GeneralName::Invalid(..)),
        };
        let is_readable = match extension.parsed_extension() {
            ParsedExtension::NameConstraints(_) => return Subtrees::of(self).map(drop),
            ParsedExtension::SubjectAlternativeName(names) if extension.critical => {
                !names.general_names.iter().any(is_invalid)
            }
            other => other.error().is_none(),
        };
        if is_readable { Ok(()) } else { Err(Reason::Extension(extension.oid.to_id_string())) }
    }

    /// The SubjectPublicKeyInfo.
    pub fn key(&self) -> &'a [u8] {
        self.parsed.tbs_certificate.subject_pki.raw
    }

    fn is_before_version_3(&self) -> bool {
        self.parsed.version().0 < X509Version::V3.0
    }

    pub fn is_self_issued(&self) -> bool {
        self.subject == self.issuer
    }

    /// Whether the authority key identifier is the subject key identifier of `issuer`.
    pub fn names_key_of(&self, issuer: &Certificate<'_>) -> bool {
        self.extensions().any(|own| {
            let ParsedExtension::AuthorityKeyIdentifier(named) = own else { return false };
            issuer.extensions().any(|other| {
                matches!(other, ParsedExtension::SubjectKeyIdentifier(id)
                    if named.key_identifier.as_ref().is_some_and(|named| named.0 == id.0))
            })
        })
    }

    /// Whether the authority key identifier names another key or serial number than `issuer` has.
    pub(super) fn names_other_than(&self, issuer: &Certificate<'_>) -> bool {
        let has_id =
            |one: &ParsedExtension<'_>| matches!(one, ParsedExtension::SubjectKeyIdentifier(_));
        self.extensions().any(|own| {
            let ParsedExtension::AuthorityKeyIdentifier(named) = own else { return false };
            let serial = named.authority_cert_serial.map(BigUint::from_bytes_be);
            named.key_identifier.is_some()
                && issuer.extensions().any(has_id)
                && !self.names_key_of(issuer)
                || !issuer.is_before_version_3()
                    && serial.is_some_and(|serial| serial != issuer.parsed.serial)
        })
    }

    pub(super) fn extensions(&self) -> impl Iterator<Item = &ParsedExtension<'a>> {
        self.parsed.tbs_certificate.extensions().iter().map(|one| one.parsed_extension())
    }

    pub(super) fn subject_text(&self) -> String {
        subject::name(self.parsed.subject())
    }

    pub(super) fn refuse(&self, reason: Reason) -> Refusal {
        Refusal { subject: self.subject_text(), reason }
    }

    pub(super) fn refuse_issuer(&self) -> Refusal {
        self.refuse(Reason::UnknownIssuer(subject::name(self.parsed.issuer())))
    }

    pub fn check_dates(&self, now: i64) -> Result<(), Reason> {
        let validity = self.parsed.validity();
        if now < validity.not_before.timestamp() {
            Err(Reason::NotYetValid(validity.not_before.to_string()))
        } else if now > validity.not_after.timestamp() {
            Err(Reason::Expired(validity.not_after.to_string()))
        } else {
            Ok(())
        }
    }

    /// For the peer's own certificate; Java does not look at the extended key usage of CAs.
    pub fn check_use(&self, usage: Use) -> Result<(), Reason> {
        let is_client = usage == Use::Client;
        self.extensions().try_for_each(|extension| {
            let (is_allowed, needed) = match extension {
                ParsedExtension::KeyUsage(key) => {
                    (key.digital_signature(), "keyUsage digitalSignature")
                }
                ParsedExtension::ExtendedKeyUsage(key) if is_client => {
                    (key.any || key.client_auth, "extendedKeyUsage clientAuth")
                }
                ParsedExtension::ExtendedKeyUsage(key) => {
                    let steps_up =
                        key.other.iter().any(|oid| STEP_UP.contains(&&*oid.to_id_string()));
                    (key.any || key.server_auth || steps_up, "extendedKeyUsage serverAuth")
                }
                ParsedExtension::NSCertType(kind) if is_client => {
                    (kind.ssl_client(), "nsCertType client")
                }
                ParsedExtension::NSCertType(kind) => (kind.ssl_server(), "nsCertType server"),
                _ => return Ok(()),
            };
            if is_allowed { Ok(()) } else { Err(Reason::Usage(needed)) }
        })
    }

    /// No critical extension is unknown, and those that restrict are readable.
    pub(super) fn check_extensions(&self) -> Result<(), Reason> {
        /// Key usage, alternative names, basic, name and policy constraints, policies, their
        /// mappings, extended key usage, inhibit anyPolicy: 2.5.29.N.
        const ENFORCED: [u8; 9] = [15, 17, 19, 30, 36, 32, 33, 37, 54];
        for extension in self.parsed.extensions() {
            let is_enforced =
                matches!(extension.oid.as_bytes(), [0x55, 0x1d, last] if ENFORCED.contains(last));
            if is_enforced {
                self.check_readable(extension)?;
            } else if extension.critical {
                return Err(Reason::Extension(extension.oid.to_id_string()));
            }
        }
        Ok(())
    }

    /// For a CA with `below` other CAs between it and the peer.
    pub(super) fn check_authority(&self, below: usize) -> Result<(), Reason> {
        let constraints = self.parsed.basic_constraints().ok().flatten();
        let constraints = constraints.filter(|found| found.value.ca).ok_or(Reason::NotAuthority)?;
        let usage = self.parsed.key_usage().map_err(|_| Reason::Extension("2.5.29.15".into()))?;
        if usage.is_some_and(|usage| !usage.value.key_cert_sign()) {
            return Err(Reason::Usage("keyUsage keyCertSign"));
        }
        match constraints.value.path_len_constraint {
            Some(max) if below > max as usize => Err(Reason::PathLength(max)),
            _ => Ok(()),
        }
    }

    /// As in Java, a trusted end-entity certificate is no trust anchor: its key holder could
    /// impersonate anyone. Certificates before version 3 have no basic constraints and are
    /// accepted.
    pub(super) fn check_anchor(&self) -> Result<(), Reason> {
        if self.is_before_version_3() { Ok(()) } else { self.check_authority(0) }
    }
}
