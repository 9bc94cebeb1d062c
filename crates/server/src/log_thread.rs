use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::mpsc::Sender;
use std::time::{Duration, Instant};

use std::thread::JoinHandle;

use membership::View;
use net::Mailbox;
use peer::{DiskDuty, Input, LogBatch};
use persistence::{Disk, Done, DutyError};
use proto::Zxid;
use storage::Incoming;
use storage::log::CommitStats;
use tracing::{error, info, warn};
use zab::member;

use crate::audit::Deletions;
use crate::core_gate::RUN_HERE_MAX;
use crate::ensemble::{Durable, ListFiles};
use crate::failure::{Failure, FailureSink};
use crate::manners::Manners;
use crate::metrics::{Advanced, Basic, Counter, share};
use crate::recovery;
use crate::shared::{CoreMessage, Shared};

/// How long to wait before a full disk is tried again.
const RETRY: Duration = Duration::from_secs(1);
/// How often the operator is reminded of it.
const REMIND: Duration = Duration::from_secs(60);
/// A backlog is written in batches of about this size: each is copied into memory that the log keeps.
const BATCH_MAX_BYTES: usize = 16 << 20;

/// What the log thread is asked to do.
pub(crate) enum LogMessage {
    /// Write these records.
    Append(LogBatch),
    /// Begin a new file with the next record, and say so when everything before it is on the disk.
    Roll(Sender<()>),
    /// Hang up when it is its turn.
    Mark(Sender<()>),
    /// Do what the protocol of an ensemble asks for, behind everything appended before. The
    /// snapshot that is being written has to end first.
    Duty(DiskDuty, Option<JoinHandle<()>>),
    /// The leader's snapshot: what is appended from now on belongs to it.
    Incoming(Box<Incoming>),
    /// Record how far the log is durable, and that so much is committed.
    Checkpoint { committed: Zxid },
    /// Write down who belongs to the ensemble. What is appended later counts on it.
    KeepView(Box<View>),
    /// Say when everything is done.
    Drain,
    /// Finish what is there and end.
    Stop { committed: Zxid },
}

/// The thread that writes the transaction log: whatever has queued up while the last batch was
/// on its way to the disk is the next batch.
pub(crate) struct LogThread {
    shared: Arc<Shared>,
    inbox: Arc<Mailbox<LogMessage>>,
    disk: Disk,
    /// How far others may read the log of a member of an ensemble.
    durable: Option<Arc<Durable>>,
    /// Where a member whose server list clients may change keeps it.
    list_files: Option<ListFiles>,
    failures: FailureSink,
    deletions: Deletions,
    /// Set when it is told to stop: what is committed then.
    stopped_at: Option<Zxid>,
}

impl LogThread {
    pub(crate) fn new(
        shared: Arc<Shared>,
        inbox: Arc<Mailbox<LogMessage>>,
        disk: Disk,
        durable: Option<Arc<Durable>>,
        failures: FailureSink,
    ) -> Self {
        shared.stats.data_repairs.store(disk.repairs(), Relaxed);
        let list_files = durable.as_ref().and_then(|_| ListFiles::of(&shared.config));
        LogThread {
            shared,
            inbox,
            disk,
            durable,
            list_files,
            failures,
            deletions: Deletions::default(),
            stopped_at: None,
        }
    }

