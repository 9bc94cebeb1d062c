use std::collections::{BTreeMap, BTreeSet};

use proto::jute::Put;
use proto::{ErrorCode, EventKind, Zxid};
use tree::DataTree;

/// A watch that a request sets.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum WatchKind {
    Data(String),
    /// On a node that is there or not.
    Exist(String),
    Child(String),
    Persistent(String),
    Recursive(String),
}

/// The watches that a client believes to be set, with the state they were last confirmed at.
#[derive(Debug, Default)]
pub(crate) struct ClientWatches {
    data: BTreeMap<String, Zxid>,
    exist: BTreeMap<String, Zxid>,
    child: BTreeMap<String, Zxid>,
    persistent: BTreeSet<String>,
    recursive: BTreeSet<String>,
}

impl ClientWatches {
    /// A request that sets a watch was answered.
    pub(crate) fn arm(&mut self, watch: WatchKind, err: i32, zxid: Zxid) {
        let is_there = err == ErrorCode::Ok.code();
        match watch {
            WatchKind::Data(path) if is_there => _ = self.data.insert(path, zxid),
            WatchKind::Exist(path) if is_there => _ = self.data.insert(path, zxid),
            WatchKind::Exist(path) if err == ErrorCode::NoNode.code() => {
                _ = self.exist.insert(path, zxid)
            }
            WatchKind::Child(path) if is_there => _ = self.child.insert(path, zxid),
            WatchKind::Persistent(path) => _ = self.persistent.insert(path),
            WatchKind::Recursive(path) => _ = self.recursive.insert(path),
            _ => {}
        }
    }

    /// An event came (`ZKWatchManager.materialize`).
    pub(crate) fn fired(&mut self, kind: EventKind, path: &str) {
        if kind != EventKind::NodeChildrenChanged {
            self.data.remove(path);
            self.exist.remove(path);
        }
        if matches!(kind, EventKind::NodeChildrenChanged | EventKind::NodeDeleted) {
            self.child.remove(path);
        }
    }

    /// All watches on a path were removed.
    pub(crate) fn forget(&mut self, path: &str) {
        for watches in [&mut self.data, &mut self.exist, &mut self.child] {
            watches.remove(path);
        }
        self.persistent.remove(path);
        self.recursive.remove(path);
    }

    /// The body of a setWatches2 for a new connection; `None` if there is nothing to set.
    pub(crate) fn set_again(&self, seen: Zxid) -> Option<Vec<u8>> {
        let sets = [
            self.data.keys().collect::<Vec<_>>(),
            self.exist.keys().collect(),
            self.child.keys().collect(),
            self.persistent.iter().collect(),
            self.recursive.iter().collect(),
        ];
        if sets.iter().all(Vec::is_empty) {
            return None;
        }
        let mut out = Vec::new();
        out.put_i64(seen.0);
        for paths in sets {
            out.put_count(Some(paths.len()));
            paths.iter().for_each(|path| out.put_string(Some(path)));
        }
        Some(out)
    }

    /// A watch that should have fired long ago, given the converged tree. An ACL may have withheld
    /// the event of a path that `was_hidden`.
    pub(crate) fn missed(
        &self,
        tree: &DataTree,
        was_hidden: impl Fn(&str) -> bool,
    ) -> Option<String> {
        let stat = |path: &str| tree.find(path).map(|id| tree.node(id).persisted());
        let changed = |path: &str, since: Zxid| stat(path).is_none_or(|stat| stat.mzxid > since);
        let grown = |path: &str, since: Zxid| stat(path).is_none_or(|stat| stat.pzxid > since);
        let is_visible = |(path, _): &(&String, &Zxid)| !was_hidden(path);
        let data = self.data.iter().filter(is_visible).find(|(path, since)| changed(path, **since));
        let exist = self.exist.iter().filter(is_visible).find(|(path, _)| stat(path).is_some());
        let child = self.child.iter().filter(is_visible).find(|(path, since)| grown(path, **since));
        let (kind, (path, since)) = None
            .or(data.map(|found| ("data", found)))
            .or(exist.map(|found| ("exist", found)))
            .or(child.map(|found| ("child", found)))?;
        Some(format!("the {kind} watch on {path}, set at {since}, has not fired"))
    }
}
