//! What the server decides about a caller of the admin port: its password, its capabilities and its
//! share of the memory. The client port uses the same policy and the same counts of wrong passwords.

use std::net::SocketAddr;
use std::time::Duration;

use admin_types::token;
use history::Account;
use proto::{AclList, Id, perms};
use rbac::{Capability, Login};
use tree::NodeId;

use super::ServerHandle;
use crate::access::{AccessLog, Browsers, Denial, Grant, Principal, TooManyAttempts, Verdict};
use crate::memory::{self, Holder};
use crate::status::State;

impl ServerHandle {
    /// Compares a login with the stored passwords of its user. It never waits for a hash.
    pub fn check_password(&self, caller: Principal<'_>, login: &Login) -> Verdict {
        self.shared.password_checks.check(&self.rules().access.table(), login, caller.source())
    }

    /// Counts the caller's digest login, and returns how long its request must wait after wrong
    /// passwords. `is_right` is the verdict for a stored user who is in force.
    pub fn throttle_login(
        &self,
        caller: Principal<'_>,
        is_right: Option<bool>,
    ) -> Result<Duration, TooManyAttempts> {
        let Some(digest) = caller.ids.iter().find(|id| id.scheme() == "digest").map(Id::text)
        else {
            return Ok(Duration::ZERO);
        };
        let passwords = &self.shared.passwords;
        let now_us = self.clock().monotonic_us();
        let ready_us = match is_right {
            Some(is_right) => passwords.attempt_of_user(caller, digest, is_right, now_us)?,
            None => match self.shared.policy.is_right_password(
                digest,
                caller.ids,
                self.root_acl().as_ref(),
            ) {
                Some(is_right) => passwords.attempt(caller, digest, is_right, now_us)?,
                None => now_us,
            },
        };
        let wait_us = ready_us - self.clock().monotonic_us();
        Ok(Duration::from_micros(u64::try_from(wait_us).unwrap_or(0)))
    }

    /// Requires the authentication that the server requires of clients.
    pub fn authenticate(&self, caller: Principal<'_>) -> Result<(), Denial> {
        self.shared.policy.authenticate(caller)
    }

    /// As [`ServerHandle::authenticate`], but of the super user too.
    pub fn authenticate_client(&self, caller: Principal<'_>) -> Result<(), Denial> {
        self.shared.policy.authenticate_client(caller)
    }

    /// Requires a login that this server can verify, for a route that serves nodes.
    pub fn admit_to_nodes(&self, caller: Principal<'_>) -> Result<(), Denial> {
        self.shared.policy.admit_to_nodes(caller, self.root_acl().as_ref())
    }

    /// Decides whether the caller has a capability now. It logs nothing.
    pub fn authorize(
        &self,
        caller: Principal<'_>,
        capability: Capability,
    ) -> Result<Grant, Denial> {
        self.shared.policy.authorize(caller, capability, self.root_acl().as_ref())
    }

    /// A secret that stays the same for these identities while this server runs.
    pub fn secret_for(&self, ids: &[Id]) -> String {
        let names = Vec::from_iter(ids.iter().map(|id| (id.scheme(), id.text())));
        self.shared.token.token.derive(&format!("{names:?}"))
    }

    /// Checks a token or a proof of it, which has arrived on a socket with this local address.
    pub fn check_token(&self, shown: &str, address: SocketAddr) -> token::Verdict {
        self.shared.token.token.check(shown, address)
    }

    /// The links that sign browsers in, and their sessions.
    pub fn browsers(&self) -> &Browsers {
        &self.shared.browsers
    }

    /// Whether everybody has all permissions on `/`.
    pub fn is_root_open(&self) -> bool {
        let is_open = |acl: AclList| {
            let each = [perms::READ, perms::WRITE, perms::CREATE, perms::DELETE, perms::ADMIN];
            each.into_iter().all(|permission| self.rules().acl_allows(&acl, permission, &[]))
        };
        self.root_acl().is_some_and(is_open)
    }

    /// Where each use and each refusal of a capability is recorded.
    pub fn access_log(&self) -> &AccessLog {
        &self.shared.access_log
    }

    /// The account for all that the caller's requests hold. Only administrators may take room from
    /// the writes of clients, and not if everybody is one.
    pub fn memory_account(&self, caller: Principal<'_>, grant: Option<Grant>) -> Account {
        let holder = match grant {
            Some(Grant::SuperUser | Grant::Role | Grant::Token | Grant::RootAcl) => {
                Holder::Administrator
            }
            Some(Grant::OpenRoot) | None => Holder::Address(caller.source().network),
        };
        memory::account(self.shared.clone(), holder)
    }

    /// `None` while the data is loaded: the tree is empty then, and its root open to everyone.
    fn root_acl(&self) -> Option<AclList> {
        let is_loaded = self.status().state() != State::Starting;
        is_loaded.then(|| self.tree().node(NodeId::ROOT).acl().clone())
    }
}
