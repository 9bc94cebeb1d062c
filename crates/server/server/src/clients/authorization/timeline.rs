//! Puts an administrator's write into the timeline, with what it changes, once it has succeeded.

use admin_types::limits;
use proto::jute::Reader;
use proto::{MultiHeader, OpCode, ReplyHeader};
use tree::DataTree;

use crate::access::differences::{self, Difference};
use crate::clients::connection::state::Conn;
use crate::clients::requests::handler::{Asked, RequestHandler};
use crate::observe::audit::Outcome;
use crate::observe::load::{first_path, for_each_part};

impl RequestHandler<'_> {
    /// Records the pending event if this reply is a success. An administrator's write waits for all
    /// earlier replies, so the next reply is its own.
    #[inline]
    pub(in crate::clients) fn record_change(&self, conn: &mut Conn, op: OpCode, frame: &[u8]) {
        if let Some(write) = conn.administration.write.take()
            && has_succeeded(op, frame)
        {
            self.shared.access_log.written(&write, Outcome::Success);
        }
    }

    /// Records the pending event of a closed connection: disconnecting must not hide a change.
    pub(in crate::clients) fn record_unanswered_change(&self, conn: &mut Conn) {
        if let Some(write) = conn.administration.write.take() {
            self.shared.access_log.written(&write, Outcome::Invoked);
        }
    }
}

/// Whether a reply is a success. In a failed multi every part is an error, so the first decides.
fn has_succeeded(op: OpCode, frame: &[u8]) -> bool {
    let mut reader = Reader::new(frame.get(4..).unwrap_or_default());
    ReplyHeader::decode(&mut reader).is_ok_and(|header| header.err == 0)
        && (op != OpCode::Multi
            || MultiHeader::decode(&mut reader).is_ok_and(|header| header.op != -1))
}

/// What a request would change in `tree`. Of a multi it describes the last write of the users and
/// roles, or else the last operation.
pub(super) fn describe(request: Asked<'_>, tree: &DataTree) -> Vec<Difference> {
    let mut last = None;
    let mut of_users = None;
    for_each_part(request.op, request.body, |part| {
        last = Some(part);
        if rbac::is_node(part.path) && part.op != OpCode::Check {
            of_users = Some(part);
        }
    });
    let Some(part) = of_users.or(last) else {
        return vec![Difference::new(format!("{:?}", request.op))];
    };
    let path = String::from_utf8_lossy(part.path);
    let old = tree.find(&path).and_then(|id| tree.node(id).data().bytes()).unwrap_or_default();
    let new = match part.op {
        // The data is encoded like a path.
        OpCode::Create | OpCode::Create2 | OpCode::SetData => first_path(part.fields),
        OpCode::Delete => None,
        _ => Some(old),
    };
    let versions = [old, new.unwrap_or_default()];
    let changes = match &*path {
        limits::NODE => {
            let [old, new] = versions.map(|data| limits::Document::parse(data).unwrap_or_default());
            Vec::from_iter(changed_limits(&old, &new))
        }
        rbac::NODE => {
            let [old, new] = versions.map(|data| rbac::Document::decode(data).unwrap_or_default());
            differences::between(&old, &new)
        }
        _ => Vec::new(),
    };
    if changes.is_empty() {
        vec![Difference::new(format!("{:?} {path}", part.op))]
    } else {
        changes
    }
}

fn changed_limits(old: &limits::Document, new: &limits::Document) -> Option<Difference> {
    let mut changes = Vec::new();
    for (tenant, limits) in &new.tenants {
        match old.tenants.get(tenant) {
            None => changes.push(format!("added {tenant} ({limits})")),
            Some(before) if before != limits => {
                changes.push(format!("changed {tenant} ({limits})"))
            }
            Some(_) => {}
        }
    }
    let removed = old.tenants.keys().filter(|tenant| !new.tenants.contains_key(tenant));
    changes.extend(removed.map(|tenant| format!("removed {tenant}")));
    (!changes.is_empty()).then(|| Difference::new(changes.join(", ")))
}
