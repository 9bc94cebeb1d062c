//! Writes snapshots in the background, while the tree goes on changing.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use peer::{Input, Snapshot};
use persistence::{Files, SnapshotJob};
use tracing::{debug, error};

use crate::observe::events::log_event;
use crate::observe::metrics::{Basic, Counter};
use crate::observe::snapshot_status::{SnapshotError, SnapshotFile};
use crate::shared::Shared;

/// Nodes copied per acquisition of the tree lock; short compared with a batch of commits.
const STEP_NODES: usize = 256;
/// How often a snapshot that waits for the log checks for cancellation.
const CANCEL_CHECK_INTERVAL: Duration = Duration::from_millis(20);

/// Posts an input to the core.
type ToCore = Arc<dyn Fn(Input) + Send + Sync>;

/// Writes snapshots, one at a time, each in a thread of its own.
pub(crate) struct SnapshotThread {
    shared: Arc<Shared>,
    to_core: ToCore,
    files: Files,
    cancel: Arc<AtomicBool>,
    running: Option<JoinHandle<()>>,
}

impl SnapshotThread {
    pub(crate) fn new(shared: Arc<Shared>, files: Files, to_core: ToCore) -> Self {
        SnapshotThread { shared, to_core, files, cancel: Arc::default(), running: None }
    }

    /// Writes `snapshot` once `is_logged` reports its transactions durable, since the local disk
    /// may lag behind the quorum. The end is reported to the core.
    pub(crate) fn begin(&mut self, snapshot: Snapshot, is_logged: Receiver<()>) {
        self.cancel = Arc::default();
        let job = Job {
            shared: self.shared.clone(),
            to_core: self.to_core.clone(),
            files: self.files.clone(),
            cancel: self.cancel.clone(),
            snapshot,
            is_logged,
        };
        self.shared.snapshots.begin();
        let thread = thread::Builder::new().name("snapshot".to_owned()).spawn(move || job.run());
        match thread {
            Ok(handle) => self.running = Some(handle),
            Err(error) => {
                error!("Cannot start a thread to write a snapshot: {error}");
                self.shared.snapshots.end(Err(SnapshotError::Thread(Arc::new(error))));
                (self.to_core)(Input::SnapshotEnded);
            }
        }
    }

    /// Cancels a running snapshot and waits for its thread. The logs hold all its data.
    pub(crate) fn stop(&mut self) {
        if self.cancel().is_some_and(|running| running.join().is_err()) {
            error!("The snapshot thread panicked");
        }
    }

    /// As [`SnapshotThread::stop`], but the caller joins the thread.
    pub(crate) fn cancel(&mut self) -> Option<JoinHandle<()>> {
        self.cancel.store(true, Ordering::Relaxed);
        self.running.take()
    }
}

struct Job {
    shared: Arc<Shared>,
    to_core: ToCore,
    files: Files,
    cancel: Arc<AtomicBool>,
    snapshot: Snapshot,
    is_logged: Receiver<()>,
}

impl Job {
    fn run(self) {
        let started = Instant::now();
        let result = self.write();
        match &result {
            Ok(Some(written)) => {
                let took_ms = started.elapsed().as_millis() as i64;
                self.shared.metrics.basic(Basic::Snapshottime).add(took_ms);
                debug!("Snapshot taken in {took_ms} ms: {}", written.path.display());
            }
            Ok(None) => {}
            Err(error) => {
                log_event!(
                    self.shared.events,
                    Disk,
                    Error,
                    "Snapshot failed: {error}. No data is lost: the transaction logs are complete"
                );
                if let storage::Error::WrongTree { .. } = error {
                    self.shared.metrics.count(Counter::DigestMismatchesCount, 1);
                    (self.to_core)(Input::Member(zab::member::Input::FailedCheck));
                }
                if error.is_disk_full() {
                    self.shared.disk.report_full();
                }
            }
        }
        self.shared.snapshots.end(result.map_err(|error| SnapshotError::Storage(Arc::new(error))));
        self.shared.disk.wake();
        (self.to_core)(Input::SnapshotEnded);
    }

    /// Waits until the snapshot's transactions are durable; false on cancellation or log failure.
    fn wait_for_log(&self) -> bool {
        loop {
            match self.is_logged.recv_timeout(CANCEL_CHECK_INTERVAL) {
                Ok(()) => return true,
                Err(RecvTimeoutError::Disconnected) => return false,
                Err(RecvTimeoutError::Timeout) if self.cancel.load(Ordering::Relaxed) => {
                    return false;
                }
                Err(RecvTimeoutError::Timeout) => {}
            }
        }
    }

    /// Returns the file; `None` if cancelled.
    fn write(&self) -> Result<Option<SnapshotFile>, storage::Error> {
        if !self.wait_for_log() {
            return Ok(None);
        }
        let mut job = SnapshotJob::begin(&self.files, &self.snapshot)?;
        loop {
            job.collect(&self.shared.tree(), STEP_NODES);
            if job.write()? {
                break;
            }
            if self.cancel.load(Ordering::Relaxed) {
                return Ok(None);
            }
        }
        let digest = job.digest();
        let file = job.finish()?;
        (self.to_core)(Input::SnapshotWritten { zxid: file.zxid, bytes: file.len, digest });
        Ok(Some(SnapshotFile { zxid: file.zxid, path: file.path, at_ms: file.modified_ms }))
    }
}
