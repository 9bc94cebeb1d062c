//! Requests that only an administrator may make: changing the limits, and reading the load.
//!
//! No limit applies to them, so an administrator can always undo one.

use std::sync::Arc;

use jute::Put;
use peer::Frame;
use peer::auth::Rules;
use proto::{ErrorCode, Id, OpCode, Stat, perms};
use tenancy::limits;
use tenancy::query::{self, Query};
use tracing::warn;
use tree::{DataTree, NodeId};

use super::admission::Asked;
use super::delay::Wait;
use super::report::ReportJob;
use crate::clients::conn::Conn;
use crate::clients::requests::{RequestHandler, Taken};
use crate::observe::load::{first_path, for_each_part};

const PARENT: &[u8] = b"/zookeeper";
/// How often a connection looks whether its report is ready.
const REPORT_POLL_US: i64 = 5000;

/// What becomes of a request that [`concerns_administration`].
pub(super) enum Administration {
    /// It proceeds without limits.
    Exempt,
    /// It is limited like any other.
    Ordinary,
    /// It has been answered, or must wait.
    Handled(Taken),
}

/// A cheap filter for every request.
#[inline]
pub(super) fn concerns_administration(Asked { op, body, .. }: Asked<'_>) -> bool {
    if op == OpCode::Multi {
        let mut has_limits = false;
        for_each_part(op, body, |part| has_limits |= is_limits(part.path));
        return has_limits;
    }
    let Some(path) = first_path(body).filter(|path| path.starts_with(PARENT)) else { return false };
    match op {
        OpCode::GetData if query::is_node(path) => true,
        // The parent's ACL could keep administrators from deleting the limits.
        OpCode::SetAcl if path == PARENT => true,
        _ => op.path_access().is_some() && is_limits(path),
    }
}

impl RequestHandler<'_> {
    pub(super) fn administer(
        &mut self,
        conn: &mut Conn,
        request: Asked<'_>,
        tree: &DataTree,
    ) -> Administration {
        // Earlier requests may change the root's ACL, and their replies come first.
        if conn.fence.with_core() > 0 {
            return Administration::Handled(self.delay(conn, Wait::Replies));
        }
        let path = first_path(request.body).unwrap_or_default();
        let is_report = request.op == OpCode::GetData && query::is_node(path);
        let is_parent = request.op == OpCode::SetAcl && path == PARENT;
        if is_parent && tree.find(limits::NODE).is_none() {
            return Administration::Ordinary;
        }
        if is_administrator(tree, &self.shared.rules, &conn.ids) {
            let mut names_others = false;
            for_each_part(request.op, request.body, |part| names_others |= !is_limits(part.path));
            return match (is_report, names_others) {
                (true, _) => Administration::Handled(self.serve_report(conn, request, path, tree)),
                (false, true) => Administration::Ordinary,
                (false, false) => Administration::Exempt,
            };
        }
        if !is_report && !request.op.is_write() {
            return Administration::Ordinary;
        }
        if !is_report && self.clients.tenants.refusal_log.should_log("permission", conn.ip()) {
            warn!(
                "Session {} from {} may not change the limits in {}: that needs all permissions \
                 on /",
                conn.session_text(),
                net::java_address(conn.address),
                limits::NODE
            );
        }
        Administration::Handled(self.refuse_request(conn, request, tree, ErrorCode::NoAuth))
    }

    /// Another thread builds the report, while the connection waits as for a rate.
    fn serve_report(
        &mut self,
        conn: &mut Conn,
        request: Asked<'_>,
        path: &[u8],
        tree: &DataTree,
    ) -> Taken {
        if conn.tenant.report.is_none() {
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

/// As on the admin port, an administrator has all permissions on the root.
fn is_administrator(tree: &DataTree, rules: &Rules, ids: &[Id]) -> bool {
    let acl = tree.node(NodeId::ROOT).acl();
    let each = [perms::READ, perms::WRITE, perms::CREATE, perms::DELETE, perms::ADMIN];
    each.into_iter().all(|perm| rules.check(acl, perm, ids).is_ok())
}
