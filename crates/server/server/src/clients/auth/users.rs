//! Gives connections the identities of the users that they are, as users and passwords change.

use proto::Id;
use rbac::{Mode, Table, USER_SCHEME};

use super::ended_rights::LostReads;
use crate::access::Verdict;
use crate::clients::connection::state::Conn;
use crate::clients::io::thread::IoThread;
use crate::clients::requests::handler::RequestHandler;

impl RequestHandler<'_> {
    /// Finds the users that a connection is, after it has gained an identity.
    pub(in crate::clients) fn name_users(&mut self, conn: &mut Conn) {
        let table = self.shared.rules.access.table();
        conn.logins.begin_under(&table);
        if !table.document().users.is_empty() {
            self.set_user_ids(conn, &table, Vec::new());
        }
    }

    /// Checks the earlier logins of a connection. False if one of them is still being hashed.
    fn check_logins(&mut self, conn: &mut Conn, table: &Table) -> bool {
        let mut right = Vec::new();
        let mut is_complete = true;
        let mut may_gain_user = false;
        let is_super_user = conn.identities.has_scheme("super");
        for login in conn.logins.digests().iter().filter(|_| !is_super_user) {
            match self.shared.password_checks.check(table, login, conn.ip().into()) {
                Verdict::Right(id) => right.push(id),
                Verdict::Wrong => {
                    self.shared.rules.record_refusal(conn.identities.ids(), "login", None)
                }
                Verdict::Pending => {
                    is_complete = false;
                    // A user's further password does not hold up those who have an earlier one.
                    may_gain_user |= conn
                        .identities
                        .ids()
                        .iter()
                        .all(|id| table.password_user(id) != Some(login.user()));
                }
                Verdict::NoUser => {}
            }
        }
        self.set_user_ids(conn, table, right);
        conn.logins.rechecked(may_gain_user && table.mode() == Mode::Enabled);
        is_complete
    }

    /// Brings the connection's `user` identities up to date. Only the identity of a password gives
    /// rights. The others are for limits, `top` and logs.
    fn set_user_ids(&mut self, conn: &mut Conn, table: &Table, right: Vec<Id>) {
        let is_current = |id: &&Id| id.scheme() != USER_SCHEME || table.password_user(id).is_some();
        let mut ids: Vec<Id> = conn.identities.ids().iter().filter(is_current).cloned().collect();
        for id in right.into_iter().filter(|id| !conn.identities.ids().contains(id)) {
            conn.out.add_event_id(&id);
            ids.push(id);
        }
        for user in table.users(&ids.clone()) {
            let is_named =
                |id: &Id| id.scheme() == USER_SCHEME && self.shared.rules.user_name(id) == user;
            if !ids.iter().any(is_named) {
                ids.push(Id::new(USER_SCHEME, user));
            }
        }
        if *ids != **conn.identities.ids() {
            conn.identities.replace(ids.into());
            self.identities_changed(conn);
        }
    }
}

impl IoThread<'_> {
    /// Checks all connections again if users or roles have changed.
    pub(in crate::clients) fn follow_users(&mut self) {
        let generation = self.shared.rules.access.generation();
        if std::mem::replace(&mut self.users_generation, generation) != generation {
            self.unchecked_logins = self.conns.keys().copied().collect();
            self.passwords_checked();
        }
    }

    /// A password has been hashed, which some connections may wait for.
    pub(in crate::clients) fn passwords_checked(&mut self) {
        let table = self.shared.rules.access.table();
        let mut lost_reads = LostReads::new(&table);
        for id in std::mem::take(&mut self.unchecked_logins) {
            let Some(conn) = self.conns.get_mut(&id) else { continue };
            let was_unverified = conn.logins.is_unverified();
            lost_reads.mark(conn);
            if self.handler.check_logins(conn, &table) {
                self.handler.close_if_password_ended(conn, &table);
            } else {
                self.unchecked_logins.push(id);
            }
            if was_unverified && !conn.logins.is_unverified() {
                self.mark_dirty(id);
            }
        }
    }
}
