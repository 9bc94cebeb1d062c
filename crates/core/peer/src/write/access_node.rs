//! Guards the node of users and roles, and keeps them in force as it changes.
//!
//! Invariant: while access control is enabled, somebody can disable it, and no server takes part
//! that does not enforce it.

use proto::{AclList, CreateMode, CreateRequest, ErrorCode, Request, SessionId, Txn, session};
use rbac::{Capability, Document, Mode, Table};
use tree::DataTree;
use zab::member::{self, Member};

use crate::write::outstanding::NodeState;
use crate::write::prep::Prep;
use crate::{Notice, Peer};

/// The wall clock may jump, so an expiry is looked at this often.
const EXPIRY_CHECK_MS: i64 = 1000;

/// Whether this create may have the ACL that no other can; its permission is checked later.
pub(crate) fn is_marked_create(path: &str, acl: Option<&AclList>) -> bool {
    path == rbac::NODE && acl == Some(&rbac::node_acl())
}

/// Whether a request would write the node.
pub(crate) fn is_written_by(request: &Request<'_>) -> bool {
    let is_node = |path: Option<&str>| path == Some(rbac::NODE);
    match request {
        Request::Create(CreateRequest { path, .. }) | Request::SetData { path, .. } => {
            is_node(path.as_deref())
        }
        Request::Multi(multi) => multi.parts.iter().any(|part| is_node(part.path())),
        _ => false,
    }
}

fn is_changed_by(txn: &Txn) -> bool {
    match txn {
        Txn::Create(create) => *create.path == *rbac::NODE,
        Txn::SetData { path, .. } | Txn::SetAcl { path, .. } | Txn::Delete { path } => {
            **path == *rbac::NODE
        }
        Txn::Multi(parts) => parts.iter().any(is_changed_by),
        _ => false,
    }
}

fn document_of(node: &NodeState) -> Option<Document> {
    Document::of_node(&node.acl, (&node.access_data).into(), node.stat.mzxid)?.ok()
}

impl Prep<'_> {
    /// For a create at or below the node.
    pub(crate) fn check_access_create(
        &mut self,
        create: &CreateRequest<'_>,
        mode: CreateMode,
    ) -> Result<(), ErrorCode> {
        let path = create.path.as_deref().unwrap_or_default();
        let is_plain =
            mode == CreateMode::Persistent && create.op != proto::OpCode::CreateContainer;
        if !is_plain || !is_marked_create(path, create.acl.as_ref()) {
            return Err(ErrorCode::BadArguments);
        }
        self.check_document(None, create.data)
    }

    pub(crate) fn check_access_update(
        &mut self,
        node: &NodeState,
        data: Option<&[u8]>,
    ) -> Result<(), ErrorCode> {
        self.check_document(document_of(node), data)
    }

    /// A careless recursive delete must not open the ensemble, or its history.
    pub(crate) fn check_access_delete(&self, node: &NodeState) -> Result<(), ErrorCode> {
        let protects =
            |document: Document| document.mode == Mode::Enabled || !document.former.is_empty();
        if document_of(node).is_some_and(protects) { Err(ErrorCode::BadArguments) } else { Ok(()) }
    }

    /// INVALIDACL means a lock-out, and UNIMPLEMENTED a member without access control.
    fn check_document(
        &mut self,
        old: Option<Document>,
        new: Option<&[u8]>,
    ) -> Result<(), ErrorCode> {
        let new = Document::decode(new.unwrap_or_default()).map_err(|_| ErrorCode::BadArguments)?;
        if new.mode != Mode::Enabled {
            return Ok(());
        }
        if !self.can_be_disabled(&new) {
            return Err(ErrorCode::InvalidAcl);
        }
        if old.is_some_and(|old| old.mode == Mode::Enabled) {
            return Ok(());
        }
        let servers = self.member.map(Member::without_access_control).unwrap_or_default();
        if servers.is_empty() {
            return Ok(());
        }
        self.notices.push(Notice::AccessControlUnsupported { servers });
        Err(ErrorCode::Unimplemented)
    }

    /// A principal, subject or address may be mistyped, so it counts only if the caller has it.
    fn can_be_disabled(&self, document: &Document) -> bool {
        let has_password = |name: &str| {
            self.rules.digest.is_some()
                && document.users[name]
                    .passwords
                    .iter()
                    .any(|password| password.expires_ms.is_none())
        };
        let is_caller = || {
            let ids = self.ids.iter().filter(|id| id.scheme() != rbac::USER_SCHEME).cloned();
            Table::new(document.clone(), self.wall_ms)
                .has_capability(&Vec::from_iter(ids), Capability::Administer)
        };
        self.rules.has_super_user || document.administrators().any(has_password) || is_caller()
    }
}

impl Peer {
    /// Follows a transaction that was just applied.
    pub(crate) fn note_access_change(&mut self, txn: &Txn, tree: &DataTree) {
        if is_changed_by(txn) {
            let unusable = self.rules.access.load(tree, self.now.wall_ms).err();
            self.notices.extend(unusable.map(Notice::AccessNodeUnusable));
            self.update_access_control();
        }
    }

    /// Follows a new table, whoever has installed it, and the expiry of passwords.
    pub(crate) fn update_access_control(&mut self) {
        let access = &self.rules.access;
        let is_due = !self.access_validity.contains(self.now.wall_ms);
        if is_due && access.generation() == self.access_generation {
            access.install(Table::new(access.table().document().clone(), self.now.wall_ms));
        }
        if access.generation() == self.access_generation {
            return;
        }
        self.access_generation = access.generation();
        self.access_validity = access.table().validity();
        let is_enabled = access.is_enabled();
        self.sessions.use_secret_passwords(is_enabled);
        self.feed(member::Input::AccessControl { is_enabled });
    }

    /// When [`Peer::update_access_control`] is due.
    pub(crate) fn next_access_timer_ms(&self) -> Option<i64> {
        let left_ms = self.access_validity.until_ms?.saturating_sub(self.now.wall_ms);
        Some(self.now.monotonic_ms + left_ms.clamp(0, EXPIRY_CHECK_MS))
    }

    /// For a tree that has all commits. An older one may have missed that access control was disabled.
    pub(crate) fn leave_leader_without_access_control(&mut self) {
        if self.rules.access.is_enabled()
            && self.is_synchronized_learner()
            && !self.leader_has_access_control()
        {
            self.feed(member::Input::LeaveLeaderWithoutAccessControl);
        }
    }

    pub(crate) fn leader_has_access_control(&self) -> bool {
        let learner = self.member().and_then(Member::learner);
        learner.is_some_and(|(learner, _)| learner.upstream().has_access_control)
    }

    /// The derived password stands in for one whose key has been deleted.
    pub(crate) fn session_password(&self, id: SessionId) -> [u8; 16] {
        self.rules.access.session_password(id).unwrap_or_else(|| session::password(id))
    }

    /// Whether this server is behind the session's creation, and perhaps behind that of its key.
    pub(crate) fn may_lack_session_key(&self, id: SessionId) -> bool {
        self.rules.access.session_password(id).is_none()
            && !self.sessions.contains(id)
            && *self.rules.access.table().document() != Document::default()
    }
}
