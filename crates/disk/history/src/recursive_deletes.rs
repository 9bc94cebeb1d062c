//! Recognizes recursive deletes among changes.
//!
//! The log has only their single deletes. When a session deletes a node, the deletes below that node
//! which it made just before belong to it. A node that is created and at once deleted in one transaction,
//! as a move does to check a parent, is not counted and interrupts nothing.

use std::collections::HashMap;
use std::sync::Arc;

use peer::changes::{Change, ChangeKind, DeleteCause};
use proto::path::path_prefixes;
use proto::{SessionId, TxnHeader, Zxid};

/// Deletes that are further apart do not belong together.
const PAUSE_MAX_MS: i64 = 10_000;

/// A transaction, and a change within it.
type Place = (Zxid, u32);

/// What a change is to a recursive delete.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DeleteRole {
    /// Nothing.
    Unrelated,
    /// It deletes a node below the top.
    Below,
    /// It deletes the top.
    Top {
        /// With the top.
        nodes: u64,
        /// Whether it may have begun before the first change that was observed.
        may_begin_earlier: bool,
    },
}

/// The recursive deletes in a stretch of history.
#[derive(Debug, Default)]
pub struct RecursiveDeletes {
    sessions: HashMap<SessionId, Deletes>,
    start_ms: Option<i64>,
    /// The last change, if it was a create.
    created: Option<(TxnHeader, Arc<str>)>,
    bytes: usize,
}

/// Those of one session.
#[derive(Debug, Default)]
struct Deletes {
    count: u64,
    last_path: Arc<str>,
    last_ms: i64,
    /// For each ancestor of `last_path`, the root first: the latest deletes that are all within it.
    runs: Vec<Run>,
    /// Each with the place of its top and its size; in order, and none within another.
    found: Vec<(Run, Place, u64)>,
}

#[derive(Debug, Clone, Copy)]
struct Run {
    path_len: usize,
    first: Place,
    first_ms: i64,
    count_before: u64,
}

impl RecursiveDeletes {
    /// Takes the next change.
    pub fn observe(&mut self, change: &Change) {
        let session = change.header.client_id;
        self.start_ms.get_or_insert(change.header.time_ms);
        let is_delete = change.kind == ChangeKind::Delete(DeleteCause::Request);
        match self.created.take() {
            Some((header, path))
                if is_delete && (header, &path) == (change.header, &change.path) =>
            {
                return;
            }
            Some((header, _)) => self.interrupt(header.client_id),
            None => {}
        }
        if is_delete {
            let deletes = self.sessions.entry(session).or_default();
            self.bytes -= deletes.heap_bytes();
            deletes.add(change);
            self.bytes += deletes.heap_bytes();
        } else if matches!(change.kind, ChangeKind::Create { .. }) {
            self.created = Some((change.header, change.path.clone()));
        } else {
            self.interrupt(session);
        }
    }

    fn interrupt(&mut self, session: SessionId) {
        if let Some(deletes) = self.sessions.get_mut(&session) {
            deletes.runs.clear();
        }
    }

    /// To be asked after all changes were observed.
    pub fn role_of(&self, change: &Change) -> DeleteRole {
        let place = (change.header.zxid, change.index);
        let found = self.sessions.get(&change.header.client_id).map_or(&[][..], |it| &it.found);
        match found.get(found.partition_point(|(_, top, _)| *top < place)) {
            Some(&(run, top, nodes)) if top == place => {
                let may_begin_earlier =
                    self.start_ms.is_some_and(|ms| run.first_ms - ms <= PAUSE_MAX_MS);
                DeleteRole::Top { nodes, may_begin_earlier }
            }
            Some((run, ..)) if run.first <= place => DeleteRole::Below,
            _ => DeleteRole::Unrelated,
        }
    }

    /// An estimate.
    pub fn memory_bytes(&self) -> usize {
        self.bytes + self.sessions.capacity() * size_of::<(SessionId, Deletes)>()
    }
}

impl Deletes {
    fn add(&mut self, change: &Change) {
        let (path, time_ms) = (&change.path, change.header.time_ms);
        let place = (change.header.zxid, change.index);
        if time_ms - self.last_ms > PAUSE_MAX_MS {
            self.runs.clear();
        }
        let same_bytes =
            path.bytes().zip(self.last_path.bytes()).take_while(|(a, b)| a == b).count();
        let lengths = || path_prefixes(path).map(str::len);
        let is_shared = |(len, run): &(usize, &Run)| *len == run.path_len && *len <= same_bytes;
        let shared = lengths().zip(&self.runs).take_while(is_shared).count();
        self.runs.truncate(shared);
        if let Some(&run) = self.runs.last().filter(|run| run.path_len == path.len()) {
            self.found.truncate(self.found.partition_point(|(_, top, _)| *top < run.first));
            self.found.push((run, place, self.count + 1 - run.count_before));
        }
        let begin =
            |path_len| Run { path_len, first: place, first_ms: time_ms, count_before: self.count };
        self.runs.extend(lengths().skip(shared).map(begin));
        // A node that is created again is another.
        self.runs.pop();
        (self.count, self.last_path, self.last_ms) = (self.count + 1, path.clone(), time_ms);
    }

    fn heap_bytes(&self) -> usize {
        self.last_path.len()
            + self.runs.capacity() * size_of::<Run>()
            + self.found.capacity() * size_of::<(Run, Place, u64)>()
    }
}
