//! The ACL of a node while it is being restored.
//!
//! A node's own ACL may forbid the caller to create its children. Such a node first gets that ACL
//! plus an entry for the caller, and a mark by which a later run knows that it is not finished. The
//! mark names the version of the ACL, so an ACL that somebody has edited since is no longer temporary.

use std::net::Ipv4Addr;

use client::{Client, Error, ErrorCode};
use ops::subtree::{Unguarded, gained_permissions, replace_acl};
use peer::auth::digest_id;
use proto::{Acl, AclList, DigestAlgorithm, Id, Stat, perms};

/// The digest user whose password is [`super::WriteOptions::secret`].
const USER: &str = "oxkeeper-restore";
/// More than [`temporary`] adds to a request.
pub(super) const ADDED_BYTES: usize = 1536;

fn mark(aversion: i32) -> Acl {
    let address = Ipv4Addr::from_bits(aversion.cast_unsigned());
    Acl { perms: 0, id: Id::new("ip", &format!("{address}/32")) }
}

/// Logs in as [`USER`] where that is needed, and returns what names this session in a temporary ACL.
///
/// Its address would admit every account of its host, and its own digest would show the node's owner a
/// hash of its password.
pub(super) async fn log_in(client: &Client, secret: &str) -> Result<Vec<Id>, Error> {
    let ids = match client.who_am_i().await {
        Err(error) if error.code() == ErrorCode::Unimplemented => Vec::new(),
        ids => ids?,
    };
    let has = |is_wanted: fn(&Id) -> bool| ids.iter().any(is_wanted);
    // A server that lists no identities does not know the request.
    let has_password = ids.is_empty() || has(|id| id.scheme() == "digest" && id.text() != USER);
    let login = format!("{USER}:{secret}");
    if has_password || !has(|id| matches!(id.scheme(), "sasl" | "x509")) {
        client.add_auth("digest", login.as_bytes()).await?;
    }
    if !has_password {
        return Ok(vec![Id::new("auth", "")]);
    }
    // `auth` would name that password too, and a client cannot ask for the servers' `digestAlg`.
    Ok(DigestAlgorithm::ALL.map(|it| Id::new("digest", &digest_id(it, &login))).into())
}

/// The error of [`replace`] if it has closed a node.
pub(super) const CLOSED: ErrorCode = ErrorCode::RuntimeInconsistency;
/// What then follows the node's path in a warning.
pub(super) const CLOSED_WARNING: &str = "was replaced by another client at the last moment, and has lost \
 that client's ACL; it admits only the logins of this restore until you set one";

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
        let closed = vec![Acl { perms: perms::ALL, id: Id::new("auth", "") }].into();
        if client.set_acl(path, &closed, Some(seen.aversion.wrapping_add(1))).await.is_ok() {
            return Err(Error::new(CLOSED).at(path));
        }
    }
    outcome
}

/// `aversion` is the version that the ACL will have.
pub(super) fn temporary(acl: &AclList, caller: &[Id], aversion: i32) -> AclList {
    let added = caller.iter().map(|id| Acl { perms: perms::ALL, id: id.clone() });
    Vec::from_iter(acl.entries().iter().cloned().chain(added).chain([mark(aversion)])).into()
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
