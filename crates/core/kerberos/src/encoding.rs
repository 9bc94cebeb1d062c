//! DER encoding and encryption of message parts.

use der::asn1::OctetString;

use crate::messages::{EncryptedData, EncryptionKey};
use crate::random::{Random, confounder};
use crate::{Error, Key};

/// Encodes a message.
pub fn encode(message: &impl der::Encode) -> Result<Vec<u8>, Error> {
    message.to_der().map_err(unencodable)
}

/// Wraps bytes in an OCTET STRING.
pub fn octets(bytes: Vec<u8>) -> Result<OctetString, Error> {
    OctetString::new(bytes).map_err(unencodable)
}

/// Encodes and encrypts a message part.
pub fn encrypted(
    key: &Key,
    key_usage: u32,
    enc_part: &impl der::Encode,
    random: &Random,
) -> Result<EncryptedData, Error> {
    let bytes = octets(key.encrypt(key_usage, &encode(enc_part)?, confounder(random)))?;
    Ok(EncryptedData { cipher: key.cipher().number(), key_version: None, bytes })
}

pub fn unencodable(_: der::Error) -> Error {
    Error::Malformed("an outgoing message")
}

impl EncryptionKey {
    /// The result must only be sent encrypted.
    pub fn of(key: &Key) -> Result<Self, Error> {
        Ok(EncryptionKey { cipher: key.cipher().number(), bytes: octets(key.bytes().to_vec())? })
    }

    /// The key, if its cipher is known.
    pub fn key(&self) -> Result<Key, Error> {
        Key::new(self.cipher, self.bytes.as_bytes())
    }
}
