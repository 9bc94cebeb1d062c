//! Closes the connections whose password has ended, or that miss an event because a right has.
//!
//! The protocol cannot tell a waiting client that its events are withheld. A client that connects
//! again learns it: an ended password fails, and a refused watch fires.

use std::collections::BTreeMap;
use std::sync::Arc;

use peer::auth::is_outdated_login;
use proto::Id;
use rbac::{Mode, Table};
use tracing::warn;

use crate::clients::connection::state::Conn;
use crate::clients::io::inbox::IoMessage;
use crate::clients::requests::handler::RequestHandler;

/// Marks the connections that lose READ under a new table. It remembers its results, because many
/// connections are the same users and a table may have thousands of grants.
pub(super) struct LostReads<'a> {
    table: &'a Arc<Table>,
    /// The earlier table for which `results` hold.
    earlier: Arc<Table>,
    /// The results by the users that a connection was and is.
    results: BTreeMap<[Vec<String>; 2], bool>,
}

impl<'a> LostReads<'a> {
    pub(super) fn new(table: &'a Arc<Table>) -> Self {
        LostReads { table, earlier: table.clone(), results: BTreeMap::new() }
    }

    pub(super) fn mark(&mut self, conn: &mut Conn) {
        conn.logins.follow(self.table, |earlier| self.ends_reads(earlier, conn.identities.ids()));
    }

    fn ends_reads(&mut self, earlier: Arc<Table>, ids: &[Id]) -> bool {
        if !Arc::ptr_eq(&self.earlier, &earlier) {
            self.earlier = earlier;
            self.results.clear();
        }
        let users =
            [&self.earlier, self.table].map(|table| table.users(ids).map(str::to_owned).collect());
        *self
            .results
            .entry(users)
            .or_insert_with(|| self.table.ends_reads_of(&self.earlier, "/", ids))
    }
}

impl RequestHandler<'_> {
    /// Closes the connection if it would now fail to log in. All its logins have been checked.
    pub(super) fn close_if_password_ended(&self, conn: &Conn, table: &Table) {
        if table.mode() == Mode::Enabled && is_outdated_login(table, conn.identities.ids()) {
            self.close_for_rights(conn, "its password has ended, or is not that of the stored user; give it the present one");
        }
    }

    /// An event was withheld from the connection. One that has lost no right stays open, because a
    /// close would tell it of each change.
    #[cold]
    pub(in crate::clients) fn event_withheld(&self, conn: &mut Conn) {
        // The announcement of the table that has withheld it may be yet to come.
        LostReads::new(&self.shared.rules.access.table()).mark(conn);
        if conn.logins.take_lost_reads() {
            self.close_for_rights(
                conn,
                "it may no longer read a node that it watches; see oxkeeper access status",
            );
        }
    }

    fn close_for_rights(&self, conn: &Conn, cause: &str) {
        // The admin port checks its callers with each request.
        if conn.identities.is_http_caller() {
            return;
        }
        warn!(
            "Disconnecting session {} of {}: {cause}",
            conn.session_text(),
            net::java_address(conn.address)
        );
        // A drain delivers the reply to an administrator who has changed its own password.
        self.clients.send(conn.id.io(), IoMessage::Drain(conn.id));
    }
}
