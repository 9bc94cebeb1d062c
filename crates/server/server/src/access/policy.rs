//! The rule that decides who has a capability.
//!
//! Invariant: a right is given only for a secret or a key. An address, an account, a header and the
//! ACL of `/` give none, unless the operator has asked for Java's rule.

use std::fmt;

use config::Config;
use peer::auth::Rules;
use proto::{AclList, Id};
use tls::{ClientAuth, Family};
use tracing::warn;

use super::Capability;
use super::denial::Denial;
use super::open_root::OpenRoot;
use super::principal::Principal;
use crate::settings::has_super_user;

const SUPER_USER_ONLY: &str = "oxkeeper.admin.superUserOnly";
const OPEN_ROOT: &str = "oxkeeper.admin.openRoot";

/// Why a caller has a capability.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Grant {
    SuperUser,
    Role,
    Token,
    /// With `openRoot`: the ACL of `/` names the caller.
    RootAcl,
    /// With `openRoot`: the ACL of `/` admits everybody.
    OpenRoot,
}

impl fmt::Display for Grant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Grant::SuperUser => "the super user",
            Grant::Role => "by a role",
            Grant::Token => "by the server's token",
            Grant::RootAcl => "named in the ACL of /",
            Grant::OpenRoot => "admitted by oxkeeper.admin.openRoot",
        })
    }
}

/// The settings that decide capabilities, fixed at start.
#[derive(Debug, Default)]
pub(crate) struct Policy {
    rules: Rules,
    is_super_user_only: bool,
    open_root: Option<OpenRoot>,
    is_data_open: bool,
    /// There is only a secure client port, and it requires a certificate.
    requires_certificate: bool,
    is_backup_disabled: bool,
    is_restore_disabled: bool,
}

impl Policy {
    pub(crate) fn new(config: &Config, rules: &Rules) -> Self {
        warn_of_switches(config);
        let client_tls = || tls::Settings::read(Family::Clients, |name| config.tls_setting(name));
        Policy {
            rules: rules.clone(),
            is_super_user_only: config.admin.super_user_only,
            open_root: config.admin.open_root.then(|| OpenRoot::new(rules)),
            is_data_open: config.admin.open_data,
            requires_certificate: config.listeners.plain.is_none()
                && config.listeners.secure.is_some()
                && client_tls().map_or(true, |tls| tls.client_auth == ClientAuth::Need),
            is_backup_disabled: !config.admin.snapshot_enabled,
            is_restore_disabled: !config.admin.restore_enabled,
        }
    }

    /// Whether the caller has the capability. `root` is the ACL of `/`, or `None` while the data
    /// is being loaded.
    pub(crate) fn authorize(
        &self,
        caller: Principal<'_>,
        capability: Capability,
        root: Option<&AclList>,
    ) -> Result<Grant, Denial> {
        let grant = self.administrator(caller, capability, root)?;
        match capability {
            Capability::Backup if self.is_backup_disabled => {
                Err(Denial::Disabled { setting: "admin.snapshot.enabled" })
            }
            Capability::Restore if self.is_restore_disabled => {
                Err(Denial::Disabled { setting: "admin.restore.enabled" })
            }
            _ => Ok(grant),
        }
    }

    fn administrator(
        &self,
        caller: Principal<'_>,
        capability: Capability,
        root: Option<&AclList>,
    ) -> Result<Grant, Denial> {
        if caller.is_super_user() {
            return Ok(Grant::SuperUser);
        }
        self.authenticate(caller)?;
        let has_access_control = self.rules.access.is_enabled();
        if has_access_control || !self.is_super_user_only {
            if holds_token(&self.rules, caller) {
                return Ok(Grant::Token);
            }
            let has_role = self.rules.access.table().gives_capability(caller.ids, capability);
            if has_role && self.trusts_users() {
                return Ok(Grant::Role);
            }
        }
        if has_access_control {
            return Err(Denial::NoRole(capability));
        }
        if !self.is_super_user_only {
            let acl = root.ok_or(Denial::Loading)?;
            if let Some(grant) =
                self.open_root.as_ref().and_then(|rule| rule.grant(acl, caller.ids))
            {
                return Ok(grant);
            }
        }
        Err(if self.has_wrong_password(caller, root) {
            Denial::WrongPassword
        } else if self.is_super_user_only {
            Denial::SuperUserOnly
        } else {
            Denial::NotAdministrator
        })
    }

