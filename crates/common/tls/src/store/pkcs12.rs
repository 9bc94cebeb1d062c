//! PKCS #12 files (RFC 7292).
//!
//! ```text
//! PFX      version, ContentInfo with all safes, MAC (optional)
//! safe     ContentInfo with bags, plain or encrypted
//! bag      type, [0] value, attributes (optional)
//! ```

use hmac::{EagerHash, Hmac, KeyInit, Mac};
use pkcs12::kdf::{Pkcs12KeyType, derive_key};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer};
use sha1::Sha1;
use sha2::digest::FixedOutputReset;
use sha2::{Digest, Sha224, Sha256, Sha384, Sha512, Sha512_224, Sha512_256};

use super::{Identity, Trusted, pbe};
use crate::Problem;
use crate::asn1::Value;
use crate::pkix::Certificate;

const DATA: &str = "1.2.840.113549.1.7.1";
const ENCRYPTED_DATA: &str = "1.2.840.113549.1.7.6";
const KEY_BAG: &str = "1.2.840.113549.1.12.10.1.1";
const ENCRYPTED_KEY_BAG: &str = "1.2.840.113549.1.12.10.1.2";
const CERTIFICATE_BAG: &str = "1.2.840.113549.1.12.10.1.3";
const FRIENDLY_NAME: &str = "1.2.840.113549.1.9.20";
const LOCAL_KEY_ID: &str = "1.2.840.113549.1.9.21";
const JAVA_TRUSTED_USAGE: &str = "2.16.840.1.113894.746875.1.1";

#[derive(Default)]
struct Archive {
    /// Still encrypted where the flag is set.
    keys: Vec<(Vec<u8>, bool, Attributes)>,
    certificates: Vec<(CertificateDer<'static>, Attributes)>,
}

#[derive(Default)]
struct Attributes {
    name: Option<Vec<u8>>,
    key_id: Option<Vec<u8>>,
    is_trusted: bool,
}

pub fn identities(bytes: &[u8], password: &str) -> Result<Vec<Result<Identity, Problem>>, Problem> {
    let archive = Archive::read(bytes, password)?;
    let identities = archive.keys.iter().map(|(key, is_encrypted, attributes)| {
        let key: PrivateKeyDer<'_> = if *is_encrypted {
            pbe::decrypt_key(&parse(key)?, password)?
        } else {
            PrivatePkcs8KeyDer::from(key.clone()).into()
        };
        let chain =
            archive.chain(archive.certificate_of(attributes).ok_or(Problem::NoCertificate)?);
        Ok(Identity { chain, key })
    });
    Ok(identities.collect())
}

/// The certificates that Java marked as trusted. `openssl` marks none; then all count, if the file
/// has no key whose own chain they could be.
pub fn trusted(bytes: &[u8], password: &str) -> Result<Trusted, Problem> {
    let Archive { keys, mut certificates } = Archive::read(bytes, password)?;
    if !keys.is_empty() || certificates.iter().any(|(_, attributes)| attributes.is_trusted) {
        certificates.retain(|(_, attributes)| attributes.is_trusted);
    }
    let certificates = certificates.into_iter().map(|(der, _)| der).collect();
    Ok(Trusted { certificates, revocations: Vec::new() })
}

impl Archive {
    fn read(bytes: &[u8], password: &str) -> Result<Self, Problem> {
        let file = parse(bytes)?;
        let safes =
            file.member(1).and_then(|info| content(&info)?.octets()).ok_or_else(malformed)?;
        if let Some(mac) = file.member(2) {
            verify_mac(&mac, &safes, password)?;
        }
        let mut archive = Archive::default();
        for safe in parse(&safes)?.members().ok_or_else(malformed)? {
            let bags = open_safe(&safe, password)?;
            for bag in parse(&bags)?.members().ok_or_else(malformed)? {
                archive.add(&bag).ok_or_else(malformed)?;
            }
        }
        Ok(archive)
    }

    /// Secrets and other bags are skipped.
    fn add(&mut self, bag: &Value<'_>) -> Option<()> {
        let mut attributes = Attributes::default();
        for attribute in bag.member(2).and_then(|set| set.members()).unwrap_or_default() {
            match &*kind(&attribute)? {
                FRIENDLY_NAME => attributes.name = content(&attribute)?.octets(),
                LOCAL_KEY_ID => attributes.key_id = content(&attribute)?.octets(),
                JAVA_TRUSTED_USAGE => attributes.is_trusted = true,
                _ => {}
            }
        }
        let value = content(bag)?;
        match &*kind(bag)? {
            KEY_BAG => self.keys.push((value.encoded.to_vec(), false, attributes)),
            ENCRYPTED_KEY_BAG => self.keys.push((value.encoded.to_vec(), true, attributes)),
            CERTIFICATE_BAG => {
                self.certificates.push((content(&value)?.octets()?.into(), attributes))
            }
            _ => {}
        }
        Some(())
    }

