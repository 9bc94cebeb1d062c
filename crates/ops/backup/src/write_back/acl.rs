//! The ACL of a node while it is being restored.
//!
//! A node's own ACL may forbid the caller to create its children. Such a node first gets that ACL
//! plus an entry for the caller, and a mark by which a later run knows that it is not finished. The
//! mark names the version of the ACL, so an ACL that somebody has edited since is no longer temporary.

use std::net::Ipv4Addr;

use client::{Client, Error, ErrorCode};
use ops::subtree::{Unguarded, gained_permissions, is_login, replace_acl};
use proto::{Acl, AclList, Id, Stat, perms};

fn mark(aversion: i32) -> Acl {
    let address = Ipv4Addr::from_bits(aversion.cast_unsigned());
    Acl { perms: 0, id: Id::new("ip", &format!("{address}/32")) }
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

/// The error of [`replace`] if it has closed a node.
pub(super) const CLOSED: ErrorCode = ErrorCode::RuntimeInconsistency;
/// What then follows the node's path in a warning.
pub(super) const CLOSED_WARNING: &str = "was replaced by another client at the last moment, and has lost \
 that client's ACL; it admits only you until you set one";

/// As [`replace_acl`]. Under a leader without guards the write may reach a later node of that name,
/// whose own ACL is then unknown. That node is closed to all but the caller, so that it opens to nobody.
pub(super) async fn replace(
    client: &Client,
    path: &str,
    seen: &Stat,
    acl: &AclList,
    unguarded: Unguarded,
) -> Result<Stat, Error> {
    let outcome = replace_acl(client, path, seen, acl, unguarded).await;
    if outcome.as_ref().is_err_and(|error| error.code() == ErrorCode::DataInconsistency) {
        let closed = vec![Acl { perms: perms::ALL, id: caller(client).await? }].into();
        if client.set_acl(path, &closed, Some(seen.aversion.wrapping_add(1))).await.is_ok() {
            return Err(Error::new(CLOSED).at(path));
        }
    }
    outcome
}

/// `aversion` is the version that the ACL will have.
pub(super) fn temporary(acl: &AclList, caller: &Id, aversion: i32) -> AclList {
    let added = [Acl { perms: perms::ALL, id: caller.clone() }, mark(aversion)];
    [acl.entries(), &added].concat().into()
}

/// The same temporary ACL for the version after `aversion`.
pub(super) fn renewed(acl: &AclList, aversion: i32) -> AclList {
    let renew =
        |entry: &Acl| if *entry == mark(aversion) { mark(aversion + 1) } else { entry.clone() };
    Vec::from_iter(acl.entries().iter().map(renew)).into()
}

/// Allows what both ACLs allow.
pub(super) fn common(one: &AclList, other: &AclList) -> AclList {
    let within = |entry: &Acl, limit: &AclList| {
        let beyond = gained_permissions(limit, &vec![entry.clone()].into());
        Acl { perms: entry.perms & !beyond, id: entry.id.clone() }
    };
    let of_one = one.entries().iter().map(|entry| within(entry, other));
    let of_other = other.entries().iter().map(|entry| within(entry, one));
    Vec::from_iter(of_one.chain(of_other).filter(|entry| entry.perms != 0)).into()
}

pub(super) fn is_temporary(acl: &AclList, stat: &Stat) -> bool {
    acl.entries().contains(&mark(stat.aversion))
}

/// Whether anyone may read a node with this ACL, and create and delete its children.
pub(super) fn admits_children(acl: &AclList) -> bool {
    const NEEDED: i32 = perms::READ | perms::CREATE | perms::DELETE;
    acl.entries().iter().any(|entry| entry.id.is_anyone() && entry.perms & NEEDED == NEEDED)
}
