//! Signatures on certificates, revocation lists and handshakes.
//!
//! `rustls` verifies what it knows. The rest is what Java accepts beyond that: SHA-1, SHA-224, RSA
//! keys from 1024 bits, and RSASSA-PSS keys and parameters.

use aws_lc_rs::signature::{ECDSA_P256_SHA1_ASN1, ECDSA_P521_SHA1_ASN1, UnparsedPublicKey};
use rsa::Pss;
use rsa::pkcs1::DecodeRsaPublicKey;
use rsa::pkcs8::AssociatedOid;
use rustls::SignatureScheme;
use rustls::crypto::WebPkiSupportedAlgorithms;
use rustls::pki_types::SignatureVerificationAlgorithm;
use sha1::Sha1;
use sha2::digest::FixedOutputReset;
use sha2::{Digest, Sha224, Sha256, Sha384, Sha512};
use x509_parser::asn1_rs::Tag;
use x509_parser::prelude::{AlgorithmIdentifier, FromDer};
use x509_parser::signature_algorithm::RsaSsaPssParams;

use crate::asn1::Value;

/// Shorter RSA keys are legacy.
pub const RSA_BITS_MIN: usize = 2048;
const RSA_KEY: &str = "1.2.840.113549.1.1.1";
const RSA_PSS: &str = "1.2.840.113549.1.1.10";
const ECDSA_WITH_SHA1: &str = "1.2.840.10045.4.1";
/// `rsa_pss_pss_*` of RFC 8446, for which `rustls` has no names.
const PSS_KEY_SCHEMES: [u16; 3] = [0x0809, 0x080a, 0x080b];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Hash {
    Sha1,
    Sha224,
    Sha256,
    Sha384,
    Sha512,
}

#[derive(Debug, Clone, Copy)]
enum Padding {
    Pkcs1,
    Pss { salt_bytes: usize },
}

/// A SubjectPublicKeyInfo.
pub struct PublicKey<'a> {
    algorithm: Value<'a>,
    bytes: &'a [u8],
}

impl<'a> PublicKey<'a> {
    pub fn parse(info: &'a [u8]) -> Option<Self> {
        let [algorithm, key] = Value::parse(info)?.members()?.try_into().ok()?;
        Some(PublicKey { algorithm, bytes: key.bits()? })
    }

    /// `None` for other keys than RSA.
    pub fn rsa_bits(&self) -> Option<usize> {
        self.algorithm.member(0)?.oid().filter(|oid| oid == RSA_KEY || oid == RSA_PSS)?;
        let modulus = Value::parse(self.bytes)?.member(0)?.content();
        let first = modulus.iter().position(|byte| *byte != 0)?;
        Some((modulus.len() - first) * 8 - modulus[first].leading_zeros() as usize)
    }

    /// Checks what the other side signed in the handshake.
    pub fn signed_handshake(
        &self,
        message: &[u8],
        (scheme, signature): (SignatureScheme, &[u8]),
        is_tls13: bool,
        algorithms: &WebPkiSupportedAlgorithms,
    ) -> bool {
        let rsa = rsa_scheme(scheme);
        if is_tls13 && matches!(rsa, Some((Padding::Pkcs1, _))) {
            return false;
        }
        let of_scheme = algorithms.mapping.iter().filter(|(known, _)| *known == scheme);
        // In TLS 1.3 a scheme names its curve, which is that of the first algorithm.
        let count = if is_tls13 { 1 } else { usize::MAX };
        let candidates = of_scheme.flat_map(|(_, all)| all.iter().take(count).copied());
        self.verify_with_library(candidates, message, signature)
            .unwrap_or_else(|| rsa.is_some_and(|rsa| self.verify_rsa(rsa, message, signature)))
    }

    /// `None` when none of the algorithms takes this key.
    fn verify_with_library(
        &self,
        mut algorithms: impl Iterator<Item = &'static dyn SignatureVerificationAlgorithm>,
        message: &[u8],
        signature: &[u8],
    ) -> Option<bool> {
        if self.rsa_bits().is_some_and(|bits| bits < RSA_BITS_MIN) {
            return None;
        }
        let fitting = algorithms.find(|one| *one.public_key_alg_id() == *self.algorithm.content());
        Some(fitting?.verify_signature(self.bytes, message, signature).is_ok())
    }

    /// The library refuses keys below 1024 bits, as Java does.
    fn verify_rsa(
        &self,
        (padding, hash): (Padding, Hash),
        message: &[u8],
        signature: &[u8],
    ) -> bool {
        let key = self.rsa_bits().and_then(|_| rsa::PublicKey::from_pkcs1_der(self.bytes).ok());
        let verify = match hash {
            Hash::Sha1 => verify_rsa::<Sha1>,
            Hash::Sha224 => verify_rsa::<Sha224>,
            Hash::Sha256 => verify_rsa::<Sha256>,
            Hash::Sha384 => verify_rsa::<Sha384>,
            Hash::Sha512 => verify_rsa::<Sha512>,
        };
        key.is_some_and(|key| verify(&key, padding, message, signature))
    }
}

