//! Certificate path validation by the rules of Java's PKIX validator (RFC 5280, section 6).
//!
//! The validator of `rustls` follows the rules of the public web instead, and refuses much that
//! private CAs issue: version 1, CA certificates used by clients, critical policies, constraints on
//! directory names. It also ignores key usage, which Java enforces.

mod certificate;
mod name;
mod name_constraints;
mod policies;
mod refusal;
mod revocation;
mod subtrees;

use std::sync::Once;

use rustls::client::danger::HandshakeSignatureValid;
use rustls::crypto::WebPkiSupportedAlgorithms;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::{CertificateError, DigitallySignedStruct, DistinguishedName, SignatureScheme};
use tracing::warn;

pub use self::certificate::{Certificate, Use};
use self::name::Name;
use self::name_constraints::CommonName;
pub use self::refusal::{Reason, Refusal};
use self::revocation::RevocationList;
use self::subtrees::Subtrees;
use crate::settings::LEGACY_SETTING;
use crate::signature::{self, PublicKey, RSA_BITS_MIN, Signed};
use crate::{Problem, Settings, Trusted};

/// Java's `jdk.tls.maxCertificateChainLength`.
const CHAIN_MAX: usize = 10;
/// How many CAs Java puts between peer and anchor when it has to search for a path.
const SEARCH_DEPTH_MAX: usize = 5;
/// Bounds the search through certificates that share their names.
const SIGNATURES_MAX: usize = 50;

/// Validates certificate chains against a trust store.
#[derive(Debug)]
pub struct Validator {
    anchors: Vec<Anchor>,
    /// `None` when revocation is not checked.
    revocations: Option<Vec<RevocationList>>,
    algorithms: WebPkiSupportedAlgorithms,
    allows_legacy: bool,
    legacy_warning: Once,
}

/// A certificate of the trust store.
#[derive(Debug)]
struct Anchor {
    der: CertificateDer<'static>,
    subject: Name,
}

/// The state of one depth-first search for a path.
struct Search<'a> {
    presented: Vec<Certificate<'a>>,
    /// The peer has sent the path as it is.
    is_ordered: bool,
    signatures_left: usize,
    /// Why the first candidate failed.
    refusal: Option<Refusal>,
    now: i64,
}

impl Validator {
    /// # Errors
    /// When revocation is to be checked and the store has no readable list.
    pub fn new(trusted: Trusted, settings: &Settings) -> Result<Self, Problem> {
        if settings.revocation && trusted.revocations.is_empty() {
            return Err(Problem::NoRevocationList);
        }
        let lists = || trusted.revocations.iter().map(RevocationList::parse).collect();
        let revocations = settings.revocation.then(lists);
        let anchors = trusted.certificates.into_iter().filter_map(|der| {
            let parsed = Certificate::parse_strictly(&der);
            let parsed =
                parsed.inspect_err(|why| warn!("Ignoring an entry of the trust store: {why}"));
            let subject = parsed.ok()?.subject;
            Some(Anchor { der, subject })
        });
        Ok(Validator {
            anchors: anchors.collect(),
            revocations: Option::transpose(revocations)?,
            algorithms: settings.suites.provider().signature_verification_algorithms,
            allows_legacy: settings.allows_legacy,
            legacy_warning: Once::new(),
        })
    }

    /// The subjects of the trust store, for peers with several certificates to choose from.
    pub fn subjects(&self) -> Vec<DistinguishedName> {
        let anchors = self.anchors.iter().filter_map(|anchor| Certificate::parse(&anchor.der).ok());
        anchors.map(|anchor| anchor.parsed.subject().as_raw().to_vec().into()).collect()
    }

