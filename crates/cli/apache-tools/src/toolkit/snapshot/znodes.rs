//! Loads a snapshot as a tree that the tools can walk.

use std::hash::BuildHasher;
use std::path::Path;

use foldhash::fast::FixedState;
use hashbrown::HashTable;
use proto::path::QUOTA;
use proto::{SessionId, StatPersisted};
use storage::snapshot::{SnapshotNode, SnapshotReader};
use storage::vfs::OsVfs;
use tree::quota::{LIMITS_NAME, StatsTrack, stats_path};

use crate::toolkit::{Failure, java_order};

/// The index of a node in its snapshot. Parents come before their children.
pub(super) type NodeIndex = u32;
pub(super) const ROOT: NodeIndex = 0;

/// The nodes of a snapshot, as Java holds them after loading it.
///
/// Like Apache's tools this does not verify the checksum, so that the readable part of a damaged
/// snapshot is shown.
#[derive(Debug, Default)]
pub(super) struct Znodes {
    nodes: Vec<Znode>,
    /// Finds a node by its parent and name.
    index: HashTable<NodeIndex>,
    sessions: Vec<(SessionId, i32)>,
}

#[derive(Debug)]
pub(super) struct Znode {
    parent: NodeIndex,
    pub(super) name: Box<str>,
    children: Vec<NodeIndex>,
    pub(super) stat: StatPersisted,
    pub(super) data_len: usize,
    /// The data, if it was asked for.
    pub(super) data: Option<Box<[u8]>>,
}

/// Nodes and bytes of a node and everything below it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Usage {
    pub(super) nodes: i64,
    pub(super) bytes: i64,
}

/// A step of a walk through the tree.
#[derive(Debug)]
pub(super) enum Step<'a> {
    /// A node, before what is below it.
    Enter { at: NodeIndex, path: &'a str, level: usize },
    /// A node, after what is below it.
    Leave { at: NodeIndex },
}

impl Znode {
    pub(super) fn has_children(&self) -> bool {
        !self.children.is_empty()
    }
}

impl Znodes {
    /// Reads a snapshot; the suffix of its name says how it is compressed.
    pub(super) fn load(path: &Path, keeps_data: bool) -> Result<Self, Failure> {
        let unreadable = |error: storage::Error| Failure::runtime(error.to_string());
        let mut reader = SnapshotReader::open(&OsVfs, path).map_err(unreadable)?;
        let mut znodes = Znodes { sessions: reader.sessions().to_vec(), ..Znodes::default() };
        while let Some(node) = reader.next_node().map_err(unreadable)? {
            if !znodes.add(&node, keeps_data) {
                return Err(Failure::runtime(format!(
                    "snapshot {} is damaged: it has no parent for {}",
                    path.display(),
                    node.path
                )));
            }
        }
        if znodes.nodes.is_empty() {
            return Err(Failure::runtime(format!("snapshot {} has no nodes", path.display())));
        }
        znodes.refresh_quotas(keeps_data);
        Ok(znodes)
    }

    pub(super) fn node(&self, at: NodeIndex) -> &Znode {
        &self.nodes[at as usize]
    }

    /// All nodes; Java counts the root twice.
    pub(super) fn count(&self) -> usize {
        self.nodes.len() + 1
    }

    /// The node of a path; the root is `/` or empty.
    pub(super) fn find(&self, path: &str) -> Option<NodeIndex> {
        match path {
            "" | "/" => Some(ROOT),
            _ => {
                let mut names = path.strip_prefix('/')?.split('/');
                names.try_fold(ROOT, |parent, name| self.child(parent, name))
            }
        }
    }

    /// The path of a node; empty for the root.
    pub(super) fn path(&self, at: NodeIndex) -> String {
        let mut names = Vec::new();
        let mut at = at;
        while at != ROOT {
            let node = self.node(at);
            names.push(&*node.name);
            at = node.parent;
        }
        names.iter().rev().flat_map(|name| ["/", name]).collect()
    }

    /// The children in the order of Java's set.
    pub(super) fn children(&self, at: NodeIndex) -> Vec<NodeIndex> {
        const CAPACITY: u32 = 8;
        let mut children = self.node(at).children.clone();
        java_order::sort_as_hash_set(&mut children, CAPACITY, |child| {
            java_order::string_hash(&self.node(*child).name)
        });
        children
    }

