use std::sync::Arc;

use proto::{
    AclList, CreateKind, CreateTxn, Data, EphemeralType, ErrorCode, OpCode, SessionId, Stat,
    StatPersisted, Txn, TxnDigest, TxnHeader, Zxid, path,
};

use crate::data_tree::{DataTree, NodeId, client_stat};
use crate::digest;
use crate::node::Node;
use crate::prefetch::{LONG_MULTI_PARTS, PREFETCH_NODES};
use crate::quota::{self, StatsTrack};
use crate::watch::{Event, Watches};

/// What applying a transaction did (`ProcessTxnResult`).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Applied {
    /// The kind of the transaction; -1 for a refused request and for every part of a failed multi.
    pub op: i32,
    /// 0 or an error code.
    pub err: i32,
    /// The node it is about.
    pub path: Option<Arc<str>>,
    /// The node's stat afterwards: for setData, reconfig, setACL and all creates but create.
    pub stat: Option<Stat>,
    /// What the parts of a multi did.
    pub parts: Vec<Applied>,
}

impl Applied {
    fn new(op: i32, err: i32) -> Self {
        Applied { op, err, path: None, stat: None, parts: Vec::new() }
    }
}

impl DataTree {
    /// Applies one decided transaction.
    ///
    /// The watches it triggers are taken out of `watches` and added to `events`. `digest` is the
    /// digest that came with the transaction; a mismatch is counted.
    pub fn apply(
        &mut self,
        header: &TxnHeader,
        txn: &Txn,
        digest: Option<TxnDigest>,
        watches: &mut Watches,
        events: &mut Vec<Event>,
    ) -> Applied {
        // Java may end a snapshot in the middle of a transaction, and state the digest from before
        // it. Then the digest after that transaction decides.
        if self.digests.is_snapshot_mismatch_before(header.zxid)
            && digest.is_some_and(|it| it.version == TxnDigest::VERSION)
            && self.has_part_of(header.zxid, txn)
        {
            self.digests.forget_mismatch();
        }
        let mut step = Step { tree: self, header, watches, events };
        let applied = match txn {
            Txn::Multi(parts) => step.multi(parts),
            single => step.single(single),
        };
        // This comes last, so that a multi is seen whole or not at all.
        self.last_processed = self.last_processed.max(header.zxid);
        if let Some(awaited) = self.digests.awaited().filter(|it| it.zxid == header.zxid) {
            self.find_encoding(header.zxid, awaited.digest);
        }
        self.digests.applied(header.zxid);
        if let Some(digest) = digest {
            if self.digests.awaited().is_none() {
                self.find_encoding(header.zxid, digest.tree_digest);
            }
            self.digests.compare(header.zxid, digest);
        }
        applied
    }

    /// Puts the active configuration of an ensemble into `/zookeeper/config`.
    pub fn set_config(
        &mut self,
        data: Data,
        version: Zxid,
        time_ms: i64,
        watches: &mut Watches,
        events: &mut Vec<Event>,
    ) {
        self.ensure_own_nodes();
        let header = TxnHeader {
            client_id: SessionId(0),
            cxid: 0,
            zxid: version,
            time_ms,
            op: OpCode::SetData.code(),
        };
        let mut step = Step { tree: self, header: &header, watches, events };
        // `ensure_own_nodes` has created the node.
        let _ = step.set_data(&Arc::from(path::CONFIG), &data, -1);
    }

