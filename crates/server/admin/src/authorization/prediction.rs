//! Predicts what the client port will decide, so that a change of many nodes can be refused before
//! it begins. It grants nothing.

use std::sync::Arc;

use history::History;
use peer::auth::Outcome;
use proto::{AclList, EphemeralType, Stat, Zxid};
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

    /// The stat and the ACL of a node, whoever may read them.
    pub fn peek(&self, path: &str) -> Option<(Stat, AclList)> {
        let tree = self.server().tree();
        let node = tree.node(tree.find(path)?);
        Some((node.stat(), node.acl().clone()))
    }

    /// The length of the hash in this server's digests, in Base64.
    pub fn digest_len(&self) -> Option<usize> {
        let login = self.server().rules().authenticate("digest", Some(b"a:b"), self.address());
        let Outcome::Accepted(ids) = login else { return None };
        Some(ids.first()?.text().split_once(':')?.1.len())
    }

    /// The descendants of `top` with their stats, parents first, up to and with the
    /// first for which `has_room` is false. The error is a node that the caller may not read.
    ///
    /// It holds up the server's writes, so `has_room` must end it after a few thousand nodes.
    pub fn first_descendants(
        &self,
        top: &str,
        mut has_room: impl FnMut(&str) -> bool,
    ) -> Result<Vec<(String, Stat)>, String> {
        let tree = self.server().tree();
        let mut nodes = Vec::new();
        let Some(id) = tree.find(top) else { return Ok(nodes) };
        let may_read = |path: &str, id| self.may_read(path, tree.node(id).acl());
        if !may_read(top, id) {
            return Err(top.to_owned());
        }
        let mut levels = vec![(top.to_owned(), tree.child_ids(id))];
        while let Some((parent, children)) = levels.last_mut() {
            let Some(id) = children.next() else {
                levels.pop();
                continue;
            };
            let path = proto::path::join(parent, tree.node(id).name());
            if !may_read(&path, id) {
                return Err(path);
            }
            nodes.push((path.clone(), tree.node(id).stat()));
            if !has_room(&path) {
                break;
            }
            levels.push((path, tree.child_ids(id)));
        }
        Ok(nodes)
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
