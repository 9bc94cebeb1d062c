//! Key stores, trust stores, and the certificates that a peer sends.
//!
//! The files in `stores/` hold one throwaway key and its chain: `app`, issued by `mid` under name
//! and policy constraints, issued by `ca`. Their iteration counts are low, so that runs are fast.

use std::sync::LazyLock;
use std::time::Duration;

use sha1::{Digest, Sha1};
use tls::rustls::pki_types::{CertificateDer, UnixTime};
use tls::{Family, Settings, StoreKind, Trusted, Use, Validator};

use testkit::keys::PASSWORD;

const JKS: &[u8] = include_bytes!("stores/app.jks");
const PEM: &[u8] = include_bytes!("stores/app.pem");
const JKS_CHECKSUM_BYTES: usize = 20;
/// In 2033, when the chain is valid.
const NOW: Duration = Duration::from_secs(2_000_000_000);

/// `app`, `mid` and `ca`.
static CHAIN: LazyLock<Vec<CertificateDer<'static>>> =
    LazyLock::new(|| StoreKind::Pem.trusted(PEM, "").expect("a chain").certificates);

/// A JKS file without its checksum, which is added so that the entries are reached.
pub fn jks(input: &[u8]) {
    let password: Vec<u8> = PASSWORD.encode_utf16().flat_map(u16::to_be_bytes).collect();
    let sum = Sha1::digest([&password, &b"Mighty Aphrodite"[..], input].concat());
    load(StoreKind::Jks, &[input, &sum].concat());
}

/// A PKCS #12 file.
pub fn pkcs12(input: &[u8]) {
    load(StoreKind::Pkcs12, input);
}

/// A PEM file.
pub fn pem(input: &[u8]) {
    load(StoreKind::Pem, input);
}

/// A store that opens has something in it, and every key has a certificate.
fn load(kind: StoreKind, bytes: &[u8]) {
    if let Ok(identities) = kind.identities(bytes, PASSWORD) {
        assert!(!identities.is_empty() && identities.iter().all(|one| !one.chain.is_empty()));
    }
    if let Ok(trusted) = kind.trusted(bytes, PASSWORD) {
        assert!(!trusted.certificates.is_empty());
        assert!(validator(trusted).is_some());
    }
}

/// A certificate in each place of the chain. One that is accepted has the text that its CA signed,
/// or is the CA's own.
pub fn certificate(input: &[u8]) {
    let [app, mid, ca] = &CHAIN[..] else { panic!("three certificates") };
    let input = CertificateDer::from(input.to_vec());
    let accepts = |own, issuer: &CertificateDer<'_>, anchor: &CertificateDer<'static>| {
        let trusted = Trusted { certificates: vec![anchor.clone()], revocations: Vec::new() };
        let (validator, now) =
            (validator(trusted).expect("no lists"), UnixTime::since_unix_epoch(NOW));
        validator.validate(own, std::slice::from_ref(issuer), Use::Client, now).is_ok()
    };
    let has_text_of = |signed: &CertificateDer<'_>| {
        // The outer SEQUENCE and the signed text both have a length of two bytes.
        let text = &signed[4..8 + usize::from(u16::from_be_bytes([signed[6], signed[7]]))];
        input.windows(text.len()).any(|part| part == text)
    };
    let is_ca = tls::subject(&input).is_some_and(|name| name.trim().eq_ignore_ascii_case("CN=ca"));
    assert!(!accepts(&input, mid, ca) || has_text_of(app) || has_text_of(mid) || is_ca);
    assert!(!accepts(app, &input, ca) || has_text_of(mid));
    // A trusted certificate needs no signature, so changed constraints are reached this way.
    assert!(accepts(app, ca, &input) || input != *mid);
}

fn validator(trusted: Trusted) -> Option<Validator> {
    Validator::new(trusted, &Settings::read(Family::Clients, |_| None).ok()?).ok()
}

/// For [`jks`].
pub fn jks_files() -> Vec<Vec<u8>> {
    vec![JKS[..JKS.len() - JKS_CHECKSUM_BYTES].to_vec()]
}

/// One without a MAC, whose bags are reached, and one with today's defaults.
pub fn pkcs12_files() -> Vec<Vec<u8>> {
    vec![include_bytes!("stores/plain.p12").to_vec(), include_bytes!("stores/pbes2.p12").to_vec()]
}

/// An encrypted key and its chain.
pub fn pem_files() -> Vec<Vec<u8>> {
    vec![PEM.to_vec()]
}

/// For [`certificate`].
pub fn certificates() -> Vec<Vec<u8>> {
    CHAIN.iter().map(|der| der.to_vec()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_seeds_open() {
        let stores = [vec![JKS.to_vec()], pkcs12_files()].concat();
        assert!(stores.iter().all(|store| StoreKind::Jks.identities(store, PASSWORD).is_ok()));
        assert!(StoreKind::Pem.identities(PEM, PASSWORD).is_ok());
    }
}
