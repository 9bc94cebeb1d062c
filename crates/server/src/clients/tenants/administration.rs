//! The requests of the client port that need a capability: reading the load, and changing the
//! limits. Node ACLs neither grant nor block them.
//!
//! No limit applies to them, so an administrator can always undo one.
//!
//! The other special znodes are public. As in Java, their ACLs decide: `/zookeeper/quota`,
//! `/zookeeper/config`, and with it the reconfig request, unless only the super user administers.

use std::sync::Arc;

use jute::Put;
use peer::Frame;
use proto::{ErrorCode, OpCode, Stat, path, perms};
use tenancy::limits;
use tenancy::query::{self, Query};
use tracing::warn;
use tree::{DataTree, NodeId};

use super::admission::Asked;
use super::delay::Wait;
use super::report::ReportJob;
use crate::access::{Attempt, Capability, Grant, super_id};
use crate::clients::connection::state::Conn;
use crate::clients::requests::handler::{RequestHandler, Taken};
use crate::observe::audit::Outcome;
use crate::observe::load::{first_path, for_each_part, from_path};

const PARENT: &str = "/zookeeper";
/// How often a connection looks whether its report is ready.
const REPORT_POLL_US: i64 = 5000;

/// A request that concerns administration.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum AdminRequest {
    ReadLoad,
    /// Everybody may, but an administrator whatever the node's ACL and the limits say.
    ReadLimits,
    ChangeLimits,
    /// A multi that also names other nodes, whose ACLs and limits apply.
    ChangeLimitsAndOthers,
    /// On Java members, the parent's ACL protects the limits from deletion.
    SetParentAcl,
    /// It changes who is an administrator.
    SetRootAcl,
    Reconfig,
}

impl AdminRequest {
    /// A cheap filter for every request.
    #[inline]
    pub(super) fn of(Asked { op, body, .. }: Asked<'_>) -> Option<Self> {
        match op {
            OpCode::Multi => Self::of_multi(body),
            OpCode::Reconfig => Some(Self::Reconfig),
            _ => match first_path(from_path(op, body))? {
                b"/" if op == OpCode::SetAcl => Some(Self::SetRootAcl),
                path if path.starts_with(PARENT.as_bytes()) => Self::of_system_node(op, path),
                _ => None,
            },
        }
    }

    fn of_multi(body: &[u8]) -> Option<Self> {
        let (mut names_limits, mut names_others) = (false, false);
        for_each_part(OpCode::Multi, body, |part| match is_limits(part.path) {
            true => names_limits = true,
            false => names_others = true,
        });
        names_limits.then_some(match names_others {
            true => Self::ChangeLimitsAndOthers,
            false => Self::ChangeLimits,
        })
    }

    fn of_system_node(op: OpCode, path: &[u8]) -> Option<Self> {
        match op {
            OpCode::GetData if query::is_node(path) => Some(Self::ReadLoad),
            OpCode::SetAcl if path == PARENT.as_bytes() => Some(Self::SetParentAcl),
            _ if op.path_access().is_none() || !is_limits(path) => None,
            _ if op.is_write() => Some(Self::ChangeLimits),
            _ => Some(Self::ReadLimits),
        }
    }

    fn attempt(self, conn: &Conn) -> Attempt<'_> {
        let (capability, operation, znode) = match self {
            Self::ReadLoad => (Capability::Observe, "load", query::NODE),
            Self::ReadLimits | Self::ChangeLimits | Self::ChangeLimitsAndOthers => {
                (Capability::Operate, "limits", limits::NODE)
            }
            Self::SetParentAcl => (Capability::Operate, "setAcl", PARENT),
            Self::SetRootAcl => (Capability::Operate, "setAcl", "/"),
            Self::Reconfig => (Capability::Operate, "reconfig", path::CONFIG),
        };
        let (caller, session) = (conn.principal(), conn.session);
        Attempt { caller, session, capability, operation, znode: Some(znode) }
    }
}