    /// Whether the tree shows an effect of a transaction that it has not applied.
    fn has_part_of(&self, zxid: Zxid, txn: &Txn) -> bool {
        let stat = |path: &str| self.find(path).map(|id| self.node(id).persisted());
        let is_in_parent =
            |path: &str| path::parent(path).and_then(stat).is_some_and(|it| it.pzxid == zxid);
        let is_deleted = |path: &str| stat(path).is_none() || is_in_parent(path);
        match txn {
            Txn::Create(create) => stat(&create.path).is_some() || is_in_parent(&create.path),
            Txn::Delete { path } | Txn::DeleteContainer { path } => is_deleted(path),
            Txn::CloseSession { paths } => paths.iter().flatten().any(|path| is_deleted(path)),
            Txn::SetData { path, .. } => stat(path).is_some_and(|it| it.mzxid == zxid),
            Txn::SetAcl { path, version, .. } => {
                stat(path).is_some_and(|it| it.aversion == *version)
            }
            Txn::Multi(parts) => parts.iter().any(|part| self.has_part_of(zxid, part)),
            _ => false,
        }
    }

    /// Changes a node's stat, and updates the digest.
    fn change_stat(&mut self, path: &str, id: NodeId, change: impl FnOnce(&mut StatPersisted)) {
        let old = self.arena[id.0].persisted();
        let mut new = old;
        change(&mut new);
        self.edit(id.0, |node| node.set_acl_and_stat(node.acl(), &new));
        let Some(digest) = self.digests.node(path) else { return };
        let node = &mut self.arena[id.0];
        let (before, data_len) = (node.digest.into(), node.data().len());
        let after = digest::with_stat(before, &old, &new);
        node.digest = after as u32;
        self.digests.subtract(digest, before, data_len);
        self.digests.add(digest, after, data_len);
    }

    /// Replaces data and stat, and updates the digest. Returns by how much the data has grown.
    fn change_data(&mut self, path: &str, id: NodeId, data: &Data, stat: &StatPersisted) -> i64 {
        let old_len = self.arena[id.0].data().len();
        let grown = self.replace_data(id.0, data, stat);
        if let Some(digest) = self.digests.node(path) {
            let node = &mut self.arena[id.0];
            self.digests.subtract(digest, node.digest.into(), old_len);
            node.digest = digest.compute(data.into(), stat) as u32;
            self.digests.add(digest, node.digest.into(), data.len());
        }
        grown
    }

    /// Gives a node another ACL. The digest does not contain it.
    fn change_acl(&mut self, id: NodeId, acl: &AclList) {
        let (old, new) = (self.arena[id.0].acl(), self.acls.acquire(acl));
        self.edit(id.0, |node| node.set_acl(new));
        self.acls.release(old);
    }

    /// Removes one node without children; returns it and its ACL.
    fn remove(&mut self, id: NodeId, path: &str) -> (Node, AclList) {
        let acl = self.acls.list(self.arena[id.0].acl()).clone();
        let node = self.detach(id.0, path);
        self.acls.release(node.acl());
        if let (Some(parent), Some(quota::LIMITS_NAME)) = (path::parent(path), path::name(path))
            && parent.starts_with("/zookeeper")
            && let Some(limited) = quota::limited_path(parent)
        {
            self.limits.remove(limited);
        }
        self.count_quota(path, -1, -(node.data().len() as i64));
        (node, acl)
    }

    /// Adds to the usage of the quota that encloses `path`. Usage is not part of the order of
    /// transactions: neither stat nor digest change.
    fn count_quota(&mut self, path: &str, count: i64, bytes: i64) {
        let Some(limited) = self.limits.enclosing(path) else { return };
        let Some(stats) = self.find(&quota::stats_path(limited)) else { return };
        let text = self.arena[stats.0].data().bytes().unwrap_or_default();
        // If a client has overwritten the stats node, usage is not tracked.
        let Ok(mut usage) = StatsTrack::parse(text) else { return };
        usage.add(count, bytes);
        self.store_usage(stats, &usage);
    }

    fn store_usage(&mut self, stats: NodeId, usage: &StatsTrack) {
        let stat = self.arena[stats.0].persisted();
        self.replace_data(stats.0, &Data::new(usage.to_string().as_bytes()), &stat);
    }

