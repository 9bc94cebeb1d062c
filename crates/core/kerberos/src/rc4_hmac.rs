//! rc4-hmac (RFC 4757), which Active Directory uses for accounts without AES keys. It is weak, and
//! used only where `krb5.conf` has `allow_weak_crypto = true`, as in Java 17.

use hmac::{Hmac, KeyInit, Mac};
use md5::{Digest, Md5};
use rc4::{Rc4, StreamCipher};

use crate::token::{self, Kind};
use crate::{Error, usage};

pub const CONFOUNDER_BYTES: usize = 8;
const SUM_BYTES: usize = 16;
/// Token id, signed with HMAC-MD5, not encrypted, filler.
const WRAP_HEADER: [u8; 8] = [2, 1, 0x11, 0, 0xff, 0xff, 0xff, 0xff];
const WRAP_USAGE: u32 = 13;

pub fn encrypt(key: &[u8], key_usage: u32, plain: &[u8], confounder: &[u8]) -> Vec<u8> {
    let key = hmac(key, &message_type(key_usage));
    let text = [&confounder[..CONFOUNDER_BYTES], plain].concat();
    let sum = hmac(&key, &text);
    [&sum[..], &rc4(&hmac(&key, &sum), &text)].concat()
}

pub fn decrypt(key: &[u8], key_usage: u32, encrypted: &[u8]) -> Result<Vec<u8>, Error> {
    if encrypted.len() < SUM_BYTES + CONFOUNDER_BYTES {
        return Err(Error::Malformed("a ciphertext"));
    }
    let key = hmac(key, &message_type(key_usage));
    let (sum, text) = encrypted.split_at(SUM_BYTES);
    let mut plain = rc4(&hmac(&key, sum), text);
    mac(&key, &plain).verify_slice(sum).map_err(|_| Error::WrongKey)?;
    Ok(plain.split_off(CONFOUNDER_BYTES))
}

/// To be finalized or verified.
pub fn checksum(key: &[u8], key_usage: u32, parts: &[&[u8]]) -> Hmac<Md5> {
    let hash = Md5::new().chain_update(message_type(key_usage)).chain_update(parts.concat());
    mac(&hmac(key, b"signaturekey\0"), &hash.finalize())
}

/// A GSS-API wrap token in the format of RFC 1964, signed and not encrypted.
pub fn wrap(key: &[u8], message: &[u8], sequence: u32, is_acceptor: bool) -> Vec<u8> {
    let counter = counter(sequence, is_acceptor);
    // The confounder hides nothing in a token that is not encrypted; it only has to vary.
    let body = [&Md5::digest(counter)[..CONFOUNDER_BYTES], message, &[1]].concat();
    let sum = checksum(key, WRAP_USAGE, &[&WRAP_HEADER, &body]).finalize().into_bytes();
    let counter = mask_counter(key, &sum[..8], &counter);
    token::frame(&[&WRAP_HEADER[2..], &counter, &sum[..8], &body].concat(), Kind::Wrap)
}

/// Verifies a token that the peer made with [`wrap`] and returns its message.
pub fn unwrap(
    key: &[u8],
    token: &[u8],
    sequence: u32,
    is_acceptor: bool,
) -> Result<Vec<u8>, Error> {
    let malformed = || Error::Malformed("a wrap token");
    let rest = token::unframe(token, Kind::Wrap)?.strip_prefix(&WRAP_HEADER[2..]);
    let (head, body) = rest.and_then(|rest| rest.split_at_checked(16)).ok_or_else(malformed)?;
    let (masked, sum) = head.split_at(8);
    let expected = checksum(key, WRAP_USAGE, &[&WRAP_HEADER, body]);
    expected.verify_truncated_left(sum).map_err(|_| Error::WrongKey)?;
    if mask_counter(key, sum, masked) != counter(sequence, is_acceptor) {
        return Err(Error::Malformed("the sequence number of a wrap token"));
    }
    let padding = body.last().map_or(0, |count| usize::from(*count));
    let message = body.get(CONFOUNDER_BYTES..body.len().saturating_sub(padding));
    message.map(<[u8]>::to_vec).ok_or_else(malformed)
}

fn counter(sequence: u32, is_acceptor: bool) -> [u8; 8] {
    (u64::from(sequence) << 32 | if is_acceptor { 0xffff_ffff } else { 0 }).to_be_bytes()
}

fn mask_counter(key: &[u8], sum: &[u8], counter: &[u8]) -> Vec<u8> {
    rc4(&hmac(&hmac(key, &[0; 4]), sum), counter)
}

/// Windows has one key usage for both kinds of KDC reply.
fn message_type(key_usage: u32) -> [u8; 4] {
    if key_usage == usage::AS_REP { usage::TGS_REP } else { key_usage }.to_le_bytes()
}

fn mac(key: &[u8], data: &[u8]) -> Hmac<Md5> {
    Hmac::<Md5>::new_from_slice(key).expect("every length is allowed").chain_update(data)
}

fn hmac(key: &[u8], data: &[u8]) -> [u8; SUM_BYTES] {
    mac(key, data).finalize().into_bytes().into()
}

fn rc4(key: &[u8; SUM_BYTES], data: &[u8]) -> Vec<u8> {
    let mut result = data.to_vec();
    Rc4::new_from_slice(key).expect("16 bytes are allowed").apply_keystream(&mut result);
    result
}