impl RequestHandler<'_> {
    /// As [`RequestHandler::admit_request`].
    #[cold]
    pub(super) fn administer(
        &mut self,
        conn: &mut Conn,
        kind: AdminRequest,
        request: Asked<'_>,
        tree: &DataTree,
        proceed: &dyn Fn(&mut Self, &mut Conn) -> Taken,
    ) -> Taken {
        let (policy, log) = (&self.shared.policy, &self.shared.access_log);
        let within_limits = |this: &mut Self, conn: &mut Conn| {
            this.apply_limits(conn, request, Some(tree)).unwrap_or_else(|| proceed(this, conn))
        };
        let is_ordinary = match kind {
            AdminRequest::Reconfig => !policy.is_super_user_only(),
            AdminRequest::SetParentAcl => {
                conn.fence.with_core() == 0 && tree.find(limits::NODE).is_none()
            }
            _ => false,
        };
        if is_ordinary {
            return within_limits(self, conn);
        }
        // Earlier requests may change the root's ACL, and their replies come first.
        if conn.fence.with_core() > 0 {
            return self.delay(conn, Wait::Replies);
        }
        let attempt = kind.attempt(conn);
        let root = tree.node(NodeId::ROOT).acl();
        let grant = match (policy.authorize(attempt.caller, attempt.capability, Some(root)), kind) {
            (Ok(_), AdminRequest::SetRootAcl) | (Err(_), AdminRequest::ReadLimits) => {
                return within_limits(self, conn);
            }
            (Err(_), AdminRequest::SetRootAcl) => {
                self.warn_of_root_acl(conn, tree);
                return within_limits(self, conn);
            }
            (Err(denial), _) => {
                log.refused(attempt, &denial);
                conn.tenant.report = None;
                return self.refuse_request(conn, request, tree, ErrorCode::NoAuth);
            }
            (Ok(grant), _) => grant,
        };
        let taken = match kind {
            AdminRequest::ReadLoad => return self.serve_report(conn, request, tree, grant),
            AdminRequest::ReadLimits => return self.without_acls(conn, proceed),
            AdminRequest::ChangeLimits => self.without_acls(conn, proceed),
            _ => within_limits(self, conn),
        };
        // A request that was held back comes again.
        if matches!(taken, Taken::Yes) {
            log.granted(kind.attempt(conn), grant);
            log.audit(kind.attempt(conn), Outcome::Invoked);
        }
        taken
    }

    /// Lets one request pass every ACL, on the leader too.
    fn without_acls(
        &mut self,
        conn: &mut Conn,
        proceed: &dyn Fn(&mut Self, &mut Conn) -> Taken,
    ) -> Taken {
        let own_ids = conn.ids.clone();
        conn.add_ids(vec![super_id()]);
        let taken = proceed(self, conn);
        conn.ids = own_ids;
        taken
    }

    /// Applications set the ACL of `/`, so this cannot be refused.
    fn warn_of_root_acl(&self, conn: &Conn, tree: &DataTree) {
        let root = tree.node(NodeId::ROOT).acl();
        let has_effect = !self.shared.policy.is_super_user_only()
            && self.shared.rules.check(root, perms::ADMIN, &conn.ids).is_ok();
        if has_effect && self.clients.tenants.refusal_log.should_log("root ACL", conn.ip()) {
            warn!(
                "Session {} from {} is no administrator, but sets the ACL of /, which names the \
                 administrators. If that is not intended, restrict that ACL, or set \
                 oxkeeper.admin.superUserOnly=true",
                conn.session_text(),
                net::java_address(conn.address)
            );
        }
    }

    /// Another thread builds the report, while the connection waits as for a rate.
    fn serve_report(
        &mut self,
        conn: &mut Conn,
        request: Asked<'_>,
        tree: &DataTree,
        grant: Grant,
    ) -> Taken {
        if conn.tenant.report.is_none() {
            let path = first_path(request.body).unwrap_or_default();
            let Ok(query) = Query::from_node(&String::from_utf8_lossy(path)) else {
                return self.refuse_request(conn, request, tree, ErrorCode::BadArguments);
            };
            let job = Arc::new(ReportJob::new(query));
            conn.tenant.report = Some(job.clone());
            self.clients.tenants.report_jobs.push(job);
        }
        let finished = conn.tenant.report.take_if(|job| job.json().is_some());
        let Some(json) = finished.as_ref().and_then(|job| job.json()) else {
            return self.delay(conn, Wait::Until(self.now_us + REPORT_POLL_US));
        };
        let attempt = AdminRequest::ReadLoad.attempt(conn);
        self.shared.access_log.granted(attempt, grant);
        self.shared.access_log.audit(attempt, Outcome::Success);
        let (xid, zxid) = (request.xid, tree.last_processed());
        let mut frame = Frame::reply(conn.out.buffer(), xid, zxid, ErrorCode::Ok);
        frame.body().put_buffer(Some(json));
        Stat { data_length: json.len() as i32, ..Stat::default() }.encode(frame.body());
        let bytes = frame.end();
        self.sent(conn, bytes);
        self.answered(conn, request.op, xid, zxid, false, self.now_us);
        Taken::Yes
    }
}

/// The node or anything below it; a child would keep it from being deleted.
fn is_limits(path: &[u8]) -> bool {
    matches!(path.strip_prefix(limits::NODE.as_bytes()), Some([] | [b'/', ..]))
}
