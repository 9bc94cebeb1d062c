//! Encryption and checksums: RFC 3961 and 3962 with SHA-1, RFC 8009 with SHA-2.

use aes::cipher::consts::U16;
use aes::cipher::{BlockCipherDecrypt, BlockCipherEncrypt, BlockSizeUser, InnerIvInit, KeyInit};
use aes::{Aes128, Aes256};
use cts::{CbcCs3, Decrypt, Encrypt};
use hmac::{Hmac, Mac};
use sha1::Sha1;
use sha2::{Sha256, Sha384};

use crate::{Error, rc4_hmac};

/// The size of an AES block and of the confounder.
pub const BLOCK_BYTES: usize = 16;

/// Encryption types. Java 17 refuses the older ones, too.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cipher {
    /// aes128-cts-hmac-sha1-96
    Aes128Sha1,
    /// aes256-cts-hmac-sha1-96
    Aes256Sha1,
    /// aes128-cts-hmac-sha256-128
    Aes128Sha2,
    /// aes256-cts-hmac-sha384-192
    Aes256Sha2,
    /// rc4-hmac, only with `allow_weak_crypto`
    Rc4,
}

/// A key, for one cipher.
#[derive(Clone, PartialEq, Eq)]
pub struct Key {
    cipher: Cipher,
    bytes: Vec<u8>,
}

/// The purpose of a derived key; the last byte of its derivation constant.
#[derive(Clone, Copy)]
enum Purpose {
    Checksum = 0x99,
    Encryption = 0xaa,
    Integrity = 0x55,
}

impl Cipher {
    /// The strong encryption types, the most widely supported first.
    pub const USUAL: [Cipher; 4] =
        [Cipher::Aes256Sha1, Cipher::Aes128Sha1, Cipher::Aes256Sha2, Cipher::Aes128Sha2];

    /// The one with this number, if it is known.
    pub fn from_number(number: i32) -> Option<Self> {
        Some(match number {
            17 => Cipher::Aes128Sha1,
            18 => Cipher::Aes256Sha1,
            19 => Cipher::Aes128Sha2,
            20 => Cipher::Aes256Sha2,
            23 => Cipher::Rc4,
            _ => return None,
        })
    }

    /// Its number in messages and keytabs.
    pub fn number(self) -> i32 {
        match self {
            Cipher::Aes128Sha1 => 17,
            Cipher::Aes256Sha1 => 18,
            Cipher::Aes128Sha2 => 19,
            Cipher::Aes256Sha2 => 20,
            Cipher::Rc4 => 23,
        }
    }

    /// Those that may be used, in order of preference.
    pub fn permitted(allows_weak: bool) -> Vec<Cipher> {
        Cipher::USUAL.into_iter().chain(allows_weak.then_some(Cipher::Rc4)).collect()
    }

    pub(crate) fn key_bytes(self) -> usize {
        match self {
            Cipher::Aes128Sha1 | Cipher::Aes128Sha2 | Cipher::Rc4 => 16,
            Cipher::Aes256Sha1 | Cipher::Aes256Sha2 => 32,
        }
    }

    /// The number of its checksums in messages.
    pub(crate) fn checksum_number(self) -> i32 {
        match self {
            Cipher::Aes128Sha1 => 15,
            Cipher::Aes256Sha1 => 16,
            Cipher::Aes128Sha2 => 19,
            Cipher::Aes256Sha2 => 20,
            Cipher::Rc4 => -138,
        }
    }

    fn checksum_bytes(self) -> usize {
        match self {
            Cipher::Aes128Sha1 | Cipher::Aes256Sha1 => 12,
            Cipher::Aes128Sha2 | Cipher::Rc4 => 16,
            Cipher::Aes256Sha2 => 24,
        }
    }
}

impl Key {
    /// A key from a keytab or a message.
    pub fn new(number: i32, bytes: &[u8]) -> Result<Self, Error> {
        let cipher = Cipher::from_number(number).ok_or(Error::Cipher(number))?;
        if bytes.len() == cipher.key_bytes() {
            Ok(Key { cipher, bytes: bytes.to_vec() })
        } else {
            Err(Error::Malformed("a key"))
        }
    }

    /// The key's encryption type.
    pub fn cipher(&self) -> Cipher {
        self.cipher
    }

