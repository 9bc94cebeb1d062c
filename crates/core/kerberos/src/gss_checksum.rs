//! The GSS-API flags in the authenticator's checksum field (RFC 4121, section 4.1.1).

use crate::Error;
use crate::encoding::octets;
use crate::messages::Checksum;

const KIND: i32 = 0x8003;
/// Empty channel bindings with their length.
const NO_CHANNEL_BINDINGS: [u8; 20] = {
    let mut bytes = [0; 20];
    bytes[0] = 16;
    bytes
};

/// Requests mutual authentication.
pub const MUTUAL: u32 = 2;
/// Requests replay detection, sequencing and integrity.
pub const IN_ORDER: u32 = 4 | 8 | 32;

/// The checksum field for these flags.
pub fn with(flags: u32) -> Result<Checksum, Error> {
    let bytes = [&NO_CHANNEL_BINDINGS[..], &flags.to_le_bytes()].concat();
    Ok(Checksum { kind: KIND, bytes: octets(bytes)? })
}

/// The requested flags. Channel bindings are ignored.
pub fn flags(checksum: Option<&Checksum>) -> Result<u32, Error> {
    let bytes = checksum.filter(|sum| sum.kind == KIND).map(|sum| sum.bytes.as_bytes());
    let flags = bytes.and_then(|bytes| bytes.get(NO_CHANNEL_BINDINGS.len()..)?.first_chunk::<4>());
    flags.map(|flags| u32::from_le_bytes(*flags)).ok_or(Error::Malformed("the checksum"))
}
