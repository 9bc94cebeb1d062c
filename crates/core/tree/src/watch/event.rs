use std::sync::Arc;

use proto::{AclList, EventKind, Zxid};
use smallvec::SmallVec;

use super::WatcherId;

/// A change and the watchers that it has triggered. Its size does not grow with their number.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Event {
    /// What happened.
    pub kind: EventKind,
    /// The node it happened to.
    pub path: Arc<str>,
    /// The transaction; -1 for what a client missed while it was disconnected.
    pub zxid: Zxid,
    /// The node's ACL: delivery requires READ. An empty ACL is not checked.
    pub acl: AclList,
    /// A watcher may be in several of these sets, and is notified once.
    pub recipients: SmallVec<[Recipients; 1]>,
}

/// The watchers of one path.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Recipients {
    /// A single watcher.
    One(WatcherId),
    /// Sorted. Events with the same watchers usually share the allocation.
    Many(Arc<[WatcherId]>),
}

impl Recipients {
    /// The watchers, sorted.
    pub fn as_slice(&self) -> &[WatcherId] {
        match self {
            Recipients::One(watcher) => std::slice::from_ref(watcher),
            Recipients::Many(watchers) => watchers,
        }
    }
}

impl Event {
    /// Each recipient once, sorted.
    pub fn watchers(&self) -> Vec<WatcherId> {
        let mut all: Vec<_> =
            self.recipients.iter().flat_map(Recipients::as_slice).copied().collect();
        all.sort_unstable();
        all.dedup();
        all
    }
}
