//! Groups the deletes of a history into deletions.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;

use ops::subtree::path::is_within;
use proto::{CreateKind, ErrorCode, SessionId, Txn, TxnHeader, TxnRecord, Writer, Zxid, path};

use super::{Deletion, PAUSE_MAX_MS};

/// A delete this soon after the start of the history may continue an older one.
const START_DISTANCE_MAX_MS: i64 = 1000;
/// An ephemeral or a session in the tables below, without its path.
const ENTRY_BYTES: usize = 96;

pub(super) struct Finder<'a> {
    root: &'a str,
    start: Zxid,
    start_ms: Option<i64>,
    position: Zxid,
    /// The sessions that have had a transaction, and are not closed.
    sessions: HashSet<SessionId>,
    /// Those of them that were opened after `start`.
    opened: HashSet<SessionId>,
    ephemerals: Ephemerals,
    open: BTreeMap<SessionId, Series>,
    ended: Vec<Series>,
    /// The server's removal of the path as an empty container or TTL node.
    cleanup: Option<Deletion>,
    /// Of `open` and `ended`.
    series_bytes: usize,
}

/// The deletes of one session that belong together.
struct Series {
    deletion: Deletion,
    last_path: Arc<str>,
    is_batched: bool,
    /// Whether the session's last request was a delete that failed.
    has_failed: bool,
}

/// Those at or below the path. They never come back, so their deletes do not count.
#[derive(Default)]
struct Ephemerals {
    owners: HashMap<Arc<str>, SessionId>,
    by_owner: BTreeSet<(SessionId, Arc<str>)>,
    bytes: usize,
}

impl<'a> Finder<'a> {
    pub fn new(root: &'a str, start: Zxid) -> Self {
        Finder {
            root,
            start,
            start_ms: None,
            position: start,
            sessions: HashSet::new(),
            opened: HashSet::new(),
            ephemerals: Ephemerals::default(),
            open: BTreeMap::new(),
            ended: Vec::new(),
            cleanup: None,
            series_bytes: 0,
        }
    }

    /// The time of the first transaction.
    pub fn start_ms(&self) -> Option<i64> {
        self.start_ms
    }

    pub fn memory_bytes(&self) -> usize {
        self.series_bytes
            + self.ephemerals.bytes
            + (self.sessions.len() + self.opened.len()) * ENTRY_BYTES
    }

    pub fn observe(&mut self, record: &TxnRecord) {
        let TxnRecord { header, txn, .. } = record;
        let session = header.client_id;
        self.start_ms.get_or_insert(header.time_ms);
        let parts = match txn {
            Txn::Multi(parts) => parts,
            single => std::slice::from_ref(single),
        };
        match txn {
            Txn::CreateSession { .. } => drop(self.opened.insert(session)),
            Txn::CloseSession { .. } => {
                self.opened.remove(&session);
                self.end(session);
                self.ephemerals.remove_all_of(session);
            }
            Txn::DeleteContainer { path } if **path == *self.root => {
                self.cleanup = Some(self.begin(record, path, 1).deletion);
            }
            _ if parts.iter().any(|part| matches!(part, Txn::Error { .. })) => {
                self.observe_error(session, parts);
            }
            _ => self.observe_writes(record, parts, matches!(txn, Txn::Multi(_))),
        }
        match txn {
            Txn::CloseSession { .. } => self.sessions.remove(&session),
            _ => self.sessions.insert(session),
        };
        self.position = header.zxid;
    }

    /// The deletions in the order of their ends.
    pub fn finish(mut self) -> Vec<Deletion> {
        self.ended.extend(self.open.into_values());
        self.ended.sort_by_key(|series| series.deletion.last);
        let mut deletions: Vec<Deletion> = Vec::new();
        let mut failed: Option<usize> = None;
        for Series { mut deletion, has_failed, .. } in self.ended {
            let is_retry = |at: &mut usize| {
                let attempt = &deletions[*at];
                (deletion.is_complete || deletion.is_bulk || has_failed)
                    && attempt.last < deletion.first
                    && deletion.time_ms - attempt.end_ms <= PAUSE_MAX_MS
            };
            if let Some(at) = failed.take_if(is_retry) {
                deletion = continued(deletions.remove(at), deletion);
            }
            if has_failed || deletion.is_complete {
                failed = has_failed.then_some(deletions.len());
            }
            deletions.push(deletion);
        }
        if deletions.is_empty() { Vec::from_iter(self.cleanup) } else { deletions }
    }

    /// An error names no path, so only those count that a recursive delete ends with.
    fn observe_error(&mut self, session: SessionId, parts: &[Txn]) {
        let Some(series) = self.open.get_mut(&session) else { return };
        let has = |wanted: ErrorCode| {
            parts.iter().any(|part| matches!(part, Txn::Error { code } if *code == wanted.code()))
        };
        series.has_failed |= series.deletion.nodes > 1
            && (has(ErrorCode::NotEmpty)
                || has(ErrorCode::NoAuth)
                || (series.is_batched && parts.len() > 1 && has(ErrorCode::NoNode)));
    }

