//! The part of a past tree that gives logged transactions their meaning.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;

use peer::changes::{Change, ChangeKind, Nodes, Restriction, is_public};
use proto::path::{is_within, path_prefixes};
use proto::{AclList, CreateKind, EphemeralType, SessionId, Zxid};
use storage::NamedFile;

use crate::acl_table::AclTable;
use crate::{Account, Error, LogFiles, OutOfMemory, Reservation};

/// What an ephemeral takes besides its path: in the snapshot's lists, and in a reader's tables.
const LISTED_BYTES: usize = 80;
const OWNED_BYTES: usize = 128;
/// Up to this size, a table has the ACLs of the whole tree, and so serves the readers of any path.
/// That is about 100,000 protected nodes.
const ALL_ACLS_MAX_BYTES: usize = 4 << 20;

/// The restrictive ACLs of a subtree in a snapshot, and the ephemerals of the whole tree, whose
/// order within a session is part of a position. The readers within that subtree share it.
#[derive(Debug)]
pub(crate) struct SnapshotAccess {
    /// See [`crate::files::Summary`].
    pub(crate) exact_from: Zxid,
    pub(crate) top: Arc<str>,
    /// Whether its memory counts in the account of the kept snapshots, and not in a reader's.
    pub(crate) may_be_kept: bool,
    hasher: RandomState,
    acls: AclTable,
    /// Sorted by path. The owner of a TTL node is kept too; no session has that id.
    ephemerals: Vec<(Arc<str>, SessionId)>,
    /// Their indexes, sorted by owner.
    by_owner: Vec<usize>,
    _memory: Reservation,
}

/// A [`SnapshotAccess`] after the transactions that one reader has read.
#[derive(Debug)]
pub(crate) struct NodeAccess {
    snapshot: Arc<SnapshotAccess>,
    /// The reader's subtree. The snapshot may have other ACLs too, whose changes are not followed.
    top: Arc<str>,
    /// A public ACL here overrides one of the snapshot.
    changed_acls: AclTable,
    /// For each ephemeral of the snapshot, whether it has been deleted since.
    is_deleted: Vec<bool>,
    /// The ephemerals that were created since.
    owners: BTreeMap<Arc<str>, SessionId>,
    owned: BTreeSet<(SessionId, Arc<str>)>,
    owned_bytes: usize,
    memory: Reservation,
}

impl SnapshotAccess {
    /// Loads the tables of the whole tree if they fit into `kept`, and otherwise those of `top`.
    /// The reader's `account` pays for the latter, unless and until they fit into `kept`.
    pub(crate) fn load(
        files: &LogFiles,
        file: &NamedFile,
        mut top: Arc<str>,
        account: &Account,
        kept: &Account,
    ) -> Result<Self, Error> {
        let (hasher, mut acls) = (RandomState::new(), AclTable::default());
        let (mut ephemerals, mut listed_bytes, mut memory) = (Vec::new(), 0, account.empty());
        let (mut all_acls, mut kept_memory) = (Some(AclTable::default()), kept.empty());
        let summary = files.read_snapshot(file, Some(account), &mut |node, acl| {
            if !is_public(acl) && is_within(&node.path, &top) {
                acls.insert(hasher.hash_one(&*node.path), acl);
            }
            if let Some(table) = all_acls.as_mut().filter(|_| !is_public(acl)) {
                table.insert(hasher.hash_one(&*node.path), acl);
                let bytes = table.memory_bytes();
                if bytes > ALL_ACLS_MAX_BYTES || kept_memory.resize(bytes).is_err() {
                    all_acls = None;
                    kept_memory.shrink_to(0);
                }
            }
            let owner = node.stat.ephemeral_owner;
            if owner != 0 && owner != EphemeralType::CONTAINER_OWNER {
                listed_bytes += LISTED_BYTES + node.path.len();
                ephemerals.push((Arc::from(&*node.path), SessionId(owner)));
            }
            memory.resize(acls.memory_bytes() + listed_bytes)
        })?;
        // Empty tables count too, which limits their number.
        let mut fits = |acls: &AclTable| {
            kept_memory.resize(size_of::<Self>() + acls.memory_bytes() + listed_bytes).is_ok()
        };
        let may_be_kept = match all_acls.filter(&mut fits) {
            Some(all_acls) => {
                (top, acls) = ("/".into(), all_acls);
                true
            }
            None => fits(&acls),
        };
        ephemerals.sort_unstable();
        let mut by_owner = Vec::from_iter(0..ephemerals.len());
        by_owner.sort_unstable_by_key(|at| ephemerals[*at].1);
        Ok(SnapshotAccess {
            exact_from: summary.exact_from,
            top,
            may_be_kept,
            hasher,
            acls,
            ephemerals,
            by_owner,
            _memory: if may_be_kept { kept_memory } else { memory },
        })
    }
}

