use std::collections::BTreeMap;

use peer::{CommittedVersion, Restored, Snapshot};
use proto::{AclList, OpCode, SessionId, Txn, TxnHeader, TxnRecord, Zxid};
use storage::snapshot::{SnapshotNode, SnapshotTail};
use storage::{Progress, RecoverySink};
use tracing::{info, warn};
use tree::{DataTree, Loader, Options, PreparedNode, Watches};
use zab::Timeline;
use zab::history::RecordHash;
use zab::wire::ProposedTxn;

use crate::Scope;

/// A sink whose nodes another thread may prepare.
pub trait TreeSink: RecoverySink + Send {
    /// In place of [`RecoverySink::node`].
    fn prepared_node(&mut self, path: &str, node: PreparedNode) -> Result<(), String>;
}

/// Builds the tree and the sessions from what recovery reads.
pub(crate) struct Rebuild {
    options: Options,
    loader: Option<(Zxid, Loader)>,
    tree: Option<DataTree>,
    sessions: BTreeMap<SessionId, i32>,
    /// Empty: no client is connected during recovery.
    watches: Watches,
    scope: Scope,
    undecided: Vec<TxnRecord>,
    /// See [`Restored::committed_version`].
    committed_version: Option<CommittedVersion>,
    /// The size of the records after that version.
    later_bytes: usize,
    /// The last record of the logs that the snapshot holds, until the first one after it.
    last_skipped: Option<Zxid>,
    /// The digest that the snapshot states for its own zxid, unless it is in another encoding.
    snapshot_digest: Option<i64>,
    /// See [`Restored::contradicts_snapshot`].
    contradicts_snapshot: bool,
    /// What the logs can replay for others.
    pub(crate) timeline: Timeline,
}

impl Rebuild {
    pub(crate) fn new(options: Options, scope: Scope, timeline: Timeline) -> Self {
        Rebuild {
            options,
            loader: None,
            tree: None,
            sessions: BTreeMap::new(),
            watches: Watches::new(),
            scope,
            undecided: Vec::new(),
            committed_version: None,
            later_bytes: 0,
            last_skipped: None,
            snapshot_digest: None,
            contradicts_snapshot: false,
            timeline,
        }
    }

    /// What was rebuilt; a fresh tree when there was nothing.
    pub(crate) fn finish(mut self, last_zxid: Zxid) -> (DataTree, Restored) {
        self.end_skipped();
        let options = self.options;
        let mut tree = self.tree.take().unwrap_or_else(|| DataTree::new(options));
        if let Some(mismatch) = tree.first_digest_mismatch() {
            warn!(
                "the digest in the log is not that of the tree, first at {}, {} times in all: the files \
                 do not belong together, or one of them is damaged",
                mismatch.zxid,
                tree.digest_mismatches()
            );
        }
        self.close_dead_sessions(&mut tree);
        let sessions = self.sessions.into_iter().collect();
        if let Some(digest) = self.snapshot_digest {
            self.timeline.set_snapshot_digest(self.timeline.snapshot().0, digest);
        }
        let Rebuild { undecided, committed_version, timeline, contradicts_snapshot, .. } = self;
        (
            tree,
            Restored {
                sessions,
                last_zxid,
                undecided,
                committed_version,
                timeline: Some(timeline),
                contradicts_snapshot,
            },
        )
    }

    /// Records that do not reach the snapshot cannot be replayed for learners: a later log was
    /// deleted.
    fn end_skipped(&mut self) {
        let (snapshot, bytes) = self.timeline.snapshot();
        if self.last_skipped.take().is_some_and(|last| last < snapshot && snapshot.counter() > 0) {
            self.timeline = self.timeline.restarted(snapshot, bytes);
        }
    }

    /// Adds a record that follows `committed` to the committed version. The first such record is not yet
    /// applied, so the version is taken from the tree then. None is needed if the tree still equals the
    /// snapshot file, which a learner can be sent.
    fn keep_after(&mut self, committed: Zxid, record: &TxnRecord, len_bytes: usize) {
        let (snapshot, _) = self.timeline.snapshot();
        if let Some(tree) = &self.tree
            && snapshot < tree.last_processed()
            && tree.last_processed() <= committed
        {
            let sessions = self.sessions.iter().map(|(id, timeout)| (*id, *timeout)).collect();
            let snapshot = Snapshot { plan: tree.begin_snapshot(), sessions };
            self.committed_version = Some(CommittedVersion { snapshot, later: Vec::new() });
            self.later_bytes = 0;
        }
        self.later_bytes += len_bytes;
        self.committed_version.take_if(|_| self.later_bytes > CommittedVersion::LATER_MAX_BYTES);
        if let Some(version) = &mut self.committed_version {
            let mut bytes = Vec::with_capacity(len_bytes);
            record.encode(&mut bytes);
            version.later.push(ProposedTxn { zxid: record.header.zxid, record: bytes.into() });
        }
    }

