//! Finds the watches that a change of users or roles has silenced.

use std::collections::BTreeSet;

use proto::{AclList, Id, WatcherKind, path, perms};
use rbac::{Mode, ReadAccess, Table};
use tree::{DataTree, WatcherId, Watches};

use super::Rules;

/// The subtrees in which a client may have lost READ from one table to the next. They are the same
/// for all clients that are the same users. A dry run counts as enabled in the later table.
#[derive(Debug)]
pub struct LostReads {
    tops: BTreeSet<String>,
}

impl LostReads {
    pub fn new(earlier: &Table, later: &Table, ids: &[Id]) -> Self {
        let was_enabled = earlier.mode() == Mode::Enabled;
        let mut tops = BTreeSet::new();
        if later.mode() != Mode::Disabled {
            let is_refused =
                |table: &Table, top| table.read_access(top, ids) == ReadAccess::NoGrant;
            for top in
                [earlier, later].into_iter().flat_map(|table| table.document().granted_paths())
            {
                if is_refused(later, top) && !(was_enabled && is_refused(earlier, top)) {
                    tops.insert(top.to_owned());
                }
            }
        } else if was_enabled && earlier.users(ids).next().is_some() {
            // Digest entries no longer match by name, wherever they are.
            tops.insert("/".to_owned());
        }
        LostReads { tops }
    }

    pub fn is_empty(&self) -> bool {
        self.tops.is_empty()
    }

    /// A path in these subtrees that `watcher` watches, and for which `is_lost` holds with its ACL.
    /// A missing node is taken to be open.
    pub fn find_watched(
        &self,
        tree: &DataTree,
        watches: &Watches,
        watcher: WatcherId,
        is_lost: impl Fn(&str, &AclList) -> bool,
    ) -> Option<String> {
        let is_below_top = |path: &&str| upwards(path).any(|above| self.tops.contains(above));
        let is_watched_from_above = |top: &&str| {
            upwards(top)
                .any(|above| watches.contains(above, WatcherKind::PersistentRecursive, watcher))
        };
        let tops = self.tops.iter().map(String::as_str).filter(is_watched_from_above);
        let open = AclList::open();
        let acl_of = |path| tree.find(path).map_or(&open, |id| tree.node(id).acl());
        let mut watched = watches.paths_of(watcher).filter(is_below_top).chain(tops);
        watched.find(|path| is_lost(path, acl_of(path))).map(str::to_owned)
    }
}

impl Rules {
    /// Whether `ids` could read the node under the earlier table, and cannot under the later one.
    pub fn loses_read(
        &self,
        earlier: &Table,
        later: &Table,
        path: &str,
        acl: &AclList,
        ids: &[Id],
    ) -> bool {
        let may_read = |table, is_enforced| {
            if is_enforced {
                self.allows_under(table, path, acl, perms::READ, ids)
            } else {
                self.acl_allows(acl, perms::READ, ids)
            }
        };
        may_read(earlier, earlier.mode() == Mode::Enabled)
            && !may_read(later, later.mode() != Mode::Disabled)
    }
}

/// The path, its ancestors and the root.
fn upwards(path: &str) -> impl Iterator<Item = &str> {
    std::iter::successors(Some(path), |path| path::parent(path).filter(|above| !above.is_empty()))
        .chain(["/"])
}
