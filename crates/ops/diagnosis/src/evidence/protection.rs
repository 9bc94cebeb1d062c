//! Finds out what protects the nodes: the ACL of `/`, and users and roles.

use std::time::Instant;

pub use admin_types::examination::Protection;
use proto::session::has_secret_password;
use proto::{AclList, perms};
use rbac::{Document, Mode};
use tree::{DataTree, NodeId};

use super::client_tls::ClientTls;
use super::parallel::{Job, run_parallel};
use super::{Evidence, Request, session};

/// What protects the nodes of `tree`.
pub fn protection_of(tree: &DataTree) -> Protection {
    let node = tree.find(rbac::NODE).map(|id| tree.node(id));
    let stored =
        node.and_then(|node| Document::of_node(node.acl(), node.data(), node.stat().mzxid)?.ok());
    let enforced = stored.filter(|document| document.mode == Mode::Enabled);
    let is_granted =
        enforced.as_ref().is_some_and(|document| document.granted_paths().contains("/"));
    Protection {
        is_root_open: Some(!is_granted && lets_anyone_change(tree.node(NodeId::ROOT).acl())),
        has_access_control: enforced.is_some(),
    }
}

fn lets_anyone_change(acl: &AclList) -> bool {
    acl.entries().iter().any(|entry| entry.id.is_anyone() && entry.perms & !perms::READ != 0)
}

impl Evidence {
    /// Asks one server, unless current data files or a report have the answer. This is no part of
    /// [`Evidence::gather`], because a session takes two transactions.
    pub fn ask_protection(&mut self, request: &Request, until: Instant) {
        let has_current_files = self.servers.iter().all(|server| !server.is_idle())
            && self
                .data
                .iter()
                .any(|data| self.is_in_use(data) && data.history.contents().is_some());
        if has_current_files || self.reported_protection().is_some() {
            return;
        }
        let Some(server) = self.servers.iter().find(|server| server.is_serving()) else { return };
        let host = server.host.clone();
        let port = server.port;
        let is_oxkeeper = server.is_oxkeeper();
        let tls = server.tls.as_ref().map(|_| ClientTls::find(self));
        let timeout = request.timeout();
        let ask = move || {
            // A server that demands a login closes the connection.
            let (session, acl) = session::root_acl(&host, port, tls.as_ref(), timeout).ok()?;
            let has_access_control = is_oxkeeper && has_secret_password(session);
            // The certificate may be a user's, who can read what a grant hides from others.
            let may_have_roles = has_access_control && tls.is_some();
            let is_open = acl.as_ref().is_some_and(lets_anyone_change);
            let is_root_open = Some(is_open).filter(|_| !(is_open && may_have_roles));
            Some(Protection { is_root_open, has_access_control })
        };
        let (mut answers, missed) = run_parallel(vec![Job::new("the ACL of /", ask)], until);
        self.missed.extend(missed);
        self.asked_protection = answers.pop().flatten();
    }

    /// What a server has answered, or else what the newest data files say.
    pub(crate) fn protection(&self) -> Option<Protection> {
        let trees = self.data.iter().filter_map(|data| data.history.contents());
        let newest = trees.max_by_key(|contents| contents.last_zxid);
        let asked = self.reported_protection().or(self.asked_protection);
        asked.or(newest.map(|contents| contents.protection))
    }

    fn reported_protection(&self) -> Option<Protection> {
        self.reported.examination.reports.iter().find_map(|report| report.protection)
    }
}
