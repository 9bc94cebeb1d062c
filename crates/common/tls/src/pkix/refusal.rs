use std::fmt;
use std::sync::Arc;

use rustls::{CertificateError, OtherError};
use thiserror::Error;

use crate::settings::LEGACY_SETTING;

/// Which certificate of a chain is refused, and why.
#[derive(Clone, PartialEq, Eq, Error)]
#[error("certificate {subject:?} {reason}")]
pub struct Refusal {
    pub(crate) subject: String,
    pub(crate) reason: Reason,
}

/// The rest of a sentence that begins with the certificate.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum Reason {
    #[error("cannot be parsed")]
    Unreadable,
    #[error("is malformed: {0}; reissue it")]
    Malformed(&'static str),
    #[error(
        "comes in a chain of {0} certificates; remove those that it does not need, and put the rest in order"
    )]
    LongChain(usize),
    #[error(
        "has the unknown issuer {0:?}; add that CA to the trust store, or the missing intermediate \
         to the peer's key store"
    )]
    UnknownIssuer(String),
    #[error("has a bad signature; the trusted CA of that name has a different key")]
    BadSignature,
    #[error(
        "names another key or serial number of {0:?} than the trust store has \
         (authorityKeyIdentifier); reissue it, or trust the CA certificate that issued it"
    )]
    OtherAuthority(String),
    #[error("is signed with the unsupported algorithm {0}; reissue it with SHA-256")]
    Algorithm(String),
    #[error("has an RSA key of only {0} bits; reissue it with at least 2048")]
    ShortKey(usize),
    #[error("has {0}; reissue it, or set {LEGACY_SETTING}=true")]
    Legacy(&'static str),
    #[error("expired on {0}; renew it")]
    Expired(String),
    #[error("is not valid before {0}; check the clocks")]
    NotYetValid(String),
    #[error("lacks {0}; reissue it")]
    Usage(&'static str),
    #[error("has the unsupported critical or malformed extension {0}; reissue it")]
    Extension(String),
    #[error("signed another certificate but is not a CA (basicConstraints)")]
    NotAuthority,
    #[error("allows only {0} CAs below it (pathLenConstraint)")]
    PathLength(u32),
    #[error("has the name {name:?}, which the name constraints of {authority:?} forbid")]
    NameConstraint { name: String, authority: String },
    #[error("has none of the certificate policies that its CA requires")]
    Policy,
    #[error("is revoked")]
    Revoked,
    #[error("has no known revocation status; add the CRL of {0:?} to the trust store")]
    NoRevocationList(String),
    #[error(
        "has no known revocation status: the CRL of {issuer:?} {flaw}; replace it in the trust store"
    )]
    StaleRevocationList { issuer: String, flaw: String },
}

impl Refusal {
    /// For clients, whose callers may match on the library's own variants.
    pub(crate) fn into_standard_error(self) -> rustls::Error {
        match self.reason {
            Reason::Unreadable => CertificateError::BadEncoding.into(),
            Reason::UnknownIssuer(_) => CertificateError::UnknownIssuer.into(),
            Reason::BadSignature => CertificateError::BadSignature.into(),
            Reason::Expired(_) => CertificateError::Expired.into(),
            Reason::NotYetValid(_) => CertificateError::NotValidYet.into(),
            Reason::Revoked => CertificateError::Revoked.into(),
            _ => self.into(),
        }
    }
}

/// `rustls` prints foreign errors with `Debug`.
impl fmt::Debug for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// The peer gets the alert `certificate_unknown`, as from Java.
impl From<Refusal> for rustls::Error {
    fn from(refusal: Refusal) -> Self {
        CertificateError::Other(OtherError(Arc::new(refusal))).into()
    }
}
