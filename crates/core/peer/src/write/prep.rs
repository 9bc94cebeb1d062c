//! From a request to a transaction, or to the error that Java gives (`PrepRequestProcessor`).
//!
//! Each function checks in Java's order: clients see which error comes first.

use std::borrow::Cow;
use std::sync::Arc;

use membership::change;
use proto::clickhouse::Dialect;
use proto::path::{is_special, is_valid, name, parent};
use proto::{
    AclList, CreateKind, CreateMode, CreateRequest, CreateTxn, Data, EphemeralType, ErrorCode, Id,
    MultiRequest, OpCode, Reconfig, Request, SessionId, StatPersisted, SubRequest, Txn, Zxid,
    guard, path, perms,
};
use tree::{DataTree, content_bytes};
use zab::member::Member;

use crate::auth::{self, Rules};
use crate::clickhouse::{self, RemovalBudget};
use crate::sessions::table::{Owner, Sessions};
use crate::write::access_node::is_marked_create;
use crate::write::memory_budget::{MemoryBudget, MemoryGrowth, PeerMemory, Write};
use crate::write::outstanding::{NodeState, Outstanding};
use crate::write::quota::{self, Growth};
use crate::{LocalSessions, Notice, Settings};

/// Above the memory limit an ephemeral may still grow to this size.
const SMALL_DATA_BYTES: usize = 1024;
const PREFETCHED_PARTS: usize = 64;

/// What the checks need, for one request.
pub(crate) struct Prep<'a> {
    pub(crate) tree: &'a DataTree,
    pub(crate) outstanding: &'a mut Outstanding,
    pub(crate) sessions: &'a Sessions,
    pub(crate) rules: &'a Rules,
    pub(crate) settings: &'a Settings,
    pub(crate) session: SessionId,
    /// Where the request came from.
    pub(crate) owner: Owner,
    pub(crate) ids: &'a [Id],
    /// See [`Rules::fix_up`]; the parts of a multi share it.
    pub(crate) acl_budget_bytes: usize,
    pub(crate) removal_budget: RemovalBudget,
    pub(crate) zxid: Zxid,
    pub(crate) wall_ms: i64,
    pub(crate) notices: &'a mut Vec<Notice>,
    pub(crate) memory: &'a mut MemoryBudget,
    pub(crate) own_memory: PeerMemory,
    /// What the request adds to the tree so far.
    pub(crate) growth: MemoryGrowth,
    /// None in a standalone server.
    pub(crate) member: Option<&'a Member>,
}

/// What the memory of a node depends on.
struct CountedNode<'a> {
    path: &'a str,
    parent_path: &'a str,
    /// How many other children its parent has.
    siblings: i64,
    data_len: usize,
    acl: &'a AclList,
    kind: EphemeralType,
}

