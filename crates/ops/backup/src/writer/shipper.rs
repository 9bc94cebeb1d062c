//! Writes the log of one connection into the newest range, with a snapshot from time to time.

use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use admin_types::txn_header;
use proto::jute::Reader;
use proto::{TxnDigest, TxnHeader, TxnRecord, Zxid};

use super::snapshot::{self, Attempts, Taken};
use super::{Destination, Options, compaction};
use crate::admin::{Admin, LogItem, LogStream, Status};
use crate::error::{Error, Result, refuse};
use crate::manifest::{Manifest, Segment, Snapshot};
use crate::observer::Unit;
use crate::segment;
use crate::stop::is_stopping;

/// How long transactions are collected before they are written.
const LOCAL_INTERVAL: Duration = Duration::from_millis(250);
const REMOTE_INTERVAL: Duration = Duration::from_secs(2);
/// Without transactions, only the time up to which the backup is current is written.
const IDLE_INTERVAL: Duration = Duration::from_millis(900);
/// Each report is a line in the server's log.
const REPORT_INTERVAL: Duration = Duration::from_secs(15);
/// A time that is earlier by less is put down to the clocks of two servers, not to a step.
const CLOCK_SKEW_MAX_MS: i64 = 1000;

pub(super) struct Shipper<'a> {
    server: &'a Admin,
    status: &'a Status,
    destination: &'a mut Destination,
    options: Options,
    /// The next segment, and its last transaction.
    buffer: Vec<u8>,
    last: Option<TxnHeader>,
    last_txn: Vec<u8>,
    /// The highest time of a transaction in it.
    time_ms: i64,
    until_ms: i64,
    /// The time of the last heartbeat; `None` until the log has caught up.
    heartbeat_ms: Option<i64>,
    written_at: Instant,
    reported_at: Option<Instant>,
    taking: Option<JoinHandle<Result<Option<Taken>>>>,
    /// It enters the manifest when the log has reached it.
    taken: Option<Snapshot>,
    attempts: &'a mut Attempts,
}

impl<'a> Shipper<'a> {
    pub fn new(
        server: &'a Admin,
        status: &'a Status,
        destination: &'a mut Destination,
        attempts: &'a mut Attempts,
        options: Options,
    ) -> Self {
        Shipper {
            server,
            status,
            until_ms: destination.range().until_ms,
            destination,
            options,
            buffer: segment::HEADER.to_vec(),
            last: None,
            last_txn: Vec::new(),
            time_ms: i64::MIN,
            heartbeat_ms: None,
            written_at: Instant::now(),
            reported_at: None,
            taking: None,
            taken: None,
            attempts,
        }
    }

    pub fn run(mut self, stream: LogStream) -> Result<()> {
        self.ship(stream)?;
        if !self.options.follows && self.is_snapshot_due() {
            let store = self.destination.store();
            let manifest = self.destination.manifest();
            if let Some(taken) =
                snapshot::take(self.server, store, manifest, self.destination.observer().as_ref())?
            {
                self.taken = Some(taken.snapshot);
                self.ship(self.reopen()?)?;
            }
        }
        Ok(())
    }

    /// The history may have been replaced while no stream was open.
    fn reopen(&self) -> Result<LogStream> {
        let range = self.destination.range();
        let stream = self.server.log(range.last, false)?;
        if stream.contradicts(range) {
            refuse!("the history of {} was replaced during the backup", self.server.name());
        }
        Ok(stream)
    }

    fn ship(&mut self, mut stream: LogStream) -> Result<()> {
        let is_remote = self.destination.is_remote();
        let interval = if is_remote { REMOTE_INTERVAL } else { LOCAL_INTERVAL };
        let progress = || self.destination.observer().progress(Unit::TransactionsCopied, None);
        let mut progress = (!self.options.follows).then(progress);
        let ended = loop {
            let is_heartbeat = match stream.next() {
                Ok(Some(LogItem::Txn(header, txn))) => {
                    self.append(header, txn)?;
                    if let Some(progress) = &mut progress {
                        progress.add(1);
                    }
                    false
                }
                Ok(Some(LogItem::Heartbeat { time_ms })) => {
                    self.heartbeat_ms = Some(time_ms);
                    self.reach(time_ms);
                    true
                }
                Ok(None) => break Ok(()),
                Err(error) => break Err(error.into()),
            };
            let interval = if self.last.is_some() { interval } else { interval.max(IDLE_INTERVAL) };
            let is_due = is_heartbeat && self.written_at.elapsed() >= interval;
            if is_stopping() {
                break Ok(());
            }
            if is_due || self.buffer.len() as u64 >= compaction::MERGED_BYTES {
                self.write()?;
                if self.reported_at.is_none_or(|at| at.elapsed() >= REPORT_INTERVAL) {
                    self.report();
                }
                self.poll_snapshot();
            }
        };
        // What has arrived is committed, and may be all that is left of a lost server.
        self.write().and(ended)?;
        self.report();
        Ok(())
    }

