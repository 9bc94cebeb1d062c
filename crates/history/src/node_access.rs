//! The part of a past tree that gives logged transactions their meaning.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use peer::changes::{Change, ChangeKind, Nodes, Restriction, is_public, is_within, path_prefixes};
use proto::{AclList, CreateKind, EphemeralType, SessionId};

/// The restrictive ACLs of a subtree, and the ephemerals of the whole tree, whose order within a
/// session is part of a position.
#[derive(Debug)]
pub(crate) struct NodeAccess {
    top: Arc<str>,
    acls: HashMap<Arc<str>, AclList>,
    /// Each distinct ACL once; a decoded transaction has its own copy.
    distinct: BTreeSet<AclList>,
    owners: HashMap<Arc<str>, SessionId>,
    owned: BTreeSet<(SessionId, Arc<str>)>,
}

impl NodeAccess {
    pub(crate) fn new(top: Arc<str>) -> Self {
        let (acls, distinct, owners, owned) = Default::default();
        NodeAccess { top, acls, distinct, owners, owned }
    }

    /// Adds a node of a snapshot. The owner of a TTL node is kept too; no session has that id.
    pub(crate) fn load(&mut self, path: &str, acl: &AclList, owner: i64) {
        if !is_public(acl) && is_within(path, &self.top) {
            self.acls.insert(path.into(), acl.clone());
        }
        if owner != 0 && owner != EphemeralType::CONTAINER_OWNER {
            self.set_owner(&path.into(), Some(SessionId(owner)));
        }
    }

    pub(crate) fn apply(&mut self, change: &Change) {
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
    }

    fn set_acl(&mut self, path: &Arc<str>, acl: Option<&AclList>) {
        let Some(acl) = acl.filter(|_| is_within(path, &self.top)) else {
            return drop(self.acls.remove(path));
        };
        // Unused ACLs must not accumulate over a long history.
        if self.distinct.len() > self.acls.len() {
            self.distinct.clear();
        }
        let shared = self.distinct.get(acl).unwrap_or(acl).clone();
        self.distinct.insert(shared.clone());
        self.acls.insert(path.clone(), shared);
    }

    fn set_owner(&mut self, path: &Arc<str>, owner: Option<SessionId>) {
        if let Some(old) = self.owners.remove(path) {
            self.owned.remove(&(old, path.clone()));
        }
        if let Some(owner) = owner {
            self.owners.insert(path.clone(), owner);
            self.owned.insert((owner, path.clone()));
        }
    }
}

impl Nodes for NodeAccess {
    fn restrictions(&self, path: &str) -> Vec<Restriction> {
        let restriction = |node: &str| {
            self.acls.get(node).map(|acl| Restriction { path_len: node.len(), acl: acl.clone() })
        };
        path_prefixes(path).filter_map(restriction).collect()
    }

    fn owned_by(&self, session: SessionId) -> Vec<Arc<str>> {
        let from = self.owned.range((session, Arc::from(""))..);
        from.take_while(|(owner, _)| *owner == session).map(|(_, path)| path.clone()).collect()
    }
}