impl NodeAccess {
    pub(crate) fn new(
        snapshot: Arc<SnapshotAccess>,
        top: Arc<str>,
        account: &Account,
    ) -> Result<Self, Error> {
        Ok(NodeAccess {
            memory: account.reserve(snapshot.ephemerals.len())?,
            is_deleted: vec![false; snapshot.ephemerals.len()],
            snapshot,
            top,
            changed_acls: AclTable::default(),
            owners: BTreeMap::new(),
            owned: BTreeSet::new(),
            owned_bytes: 0,
        })
    }

    pub(crate) fn apply(&mut self, change: &Change) -> Result<(), OutOfMemory> {
        let path = &change.path;
        match change.kind {
            ChangeKind::Create { kind, .. } => {
                let is_ephemeral = matches!(
                    kind,
                    CreateKind::Create { ephemeral: true }
                        | CreateKind::Create2 { ephemeral: true }
                );
                self.set_owner(path, is_ephemeral.then_some(change.header.client_id));
                self.set_acl(path, change.acl_of(path));
            }
            ChangeKind::SetAcl { .. } => self.set_acl(path, change.acl_of(path)),
            ChangeKind::Delete(_) => {
                self.set_owner(path, None);
                self.set_acl(path, None);
            }
            ChangeKind::SetData { .. } | ChangeKind::Reconfig { .. } => {}
        }
        self.reserve()
    }

    fn reserve(&mut self) -> Result<(), OutOfMemory> {
        self.memory
            .resize(self.changed_acls.memory_bytes() + self.is_deleted.len() + self.owned_bytes)
    }

    fn set_acl(&mut self, path: &str, acl: Option<&AclList>) {
        if !is_within(path, &self.top) {
            return;
        }
        let hash = self.snapshot.hasher.hash_one(path);
        match (acl, self.snapshot.acls.get(hash)) {
            (Some(acl), _) => self.changed_acls.insert(hash, acl),
            (None, Some(_)) => self.changed_acls.insert(hash, &AclList::open()),
            (None, None) => self.changed_acls.remove(hash),
        }
    }

    fn set_owner(&mut self, path: &Arc<str>, owner: Option<SessionId>) {
        if let Ok(at) = self.snapshot.ephemerals.binary_search_by(|(known, _)| known.cmp(path)) {
            self.is_deleted[at] = true;
        }
        if let Some(old) = self.owners.remove(path) {
            self.owned.remove(&(old, path.clone()));
            self.owned_bytes -= OWNED_BYTES + path.len();
        }
        if let Some(owner) = owner {
            self.owners.insert(path.clone(), owner);
            self.owned.insert((owner, path.clone()));
            self.owned_bytes += OWNED_BYTES + path.len();
        }
    }
}

impl Nodes for NodeAccess {
    fn restrictions(&self, path: &str) -> Vec<Restriction> {
        let restriction = |node: &str| {
            let hash = self.snapshot.hasher.hash_one(node);
            let acl = self.changed_acls.get(hash).or_else(|| self.snapshot.acls.get(hash));
            let acl = acl.filter(|acl| !acl.is_open())?;
            Some(Restriction { path_len: node.len(), acl: acl.clone() })
        };
        path_prefixes(path)
            .filter(|node| is_within(node, &self.top))
            .filter_map(restriction)
            .collect()
    }

    fn owned_by(&self, session: SessionId) -> Vec<Arc<str>> {
        let SnapshotAccess { ephemerals, by_owner, .. } = &*self.snapshot;
        let first = by_owner.partition_point(|at| ephemerals[*at].1 < session);
        let old = by_owner[first..].iter().take_while(|at| ephemerals[**at].1 == session);
        let old = old.filter(|at| !self.is_deleted[**at]).map(|at| &ephemerals[*at].0);
        let new = self.owned.range((session, Arc::from(""))..);
        let new = new.take_while(|(owner, _)| *owner == session).map(|(_, path)| path);
        let mut paths = Vec::from_iter(old.chain(new).cloned());
        paths.sort_unstable();
        paths
    }
}