    /// Runs until it is told to stop, or the log cannot be written any more.
    pub(crate) fn run(mut self) {
        let (mut messages, mut manners) = (Vec::new(), Manners::of_this_thread());
        while self.stopped_at.is_none() {
            self.inbox.take(&mut messages, None);
            self.wait_for_more(&mut messages);
            manners.worked(records(&messages), self.shared.clock.monotonic_us());
            if let Err(error) = self.write(&mut messages) {
                if error.is_disk_full() && self.shared.is_stopping() {
                    warn!(
                        "stopped while the disk is full: {error}. Writes that were not acknowledged \
                         are not kept"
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

    fn write(&mut self, messages: &mut Vec<LogMessage>) -> Result<(), DutyError> {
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
                    // A snapshot that was given up waits no more.
                    let _ = done.send(());
                }
                LogMessage::Mark(reached) => drop(reached),
                LogMessage::Duty(duty, snapshot) => {
                    self.commit()?;
                    self.duty(duty, snapshot)?;
                }
                LogMessage::Incoming(incoming) => {
                    self.commit()?;
                    self.disk.stage(incoming);
                }
                LogMessage::Checkpoint { committed } => self.disk.checkpoint(committed),
                LogMessage::KeepView(view) => {
                    if let Some(files) = &mut self.list_files {
                        files.keep(&view);
                    }
                }
                LogMessage::Drain => {
                    self.commit()?;
                    self.disk.end_role();
                    self.run_core(Input::Drained);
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
        self.deletions.collect(batch, &self.shared);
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
        let stats = match self.disk.commit() {
            Ok(stats) => stats,
            Err(error) => self.outlive(error)?,
        };
        self.committed(&stats);
        Ok(())
    }

    fn committed(&self, stats: &CommitStats) {
        if let Some(upto) = stats.upto {
            if let Some(durable) = &self.durable
                && !self.disk.is_staging()
            {
                durable.set(upto);
            }
            self.shared.metrics.logged(upto, &self.shared.clock);
            self.tell_core(CoreMessage::Input(Input::LogDurable { upto }), stats.records);
        }
        let sync_ms = stats.sync_time.as_millis() as i64;
        self.shared.metrics.basic(Basic::Fsynctime).add(sync_ms);
        self.shared.metrics.basic(Basic::SyncProcessorBatchSize).add(stats.records as i64);
        if sync_ms as u64 > self.shared.config.storage.fsync_warning_threshold_ms {
            self.shared.stats.slow_syncs.fetch_add(1, Relaxed);
            warn!(
                "fsync-ing the write ahead log took {sync_ms}ms which will adversely effect \
                 operation latency. See the ZooKeeper troubleshooting guide"
            );
        }
    }

    /// Does what the protocol asks for. `snapshot` is one that was given up because the tree is
    /// going to be replaced.
    fn duty(&mut self, duty: DiskDuty, snapshot: Option<JoinHandle<()>>) -> Result<(), DutyError> {
        if snapshot.is_some_and(|running| running.join().is_err()) {
            error!("the snapshot thread panicked");
        }
        if duty.replaces_tree() {
            recovery::make_room(&self.shared);
        }
        let started = Instant::now();
        let Done { durable, loaded } = self.do_patiently(duty)?;
        self.shared.stats.data_repairs.store(self.disk.repairs(), Relaxed);
        if let Some(loaded) = loaded {
            let restored = recovery::share(&self.shared, loaded, started.elapsed());
            self.run_core(Input::Reloaded(Box::new(restored)));
        }
        let changed_upto = match durable {
            zab::disk::Durable::Truncated { to } => Some(to),
            zab::disk::Durable::Snapshot { upto } => Some(upto),
            _ => None,
        };
        if let (Some(readable), Some(upto)) = (&self.durable, changed_upto) {
            readable.set(upto);
        }
        self.run_core(Input::Member(member::Input::Durable(durable)));
        Ok(())
    }

    /// A small file waits for room on the disk. Nobody counts on this server before.
    fn do_patiently(&mut self, duty: DiskDuty) -> Result<Done, DutyError> {
        let mut is_first = true;
        loop {
            match self.disk.duty(duty) {
                Err(DutyError::NoRoom(error)) if !self.shared.is_stopping() => {
                    if std::mem::take(&mut is_first) {
                        error!("{error}. This server takes no part until there is space");
                    }
                    std::thread::sleep(RETRY);
                }
                result => return result,
            }
        }
    }

    /// With little to apply and nothing to write, the core's next step is done here. Otherwise
    /// the core applies while the next batch is written, if there is a processor for it.
    fn tell_core(&self, message: CoreMessage, records: usize) {
        match self.shared.is_cramped() || (records <= RUN_HERE_MAX && self.inbox.is_empty()) {
            true => self.shared.core.push_and_run(message, &self.shared),
            false => self.shared.core.push(message),
        }
    }

    fn run_core(&self, input: Input) {
        self.shared.core.push_and_run(CoreMessage::Input(input), &self.shared);
    }

    fn count(&self, queued: usize, started: Instant) {
        let metrics = &self.shared.metrics;
        metrics.count(Counter::SyncProcessorRequestQueued, queued as i64);
        let took_ms = started.elapsed().as_millis() as i64;
        metrics.advanced(Advanced::SyncProcessorQueueFlushTimeMs).add(took_ms);
    }

    /// A full disk: nothing is acknowledged, reads go on, and the batch is tried until it fits
    /// or the server is stopped. Any other error is handed back: after a failed sync nobody
    /// knows what the disk holds (fsyncgate).
    fn outlive(&mut self, error: storage::Error) -> Result<CommitStats, storage::Error> {
        if !error.is_disk_full() {
            return Err(error);
        }
        error!("{error}. This server confirms no write until there is space; reads are served");
        self.shared.log_is_failing.store(true, Relaxed);
        let mut reminded = Instant::now();
        loop {
            std::thread::sleep(RETRY);
            match self.disk.commit_again() {
                Ok(stats) => {
                    self.shared.log_is_failing.store(false, Relaxed);
                    let upto = stats.upto.unwrap_or_default();
                    info!("the transaction log is written again, up to {upto}");
                    return Ok(stats);
                }
                Err(error) if !error.is_disk_full() => return Err(error),
                Err(error) if self.shared.is_stopping() => return Err(error),
                Err(error) if reminded.elapsed() > REMIND => {
                    reminded = Instant::now();
                    error!("still no space for the transaction log: {error}");
                }
                Err(_) => {}
            }
        }
    }
}

fn records(messages: &[LogMessage]) -> usize {
    let count = |message: &LogMessage| match message {
        LogMessage::Append(batch) => batch.len(),
        _ => 0,
    };
    messages.iter().map(count).sum()
}