    /// Deletes the ephemerals of sessions that no file records (`ZooKeeperServer.loadData`).
    fn close_dead_sessions(&mut self, tree: &mut DataTree) {
        let dead: Vec<SessionId> = tree
            .sessions_with_ephemerals()
            .filter(|session| !self.sessions.contains_key(session))
            .collect();
        for session in dead {
            let header = TxnHeader {
                client_id: session,
                cxid: 0,
                zxid: tree.last_processed(),
                time_ms: 0,
                op: OpCode::CloseSession.code(),
            };
            let txn = Txn::CloseSession { paths: None };
            tree.apply(&header, &txn, None, &mut self.watches, &mut Vec::new());
        }
    }
}

impl TreeSink for Rebuild {
    fn prepared_node(&mut self, path: &str, node: PreparedNode) -> Result<(), String> {
        let Some((_, loader)) = &mut self.loader else {
            return Err("a node came before its snapshot".to_owned());
        };
        let path = if path == "/" { "" } else { path };
        loader.prepared_node(path, node).map_err(|error| error.to_string())
    }
}

impl RecoverySink for Rebuild {
    fn begin_snapshot(
        &mut self,
        zxid: Zxid,
        sessions: &[(SessionId, i32)],
        acls: &[(i64, AclList)],
    ) -> Result<(), String> {
        self.loader = Some((zxid, Loader::new(self.options, acls)));
        self.timeline = self.timeline.restarted(zxid, 0);
        self.undecided.clear();
        self.committed_version = None;
        self.tree = None;
        self.sessions = sessions.iter().copied().collect();
        Ok(())
    }

    fn node(&mut self, node: SnapshotNode<'_>) -> Result<(), String> {
        self.prepared_node(
            &node.path,
            PreparedNode::new(&node.path, node.data, node.acl_key, &node.stat),
        )
    }

    fn end_snapshot(&mut self, tail: &SnapshotTail) -> Result<(), String> {
        let Some((zxid, loader)) = self.loader.take() else {
            return Err("an end came before its snapshot".to_owned());
        };
        let tree = loader.finish(zxid, tail.digest).map_err(|error| error.to_string())?;
        let stated = tail.digest.filter(|it| it.zxid == zxid && self.options.digest);
        self.snapshot_digest =
            stated.map(|it| it.digest).filter(|it| *it == tree.digest() || tree.digest_differs());
        self.contradicts_snapshot = tree.digest_differs();
        self.tree = Some(tree);
        Ok(())
    }

    fn skipped_txn(&mut self, header: TxnHeader, len_bytes: usize) {
        self.last_skipped = Some(header.zxid);
        self.timeline.append(header.zxid, len_bytes as u64, RecordHash::of(&header));
    }

    fn txn(&mut self, record: TxnRecord, len_bytes: usize) {
        self.end_skipped();
        self.timeline.append(record.header.zxid, len_bytes as u64, RecordHash::of(&record.header));
        if let Scope::UpTo(decided) = self.scope
            && record.header.zxid > decided
        {
            self.undecided.push(record);
            return;
        }
        if let Scope::KeepingVersion(committed) = self.scope
            && record.header.zxid > committed
        {
            self.keep_after(committed, &record, len_bytes);
        }
        let options = self.options;
        let tree = self.tree.get_or_insert_with(|| DataTree::new(options));
        match &record.txn {
            Txn::CreateSession { timeout_ms } => {
                self.sessions.insert(record.header.client_id, *timeout_ms);
            }
            Txn::CloseSession { .. } => {
                self.sessions.remove(&record.header.client_id);
            }
            _ => {}
        }
        let mut events = Vec::new();
        tree.apply(&record.header, &record.txn, record.digest, &mut self.watches, &mut events);
        if self.contradicts_snapshot && !tree.digest_differs() {
            // Java has written a part of a later transaction into it.
            (self.contradicts_snapshot, self.snapshot_digest) = (false, None);
        }
    }

    fn upcoming(&mut self, txns: &[(TxnRecord, usize)]) {
        if let Some(tree) = &self.tree {
            tree.prefetch_txns(txns.iter().map(|(record, _)| &record.txn));
        }
    }

    fn progress(&mut self, progress: Progress<'_>) {
        match progress {
            Progress::Snapshot { path, nodes } => {
                info!("reading snapshot {}: {nodes} nodes so far", path.display());
            }
            Progress::Replay { path, txns } => {
                info!("replaying {}: {txns} transactions so far", path.display());
            }
        }
    }
}
