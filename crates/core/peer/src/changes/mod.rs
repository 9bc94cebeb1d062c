//! What committed transactions change, node by node, and who may see it.
//!
//! A transaction does not say everything: an update lacks the node's ACL, and the end of a session
//! may lack its ephemerals. [`resolve`] takes both from the state before the transaction.

mod audience;
mod recording;
mod replay;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};

use proto::path::{parent_node, path_prefixes};
use proto::{
    AclList, CreateKind, Data, Id, OpCode, SessionId, StatPersisted, Txn, TxnHeader, TxnRecord,
    Writer, perms,
};
use tree::{DataTree, NodeId, NodeRef};

pub use self::audience::Audience;
pub(crate) use self::recording::Recorder;
pub use self::recording::{AppliedTxns, CommitState};
pub use self::replay::MissedEvents;
use crate::auth::Rules;

/// One change of one node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Change {
    /// The transaction.
    pub header: TxnHeader,
    /// Who asked for it, if that was recorded. Only administrators may see it.
    pub writer: Option<Writer>,
    /// How many changes of the transaction come before this one.
    pub index: u32,
    /// Whether it is the transaction's last change.
    pub is_last: bool,
    /// What happened.
    pub kind: ChangeKind,
    /// The node.
    pub path: Arc<str>,
    /// The ACLs of the node and its ancestors that not everyone could read, the root first. The
    /// ACLs are those after the change; of a deleted node, its last.
    pub restrictions: Vec<Restriction>,
    /// Its line in a feed without the data, and where the fields of the writer begin in it. The first
    /// consumer makes it for all.
    pub encoded: OnceLock<(Box<[u8]>, usize)>,
}

/// What happened to a node.
#[derive(Debug, Clone, PartialEq, Eq)]
#[allow(missing_docs, reason = "fields are named as in the transactions")]
pub enum ChangeKind {
    Create { kind: CreateKind, data: Data },
    SetData { data: Data, version: i32 },
    Reconfig { data: Data, version: i32 },
    SetAcl { version: i32 },
    Delete(DeleteCause),
}

/// Why a node was deleted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DeleteCause {
    /// A client asked for it.
    Request,
    /// It was an ephemeral, and its session ended.
    SessionEnded,
    /// It was an empty container, or its TTL had passed.
    Cleanup,
}

/// The ACL of a node that not everyone may read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Restriction {
    /// The node's path is this many bytes of the changed path.
    pub path_len: usize,
    /// Its ACL.
    pub acl: AclList,
}

/// The state before a transaction.
pub trait Nodes {
    /// See [`Change::restrictions`].
    fn restrictions(&self, path: &str) -> Vec<Restriction>;

    /// The ephemerals of a session, sorted.
    fn owned_by(&self, session: SessionId) -> Vec<Arc<str>>;
}

impl Change {
    /// The last write of a node in a snapshot, which knows neither its session nor its writer.
    pub fn last_write(path: &str, stat: &StatPersisted, data: Data) -> Self {
        let zxid = stat.mzxid;
        let time_ms = stat.mtime_ms;
        let op = OpCode::SetData.code();
        Change {
            header: TxnHeader { client_id: SessionId(0), cxid: 0, zxid, time_ms, op },
            writer: None,
            index: 0,
            is_last: true,
            kind: ChangeKind::SetData { data, version: stat.version },
            path: path.into(),
            restrictions: Vec::new(),
            encoded: OnceLock::new(),
        }
    }

    /// The data that the change wrote.
    pub fn data(&self) -> Option<&Data> {
        match &self.kind {
            ChangeKind::Create { data, .. }
            | ChangeKind::SetData { data, .. }
            | ChangeKind::Reconfig { data, .. } => Some(data),
            ChangeKind::SetAcl { .. } | ChangeKind::Delete(_) => None,
        }
    }

