//! Writes a subtree of an old state to a running ensemble, as an ordinary client.
//!
//! [`plan`] compares it with what is there, and [`apply`] writes the difference. After an
//! interruption the two simply run again.

mod acl;
mod apply;
mod deleted;
mod marks;
mod plan;
mod refill;
mod report;
mod run;

use client::ErrorCode;
use history::Account;
use ops::Failure;
use proto::{AclList, Data, EphemeralType, Zxid, path};
use serde_json::Value;
use tree::{DataTree, NodeId};

use crate::error::{Error, Result, refuse};
use crate::replay::State;
pub use apply::Applied;
pub(crate) use deleted::{Deleted, collect as collect_deleted};
use ops::subtree::path::{is_within, join};
pub use plan::Plan;
pub use report::Report;
pub(crate) use run::restore_once;

const SEQUENCE_STEPS_MAX: u32 = 10_000_000;
/// In lists that may be half empty, with its action and its line of the report.
const NODE_BYTES: usize = 2 * size_of::<Node>() + 64;

/// How a subtree is written, as the options of the same names say.
pub struct WriteOptions {
    pub dry_run: bool,
    pub overwrite: bool,
    pub prune: bool,
    pub max_sequence_steps: Option<u32>,
    pub partial: bool,
    /// Opens the nodes that are not finished yet. Only a run with the same secret can finish them
    /// without their owner's rights. The session keeps that login.
    pub secret: String,
}

impl WriteOptions {
    fn sequence_steps_max(&self) -> u32 {
        self.max_sequence_steps.unwrap_or(SEQUENCE_STEPS_MAX)
    }
}

/// A subtree that was read from a history, and where in that history it is from.
pub struct Recovered {
    pub subtree: Subtree,
    pub origin: Origin,
}

/// The nodes to restore, parents first: the ancestors below the root, then the subtree.
pub struct Subtree {
    nodes: Vec<Node>,
    /// The index of the subtree's top.
    top: usize,
    /// Left out.
    ephemerals: usize,
    /// The paths that roles protected at that time, in and above the subtree.
    granted: Vec<String>,
    /// It is from the history of the ensemble that it is written to, so that another czxid at a path
    /// proves a deletion.
    is_own: bool,
}

struct Node {
    path: String,
    data: Data,
    acl: AclList,
    kind: EphemeralType,
    czxid: Zxid,
    /// The number of its next sequential child; 0 for an ancestor.
    counter: u32,
    children: Vec<usize>,
    /// It is created if it is missing, and otherwise left as it is.
    is_only_parent: bool,
}

/// What is being restored, for the user and for programs.
pub struct Origin {
    pub text: String,
    pub json: Value,
    pub zxid: Zxid,
    /// Why nodes may be missing from the subtree.
    pub shortfall: Option<String>,
}

/// What binds a restore that the server runs for a caller.
pub(crate) struct Restrictions<'a> {
    /// They may exist, but must not be restored: that would show their old data.
    pub hidden_ancestors: Vec<&'a str>,
    pub memory: &'a Account,
    /// The most that a node's data or ACL can take.
    pub reply_bytes: usize,
    /// Whether the caller has agreed to open protected nodes.
    pub may_open: bool,
    /// The `plan` of a dry run.
    pub shown_plan: Option<&'a str>,
}

/// The refusal for a caller who may not read what would be restored.
pub(crate) fn forbidden(what: &str) -> Error {
    let text = format!(
        "an ACL of that time, a later one, or a missing role does not let you read {what}; sign in \
         as a user who may, or as the super user"
    );
    Failure { code: Some(ErrorCode::NoAuth), ..Failure::new(text) }.into()
}

/// Refuses the paths that a client cannot restore.
pub fn check_path(path: &str) -> Result<()> {
    if rbac::is_node(path.as_bytes()) {
        refuse!("users and roles come back only with the whole tree; use restore --data-dir");
    }
    if is_within(path, "/zookeeper") {
        refuse!("{path} belongs to the servers and cannot be restored; set quotas with `setquota`");
    }
    Ok(())
}