    /// Counts the usage below `limited` and puts it into the stats node, if there is one.
    pub(crate) fn recount_quota(&mut self, limited: &str) {
        let Some(stats) = self.find(&quota::stats_path(limited)) else { return };
        let (count, bytes) = self.find(limited).map_or((0, 0), |top| self.subtree_usage(top.0));
        let usage = StatsTrack::usage(count, bytes);
        self.store_usage(stats, &usage);
    }
}

/// The application of one transaction.
struct Step<'a> {
    tree: &'a mut DataTree,
    header: &'a TxnHeader,
    watches: &'a mut Watches,
    events: &'a mut Vec<Event>,
}

impl Step<'_> {
    fn multi(&mut self, parts: &[Txn]) -> Applied {
        let mut multi = Applied::new(OpCode::Multi.code(), 0);
        multi.parts.reserve_exact(parts.len());
        let failed = parts.iter().any(|part| matches!(part, Txn::Error { .. }));
        let mut after_error = false;
        for (at, part) in parts.iter().enumerate() {
            if at % PREFETCH_NODES == 0 && parts.len() >= LONG_MULTI_PARTS {
                self.tree.prefetch_txns(parts[at..].iter().take(PREFETCH_NODES));
            }
            let applied = match part {
                Txn::Error { code } => {
                    after_error = true;
                    Applied::new(OpCode::Error.code(), *code)
                }
                part if !may_be_in_multi(part) => break,
                _ if failed => Applied::new(OpCode::Error.code(), skipped_part_error(after_error)),
                part => self.single(part),
            };
            if multi.err == 0 {
                multi.err = applied.err;
            }
            multi.parts.push(applied);
        }
        multi
    }

    fn single(&mut self, txn: &Txn) -> Applied {
        let mut applied = Applied::new(txn.op().code(), 0);
        let result = match txn {
            Txn::Create(create) => {
                applied.path = Some(create.path.clone());
                self.create_or_repair(create)
            }
            Txn::Delete { path } | Txn::DeleteContainer { path } => {
                applied.path = Some(path.clone());
                self.delete(path).map(|()| None)
            }
            Txn::SetData { path, data, version } | Txn::Reconfig { path, data, version } => {
                applied.path = Some(path.clone());
                self.set_data(path, data, *version).map(Some)
            }
            Txn::SetAcl { path, acl, version } => {
                applied.path = Some(path.clone());
                self.set_acl(path, acl, *version).map(Some)
            }
            Txn::Check { path, .. } => {
                applied.path = Some(path.clone());
                Ok(None)
            }
            Txn::CloseSession { paths } => {
                self.close_session(paths.as_deref());
                Ok(None)
            }
            Txn::Error { code } => {
                applied.err = *code;
                return applied;
            }
            // Sessions are kept elsewhere; a multi has no multi in it.
            Txn::CreateSession { .. } | Txn::Multi(_) => Ok(None),
        };
        match result {
            Ok(stat) => applied.stat = stat,
            Err(code) => applied.err = code.code(),
        }
        applied
    }

    fn create_or_repair(&mut self, create: &CreateTxn) -> Result<Option<Stat>, ErrorCode> {
        let is_create = matches!(create.kind, CreateKind::Create { .. });
        let result = self.create(create);
        if is_create && result == Err(ErrorCode::NodeExists) {
            // A fuzzy snapshot of Java had the node already, but maybe an older parent.
            self.raise_parent_cversion(create);
        }
        result.map(|stat| (!is_create).then_some(stat))
    }

    fn create(&mut self, create: &CreateTxn) -> Result<Stat, ErrorCode> {
        let owner = self.owner(create.kind)?;
        let path = &*create.path;
        let (parent_path, name) = split(path)?;
        let zxid = self.header.zxid;
        let tree = &mut *self.tree;
        let parent = tree.find(parent_path).ok_or(ErrorCode::NoNode)?;
        let existing = if path == "/" { Some(NodeId::ROOT) } else { tree.child(parent, name) };
        if let Some(existing) = existing {
            tree.change_acl(existing, &create.acl);
            return Err(ErrorCode::NodeExists);
        }
        if name.is_empty() {
            return Err(ErrorCode::BadArguments);
        }

        let old_cversion = tree.arena[parent.0].cversion();
        let cversion = match create.parent_cversion {
            -1 => old_cversion.wrapping_add(1),
            given => given,
        };
        // Replay over a fuzzy snapshot must not roll the parent's cversion back.
        if is_later(cversion, old_cversion) {
            tree.change_stat(parent_path, parent, |stat| {
                stat.cversion = cversion;
                stat.pzxid = zxid;
            });
        }
        let stat = StatPersisted {
            czxid: zxid,
            mzxid: zxid,
            pzxid: zxid,
            ctime_ms: self.header.time_ms,
            mtime_ms: self.header.time_ms,
            ephemeral_owner: owner,
            ..StatPersisted::default()
        };
        let acl = tree.acls.acquire(&create.acl);
        let node = tree.new_node(path, (&create.data).into(), acl, &stat);
        let id = tree.attach(parent.0, node, path);
        let stat = client_stat(&tree.arena[id], &tree.owners);

        if parent_path.starts_with(path::QUOTA)
            && let Some(limited) = quota::limited_path(parent_path)
        {
            match name {
                quota::LIMITS_NAME => tree.limits.add(limited),
                quota::STATS_NAME => tree.recount_quota(limited),
                _ => {}
            }
        }
        tree.count_quota(path, 1, create.data.len() as i64);

        let parent_acl = tree.acls.list(tree.arena[parent.0].acl());
        self.watches.created(&create.path, zxid, &create.acl, parent_acl, self.events);
        Ok(stat)
    }

    /// The stored owner of a new node.
    fn owner(&self, kind: CreateKind) -> Result<i64, ErrorCode> {
        Ok(match kind {
            CreateKind::Create { ephemeral } | CreateKind::Create2 { ephemeral } => {
                if ephemeral {
                    self.header.client_id.0
                } else {
                    0
                }
            }
            CreateKind::Container => EphemeralType::CONTAINER_OWNER,
            CreateKind::Ttl { ttl_ms } => {
                EphemeralType::ttl_owner(ttl_ms).ok_or(ErrorCode::BadArguments)?
            }
        })
    }

    fn raise_parent_cversion(&mut self, create: &CreateTxn) {
        let parent_path = path::parent(&create.path).unwrap_or_default();
        let Some(parent) = self.tree.find(parent_path) else { return };
        let old = self.tree.arena[parent.0].cversion();
        let new = match create.parent_cversion {
            -1 => old.wrapping_add(1),
            given => given,
        };
        if is_later(new, old) {
            let zxid = self.header.zxid;
            self.tree.change_stat(parent_path, parent, |stat| {
                stat.cversion = new;
                stat.pzxid = zxid;
            });
        }
    }

    fn delete(&mut self, path: &Arc<str>) -> Result<(), ErrorCode> {
        let (parent_path, name) = split(path)?;
        if name.is_empty() || path::is_special(path) {
            return Err(ErrorCode::BadArguments);
        }
        let zxid = self.header.zxid;
        let parent = self.tree.find(parent_path).ok_or(ErrorCode::NoNode)?;
        // Also when the node is gone: a fuzzy snapshot may have been without it already.
        if zxid > self.tree.arena[parent.0].pzxid() {
            self.tree.change_stat(parent_path, parent, |stat| stat.pzxid = zxid);
        }
        let id = self.tree.child(parent, name).ok_or(ErrorCode::NoNode)?;
        self.remove_descendants(id);
        let (_, acl) = self.tree.remove(id, path);
        let parent_acl = self.tree.acls.list(self.tree.arena[parent.0].acl());
        self.watches.deleted(path, zxid, &acl, parent_acl, self.events);
        Ok(())
    }

    /// A deleted node has children only in replay over a fuzzy snapshot. They were created later
    /// and come back when their transactions are replayed.
    fn remove_descendants(&mut self, top: NodeId) {
        if self.tree.arena[top.0].child_count() == 0 {
            return;
        }
        let below: Vec<u32> = self.tree.subtree(top.0).skip(1).collect();
        for id in below.into_iter().rev() {
            let path = self.tree.path(NodeId(id));
            self.tree.remove(NodeId(id), &path);
        }
    }

    fn set_data(&mut self, path: &Arc<str>, data: &Data, version: i32) -> Result<Stat, ErrorCode> {
        let zxid = self.header.zxid;
        let time_ms = self.header.time_ms;
        let tree = &mut *self.tree;
        let id = tree.find(path).ok_or(ErrorCode::NoNode)?;
        let stat = StatPersisted {
            mtime_ms: time_ms,
            mzxid: zxid,
            version,
            ..tree.arena[id.0].persisted()
        };
        let grown = tree.change_data(path, id, data, &stat);
        let stat = client_stat(&tree.arena[id.0], &tree.owners);
        tree.count_quota(path, 0, grown);
        tree.data_size += grown;
        let acl = tree.acls.list(tree.arena[id.0].acl());
        self.watches.data_changed(path, zxid, acl, self.events);
        Ok(stat)
    }

    fn set_acl(&mut self, path: &str, acl: &AclList, version: i32) -> Result<Stat, ErrorCode> {
        let tree = &mut *self.tree;
        let id = tree.find(path).ok_or(ErrorCode::NoNode)?;
        tree.change_stat(path, id, |stat| stat.aversion = version);
        tree.change_acl(id, acl);
        Ok(client_stat(&tree.arena[id.0], &tree.owners))
    }

    fn close_session(&mut self, paths: Option<&[Arc<str>]>) {
        let session = self.header.client_id;
        self.delete_all(paths.unwrap_or_default());
        // Old logs have no path list, nor has a session whose paths exceed a record.
        let mut rest: Vec<(Zxid, Arc<str>)> = Vec::new();
        let tree = &*self.tree;
        tree.each_ephemeral(session, |path, id| rest.push((tree.arena[id.0].czxid, path.into())));
        // The order of creation is the same on every server, and mostly that of the nodes in memory.
        rest.sort_unstable();
        self.delete_all(&Vec::from_iter(rest.into_iter().map(|(_, path)| path)));
        self.tree.owners.close(session);
    }

    fn delete_all(&mut self, paths: &[Arc<str>]) {
        for paths in paths.chunks(PREFETCH_NODES) {
            self.tree.prefetch(paths.iter().map(|path| path.as_bytes()));
            for path in paths {
                // A node that is already deleted is not an error.
                let _ = self.delete(path);
            }
        }
    }
}

fn may_be_in_multi(txn: &Txn) -> bool {
    match txn {
        Txn::Create(_)
        | Txn::Delete { .. }
        | Txn::DeleteContainer { .. }
        | Txn::SetData { .. }
        | Txn::Check { .. }
        | Txn::Error { .. } => true,
        Txn::Reconfig { .. }
        | Txn::SetAcl { .. }
        | Txn::CreateSession { .. }
        | Txn::CloseSession { .. }
        | Txn::Multi(_) => false,
    }
}

/// The result of a part that was not at fault in a failed multi.
fn skipped_part_error(after_error: bool) -> i32 {
    let code = if after_error { ErrorCode::RuntimeInconsistency } else { ErrorCode::Ok };
    code.code()
}

/// Parent and name. The parent of `/a` is the empty path.
fn split(path: &str) -> Result<(&str, &str), ErrorCode> {
    let parent = path::parent(path).ok_or(ErrorCode::BadArguments)?;
    Ok((parent, &path[parent.len() + 1..]))
}

/// Compares counts of created children, which wrap from `i32::MAX` to `i32::MIN`.
fn is_later(cversion: i32, than: i32) -> bool {
    cversion.wrapping_sub(than) > 0
}
