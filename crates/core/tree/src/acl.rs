use std::hash::BuildHasher;

use foldhash::quality::FixedState;
use proto::{Acl, AclList, Id};

use crate::id_table::IdTable;
use crate::memory::allocated;

/// The open ACL, which nearly all nodes have; it is not reference counted.
pub(crate) const OPEN: u32 = 0;

/// The shared part of an [`AclList`], without its entries.
const LIST_HEADER_BYTES: usize = 64;

/// The interned ACLs (`ReferenceCountedACLCache`). A node holds the id of its list.
pub(crate) struct AclTable {
    /// Number 0 is [`OPEN`]. An unused entry has no references.
    entries: Vec<Entry>,
    hasher: FixedState,
    by_list: IdTable<64>,
    free: Vec<u32>,
    list_bytes: usize,
}

struct Entry {
    list: AclList,
    references: u64,
}

impl AclTable {
    pub(crate) fn new(hash_seed: u64) -> Self {
        AclTable {
            entries: vec![Entry { list: AclList::open(), references: 0 }],
            hasher: FixedState::with_seed(hash_seed),
            by_list: IdTable::new(),
            free: Vec::new(),
            list_bytes: 0,
        }
    }

    /// Interns `list` and adds a reference to it.
    pub(crate) fn acquire(&mut self, list: &AclList) -> u32 {
        if list.is_open() {
            return OPEN;
        }
        let hash = self.hasher.hash_one(list);
        if let Some(id) = self.find(hash, list) {
            self.entries[id as usize].references += 1;
            return id;
        }
        let entry = Entry { list: list.clone(), references: 1 };
        let id = match self.free.pop() {
            Some(id) => {
                self.entries[id as usize] = entry;
                id
            }
            None => {
                self.entries.push(entry);
                (self.entries.len() - 1) as u32
            }
        };
        self.by_list.insert(hash, id);
        self.list_bytes += list_bytes(list);
        id
    }

    /// Adds a reference to an interned list.
    pub(crate) fn acquire_again(&mut self, id: u32) -> u32 {
        if id != OPEN {
            self.entries[id as usize].references += 1;
        }
        id
    }

    /// Drops a reference; the last one frees the id.
    pub(crate) fn release(&mut self, id: u32) {
        if id == OPEN {
            return;
        }
        let entry = &mut self.entries[id as usize];
        entry.references -= 1;
        if entry.references == 0 {
            let list = std::mem::replace(&mut entry.list, AclList::open());
            self.by_list.remove(self.hasher.hash_one(&list), id);
            self.list_bytes -= list_bytes(&list);
            self.free.push(id);
        }
    }

    pub(crate) fn list(&self, id: u32) -> &AclList {
        &self.entries[id as usize].list
    }

    pub(crate) fn names(&self, id: &Id) -> bool {
        let used = self.entries.iter().filter(|entry| entry.references > 0);
        used.flat_map(|entry| entry.list.entries()).any(|entry| entry.id == *id)
    }

    /// All lists but the open one with their keys, in the order of the keys.
    pub(crate) fn snapshot(&self) -> Vec<(i64, AclList)> {
        let numbered = (0..).zip(&self.entries);
        let used = numbered.filter(|(_, entry)| entry.references > 0);
        used.map(|(id, entry)| (key(id), entry.list.clone())).collect()
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.list_bytes + self.by_list.memory_bytes()
    }

    /// What [`AclTable::acquire`] would allocate.
    pub(crate) fn added_bytes(&self, list: &AclList) -> usize {
        let is_known = list.is_open() || self.find(self.hasher.hash_one(list), list).is_some();
        if is_known { 0 } else { list_bytes(list) }
    }

    fn find(&self, hash: u64, list: &AclList) -> Option<u32> {
        self.by_list.find(hash, |id| self.list(id) == list)
    }

    #[cfg(test)]
    pub(crate) fn references(&self, id: u32) -> u64 {
        self.entries[id as usize].references
    }
}

fn list_bytes(list: &AclList) -> usize {
    let texts = |acl: &Acl| allocated(acl.id.scheme().len()) + allocated(acl.id.text().len());
    let entries = list.entries();
    size_of::<Entry>()
        + LIST_HEADER_BYTES
        + allocated(size_of_val(entries))
        + entries.iter().map(texts).sum::<usize>()
}

/// The key of a list in a snapshot: -1 for the open one, which the snapshot does not spell out.
pub(crate) fn key(id: u32) -> i64 {
    if id == OPEN { -1 } else { i64::from(id) }
}

/// The deny-all ACL for a node whose list is missing from the snapshot.
pub(crate) fn deny_all() -> AclList {
    AclList::from(vec![Acl { perms: 0, id: Id::new("world", "anyone") }])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_are_shared_counted_and_forgotten() {
        let mut table = AclTable::new(1);
        assert_eq!(table.acquire(&AclList::open()), OPEN);
        assert_eq!(table.acquire(&AclList::from(AclList::open().entries().to_vec())), OPEN);
        let read = table.acquire(&AclList::read_only());
        assert_eq!(table.acquire(&AclList::read_only()), read);
        assert_eq!(table.references(read), 2);
        assert_eq!(table.snapshot(), vec![(1, AclList::read_only())]);
        table.release(read);
        table.release(read);
        table.release(OPEN);
        assert_eq!(table.snapshot(), vec![]);
        assert_eq!(table.acquire(&deny_all()), read);
        assert_eq!(table.list(read), &deny_all());
        assert_eq!(key(OPEN), -1);
    }
}
