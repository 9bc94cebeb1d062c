//! Connects the data files to the synchronization of learners.

use std::fmt::Display;
use std::io::{self, Read, Write};
use std::sync::Arc;
use std::sync::mpsc::{self, Receiver};
use std::time::Duration;

use peer::{Input, Peer, Snapshot};
use persistence::Files;
use proto::Zxid;
use queues::Mailbox;
use quorum_net::{HistorySink, HistorySource};
use storage::EntriesError;
use storage::snapshot::TransferError;
use tracing::{error, warn};
use zab::leader::LearnerId;

use super::read_watch::{ReadWatch, Watched};
use crate::pipeline::{CoreHandle, LogMessage};
use crate::shared::Shared;

/// Files that deliver nothing for this long hang. So does a search in a long log: the tree is faster then.
const HANG: Duration = Duration::from_secs(1);
/// A large tree takes long to send in their place, so the wait is longer by a second for each this much.
const TREE_BYTES_A_SECOND: usize = 50 << 20;

/// Reads history for learners and stores the leader's snapshot.
pub(crate) struct History {
    pub(crate) core: CoreHandle,
    pub(crate) files: Files,
    pub(crate) log_thread: Arc<Mailbox<LogMessage>>,
    pub(crate) shared: Arc<Shared>,
}

impl HistorySource for History {
    fn entries(
        &self,
        learner: LearnerId,
        after: Zxid,
        ends: &[Zxid],
        each: &mut dyn FnMut(Zxid, &[u8]) -> io::Result<()>,
    ) -> Result<(), String> {
        let sent = self.watched(learner, after, |watch| {
            self.files
                .entries(after, ends, &mut |zxid, record| watch.writing(|| each(zxid, record)))
        });
        sent.map_err(|error| {
            if let EntriesError::BeginningMissing { .. } = error {
                self.forget_purged();
            }
            if !matches!(error, EntriesError::Sink(_)) {
                self.unreadable(Input::LogUnreadable { after }, &error);
            }
            error.to_string()
        })
    }

    fn snapshot(&self, learner: LearnerId, zxid: Zxid, out: &mut dyn Write) -> Result<(), String> {
        let sent = self.watched(learner, zxid, |watch| {
            self.files.send_snapshot(zxid, &mut Watched(watch, out))
        });
        sent.map_err(|error| {
            if let TransferError::Storage(error) = &error {
                self.unreadable(Input::SnapshotUnreadable { zxid }, error);
            }
            error.to_string()
        })
    }

    fn tree(&self, snapshot: &Snapshot, out: &mut dyn Write) -> Result<(), String> {
        self.files.send_tree(snapshot, || self.shared.tree(), out).map_err(|error| {
            if let TransferError::Storage(storage::Error::WrongTree { .. }) = error {
                self.core.post(Input::SentTreeIsWrong);
            }
            error.to_string()
        })
    }
}

impl History {
    /// Runs a transfer from the files, and tells the core if the disk holds it up.
    fn watched<T>(&self, learner: LearnerId, from: Zxid, send: impl FnOnce(&ReadWatch) -> T) -> T {
        let tree_seconds = self.shared.tree().memory_bytes() / TREE_BYTES_A_SECOND;
        let patience = HANG + Duration::from_secs(tree_seconds as u64);
        ReadWatch::run(patience, || self.core.post(Input::FilesHang { learner, from }), send)
    }

    /// Reports unreadable history. The learner reconnects and is synchronized another way.
    fn unreadable(&self, what: Input, why: &dyn Display) {
        warn!(
            "Cannot read this server's history to synchronize a learner: {why}. The tree in memory \
             or a newer snapshot is sent instead; check the files with `oxkeeper doctor`"
        );
        self.core.post(what);
    }

    /// Reports the oldest logged zxid, so that the peer plans no sync from purged logs.
    fn forget_purged(&self) {
        if let Some(first) = self.files.first_logged() {
            self.core.post(Input::Purged { first });
        }
    }
}

impl HistorySink for History {
    fn receive(&self, zxid: Zxid, stream: &mut dyn Read) -> Result<i64, String> {
        let (incoming, digest) = self.files.receive_snapshot(zxid, stream).map_err(|error| {
            if let TransferError::Storage(error) = &error {
                error!(
                    "Cannot store the leader's snapshot: {error}. This server cannot join until \
                     that succeeds"
                );
            }
            error.to_string()
        })?;
        // Queue it before the core is notified: later appends belong to this snapshot.
        self.log_thread.push(LogMessage::Incoming(Box::new(incoming)));
        Ok(digest)
    }

    /// The marker takes the same path as packets: through the core to the log thread.
    fn mark(&self) -> Receiver<()> {
        let (reached, mark) = mpsc::channel();
        let log_thread = self.log_thread.clone();
        let pass_on = move |_: &Peer| log_thread.push(LogMessage::Mark(reached));
        self.core.inspect(pass_on);
        mark
    }
}
