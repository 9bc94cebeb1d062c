//! Signing with an RSA key of 1024 to 2047 bits, which Java uses and `rustls` does not load.

use std::sync::Arc;

use rsa::PrivateKey;
use rsa::pkcs1::DecodeRsaPrivateKey;
use rsa::pkcs8::{DecodePrivateKey, EncodePublicKey};
use rsa::traits::PublicKeyParts;
use rustls::pki_types::{PrivateKeyDer, SubjectPublicKeyInfoDer};
use rustls::sign::{Signer, SigningKey};
use rustls::{SignatureAlgorithm, SignatureScheme};
use sha2::Sha256;

use crate::asn1::Value;
use crate::signature::RSA_BITS_MIN;

#[derive(Debug)]
pub struct ShortRsaKey(Arc<PrivateKey>);

#[derive(Debug)]
struct ShortRsaSigner(Arc<PrivateKey>, SignatureScheme);

impl ShortRsaKey {
    /// `None` for every other key.
    pub fn parse(der: &PrivateKeyDer<'_>) -> Option<Self> {
        let bytes = der.secret_der();
        let pkcs1 = match der {
            PrivateKeyDer::Pkcs8(_) => Value::parse(bytes)?.member(2)?.content(),
            _ => bytes,
        };
        // The library validates a key when it parses it, which takes long for the usual sizes.
        let modulus = Value::parse(pkcs1)?.member(1)?.content();
        if modulus.len() > RSA_BITS_MIN / 8 {
            return None;
        }
        let key = PrivateKey::from_pkcs8_der(bytes).ok();
        let key = key.or_else(|| PrivateKey::from_pkcs1_der(bytes).ok())?;
        (key.size() >= 1024 / 8).then(|| ShortRsaKey(Arc::new(key)))
    }
}

impl SigningKey for ShortRsaKey {
    fn choose_scheme(&self, offered: &[SignatureScheme]) -> Option<Box<dyn Signer>> {
        let schemes = [SignatureScheme::RSA_PSS_SHA256, SignatureScheme::RSA_PKCS1_SHA256];
        let scheme = schemes.into_iter().find(|scheme| offered.contains(scheme))?;
        Some(Box::new(ShortRsaSigner(self.0.clone(), scheme)))
    }

    fn public_key(&self) -> Option<SubjectPublicKeyInfoDer<'_>> {
        Some(self.0.as_public_key().to_public_key_der().ok()?.into_vec().into())
    }

    fn algorithm(&self) -> SignatureAlgorithm {
        SignatureAlgorithm::RSA
    }
}

impl Signer for ShortRsaSigner {
    fn sign(&self, message: &[u8]) -> Result<Vec<u8>, rustls::Error> {
        let signature = match self.1 {
            SignatureScheme::RSA_PSS_SHA256 => self.0.pss_sign::<Sha256>(message),
            _ => self.0.pkcs1v15_sign::<Sha256>(message),
        };
        signature.map_err(|error| rustls::Error::General(error.to_string()))
    }

    fn scheme(&self) -> SignatureScheme {
        self.1
    }
}
