//! The thread that writes the transaction log, and executes storage commands in order with it.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use membership::View;
use peer::{Input, LogBatch, StorageCommand};
use persistence::{Disk, Done, ExecuteError};
use proto::Zxid;
use queues::Mailbox;
use storage::log::CommitStats;
use tracing::{error, warn};
use zab::member;

use super::core::CoreHandle;
use super::full_disk::FullDisk;
use super::messages::LogMessage;
use super::recovery;
use crate::failure::{Failure, FailureSink};
use crate::observe::audit::Deletions;
use crate::observe::events::{EventType, Level, log_event};
use crate::observe::metrics::{Advanced, Basic, Counter, share};
use crate::shared::Shared;

/// A backlog is written in batches of about this size, which bounds the log's write buffer.
const BATCH_MAX_BYTES: usize = 16 << 20;

/// Stores the server list of an ensemble, in order with the log.
pub(crate) type WriteView = Box<dyn FnMut(&View) -> Result<(), storage::Error> + Send>;

/// The thread that writes the transaction log, with group commit: everything that queues up during
/// one fsync is the next batch.
pub(crate) struct LogThread {
    shared: Arc<Shared>,
    inbox: Arc<Mailbox<LogMessage>>,
    disk: Disk,
    core: CoreHandle,
    write_view: Option<WriteView>,
    failures: FailureSink,
    deletions: Deletions,
    is_damaged: bool,
    /// The committed zxid of [`LogMessage::Stop`], once it has arrived.
    stopped_at: Option<Zxid>,
}

impl LogThread {
    pub(crate) fn new(
        shared: Arc<Shared>,
        inbox: Arc<Mailbox<LogMessage>>,
        disk: Disk,
        core: CoreHandle,
        write_view: Option<WriteView>,
        failures: FailureSink,
    ) -> Self {
        shared.stats.data_repairs.store(disk.repairs(), Relaxed);
        LogThread {
            shared,
            inbox,
            disk,
            core,
            write_view,
            failures,
            deletions: Deletions::default(),
            is_damaged: false,
            stopped_at: None,
        }
    }

    /// Runs until [`LogMessage::Stop`] or a fatal write error.
    pub(crate) fn run(mut self) {
        self.note_repair();
        let mut messages = Vec::new();
        while self.stopped_at.is_none() {
            self.inbox.take(&mut messages, None);
            self.wait_for_more(&mut messages);
            if let Err(error) = self.write(&mut messages) {
                if error.is_disk_full() && self.shared.status.is_stopping() {
                    warn!(
                        "Stopped while the disk is full: {error}. Unacknowledged writes are \
                         discarded"
                    );
                    return;
                }
                error!("Severe unrecoverable error: {error}. The server stops");
                self.failures.report(Failure::Log(error.to_string()));
                return;
            }
        }
        self.disk.close(self.stopped_at.unwrap_or_default());
    }

    /// `flushDelay`: a transaction may wait for others to share its sync.
    fn wait_for_more(&self, messages: &mut Vec<LogMessage>) {
        let storage = &self.shared.config.storage;
        if storage.flush_delay_ms == 0 {
            return;
        }
        let end = Instant::now() + Duration::from_millis(storage.flush_delay_ms);
        let poll = Duration::from_millis(storage.max_write_queue_poll_time_ms.max(1));
        let enough = storage.max_batch_size.map_or(usize::MAX, |count| count as usize);
        let mut more = Vec::new();
        while records(messages) < enough && Instant::now() < end {
            self.inbox.take(&mut more, Some(end.min(Instant::now() + poll)));
            if more.is_empty() {
                break;
            }
            messages.append(&mut more);
        }
    }