    fn observe_writes(&mut self, record: &TxnRecord, parts: &[Txn], is_batch: bool) {
        let header = &record.header;
        let session = record.header.client_id;
        let (deleted, has_write) = self.deleted_in(session, parts);
        let is_over = |series: &Series| {
            let begins_batches = is_batch && !series.is_batched && !series.deletion.is_bulk;
            header.time_ms - series.deletion.end_ms > PAUSE_MAX_MS
                || (begins_batches && !deleted.is_empty())
        };
        if has_write || self.open.get(&session).is_some_and(is_over) {
            self.end(session);
        }
        let Some(first) = deleted.first() else { return };
        let mut series = self.open.remove(&session).unwrap_or_else(|| self.begin(record, first, 0));
        let deletion = &mut series.deletion;
        for path in &deleted {
            deletion.is_bulk |= *path != series.last_path && is_within(&series.last_path, path);
            deletion.is_complete |= **path == *self.root;
            deletion.top = deletion.top.take().map(|top| common_ancestor(top, path));
            series.last_path = path.clone();
        }
        deletion.is_bulk |= deleted.len() > 1;
        deletion.is_unfinished =
            deletion.is_bulk && !has_write && deletion.top.as_ref() != deleted.last();
        deletion.nodes += deleted.len();
        deletion.last = header.zxid;
        deletion.end_ms = header.time_ms;
        series.is_batched = is_batch;
        series.has_failed = false;
        if series.deletion.is_complete {
            self.ended.extend(std::mem::take(&mut self.open).into_values());
        }
        if series.deletion.is_complete || has_write {
            self.ended.push(series);
        } else {
            self.open.insert(session, series);
        }
    }

    /// The persistent nodes that a transaction removes here, and whether it writes any.
    fn deleted_in(&mut self, session: SessionId, parts: &[Txn]) -> (Vec<Arc<str>>, bool) {
        let mut deleted = Vec::new();
        let mut created = HashSet::new();
        let mut has_write = false;
        for part in parts {
            match part {
                // The servers' own nodes cannot be restored.
                Txn::Delete { path } if is_within(path, "/zookeeper") => {}
                Txn::Delete { path } if is_within(path, self.root) => {
                    let is_transient = self.ephemerals.remove(path) || created.remove(path);
                    if !is_transient {
                        deleted.push(path.clone());
                    }
                }
                Txn::Create(create) if is_within(&create.path, self.root) => match create.kind {
                    CreateKind::Create { ephemeral: true }
                    | CreateKind::Create2 { ephemeral: true } => {
                        self.ephemerals.insert(&create.path, session);
                    }
                    _ => {
                        created.insert(&create.path);
                        has_write = true;
                    }
                },
                Txn::SetData { path, .. } if is_within(path, self.root) => {
                    has_write |= !self.ephemerals.owners.contains_key(path);
                }
                _ => {}
            }
        }
        (deleted, has_write)
    }

    fn begin(&mut self, record: &TxnRecord, path: &Arc<str>, nodes: usize) -> Series {
        let TxnHeader { client_id: session, zxid, time_ms, .. } = record.header;
        self.series_bytes += record.writer.as_ref().map_or(0, Writer::encoded_len);
        self.series_bytes += 2 * (size_of::<Series>() + path.len());
        let is_near_start = self.start_ms.is_some_and(|ms| time_ms - ms < START_DISTANCE_MAX_MS);
        let deletion = Deletion {
            before: self.position,
            first: zxid,
            last: zxid,
            time_ms,
            end_ms: time_ms,
            sessions: vec![session],
            writer: record.writer.clone(),
            nodes,
            top: Some(path.clone()),
            is_complete: false,
            is_bulk: false,
            is_unfinished: false,
            has_opening: self.opened.contains(&session),
            may_begin_earlier: self.start.counter() > 0
                && is_near_start
                && !self.sessions.contains(&session),
        };
        Series { deletion, last_path: path.clone(), is_batched: false, has_failed: false }
    }

    fn end(&mut self, session: SessionId) {
        self.ended.extend(self.open.remove(&session));
    }
}

pub(super) fn continued(attempt: Deletion, retry: Deletion) -> Deletion {
    Deletion {
        last: retry.last,
        end_ms: retry.end_ms,
        sessions: [attempt.sessions, retry.sessions].concat(),
        nodes: attempt.nodes + retry.nodes,
        top: attempt.top.zip(retry.top).map(|(one, other)| common_ancestor(one, &other)),
        is_complete: retry.is_complete,
        is_bulk: true,
        is_unfinished: !retry.is_complete,
        ..attempt
    }
}

fn common_ancestor(one: Arc<str>, other: &str) -> Arc<str> {
    let mut ancestor = &*one;
    while !is_within(other, ancestor) {
        ancestor = path::parent(ancestor).unwrap_or("/");
    }
    match ancestor {
        "" => "/".into(),
        same if same.len() == one.len() => one,
        shorter => shorter.into(),
    }
}

impl Ephemerals {
    fn insert(&mut self, path: &Arc<str>, owner: SessionId) {
        self.owners.insert(path.clone(), owner);
        self.by_owner.insert((owner, path.clone()));
        self.bytes += ENTRY_BYTES + path.len();
    }

    fn remove(&mut self, path: &Arc<str>) -> bool {
        let Some(owner) = self.owners.remove(path) else { return false };
        self.by_owner.remove(&(owner, path.clone()));
        self.bytes -= ENTRY_BYTES + path.len();
        true
    }

    fn remove_all_of(&mut self, owner: SessionId) {
        let owned =
            self.by_owner.range((owner, Arc::from(""))..).take_while(|entry| entry.0 == owner);
        for (_, path) in owned.cloned().collect::<Vec<_>>() {
            self.remove(&path);
        }
    }
}
