//! The rule that decides who has a capability.
//!
//! Invariant: nothing that an ordinary client can write through an Oxkeeper server gives it more
//! rights than Java would. Any client may have written the ACL of `/`, so by itself that ACL opens
//! only Java's admin commands.

use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};

use config::Config;
use peer::auth::{Rules, stored_user_id};
use proto::{AclList, Id};
use tls::{ClientAuth, Family};
use tracing::warn;

use super::Capability;
use super::denial::Denial;
use super::principal::{Origin, Principal};
use super::root_acl::{RootAcl, has_all_permissions};
use crate::settings::has_super_user;

const SUPER_USER_ONLY: &str = "oxkeeper.admin.superUserOnly";
const OPEN_ROOT: &str = "oxkeeper.admin.openRoot";

/// Why a caller has a capability.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Grant {
    SuperUser,
    Role,
    RootAcl,
    OwnMachine,
    OpenRoot,
}

impl fmt::Display for Grant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Grant::SuperUser => "the super user",
            Grant::Role => "by a role",
            Grant::RootAcl => "named in the ACL of /",
            Grant::OwnMachine => "on the server's own machine",
            Grant::OpenRoot => "admitted by oxkeeper.admin.openRoot",
        })
    }
}

/// Where a capability is used.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Interface {
    /// An admin command that Java has too, and gives to whoever has all permissions on `/`.
    JavaCommand,
    /// A route or a znode that only Oxkeeper has.
    Oxkeeper,
}

/// The settings that decide capabilities, fixed at start.
#[derive(Debug, Default)]
pub(crate) struct Policy {
    /// The server's rules without `skipACL`, under which every identity would count as named.
    rules: Rules,
    skips_acls: bool,
    is_super_user_only: bool,
    trusts_open_root: bool,
    /// There is only a secure client port, and it requires a certificate.
    requires_certificate: bool,
    is_backup_disabled: bool,
    is_restore_disabled: bool,
    /// The last ACL of `/`, analyzed. It is cached, because any client may have made that ACL long.
    root: Mutex<Option<Arc<RootAcl>>>,
}

impl Policy {
    pub(crate) fn new(config: &Config, rules: &Rules) -> Self {
        warn_of_switches(config);
        let client_tls = || tls::Settings::read(Family::Clients, |name| config.tls_setting(name));
        Policy {
            rules: Rules { skip_acl: false, ..rules.clone() },
            skips_acls: rules.skip_acl,
            is_super_user_only: config.admin.super_user_only,
            trusts_open_root: config.admin.open_root,
            requires_certificate: config.listeners.plain.is_none()
                && config.listeners.secure.is_some()
                && client_tls().map_or(true, |tls| tls.client_auth == ClientAuth::Need),
            is_backup_disabled: !config.admin.snapshot_enabled,
            is_restore_disabled: !config.admin.restore_enabled,
            root: Mutex::default(),
        }
    }