impl Prep<'_> {
    /// The transaction of a write, with its effect noted in [`Outstanding`].
    pub(crate) fn request(&mut self, request: &Request<'_>) -> Result<Txn, ErrorCode> {
        let txn = match request {
            Request::Create(create) => self.create(create),
            Request::Delete { path, version } => self.delete(path, *version),
            Request::SetData { path, data, version } => self.set_data(path, *data, *version),
            Request::SetAcl { path, acl, version } => self.set_acl(path, acl.as_ref(), *version),
            Request::Multi(multi) => return self.multi(multi),
            Request::ClickHouse(operation) => self.clickhouse_alone(operation),
            Request::Reconfig(wish) => self.reconfig(wish),
            Request::CloseSession => Ok(self.close_session()),
            _ => Err(ErrorCode::Unimplemented),
        }?;
        self.check_memory(std::slice::from_ref(&txn))?;
        Ok(txn)
    }

    /// Checks the memory limit. This check comes last, so that a client that only makes sure that a
    /// node exists gets its usual error.
    fn check_memory(&mut self, txns: &[Txn]) -> Result<(), ErrorCode> {
        let write = Write { session: self.session, txns, growth: self.growth };
        let exists = |path: &str| self.outstanding.exists(self.tree, path);
        self.memory.check(self.tree, self.own_memory, &write, exists, self.notices)
    }

    /// Counts the memory of a node that is created (`sign` 1) or deleted (-1).
    fn count_node(&mut self, sign: i64, node: CountedNode<'_>) {
        let CountedNode { path, parent_path, siblings, data_len, acl, kind } = node;
        let name_len = path.len() - parent_path.len() - 1;
        let has_owner = kind != EphemeralType::Void;
        let bytes = self.tree.create_bytes(name_len, data_len, acl, has_owner)
            + self.tree.child_list_bytes(parent_path, siblings as usize, name_len);
        let temporary = match kind {
            EphemeralType::Session => bytes,
            EphemeralType::Container => {
                // Its data counts as persistent, also where it fits into the rounding.
                let added = content_bytes(name_len, data_len) - content_bytes(name_len, 0);
                bytes - added.max(data_len.min(1))
            }
            EphemeralType::Void | EphemeralType::Ttl(_) => 0,
        };
        self.growth.add(path, true, sign * temporary as i64);
        self.growth.add(path, false, sign * (bytes - temporary) as i64);
    }

    pub(crate) fn create(&mut self, create: &CreateRequest<'_>) -> Result<Txn, ErrorCode> {
        let mode = self.create_mode(create)?;
        self.check_session(mode.is_ephemeral())?;
        let path = some(&create.path)?;
        let parent_path = cut_parent(path)?;
        self.check_not_virtual(path)?;
        let acl = if is_marked_create(path, create.acl.as_ref()) {
            rbac::node_acl()
        } else {
            self.rules.fix_up(create.acl.as_ref(), self.ids, &mut self.acl_budget_bytes)?
        };
        let parent = self.state(parent_path)?;
        let is_access_node = rbac::is_node(path.as_bytes());
        let path = full_name(path, mode, parent.stat.cversion);
        self.rules.check_child(&path, &parent.acl, perms::CREATE, self.ids)?;
        if !is_valid(&path) {
            return Err(ErrorCode::BadArguments);
        }
        if self.outstanding.exists(self.tree, &path) {
            return Err(ErrorCode::NodeExists);
        }
        if self.is_session_ephemeral(&parent)? {
            return Err(ErrorCode::NoChildrenForEphemerals);
        }
        if is_access_node {
            self.check_access_create(create, mode)?;
        }
        let data = Data::from(create.data);
        self.check_quota(&path, Growth { bytes: data.len() as i64, count: 1 })?;
        let kind = create_kind(create, mode);
        let lifetime = match kind {
            CreateKind::Container => EphemeralType::Container,
            CreateKind::Ttl { ttl_ms } => EphemeralType::Ttl(ttl_ms),
            _ if mode.is_ephemeral() => EphemeralType::Session,
            _ => EphemeralType::Void,
        };
        let counted = CountedNode {
            path: &path,
            parent_path,
            siblings: parent.child_count,
            data_len: data.len(),
            acl: &acl,
            kind: lifetime,
        };
        self.count_node(1, counted);
        let txn = CreateTxn {
            kind,
            path: path.into(),
            data,
            acl,
            parent_cversion: parent.stat.cversion.wrapping_add(1),
        };
        self.note_create(&txn, parent_path, parent);
        Ok(Txn::Create(txn))
    }

    fn create_mode(&self, create: &CreateRequest<'_>) -> Result<CreateMode, ErrorCode> {
        let mode = CreateMode::from_flags(create.flags).ok_or(ErrorCode::BadArguments)?;
        if mode.is_ttl() && !self.settings.ephemeral.extended_types {
            return Err(ErrorCode::Unimplemented);
        }
        let ttl_fits = if mode.is_ttl() {
            EphemeralType::ttl_owner(create.ttl_ms).is_some()
        } else {
            // Java logs a createTTL without TTL flags and then fails to apply it.
            create.ttl_ms < 0 && create.op != OpCode::CreateTtl
        };
        if ttl_fits { Ok(mode) } else { Err(ErrorCode::BadArguments) }
    }

    fn note_create(&mut self, txn: &CreateTxn, parent_path: &str, parent: NodeState) {
        self.outstanding.change(self.tree, self.zxid, parent_path.into(), parent, |parent| {
            parent.child_count += 1;
            parent.stat.cversion = txn.parent_cversion;
            parent.stat.pzxid = self.zxid;
        });
        let ephemeral_owner = match txn.kind {
            CreateKind::Create { ephemeral: true } | CreateKind::Create2 { ephemeral: true } => {
                self.session.0
            }
            CreateKind::Create { .. } | CreateKind::Create2 { .. } => 0,
            CreateKind::Container => EphemeralType::CONTAINER_OWNER,
            CreateKind::Ttl { ttl_ms } => EphemeralType::ttl_owner(ttl_ms).unwrap_or_default(),
        };
        let stat = StatPersisted {
            czxid: self.zxid,
            mzxid: self.zxid,
            pzxid: self.zxid,
            ctime_ms: self.wall_ms,
            mtime_ms: self.wall_ms,
            ephemeral_owner,
            ..StatPersisted::default()
        };
        let node = NodeState::new(stat, txn.acl.clone());
        self.outstanding.set(self.tree, self.zxid, txn.path.clone(), node, &txn.data);
    }

    pub(crate) fn delete(
        &mut self,
        path: &Option<Cow<'_, str>>,
        expected: i32,
    ) -> Result<Txn, ErrorCode> {
        self.check_session(false)?;
        let path = some(path)?;
        let parent_path = cut_deletable_parent(path)?;
        self.check_not_virtual(path)?;
        let parent = self.state(parent_path)?;
        self.rules.check_child(path, &parent.acl, perms::DELETE, self.ids)?;
        let node = self.state(path)?;
        if path == rbac::NODE {
            self.check_access_delete(&node)?;
        }
        self.next_version(&node, node.stat.version, expected)?;
        if node.child_count > 0 {
            return Err(ErrorCode::NotEmpty);
        }
        let lifetime = self.settings.ephemeral.classify(node.stat.ephemeral_owner);
        let lifetime = lifetime.unwrap_or(EphemeralType::Session);
        let counted = CountedNode {
            path,
            parent_path,
            siblings: parent.child_count - 1,
            data_len: node.data_len,
            // Other nodes may share the ACL, so its memory does not count as freed.
            acl: &AclList::open(),
            kind: lifetime,
        };
        self.count_node(-1, counted);
        let path: Arc<str> = path.into();
        self.note_delete(path.clone(), &node, parent_path, parent);
        Ok(Txn::Delete { path })
    }

    /// Deletes a container or TTL node that the sweep found; no ACL is checked.
    pub(crate) fn delete_container(&mut self, path: &str) -> Result<Txn, ErrorCode> {
        let parent_path = cut_deletable_parent(path)?;
        let node = self.state(path)?;
        if node.child_count > 0 {
            return Err(ErrorCode::NotEmpty);
        }
        if self.is_session_ephemeral(&node)? {
            return Err(ErrorCode::BadVersion);
        }
        let parent = self.state(parent_path)?;
        let path: Arc<str> = path.into();
        self.note_delete(path.clone(), &node, parent_path, parent);
        Ok(Txn::DeleteContainer { path })
    }

    fn note_delete(
        &mut self,
        path: Arc<str>,
        node: &NodeState,
        parent_path: &str,
        parent: NodeState,
    ) {
        self.outstanding.change(self.tree, self.zxid, parent_path.into(), parent, |parent| {
            parent.child_count -= 1;
            parent.stat.pzxid = self.zxid;
        });
        self.outstanding.delete(self.tree, self.zxid, path, node);
    }

    fn set_data(
        &mut self,
        path: &Option<Cow<'_, str>>,
        data: Option<&[u8]>,
        expected: i32,
    ) -> Result<Txn, ErrorCode> {
        self.check_session(false)?;
        let path = valid(path)?;
        self.check_not_virtual(path)?;
        let mut node = self.state(path)?;
        self.rules.check(path, &node.acl, perms::WRITE, self.ids)?;
        if path == rbac::NODE {
            self.next_version(&node, node.stat.version, expected)?;
            self.check_access_update(&node, data)?;
        }
        let data = Data::from(data);
        let bytes = data.len() as i64 - node.data_len as i64;
        self.check_quota(path, Growth { bytes, count: 0 })?;
        let version = self.next_version(&node, node.stat.version, expected)?;
        let name_len = name(path).map_or(0, str::len);
        let grown = content_bytes(name_len, data.len()) as i64
            - content_bytes(name_len, node.data_len) as i64;
        // A lock's holder may write a little into its node, but not make it large in small steps.
        let is_temporary = (grown < 0 || data.len() <= SMALL_DATA_BYTES)
            && self.is_session_ephemeral(&node) == Ok(true);
        self.growth.add(path, is_temporary, grown);
        node.stat.version = version;
        node.stat.mtime_ms = self.wall_ms;
        node.stat.mzxid = self.zxid;
        let path: Arc<str> = path.into();
        self.outstanding.set(self.tree, self.zxid, path.clone(), node, &data);
        Ok(Txn::SetData { path, data, version })
    }

    fn set_acl(
        &mut self,
        path: &Option<Cow<'_, str>>,
        acl: Option<&AclList>,
        expected: i32,
    ) -> Result<Txn, ErrorCode> {
        self.check_session(false)?;
        let path = valid(path)?;
        self.check_not_virtual(path)?;
        let acl = self.rules.fix_up(acl, self.ids, &mut self.acl_budget_bytes)?;
        let node = self.state(path)?;
        self.rules.check(path, &node.acl, perms::ADMIN, self.ids)?;
        if path == rbac::NODE {
            return Err(ErrorCode::BadArguments);
        }
        let version = self.next_version(&node, node.stat.aversion, expected)?;
        self.growth.add_acl(self.tree.acl_bytes(&acl));
        let path: Arc<str> = path.into();
        self.outstanding.change(self.tree, self.zxid, path.clone(), node, |node| {
            node.stat.aversion = version;
            node.acl = acl.clone();
        });
        Ok(Txn::SetAcl { path, acl, version })
    }

    fn check_version(
        &mut self,
        path: &Option<Cow<'_, str>>,
        expected: i32,
    ) -> Result<Txn, ErrorCode> {
        self.check_session(false)?;
        let path = valid(path)?;
        if expected == guard::PROBE {
            return Ok(clickhouse::no_change());
        }
        self.check_not_virtual(path)?;
        let node = self.state(path)?;
        self.rules.check(path, &node.acl, perms::READ, self.ids)?;
        let version = self.next_version(&node, node.stat.version, expected)?;
        if expected < -1 && expected == guard::of_whole(&self.client_stat(&node)) {
            let parent = self.state(cut_parent(path)?)?;
            self.rules.check_child(path, &parent.acl, perms::DELETE, self.ids)?;
        }
        Ok(Txn::Check { path: path.into(), version })
    }

    /// The version after a change of `node`, if `expected` is the current one, -1, or a guard that the
    /// node passes.
    fn next_version(
        &self,
        node: &NodeState,
        current: i32,
        expected: i32,
    ) -> Result<i32, ErrorCode> {
        if expected == -1 || expected == current || guard::admits(expected, &self.client_stat(node))
        {
            Ok(current.wrapping_add(1))
        } else {
            Err(ErrorCode::BadVersion)
        }
    }

    /// Prepares all parts of a multi or none. Once a part has failed, the others are not looked at.
    ///
    /// The caller keeps or rolls back the parts' effects; `Ok` may be a failed multi.
    fn multi(&mut self, multi: &MultiRequest<'_>) -> Result<Txn, ErrorCode> {
        let null_path = multi.parts.iter().any(|part| part.path().is_none());
        if multi.is_read() || null_path || !auth::admits_multi(multi.parts.len(), self.ids) {
            return Err(ErrorCode::MarshallingError);
        }
        let mut txns = Vec::with_capacity(multi.parts.len());
        let mut failure = None;
        let mut first_growing = None;
        for (at, part) in multi.parts.iter().enumerate() {
            if at % PREFETCHED_PARTS == 0 {
                let next = multi.parts[at..].iter().take(PREFETCHED_PARTS);
                self.tree.prefetch(next.filter_map(|part| part.path().map(str::as_bytes)));
            }
            match self.part(part, &mut txns) {
                Ok(()) => {
                    if first_growing.is_none() && self.growth.has_addition {
                        first_growing = Some(at);
                    }
                }
                Err(ErrorCode::MarshallingError) => return Err(ErrorCode::MarshallingError),
                Err(code) => {
                    failure = Some((at, code));
                    break;
                }
            }
        }
        // The parts count together: a node can be moved or replaced when the memory is used up.
        if failure.is_none()
            && let Some(at) = first_growing
            && let Err(code) = self.check_memory(&txns)
        {
            failure = Some((at, code));
        }
        if let Some((at, code)) = failure {
            self.outstanding.roll_back();
            self.growth = MemoryGrowth::default();
            if multi.uses_clickhouse() {
                // The reply needs one transaction for each part.
                txns = vec![clickhouse::no_change(); at];
            }
            txns.truncate(at);
            txns.push(Txn::Error { code: code.code() });
            let skipped = Txn::Error { code: ErrorCode::RuntimeInconsistency.code() };
            txns.resize(multi.parts.len(), skipped);
        }
        Ok(Txn::Multi(txns))
    }

    /// Appends the transactions of a part; only ClickHouse's may have more than one.
    fn part(&mut self, part: &SubRequest<'_>, txns: &mut Vec<Txn>) -> Result<(), ErrorCode> {
        let txn = match part {
            SubRequest::Create(create) => self.create(create),
            SubRequest::Delete { path, version } => self.delete(path, *version),
            SubRequest::SetData { path, data, version } => self.set_data(path, *data, *version),
            SubRequest::Check { path, version } => self.check_version(path, *version),
            SubRequest::ClickHouse(operation) => return self.clickhouse_part(operation, txns),
            SubRequest::GetChildren { .. } | SubRequest::GetData { .. } => {
                Err(ErrorCode::MarshallingError)
            }
        }?;
        txns.push(txn);
        Ok(())
    }

    /// Only the leader of an ensemble has a configuration to change. The ACL is checked last.
    fn reconfig(&mut self, wish: &Reconfig<'_>) -> Result<Txn, ErrorCode> {
        let rules = self.settings.reconfig.ok_or(ErrorCode::ReconfigDisabled)?;
        self.check_session(false)?;
        let leader = self.member.and_then(Member::leader).ok_or(ErrorCode::Unimplemented)?;
        let view = leader.view().ok_or(ErrorCode::Unimplemented)?;
        let next = change(view, wish, self.zxid, rules)?;
        if !leader.can_learners_read(&next) {
            return Err(ErrorCode::BadArguments);
        }
        if !leader.has_synced_quorum(&next) {
            return Err(ErrorCode::NewConfigNoQuorum);
        }
        let mut node = self.state(path::CONFIG)?;
        self.rules.check(path::CONFIG, &node.acl, perms::WRITE, self.ids)?;
        // This version is unused: the configuration's version is in its text.
        let version = -1;
        let data = Data::from(Some(next.text().as_str().as_bytes()));
        node.stat.version = version;
        node.stat.mtime_ms = self.wall_ms;
        node.stat.mzxid = self.zxid;
        let path: Arc<str> = path::CONFIG.into();
        self.outstanding.set(self.tree, self.zxid, path.clone(), node, &data);
        Ok(Txn::Reconfig { path, data, version })
    }

    /// Ends the session with all its ephemerals, proposed ones included. If no record could hold
    /// their paths, readers take them from their tree, as before release 3.6.
    fn close_session(&mut self) -> Txn {
        let max_bytes = self.settings.limits.record_max_bytes();
        let paths =
            self.outstanding.delete_ephemerals(self.tree, self.zxid, self.session, max_bytes);
        Txn::CloseSession { paths: paths.filter(|_| self.settings.close_session_txn) }
    }

    pub(crate) fn check_session(&self, global: bool) -> Result<(), ErrorCode> {
        match self.sessions.check(self.session, self.owner) {
            Err(ErrorCode::UnknownSession) if global => Err(ErrorCode::SessionExpired),
            Err(ErrorCode::UnknownSession) if self.is_local_elsewhere() => Ok(()),
            result => result,
        }
    }

    /// Whether the session may be one that only another server knows
    /// (`LeaderSessionTracker.checkSession`).
    fn is_local_elsewhere(&self) -> bool {
        let made_here = (self.session.0 >> 56) as u8 == self.settings.server.0 as u8;
        self.settings.local_sessions != LocalSessions::Off && !made_here
    }

    /// Writes cannot create or change the nodes that describe the server to ClickHouse.
    pub(crate) fn check_not_virtual(&self, path: &str) -> Result<(), ErrorCode> {
        let exists = |path: &str| self.outstanding.exists(self.tree, path);
        let is_virtual = self.settings.dialect == Dialect::ClickHouse
            && clickhouse::is_reserved(path, exists)
            && !exists(path);
        if is_virtual { Err(ErrorCode::BadArguments) } else { Ok(()) }
    }

    pub(crate) fn state(&self, path: &str) -> Result<NodeState, ErrorCode> {
        self.outstanding.state(self.tree, path).ok_or(ErrorCode::NoNode)
    }

    pub(crate) fn is_session_ephemeral(&self, node: &NodeState) -> Result<bool, ErrorCode> {
        match self.settings.ephemeral.classify(node.stat.ephemeral_owner) {
            Ok(kind) => Ok(kind == EphemeralType::Session),
            Err(_) => Err(ErrorCode::MarshallingError),
        }
    }

    fn check_quota(&mut self, path: &str, growth: Growth) -> Result<(), ErrorCode> {
        if !self.settings.enforce_quota {
            return Ok(());
        }
        quota::check(self.tree, path, growth, self.notices)
    }
}

