use std::collections::BTreeSet;

use foldhash::quality::FixedState;
use hashbrown::HashMap;
use proto::{AclList, DataRef, StatPersisted, Zxid, ZxidDigest, path};
use thiserror::Error;

use crate::acl::{self, OPEN};
use crate::children::{ChildLists, Siblings};
use crate::data_tree::{DataTree, NodeId, Options};
use crate::index::IndexLoader;
use crate::node::Node;
use crate::quota;

/// Why a snapshot's records do not form a tree.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum LoadError {
    /// A node came before its parent, or without it.
    #[error("unable to find the parent of {0:?} in the snapshot; use an older snapshot")]
    NoParent(String),
    /// A duplicate path.
    #[error("{0:?} occurs twice in the snapshot; use an older snapshot")]
    Duplicate(String),
    /// Not the path of a node.
    #[error("{0:?} in the snapshot is not a path; use an older snapshot")]
    BadPath(String),
    /// The end came without a single node.
    #[error("the snapshot has no root node; use an older snapshot")]
    NoRoot,
}

/// A snapshot's node with its memory and its digest, which take about half of the time of loading
/// it and can be made on another thread.
pub struct PreparedNode {
    node: Node,
    acl_key: i64,
}

impl PreparedNode {
    /// See [`Loader::node`].
    pub fn new(path: &str, data: DataRef<'_>, acl_key: i64, stat: &StatPersisted) -> Self {
        // Any other ACL has the same size, so it can be filled in later.
        let acl = if acl_key == acl::key(OPEN) { OPEN } else { OPEN + 1 };
        PreparedNode { node: Node::at(path, data, acl, stat, true), acl_key }
    }

    /// The length of its data.
    pub fn data_len(&self) -> usize {
        self.node.data().len()
    }
}

/// Builds a tree from a snapshot, record by record.
pub struct Loader {
    tree: DataTree,
    /// Maps the snapshot's ACL keys to interned ids.
    acls: HashMap<i64, u32, FixedState>,
    root_seen: bool,
    index: IndexLoader,
    /// The path of the last node.
    path: String,
    /// That node and those above it but the root, each with the length of its path. The parent of
    /// the next node is mostly among them.
    ancestors: Vec<(usize, u32)>,
    /// The nodes that get a list of their children. Sorting once is faster than inserting each.
    listed: BTreeSet<u32>,
}

impl Loader {
    /// An empty tree, which holds nothing but what will be given. Nodes refer to `acls` by key.
    pub fn new(options: Options, acls: &[(i64, AclList)]) -> Self {
        let mut loader = Loader {
            tree: DataTree::with_root_only(options),
            acls: HashMap::default(),
            root_seen: false,
            index: IndexLoader::new(),
            path: String::new(),
            ancestors: Vec::new(),
            listed: BTreeSet::new(),
        };
        for (key, list) in acls {
            let id = loader.tree.acls.acquire(list);
            if let Some(replaced) = loader.acls.insert(*key, id) {
                loader.tree.acls.release(replaced);
            }
        }
        loader
    }

    /// Adds a node: the root first with the empty path, parents before children. A path that
    /// occurs twice is reported by [`Loader::finish`].
    pub fn node(
        &mut self,
        path: &str,
        data: DataRef<'_>,
        acl_key: i64,
        stat: StatPersisted,
    ) -> Result<(), LoadError> {
        self.prepared_node(path, PreparedNode::new(path, data, acl_key, &stat))
    }

    /// As [`Loader::node`].
    pub fn prepared_node(&mut self, path: &str, prepared: PreparedNode) -> Result<(), LoadError> {
        if path.is_empty() {
            return self.root(prepared);
        }
        if !self.root_seen {
            return Err(LoadError::NoParent(path.to_owned()));
        }
        let bad_path = || LoadError::BadPath(path.to_owned());
        let parent_path = path::parent(path).ok_or_else(bad_path)?;
        let name = &path[parent_path.len() + 1..];
        if name.is_empty() {
            return Err(bad_path());
        }
        let parent =
            self.parent(parent_path).ok_or_else(|| LoadError::NoParent(path.to_owned()))?;
        let node = self.complete(prepared);
        let id = self.tree.link(parent, node, path);
        self.index.insert(&mut self.tree.index, &self.tree.arena, id);
        self.descend(name, id);
        if ChildLists::is_needed(&self.tree.arena, id) {
            self.listed.insert(parent);
        }
        Ok(())
    }