    pub(crate) fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// Encrypts for a key usage. `confounder` must be random.
    pub fn encrypt(&self, usage: u32, plain: &[u8], confounder: [u8; BLOCK_BYTES]) -> Vec<u8> {
        if self.cipher == Cipher::Rc4 {
            return rc4_hmac::encrypt(&self.bytes, usage, plain, &confounder);
        }
        let mut text = [&confounder[..], plain].concat();
        let sha1_sum = self.sum(usage, Purpose::Integrity, &[&text]);
        cbc(&self.derive(usage, Purpose::Encryption), &mut text, true);
        let sum = match self.cipher {
            Cipher::Aes128Sha1 | Cipher::Aes256Sha1 => sha1_sum,
            _ => self.sum(usage, Purpose::Integrity, &[&[0; BLOCK_BYTES], &text]),
        };
        text.extend_from_slice(&sum);
        text
    }

    /// Decrypts and verifies a ciphertext for a key usage.
    pub fn decrypt(&self, usage: u32, encrypted: &[u8]) -> Result<Vec<u8>, Error> {
        if self.cipher == Cipher::Rc4 {
            return rc4_hmac::decrypt(&self.bytes, usage, encrypted);
        }
        let sum_at = encrypted.len().checked_sub(self.cipher.checksum_bytes());
        let sum_at =
            sum_at.filter(|at| *at >= BLOCK_BYTES).ok_or(Error::Malformed("a ciphertext"))?;
        let (text, sum) = encrypted.split_at(sum_at);
        let mut plain = text.to_vec();
        cbc(&self.derive(usage, Purpose::Encryption), &mut plain, false);
        let is_right = match self.cipher {
            Cipher::Aes128Sha1 | Cipher::Aes256Sha1 => {
                self.is_sum(usage, Purpose::Integrity, &[&plain], sum)
            }
            _ => self.is_sum(usage, Purpose::Integrity, &[&[0; BLOCK_BYTES], text], sum),
        };
        if !is_right {
            return Err(Error::WrongKey);
        }
        plain.drain(..BLOCK_BYTES);
        Ok(plain)
    }

    /// The keyed checksum of `parts`.
    pub fn checksum(&self, usage: u32, parts: &[&[u8]]) -> Vec<u8> {
        self.sum(usage, Purpose::Checksum, parts)
    }

    /// Verifies a keyed checksum in constant time.
    pub fn is_checksum(&self, usage: u32, parts: &[&[u8]], sum: &[u8]) -> bool {
        self.is_sum(usage, Purpose::Checksum, parts, sum)
    }

    fn sum(&self, usage: u32, purpose: Purpose, parts: &[&[u8]]) -> Vec<u8> {
        let key = || self.derive(usage, purpose);
        let mut sum = match self.cipher {
            Cipher::Aes128Sha1 | Cipher::Aes256Sha1 => hmac::<Hmac<Sha1>>(&key(), parts),
            Cipher::Aes128Sha2 => hmac::<Hmac<Sha256>>(&key(), parts),
            Cipher::Aes256Sha2 => hmac::<Hmac<Sha384>>(&key(), parts),
            Cipher::Rc4 => {
                rc4_hmac::checksum(&self.bytes, usage, parts).finalize().into_bytes().to_vec()
            }
        };
        sum.truncate(self.cipher.checksum_bytes());
        sum
    }

    fn is_sum(&self, usage: u32, purpose: Purpose, parts: &[&[u8]], sum: &[u8]) -> bool {
        let key = || self.derive(usage, purpose);
        let is_right = match self.cipher {
            Cipher::Aes128Sha1 | Cipher::Aes256Sha1 => {
                mac::<Hmac<Sha1>>(&key(), parts).verify_truncated_left(sum)
            }
            Cipher::Aes128Sha2 => mac::<Hmac<Sha256>>(&key(), parts).verify_truncated_left(sum),
            Cipher::Aes256Sha2 => mac::<Hmac<Sha384>>(&key(), parts).verify_truncated_left(sum),
            Cipher::Rc4 => rc4_hmac::checksum(&self.bytes, usage, parts).verify_truncated_left(sum),
        };
        sum.len() == self.cipher.checksum_bytes() && is_right.is_ok()
    }

