//! Recognizes the requests that concern administration, and names the capability of each.

use admin_types::{limits, query, slow};
use proto::{OpCode, path};

use crate::access::{Attempt, Capability, report};
use crate::clients::connection::state::Conn;
use crate::clients::requests::handler::Asked;
use crate::observe::load::{first_path, for_each_part, from_path};

const PARENT: &str = "/zookeeper";

/// A request that concerns administration.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::clients) enum AdminRequest {
    ReadLoad,
    SetSlowThreshold,
    /// A read of the limits. Everybody may try it; an administrator succeeds whatever the node's
    /// ACL and the limits say.
    ReadLimits,
    ChangeLimits,
    /// A multi that changes the limits and also names other nodes, whose ACLs and limits apply.
    ChangeLimitsAndOthers,
    /// A setACL of `/zookeeper`. On Java members, that ACL protects the limits from deletion.
    SetParentAcl,
    /// A setACL of `/`, which with `openRoot` changes who is an administrator.
    SetRootAcl,
    Reconfig,
    /// A request for the node of users and roles.
    Users,
    /// A multi that names the node of users and roles. Only the super user passes that node's ACL.
    UsersInMulti,
    /// A setACL of a node that has no special meaning.
    SetAcl,
    ChangeQuota,
    /// A multi that changes a quota. The ACLs of all its nodes apply.
    ChangeQuotaAndOthers,
    /// A read of the status of access control, or of the explanation of a user's rights.
    AccessReport,
    /// A read of whether grants protect a path. Whoever copies its nodes must know that, and a
    /// refused read would tell as much.
    ReadCoverage,
    /// A read of whether a node is a container or has a TTL, which a copy of it must keep.
    ReadKind,
}

impl AdminRequest {
    /// Classifies a request; `None` for an ordinary one. It runs for every request, so it must be
    /// cheap.
    #[inline]
    pub(in crate::clients) fn of(Asked { op, body, .. }: Asked<'_>) -> Option<Self> {
        match op {
            OpCode::Multi => Self::of_multi(body),
            OpCode::Reconfig => Some(Self::Reconfig),
            _ => match first_path(from_path(op, body))? {
                b"/" if op == OpCode::SetAcl => Some(Self::SetRootAcl),
                path if path.starts_with(PARENT.as_bytes()) => Self::of_system_node(op, path),
                _ => None,
            }
            .or((op == OpCode::SetAcl).then_some(Self::SetAcl)),
        }
    }

    fn of_multi(body: &[u8]) -> Option<Self> {
        let mut names_limits = false;
        let mut names_others = false;
        let mut names_quota = false;
        let mut names_users = false;
        for_each_part(OpCode::Multi, body, |part| {
            if is_limits(part.path) {
                names_limits = true;
            } else {
                names_others = true;
                names_quota |= is_quota(part.path);
                names_users |= rbac::is_node(part.path);
            }
        });
        match (names_limits, names_others) {
            (true, true) => Some(Self::ChangeLimitsAndOthers),
            (true, false) => Some(Self::ChangeLimits),
            (false, _) if names_quota => Some(Self::ChangeQuotaAndOthers),
            (false, _) => names_users.then_some(Self::UsersInMulti),
        }
    }

    fn of_system_node(op: OpCode, path: &[u8]) -> Option<Self> {
        match op {
            OpCode::GetData if query::is_node(path) => Some(Self::ReadLoad),
            OpCode::SetData if path == slow::THRESHOLD_NODE.as_bytes() => {
                Some(Self::SetSlowThreshold)
            }
            OpCode::SetAcl if path == PARENT.as_bytes() => Some(Self::SetParentAcl),
            OpCode::GetData if report::is_report(path) => Some(Self::AccessReport),
            OpCode::GetData if path.starts_with(rbac::COVERAGE_PREFIX.as_bytes()) => {
                Some(Self::ReadCoverage)
            }
            OpCode::GetData if is_within(path, path::KIND_PREFIX) => Some(Self::ReadKind),
            _ if op.path_access().is_none() => None,
            _ if rbac::is_node(path) => Some(Self::Users),
            _ if op.is_write() && is_quota(path) => Some(Self::ChangeQuota),
            _ if !is_limits(path) => None,
            _ if op.is_write() => Some(Self::ChangeLimits),
            _ => Some(Self::ReadLimits),
        }
    }

    pub(super) fn attempt(self, conn: &Conn) -> Attempt<'_> {
        let (capability, operation, znode) = match self {
            Self::ReadLoad => (Capability::Observe, "load", query::NODE),
            Self::ReadKind => (Capability::Observe, "kind", path::KIND_PREFIX),
            Self::ReadLimits | Self::ChangeLimits | Self::ChangeLimitsAndOthers => {
                (Capability::Operate, "limits", limits::NODE)
            }
            Self::SetSlowThreshold => (Capability::Operate, "slowThreshold", slow::THRESHOLD_NODE),
            Self::SetParentAcl => (Capability::Operate, "setAcl", PARENT),
            Self::SetRootAcl | Self::SetAcl => (Capability::Operate, "setAcl", "/"),
            Self::ChangeQuota | Self::ChangeQuotaAndOthers => {
                (Capability::Operate, "quota", path::QUOTA)
            }
            Self::Reconfig => (Capability::Operate, "reconfig", path::CONFIG),
            Self::Users | Self::UsersInMulti | Self::AccessReport | Self::ReadCoverage => {
                (Capability::Administer, "access", rbac::NODE)
            }
        };
        let caller = conn.principal();
        let session = conn.lifecycle.session();
        Attempt { caller, session, capability, operation, znode: Some(znode) }
    }
}

fn is_within(path: &[u8], top: &str) -> bool {
    matches!(path.strip_prefix(top.as_bytes()), Some([] | [b'/', ..]))
}

fn is_quota(path: &[u8]) -> bool {
    is_within(path, path::QUOTA)
}

/// The node or anything below it; a child would keep it from being deleted.
fn is_limits(path: &[u8]) -> bool {
    is_within(path, limits::NODE)
}
