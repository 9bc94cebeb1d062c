//! The keys of a key store, and the choice of which to present to a peer.

use std::sync::Arc;

use rustls::client::ResolvesClientCert;
use rustls::pki_types::CertificateDer;
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use rustls::{SignatureScheme, SupportedCipherSuite};
use tracing::warn;
use x509_parser::time::ASN1Time;

use crate::pkix::{Certificate, Reason, Refusal, Use};
use crate::short_rsa_key::ShortRsaKey;
use crate::validity::{Validity, now};
use crate::{Error, Identity, Problem, Settings, StoreFile};

/// At least one key. The choice is made for each handshake, as by Java's PKIX key manager: a key
/// of a type that the peer can use, preferably one that it has no reason to refuse.
#[derive(Debug)]
pub struct KeyManager {
    keys: Vec<Arc<CertifiedKey>>,
    suites: Vec<SupportedCipherSuite>,
}

impl KeyManager {
    /// Keys that cannot be used are left out, unless there is no other.
    pub fn load(store: &StoreFile, settings: &Settings) -> Result<Self, Error> {
        let loaded = store.identities()?.into_iter().map(|one| load_key(one, store, settings));
        let (keys, errors): (Vec<_>, Vec<_>) = loaded.partition(Result::is_ok);
        for error in errors.into_iter().filter_map(Result::err) {
            if keys.is_empty() {
                return Err(error);
            }
            warn!("Ignoring one of several keys: {error}");
        }
        let suites = settings.suites.provider().cipher_suites.clone();
        let own = KeyManager { keys: keys.into_iter().flatten().collect(), suites };
        own.warn_of_dates(store);
        Ok(own)
    }

    /// Only a warning: a peer that trusts this very certificate ignores its dates.
    fn warn_of_dates(&self, store: &StoreFile) {
        let text =
            |time_s| ASN1Time::from_timestamp(time_s).map(|at| at.to_string()).unwrap_or_default();
        for dates in Validity::of_store(self.keys.iter().map(|key| &key.cert[..])) {
            let reason = match now() {
                now if now < dates.start_s => Reason::NotYetValid(text(dates.start_s)),
                now if now > dates.end_s => Reason::Expired(text(dates.end_s)),
                _ => continue,
            };
            let will = if dates.is_always_checked { "will" } else { "may" };
            let refusal = Refusal { subject: dates.subject, reason };
            warn!("{}: the {refusal}. Peers {will} reject it", store.path.display());
        }
    }

    pub fn keys(&self) -> &[Arc<CertifiedKey>] {
        &self.keys
    }

    /// The certificate of each key.
    pub fn certificates(&self) -> Vec<CertificateDer<'static>> {
        self.keys.iter().filter_map(|key| key.cert.first().cloned()).collect()
    }

    /// When some peer will first be shown an expired certificate, in seconds since 1970. A key is
    /// superseded by a later one of its type, and a chain's root does not count.
    pub fn expiry_s(&self) -> i64 {
        let end =
            |key: &Arc<CertifiedKey>| Validity::of_chain(&key.cert).iter().map(|it| it.end_s).min();
        let end_of_type = |key: &Arc<CertifiedKey>| {
            let same =
                self.keys.iter().filter(|other| other.key.algorithm() == key.key.algorithm());
            same.filter_map(end).max()
        };
        self.keys.iter().filter_map(end_of_type).min().unwrap_or_default()
    }

    fn choose(
        &self,
        usage: Use,
        schemes: &[SignatureScheme],
        is_wanted: impl Fn(&CertifiedKey) -> bool,
    ) -> Option<Arc<CertifiedKey>> {
        if let [only] = &self.keys[..] {
            return Some(only.clone());
        }
        let drawbacks = |key: &&Arc<CertifiedKey>| {
            let leaf = leaf(key);
            [
                key.key.choose_scheme(schemes).is_none(),
                !is_wanted(key),
                leaf.as_ref().is_none_or(|leaf| leaf.check_use(usage).is_err()),
                leaf.as_ref().is_none_or(|leaf| leaf.check_dates(now()).is_err()),
            ]
        };
        self.keys.iter().min_by_key(drawbacks).cloned()
    }
}

impl ResolvesServerCert for KeyManager {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let common =
            || self.suites.iter().filter(|one| hello.cipher_suites().contains(&one.suite()));
        self.choose(Use::Server, hello.signature_schemes(), |key| {
            common().any(|suite| suite.usable_for_signature_algorithm(key.key.algorithm()))
        })
    }
}

impl ResolvesClientCert for KeyManager {
    fn resolve(&self, issuers: &[&[u8]], schemes: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        self.choose(Use::Client, schemes, |key| {
            let mut chain = key.cert.iter().filter_map(|der| Certificate::parse(der).ok());
            chain.any(|certificate| issuers.contains(&certificate.parsed.issuer().as_raw()))
        })
    }

    fn has_certs(&self) -> bool {
        true
    }
}

/// Avoids rustls's check of the certificate's form, which is for the peer to judge.
fn load_key(
    Identity { chain, key }: Identity,
    store: &StoreFile,
    settings: &Settings,
) -> Result<Arc<CertifiedKey>, Error> {
    let key = match ShortRsaKey::parse(&key) {
        Some(_) if !settings.allows_legacy => return Err(store.key_error(Problem::LegacyKey)),
        Some(short) => Arc::new(short),
        None => {
            let loaded = settings.suites.provider().key_provider.load_private_key(key);
            let path = store.key_path.as_ref().unwrap_or(&store.path).display().to_string();
            loaded.map_err(|source| Error::Refused { path, source })?
        }
    };
    let certified = CertifiedKey::new(chain, key);
    let own = leaf(&certified).ok_or_else(|| store.error(Problem::NoCertificate))?;
    if certified.key.public_key().is_some_and(|key| *key != *own.key()) {
        return Err(store.key_error(Problem::KeyMismatch));
    }
    Ok(Arc::new(certified))
}

fn leaf(key: &CertifiedKey) -> Option<Certificate<'_>> {
    Certificate::parse(key.cert.first()?).ok()
}
