//! Password-based encryption of keys and PKCS #12 contents: PBES2, and the older schemes that Java
//! still reads (RFC 8018; RFC 7292, appendices B and C).

use cbc::cipher::block_padding::Pkcs7;
use cbc::cipher::{BlockCipherDecrypt, BlockModeDecrypt, InnerIvInit, KeyInit, StreamCipher};
use des::{Des, TdesEde2, TdesEde3};
use md5::Md5;
use pkcs8::pkcs5::EncryptionScheme;
use pkcs8::pkcs5::pbes2::Kdf;
use pkcs12::kdf::{Pkcs12KeyType, derive_key};
use rc2::Rc2;
use rc4::Rc4;
use rustls::pki_types::{PrivateKeyDer, PrivatePkcs8KeyDer};
use sha1::{Digest, Sha1};

use crate::Problem;
use crate::asn1::Value;

/// Java's limit; a damaged count must not keep the server busy for hours.
const ITERATIONS_MAX: u32 = 5_000_000;
/// Cost times block size times parallelization of scrypt; 128 bytes of memory each.
const SCRYPT_WORK_MAX: u64 = 1 << 21;
const PBES2: &str = "1.2.840.113549.1.5.13";
const MD5_AND_DES: &str = "1.2.840.113549.1.5.3";
const PKCS12_SCHEMES: &str = "1.2.840.113549.1.12.1.";

/// As Java's `char`s, high byte first.
pub fn utf16(text: &str) -> Vec<u8> {
    text.encode_utf16().flat_map(u16::to_be_bytes).collect()
}

/// The forms of a password for the PKCS #12 key derivation. Programs disagree on the empty one.
pub fn pkcs12_passwords(password: &str) -> impl Iterator<Item = Vec<u8>> {
    let terminated = [utf16(password), vec![0, 0]].concat();
    [terminated].into_iter().chain(password.is_empty().then(Vec::new))
}

pub fn iterations(count: Option<u32>) -> Result<i32, Problem> {
    let count = count.filter(|count| (1..=ITERATIONS_MAX).contains(count));
    count.map(|count| count as i32).ok_or_else(|| damaged("its iteration count is out of range"))
}

/// Opens an EncryptedPrivateKeyInfo.
pub fn decrypt_key(info: &Value<'_>, password: &str) -> Result<PrivateKeyDer<'static>, Problem> {
    let parts = info.member(0).zip(info.member(1).and_then(|data| data.octets()));
    let (algorithm, data) = parts.ok_or_else(|| damaged("an encrypted key is malformed"))?;
    Ok(PrivatePkcs8KeyDer::from(decrypt(&algorithm, &data, password)?).into())
}

/// Gives the SEQUENCE that was encrypted. Anything else means that the password is wrong.
pub fn decrypt(algorithm: &Value<'_>, data: &[u8], password: &str) -> Result<Vec<u8>, Problem> {
    let oid = algorithm.member(0).and_then(|oid| oid.oid()).unwrap_or_default();
    let candidates = if oid == PBES2 {
        vec![pbes2(algorithm, data, password)?]
    } else {
        let parameter = |index| algorithm.member(1)?.member(index);
        let salt = parameter(0).and_then(|salt| salt.octets()).unwrap_or_default();
        let count = || iterations(parameter(1).and_then(|count| count.number()));
        match oid.strip_prefix(PKCS12_SCHEMES).and_then(|number| number.parse().ok()) {
            Some(scheme @ 1..=6) => {
                let count = count()?;
                let open = |password: Vec<u8>| pkcs12(scheme, &password, &salt, count, data);
                pkcs12_passwords(password).map(open).collect()
            }
            _ if oid == MD5_AND_DES => vec![md5_and_des(password, &salt, count()?, data)],
            _ => return Err(Problem::Algorithm(oid)),
        }
    };
    let is_sequence = |plain: &Vec<u8>| {
        plain.first() == Some(&0x30)
            && Value::parse(plain).is_some_and(|value| value.encoded.len() == plain.len())
    };
    candidates.into_iter().flatten().find(is_sequence).ok_or(Problem::WrongPassword)
}

fn pbes2(algorithm: &Value<'_>, data: &[u8], password: &str) -> Result<Option<Vec<u8>>, Problem> {
    let scheme = EncryptionScheme::try_from(algorithm.encoded);
    let scheme = scheme.map_err(|error| Problem::Algorithm(format!("PBES2 ({error})")))?;
    match scheme.pbes2().map(|parameters| &parameters.kdf) {
        Some(Kdf::Pbkdf2(kdf)) => drop(iterations(Some(kdf.iteration_count))?),
        Some(Kdf::Scrypt(kdf)) => {
            let blocks = u64::from(kdf.block_size) * u64::from(kdf.parallelization);
            if !(1..=SCRYPT_WORK_MAX).contains(&kdf.cost_parameter.saturating_mul(blocks)) {
                return Err(damaged("its scrypt cost is out of range"));
            }
        }
        _ => {}
    }
    Ok(scheme.decrypt(password, data).ok())
}

/// `scheme` is the last number of its object identifier.
fn pkcs12(scheme: u8, password: &[u8], salt: &[u8], count: i32, data: &[u8]) -> Option<Vec<u8>> {
    let derive = |kind, bytes| derive_key::<Sha1>(password, salt, kind, count, bytes).ok();
    let key = |bytes| derive(Pkcs12KeyType::EncryptionKey, bytes);
    let iv = || derive(Pkcs12KeyType::Iv, 8);
    match scheme {
        1 => rc4(&key(16)?, data),
        2 => rc4(&key(5)?, data),
        3 => cbc::<TdesEde3>(&key(24)?, &iv()?, data),
        4 => cbc::<TdesEde2>(&key(16)?, &iv()?, data),
        5 => cbc::<Rc2>(&key(16)?, &iv()?, data),
        _ => cbc::<Rc2>(&key(5)?, &iv()?, data),
    }
}

/// PBES1, the default of `openssl pkcs8 -topk8` before version 1.1.
fn md5_and_des(password: &str, salt: &[u8], count: i32, data: &[u8]) -> Option<Vec<u8>> {
    let first = Md5::new().chain_update(password).chain_update(salt).finalize();
    let derived = (1..count).fold(first, |hash, _| Md5::digest(hash));
    cbc::<Des>(&derived[..8], &derived[8..], data)
}

fn cbc<C: BlockCipherDecrypt + KeyInit>(key: &[u8], iv: &[u8], data: &[u8]) -> Option<Vec<u8>> {
    let cipher = cbc::Decryptor::inner_iv_slice_init(C::new_from_slice(key).ok()?, iv).ok()?;
    cipher.decrypt_padded_vec::<Pkcs7>(data).ok()
}

fn rc4(key: &[u8], data: &[u8]) -> Option<Vec<u8>> {
    let mut plain = data.to_vec();
    Rc4::new_from_slice(key).ok()?.apply_keystream(&mut plain);
    Some(plain)
}

fn damaged(detail: &str) -> Problem {
    Problem::Damaged { kind: "key or trust", detail: detail.to_owned() }
}