    /// Refuses nodes to a caller of the admin port who has no login that this server can verify. Any
    /// digest is an identity, so the name of a digest user in an ACL is none.
    pub(crate) fn admit_to_nodes(
        &self,
        caller: Principal<'_>,
        root: Option<&AclList>,
    ) -> Result<(), Denial> {
        self.authenticate(caller)?;
        let table = self.rules.access.table();
        let is_stored_user = caller.ids.iter().any(|id| table.password_user(id).is_some());
        if self.is_data_open
            || caller.has_token()
            || caller.has_scheme("x509")
            || (is_stored_user && self.trusts_users())
        {
            return Ok(());
        }
        match self.administrator(caller, Capability::Observe, root) {
            Ok(_) => Ok(()),
            Err(Denial::Loading) => Err(Denial::Loading),
            Err(_) => Err(Denial::LoginRequired),
        }
    }

    /// As [`Policy::authenticate_client`], for the admin port. There the super user passes, as in Java.
    pub(crate) fn authenticate(&self, caller: Principal<'_>) -> Result<(), Denial> {
        if caller.is_super_user() { Ok(()) } else { self.authenticate_client(caller) }
    }

    /// Refuses a caller whom no client port would serve. HTTP has no SASL, so the password of the first
    /// administrator stands for it: a site chooses that by creating one.
    pub(crate) fn authenticate_client(&self, caller: Principal<'_>) -> Result<(), Denial> {
        if caller.has_token() {
            return Ok(());
        }
        let stands_for_sasl = || {
            self.rules.enforced_schemes.iter().any(|scheme| scheme == "sasl")
                && self.trusts_users()
                && self.rules.access.table().has_admin_password(caller.ids)
        };
        if !self.rules.satisfies_enforcement(caller.ids) && !stands_for_sasl() {
            let schemes = self.rules.enforced_schemes.join(" or ");
            return Err(Denial::SchemeRequired { schemes });
        }
        if self.requires_certificate && !caller.has_scheme("x509") {
            return Err(Denial::CertificateRequired);
        }
        Ok(())
    }

    /// Whether stored users can be administrators. Until access control is enabled Java may lead,
    /// and with `skipACL` it lets any client rewrite them.
    fn trusts_users(&self) -> bool {
        self.rules.access.is_enabled() || !self.rules.skip_acl
    }

    pub(crate) fn is_super_user_only(&self) -> bool {
        self.is_super_user_only
    }

    /// Whether the ACL of `/` decides who is an administrator.
    pub(crate) fn follows_root_acl(&self) -> bool {
        self.open_root.is_some() && !self.is_super_user_only && !self.rules.access.is_enabled()
    }

    fn has_wrong_password(&self, caller: Principal<'_>, root: Option<&AclList>) -> bool {
        let digest = caller.ids.iter().rfind(|id| id.scheme() == "digest");
        digest.and_then(|id| self.is_right_password(id.text(), caller.ids, root)) == Some(false)
            || self.rules.has_outdated_login(caller.ids)
    }

    /// Whether a `digest` id has the right password. `None` if its user is neither the super user
    /// nor an administrator by the ACL of `/`: any password is an identity then.
    pub(crate) fn is_right_password(
        &self,
        digest: &str,
        ids: &[Id],
        root: Option<&AclList>,
    ) -> Option<bool> {
        let of_super_user = super_digest_of(&self.rules, digest).map(|known| known == digest);
        let in_root = || self.open_root.as_ref()?.is_right_password(root?, digest, ids);
        // One name may have a password in both places, and either is right.
        of_super_user.max(in_root())
    }
}