impl Subtree {
    /// `None` if there is no such node, or only an ephemeral one.
    pub(crate) fn of(state: &State, root: &str) -> Option<Self> {
        let tree = &state.tree;
        let id = tree.find(root).filter(|id| !is_ephemeral(tree, *id))?;
        let mut subtree = Subtree {
            nodes: Vec::new(),
            top: 0,
            ephemerals: 0,
            granted: granted_paths(state, root),
            is_own: false,
        };
        let mut parent = None;
        for (end, _) in root.match_indices('/').skip(1) {
            let ancestor = subtree.push(tree, tree.find(&root[..end])?, &root[..end], parent);
            subtree.nodes[ancestor].counter = 0;
            subtree.nodes[ancestor].is_only_parent = true;
            parent = Some(ancestor);
        }
        subtree.top = subtree.nodes.len();
        let mut stack = vec![(id, root.to_owned(), parent)];
        while let Some((id, path, parent)) = stack.pop() {
            let index = subtree.push(tree, id, &path, parent);
            let mut names: Vec<_> = tree.node(id).children().collect();
            names.sort_unstable();
            for name in names.into_iter().rev() {
                let child = tree.child(id, name)?;
                let path = join(&path, name);
                if is_ephemeral(tree, child) {
                    subtree.ephemerals += 1;
                } else if path != "/zookeeper" {
                    stack.push((child, path, Some(index)));
                }
            }
        }
        Some(subtree)
    }

    /// Marks it as taken from the history of the ensemble that it is written to.
    pub(crate) fn of_own_history(self) -> Self {
        Subtree { is_own: true, ..self }
    }

    /// What [`Subtree::of`] and a plan for it add to the tree, which keeps no whole paths.
    pub(crate) fn memory_bytes(tree: &DataTree, root: &str) -> usize {
        let mut bytes = root.match_indices('/').map(|(end, _)| NODE_BYTES + end).sum();
        let mut stack = Vec::from_iter(tree.find(root).map(|id| (id, root.len())));
        while let Some((id, path_len)) = stack.pop() {
            bytes += NODE_BYTES + path_len;
            let with_len = |child| (child, path_len + 1 + tree.node(child).name().len());
            stack.extend(tree.child_ids(id).map(with_len));
        }
        bytes
    }

    /// The path and ACL of each node, the ancestors included.
    pub(crate) fn acls(&self) -> impl Iterator<Item = (&str, &AclList)> {
        self.nodes.iter().map(|node| (&*node.path, &node.acl))
    }

    fn push(&mut self, tree: &DataTree, id: NodeId, path: &str, parent: Option<usize>) -> usize {
        let index = self.nodes.len();
        self.nodes.push(Node::of(tree, id, path));
        if let Some(parent) = parent {
            self.nodes[parent].children.push(index);
        }
        index
    }
}

impl Node {
    fn of(tree: &DataTree, id: NodeId, path: &str) -> Self {
        let node = tree.node(id);
        Node {
            path: path.to_owned(),
            data: node.data().to_data(),
            acl: node.acl().clone(),
            kind: node.ephemeral_type(),
            czxid: node.persisted().czxid,
            counter: node.persisted().cversion.cast_unsigned(),
            children: Vec::new(),
            is_only_parent: false,
        }
    }

    #[cfg(test)]
    fn read_only(path: &str, data: Data) -> Self {
        Node {
            path: path.to_owned(),
            data,
            acl: AclList::read_only(),
            kind: EphemeralType::Void,
            czxid: Zxid(1),
            counter: 0,
            children: Vec::new(),
            is_only_parent: false,
        }
    }

    /// Whether it has a counter to restore, and some callers could not see that it is behind.
    fn has_hidden_counter(&self) -> bool {
        self.counter as usize > self.children.len() && !self.acl.is_open()
    }

    fn name(&self) -> &str {
        path::name(&self.path).unwrap_or_default()
    }
}

/// The highest paths in or above the subtree at `root` on which a grant is enforced.
fn granted_paths(state: &State, root: &str) -> Vec<String> {
    let Some(document) = state.users_and_roles() else { return Vec::new() };
    let table = rbac::Table::new(document, 0);
    if table.coverage(root) == rbac::Coverage::None {
        return Vec::new();
    }
    let mut paths = table.document().granted_paths();
    paths.retain(|path| is_within(path, root) || is_within(root, path));
    paths.retain(|path| table.protected_top(path) == Some(*path));
    paths.into_iter().map(str::to_owned).collect()
}

fn is_ephemeral(tree: &DataTree, id: NodeId) -> bool {
    tree.node(id).ephemeral_type() == EphemeralType::Session
}
