//! Which changes a consumer has asked for and may see.

use history::Position;
use peer::changes::Change;
use proto::{Id, Zxid};

use super::options::Options;
use crate::admin::handle::ServerHandle;

#[derive(Clone, Copy)]
pub(super) struct Filter<'a> {
    pub(super) server: &'a ServerHandle,
    pub(super) ids: &'a [Id],
    pub(super) options: &'a Options,
}

impl Filter<'_> {
    pub(super) fn shown<'c>(
        self,
        after: Position,
        changes: impl Iterator<Item = &'c Change>,
    ) -> impl Iterator<Item = &'c Change> {
        let acls_stable_after = self.server.history().acls_stable_after();
        changes.filter(move |change| {
            (self.options.is_recursive || *change.path == self.options.path)
                && after.precedes(change)
                && self.may_read(change, acls_stable_after)
        })
    }

    /// The tree is locked only for a change that an ACL was set after.
    pub(super) fn may_read(&self, change: &Change, acls_stable_after: Zxid) -> bool {
        let (top, rules) = (&self.options.path, self.server.rules());
        change.was_readable(top, rules, self.ids)
            && (change.header.zxid > acls_stable_after
                || change.is_still_readable(top, &self.server.tree(), rules, self.ids))
    }

    pub(super) fn is_path_forbidden(&self) -> bool {
        let tree = self.server.tree();
        let node = tree.find(&self.options.path).map(|id| tree.node(id));
        node.is_some_and(|node| !self.server.rules().may_read(node.acl(), self.ids))
    }
}