    /// Validates `own` with the other certificates that the peer sent, in any order.
    ///
    /// # Errors
    /// [`Refusal`]
    pub fn validate(
        &self,
        own: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        usage: Use,
        now: UnixTime,
    ) -> Result<(), Refusal> {
        let own = Certificate::parse_strictly(own)?;
        if others.len() >= CHAIN_MAX {
            return Err(own.refuse(Reason::LongChain(others.len() + 1)));
        }
        let presented = others.iter().map(|der| Certificate::parse_strictly(der));
        let presented = presented.collect::<Result<Vec<_>, _>>()?;
        // Java accepts a trusted certificate without looking at dates, uses and issuers: many
        // installations share a single self-signed one. Its key alone must not be enough, or its
        // holder could choose other names.
        if self.anchors.iter().any(|anchor| *anchor.der == *own.der) {
            return self.check_key(&own);
        }
        own.check_use(usage).map_err(|reason| own.refuse(reason))?;
        let (unknown_issuer, ordered) = (own.refuse_issuer(), self.ordered_path(&own, &presented));
        let mut search = Search {
            presented,
            is_ordered: ordered.is_some(),
            signatures_left: SIGNATURES_MAX,
            refusal: None,
            now: i64::try_from(now.as_secs()).unwrap_or(i64::MAX),
        };
        let is_valid = match ordered {
            Some(path) => {
                path.windows(2).all(|pair| self.is_signed(&pair[0], &pair[1], &mut search))
                    && self.ends_at_anchor(&path, &mut search)
            }
            None => self.extend(&mut vec![own], &mut search),
        };
        if is_valid { Ok(()) } else { Err(search.refusal.unwrap_or(unknown_issuer)) }
    }

