//! The logins of a connection: those that it has made, and the one that is under way.

use std::sync::Arc;

use credentials::ServerExchange;
use rbac::{Login, Table};

use crate::access::Verdict;

/// The digest logins and the SASL exchange of a connection, and what they wait for.
#[derive(Debug, Default)]
pub(in crate::clients) struct Logins {
    /// The digest logins so far. They are checked again whenever users change.
    digests: Vec<Login>,
    sasl: Option<Box<ServerExchange>>,
    /// The next request is a login that is held back until this time, after wrong passwords.
    held_until_us: Option<i64>,
    /// The next request is a login that waits for a password hash.
    awaits_hash: bool,
    is_unverified: bool,
    /// The users and roles under which the connection began, or was last examined for ended rights.
    table: Option<Arc<Table>>,
    /// A change of users or roles may have taken READ from the connection.
    has_lost_reads: bool,
}

impl Logins {
    pub(crate) fn remember(&mut self, login: Login) {
        if !self.digests.contains(&login) {
            self.digests.push(login);
        }
    }

    /// Takes the verdict on the next login. Returns whether that login must wait for its hash.
    #[must_use]
    pub(crate) fn waits_after(&mut self, verdict: &Verdict) -> bool {
        self.awaits_hash = *verdict == Verdict::Pending;
        self.awaits_hash
    }

    /// Holds the next login back if `ready_us` has not come yet. Returns whether it must wait.
    #[must_use]
    pub(crate) fn hold_until(&mut self, ready_us: i64, now_us: i64) -> bool {
        let must_wait = ready_us > now_us;
        if must_wait {
            self.held_until_us = Some(ready_us);
        }
        must_wait
    }

    /// The time until which the next login was held back, so that it is not counted twice.
    pub(crate) fn take_hold(&mut self) -> Option<i64> {
        self.held_until_us.take()
    }

    /// The earlier logins were compared with changed users. `may_gain_rights` is true if one of them
    /// is still being hashed, and could make the client a further user.
    pub(crate) fn rechecked(&mut self, may_gain_rights: bool) {
        self.is_unverified = may_gain_rights;
    }

    /// Notes the users and roles under which the connection begins. Later calls have no effect.
    pub(crate) fn begin_under(&mut self, table: &Arc<Table>) {
        self.table.get_or_insert_with(|| table.clone());
    }

    /// Moves on to `table`. `ends_reads` gets the earlier one, and says whether the change takes READ
    /// from the connection.
    pub(crate) fn follow(
        &mut self,
        table: &Arc<Table>,
        ends_reads: impl FnOnce(Arc<Table>) -> bool,
    ) {
        let earlier =
            self.table.replace(table.clone()).filter(|earlier| !Arc::ptr_eq(earlier, table));
        self.has_lost_reads = self.has_lost_reads || earlier.is_some_and(ends_reads);
    }

    /// Whether the connection may have lost READ since it began, or since the last call.
    pub(crate) fn take_lost_reads(&mut self) -> bool {
        std::mem::take(&mut self.has_lost_reads)
    }

    /// The SASL exchange, which `begin` starts for the first token.
    pub(crate) fn sasl_exchange(
        &mut self,
        begin: impl FnOnce() -> Result<ServerExchange, sasl::Error>,
    ) -> Result<&mut ServerExchange, sasl::Error> {
        let exchange = match self.sasl.take() {
            Some(exchange) => exchange,
            None => Box::new(begin()?),
        };
        Ok(self.sasl.insert(exchange))
    }

    pub(crate) fn has_begun_sasl(&self) -> bool {
        self.sasl.is_some()
    }

    pub(crate) fn digests(&self) -> &[Login] {
        &self.digests
    }

    /// Whether requests and events wait while an earlier login is compared with a new password.
    pub(crate) fn is_unverified(&self) -> bool {
        self.is_unverified
    }

    /// Whether the connection asks again and again for the result of a password check.
    pub(crate) fn polls_for_hash(&self) -> bool {
        self.awaits_hash || self.is_unverified
    }

    /// Whether the client waits for the reply to a login.
    pub(crate) fn is_logging_in(&self) -> bool {
        self.held_until_us.is_some() || self.awaits_hash
    }
}