    /// Whether the caller has the capability. `root` is the ACL of `/`, or `None` while the data
    /// is being loaded.
    pub(crate) fn authorize(
        &self,
        caller: Principal<'_>,
        capability: Capability,
        interface: Interface,
        root: Option<&AclList>,
    ) -> Result<Grant, Denial> {
        let has_wrong_password = || {
            let digest = caller.ids.iter().rfind(|id| id.scheme() == "digest");
            digest.and_then(|id| self.is_right_password(id.text(), caller.ids, root)) == Some(false)
                || self.rules.has_outdated_login(caller.ids)
        };
        let grant = match self.administrator(caller, capability, interface, root) {
            outcome if self.rules.access.is_enabled() => outcome,
            Err(Denial::Loading) => Err(Denial::Loading),
            Ok(grant) if self.trusts_open_root => Ok(grant),
            // A password that seems to work here would fail from any other machine.
            Ok(Grant::OwnMachine) | Err(_) if has_wrong_password() => Err(Denial::WrongPassword),
            outcome => outcome,
        }?;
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
        interface: Interface,
        root: Option<&AclList>,
    ) -> Result<Grant, Denial> {
        if caller.is_super_user() {
            return Ok(Grant::SuperUser);
        }
        self.authenticate(caller)?;
        let has_role = caller.is_given(capability, &self.rules.access.table());
        // Nothing else counts: anybody may have named itself in the ACL of an open root.
        if self.rules.access.is_enabled() {
            return has_role.then_some(Grant::Role).ok_or(Denial::NoRole(capability));
        }
        if self.is_super_user_only {
            return Err(Denial::SuperUserOnly);
        }
        if has_role && self.trusts_users() {
            return Ok(Grant::Role);
        }
        let root = self.root_acl(root.ok_or(Denial::Loading)?);
        let is_named = caller.own_ids().any(|id| root.names(&self.rules, id));
        let is_local = caller.origin.is_local() && !self.requires_authentication();
        // An application that merely shares the machine may change no more than Java would let it.
        let exceeds_java = interface != Interface::JavaCommand
            && matches!(capability, Capability::Operate | Capability::Administer);
        let is_trusted = is_local && (!exceeds_java || caller.origin == Origin::ServerAccount);
        if is_named && (is_trusted || self.trusts_open_root || interface == Interface::JavaCommand)
        {
            return Ok(Grant::RootAcl);
        }
        let is_open = root.is_open || self.skips_acls;
        if is_open && is_trusted {
            return Ok(Grant::OwnMachine);
        }
        if self.trusts_open_root
            && (self.skips_acls || has_all_permissions(&self.rules, &root.whole, caller.ids))
        {
            return Ok(Grant::OpenRoot);
        }
        if is_local && (is_named || is_open) {
            Err(Denial::OtherAccount)
        } else if is_named {
            Err(Denial::OnlyNamed)
        } else if is_open && !self.requires_authentication() {
            Err(Denial::NotLocal)
        } else {
            Err(Denial::NotNamed)
        }
    }

    /// As [`Policy::authenticate_client`], for the admin port. There the super user passes, as in Java.
    pub(crate) fn authenticate(&self, caller: Principal<'_>) -> Result<(), Denial> {
        if caller.is_super_user() { Ok(()) } else { self.authenticate_client(caller) }
    }

    /// Refuses a caller whom no client port would serve. HTTP has no SASL, so the password of the first
    /// administrator stands for it: a site chooses that by creating one.
    pub(crate) fn authenticate_client(&self, caller: Principal<'_>) -> Result<(), Denial> {
        let stands_for_sasl = || {
            self.rules.enforced_schemes.iter().any(|scheme| scheme == "sasl")
                && self.trusts_users()
                && self.rules.access.table().has_admin_password(caller.ids)
        };
        if !self.rules.satisfies_enforcement(caller.ids) && !stands_for_sasl() {
            let schemes = self.rules.enforced_schemes.join(" or ");
            return Err(Denial::SchemeRequired { schemes });
        }
        if self.requires_certificate && !caller.ids.iter().any(|id| id.scheme() == "x509") {
            return Err(Denial::CertificateRequired);
        }
        Ok(())
    }

    /// Whether stored users can be administrators. Until access control is enabled Java may lead,
    /// and with `skipACL` it lets any client rewrite them.
    fn trusts_users(&self) -> bool {
        self.rules.access.is_enabled() || !self.skips_acls
    }

    fn requires_authentication(&self) -> bool {
        self.requires_certificate || !self.rules.enforced_schemes.is_empty()
    }

    pub(crate) fn is_super_user_only(&self) -> bool {
        self.is_super_user_only
    }

    /// Whether everybody has all permissions on `/`.
    pub(crate) fn is_root_open(&self, root: &AclList) -> bool {
        self.skips_acls || self.root_acl(root).is_open
    }

