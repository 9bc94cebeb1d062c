//! The events that a client's watches missed while it was disconnected.
//!
//! The client chooses the zxid that the replay begins at, so it is no proof of what it once saw. It
//! gets an event only if it could list its way from the watched path to the node and read it, both
//! at the time of the change and now. A deleted node keeps its last ACL.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;

use proto::path::{parent_node, path_prefixes};
use proto::{EventKind, Id, SetWatches, Zxid};

use super::{Change, ChangeKind};
use crate::Frame;
use crate::auth::Rules;

/// The size of a notification without its path: length, reply header, type, state, path length.
const FRAME_BYTES: usize = 32;

/// Turns changes into the notifications that a client missed and may see.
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
    /// The events that the client could see at their time.
    events: Vec<Missed<'a>>,
    frame_bytes: usize,
    /// The paths of `events`.
    paths: BTreeSet<Arc<str>>,
    /// Those of `paths` and their ancestors that have become unreadable since.
    revoked: BTreeMap<Arc<str>, Revocation>,
}

#[derive(Debug)]
struct Missed<'a> {
    zxid: Zxid,
    kind: EventKind,
    path: Arc<str>,
    /// The nearest watched path: that of the event, or an ancestor with a recursive watch.
    watched: &'a str,
    /// Whether the event used up the standard watch on data, and that on children.
    fires_data: bool,
    fires_child: bool,
}

#[derive(Debug, Default)]
struct Revocation {
    /// The node exists, and the client may not read it.
    is_current: bool,
    /// How many events came before the path was last deleted while it was unreadable.
    events_before_deletion: usize,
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
            data: paths(|batch| &batch.data).chain(paths(|batch| &batch.exist)).collect(),
            child: paths(|batch| &batch.child).collect(),
            persistent: paths(|batch| &batch.persistent).collect(),
            recursive: paths(|batch| &batch.persistent_recursive).collect(),
            events: Vec::new(),
            frame_bytes: 0,
            paths: BTreeSet::new(),
            revoked: BTreeMap::new(),
        }
    }

    /// Collects the events of the next change. Every change up to the present must be added for which
    /// an [`Audience`](super::Audience) names this replay; others have no effect.
    pub fn add(&mut self, change: &Change) {
        let kind = match change.kind {
            ChangeKind::Create { .. } => EventKind::NodeCreated,
            ChangeKind::SetData { .. } | ChangeKind::Reconfig { .. } => {
                return self.node_changed(change, EventKind::NodeDataChanged);
            }
            ChangeKind::Delete(_) => EventKind::NodeDeleted,
            ChangeKind::SetAcl { .. } => return self.track_acl(change),
        };
        self.track_acl(change);
        self.node_changed(change, kind);
        self.children_changed(change);
    }

    /// The notifications that the client may still see, as frames. The standard watches of the
    /// others count as not fired.
    pub fn take_frames(&mut self) -> Vec<u8> {
        let mut frames = Vec::with_capacity(std::mem::take(&mut self.frame_bytes));
        for (number, event) in std::mem::take(&mut self.events).into_iter().enumerate() {
            if self.is_revoked(number, &event) {
                if event.fires_data {
                    self.data.insert(event.watched);
                }
                if event.fires_child {
                    self.child.insert(event.watched);
                }
            } else {
                Frame::event(&mut frames, event.zxid, event.kind, &event.path);
            }
        }
        frames
    }

    /// A batch without the standard watches that have fired, which must not fire again. It is valid
    /// after [`MissedEvents::take_frames`].
    pub fn remaining<'b>(&self, batch: &SetWatches<'b>) -> SetWatches<'b> {
        let mut batch = batch.clone();
        batch.data.retain(|path| self.data.contains(&**path));
        batch.exist.retain(|path| self.data.contains(&**path));
        batch.child.retain(|path| self.child.contains(&**path));
        batch
    }

    /// The size of the collected events as frames.
    pub fn frame_bytes(&self) -> usize {
        self.frame_bytes
    }

    /// An estimate of the memory that the collected events hold.
    pub fn memory_bytes(&self) -> usize {
        self.frame_bytes + self.events.capacity() * size_of::<Missed<'_>>()
    }

    pub(super) fn watches_data(&self, path: &str) -> bool {
        self.data.contains(path) || self.persistent.contains(path)
    }

    pub(super) fn watches_children(&self, path: &str) -> bool {
        self.child.contains(path) || self.persistent.contains(path)
    }

    /// One event serves all of the client's watches on the path.
    fn node_changed(&mut self, change: &Change, kind: EventKind) {
        let path = &*change.path;
        let data = self.data.get(path);
        let child = self.child.get(path).filter(|_| kind == EventKind::NodeDeleted);
        let above = || path_prefixes(path).filter_map(|top| self.recursive.get(top)).last();
        let Some(&watched) = data.or(child).or(self.persistent.get(path)).or_else(above) else {
            return;
        };
        if change.was_readable(watched, self.rules, self.ids) {
            let fires_data = data.is_some();
            let fires_child = child.is_some();
            let zxid = change.header.zxid;
            let path = change.path.clone();
            self.push(Missed { zxid, kind, path, watched, fires_data, fires_child });
        }
    }

    fn children_changed(&mut self, change: &Change) {
        let parent = parent_node(&change.path).unwrap_or("/");
        let child = self.child.get(parent);
        let Some(&watched) = child.or(self.persistent.get(parent)) else { return };
        if self.may_read(change, parent) {
            let zxid = change.header.zxid;
            let kind = EventKind::NodeChildrenChanged;
            let path = parent.into();
            let fires_child = child.is_some();
            self.push(Missed { zxid, kind, path, watched, fires_data: false, fires_child });
        }
    }

    fn push(&mut self, event: Missed<'a>) {
        if event.fires_data {
            self.data.remove(event.watched);
        }
        if event.fires_child {
            self.child.remove(event.watched);
        }
        self.frame_bytes += FRAME_BYTES + event.path.len();
        self.paths.insert(event.path.clone());
        self.events.push(event);
    }

    /// Follows the ACLs that the collected events depend on. `change` is not one of data.
    fn track_acl(&mut self, change: &Change) {
        let is_unreadable = !self.may_read(change, &change.path);
        if is_unreadable && self.has_event_within(&change.path) {
            self.revoked.entry(change.path.clone()).or_default();
        }
        let Some(revocation) = self.revoked.get_mut(&change.path) else { return };
        let is_deleted = matches!(change.kind, ChangeKind::Delete(_));
        revocation.is_current = is_unreadable && !is_deleted;
        if is_unreadable && is_deleted {
            revocation.events_before_deletion = self.events.len();
        }
    }

    fn has_event_within(&self, top: &str) -> bool {
        let prefix = format!("{}/", top.trim_end_matches('/'));
        let mut later = self.paths.range::<str, _>((Bound::Included(&*prefix), Bound::Unbounded));
        self.paths.contains(top) || later.next().is_some_and(|path| path.starts_with(&prefix))
    }

    fn is_revoked(&self, number: usize, event: &Missed<'_>) -> bool {
        let on_the_way =
            path_prefixes(&event.path).filter(|node| node.len() >= event.watched.len());
        let mut revocations = on_the_way.filter_map(|node| self.revoked.get(node));
        !self.revoked.is_empty()
            && revocations.any(|revocation| {
                revocation.is_current || number < revocation.events_before_deletion
            })
    }

    fn may_read(&self, change: &Change, node: &str) -> bool {
        change.may_read(node, self.rules, self.ids)
    }
}
