//! The ACL of a node while it is being restored.
//!
//! A node's own ACL may forbid the caller to create its children. Such a node first gets that ACL
//! plus an entry for the caller, and a mark by which a later run knows that it is not finished.

use client::{Client, Error, ErrorCode};
use ops::subtree::is_login;
use proto::{Acl, AclList, Id, perms};

fn mark() -> Acl {
    Acl { perms: 0, id: Id::new("ip", "0.0.0.0/32") }
}

/// The identity that names this session in an ACL.
pub(super) async fn caller(client: &Client) -> Result<Id, Error> {
    let ids = match client.who_am_i().await {
        Err(error) if error.code() == ErrorCode::Unimplemented => Vec::new(),
        ids => ids?,
    };
    let address = ids.iter().find(|id| id.scheme() == "ip").filter(|_| !ids.iter().any(is_login));
    Ok(address.cloned().unwrap_or_else(|| Id::new("auth", "")))
}

pub(super) fn temporary(acl: &AclList, caller: &Id) -> AclList {
    let added = [Acl { perms: perms::ALL, id: caller.clone() }, mark()];
    [acl.entries(), &added].concat().into()
}

pub(super) fn is_temporary(acl: &AclList) -> bool {
    acl.entries().contains(&mark())
}

/// Whether anyone may read a node with this ACL, and create and delete its children.
pub(super) fn admits_children(acl: &AclList) -> bool {
    const NEEDED: i32 = perms::READ | perms::CREATE | perms::DELETE;
    acl.entries().iter().any(|entry| entry.id.is_anyone() && entry.perms & NEEDED == NEEDED)
}
