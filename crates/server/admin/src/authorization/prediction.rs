//! Predicts what the client port will decide, so that a change of many nodes can be refused before
//! it begins. It grants nothing.

use std::sync::Arc;

use history::History;
use proto::{EphemeralType, Zxid};
use rbac::Coverage;
use tree::NodeId;

use super::access::Access;

impl Access {
    /// Whether the caller has one of the permissions `wanted` at `path`, under the ACL of the node
    /// `acl_of` or of its nearest ancestor that exists.
    pub fn would_allow(&self, path: &str, acl_of: &str, wanted: i32) -> bool {
        let tree = self.server().tree();
        let mut id = NodeId::ROOT;
        for name in acl_of.split('/').filter(|name| !name.is_empty()) {
            let Some(child) = tree.child(id, name) else { break };
            id = child;
        }
        self.server().rules().allows(path, tree.node(id).acl(), wanted, self.ids())
    }

    /// The path of the hard quota that so many nodes and bytes at `to` would exceed. The server
    /// itself checks each part of a multi alone, as Java does.
    pub fn exceeded_quota(
        &self,
        moved_from: Option<&str>,
        to: &str,
        nodes: usize,
        bytes: usize,
    ) -> Option<String> {
        let tree = self.server().tree();
        let top = tree.quota_prefix(to).filter(|_| self.config().tree.enforce_quota)?;
        let stays_within = moved_from.is_some_and(|from| tree.quota_prefix(from) == Some(top));
        (!stays_within && !peer::fits_quota(&tree, to, nodes as i64, bytes as i64))
            .then(|| top.to_owned())
    }

    /// Whether a node is a container or has a TTL, which no client is shown.
    pub fn ephemeral_type(&self, path: &str) -> Option<EphemeralType> {
        let tree = self.server().tree();
        Some(tree.node(tree.find(path)?).ephemeral_type())
    }

    /// The server's transactions and the last that it has applied, for a change to find out what it
    /// has raced with. Nothing of them may be shown to the caller.
    pub fn transactions(&self) -> (Arc<History>, Zxid) {
        (self.server().history().clone(), self.server().tree().last_processed())
    }

    pub fn coverage(&self, top: &str) -> Coverage {
        self.server().rules().access.table().coverage(top)
    }

    /// Whether grants protect `from`, and `to` lies outside the path that they protect.
    pub fn leaves_protection(&self, from: &str, to: &str) -> bool {
        let access = &self.server().rules().access;
        let table = access.table();
        let is_left = |top| table.protected_top(to) != Some(top);
        access.is_enabled() && table.protected_top(from).is_some_and(is_left)
    }
}
