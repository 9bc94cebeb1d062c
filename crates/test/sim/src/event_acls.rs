//! Checks that events name only nodes that their receiver may read.
//!
//! The history checker answers reads with the product's own code, so these rules have their own
//! reading of an ACL.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use peer::changes::{self, Change, ChangeKind, MissedEvents};
use proto::jute::Reader;
use proto::path::path_prefixes;
use proto::{AclList, Id, ReplyHeader, SetWatches, TxnRecord, WatcherEvent, perms, xid};
use tree::DataTree;

use crate::client::{rules, user};
use crate::history_checker::{Verdict, frames};

/// Follows the committed transactions.
#[derive(Default)]
pub(crate) struct EventAcls {
    changes: Vec<Change>,
    /// For each path, the ACLs that kept somebody from reading it at some time.
    restricted: BTreeMap<Arc<str>, Vec<AclList>>,
}

impl EventAcls {
    /// Called before `record` is applied to `tree`.
    pub(crate) fn record(&mut self, record: &TxnRecord, tree: &DataTree) {
        let first = self.changes.len();
        changes::resolve(record, tree, &mut self.changes);
        for change in &self.changes[first..] {
            if let Some(acl) = change.acl_of(&change.path) {
                self.restricted.entry(change.path.clone()).or_default().push(acl.clone());
            }
        }
    }

    /// Whether a watch on `path` may have been used up by an event that `ids` did not get.
    pub(crate) fn was_ever_hidden(&self, path: &str, ids: &[Id]) -> bool {
        self.restricted.get(path).into_iter().flatten().any(|acl| !may_read(acl, ids))
    }

    /// Replays the whole history for a recursive watch on the root. A user must get no name that it
    /// cannot list in the final tree, and every name that was never hidden from it.
    pub(crate) fn check_replay(&self, tree: &DataTree) -> Verdict {
        if self.restricted.is_empty() {
            return Ok(());
        }
        let batch = SetWatches { persistent_recursive: vec!["/".into()], ..SetWatches::default() };
        let (batches, rules) = ([batch], rules());
        for ids in [user(0), user(1)] {
            let mut missed = MissedEvents::new(&batches, &rules, &ids);
            self.changes.iter().for_each(|change| missed.add(change));
            let told: BTreeSet<String> = event_paths(&missed.take_frames()).collect();
            let is_event = |change: &&Change| !matches!(change.kind, ChangeKind::SetAcl { .. });
            for Change { path, .. } in self.changes.iter().filter(is_event) {
                let is_wrong = if told.contains(&**path) {
                    path_prefixes(path).any(|node| is_hidden(tree, node, &ids))
                } else {
                    !path_prefixes(path).any(|node| self.was_ever_hidden(node, &ids))
                };
                if is_wrong {
                    let what = format!("{ids:?} and {path}: the replay names {told:?}");
                    return Err(("W7 replayed names", what));
                }
            }
        }
        Ok(())
    }
}

/// Checks the events that precede the answer to a read, which restored watches cause.
pub(crate) fn check_restored(output: &[u8], tree: &DataTree, ids: &[Id]) -> Verdict {
    match event_paths(output).find(|path| is_hidden(tree, path, ids)) {
        Some(path) => Err(("W6 restored watches", format!("{ids:?} may not read {path}"))),
        None => Ok(()),
    }
}

/// Whether an ACL of the simulated clients lets `ids` read.
pub(crate) fn may_read(acl: &AclList, ids: &[Id]) -> bool {
    let mut readers = acl.entries().iter().filter(|entry| entry.perms & perms::READ != 0);
    readers.any(|entry| entry.id.is_anyone() || ids.contains(&entry.id))
}

fn is_hidden(tree: &DataTree, path: &str, ids: &[Id]) -> bool {
    tree.find(path).is_some_and(|node| !may_read(tree.node(node).acl(), ids))
}

fn event_paths(output: &[u8]) -> impl Iterator<Item = String> {
    frames(output).filter_map(|frame| {
        let mut reader = Reader::new(frame);
        ReplyHeader::decode(&mut reader).ok().filter(|header| header.xid == xid::NOTIFICATION)?;
        Some(WatcherEvent::decode(&mut reader).ok()?.path.to_string())
    })
}