/// A path that must be there; null makes Java fail while it works on the request.
fn some<'a>(path: &'a Option<Cow<'_, str>>) -> Result<&'a str, ErrorCode> {
    path.as_deref().ok_or(ErrorCode::MarshallingError)
}

/// A path under the full rule, which null breaks as well.
fn valid<'a>(path: &'a Option<Cow<'_, str>>) -> Result<&'a str, ErrorCode> {
    path.as_deref().filter(|path| is_valid(path)).ok_or(ErrorCode::BadArguments)
}

fn cut_parent(path: &str) -> Result<&str, ErrorCode> {
    parent(path).filter(|_| !path.contains('\0')).ok_or(ErrorCode::BadArguments)
}

fn cut_deletable_parent(path: &str) -> Result<&str, ErrorCode> {
    if is_special(path) {
        return Err(ErrorCode::BadArguments);
    }
    cut_parent(path)
}

/// The name with the parent's counter behind it, ten digits wide, if the mode asks for it.
fn full_name(path: &str, mode: CreateMode, parent_cversion: i32) -> Cow<'_, str> {
    debug_assert!(name(path).is_some(), "the parent was cut before");
    if mode.is_sequential() { format!("{path}{parent_cversion:010}").into() } else { path.into() }
}

/// The operation decides what is created, not the flags: create with the container flag
/// makes a plain node, as in Java.
fn create_kind(create: &CreateRequest<'_>, mode: CreateMode) -> CreateKind {
    let ephemeral = mode.is_ephemeral();
    match create.op {
        OpCode::CreateContainer => CreateKind::Container,
        OpCode::CreateTtl => CreateKind::Ttl { ttl_ms: create.ttl_ms },
        OpCode::Create2 => CreateKind::Create2 { ephemeral },
        _ => CreateKind::Create { ephemeral },
    }
}
