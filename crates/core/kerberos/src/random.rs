//! Random bytes come in as a value; each part of them is used for one thing.

use crate::crypto::BLOCK_BYTES;

/// The number of random bytes for one message. They must not be reused.
pub const RANDOM_BYTES: usize = 64;

/// See [`RANDOM_BYTES`].
pub type Random = [u8; RANDOM_BYTES];

/// The random block that precedes a plaintext.
pub(crate) fn confounder(random: &Random) -> [u8; BLOCK_BYTES] {
    std::array::from_fn(|at| random[at])
}

/// A non-negative number.
pub(crate) fn number(random: &Random) -> i32 {
    i32::from_be_bytes([random[16] & 0x7f, random[17], random[18], random[19]])
}

/// Enough for a key of any cipher.
pub(crate) fn key(random: &Random) -> &[u8] {
    &random[32..]
}
