//! Remembers which watcher waits for which path.

use std::borrow::Cow;
use std::collections::BTreeMap;

use proto::path::CONFIG;
use proto::{AddWatchMode, ErrorCode, EventKind, SetWatches, WatcherKind, Zxid};

use super::{Watched, WatcherId};
use crate::Unwatched;
use crate::path::Chroot;

/// A setWatches request is cut after this many bytes of paths, to stay below the frame limit.
const CHUNK_BYTES: usize = 128 * 1024;

type Table = BTreeMap<String, Vec<WatcherId>>;

/// The client's watch table, which is replayed to the server after a reconnect.
#[derive(Debug, Default)]
pub(super) struct Watches {
    tables: [Table; TABLES],
    /// Dropped watchers that are still in the tables.
    forgotten: Vec<WatcherId>,
}

const DATA: usize = 0;
const EXIST: usize = 1;
const CHILD: usize = 2;
const PERSISTENT: usize = 3;
const RECURSIVE: usize = 4;
const TABLES: usize = 5;

impl Watches {
    /// Records the watch that a reply with this code has set, if any.
    pub fn add(&mut self, what: Watched, path: String, watcher: WatcherId, code: i32) {
        let missing = code == ErrorCode::NoNode.code();
        let table = match what {
            Watched::Exists if missing => EXIST,
            _ if code != 0 => return,
            Watched::Exists | Watched::Data => DATA,
            Watched::Children | Watched::ChildrenPage => CHILD,
            Watched::Added(AddWatchMode::Persistent) => PERSISTENT,
            Watched::Added(AddWatchMode::PersistentRecursive) => RECURSIVE,
        };
        let watchers = self.tables[table].entry(path).or_default();
        if !watchers.contains(&watcher) {
            watchers.push(watcher);
        }
    }

    /// Returns the watchers of an event and removes the one-shot watches that it triggers.
    pub fn fire(&mut self, kind: EventKind, path: &str) -> Vec<WatcherId> {
        let once: &[usize] = match kind {
            EventKind::NodeCreated | EventKind::NodeDataChanged => &[DATA, EXIST],
            EventKind::NodeChildrenChanged => &[CHILD],
            EventKind::NodeDeleted => &[DATA, EXIST, CHILD],
        };
        let mut watchers: Vec<WatcherId> =
            once.iter().filter_map(|table| self.tables[*table].remove(path)).flatten().collect();
        watchers.extend(self.tables[PERSISTENT].get(path).into_iter().flatten());
        // A recursive watch gets no NodeChildrenChanged; that event is for a one-shot watch on the
        // same path.
        if kind != EventKind::NodeChildrenChanged && !self.tables[RECURSIVE].is_empty() {
            for path in with_ancestors(path) {
                watchers.extend(self.tables[RECURSIVE].get(path).into_iter().flatten());
            }
        }
        watchers.sort_unstable();
        watchers.dedup();
        watchers
    }

    /// Removes watches and returns their watchers.
    pub fn remove(&mut self, kind: WatcherKind, path: &str) -> Vec<(Unwatched, Vec<WatcherId>)> {
        let tables: &[usize] = match kind {
            WatcherKind::Data => &[DATA, EXIST],
            WatcherKind::Children => &[CHILD],
            WatcherKind::Persistent => &[PERSISTENT],
            WatcherKind::PersistentRecursive => &[RECURSIVE],
            WatcherKind::Any => &[DATA, EXIST, CHILD, PERSISTENT, RECURSIVE],
        };
        let mut removed: BTreeMap<Unwatched, Vec<WatcherId>> = BTreeMap::new();
        for table in tables {
            let Some(watchers) = self.tables[*table].remove(path) else { continue };
            let kind = match *table {
                DATA | EXIST => Unwatched::Data,
                CHILD => Unwatched::Children,
                _ => Unwatched::Persistent,
            };
            removed.entry(kind).or_default().extend(watchers);
        }
        for watchers in removed.values_mut() {
            watchers.sort_unstable();
            watchers.dedup();
        }
        removed.into_iter().collect()
    }

    /// Sweeps the tables only once enough watchers are dropped, which amortizes the cost.
    pub fn forget(&mut self, watcher: WatcherId) {
        self.forgotten.push(watcher);
        let paths: usize = self.tables.iter().map(BTreeMap::len).sum();
        if self.forgotten.len() > paths / 2 {
            self.sweep();
        }
    }