    fn write(&mut self, messages: &mut Vec<LogMessage>) -> Result<(), ExecuteError> {
        let started = Instant::now();
        let mut queued = 0;
        for message in messages.drain(..) {
            match message {
                LogMessage::Append(batch) => {
                    queued += batch.len();
                    self.append(&batch)?;
                }
                LogMessage::Roll(done) => {
                    self.commit()?;
                    self.disk.roll()?;
                    self.shared.disk.rolled();
                    // A cancelled snapshot has dropped its receiver.
                    let _ = done.send(());
                }
                LogMessage::Mark(reached) => drop(reached),
                LogMessage::Execute(command, snapshot) => {
                    self.commit()?;
                    self.command(command, snapshot)?;
                }
                LogMessage::Incoming(incoming) => {
                    self.commit()?;
                    self.disk.stage(incoming);
                }
                LogMessage::Checkpoint { committed } => self.disk.checkpoint(committed),
                LogMessage::PersistView(view) => {
                    self.write_view(&view)?;
                    self.shared.status.end_writing_view();
                }
                LogMessage::Drain => {
                    self.commit()?;
                    self.disk.end_role();
                    self.core.run(0, Input::Drained);
                }
                LogMessage::Stop { committed } => self.stopped_at = Some(committed),
            }
        }
        self.commit()?;
        self.deletions.log();
        self.count(queued, started);
        Ok(())
    }

    fn append(&mut self, batch: &LogBatch) -> Result<(), storage::Error> {
        if self.disk.batch_bytes() >= BATCH_MAX_BYTES {
            self.commit()?;
        }
        self.shared.metrics.taken(batch, &self.shared.clock);
        if self.shared.config.audit.enabled {
            let ephemerals = |session| self.shared.tree().ephemerals(session).collect();
            self.deletions.collect(batch, ephemerals);
        }
        let started = Instant::now();
        for (zxid, bytes) in batch.records() {
            self.disk.append(zxid, bytes)?;
        }
        let each_ms = share(started.elapsed().as_millis() as i64, batch.len());
        self.shared.metrics.basic(Basic::SyncProcessTime).add_times(each_ms, batch.len());
        Ok(())
    }

    fn commit(&mut self) -> Result<(), storage::Error> {
        if !self.disk.has_batch() {
            return Ok(());
        }
        self.shared.disk.logging();
        let stats = match self.disk.commit() {
            Ok(stats) => stats,
            Err(error) => self.retry_while_disk_full(error)?,
        };
        self.committed(&stats);
        Ok(())
    }

    fn committed(&self, stats: &CommitStats) {
        if let Some(upto) = stats.upto {
            self.shared.metrics.logged(upto, &self.shared.clock);
            self.core.run(stats.records, Input::LogDurable { upto });
        }
        self.shared.disk.logged(stats.bytes);
        let sync_ms = stats.sync_time.as_millis() as i64;
        self.shared.metrics.basic(Basic::Fsynctime).add(sync_ms);
        self.shared.metrics.latencies.add_sync(stats.sync_time);
        self.shared.metrics.basic(Basic::SyncProcessorBatchSize).add(stats.records as i64);
        self.shared.stats.last_sync_ms.store(sync_ms, Relaxed);
        if sync_ms as u64 > self.shared.live.get().fsync_warning_threshold_ms {
            self.shared.stats.slow_syncs.fetch_add(1, Relaxed);
            let message = format_args!("A sync of the transaction log took {sync_ms} ms");
            self.shared.events.count(EventType::SlowSync, "log", message);
            warn!(
                "fsync-ing the write ahead log took {sync_ms}ms which will adversely effect \
                 operation latency. See the ZooKeeper troubleshooting guide"
            );
        }
    }

    /// Executes a storage command. `snapshot` is the thread of a snapshot that was cancelled
    /// because the tree will be replaced.
    fn command(
        &mut self,
        command: StorageCommand,
        snapshot: Option<JoinHandle<()>>,
    ) -> Result<(), ExecuteError> {
        if snapshot.is_some_and(|running| running.join().is_err()) {
            error!("The snapshot thread panicked");
        }
        if command.replaces_tree() {
            recovery::free_tree(&self.shared);
        }
        let started = Instant::now();
        let Done { durable, loaded } = self.run_retrying_disk_full(command)?;
        self.note_repair();
        if let StorageCommand::Install { zxid, .. } = command {
            let message = format_args!(
                "Caught up by the leader's snapshot {zxid}; this server's history begins there"
            );
            self.shared.events.record(EventType::Role, Level::Info, message);
        }
        if let Some(loaded) = loaded {
            let restored = recovery::share(&self.shared, loaded, started.elapsed());
            self.core.run(0, Input::Reloaded(Box::new(restored)));
        }
        self.core.run(0, Input::Member(member::Input::Durable(durable)));
        Ok(())
    }

