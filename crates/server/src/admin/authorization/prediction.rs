//! Predicts what the client port will decide, so that a change of many nodes can be refused before
//! it begins. It grants nothing.

use tree::NodeId;

use super::access::Access;

impl Access {
    /// Whether the caller has one of the permissions `wanted` at `path`, under the ACL of the node
    /// `acl_of` or of its nearest ancestor that exists.
    pub fn would_allow(&self, path: &str, acl_of: &str, wanted: i32) -> bool {
        let (tree, mut id) = (self.server().tree(), NodeId::ROOT);
        for name in acl_of.split('/').filter(|name| !name.is_empty()) {
            let Some(child) = tree.child(id, name) else { break };
            id = child;
        }
        self.server().rules().allows(path, tree.node(id).acl(), wanted, self.ids())
    }

    /// Whether grants protect `from`, and `to` lies outside the path that they protect.
    pub fn leaves_protection(&self, from: &str, to: &str) -> bool {
        let access = &self.server().rules().access;
        let table = access.table();
        let is_left = |top| table.protected_top(to) != Some(top);
        access.is_enabled() && table.protected_top(from).is_some_and(is_left)
    }
}