    /// All watches as requests that fit into frames.
    pub fn requests(&mut self, chroot: &Chroot, since: Zxid) -> Vec<SetWatches<'_>> {
        self.sweep();
        let mut requests = Vec::new();
        let mut request = SetWatches { relative_zxid: since.0, ..SetWatches::default() };
        let mut bytes = 0;
        for (table, paths) in self.tables.iter().enumerate() {
            for path in paths.keys() {
                // The config node is exempt from the chroot.
                let path = match path.as_str() {
                    CONFIG => Cow::Borrowed(CONFIG),
                    path => chroot.prepend(path),
                };
                bytes += path.len();
                list(&mut request, table).push(path);
                if bytes >= CHUNK_BYTES {
                    let next = SetWatches { relative_zxid: since.0, ..SetWatches::default() };
                    requests.push(std::mem::replace(&mut request, next));
                    bytes = 0;
                }
            }
        }
        if bytes > 0 {
            requests.push(request);
        }
        requests
    }

    fn sweep(&mut self) {
        let mut forgotten = std::mem::take(&mut self.forgotten);
        if forgotten.is_empty() {
            return;
        }
        forgotten.sort_unstable();
        for table in &mut self.tables {
            table.retain(|_, watchers| {
                watchers.retain(|watcher| forgotten.binary_search(watcher).is_err());
                !watchers.is_empty()
            });
        }
    }
}

fn list<'a, 'b>(request: &'a mut SetWatches<'b>, table: usize) -> &'a mut Vec<Cow<'b, str>> {
    match table {
        DATA => &mut request.data,
        EXIST => &mut request.exist,
        CHILD => &mut request.child,
        PERSISTENT => &mut request.persistent,
        _ => &mut request.persistent_recursive,
    }
}

/// The path itself, its parent, and so on up to the root.
fn with_ancestors(path: &str) -> impl Iterator<Item = &str> {
    std::iter::successors(Some(path), |path| match proto::path::parent(path)? {
        "" if *path == "/" => None,
        "" => Some("/"),
        parent => Some(parent),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const ME: WatcherId = WatcherId(1);
    const YOU: WatcherId = WatcherId(2);

    #[test]
    fn an_ordinary_watch_fires_once() {
        let mut watches = Watches::default();
        watches.add(Watched::Data, "/a".into(), ME, 0);
        watches.add(Watched::Exists, "/a".into(), ME, 0);
        watches.add(Watched::Children, "/a".into(), YOU, 0);
        assert_eq!(watches.fire(EventKind::NodeDeleted, "/a"), [ME, YOU]);
        assert_eq!(watches.fire(EventKind::NodeDeleted, "/a"), []);
    }

    #[test]
    fn a_failed_read_sets_no_watch_but_exists_does() {
        let mut watches = Watches::default();
        let missing = ErrorCode::NoNode.code();
        watches.add(Watched::Data, "/a".into(), ME, missing);
        watches.add(Watched::Exists, "/a".into(), YOU, missing);
        assert_eq!(watches.fire(EventKind::NodeCreated, "/a"), [YOU]);
    }

    #[test]
    fn a_recursive_watch_covers_the_whole_subtree() {
        let mut watches = Watches::default();
        watches.add(Watched::Added(AddWatchMode::PersistentRecursive), "/a".into(), ME, 0);
        watches.add(Watched::Added(AddWatchMode::PersistentRecursive), "/".into(), YOU, 0);
        assert_eq!(watches.fire(EventKind::NodeCreated, "/a/b/c"), [ME, YOU]);
        assert_eq!(watches.fire(EventKind::NodeDataChanged, "/a"), [ME, YOU]);
        assert_eq!(watches.fire(EventKind::NodeDeleted, "/ab"), [YOU]);
        assert_eq!(watches.fire(EventKind::NodeChildrenChanged, "/a"), []);
    }

    #[test]
    fn removal_returns_the_removed_watches() {
        let mut watches = Watches::default();
        watches.add(Watched::Data, "/a".into(), ME, 0);
        watches.add(Watched::Added(AddWatchMode::Persistent), "/a".into(), ME, 0);
        let removed = watches.remove(WatcherKind::Any, "/a");
        assert_eq!(removed, [(Unwatched::Data, vec![ME]), (Unwatched::Persistent, vec![ME])]);
        assert_eq!(watches.remove(WatcherKind::Any, "/a"), []);
    }

    #[test]
    fn many_watches_take_several_requests() {
        let mut watches = Watches::default();
        for number in 0..3000 {
            watches.add(Watched::Data, format!("/{number:099}"), ME, 0);
        }
        watches.add(Watched::Data, "/gone".into(), YOU, 0);
        watches.forget(YOU);
        let requests = watches.requests(&Chroot::default(), Zxid(5));
        assert_eq!(requests.len(), 3);
        assert_eq!(requests.iter().map(|request| request.data.len()).sum::<usize>(), 3000);
        assert!(requests.iter().all(|request| request.relative_zxid == 5));
    }
}
