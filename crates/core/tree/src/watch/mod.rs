mod counts;
mod event;
mod listing;
mod paths;
mod share;
mod table;
mod watchers;

use std::collections::BTreeSet;
use std::sync::Arc;

use foldhash::quality::FixedState;
use proto::{AclList, AddWatchMode, EventKind, SetWatches, WatcherKind, Zxid};
use smallvec::SmallVec;

use crate::data_tree::DataTree;
pub use event::{Event, Recipients};
pub use listing::{WatchListing, WatcherSearch};
pub use share::WatchMemory;
use table::Table;
use watchers::Modes;

/// The connection that owns a watch. Ids are not reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct WatcherId(pub u64);

/// Numbers of the data watches, as `wchs` shows them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WatchSummary {
    /// Connections that watch or did.
    pub connections: usize,
    /// Watched paths.
    pub paths: usize,
    /// Watches.
    pub watches: usize,
}

/// All watches of one server: on data and existence, and on children.
pub struct Watches {
    data: Table,
    child: Table,
    memory: WatchMemory,
    /// The watchers that were refused a watch, and those that [`Watches::evict`] has named.
    refused: BTreeSet<WatcherId>,
    evicted: BTreeSet<WatcherId>,
}

impl Default for Watches {
    fn default() -> Self {
        Watches::new()
    }
}

impl Watches {
    /// No watches.
    pub fn new() -> Self {
        Watches::with_seed(0)
    }

    /// No watches; the seed keeps clients from choosing paths that collide.
    pub fn with_seed(hash_seed: u64) -> Self {
        let state = FixedState::with_seed(hash_seed);
        let (data, child) = (Table::new(state.clone()), Table::new(state));
        let (refused, evicted) = Default::default();
        Watches { data, child, memory: WatchMemory::UNLIMITED, refused, evicted }
    }

    /// Watches data or existence once.
    pub fn add_data(&mut self, path: &str, watcher: WatcherId) {
        self.data.add(path, watcher, Modes::STANDARD);
    }

    /// Watches the children once.
    pub fn add_child(&mut self, path: &str, watcher: WatcherId) {
        self.child.add(path, watcher, Modes::STANDARD);
    }

    /// Watches until removed (addWatch).
    pub fn add(&mut self, path: &str, mode: AddWatchMode, watcher: WatcherId) {
        match mode {
            AddWatchMode::Persistent => {
                self.data.add(path, watcher, Modes::PERSISTENT);
                self.child.add(path, watcher, Modes::PERSISTENT);
            }
            AddWatchMode::PersistentRecursive => {
                self.data.add(path, watcher, Modes::RECURSIVE);
            }
        }
    }

    /// Whether there is a watch of this kind.
    pub fn contains(&self, path: &str, kind: WatcherKind, watcher: WatcherId) -> bool {
        match kind {
            WatcherKind::Children => self.child.contains(path, watcher, Modes::STANDARD),
            WatcherKind::Data => self.data.contains(path, watcher, Modes::STANDARD),
            WatcherKind::Persistent => self.data.contains(path, watcher, Modes::PERSISTENT),
            WatcherKind::PersistentRecursive => self.data.contains(path, watcher, Modes::RECURSIVE),
            WatcherKind::Any => {
                self.child.contains(path, watcher, Modes::ALL)
                    || self.data.contains(path, watcher, Modes::ALL)
            }
        }
    }

    /// Removes the watches of this kind; false if there were none.
    pub fn remove(&mut self, path: &str, kind: WatcherKind, watcher: WatcherId) -> bool {
        match kind {
            WatcherKind::Children => self.child.remove(path, watcher, Modes::STANDARD),
            WatcherKind::Data => self.data.remove(path, watcher, Modes::STANDARD),
            WatcherKind::Persistent => {
                self.child.remove(path, watcher, Modes::PERSISTENT)
                    | self.data.remove(path, watcher, Modes::PERSISTENT)
            }
            WatcherKind::PersistentRecursive => self.data.remove(path, watcher, Modes::RECURSIVE),
            WatcherKind::Any => {
                self.child.remove(path, watcher, Modes::ALL)
                    | self.data.remove(path, watcher, Modes::ALL)
            }
        }
    }

    /// Removes all watches of a connection that is closed.
    pub fn remove_watcher(&mut self, watcher: WatcherId) {
        self.remove_watcher_step(watcher, usize::MAX);
    }

    /// As [`Watches::remove_watcher`], for up to `count_max` of each kind; true if none is left.
    pub fn remove_watcher_step(&mut self, watcher: WatcherId, count_max: usize) -> bool {
        let is_done = self.data.remove_watcher(watcher, count_max)
            & self.child.remove_watcher(watcher, count_max);
        if is_done {
            self.refused.remove(&watcher);
            self.evicted.remove(&watcher);
        }
        is_done
    }

