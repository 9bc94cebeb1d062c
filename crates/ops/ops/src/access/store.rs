//! Reads and changes the znode of users and roles.

use client::{Client, Error, ErrorCode, NewNode};
use rbac::{Document, NODE};

use super::report::{self, Status};
use super::{Edit, Plan};
use crate::{Failure, FailureKind};

/// How often a change is tried while others change the node too.
const ATTEMPTS: usize = 100;
/// Leaves room in a request of the default `jute.maxbuffer`.
const DOCUMENT_MAX_BYTES: usize = 1_000_000;

/// The users and roles that an ensemble has stored.
pub struct Stored {
    pub document: Document,
    /// The status of the server that they were read from.
    pub status: Status,
    node: Node,
}

#[derive(Clone, Copy)]
enum Node {
    Missing,
    /// An ordinary client has created the node, and servers ignore it.
    Foreign,
    Version(i32),
}

pub async fn read(client: &Client) -> Result<Stored, Failure> {
    // No limit applies to requests for this node.
    client.sync(NODE).await.map_err(explain)?;
    let status = report::status(client).await?;
    let acl = client.acl(NODE);
    let data = client.get(NODE);
    let (document, node) = match (acl.await, data.await) {
        (Err(error), _) | (_, Err(error)) if error.code() == ErrorCode::NoNode => {
            (Document::default(), Node::Missing)
        }
        (Err(error), _) | (_, Err(error)) => return Err(explain(error)),
        (Ok((acl, _)), Ok((data, stat))) => {
            match Document::of_node(&acl, (&data).into(), stat.mzxid) {
                None => (Document::default(), Node::Foreign),
                Some(Ok(document)) => (document, Node::Version(stat.version)),
                Some(Err(why)) => return Err(Failure::new(format!("cannot use {NODE}: {why}"))),
            }
        }
    };
    Ok(Stored { document, status, node })
}

/// Makes the change atomically, after `agree` has accepted its plan. Returns the new state.
pub async fn change<F: Future<Output = Result<(), Failure>>>(
    client: &Client,
    edit: &Edit,
    agree: impl Fn(Plan) -> F,
) -> Result<Stored, Failure> {
    let mut agreed = None;
    for _ in 0..ATTEMPTS {
        let old = read(client).await?;
        let mut document = old.document.clone();
        edit.apply(&mut document, edit.password(&old.document).await, old.status.time_ms)?;
        if document == old.document {
            return Ok(old);
        }
        document.keep_history_closed(&old.document);
        let has_super_user = old.status.has_super_user;
        if document.mode == rbac::Mode::Enabled
            && !has_super_user
            && document.administrators().next().is_none()
        {
            return Err(lock_out());
        }
        let is_enabling =
            document.mode == rbac::Mode::Enabled && old.document.mode != document.mode;
        let unprotected = if is_enabling {
            super::plan::unprotected_paths(client, &document).await
        } else {
            Vec::new()
        };
        let plan = Plan::of(&edit.change, &old.document, &document, &old.status, &unprotected);
        if let Some(plan) = plan.filter(|plan| agreed.as_ref() != Some(plan)) {
            agree(plan.clone()).await?;
            agreed = Some(plan);
        }
        match write(client, &encode(&document)?, old.node).await {
            Ok(()) => return Ok(Stored { document, ..old }),
            Err(error) if is_conflict(&error) => {}
            Err(error) => return Err(explain(error)),
        }
    }
    Err(Failure::new(format!("{NODE} keeps changing; try again")))
}

fn encode(document: &Document) -> Result<Vec<u8>, Failure> {
    let max_bytes = DOCUMENT_MAX_BYTES + document.former.encoded_bytes();
    Some(document.encode()).filter(|bytes| bytes.len() <= max_bytes).ok_or_else(|| {
        let text = format!("users and roles would exceed {DOCUMENT_MAX_BYTES} bytes; remove some");
        Failure::new(text).with_kind(FailureKind::Limit)
    })
}

async fn write(client: &Client, bytes: &[u8], node: Node) -> Result<(), Error> {
    match node {
        Node::Version(version) => return client.set(NODE, bytes, Some(version)).await.map(drop),
        Node::Foreign => client.delete(NODE, None).await?,
        Node::Missing => {}
    }
    client.create(NODE, NewNode::from(bytes).acl(rbac::node_acl())).await.map(drop)
}

fn is_conflict(error: &Error) -> bool {
    matches!(error.code(), ErrorCode::BadVersion | ErrorCode::NodeExists | ErrorCode::NoNode)
}

fn lock_out() -> Failure {
    let text = "nobody could disable access control again, so nothing was changed. That takes a super \
                user in the leader's configuration, or a user with all capabilities who has a \
                password that does not expire, or whose principal, certificate or address the \
                caller has: oxkeeper access init NAME creates one";
    Failure::new(text).with_kind(FailureKind::LockOut)
}

pub(crate) fn explain(error: Error) -> Failure {
    let (message, kind) = match error.code() {
        ErrorCode::InvalidAcl => return lock_out(),
        ErrorCode::NoAuth => (
            "only an administrator may see or change users and roles, and the password may be wrong \
             or missing; pass --auth for the super user or for a user with all capabilities. Without \
             either, run it on the server's machine as root or as the server's user; there, oxkeeper \
             access init NAME creates an administrator for other machines. \
             The server's log has the exact reason"
                .to_owned(),
            FailureKind::NoPermission,
        ),
        ErrorCode::Unimplemented => (
            "nothing was changed: the leader or another member is down, or is Apache ZooKeeper, \
             which would let everybody in. See oxkeeper member list and the leader's \
             log"
                .to_owned(),
            FailureKind::Unsupported,
        ),
        ErrorCode::NotEmpty => (
            format!("somebody else has made {NODE}; remove it with: oxkeeper cli deleteall {NODE}"),
            FailureKind::NotEmpty,
        ),
        _ => return error.into(),
    };
    Failure { code: Some(error.code()), ..Failure::new(message).with_kind(kind) }
}