    /// Whether a `digest` id has the right password. `None` if its user is neither the super user
    /// nor has ADMIN on `/`: any password is an identity then. `ids` tell whether it is the present
    /// password of a stored user, whom that ACL names without a hash.
    pub(crate) fn is_right_password(
        &self,
        digest: &str,
        ids: &[Id],
        root: Option<&AclList>,
    ) -> Option<bool> {
        let root = root.map(|root| self.root_acl(root));
        let super_digest = self.rules.digest.as_ref().and_then(|rule| rule.super_digest.as_deref());
        let in_root = root.iter().flat_map(|root| root.digests());
        let table = self.rules.access.table();
        let name = digest.split(':').next();
        let is_verified = ids.iter().any(|id| table.password_user(id) == name);
        let stored = name.filter(|_| is_verified).map(stored_user_id);
        let mut is_protected = false;
        let mut is_right = false;
        for (known, is_administrator) in
            super_digest.map(|digest| (digest, true)).into_iter().chain(in_root)
        {
            is_protected |= is_administrator && known.split(':').next() == name;
            is_right |= known == digest || Some(known) == stored.as_deref();
        }
        is_protected.then_some(is_right)
    }

    fn root_acl(&self, acl: &AclList) -> Arc<RootAcl> {
        let mut last = self.root.lock().unwrap_or_else(PoisonError::into_inner);
        last.take_if(|last| last.whole != *acl);
        last.get_or_insert_with(|| Arc::new(RootAcl::new(acl))).clone()
    }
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

    use super::Origin::{Local, Proxy, Remote, ServerAccount};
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

    /// Decides about one of Java's admin commands.
    fn check(
        policy: &Policy,
        root: &[&str],
        ids: &[&str],
        origin: Origin,
    ) -> Result<Grant, Denial> {
        check_at(Interface::JavaCommand, policy, root, ids, origin)
    }

    fn check_at(
        interface: Interface,
        policy: &Policy,
        root: &[&str],
        ids: &[&str],
        origin: Origin,
    ) -> Result<Grant, Denial> {
        let ids = Vec::from_iter(["ip 192.0.2.2"].iter().chain(ids).map(|text| id(text)));
        let caller = Principal { ids: &ids, address: [192, 0, 2, 2].into(), origin };
        policy.authorize(caller, Capability::Operate, interface, Some(&acl(root)))
    }

    #[test]
    fn an_open_root_admits_only_the_own_machine_however_it_is_written() {
        let split = ["3 world anyone", "28 world anyone", "1 digest other:x"];
        for root in [OPEN, &[], &split, &["31 ip 0.0.0.0/0"], &["31 ip 10.0.0.0/+0"]] {
            assert_eq!(check(&policy(), root, &[], Local), Ok(Grant::OwnMachine), "{root:?}");
            for origin in [Remote, Proxy] {
                let outcome = check(&policy(), root, &["digest made:up"], origin);
                assert_eq!(outcome, Err(Denial::NotLocal), "{root:?}");
            }
        }
    }

    #[test]
    fn one_named_identity_needs_all_permissions_of_its_own() {
        let root = [
            "1 world anyone",
            "30 digest bob:x",
            "3 digest eve:x",
            "28 digest eve:x",
            "1 ip 192.0.2.2",
        ];
        assert_eq!(check(&policy(), &root, &["digest eve:x"], Proxy), Ok(Grant::RootAcl));
        assert_eq!(check(&policy(), &root, &["digest bob:x"], Local), Err(Denial::NotNamed));
        assert_eq!(check(&policy(), &root, &["digest eve:y"], Local), Err(Denial::WrongPassword));
    }

    #[test]
    fn beyond_javas_commands_a_named_identity_needs_the_own_machine_or_the_setting() {
        let outcome = |policy: &Policy, origin| {
            check_at(Interface::Oxkeeper, policy, &["31 digest eve:x"], &["digest eve:x"], origin)
        };
        assert_eq!(outcome(&policy(), Remote), Err(Denial::OnlyNamed));
        assert_eq!(outcome(&policy(), Proxy), Err(Denial::OnlyNamed));
        assert_eq!(outcome(&policy(), ServerAccount), Ok(Grant::RootAcl));
        let trusting = Policy { trusts_open_root: true, ..policy() };
        assert_eq!(outcome(&trusting, Remote), Ok(Grant::RootAcl));
        let mut enforcing = policy();
        enforcing.rules.enforced_schemes = vec!["digest".into()];
        assert_eq!(outcome(&enforcing, ServerAccount), Err(Denial::OnlyNamed));
    }

