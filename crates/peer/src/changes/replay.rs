//! The events that a client's watches missed while it was disconnected.

use std::borrow::Cow;
use std::collections::BTreeSet;

use proto::{EventKind, Id, SetWatches};

use super::{Change, ChangeKind, parent_of, path_prefixes};
use crate::Frame;
use crate::auth::Rules;

/// Turns changes into the notifications that a connected client would have received.
#[derive(Debug)]
pub struct MissedEvents<'a> {
    rules: &'a Rules,
    ids: &'a [Id],
    /// Standard watches on data or existence that have not fired.
    data: BTreeSet<&'a str>,
    /// Standard watches on children that have not fired.
    child: BTreeSet<&'a str>,
    persistent: BTreeSet<&'a str>,
    recursive: BTreeSet<&'a str>,
    /// The notifications so far, as frames.
    pub frames: Vec<u8>,
}

impl<'a> MissedEvents<'a> {
    /// `batches` are the setWatches requests of one connection, whose identities are `ids`.
    pub fn new(batches: &'a [SetWatches<'a>], rules: &'a Rules, ids: &'a [Id]) -> Self {
        let paths = |list: for<'b> fn(&'b SetWatches<'a>) -> &'b [Cow<'a, str>]| {
            batches.iter().flat_map(list).map(|path| &**path)
        };
        MissedEvents {
            rules,
            ids,
            data: paths(|it| &it.data).chain(paths(|it| &it.exist)).collect(),
            child: paths(|it| &it.child).collect(),
            persistent: paths(|it| &it.persistent).collect(),
            recursive: paths(|it| &it.persistent_recursive).collect(),
            frames: Vec::new(),
        }
    }

    /// Appends the events of the next change.
    pub fn add(&mut self, change: &Change) {
        let (path, parent) = (&*change.path, parent_of(&change.path));
        let kind = match change.kind {
            ChangeKind::Create { .. } => EventKind::NodeCreated,
            ChangeKind::SetData { .. } | ChangeKind::Reconfig { .. } => EventKind::NodeDataChanged,
            ChangeKind::Delete(_) => EventKind::NodeDeleted,
            ChangeKind::SetAcl { .. } => return,
        };
        if self.may_read(change, path) {
            // One event serves all of the client's watches on the path.
            let is_standard = self.data.remove(path)
                | (kind == EventKind::NodeDeleted && self.child.remove(path));
            if is_standard
                || self.persistent.contains(path)
                || path_prefixes(path).any(|top| self.recursive.contains(top))
            {
                Frame::event(&mut self.frames, change.header.zxid, kind, path);
            }
        }
        if kind != EventKind::NodeDataChanged
            && self.may_read(change, parent)
            && (self.child.remove(parent) || self.persistent.contains(parent))
        {
            let kind = EventKind::NodeChildrenChanged;
            Frame::event(&mut self.frames, change.header.zxid, kind, parent);
        }
    }

    /// A batch without the standard watches that have fired, which must not fire again.
    pub fn remaining<'b>(&self, batch: &SetWatches<'b>) -> SetWatches<'b> {
        let mut batch = batch.clone();
        batch.data.retain(|path| self.data.contains(&**path));
        batch.exist.retain(|path| self.data.contains(&**path));
        batch.child.retain(|path| self.child.contains(&**path));
        batch
    }

    fn may_read(&self, change: &Change, node: &str) -> bool {
        change.acl_of(node).is_none_or(|acl| self.rules.may_read(acl, self.ids))
    }
}