    /// By key id and name, by either, or for the only key of a file the first certificate.
    fn certificate_of(&self, key: &Attributes) -> Option<&CertificateDer<'static>> {
        let scored = self.certificates.iter().rev().map(|(der, own)| {
            let has_id = key.key_id.is_some() && own.key_id == key.key_id;
            let has_name = key.name.is_some() && own.name == key.name;
            (der, (has_id, has_name, self.keys.len() == 1 && !own.is_trusted))
        });
        let candidates = scored.filter(|(_, score)| *score != (false, false, false));
        candidates.max_by_key(|(_, score)| *score).map(|(der, _)| der)
    }

    /// `own` and its issuers, as far as the file has them.
    fn chain(&self, own: &CertificateDer<'static>) -> Vec<CertificateDer<'static>> {
        let mut chain = vec![own];
        while let Some(Ok(last)) = chain.last().map(|der| Certificate::parse(der)) {
            let others = self.certificates.iter().rev().map(|(der, _)| der);
            let others = others.filter(|der| !last.is_self_issued() && !chain.contains(der));
            let parsed = others.filter_map(|der| Some((der, Certificate::parse(der).ok()?)));
            let issuers = parsed.filter(|(_, issuer)| issuer.subject == last.issuer);
            // After a CA's renewal, the old and the new certificate have the same name.
            let issuer = issuers.max_by_key(|(_, issuer)| {
                (last.names_key_of(issuer), issuer.parsed.validity().not_after)
            });
            let Some((issuer, _)) = issuer else { break };
            chain.push(issuer);
        }
        chain.into_iter().cloned().collect()
    }
}

fn open_safe(safe: &Value<'_>, password: &str) -> Result<Vec<u8>, Problem> {
    let value = content(safe).ok_or_else(malformed)?;
    match &*kind(safe).unwrap_or_default() {
        DATA => value.octets().ok_or_else(malformed),
        ENCRYPTED_DATA => {
            let part = |index| value.member(1)?.member(index);
            let parts = part(1).zip(part(2).and_then(|data| data.octets()));
            let (algorithm, data) = parts.ok_or_else(malformed)?;
            pbe::decrypt(&algorithm, &data, password)
        }
        other => Err(Problem::Algorithm(other.to_owned())),
    }
}

fn verify_mac(mac: &Value<'_>, safes: &[u8], password: &str) -> Result<(), Problem> {
    let parts = || {
        let digest = mac.member(0)?;
        Some((kind(&digest.member(0)?)?, digest.member(1)?.octets()?, mac.member(1)?.octets()?))
    };
    let (algorithm, expected, salt) = parts().ok_or_else(malformed)?;
    let count = pbe::iterations(mac.member(2).map_or(Some(1), |count| count.number()))?;
    let compute = match &*algorithm {
        "1.3.14.3.2.26" => compute_mac::<Sha1>,
        "2.16.840.1.101.3.4.2.1" => compute_mac::<Sha256>,
        "2.16.840.1.101.3.4.2.2" => compute_mac::<Sha384>,
        "2.16.840.1.101.3.4.2.3" => compute_mac::<Sha512>,
        "2.16.840.1.101.3.4.2.4" => compute_mac::<Sha224>,
        "2.16.840.1.101.3.4.2.5" => compute_mac::<Sha512_224>,
        "2.16.840.1.101.3.4.2.6" => compute_mac::<Sha512_256>,
        _ => return Err(Problem::Algorithm(algorithm)),
    };
    let mut macs = pbe::pkcs12_passwords(password).map(|form| compute(&form, &salt, count, safes));
    if macs.any(|mac| mac.as_ref() == Some(&expected)) {
        Ok(())
    } else {
        Err(Problem::WrongPassword)
    }
}

fn compute_mac<D: EagerHash + FixedOutputReset>(
    password: &[u8],
    salt: &[u8],
    count: i32,
    data: &[u8],
) -> Option<Vec<u8>> {
    let bytes = <D as Digest>::output_size();
    let key = derive_key::<D>(password, salt, Pkcs12KeyType::Mac, count, bytes).ok()?;
    Some(Hmac::<D>::new_from_slice(&key).ok()?.chain_update(data).finalize().into_bytes().to_vec())
}

/// Safes, bags and attributes all begin with their type.
fn kind(value: &Value<'_>) -> Option<String> {
    value.member(0)?.oid()
}

/// What follows the type, without the explicit tag or the set around it.
fn content<'a>(value: &Value<'a>) -> Option<Value<'a>> {
    value.member(1)?.member(0)
}

fn parse(bytes: &[u8]) -> Result<Value<'_>, Problem> {
    Value::parse(bytes).ok_or_else(malformed)
}

fn malformed() -> Problem {
    Problem::Damaged { kind: "PKCS12", detail: "it is truncated or malformed".to_owned() }
}