    /// About the memory of [`Change::encoded`]; `None` if its texts are too long to keep them twice.
    pub fn encoded_bytes(&self) -> Option<usize> {
        // The name of the user is also part of an identity.
        let writer_bytes = self.writer.as_ref().map_or(0, |writer| 48 + 2 * writer.encoded_len());
        let text_bytes = self.path.len() + writer_bytes;
        (text_bytes <= 1024).then_some(160 + text_bytes)
    }

    /// The ACL of `node`, which is the changed node or an ancestor, unless everyone could read it.
    pub fn acl_of(&self, node: &str) -> Option<&AclList> {
        self.restrictions
            .iter()
            .find(|restriction| restriction.path_len == node.len())
            .map(|restriction| &restriction.acl)
    }

    /// Whether a caller who knows the path `top` could list its way down to the node and read it,
    /// at the time of the change.
    pub fn was_readable(&self, top: &str, rules: &Rules, ids: &[Id]) -> bool {
        if rules.access.is_active()
            || rules.access.has_opened_since(self.header.zxid)
            || rbac::is_node(self.path.as_bytes())
        {
            let mut on_the_way = path_prefixes(&self.path).filter(|node| node.len() >= top.len());
            return on_the_way.all(|node| self.may_read(node, rules, ids));
        }
        let mut on_the_way =
            self.restrictions.iter().filter(|restriction| restriction.path_len >= top.len());
        on_the_way.all(|restriction| rules.acl_allows(&restriction.acl, perms::READ, ids))
    }

    /// Whether the caller could read `node`, which is the changed node or an ancestor.
    pub fn may_read(&self, node: &str, rules: &Rules, ids: &[Id]) -> bool {
        let open = AclList::open();
        let acl = self.acl_of(node).unwrap_or(&open);
        rules.allows(node, acl, perms::READ, ids)
            && !rules.hides_past(node, acl, self.header.zxid, ids)
    }

    /// As [`Change::was_readable`], for the current ACLs of those nodes that still exist.
    pub fn is_still_readable(&self, top: &str, tree: &DataTree, rules: &Rules, ids: &[Id]) -> bool {
        lineage(tree, &self.path).all(|(path_len, node)| {
            path_len < top.len()
                || rules.allows(&self.path[..path_len], node.acl(), perms::READ, ids)
                || node.persisted().czxid > self.header.zxid
        })
    }
}

impl Nodes for DataTree {
    fn restrictions(&self, path: &str) -> Vec<Restriction> {
        // Going up takes one lookup, and going down one for each level.
        let mut upwards =
            self.find(path).map(|id| std::iter::successors(Some(self.node(id)), NodeRef::parent));
        if upwards.as_mut().is_some_and(|nodes| nodes.all(|node| node.acl().is_open())) {
            return Vec::new();
        }
        let restricted = lineage(self, path).filter(|(_, node)| !is_public(node.acl()));
        restricted
            .map(|(path_len, node)| Restriction { path_len, acl: node.acl().clone() })
            .collect()
    }

    fn owned_by(&self, session: SessionId) -> Vec<Arc<str>> {
        self.ephemerals(session).map(Arc::from).collect()
    }
}

/// Appends the changes of a transaction, those of a multi in the order of its parts. A refused request
/// and a failed multi have none.
pub fn resolve(record: &TxnRecord, before: &impl Nodes, changes: &mut Vec<Change>) {
    let first = changes.len();
    let mut resolver = Resolver { record, before, created: BTreeMap::new(), first, changes };
    match &record.txn {
        Txn::Multi(parts) if parts.iter().any(|part| matches!(part, Txn::Error { .. })) => {}
        Txn::Multi(parts) => {
            for part in parts {
                resolver.add(part);
                if let Txn::Create(create) = part {
                    resolver.created.insert(&create.path, resolver.changes.len() - 1);
                }
            }
        }
        single => resolver.add(single),
    }
    if let Some(last) = changes[first..].last_mut() {
        last.is_last = true;
    }
}

/// Whether everyone may read a node with this ACL. Where roles decide, other entries would matter.
pub fn is_public(acl: &AclList) -> bool {
    acl.is_open()
        || acl.entries().is_empty()
        || matches!(acl.entries(), [only] if only.perms & perms::READ != 0 && only.id.is_anyone())
}