/// Whether the token decides for this caller. The commands prove it unasked, so it does not count beside
/// the password of a user whom the server knows: that caller wants to act as this user.
pub(super) fn holds_token(rules: &Rules, caller: Principal<'_>) -> bool {
    let is_known_user = |id: &Id| {
        id.scheme() == "digest"
            && (super_digest_of(rules, id.text()).is_some()
                || rules.access.table().is_in_force(rules.user_name(id)))
    };
    caller.has_token() && !caller.ids.iter().any(is_known_user)
}

/// The super user's digest, if `digest` has that user's name.
fn super_digest_of<'a>(rules: &'a Rules, digest: &str) -> Option<&'a str> {
    let known = rules.digest.as_ref()?.super_digest.as_deref()?;
    (known.split(':').next() == digest.split(':').next()).then_some(known)
}

/// Warns of values of `superUserOnly` and `openRoot` that are mistyped, useless or dangerous.
fn warn_of_switches(config: &Config) {
    let admin = &config.admin;
    if admin.is_super_user_only_mistyped {
        warn!("{SUPER_USER_ONLY} must be true or false, so true is used");
    }
    if admin.super_user_only && !has_super_user(config) {
        warn!(
            "Nobody can administer this server: {SUPER_USER_ONLY} is set, but there is no super \
             user. Set DigestAuthenticationProvider.superDigest"
        );
    }
    if admin.open_root && admin.super_user_only {
        warn!("{OPEN_ROOT} has no effect, because {SUPER_USER_ONLY} is set");
    } else if admin.open_root {
        warn!(
            "{OPEN_ROOT}=true: while / is open to all, anyone who reaches this server is an \
             administrator, and can download or replace all data. Restrict the ACL of /, or \
             configure the super user (DigestAuthenticationProvider.superDigest) and remove the setting"
        );
    }
}

#[cfg(test)]
mod tests {
    use peer::auth::Digest;
    use proto::Acl;

    use super::*;

    const OPEN: &[&str] = &["31 world anyone"];

    fn policy() -> Policy {
        let digest = Digest { super_digest: Some("super:right".into()), ..Digest::default() };
        Policy { rules: Rules { digest: Some(digest), ..Rules::default() }, ..Policy::default() }
    }

    fn id(text: &str) -> Id {
        let (scheme, id) = text.split_once(' ').unwrap_or((text, ""));
        Id::new(scheme, id)
    }

    fn acl(entries: &[&str]) -> AclList {
        let entries = entries.iter().map(|entry| entry.split_once(' ').unwrap());
        Vec::from_iter(
            entries.map(|(perms, who)| Acl { perms: perms.parse().unwrap(), id: id(who) }),
        )
        .into()
    }

    fn with_open_root(policy: Policy) -> Policy {
        Policy { open_root: Some(OpenRoot::new(&policy.rules)), ..policy }
    }