    /// Retries a command until the disk has space. The protocol waits for its result meanwhile.
    fn run_retrying_disk_full(&mut self, command: StorageCommand) -> Result<Done, ExecuteError> {
        let mut full = FullDisk::new(
            &self.shared,
            "this server cannot join the ensemble until space is freed",
        );
        loop {
            let changes_history =
                matches!(command, StorageCommand::Truncate { .. } | StorageCommand::Install { .. });
            let no_purge = changes_history.then(|| self.shared.disk.lock_removal());
            let result = self.disk.execute(command);
            drop(no_purge);
            match result {
                Err(ExecuteError::DiskFull(error)) => {
                    full.wait(error).map_err(ExecuteError::DiskFull)?
                }
                result => return result,
            }
        }
    }

    /// Holds the log and the epochs back until the disk has space: acknowledging them may commit
    /// the pending server list. Any other failure is fatal, as for the log.
    fn write_view(&mut self, view: &View) -> Result<(), ExecuteError> {
        let Some(write_view) = &mut self.write_view else { return Ok(()) };
        let mut full =
            FullDisk::new(&self.shared, "this server logs no writes until space is freed");
        while let Err(error) = write_view(view) {
            if !error.is_disk_full() {
                return Err(error.into());
            }
            full.wait(error).map_err(ExecuteError::DiskFull)?;
        }
        Ok(())
    }

    /// Records the beginning or the end of a repair.
    fn note_repair(&mut self) {
        let events = &self.shared.events;
        let damage = self.disk.damage();
        let was_damaged = std::mem::replace(&mut self.is_damaged, damage.is_some());
        if let Some(damage) = damage.filter(|_| !was_damaged) {
            events.record(EventType::Repair, Level::Error, format_args!("Damaged data: {damage}"));
        }
        if self.shared.stats.data_repairs.swap(self.disk.repairs(), Relaxed) < self.disk.repairs() {
            events.record(
                EventType::Repair,
                Level::Warning,
                "Repaired: this server has the leader's history",
            );
        }
    }

    fn count(&self, queued: usize, started: Instant) {
        let metrics = &self.shared.metrics;
        metrics.count(Counter::SyncProcessorRequestQueued, queued as i64);
        let took_ms = started.elapsed().as_millis() as i64;
        metrics.advanced(Advanced::SyncProcessorQueueFlushTimeMs).add(took_ms);
    }

    /// On a full disk, retries the batch until it fits or the server stops; reads continue. Any
    /// other error is returned, because the disk's state is unknown after a failed fsync
    /// (fsyncgate).
    fn retry_while_disk_full(
        &mut self,
        mut error: storage::Error,
    ) -> Result<CommitStats, storage::Error> {
        let mut full = FullDisk::new(&self.shared, "writes are blocked, reads are served");
        while error.is_disk_full() {
            self.shared.status.is_log_disk_full.store(true, Relaxed);
            full.wait(error)?;
            match self.disk.retry_commit() {
                Ok(stats) => {
                    self.shared.status.is_log_disk_full.store(false, Relaxed);
                    let upto = stats.upto.unwrap_or_default();
                    log_event!(
                        self.shared.events,
                        Disk,
                        Info,
                        "Disk space is available again: writes resumed, durable up to {upto}"
                    );
                    return Ok(stats);
                }
                Err(next) => error = next,
            }
        }
        Err(error)
    }
}

fn records(messages: &[LogMessage]) -> usize {
    let count = |message: &LogMessage| match message {
        LogMessage::Append(batch) => batch.len(),
        _ => 0,
    };
    messages.iter().map(count).sum()
}
