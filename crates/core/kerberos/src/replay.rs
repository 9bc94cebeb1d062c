//! The replay cache.

use std::collections::{BTreeSet, VecDeque};

use sha2::{Digest, Sha256};

type Fingerprint = [u8; 16];

/// Remembers authenticators for as long as their timestamps pass the clock check.
#[derive(Debug, Default)]
pub struct ReplayCache {
    seen: BTreeSet<Fingerprint>,
    /// In arrival order, each with the second at which it expires.
    order: VecDeque<(Fingerprint, u64)>,
}

impl ReplayCache {
    /// Whether an authenticator is new. It is remembered until the second `until`.
    pub fn is_new(&mut self, authenticator: &[u8], now: u64, until: u64) -> bool {
        while let Some((old, _)) = self.order.pop_front_if(|(_, until)| *until < now) {
            self.seen.remove(&old);
        }
        let digest: [u8; 32] = Sha256::digest(authenticator).into();
        let fingerprint = std::array::from_fn(|at| digest[at]);
        let is_new = self.seen.insert(fingerprint);
        if is_new {
            self.order.push_back((fingerprint, until));
        }
        is_new
    }
}
