//! Decides which connections to close after a change of users or roles.
//!
//! The protocol cannot tell a waiting client that its events are withheld. A client that connects
//! again learns it: an ended password fails, and a refused watch fires.

use std::collections::BTreeMap;
use std::sync::Arc;

use peer::auth::{LostReads, is_outdated_login};
use rbac::{Mode, Table};
use tracing::warn;

use crate::access::Quoted;
use crate::clients::connection::state::Conn;
use crate::shared::Shared;

/// Examines connections under one table.
pub(super) struct EndedRights<'a> {
    shared: &'a Shared,
    table: &'a Arc<Table>,
    /// The earlier table of the last connection, for which `lost` holds.
    earlier: Arc<Table>,
    /// The results by the users that a connection was and is, which many connections share.
    lost: BTreeMap<[Vec<String>; 2], LostReads>,
}

impl<'a> EndedRights<'a> {
    pub(super) fn new(shared: &'a Shared, table: &'a Arc<Table>) -> Self {
        EndedRights { shared, table, earlier: table.clone(), lost: BTreeMap::new() }
    }

    /// Whether the connection's password has ended, or its right to read a node that it watches.
    /// The cause is logged. A dry run only records the watch.
    pub(super) fn must_disconnect(&mut self, conn: &mut Conn) -> bool {
        let Some(earlier) = conn.logins.replace_table(self.table) else { return false };
        // The admin port checks its callers with each request.
        if conn.identities.http_origin().is_some() {
            return false;
        }
        let ids = conn.identities.ids();
        let cause = if self.table.mode() == Mode::Enabled && is_outdated_login(self.table, ids) {
            "its password has ended, or is not that of the stored user; give it the present one"
                .to_owned()
        } else if let Some(path) = self.silenced_watch(conn, earlier) {
            if self.table.mode() == Mode::DryRun {
                self.shared.rules.record_refusal(ids, "read", self.table.protected_top(&path));
                return false;
            }
            format!(
                "it may no longer read {}, which it watches; see oxkeeper access explain",
                Quoted(&path)
            )
        } else {
            return false;
        };
        warn!(
            "Disconnecting session {} of {}: {cause}",
            conn.session_text(),
            net::java_address(conn.address)
        );
        true
    }

    fn silenced_watch(&mut self, conn: &Conn, earlier: Arc<Table>) -> Option<String> {
        if !Arc::ptr_eq(&self.earlier, &earlier) {
            self.earlier = earlier;
            self.lost.clear();
        }
        let ids = conn.identities.ids();
        let users =
            [&self.earlier, self.table].map(|table| table.users(ids).map(str::to_owned).collect());
        let lost = self
            .lost
            .entry(users)
            .or_insert_with(|| LostReads::new(&self.earlier, self.table, ids));
        if lost.is_empty() {
            return None;
        }
        let tree = self.shared.tree();
        lost.find_watched(&tree, &self.shared.watches(), conn.id.watcher(), |path, acl| {
            self.shared.rules.loses_read(&self.earlier, self.table, path, acl, ids)
        })
    }
}
