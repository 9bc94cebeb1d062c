//! Java's JKS format: a list of entries, then a checksum keyed with the password.
//!
//! ```text
//! FEEDFEED  version:u32  count:u32
//!   1  alias  date:u64  length:u32 key        count:u32 × certificate
//!   2  alias  date:u64  certificate
//! SHA-1(password, "Mighty Aphrodite", all of the above)
//! ```

use rustls::pki_types::{CertificateDer, PrivatePkcs8KeyDer};
use sha1::{Digest, Sha1};
use x509_parser::asn1_rs::{Any, FromDer, OctetString, Sequence};

use super::pbe::utf16;
use super::{Identity, Trusted};
use crate::Problem;

const MAGIC: [u8; 4] = [0xfe, 0xed, 0xfe, 0xed];
const DIGEST_BYTES: usize = 20;
/// The kinds of entry.
const KEY: u32 = 1;
const CERTIFICATE: u32 = 2;

pub fn is_jks(bytes: &[u8]) -> bool {
    bytes.starts_with(&MAGIC)
}

pub fn identities(bytes: &[u8], password: &str) -> Result<Vec<Result<Identity, Problem>>, Problem> {
    let keys = entries(bytes, Some(password))?.into_iter().filter_map(|entry| match entry {
        Entry::Key { chain, .. } if chain.is_empty() => Some(Err(Problem::NoCertificate)),
        Entry::Key { protected, chain } => Some(
            unprotect(protected, password)
                .map(|key| Identity { chain, key: PrivatePkcs8KeyDer::from(key).into() }),
        ),
        Entry::Certificate(_) => None,
    });
    Ok(keys.collect())
}

/// The trusted-certificate entries, without the chains of keys. Without a password the checksum is
/// not verified, as for the JVM's own trust store.
pub fn trusted(bytes: &[u8], password: &str) -> Result<Trusted, Problem> {
    let password = Some(password).filter(|password| !password.is_empty());
    let certificates = entries(bytes, password)?.into_iter().filter_map(|entry| match entry {
        Entry::Certificate(certificate) => Some(certificate),
        Entry::Key { .. } => None,
    });
    Ok(Trusted { certificates: certificates.collect(), revocations: Vec::new() })
}

enum Entry<'a> {
    Key { protected: &'a [u8], chain: Vec<CertificateDer<'static>> },
    Certificate(CertificateDer<'static>),
}

fn entries<'a>(bytes: &'a [u8], password: Option<&str>) -> Result<Vec<Entry<'a>>, Problem> {
    let content = bytes.len().checked_sub(DIGEST_BYTES).ok_or_else(truncated)?;
    let (content, digest) = bytes.split_at(content);
    let checksum = |password| {
        let hasher = Sha1::new().chain_update(utf16(password)).chain_update(b"Mighty Aphrodite");
        hasher.chain_update(content).finalize()
    };
    if password.is_some_and(|password| checksum(password).as_slice() != digest) {
        return Err(Problem::WrongPassword);
    }
    let mut reader = Reader(content.get(MAGIC.len()..).ok_or_else(truncated)?);
    let has_types = match reader.u32()? {
        1 => false,
        2 => true,
        version => return Err(damaged(format!("version {version}"))),
    };
    let count = reader.u32()?;
    (0..count).map(|_| reader.entry(has_types)).collect()
}

/// Java's protection of a key: XOR with a chain of hashes that begins with the password and a salt.
fn unprotect(protected: &[u8], password: &str) -> Result<Vec<u8>, Problem> {
    let unreadable = |error: &dyn ToString| damaged(error.to_string());
    let (_, info) = Sequence::from_der(protected).map_err(|error| unreadable(&error))?;
    let (rest, _algorithm) = Any::from_der(&info.content).map_err(|error| unreadable(&error))?;
    let (_, data) = OctetString::from_der(rest).map_err(|error| unreadable(&error))?;
    let data = data.as_ref();
    let (salt, data) = data.split_at_checked(DIGEST_BYTES).ok_or_else(truncated)?;
    let key = data.len().checked_sub(DIGEST_BYTES).ok_or_else(truncated)?;
    let (encrypted, check) = data.split_at(key);
    let password = utf16(password);
    let hash = |tail: &[u8]| Sha1::new().chain_update(&password).chain_update(tail).finalize();
    let mut key = encrypted.to_vec();
    let mut stream = salt.to_vec();
    for block in key.chunks_mut(DIGEST_BYTES) {
        stream = hash(&stream).to_vec();
        block.iter_mut().zip(&stream).for_each(|(byte, mask)| *byte ^= mask);
    }
    if hash(&key).as_slice() != check {
        return Err(Problem::KeyPassword);
    }
    Ok(key)
}

struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    fn take(&mut self, count: usize) -> Result<&'a [u8], Problem> {
        let (taken, rest) = self.0.split_at_checked(count).ok_or_else(truncated)?;
        self.0 = rest;
        Ok(taken)
    }

    fn u32(&mut self) -> Result<u32, Problem> {
        let bytes = self.take(4)?;
        Ok(bytes.iter().fold(0, |number, byte| (number << 8) | u32::from(*byte)))
    }

    fn block(&mut self) -> Result<&'a [u8], Problem> {
        let length = self.u32()?;
        self.take(length as usize)
    }

    fn skip_text(&mut self) -> Result<(), Problem> {
        let length = self.take(2)?;
        self.take(usize::from(length[0]) << 8 | usize::from(length[1])).map(drop)
    }

    fn certificate(&mut self, has_type: bool) -> Result<CertificateDer<'static>, Problem> {
        if has_type {
            self.skip_text()?;
        }
        Ok(self.block()?.to_vec().into())
    }

    fn entry(&mut self, has_types: bool) -> Result<Entry<'a>, Problem> {
        let kind = self.u32()?;
        self.skip_text()?;
        let _date = self.take(8)?;
        match kind {
            KEY => {
                let protected = self.block()?;
                let count = self.u32()?;
                let chain =
                    (0..count).map(|_| self.certificate(has_types)).collect::<Result<_, _>>();
                Ok(Entry::Key { protected, chain: chain? })
            }
            CERTIFICATE => Ok(Entry::Certificate(self.certificate(has_types)?)),
            kind => Err(damaged(format!("an entry of kind {kind}"))),
        }
    }
}

fn truncated() -> Problem {
    damaged("it is truncated".to_owned())
}

fn damaged(detail: String) -> Problem {
    Problem::Damaged { kind: "JKS", detail }
}
