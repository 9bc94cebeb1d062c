//! Loads data on two threads: one reads, verifies and decodes files, the other builds the tree.
//!
//! Decoding and building take about equal time, so this nearly halves the start-up time of a large
//! tree.

use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::thread;

use persistence::TreeSink;
use proto::{AclList, SessionId, TxnHeader, TxnRecord, Zxid};
use storage::snapshot::{SnapshotNode, SnapshotTail};
use storage::{Progress, RecoverySink};
use tree::PreparedNode;

/// The batch size: large enough to amortize the hand-over, small enough to keep both threads busy.
const BATCH: usize = 1024;
const BATCH_BYTES: usize = 1 << 20;
/// How many transactions have their nodes prefetched together.
const PREFETCH_TXNS: usize = 64;
/// How many batches may wait.
const BATCHES_WAITING: usize = 4;

/// Whether a snapshot was accepted.
type Verdict = Result<(), String>;

/// A [`persistence::Feed`] that runs `sink` on its own thread, or inline if none can be started.
pub(crate) fn feed(sink: &mut dyn TreeSink, read: &mut dyn FnMut(&mut dyn RecoverySink)) {
    let fed = thread::scope(|scope| {
        let (pieces, incoming) = sync_channel(BATCHES_WAITING);
        let (verdicts, verdict) = sync_channel(1);
        let builder = thread::Builder::new().name("build".to_owned());
        let sink = &mut *sink;
        let started = builder.spawn_scoped(scope, move || build(sink, &incoming, &verdicts));
        if started.is_ok() {
            let mut reading = Reading::new(pieces, verdict);
            read(&mut reading);
            reading.hand_over();
        }
        started.is_ok()
    });
    if !fed {
        read(sink);
    }
}

/// A message from the reading thread to the building thread.
enum Piece {
    Snapshot { zxid: Zxid, sessions: Vec<(SessionId, i32)>, acls: Vec<(i64, AclList)> },
    Nodes(Nodes),
    End(SnapshotTail),
    Skipped(Vec<(TxnHeader, usize)>),
    Txns(Vec<(TxnRecord, usize)>),
    NodesRead { path: PathBuf, nodes: u64 },
    TxnsReplayed { path: PathBuf, txns: u64 },
}

/// Nodes of a snapshot, with their paths concatenated.
#[derive(Default)]
struct Nodes {
    paths: String,
    /// Each with the length of its path.
    nodes: Vec<(usize, PreparedNode)>,
}

impl Nodes {
    fn pass_to(self, sink: &mut dyn TreeSink) -> Verdict {
        let mut paths = &*self.paths;
        for (path_len, node) in self.nodes {
            let (path, rest) = paths.split_at(path_len);
            paths = rest;
            sink.prepared_node(path, node)?;
        }
        Ok(())
    }
}

/// The building thread: passes incoming pieces to `sink`.
fn build(sink: &mut dyn TreeSink, incoming: &Receiver<Piece>, verdicts: &SyncSender<Verdict>) {
    let mut verdict = Ok(());
    for piece in incoming {
        match piece {
            Piece::Snapshot { zxid, sessions, acls } => {
                verdict = sink.begin_snapshot(zxid, &sessions, &acls);
            }
            Piece::Nodes(nodes) if verdict.is_ok() => {
                verdict = nodes.pass_to(sink);
            }
            Piece::Nodes(_) => {}
            Piece::End(tail) => {
                let verdict = std::mem::replace(&mut verdict, Ok(()));
                let verdict = verdict.and_then(|()| sink.end_snapshot(&tail));
                if verdicts.send(verdict).is_err() {
                    return;
                }
            }
            Piece::Skipped(txns) => {
                txns.into_iter()
                    .for_each(|(header, len_bytes)| sink.skipped_txn(header, len_bytes));
            }
            Piece::Txns(txns) => {
                let mut txns = txns.into_iter();
                while txns.len() > 0 {
                    let count = txns.len().min(PREFETCH_TXNS);
                    sink.upcoming(&txns.as_slice()[..count]);
                    let next = txns.by_ref().take(count);
                    next.for_each(|(record, len_bytes)| sink.txn(record, len_bytes));
                }
            }
            Piece::NodesRead { path, nodes } => {
                sink.progress(Progress::Snapshot { path: &path, nodes });
            }
            Piece::TxnsReplayed { path, txns } => {
                sink.progress(Progress::Replay { path: &path, txns });
            }
        }
    }
}