    /// The sessions in the order of Java's map: id, timeout in ms, number of ephemerals.
    pub(super) fn sessions(&self) -> Vec<(SessionId, i32, usize)> {
        const CAPACITY: u32 = 16;
        let mut sessions = self.sessions.clone();
        java_order::sort_as_hash_set(&mut sessions, CAPACITY, |(id, _)| {
            java_order::long_hash(id.0)
        });
        let mut owners: Vec<i64> =
            self.nodes.iter().map(|node| node.stat.ephemeral_owner).collect();
        owners.sort_unstable();
        let owned = |id: SessionId| {
            owners.partition_point(|owner| *owner <= id.0)
                - owners.partition_point(|owner| *owner < id.0)
        };
        sessions.into_iter().map(|(id, timeout_ms)| (id, timeout_ms, owned(id))).collect()
    }

    /// The usage of every node, by index.
    pub(super) fn usages(&self) -> Vec<Usage> {
        let mut usages = vec![Usage::default(); self.nodes.len()];
        for at in (0..self.nodes.len()).rev() {
            let node = &self.nodes[at];
            let mut usage = Usage { nodes: 1, bytes: node.data_len as i64 };
            for child in &node.children {
                let below = usages[*child as usize];
                usage.nodes += below.nodes;
                usage.bytes += below.bytes;
            }
            usages[at] = usage;
        }
        usages
    }

    /// Visits a node, whose path is `path`, and all below it.
    pub(super) fn walk(&self, start: NodeIndex, path: &str, mut visit: impl FnMut(Step<'_>)) {
        let mut path = path.to_owned();
        visit(Step::Enter { at: start, path: &path, level: 0 });
        let mut open = vec![(start, path.len(), self.children(start).into_iter())];
        while let Some((at, path_len, children)) = open.last_mut() {
            path.truncate(*path_len);
            let Some(child) = children.next() else {
                visit(Step::Leave { at: *at });
                open.pop();
                continue;
            };
            if path != "/" {
                path.push('/');
            }
            path.push_str(&self.node(child).name);
            visit(Step::Enter { at: child, path: &path, level: open.len() });
            open.push((child, path.len(), self.children(child).into_iter()));
        }
    }

    /// False when the parent is missing.
    fn add(&mut self, node: &SnapshotNode<'_>, keeps_data: bool) -> bool {
        let (parent, name) = match node.path.rsplit_once('/') {
            _ if self.nodes.is_empty() => (ROOT, ""),
            Some((parent, name)) => match self.find(parent) {
                Some(parent) => (parent, name),
                None => return false,
            },
            None => return false,
        };
        let znode = Znode {
            parent,
            name: name.into(),
            children: Vec::new(),
            stat: node.stat,
            data_len: node.data.len(),
            data: node.data.bytes().filter(|_| keeps_data).map(Into::into),
        };
        match self.child(parent, name) {
            // Only damage makes a path come twice. The later one counts, without children.
            Some(earlier) => self.nodes[earlier as usize] = znode,
            None => self.push(znode),
        }
        true
    }

    fn push(&mut self, znode: Znode) {
        let at = NodeIndex::try_from(self.nodes.len()).expect("nodes fit in memory, so in 32 bits");
        let hash = hash_of(&znode);
        if at != ROOT {
            self.nodes[znode.parent as usize].children.push(at);
        }
        self.nodes.push(znode);
        let nodes = &self.nodes;
        self.index.insert_unique(hash, at, |at| hash_of(&nodes[*at as usize]));
    }

    fn child(&self, parent: NodeIndex, name: &str) -> Option<NodeIndex> {
        let is_it = |at: &NodeIndex| {
            let node = self.node(*at);
            node.parent == parent && *node.name == *name
        };
        self.index.find(hash(parent, name), is_it).copied()
    }

    /// Usage is counted anew when a snapshot is loaded (`DataTree.setupQuota`).
    fn refresh_quotas(&mut self, keeps_data: bool) {
        let Some(quotas) = self.find(QUOTA) else { return };
        let mut limited = Vec::new();
        self.walk(quotas, "", |step| {
            if let Step::Enter { at, path, .. } = step
                && let Some(path) = path.strip_suffix(LIMITS_NAME).and_then(|p| p.strip_suffix('/'))
                && !self.node(at).has_children()
            {
                limited.push(path.to_owned());
            }
        });
        if limited.is_empty() {
            return;
        }
        let usages = self.usages();
        for path in limited {
            let usage = self.find(&path).map_or(Usage::default(), |at| usages[at as usize]);
            let text = StatsTrack::usage(usage.nodes, usage.bytes).to_string();
            if let Some(stats) = self.find(&stats_path(&path)) {
                let stats = &mut self.nodes[stats as usize];
                stats.data_len = text.len();
                stats.data = keeps_data.then(|| text.into_bytes().into());
            }
        }
    }
}

fn hash_of(node: &Znode) -> u64 {
    hash(node.parent, &node.name)
}

fn hash(parent: NodeIndex, name: &str) -> u64 {
    FixedState::default().hash_one((parent, name))
}