    /// The path, if the names lead from one certificate to the next and then to the trust store.
    /// Java then looks for no other.
    fn ordered_path<'a>(
        &self,
        own: &Certificate<'a>,
        presented: &[Certificate<'a>],
    ) -> Option<Vec<Certificate<'a>>> {
        let (mut path, mut issuer) = (vec![own.clone()], &own.issuer);
        for next in presented {
            if next.subject != *issuer {
                return None;
            }
            if self.anchors_named(issuer).any(|anchor| anchor.key() == next.key()) {
                break;
            }
            path.push(next.clone());
            issuer = &next.issuer;
        }
        self.anchors_named(issuer).next().map(|_| path)
    }

    fn anchors_named<'a>(&'a self, name: &Name) -> impl Iterator<Item = Certificate<'a>> {
        let named = self.anchors.iter().filter(move |anchor| anchor.subject == *name);
        named.filter_map(|anchor| Certificate::parse(&anchor.der).ok())
    }

    /// Whether a trusted certificate has issued the last of `path`, and the path is valid below it.
    fn ends_at_anchor(&self, path: &[Certificate<'_>], search: &mut Search<'_>) -> bool {
        let Some(last) = path.last() else { return false };
        for anchor in self.anchors_named(&last.issuer) {
            if !self.is_signed(last, &anchor, search) {
                continue;
            }
            // Java tells anchors apart by their identifiers, but in a search by their dates.
            let fits = if search.is_ordered && last.names_other_than(&anchor) {
                Err(last.refuse(Reason::OtherAuthority(anchor.subject_text())))
            } else if !search.is_ordered && path.len() > 1 {
                anchor.check_dates(search.now).map_err(|reason| anchor.refuse(reason))
            } else {
                Ok(())
            };
            match fits.and_then(|()| self.check_path(path, &anchor, search.now)) {
                Ok(()) => return true,
                // This is more specific than a bad signature of another candidate.
                Err(refusal) => search.refusal = Some(refusal),
            }
        }
        false
    }

    /// Whether `path`, which begins at the peer's certificate, can be completed to a valid one.
    fn extend<'a>(&'a self, path: &mut Vec<Certificate<'a>>, search: &mut Search<'a>) -> bool {
        let Some(last) = path.last().cloned() else { return false };
        if self.ends_at_anchor(path, search) {
            return true;
        }
        if path[1..].iter().filter(|one| !one.is_self_issued()).count() >= SEARCH_DEPTH_MAX {
            let refusal = path[0].refuse(Reason::LongChain(search.presented.len() + 1));
            search.refusal.get_or_insert(refusal);
            return false;
        }
        for at in 0..search.presented.len() {
            let issuer = &search.presented[at];
            if issuer.subject != last.issuer || path.iter().any(|known| known.der == issuer.der) {
                continue;
            }
            let issuer = issuer.clone();
            if self.is_signed(&last, &issuer, search) {
                path.push(issuer);
                if self.extend(path, search) {
                    return true;
                }
                path.pop();
            }
        }
        search.refusal.get_or_insert_with(|| last.refuse_issuer());
        false
    }

    fn is_signed(
        &self,
        child: &Certificate<'_>,
        by: &Certificate<'_>,
        search: &mut Search<'_>,
    ) -> bool {
        let Some(left) = search.signatures_left.checked_sub(1) else { return false };
        search.signatures_left = left;
        let Some(signed) = Signed::parse(child.der) else { return false };
        let refusal = match signed.is_by(by.key(), &self.algorithms) {
            Some(true) => return true,
            Some(false) => self.check_key(by).err().unwrap_or(child.refuse(Reason::BadSignature)),
            None => child.refuse(Reason::Algorithm(signed.algorithm_oid())),
        };
        search.refusal.get_or_insert(refusal);
        false
    }

    /// Everything but the signatures. The dates of the anchor are not part of the path.
    fn check_path(
        &self,
        path: &[Certificate<'_>],
        anchor: &Certificate<'_>,
        now: i64,
    ) -> Result<(), Refusal> {
        anchor.check_anchor().map_err(|reason| anchor.refuse(reason))?;
        self.check_key(anchor)?;
        for (at, certificate) in path.iter().enumerate() {
            let refuse = |reason| certificate.refuse(reason);
            certificate.check_dates(now).map_err(refuse)?;
            certificate.check_extensions().map_err(refuse)?;
            if at > 0 {
                let below = path[1..at].iter().filter(|below| !below.is_self_issued()).count();
                certificate.check_authority(below).map_err(refuse)?;
            }
            if at == 0 || !certificate.is_self_issued() {
                for authority in &path[at + 1..] {
                    check_names(certificate, authority, CommonName::Any)?;
                }
                // Java ignores the constraints of an anchor, so nothing that it accepts should fail
                // for a common name that is no host.
                let counted = if at == 0 { CommonName::Qualified } else { CommonName::Ignored };
                check_names(certificate, anchor, counted)?;
            }
            if let Some(lists) = &self.revocations {
                let upwards: Vec<_> = path[at..].iter().chain([anchor]).collect();
                revocation::check(certificate, &upwards, lists, &self.algorithms, now)
                    .map_err(refuse)?;
            }
            self.check_key(certificate)?;
            if Signed::parse(certificate.der).is_some_and(|signed| signed.uses_sha1()) {
                self.check_legacy(certificate, "a SHA-1 signature")?;
            }
        }
        policies::check(path)
    }

    fn check_key(&self, certificate: &Certificate<'_>) -> Result<(), Refusal> {
        match PublicKey::parse(certificate.key()).and_then(|key| key.rsa_bits()) {
            Some(bits @ ..1024) => Err(certificate.refuse(Reason::ShortKey(bits))),
            Some(..RSA_BITS_MIN) => self.check_legacy(certificate, "an RSA key below 2048 bits"),
            _ => Ok(()),
        }
    }

    fn check_legacy(
        &self,
        certificate: &Certificate<'_>,
        what: &'static str,
    ) -> Result<(), Refusal> {
        if !self.allows_legacy {
            return Err(certificate.refuse(Reason::Legacy(what)));
        }
        self.legacy_warning.call_once(|| {
            warn!(
                "Certificate {:?} has {what}, which is weak. Reissue it, then set \
                 {LEGACY_SETTING}=false",
                certificate.subject_text()
            );
        });
        Ok(())
    }

    /// Checks what the peer signed in the handshake.
    ///
    /// # Errors
    /// When the key of `certificate` did not make the signature.
    pub fn verify_handshake(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
        is_tls13: bool,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        let certificate = Certificate::parse(certificate)?;
        let key = PublicKey::parse(certificate.key()).ok_or(CertificateError::BadEncoding)?;
        let signature = (signed.scheme, signed.signature());
        if key.signed_handshake(message, signature, is_tls13, &self.algorithms) {
            Ok(HandshakeSignatureValid::assertion())
        } else {
            Err(CertificateError::BadSignature.into())
        }
    }

    /// The schemes that [`Validator::verify_handshake`] accepts.
    pub fn handshake_schemes(&self) -> Vec<SignatureScheme> {
        signature::handshake_schemes(&self.algorithms)
    }
}

fn check_names(
    certificate: &Certificate<'_>,
    authority: &Certificate<'_>,
    counted: CommonName,
) -> Result<(), Refusal> {
    let subtrees = Subtrees::of(authority).map_err(|reason| authority.refuse(reason))?;
    if subtrees.has_depth {
        return Err(authority.refuse(Subtrees::unsupported()));
    }
    let checked = name_constraints::check(certificate, authority, &subtrees, counted);
    checked.map_err(|reason| certificate.refuse(reason))
}