    #[test]
    fn roles_members_and_limits_are_not_for_other_accounts_of_the_own_machine() {
        let ids = [id("digest eve:x")];
        for (root, grant) in [(OPEN, Grant::OwnMachine), (&["31 digest eve:x"], Grant::RootAcl)] {
            let outcome = |origin, capability| {
                let caller = Principal { ids: &ids, address: [127, 0, 0, 1].into(), origin };
                policy().authorize(caller, capability, Interface::Oxkeeper, Some(&acl(root)))
            };
            for capability in [Capability::Administer, Capability::Operate] {
                assert_eq!(outcome(Local, capability), Err(Denial::OtherAccount));
                assert_eq!(outcome(ServerAccount, capability), Ok(grant));
            }
        }
    }

    #[test]
    fn a_wrong_password_is_refused_on_the_own_machine_too() {
        let outcome = |id| check(&policy(), OPEN, &[id], Local);
        assert_eq!(outcome("digest super:wrong"), Err(Denial::WrongPassword));
        assert_eq!(outcome("digest app:any"), Ok(Grant::OwnMachine));
    }

    #[test]
    fn the_address_of_a_proxy_names_nobody() {
        let root = ["31 ip 192.0.2.0/24"];
        assert_eq!(check(&policy(), &root, &[], Remote), Ok(Grant::RootAcl));
        assert_eq!(check(&policy(), &root, &[], Proxy), Err(Denial::NotNamed));
    }

    #[test]
    fn skipping_acls_makes_no_stranger_an_administrator() {
        let policy = Policy { skips_acls: true, ..policy() };
        let root = ["31 digest eve:x"];
        assert_eq!(check(&policy, &root, &["digest made:up"], Remote), Err(Denial::NotLocal));
        assert_eq!(check(&policy, &root, &["digest eve:x"], Remote), Ok(Grant::RootAcl));
        assert_eq!(check(&policy, &root, &[], Local), Ok(Grant::OwnMachine));
    }

    #[test]
    fn required_authentication_ends_the_privilege_of_the_own_machine() {
        let mut digest = policy();
        digest.rules.enforced_schemes = vec!["digest".into()];
        assert!(check(&digest, OPEN, &[], Local).unwrap_err().is_unauthenticated());
        assert_eq!(check(&digest, OPEN, &["digest made:up"], Local), Err(Denial::NotNamed));
        let tls = Policy { requires_certificate: true, trusts_open_root: true, ..policy() };
        assert_eq!(check(&tls, OPEN, &[], Local), Err(Denial::CertificateRequired));
        assert_eq!(check(&tls, OPEN, &["super"], Proxy), Ok(Grant::SuperUser));
    }

    #[test]
    fn super_user_only_overrides_everything_else() {
        let policy = Policy { is_super_user_only: true, trusts_open_root: true, ..policy() };
        let root = ["31 world anyone", "31 digest eve:x"];
        assert_eq!(check(&policy, &root, &["digest eve:x"], Local), Err(Denial::SuperUserOnly));
        assert_eq!(check(&policy, &root, &["super"], Remote), Ok(Grant::SuperUser));
    }

    #[test]
    fn the_empty_tree_of_a_loading_server_admits_nobody() {
        let caller = Principal { ids: &[], address: [127, 0, 0, 1].into(), origin: Local };
        assert_eq!(
            policy().authorize(caller, Capability::Observe, Interface::Oxkeeper, None),
            Err(Denial::Loading)
        );
    }

    #[test]
    fn a_password_is_wrong_only_for_a_known_user() {
        let root = acl(&["31 digest eve:old", "1 digest eve:new", "1 digest ev:reads"]);
        let ids = ["super:right", "super:wrong", "eve:old", "eve:new", "eve:wrong", "ev:any"];
        let verdicts = ids.map(|id| policy().is_right_password(id, &[], Some(&root)));
        assert_eq!(verdicts, [Some(true), Some(false), Some(true), Some(true), Some(false), None]);
    }
}