    /// Derives the AES key for one usage and purpose.
    fn derive(&self, usage: u32, purpose: Purpose) -> Vec<u8> {
        let mut constant = [0; 5];
        constant[..4].copy_from_slice(&usage.to_be_bytes());
        constant[4] = purpose as u8;
        let size = match purpose {
            Purpose::Encryption => self.cipher.key_bytes(),
            _ => self.cipher.checksum_bytes(),
        };
        let bits = (size as u32 * 8).to_be_bytes();
        let parts = [&[0, 0, 0, 1], &constant[..], &[0], &bits];
        let mut key = match self.cipher {
            Cipher::Aes128Sha2 => hmac::<Hmac<Sha256>>(&self.bytes, &parts),
            Cipher::Aes256Sha2 => hmac::<Hmac<Sha384>>(&self.bytes, &parts),
            _ => return self.derive_with_aes(constant),
        };
        key.truncate(size);
        key
    }

    /// `DK` of RFC 3961.
    fn derive_with_aes(&self, constant: [u8; 5]) -> Vec<u8> {
        let mut key = Vec::with_capacity(self.bytes.len());
        let mut block = fold(&constant);
        while key.len() < self.bytes.len() {
            // One block, encrypted on its own.
            cbc(&self.bytes, &mut block, true);
            key.extend_from_slice(&block);
        }
        key
    }
}

impl std::fmt::Debug for Key {
    /// Leaves out the key itself.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Key").field("cipher", &self.cipher).finish_non_exhaustive()
    }
}

/// AES-CBC with ciphertext stealing and a zero IV. `text` has at least one block.
fn cbc(key: &[u8], text: &mut [u8], encrypts: bool) {
    match key.len() {
        16 => cbc_with::<Aes128>(key, text, encrypts),
        _ => cbc_with::<Aes256>(key, text, encrypts),
    }
}

fn cbc_with<C>(key: &[u8], text: &mut [u8], encrypts: bool)
where
    C: KeyInit + BlockCipherEncrypt + BlockCipherDecrypt + BlockSizeUser<BlockSize = U16>,
{
    let cipher = C::new_from_slice(key).expect("the key has the cipher's size");
    // The library mishandles a single block.
    if let Ok(block) = <&mut [u8; BLOCK_BYTES]>::try_from(&mut *text) {
        let block = block.into();
        return if encrypts { cipher.encrypt_block(block) } else { cipher.decrypt_block(block) };
    }
    let cipher = CbcCs3::inner_iv_init(cipher, &[0; BLOCK_BYTES].into());
    let result = if encrypts { cipher.encrypt(text) } else { cipher.decrypt(text) };
    result.expect("there is a whole block");
}

fn hmac<M: Mac + KeyInit>(key: &[u8], parts: &[&[u8]]) -> Vec<u8> {
    mac::<M>(key, parts).finalize().into_bytes().to_vec()
}

fn mac<M: Mac + KeyInit>(key: &[u8], parts: &[&[u8]]) -> M {
    let mut mac = <M as KeyInit>::new_from_slice(key).expect("every length is allowed");
    for part in parts {
        mac.update(part);
    }
    mac
}

/// `n-fold` of RFC 3961 to one block: copies of the input, each rotated right by 13 more bits, are
/// added in ones' complement.
fn fold(input: &[u8]) -> [u8; BLOCK_BYTES] {
    let bits = input.len() * 8;
    let bit = |at: usize| input[at / 8] >> (7 - at % 8) & 1;
    // The least common multiple of the input and block sizes.
    let total_bits = (1..).map(|copies| copies * bits).find(|all| all % (BLOCK_BYTES * 8) == 0);
    let total_bits = total_bits.expect("a common multiple");
    let mut sum = [0_u8; BLOCK_BYTES];
    for chunk in 0..total_bits / (BLOCK_BYTES * 8) {
        let mut carry = 0_u16;
        for at in (0..BLOCK_BYTES).rev() {
            let first = (chunk * BLOCK_BYTES + at) * 8;
            let byte = (first..first + 8).fold(0, |byte, position| {
                let rotation = position / bits * 13;
                byte << 1 | bit((position % bits + bits * 13 - rotation % bits) % bits)
            });
            let added = u16::from(sum[at]) + u16::from(byte) + carry;
            (sum[at], carry) = (added as u8, added >> 8);
        }
        for byte in sum.iter_mut().rev() {
            let added = u16::from(*byte) + carry;
            (*byte, carry) = (added as u8, added >> 8);
        }
    }
    sum
}

#[cfg(test)]
mod tests;
