//! The requests of the client port that need a capability: reading the load, changing the
//! limits, and all about users and roles. Node ACLs neither grant nor block them.
//!
//! No limit applies to them, so an administrator can always undo one.
//!
//! The other special znodes are public. As in Java, their ACLs decide: `/zookeeper/quota`,
//! `/zookeeper/config`, and with it the reconfig request, unless only the super user administers or
//! access control is enabled.

mod request;
mod timeline;

use std::sync::Arc;

use admin_types::query::Query;
use admin_types::{limits, slow};
use peer::Frame;
use proto::jute::{Put, Reader};
use proto::{EphemeralType, ErrorCode, OpCode, Stat, perms};
use tracing::warn;
use tree::{DataTree, NodeId};

pub(super) use self::request::AdminRequest;
use crate::access::{Attempt, Capability, Grant, PendingWrite, report, super_id};
use crate::clients::connection::state::Conn;
use crate::clients::observe::load_report::ReportJob;
use crate::clients::requests::delay::Wait;
use crate::clients::requests::handler::{Asked, RequestHandler, Taken};
use crate::observe::audit::Outcome;
use crate::observe::load::first_path;

/// How often a connection looks whether its report is ready.
const REPORT_POLL_US: i64 = 5000;

/// What a connection's administrative request is waiting for.
#[derive(Debug, Default)]
pub(super) struct PendingAdministration {
    /// The report of the load that the next request waits for.
    report: Option<Arc<ReportJob>>,
    /// A write that the core has yet to answer.
    write: Option<Box<PendingWrite>>,
}

