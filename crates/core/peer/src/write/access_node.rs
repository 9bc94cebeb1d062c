//! Checks the writes to the node of users and roles.
//!
//! Invariant: while access control is enabled, somebody can disable it, and no server takes part
//! that does not enforce it.

use proto::{AclList, CreateMode, CreateRequest, ErrorCode, OpCode, Request, Txn};
use rbac::{Capability, Document, Mode, Table};
use zab::member::Member;

use crate::Notice;
use crate::write::outstanding::NodeState;
use crate::write::prep::Prep;

/// Whether this creates the node of users and roles with its special ACL, which no other node may
/// have. The caller's permission is checked later.
pub(crate) fn is_marked_create(path: &str, acl: Option<&AclList>) -> bool {
    path == rbac::NODE && acl == Some(&rbac::node_acl())
}

/// Whether a request would write the node of users and roles.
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

/// Whether a transaction changes the node of users and roles.
pub(crate) fn is_changed_by(txn: &Txn) -> bool {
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
    /// Checks a create at or below the node of users and roles.
    pub(crate) fn check_access_create(
        &mut self,
        create: &CreateRequest<'_>,
        mode: CreateMode,
    ) -> Result<(), ErrorCode> {
        let path = create.path.as_deref().unwrap_or_default();
        let is_plain = mode == CreateMode::Persistent && create.op != OpCode::CreateContainer;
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

    /// Refuses to delete users and roles that still protect something: a careless recursive delete
    /// must not open the ensemble, or its history.
    pub(crate) fn check_access_delete(&self, node: &NodeState) -> Result<(), ErrorCode> {
        let protects =
            |document: Document| document.mode == Mode::Enabled || !document.former.is_empty();
        if document_of(node).is_some_and(protects) { Err(ErrorCode::BadArguments) } else { Ok(()) }
    }

    /// Checks a new document. It is refused with INVALIDACL if nobody could disable it again, and
    /// with UNIMPLEMENTED if a member lacks access control.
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

    /// Whether somebody could still disable access control. A principal or subject may be
    /// mistyped, so it counts only if the caller has it.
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