fn verify_rsa<D: Digest + FixedOutputReset + AssociatedOid>(
    key: &rsa::PublicKey,
    padding: Padding,
    message: &[u8],
    signature: &[u8],
) -> bool {
    match padding {
        Padding::Pkcs1 => key.pkcs1v15_verify::<D>(message, signature).is_ok(),
        Padding::Pss { salt_bytes } => {
            let pss = Pss::<D>::new_with_salt(salt_bytes);
            salt_bytes < signature.len() && key.verify(pss, &D::digest(message), signature).is_ok()
        }
    }
}

/// The schemes that a peer may sign the handshake with.
pub fn handshake_schemes(algorithms: &WebPkiSupportedAlgorithms) -> Vec<SignatureScheme> {
    let more = PSS_KEY_SCHEMES.map(SignatureScheme::from);
    algorithms.supported_schemes().into_iter().chain(more).collect()
}

fn rsa_scheme(scheme: SignatureScheme) -> Option<(Padding, Hash)> {
    Some(match u16::from(scheme) {
        0x0401 => (Padding::Pkcs1, Hash::Sha256),
        0x0501 => (Padding::Pkcs1, Hash::Sha384),
        0x0601 => (Padding::Pkcs1, Hash::Sha512),
        0x0804 | 0x0809 => (Padding::Pss { salt_bytes: 32 }, Hash::Sha256),
        0x0805 | 0x080a => (Padding::Pss { salt_bytes: 48 }, Hash::Sha384),
        0x0806 | 0x080b => (Padding::Pss { salt_bytes: 64 }, Hash::Sha512),
        _ => return None,
    })
}

/// Whether the algorithm within the signed part is the one beside the signature, which nothing
/// protects. Absent parameters equal NULL.
pub fn is_same_algorithm(inner: &AlgorithmIdentifier<'_>, outer: &AlgorithmIdentifier<'_>) -> bool {
    let [first, second] = [inner.parameters(), outer.parameters()].map(|parameters| {
        parameters.filter(|it| it.tag() != Tag::Null).map(|it| (it.tag(), it.data))
    });
    inner.algorithm == outer.algorithm && first == second
}

/// The three parts of a certificate or a revocation list.
pub struct Signed<'a> {
    text: &'a [u8],
    algorithm: Value<'a>,
    signature: &'a [u8],
}

impl<'a> Signed<'a> {
    pub fn parse(der: &'a [u8]) -> Option<Self> {
        let [text, algorithm, signature] = Value::parse(der)?.members()?.try_into().ok()?;
        Some(Signed { text: text.encoded, algorithm, signature: signature.bits()? })
    }

    pub fn algorithm_oid(&self) -> String {
        self.algorithm.member(0).and_then(|oid| oid.oid()).unwrap_or_default()
    }

    pub fn uses_sha1(&self) -> bool {
        self.algorithm_oid() == ECDSA_WITH_SHA1 || matches!(self.rsa(), Some((_, Hash::Sha1)))
    }

    /// `None` for an algorithm that is not accepted, such as MD5.
    pub fn is_by(&self, key: &[u8], algorithms: &WebPkiSupportedAlgorithms) -> Option<bool> {
        let Some(key) = PublicKey::parse(key) else { return Some(false) };
        let Signed { text, signature, .. } = *self;
        let all = algorithms.all.iter().copied();
        let mut known =
            all.filter(|one| *one.signature_alg_id() == *self.algorithm.content()).peekable();
        let is_known = known.peek().is_some();
        if let Some(is_valid) = key.verify_with_library(known, text, signature) {
            Some(is_valid)
        } else if let Some(rsa) = self.rsa() {
            Some(key.verify_rsa(rsa, text, signature))
        } else if self.algorithm_oid() == ECDSA_WITH_SHA1 {
            let verify = |curve| UnparsedPublicKey::new(curve, key.bytes).verify(text, signature);
            Some(verify(&ECDSA_P256_SHA1_ASN1).is_ok() || verify(&ECDSA_P521_SHA1_ASN1).is_ok())
        } else {
            is_known.then_some(false)
        }
    }

    fn rsa(&self) -> Option<(Padding, Hash)> {
        let hash = match &*self.algorithm_oid() {
            "1.2.840.113549.1.1.5" | "1.3.14.3.2.29" => Hash::Sha1,
            "1.2.840.113549.1.1.14" => Hash::Sha224,
            "1.2.840.113549.1.1.11" => Hash::Sha256,
            "1.2.840.113549.1.1.12" => Hash::Sha384,
            "1.2.840.113549.1.1.13" => Hash::Sha512,
            RSA_PSS => return self.pss(),
            _ => return None,
        };
        Some((Padding::Pkcs1, hash))
    }

    fn pss(&self) -> Option<(Padding, Hash)> {
        let (_, algorithm) = AlgorithmIdentifier::from_der(self.algorithm.encoded).ok()?;
        let parameters = RsaSsaPssParams::try_from(algorithm.parameters()?).ok()?;
        let hash = match &*parameters.hash_algorithm_oid().to_id_string() {
            "1.3.14.3.2.26" => Hash::Sha1,
            "2.16.840.1.101.3.4.2.4" => Hash::Sha224,
            "2.16.840.1.101.3.4.2.1" => Hash::Sha256,
            "2.16.840.1.101.3.4.2.2" => Hash::Sha384,
            "2.16.840.1.101.3.4.2.3" => Hash::Sha512,
            _ => return None,
        };
        Some((Padding::Pss { salt_bytes: parameters.salt_length() as usize }, hash))
    }
}