    fn as_caller<T>(ids: &[&str], ask: impl FnOnce(Principal<'_>) -> T) -> T {
        let ids = Vec::from_iter(["ip 127.0.0.1"].iter().chain(ids).map(|text| id(text)));
        ask(Principal { ids: &ids, address: [127, 0, 0, 1].into() })
    }

    fn check(policy: &Policy, root: &[&str], ids: &[&str]) -> Result<Grant, Denial> {
        as_caller(ids, |caller| policy.authorize(caller, Capability::Backup, Some(&acl(root))))
    }

    #[test]
    fn only_a_secret_makes_an_administrator() {
        let mut skipping = policy();
        skipping.rules.skip_acl = true;
        for policy in [policy(), skipping] {
            for root in [OPEN, &[], &["31 digest eve:x"], &["31 ip 127.0.0.1"]] {
                let outcome = |ids| check(&policy, root, ids);
                assert_eq!(outcome(&["digest eve:x"]), Err(Denial::NotAdministrator));
                assert_eq!(outcome(&["token"]), Ok(Grant::Token));
                assert_eq!(outcome(&["super"]), Ok(Grant::SuperUser));
            }
        }
    }

    #[test]
    fn with_open_root_one_identity_needs_all_permissions_of_its_own_to_be_named() {
        let policy = with_open_root(policy());
        let root = ["1 world anyone", "28 digest bob:x", "3 digest eve:x", "28 digest eve:x"];
        assert_eq!(check(&policy, &root, &["digest eve:x"]), Ok(Grant::RootAcl));
        assert_eq!(check(&policy, &root, &["digest bob:x"]), Err(Denial::NotAdministrator));
        assert_eq!(check(&policy, &root, &["digest eve:y"]), Err(Denial::WrongPassword));
        for root in [OPEN, &[], &["3 world anyone", "28 world anyone"], &["31 ip 0.0.0.0/0"]] {
            assert_eq!(check(&policy, root, &[]), Ok(Grant::OpenRoot), "{root:?}");
        }
    }

    #[test]
    fn the_token_does_not_cover_a_wrong_password() {
        let outcome = |id| check(&policy(), OPEN, &["token", id]);
        assert_eq!(outcome("digest super:wrong"), Err(Denial::WrongPassword));
        assert_eq!(outcome("digest app:any"), Ok(Grant::Token));
    }

    #[test]
    fn the_token_stands_for_required_authentication() {
        let mut sasl = with_open_root(policy());
        sasl.rules.enforced_schemes = vec!["sasl".into()];
        let tls = Policy { requires_certificate: true, ..with_open_root(policy()) };
        for policy in [sasl, tls] {
            assert!(check(&policy, OPEN, &[]).unwrap_err().is_unauthenticated());
            assert_eq!(check(&policy, OPEN, &["token"]), Ok(Grant::Token));
        }
    }

    #[test]
    fn super_user_only_overrides_everything_else() {
        let policy = Policy { is_super_user_only: true, ..with_open_root(policy()) };
        assert_eq!(check(&policy, OPEN, &["token"]), Err(Denial::SuperUserOnly));
        assert_eq!(check(&policy, OPEN, &["super"]), Ok(Grant::SuperUser));
    }

    #[test]
    fn the_empty_tree_of_a_loading_server_admits_nobody() {
        let policy = with_open_root(policy());
        let outcome = as_caller(&[], |caller| policy.authorize(caller, Capability::Observe, None));
        assert_eq!(outcome, Err(Denial::Loading));
    }

    #[test]
    fn nodes_need_a_login_that_can_be_verified_or_a_setting() {
        let admit = |policy: &Policy, ids| {
            as_caller(ids, |caller| policy.admit_to_nodes(caller, Some(&acl(OPEN))))
        };
        for ids in [&[][..], &["digest made:up"], &["user made:up"]] {
            assert_eq!(admit(&policy(), ids), Err(Denial::LoginRequired));
            assert_eq!(admit(&Policy { is_data_open: true, ..policy() }, ids), Ok(()));
        }
        for ids in [&["token"], &["super"], &["x509 CN=app"]] {
            assert_eq!(admit(&policy(), ids), Ok(()));
        }
    }

    #[test]
    fn a_password_is_wrong_only_for_a_known_user() {
        let root = acl(&["31 digest eve:old", "1 digest eve:new", "1 digest ev:reads"]);
        let ids = ["super:right", "super:wrong", "eve:old", "eve:new", "eve:wrong", "ev:any"];
        let verdicts =
            |policy: Policy| ids.map(|id| policy.is_right_password(id, &[], Some(&root)));
        let by_root = [Some(true), Some(false), Some(true), Some(true), Some(false), None];
        assert_eq!(verdicts(with_open_root(policy())), by_root);
        assert_eq!(verdicts(policy()), [Some(true), Some(false), None, None, None, None]);
    }
}