/// The nodes from the root to `path`, as far as they exist, each with the length of its path.
fn lineage<'a>(tree: &'a DataTree, path: &'a str) -> impl Iterator<Item = (usize, NodeRef<'a>)> {
    let names = path.split('/').filter(|name| !name.is_empty());
    let below = names.scan((0, NodeId::ROOT), |(len, id), name| {
        *id = tree.child(*id, name)?;
        *len += 1 + name.len();
        Some((*len, *id))
    });
    [(1, NodeId::ROOT)].into_iter().chain(below).map(|(len, id)| (len, tree.node(id)))
}

struct Resolver<'a, N> {
    record: &'a TxnRecord,
    before: &'a N,
    /// The nodes that earlier parts of a multi created, with the place of that change.
    created: BTreeMap<&'a str, usize>,
    /// Where the changes of this transaction begin.
    first: usize,
    changes: &'a mut Vec<Change>,
}

impl<N: Nodes> Resolver<'_, N> {
    fn add(&mut self, txn: &Txn) {
        match txn {
            Txn::Create(create) => {
                let kind = ChangeKind::Create { kind: create.kind, data: create.data.clone() };
                self.push_with_acl(kind, &create.path, &create.acl);
            }
            Txn::SetAcl { path, acl, version } => {
                self.push_with_acl(ChangeKind::SetAcl { version: *version }, path, acl);
            }
            Txn::SetData { path, data, version } => {
                self.push(ChangeKind::SetData { data: data.clone(), version: *version }, path);
            }
            Txn::Reconfig { path, data, version } => {
                self.push(ChangeKind::Reconfig { data: data.clone(), version: *version }, path);
            }
            Txn::Delete { path } => self.push(ChangeKind::Delete(DeleteCause::Request), path),
            Txn::DeleteContainer { path } => {
                self.push(ChangeKind::Delete(DeleteCause::Cleanup), path);
            }
            Txn::CloseSession { paths } => self.close_session(paths.as_deref().unwrap_or_default()),
            Txn::CreateSession { .. } | Txn::Check { .. } | Txn::Error { .. } | Txn::Multi(_) => {}
        }
    }

    /// The listed ephemerals, then by their paths those that the transaction does not list.
    fn close_session(&mut self, listed: &[Arc<str>]) {
        let known: BTreeSet<&Arc<str>> = listed.iter().collect();
        let owned = self.before.owned_by(self.record.header.client_id);
        for path in listed.iter().chain(owned.iter().filter(|path| !known.contains(path))) {
            self.push(ChangeKind::Delete(DeleteCause::SessionEnded), path);
        }
    }

    fn restrictions(&self, path: &str) -> Vec<Restriction> {
        match self.created.get(path) {
            Some(at) => self.changes[*at].restrictions.clone(),
            None => self.before.restrictions(path),
        }
    }

    fn push(&mut self, kind: ChangeKind, path: &Arc<str>) {
        let restrictions = self.restrictions(path);
        self.push_restricted(kind, path, restrictions);
    }

    fn push_with_acl(&mut self, kind: ChangeKind, path: &Arc<str>, acl: &AclList) {
        let mut restrictions = if &**path == "/" {
            Vec::new()
        } else {
            self.restrictions(parent_node(path).unwrap_or("/"))
        };
        if !is_public(acl) {
            restrictions.push(Restriction { path_len: path.len(), acl: acl.clone() });
        }
        self.push_restricted(kind, path, restrictions);
    }

    fn push_restricted(
        &mut self,
        kind: ChangeKind,
        path: &Arc<str>,
        restrictions: Vec<Restriction>,
    ) {
        let header = self.record.header;
        let index = (self.changes.len() - self.first) as u32;
        let path = path.clone();
        self.changes.push(Change {
            header,
            writer: self.record.writer.clone(),
            index,
            is_last: false,
            kind,
            path,
            restrictions,
            encoded: OnceLock::new(),
        });
    }
}