    /// The tree, once all nodes were given.
    ///
    /// `zxid` is the last transaction in it, by the name of the file. A fuzzy snapshot of Java
    /// can contain later ones too; its `digest` says until when.
    pub fn finish(mut self, zxid: Zxid, digest: Option<ZxidDigest>) -> Result<DataTree, LoadError> {
        if !self.root_seen {
            return Err(LoadError::NoRoot);
        }
        // Drops the references taken in `new`, which leaves only the lists that nodes use.
        for &id in self.acls.values() {
            self.tree.acls.release(id);
        }
        let mut tree = self.tree;
        if let Some(id) = self.index.finish(&mut tree.index, &tree.arena) {
            return Err(LoadError::Duplicate(tree.path(NodeId(id))));
        }
        for parent in self.listed {
            tree.child_lists.build(Siblings { arena: &tree.arena, index: &tree.index, parent });
        }
        tree.ensure_own_nodes();
        tree.load_quotas();
        tree.last_processed = zxid;
        if let Some(stated) = digest.filter(|digest| digest.zxid == zxid) {
            tree.find_encoding(zxid, stated.digest);
        }
        tree.digests.loaded(zxid, digest);
        Ok(tree)
    }

    fn root(&mut self, prepared: PreparedNode) -> Result<(), LoadError> {
        if self.root_seen {
            return Err(LoadError::Duplicate(String::new()));
        }
        self.root_seen = true;
        let root = self.complete(prepared);
        self.tree.replace_root(root);
        Ok(())
    }

    fn complete(&mut self, PreparedNode { mut node, acl_key }: PreparedNode) -> Node {
        if acl_key != acl::key(OPEN) {
            node.set_acl(self.use_acl(acl_key));
        }
        if !self.tree.options().digest {
            node.digest = 0;
        }
        node
    }

    /// Finds the node at `path` and makes it the last of the ancestors.
    fn parent(&mut self, path: &str) -> Option<u32> {
        let common = common_len(path.as_bytes(), self.path.as_bytes());
        let is_above = |len| len <= common && path.as_bytes().get(len).is_none_or(|b| *b == b'/');
        while self.ancestors.pop_if(|(len, _)| !is_above(*len)).is_some() {}
        let (len, mut id) = self.ancestors.last().copied().unwrap_or((0, NodeId::ROOT.0));
        self.path.truncate(len);
        if len < path.len() {
            for name in path[len..].strip_prefix('/')?.split('/') {
                let DataTree { index, arena, .. } = &mut self.tree;
                id = self.index.find(index, arena, id, name.as_bytes())?;
                self.descend(name, id);
            }
        }
        Some(id)
    }

    fn descend(&mut self, name: &str, id: u32) {
        self.path.push('/');
        self.path.push_str(name);
        self.ancestors.push((self.path.len(), id));
    }

    fn use_acl(&mut self, key: i64) -> u32 {
        match self.acls.get(&key) {
            Some(&id) => self.tree.acls.acquire_again(id),
            None => {
                self.tree.acls_lost += 1;
                self.tree.acls.acquire(&acl::deny_all())
            }
        }
    }
}

fn common_len(one: &[u8], other: &[u8]) -> usize {
    if other.starts_with(one) {
        return one.len();
    }
    one.iter().zip(other).take_while(|(one, other)| one == other).count()
}

impl DataTree {
    /// Finds the paths with quotas and recounts their usage.
    fn load_quotas(&mut self) {
        let Some(top) = self.find(path::QUOTA) else { return };
        let limits: Vec<String> = self
            .subtree(top.0)
            .filter(|id| {
                let node = &self.arena[*id];
                node.child_count() == 0 && node.name_str() == quota::LIMITS_NAME
            })
            .map(|id| self.path(NodeId(id)))
            .collect();
        for limits in limits {
            let parent = path::parent(&limits).unwrap_or_default();
            if let Some(limited) = quota::limited_path(parent) {
                self.recount_quota(limited);
                self.limits.add(limited);
            }
        }
    }
}
