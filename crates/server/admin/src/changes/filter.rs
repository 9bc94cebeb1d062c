//! Which changes a consumer has asked for and may see.

use std::collections::BTreeSet;

use history::json::type_of;
use history::{Account, Error, Position, Revocations};
use peer::changes::Change;
use proto::path::path_prefixes;
use proto::{AclList, Id, Zxid, perms};
use server::control::ServerHandle;

use super::options::Options;

/// The caller of a feed, with its identities and options.
#[derive(Clone, Copy)]
pub(super) struct Consumer<'a> {
    pub(super) server: &'a ServerHandle,
    pub(super) ids: &'a [Id],
    pub(super) options: &'a Options,
    pub(super) account: &'a Account,
    /// The position of [`Options::until`].
    pub(super) until: Option<Position>,
}

/// Decides which changes a consumer is sent. It must be asked in the order of the changes.
pub(super) struct Filter<'a> {
    consumer: Consumer<'a>,
    revocations: Revocations<'a>,
    has_hidden: bool,
    /// The protected paths for which a refusal may have been recorded.
    checked_tops: BTreeSet<String>,
}

impl<'a> Consumer<'a> {
    /// A filter for the changes after the transaction `after`.
    pub(super) fn filter(self, after: Zxid) -> Result<Filter<'a>, Error> {
        let Consumer { server, ids, options, account, .. } = self;
        let may_read =
            move |path: &str, acl: &AclList| server.rules().allows(path, acl, perms::READ, ids);
        let revocations =
            Revocations::after(server.history(), after, &options.path, may_read, account)?;
        Ok(Filter { consumer: self, revocations, has_hidden: false, checked_tops: BTreeSet::new() })
    }

    /// Why the path's own changes after `position` are hidden, if they are.
    pub(super) fn warning(&self, position: Zxid) -> Option<&'static str> {
        let tree = self.server.tree();
        let path = &self.options.path;
        let open = AclList::open();
        let acl = tree.find(path).map_or(&open, |id| tree.node(id).acl());
        let rules = self.server.rules();
        if rules.allows(path, acl, perms::READ, self.ids) {
            let text = "a grant has protected the node, so its changes up to that time are hidden";
            rules.hides_past(path, acl, position, self.ids).then_some(text)
        } else if rules.acl_allows(acl, perms::READ, self.ids) {
            Some("no role lets this caller read the node, so its changes are hidden")
        } else {
            Some("the node's ACL does not let this caller read it, so its changes are hidden")
        }
    }
}

impl Filter<'_> {
    /// Whether to send a change. Ask just before sending it: writing the one before may have taken
    /// minutes.
    pub(super) fn shows(&mut self, after: Position, change: &Change) -> Result<bool, Error> {
        let Consumer { options, until, .. } = self.consumer;
        let is_by = |user: &str| change.writer.as_ref().is_some_and(|writer| writer.is_named(user));
        let is_wanted = (options.is_recursive || *change.path == options.path)
            && (options.types.is_empty() || options.types.contains(&type_of(change)))
            && options.user.as_deref().is_none_or(is_by)
            && until.is_none_or(|until| !until.precedes(change));
        if !is_wanted || !after.precedes(change) {
            return Ok(false);
        }
        self.record_refusal(&change.path);
        let may_read = self.may_read(change)?;
        self.has_hidden |= !may_read;
        Ok(may_read)
    }

    /// A dry run of access control must show that a program would miss changes. That is one refusal
    /// for each protected path, and none for somebody who looks at a page of the history.
    fn record_refusal(&mut self, path: &str) {
        let Consumer { server, ids, options, .. } = self.consumer;
        let rules = server.rules();
        if !options.records_briefly
            && rules.access.is_active()
            && let Some(top) = rules.access.table().protected_top(path)
            && self.checked_tops.insert(top.to_owned())
        {
            rules.may_read(path, &AclList::open(), ids);
        }
    }

    /// Whether a change that the consumer has asked for was left out.
    pub(super) fn has_hidden(&self) -> bool {
        self.has_hidden
    }

    /// Whether to send a version from a snapshot, which may be older than the position of the
    /// filter.
    pub(super) fn shows_initial(&mut self, write: &Change) -> Result<bool, Error> {
        let Consumer { server, ids, options, .. } = self.consumer;
        let is_readable =
            write.is_still_readable(&options.path, &server.tree(), server.rules(), ids);
        Ok(is_readable && self.may_read(write)?)
    }

    pub(super) fn may_read(&mut self, change: &Change) -> Result<bool, Error> {
        let Consumer { server, ids, options, .. } = self.consumer;
        if !change.was_readable(&options.path, server.rules(), ids) {
            return Ok(false);
        }
        let nodes = path_prefixes(&change.path).filter(|node| node.len() >= options.path.len());
        Ok(!self.revocations.hides_any(nodes, change.header.zxid)?)
    }
}
