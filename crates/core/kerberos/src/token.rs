//! The framing of GSS-API tokens (RFC 2743, section 3.1).

use crate::Error;

/// 1.2.840.113554.1.2.2
const KERBEROS: [u8; 11] = [0x06, 9, 0x2a, 0x86, 0x48, 0x86, 0xf7, 0x12, 1, 2, 2];
const TAG: u8 = 0x60;

/// The token id that follows the mechanism's OID.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// An AP-REQ.
    Request = 0x0100,
    /// An AP-REP.
    Reply = 0x0200,
    /// A wrap token under an rc4-hmac key.
    Wrap = 0x0201,
}

/// Removes a token's framing.
pub fn unframe(token: &[u8], kind: Kind) -> Result<&[u8], Error> {
    let (tag, rest) = token.split_first().ok_or(Error::Mechanism)?;
    let (size, rest) = length(rest).ok_or(Error::Mechanism)?;
    if *tag != TAG || size != rest.len() {
        return Err(Error::Mechanism);
    }
    let message = rest.strip_prefix(&KERBEROS).ok_or(Error::Mechanism)?;
    message.strip_prefix(&(kind as u16).to_be_bytes()).ok_or(Error::Mechanism)
}

/// Frames a message as a token.
pub fn frame(message: &[u8], kind: Kind) -> Vec<u8> {
    let size = KERBEROS.len() + 2 + message.len();
    let mut token = vec![TAG];
    match u8::try_from(size) {
        Ok(size @ 0..0x80) => token.push(size),
        _ => {
            let bytes = (size as u32).to_be_bytes();
            let bytes = &bytes[bytes.iter().take_while(|byte| **byte == 0).count()..];
            token.push(0x80 | bytes.len() as u8);
            token.extend_from_slice(bytes);
        }
    }
    token.extend_from_slice(&KERBEROS);
    token.extend_from_slice(&(kind as u16).to_be_bytes());
    token.extend_from_slice(message);
    token
}

/// A DER length and the bytes after it.
fn length(bytes: &[u8]) -> Option<(usize, &[u8])> {
    let (first, rest) = bytes.split_first()?;
    if *first < 0x80 {
        return Some((usize::from(*first), rest));
    }
    let (digits, rest) = rest.split_at_checked(usize::from(*first & 0x7f))?;
    let size = digits.iter().try_fold(0_usize, |size, digit| {
        size.checked_mul(256).map(|size| size | usize::from(*digit))
    });
    Some((size?, rest))
}