/// The reading thread's end: collects what is read and hands it over in batches.
struct Reading {
    pieces: SyncSender<Piece>,
    verdict: Receiver<Verdict>,
    nodes: Nodes,
    skipped: Vec<(TxnHeader, usize)>,
    txns: Vec<(TxnRecord, usize)>,
    /// The size of the collected records.
    bytes: usize,
}

impl Reading {
    fn new(pieces: SyncSender<Piece>, verdict: Receiver<Verdict>) -> Self {
        let skipped = Vec::new();
        let txns = Vec::new();
        Reading { pieces, verdict, nodes: Nodes::default(), skipped, txns, bytes: 0 }
    }

    /// Sends what was collected: nodes, then skipped transactions, then those to replay.
    fn hand_over(&mut self) {
        self.bytes = 0;
        if !self.nodes.nodes.is_empty() {
            let next = Nodes {
                paths: String::with_capacity(self.nodes.paths.len()),
                nodes: Vec::with_capacity(BATCH),
            };
            let nodes = std::mem::replace(&mut self.nodes, next);
            self.send(Piece::Nodes(nodes));
        }
        if !self.skipped.is_empty() {
            let skipped = std::mem::take(&mut self.skipped);
            self.send(Piece::Skipped(skipped));
        }
        if !self.txns.is_empty() {
            let txns = std::mem::replace(&mut self.txns, Vec::with_capacity(BATCH));
            self.send(Piece::Txns(txns));
        }
    }

    /// Sends what was collected, then `piece`.
    fn send_alone(&mut self, piece: Piece) {
        self.hand_over();
        self.send(piece);
    }

    fn send(&self, piece: Piece) {
        // Fails only if the builder panicked, which propagates when the threads join.
        let _ = self.pieces.send(piece);
    }

    /// Counts a record that was collected, and sends the batch when it is full.
    fn collected(&mut self, records: usize, bytes: usize) {
        self.bytes += bytes;
        if records >= BATCH || self.bytes >= BATCH_BYTES {
            self.hand_over();
        }
    }
}

impl RecoverySink for Reading {
    fn begin_snapshot(
        &mut self,
        zxid: Zxid,
        sessions: &[(SessionId, i32)],
        acls: &[(i64, AclList)],
    ) -> Verdict {
        let sessions = sessions.to_vec();
        let acls = acls.to_vec();
        self.send_alone(Piece::Snapshot { zxid, sessions, acls });
        Ok(())
    }

    fn node(&mut self, node: SnapshotNode<'_>) -> Verdict {
        let SnapshotNode { path, data, acl_key, stat } = node;
        let bytes = path.len() + data.len();
        self.nodes.paths.push_str(&path);
        self.nodes.nodes.push((path.len(), PreparedNode::new(&path, data, acl_key, &stat)));
        self.collected(self.nodes.nodes.len(), bytes);
        Ok(())
    }

    fn end_snapshot(&mut self, tail: &SnapshotTail) -> Verdict {
        self.send_alone(Piece::End(*tail));
        self.verdict.recv().unwrap_or_else(|_| Err("the tree could not be built".to_owned()))
    }

    fn txn(&mut self, record: TxnRecord, len_bytes: usize) {
        self.txns.push((record, len_bytes));
        self.collected(self.txns.len(), len_bytes);
    }

    fn skipped_txn(&mut self, header: TxnHeader, len_bytes: usize) {
        self.skipped.push((header, len_bytes));
        self.collected(self.skipped.len(), 0);
    }

    fn progress(&mut self, progress: Progress<'_>) {
        let owned = Path::to_path_buf;
        self.send_alone(match progress {
            Progress::Snapshot { path, nodes } => Piece::NodesRead { path: owned(path), nodes },
            Progress::Replay { path, txns } => Piece::TxnsReplayed { path: owned(path), txns },
        });
    }
}

#[cfg(test)]
mod tests {
    use std::borrow::Cow;
    use std::time::Duration;

    use proto::{DataRef, StatPersisted, Txn};

    use super::*;

