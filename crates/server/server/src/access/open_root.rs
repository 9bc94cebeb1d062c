//! Java's rule for administrators, which applies only with `oxkeeper.admin.openRoot`: whoever has all
//! permissions on `/` is one.

use std::slice;
use std::sync::{Arc, Mutex, PoisonError};

use peer::auth::{Rules, is_everybody, stored_user_id};
use proto::{AclList, Id, perms};

use super::policy::Grant;

const EACH_PERMISSION: [i32; 5] =
    [perms::READ, perms::WRITE, perms::CREATE, perms::DELETE, perms::ADMIN];

/// Decides by the ACL of `/`.
#[derive(Debug)]
pub(super) struct OpenRoot {
    /// The server's rules without `skipACL`, under which every identity would count as named.
    rules: Rules,
    skips_acls: bool,
    /// The last ACL of `/`, analyzed. It is cached, because any client may have made that ACL long.
    last: Mutex<Option<Arc<RootAcl>>>,
}

/// The ACL of `/`, split into what it gives to everybody and what it gives to named identities.
#[derive(Debug)]
struct RootAcl {
    whole: AclList,
    /// Everybody has all permissions.
    is_open: bool,
    named: AclList,
}

impl OpenRoot {
    pub(super) fn new(rules: &Rules) -> Self {
        let skips_acls = rules.skip_acl;
        OpenRoot {
            rules: Rules { skip_acl: false, ..rules.clone() },
            skips_acls,
            last: Mutex::default(),
        }
    }

    /// Why the ACL makes these identities an administrator, if it does.
    pub(super) fn grant(&self, acl: &AclList, ids: &[Id]) -> Option<Grant> {
        let root = self.analyze(acl);
        let names = |id| self.has_all_permissions(&root.named, slice::from_ref(id));
        if !root.named.entries().is_empty() && ids.iter().any(names) {
            Some(Grant::RootAcl)
        } else if self.skips_acls || self.has_all_permissions(&root.whole, ids) {
            Some(Grant::OpenRoot)
        } else {
            None
        }
    }

    /// Whether a `digest` id has the password that the ACL names. `None` unless its user has ADMIN,
    /// and while `/` is open to all: a stranger must not slow down a user by naming it there.
    pub(super) fn is_right_password(
        &self,
        acl: &AclList,
        digest: &str,
        ids: &[Id],
    ) -> Option<bool> {
        let root = self.analyze(acl);
        if root.is_open || self.skips_acls {
            return None;
        }
        let name = digest.split(':').next()?;
        let table = self.rules.access.table();
        // The ACL names a stored user without a hash.
        let is_verified = ids.iter().any(|id| table.password_user(id) == Some(name));
        let stored = is_verified.then(|| stored_user_id(name));
        let mut is_protected = false;
        let mut is_right = false;
        for entry in root.named.entries().iter().filter(|entry| entry.id.scheme() == "digest") {
            let known = entry.id.text();
            is_protected |=
                entry.perms & perms::ADMIN != 0 && known.split(':').next() == Some(name);
            is_right |= known == digest || Some(known) == stored.as_deref();
        }
        is_protected.then_some(is_right)
    }

    fn has_all_permissions(&self, acl: &AclList, ids: &[Id]) -> bool {
        EACH_PERMISSION.into_iter().all(|permission| self.rules.acl_allows(acl, permission, ids))
    }

    fn analyze(&self, acl: &AclList) -> Arc<RootAcl> {
        let mut last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        last.take_if(|last| last.whole != *acl);
        last.get_or_insert_with(|| Arc::new(RootAcl::new(acl))).clone()
    }
}

impl RootAcl {
    fn new(acl: &AclList) -> Self {
        let (everybody, named): (Vec<_>, Vec<_>) =
            acl.entries().iter().cloned().partition(|entry| is_everybody(&entry.id));
        let granted = everybody.iter().fold(0, |all, entry| all | entry.perms);
        let is_open = acl.entries().is_empty() || granted & perms::ALL == perms::ALL;
        RootAcl { whole: acl.clone(), is_open, named: named.into() }
    }
}
