//! What the ACL of `/` says about administrators.

use std::slice;

use peer::auth::{Rules, is_everybody};
use proto::{AclList, Id, perms};

const EACH_PERMISSION: [i32; 5] =
    [perms::READ, perms::WRITE, perms::CREATE, perms::DELETE, perms::ADMIN];

/// The ACL of `/`, split into what it gives to everybody and what it gives to named identities.
#[derive(Debug)]
pub(super) struct RootAcl {
    pub(super) whole: AclList,
    /// Everybody has all permissions.
    pub(super) is_open: bool,
    named: AclList,
}

impl RootAcl {
    pub(super) fn new(acl: &AclList) -> Self {
        let (everybody, named): (Vec<_>, Vec<_>) =
            acl.entries().iter().cloned().partition(|entry| is_everybody(&entry.id));
        let granted = everybody.iter().fold(0, |all, entry| all | entry.perms);
        let is_open = acl.entries().is_empty() || granted & perms::ALL == perms::ALL;
        RootAcl { whole: acl.clone(), is_open, named: named.into() }
    }

    /// Whether entries that are not for everybody give `id` all permissions.
    pub(super) fn names(&self, rules: &Rules, id: &Id) -> bool {
        !self.named.entries().is_empty()
            && has_all_permissions(rules, &self.named, slice::from_ref(id))
    }

    /// Its `digest` entries as `USER:HASH`, and whether each may change the ACL.
    pub(super) fn digests(&self) -> impl Iterator<Item = (&str, bool)> {
        let entries = self.named.entries().iter().filter(|entry| entry.id.scheme() == "digest");
        entries.map(|entry| (entry.id.text(), entry.perms & perms::ADMIN != 0))
    }
}

pub(super) fn has_all_permissions(rules: &Rules, acl: &AclList, ids: &[Id]) -> bool {
    EACH_PERMISSION.into_iter().all(|permission| rules.acl_allows(acl, permission, ids))
}
