//! `enableEagerACLCheck`: a member refuses a write without forwarding or proposing it.
//!
//! A learner's tree may be older than the leader's, so the option trades an authoritative answer
//! for an immediate refusal. Source: `ZooKeeperServer.authWriteRequest`.

use proto::{CreateRequest, ErrorCode, Id, OpCode, Request, path, perms};
use tree::DataTree;

use crate::auth::Rules;

/// Checks whether `tree` already denies the request to `ids`. Undecidable cases are left to the
/// leader.
///
/// # Errors
/// What the client is told.
pub(crate) fn check(
    request: &Request<'_>,
    tree: &DataTree,
    rules: &Rules,
    ids: &[Id],
    mut budget_bytes: usize,
) -> Result<(), ErrorCode> {
    let (path, wanted) = match request {
        _ if crate::write::access_node::is_written_by(request) => (None, 0),
        Request::Create(CreateRequest {
            op: OpCode::Create | OpCode::Create2, path, acl, ..
        }) => {
            rules.fix_up(acl.as_ref(), ids, &mut budget_bytes)?;
            (path.as_deref(), perms::CREATE)
        }
        Request::Delete { path, .. } => (path.as_deref(), perms::DELETE),
        Request::SetData { path, .. } => (path.as_deref(), perms::WRITE),
        Request::SetAcl { path, acl, .. } => {
            rules.fix_up(acl.as_ref(), ids, &mut budget_bytes)?;
            (path.as_deref(), perms::ADMIN)
        }
        _ => (None, 0),
    };
    let Some(path) = path else { return Ok(()) };
    let acl_of = |path| tree.find(path).map(|node| tree.node(node).acl());
    match wanted {
        perms::CREATE | perms::DELETE => path::parent(path)
            .and_then(acl_of)
            .map_or(Ok(()), |acl| rules.check_child(path, acl, wanted, ids)),
        _ => acl_of(path).map_or(Ok(()), |acl| rules.check(path, acl, wanted, ids)),
    }
}