    fn report(&mut self) {
        if let Some(time_ms) = self.heartbeat_ms {
            self.server.report(time_ms);
            self.reported_at = Some(Instant::now());
        }
    }

    fn reach(&mut self, time_ms: i64) {
        if !(0..=CLOCK_SKEW_MAX_MS).contains(&self.until_ms.saturating_sub(time_ms)) {
            self.until_ms = time_ms;
        }
    }

    fn position(&self) -> Zxid {
        self.last.map_or_else(|| self.destination.range().last, |header| header.zxid)
    }

    fn append(&mut self, header: TxnHeader, txn: &[u8]) -> Result<()> {
        if header.zxid <= self.position() {
            refuse!("{} sent {} after {}", self.server.name(), header.zxid, self.position());
        }
        self.reach(header.time_ms);
        segment::append(&mut self.buffer, txn);
        txn.clone_into(&mut self.last_txn);
        self.last = Some(header);
        self.time_ms = self.time_ms.max(header.time_ms);
        Ok(())
    }

    fn write(&mut self) -> Result<()> {
        self.written_at = Instant::now();
        let mut manifest = self.destination.manifest().clone();
        // Merged before the new segment is added, so that every file was listed once.
        match compaction::merge(self.destination, &mut manifest) {
            // The new segment may still fit, and matters more.
            Ok(()) | Err(Error::Full { .. }) => {}
            Err(error) => return Err(error),
        }
        // Not before: the log of the old history may be read from a server that has a new one.
        if self.heartbeat_ms.is_some() {
            manifest.ensemble = self.status.ensemble.clone();
            manifest.history = self.status.history.clone().or(manifest.history);
        }
        let segment = self.write_segment(&manifest)?;
        let range = manifest.ranges.last_mut().expect("a range begins before its log is read");
        if let Some((segment, header)) = segment {
            range.last = segment.last;
            range.last_header = Some(txn_header::to_hex(&header));
            range.last_digest = tree_digest(&self.last_txn);
            range.segments.push(segment);
        }
        range.until_ms = self.until_ms;
        let taken = self.taken.take_if(|snapshot| snapshot.zxid <= range.last);
        let has_snapshot = taken.is_some();
        let elapsed_ms = self.destination.retention().clock.now_ms();
        range.snapshots.extend(taken.map(|snapshot| Snapshot { elapsed_ms, ..snapshot }));
        self.destination.commit(manifest)?;
        if has_snapshot {
            self.attempts.succeeded();
        }
        Ok(())
    }

    fn write_segment(&mut self, manifest: &Manifest) -> Result<Option<(Segment, TxnHeader)>> {
        let Some(header) = self.last.take() else { return Ok(None) };
        let mut next = Vec::with_capacity(self.buffer.len());
        next.extend_from_slice(segment::HEADER);
        let content = std::mem::replace(&mut self.buffer, next);
        let file = self.destination.create(manifest.file_name("log", header.zxid), content)?;
        let time_ms = std::mem::replace(&mut self.time_ms, i64::MIN);
        let after = self.destination.range().last;
        Ok(Some((Segment { file, after, last: header.zxid, time_ms, level: 0 }, header)))
    }

    fn is_snapshot_due(&self) -> bool {
        self.destination.retention().is_snapshot_due(self.destination.range())
    }

    /// A snapshot is copied by a thread of its own, so that the log does not fall behind.
    fn poll_snapshot(&mut self) {
        let observer = self.destination.observer().clone();
        match self.taking.take_if(|thread| thread.is_finished()).map(JoinHandle::join) {
            Some(Ok(Ok(Some(taken)))) => self.taken = Some(taken.snapshot),
            Some(Ok(Ok(None))) => self.attempts.postpone(),
            Some(Ok(Err(error))) => {
                let seconds = self.attempts.pause().as_secs();
                observer.note(&format!("no new snapshot: {error}. Retrying in {seconds} s"));
            }
            Some(Err(panic)) => std::panic::resume_unwind(panic),
            None => {}
        }
        let is_idle = self.taking.is_none() && self.taken.is_none();
        if self.options.follows && is_idle && self.is_snapshot_due() && self.attempts.begin() {
            let server = self.server.clone();
            let store = self.destination.store().clone();
            let manifest = self.destination.manifest().clone();
            let take = move || snapshot::take(&server, &store, &manifest, observer.as_ref());
            self.taking = Some(thread::spawn(take));
        }
    }
}

fn tree_digest(txn: &[u8]) -> Option<i64> {
    let digest = TxnRecord::decode(&mut Reader::new(txn)).ok()?.digest?;
    (digest.version == TxnDigest::VERSION).then_some(digest.tree_digest)
}