    /// An estimate of the resident memory.
    pub fn memory_bytes(&self) -> usize {
        self.data.memory_bytes() + self.child.memory_bytes()
    }

    /// The watches of one watcher, counted as in [`Watches::watch_count`].
    pub fn watch_count_of(&self, watcher: WatcherId) -> usize {
        self.data.len_of(watcher) + self.child.len_of(watcher)
    }

    /// Restores a client's watches after a reconnect. Changes after the client's last zxid fire at
    /// once. As any event, these carry the node's ACL, and use up the watch even if it hides them.
    pub fn set_watches(
        &mut self,
        tree: &DataTree,
        request: &SetWatches<'_>,
        watcher: WatcherId,
        events: &mut Vec<Event>,
    ) {
        let seen = Zxid(request.relative_zxid);
        let find = |path: &str| tree.find(path).map(|id| tree.node(id));
        let mut missed = |path: &str, kind: EventKind, acl: &AclList| {
            let recipients = [Recipients::One(watcher)].into();
            let (zxid, acl) = (Zxid(-1), acl.clone());
            events.push(Event { kind, path: path.into(), zxid, acl, recipients });
        };
        // Anyone may learn that a path does not exist.
        let no_acl = AclList::empty();
        for path in &request.data {
            match find(path) {
                None => missed(path, EventKind::NodeDeleted, &no_acl),
                Some(node) if node.persisted().mzxid > seen => {
                    missed(path, EventKind::NodeDataChanged, node.acl());
                }
                Some(_) => self.data.add(path, watcher, Modes::STANDARD),
            }
        }
        for path in &request.exist {
            match find(path) {
                Some(node) => missed(path, EventKind::NodeCreated, node.acl()),
                None => self.data.add(path, watcher, Modes::STANDARD),
            }
        }
        for path in &request.child {
            match find(path) {
                None => missed(path, EventKind::NodeDeleted, &no_acl),
                Some(node) if node.persisted().pzxid > seen => {
                    missed(path, EventKind::NodeChildrenChanged, node.acl());
                }
                Some(_) => self.child.add(path, watcher, Modes::STANDARD),
            }
        }
        for path in &request.persistent {
            self.add(path, AddWatchMode::Persistent, watcher);
        }
        for path in &request.persistent_recursive {
            self.add(path, AddWatchMode::PersistentRecursive, watcher);
        }
    }

    /// Watches of both kinds, one per path and watcher (`DataTree.getWatchCount`).
    pub fn watch_count(&self) -> usize {
        self.data.len() + self.child.len()
    }

    /// Numbers of the data watches.
    pub fn summary(&self) -> WatchSummary {
        WatchSummary {
            connections: self.data.connections(),
            paths: self.data.paths().len(),
            watches: self.data.len(),
        }
    }

    pub(crate) fn created(
        &mut self,
        path: &Arc<str>,
        zxid: Zxid,
        acl: &AclList,
        parent_acl: &AclList,
        events: &mut Vec<Event>,
    ) {
        self.node_changed(EventKind::NodeCreated, path, zxid, acl, events);
        self.children_changed(path, zxid, parent_acl, events);
    }

    pub(crate) fn deleted(
        &mut self,
        path: &Arc<str>,
        zxid: Zxid,
        acl: &AclList,
        parent_acl: &AclList,
        events: &mut Vec<Event>,
    ) {
        self.node_changed(EventKind::NodeDeleted, path, zxid, acl, events);
        self.children_changed(path, zxid, parent_acl, events);
    }

    pub(crate) fn data_changed(
        &mut self,
        path: &Arc<str>,
        zxid: Zxid,
        acl: &AclList,
        events: &mut Vec<Event>,
    ) {
        self.node_changed(EventKind::NodeDataChanged, path, zxid, acl, events);
    }

    fn node_changed(
        &mut self,
        kind: EventKind,
        path: &Arc<str>,
        zxid: Zxid,
        acl: &AclList,
        events: &mut Vec<Event>,
    ) {
        let mut recipients = SmallVec::new();
        self.data.trigger(path, &mut recipients);
        if kind == EventKind::NodeDeleted {
            self.child.trigger(path, &mut recipients);
        }
        if !recipients.is_empty() {
            events.push(Event { kind, path: path.clone(), zxid, acl: acl.clone(), recipients });
        }
    }

    fn children_changed(
        &mut self,
        child: &str,
        zxid: Zxid,
        acl: &AclList,
        events: &mut Vec<Event>,
    ) {
        let path = match proto::path::parent(child) {
            Some("") | None => "/",
            Some(parent) => parent,
        };
        let mut recipients = SmallVec::new();
        if let Some(path) = self.child.trigger(path, &mut recipients) {
            let kind = EventKind::NodeChildrenChanged;
            events.push(Event { kind, path, zxid, acl: acl.clone(), recipients });
        }
    }
}
