//! The ACLs of many nodes, in little memory.

use std::collections::{BTreeMap, HashMap};

use proto::AclList;

use crate::memory::acl_bytes;

/// A slot of `by_path`, of which an eighth stay empty.
const SLOT_BYTES: usize = 20;

/// Keyed by a secret 64-bit hash of the path, which takes a fifth of the memory of the path.
#[derive(Debug, Default)]
pub(crate) struct AclTable {
    by_path: HashMap<u64, AclList>,
    /// Each distinct ACL once, with its number of nodes; a decoded transaction has its own copy.
    distinct: BTreeMap<AclList, usize>,
    distinct_bytes: usize,
}

impl AclTable {
    pub(crate) fn insert(&mut self, path_hash: u64, acl: &AclList) {
        let shared = self.distinct.get_key_value(acl).map_or(acl, |(shared, _)| shared).clone();
        let count = self.distinct.entry(shared.clone()).or_default();
        if *count == 0 {
            self.distinct_bytes += acl_bytes(acl);
        }
        *count += 1;
        if let Some(old) = self.by_path.insert(path_hash, shared) {
            self.release(&old);
        }
    }

    pub(crate) fn remove(&mut self, path_hash: u64) {
        if let Some(old) = self.by_path.remove(&path_hash) {
            self.release(&old);
        }
    }

    pub(crate) fn get(&self, path_hash: u64) -> Option<&AclList> {
        self.by_path.get(&path_hash)
    }

    /// The most that it takes until one more node has been inserted.
    pub(crate) fn memory_bytes(&self) -> usize {
        let capacity = self.by_path.capacity();
        // A full table moves into one of twice its size.
        let slots = if self.by_path.len() == capacity { 3 * capacity } else { capacity };
        slots * SLOT_BYTES + self.distinct_bytes
    }

    fn release(&mut self, acl: &AclList) {
        let Some(count) = self.distinct.get_mut(acl) else { return };
        *count -= 1;
        if *count == 0 {
            self.distinct.remove(acl);
            self.distinct_bytes -= acl_bytes(acl);
        }
    }
}