    /// Records all calls, and rejects one node.
    #[derive(Default)]
    struct Sink {
        refused: Option<String>,
        seen: Vec<String>,
    }

    impl TreeSink for Sink {
        fn prepared_node(&mut self, path: &str, node: PreparedNode) -> Verdict {
            if self.refused.as_deref() == Some(path) {
                return Err(format!("{path} is refused"));
            }
            self.seen.push(format!("{path}={}", node.data_len()));
            Ok(())
        }
    }

    impl RecoverySink for Sink {
        fn begin_snapshot(
            &mut self,
            zxid: Zxid,
            sessions: &[(SessionId, i32)],
            acls: &[(i64, AclList)],
        ) -> Verdict {
            self.seen.push(format!("snapshot {zxid} {} {}", sessions.len(), acls.len()));
            Ok(())
        }

        fn node(&mut self, node: SnapshotNode<'_>) -> Verdict {
            self.prepared_node(
                &node.path,
                PreparedNode::new(&node.path, node.data, node.acl_key, &node.stat),
            )
        }

        fn end_snapshot(&mut self, _tail: &SnapshotTail) -> Verdict {
            // A verdict that did not wait for this would come too early.
            thread::sleep(Duration::from_millis(10));
            self.seen.push("end".to_owned());
            Ok(())
        }

        fn txn(&mut self, record: TxnRecord, len_bytes: usize) {
            self.seen.push(format!("txn {} {len_bytes}", record.header.zxid.0));
        }

        fn skipped_txn(&mut self, header: TxnHeader, len_bytes: usize) {
            self.seen.push(format!("skipped {} {len_bytes}", header.zxid.0));
        }

        fn progress(&mut self, progress: Progress<'_>) {
            self.seen.push(format!("{progress:?}"));
        }
    }

    /// Makes the calls of a recovery with more than one batch of nodes; returns the verdict.
    fn read(sink: &mut dyn RecoverySink) -> Verdict {
        let acls = [(1, AclList::open())];
        sink.begin_snapshot(Zxid(7), &[(SessionId(1), 4000)], &acls)?;
        for number in 0..BATCH + 10 {
            let path = Cow::Owned(format!("/node{number}"));
            let data = DataRef::Bytes(&[0; 3]);
            sink.node(SnapshotNode { path, data, acl_key: 1, stat: StatPersisted::default() })?;
        }
        let path = Path::new("snapshot.7");
        sink.progress(Progress::Snapshot { path, nodes: 1034 });
        sink.end_snapshot(&SnapshotTail::default())?;
        sink.skipped_txn(
            TxnHeader { client_id: SessionId(1), cxid: 1, zxid: Zxid(7), time_ms: 0, op: 0 },
            50,
        );
        for zxid in 8..12 {
            let header = TxnHeader {
                client_id: SessionId(1),
                cxid: 1,
                zxid: Zxid(zxid),
                time_ms: 0,
                op: -1,
            };
            let txn = Txn::Error { code: -101 };
            sink.txn(TxnRecord { header, txn, digest: None, writer: None }, 40);
        }
        Ok(())
    }

    #[test]
    fn another_thread_gets_what_a_direct_feed_gives() {
        let mut direct = Sink::default();
        let mut fed = Sink::default();
        read(&mut direct).unwrap();
        let mut verdict = Err(String::new());
        feed(&mut fed, &mut |sink| verdict = read(sink));
        assert_eq!(verdict, Ok(()));
        assert!(direct.seen.len() > BATCH);
        assert_eq!(fed.seen, direct.seen);
    }

    #[test]
    fn a_refused_node_ends_the_use_of_its_snapshot_only() {
        let mut sink = Sink { refused: Some("/node3".to_owned()), ..Sink::default() };
        let mut verdicts = Vec::new();
        feed(&mut sink, &mut |sink| {
            verdicts.push(read(sink));
            verdicts.push(sink.end_snapshot(&SnapshotTail::default()));
        });
        assert_eq!(verdicts, [Err("/node3 is refused".to_owned()), Ok(())]);
        assert_eq!(sink.seen[..4], ["snapshot 0x7 1 1", "/node0=3", "/node1=3", "/node2=3"]);
        assert!(!sink.seen.iter().any(|seen| seen.starts_with("/node4")));
    }
}
