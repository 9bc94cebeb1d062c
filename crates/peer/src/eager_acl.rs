//! `enableEagerACLCheck`: a learner refuses a write without forwarding it.
//!
//! The learner's tree may be older than the leader's, so the option trades an authoritative answer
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
    let (guard, wanted) = match request {
        Request::Create(CreateRequest {
            op: OpCode::Create | OpCode::Create2, path, acl, ..
        }) => {
            rules.fix_up(acl.as_ref(), ids, &mut budget_bytes)?;
            (path.as_deref().and_then(path::parent), perms::CREATE)
        }
        Request::Delete { path, .. } => (path.as_deref().and_then(path::parent), perms::DELETE),
        Request::SetData { path, .. } => (path.as_deref(), perms::WRITE),
        Request::SetAcl { path, acl, .. } => {
            rules.fix_up(acl.as_ref(), ids, &mut budget_bytes)?;
            (path.as_deref(), perms::ADMIN)
        }
        _ => (None, 0),
    };
    match guard.and_then(|guard| tree.find(guard)) {
        Some(node) => rules.check(tree.node(node).acl(), wanted, ids),
        None => Ok(()),
    }
}