impl RequestHandler<'_> {
    /// Checks the capability that the request needs, and then answers it or calls `proceed`. A
    /// request that has to wait comes here again.
    #[cold]
    pub(in crate::clients) fn administer(
        &mut self,
        conn: &mut Conn,
        kind: AdminRequest,
        request: Asked<'_>,
        tree: &DataTree,
        proceed: &dyn Fn(&mut Self, &mut Conn) -> Taken,
    ) -> Taken {
        let policy = &self.shared.policy;
        let log = &self.shared.access_log;
        let within_limits = |this: &mut Self, conn: &mut Conn| {
            this.apply_limits(conn, request, Some(tree)).unwrap_or_else(|| proceed(this, conn))
        };
        let is_enabled = self.shared.rules.access.is_enabled();
        if is_enabled
            && request.op == OpCode::SetAcl
            && let Some(taken) = self.repair_acl(conn, proceed)
        {
            return taken;
        }
        let is_ordinary = match kind {
            AdminRequest::SetAcl => true,
            AdminRequest::ChangeQuota | AdminRequest::ChangeQuotaAndOthers => !is_enabled,
            AdminRequest::Reconfig => !policy.is_super_user_only() && !is_enabled,
            AdminRequest::SetParentAcl => {
                conn.fence.with_core() == 0 && tree.find(limits::NODE).is_none()
            }
            _ => false,
        };
        if is_ordinary {
            let taken = within_limits(self, conn);
            // Quotas and reconfig are ordinary only until access control is enabled.
            let stays_ordinary = matches!(kind, AdminRequest::SetAcl | AdminRequest::SetParentAcl);
            if !stays_ordinary
                && self.shared.rules.access.is_active()
                && matches!(taken, Taken::Yes)
            {
                log.note_for_dry_run(kind.attempt(conn));
            }
            return taken;
        }
        // Earlier requests may change the root's ACL, and their replies come first.
        if conn.fence.with_core() > 0 {
            return self.delay(conn, Wait::Replies);
        }
        if kind == AdminRequest::ReadCoverage {
            let held_back = self.apply_limits(conn, request, Some(tree));
            return held_back.unwrap_or_else(|| self.serve_coverage(conn, request, tree));
        }
        if kind == AdminRequest::ReadKind {
            let held_back = self.apply_limits(conn, request, Some(tree));
            return held_back.unwrap_or_else(|| self.serve_kind(conn, request, tree));
        }
        let attempt = kind.attempt(conn);
        let root = tree.node(NodeId::ROOT).acl();
        let outcome = policy.authorize(attempt.caller, attempt.capability, Some(root));
        let grant = match (outcome, kind) {
            (Ok(_), AdminRequest::SetRootAcl)
            | (Err(_), AdminRequest::ReadLimits | AdminRequest::UsersInMulti) => {
                return within_limits(self, conn);
            }
            (Err(_), AdminRequest::SetRootAcl) => {
                self.warn_of_root_acl(conn, tree);
                return within_limits(self, conn);
            }
            (Err(denial), _) => {
                log.refused(attempt, &denial);
                conn.administration.report = None;
                return self.refuse_request(conn, request, tree, ErrorCode::NoAuth);
            }
            (Ok(grant), _) => grant,
        };
        let taken = match kind {
            AdminRequest::ReadLoad => return self.serve_report(conn, request, tree, grant),
            AdminRequest::ReadLimits => return self.without_acls(conn, proceed),
            AdminRequest::SetSlowThreshold => self.set_slow_threshold(conn, request, tree),
            AdminRequest::AccessReport => self.serve_access_report(conn, request, tree),
            AdminRequest::ChangeLimits | AdminRequest::ChangeQuota | AdminRequest::Users => {
                self.without_acls(conn, proceed)
            }
            AdminRequest::Reconfig if is_enabled => self.without_acls(conn, proceed),
            _ => within_limits(self, conn),
        };
        // A request that was held back comes again.
        if matches!(taken, Taken::Yes) {
            log.granted(kind.attempt(conn), grant);
            log.audit(kind.attempt(conn), Outcome::Invoked);
            if request.op.is_write() && conn.fence.with_core() > 0 {
                let write = log.pending(kind.attempt(conn), timeline::describe(request, tree));
                conn.administration.write = Some(Box::new(write));
            }
        }
        taken
    }

    /// Lets an administrator set any ACL, because an anonymous client can close the open nodes
    /// above a granted path. `None` if the caller is no administrator.
    fn repair_acl(
        &mut self,
        conn: &mut Conn,
        proceed: &dyn Fn(&mut Self, &mut Conn) -> Taken,
    ) -> Option<Taken> {
        let policy = &self.shared.policy;
        let grant = policy.authorize(conn.principal(), Capability::Administer, None).ok()?;
        let taken = self.without_acls(conn, proceed);
        if matches!(taken, Taken::Yes) {
            let attempt =
                Attempt { operation: "setAcl", znode: None, ..AdminRequest::Users.attempt(conn) };
            self.shared.access_log.granted(attempt, grant);
        }
        Some(taken)
    }

    /// Lets one request pass every ACL, on the leader too.
    fn without_acls(
        &mut self,
        conn: &mut Conn,
        proceed: &dyn Fn(&mut Self, &mut Conn) -> Taken,
    ) -> Taken {
        let own_ids = conn.identities.ids().clone();
        conn.identities.add(vec![super_id()]);
        let taken = proceed(self, conn);
        conn.identities.replace(own_ids);
        taken
    }

    /// Warns that an ordinary client sets the ACL of `/`. Applications do that, so it cannot be
    /// refused.
    fn warn_of_root_acl(&self, conn: &Conn, tree: &DataTree) {
        let root = tree.node(NodeId::ROOT).acl();
        let has_effect = self.shared.policy.follows_root_acl()
            && self.shared.rules.acl_allows(root, perms::ADMIN, conn.identities.ids());
        if has_effect && self.clients.refusal_log.should_log("root ACL", conn.ip()) {
            warn!(
                "Session {} from {} is no administrator, but sets the ACL of /, which decides who \
                 is one. If that is not intended, restrict that ACL, or remove \
                 oxkeeper.admin.openRoot",
                conn.session_text(),
                net::java_address(conn.address)
            );
        }
    }

    /// Answers a read of the load. Another thread builds the report, while the connection waits as
    /// for a rate.
    fn serve_report(
        &mut self,
        conn: &mut Conn,
        request: Asked<'_>,
        tree: &DataTree,
        grant: Grant,
    ) -> Taken {
        if conn.administration.report.is_none() {
            let path = first_path(request.body).unwrap_or_default();
            let Ok(query) = Query::from_node(&String::from_utf8_lossy(path)) else {
                return self.refuse_request(conn, request, tree, ErrorCode::BadArguments);
            };
            conn.administration.report = Some(self.clients.load.order(query));
        }
        let finished = conn.administration.report.take_if(|job| job.json().is_some());
        let Some(json) = finished.as_ref().and_then(|job| job.json()) else {
            return self.delay(conn, Wait::Until(self.now_us + REPORT_POLL_US));
        };
        let attempt = AdminRequest::ReadLoad.attempt(conn);
        self.shared.access_log.granted(attempt, grant);
        self.shared.access_log.audit(attempt, Outcome::Success);
        self.reply_with_data(conn, request, tree, json)
    }

    fn set_slow_threshold(
        &mut self,
        conn: &mut Conn,
        request: Asked<'_>,
        tree: &DataTree,
    ) -> Taken {
        let mut fields = Reader::new(request.body);
        let data = fields.buffer().and_then(|_path| fields.buffer()).ok().flatten();
        let Ok(threshold_ms) = slow::parse_threshold_ms(data.unwrap_or_default()) else {
            return self.refuse_request(conn, request, tree, ErrorCode::BadArguments);
        };
        self.shared.set_slow_threshold(threshold_ms);
        let attempt = AdminRequest::SetSlowThreshold.attempt(conn);
        self.shared.access_log.changed(attempt, Some(&format!("{threshold_ms} ms")));
        self.reply_with_data(conn, request, tree, &[])
    }

    fn serve_access_report(
        &mut self,
        conn: &mut Conn,
        request: Asked<'_>,
        tree: &DataTree,
    ) -> Taken {
        let path = String::from_utf8_lossy(first_path(request.body).unwrap_or_default());
        match report::report(&path, &self.shared.rules, &self.shared.config, tree) {
            Some(json) => self.reply_with_data(conn, request, tree, json.to_string().as_bytes()),
            None => self.refuse_request(conn, request, tree, ErrorCode::BadArguments),
        }
    }

    fn serve_coverage(&mut self, conn: &mut Conn, request: Asked<'_>, tree: &DataTree) -> Taken {
        let node = String::from_utf8_lossy(first_path(request.body).unwrap_or_default());
        let top = match node.strip_prefix(rbac::COVERAGE_PREFIX) {
            Some("") | None => "/",
            Some(top) => top,
        };
        let coverage = self.shared.rules.access.table().coverage(top);
        self.reply_with_data(conn, request, tree, coverage.name().as_bytes())
    }

    fn serve_kind(&mut self, conn: &mut Conn, request: Asked<'_>, tree: &DataTree) -> Taken {
        let asked = String::from_utf8_lossy(first_path(request.body).unwrap_or_default());
        let path = match asked.strip_prefix(proto::path::KIND_PREFIX) {
            Some("") | None => "/",
            Some(path) => path,
        };
        let node = tree.find(path).map(|id| tree.node(id));
        let rules = &self.shared.rules;
        if node
            .is_some_and(|node| !rules.allows(path, node.acl(), perms::READ, conn.principal().ids))
        {
            return self.refuse_request(conn, request, tree, ErrorCode::NoAuth);
        }
        let kind = match node.map(|node| node.ephemeral_type()) {
            None => "missing".to_owned(),
            Some(EphemeralType::Void) => "persistent".to_owned(),
            Some(EphemeralType::Session) => "ephemeral".to_owned(),
            Some(EphemeralType::Container) => "container".to_owned(),
            Some(EphemeralType::Ttl(ttl_ms)) => format!("ttl {ttl_ms}"),
        };
        self.reply_with_data(conn, request, tree, kind.as_bytes())
    }

    /// Answers a getData or setData for a node that is not in the tree.
    fn reply_with_data(
        &mut self,
        conn: &mut Conn,
        request: Asked<'_>,
        tree: &DataTree,
        json: &[u8],
    ) -> Taken {
        let xid = request.xid;
        let zxid = tree.last_processed();
        let mut frame = Frame::reply(conn.out.buffer(), xid, zxid, ErrorCode::Ok);
        if request.op == OpCode::GetData {
            frame.body().put_buffer(Some(json));
        }
        Stat { data_length: json.len() as i32, ..Stat::default() }.encode(frame.body());
        let bytes = frame.end();
        self.sent(conn, bytes);
        self.answered(conn, request.op, xid, zxid, false, self.now_us);
        Taken::Yes
    }
}
