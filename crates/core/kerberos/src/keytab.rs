//! Keytabs: the keys of services, as `kadmin ktadd` writes them (MIT's file format, version 2).

use std::cmp::Reverse;

use crate::crypto::Cipher;
use crate::fields::Fields;
use crate::{Error, Key, Principal};

/// The format's first bytes.
const MAGIC: [u8; 2] = [5, 2];

/// A parsed keytab.
#[derive(Debug, Clone, Default)]
pub struct Keytab {
    entries: Vec<Entry>,
}

#[derive(Debug, Clone)]
struct Entry {
    principal: Principal,
    version: u32,
    key: Key,
}

impl Keytab {
    /// Parses a keytab. Keys of unsupported encryption types are skipped.
    ///
    /// # Errors
    /// [`Error::Keytab`]
    pub fn parse(bytes: &[u8]) -> Result<Self, Error> {
        let bytes = bytes.strip_prefix(&MAGIC).ok_or(Error::Keytab("unknown file format"))?;
        let mut rest = Fields(bytes);
        let mut entries = Vec::new();
        // Some tools pad the file with zeros.
        while rest.0.len() >= 4 || rest.0.iter().any(|byte| *byte != 0) {
            let size = rest.number::<4>().map_err(truncated)? as i32;
            let bytes = rest.take(size.unsigned_abs() as usize).map_err(truncated)?;
            // A removed entry leaves a hole of its size.
            if size > 0 {
                entries.extend(entry(Fields(bytes)).map_err(truncated)?);
            }
        }
        Ok(Keytab { entries })
    }

    /// The distinct principals that have keys.
    pub fn principals(&self) -> Vec<&Principal> {
        let mut known: Vec<&Principal> = Vec::new();
        for Entry { principal, .. } in &self.entries {
            if !known.contains(&principal) {
                known.push(principal);
            }
        }
        known
    }

    /// Whether there is a key of this principal with this version. Version 0 is any, as in Java.
    pub(crate) fn has_version(&self, principal: &Principal, version: u32) -> bool {
        let mut own = self.entries.iter().filter(|entry| entry.principal.matches(principal));
        own.any(|entry| entry.version == version || version == 0 || entry.version == 0)
    }

    /// All keys of a principal, the newest first; those of the exact spelling come before others.
    pub fn keys(&self, principal: &Principal) -> Vec<&Key> {
        let own = self.entries.iter().rev().filter(|entry| entry.principal.matches(principal));
        let mut own: Vec<&Entry> = own.collect();
        let usual = Cipher::permitted(true);
        own.sort_by_key(|entry| {
            let preference = usual.iter().position(|cipher| *cipher == entry.key.cipher());
            (entry.principal != *principal, Reverse(entry.version), preference)
        });
        own.into_iter().map(|entry| &entry.key).collect()
    }
}

fn truncated(_: ()) -> Error {
    Error::Keytab("it is truncated")
}

/// `None` for a key of an unsupported encryption type.
fn entry(mut fields: Fields<'_>) -> Result<Option<Entry>, ()> {
    let count = fields.number::<2>()?;
    let realm = fields.text::<2>()?;
    let parts = (0..count).map(|_| fields.text::<2>()).collect::<Result<Vec<_>, _>>()?;
    let (_kind, _written) = (fields.number::<4>()?, fields.number::<4>()?);
    let short_version = fields.number::<1>()?;
    let cipher = fields.number::<2>()? as i32;
    let bytes = fields.counted::<2>()?;
    // A 32-bit version may follow the key; zero or none means that the 8-bit one applies.
    let version = fields.number::<4>().ok().filter(|version| *version > 0).unwrap_or(short_version);
    let principal = Principal::new(parts, realm);
    Ok(Key::new(cipher, bytes).ok().map(|key| Entry { principal, version, key }))
}
