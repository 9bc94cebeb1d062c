//! Lets a write prove that its plan is the one that a dry run has shown.

use std::fmt;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};

use client::ErrorCode;

use crate::Failure;

/// A hash of what a plan overwrites or opens, in any order.
#[derive(Debug, Clone, Copy, Default)]
pub struct Fingerprint(u64);

impl Fingerprint {
    pub fn add(&mut self, effect: impl Hash) {
        let hash = BuildHasherDefault::<DefaultHasher>::default().hash_one(effect);
        self.0 = self.0.wrapping_add(hash);
    }

    /// Fails if the caller has named another one.
    pub fn require(self, shown: Option<&str>) -> Result<(), Failure> {
        if shown.is_none_or(|shown| shown == self.to_string()) {
            return Ok(());
        }
        let text =
            "nothing was changed: another client has changed a node since the dry run; repeat that";
        Err(Failure { code: Some(ErrorCode::BadVersion), ..Failure::new(text) })
    }
}

impl fmt::Display for Fingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}
