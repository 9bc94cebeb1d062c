//! Writes the log of one connection into the newest range, with a snapshot from time to time.

use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use proto::{TxnHeader, Zxid};

use super::snapshot::{self, Taken};
use super::{Destination, Options, compaction, retention};
use crate::admin::{Admin, LogItem, LogStream};
use crate::error::{Result, refuse};
use crate::manifest::{Manifest, Segment, Snapshot};
use crate::progress::Progress;
use crate::runtime::is_stopping;
use crate::segment;

/// How long transactions are collected before they are written.
const LOCAL_INTERVAL: Duration = Duration::from_millis(250);
const REMOTE_INTERVAL: Duration = Duration::from_millis(400);
/// Without transactions, only the time up to which the backup is current is written.
const IDLE_INTERVAL: Duration = Duration::from_millis(900);
const SNAPSHOT_BACKOFF: Duration = Duration::from_secs(30);

pub(super) struct Shipper<'a> {
    server: &'a Admin,
    destination: &'a mut Destination,
    options: Options,
    /// The next segment, and its last transaction.
    buffer: Vec<u8>,
    last: Option<TxnHeader>,
    /// The highest time of a transaction in it.
    time_ms: i64,
    until_ms: i64,
    written_at: Instant,
    taking: Option<JoinHandle<Result<Taken>>>,
    /// It enters the manifest when the log has reached it.
    taken: Option<Snapshot>,
    next_snapshot_at: Instant,
}

impl<'a> Shipper<'a> {
    pub fn new(server: &'a Admin, destination: &'a mut Destination, options: Options) -> Self {
        Shipper {
            server,
            until_ms: destination.range().until_ms,
            destination,
            options,
            buffer: segment::HEADER.to_vec(),
            last: None,
            time_ms: i64::MIN,
            written_at: Instant::now(),
            taking: None,
            taken: None,
            next_snapshot_at: Instant::now(),
        }
    }

    pub fn run(mut self, stream: LogStream) -> Result<()> {
        self.ship(stream)?;
        if !self.options.follows && self.is_snapshot_due() {
            let (store, manifest) = (self.destination.store(), self.destination.manifest());
            let taken = snapshot::take(self.server, store, manifest, self.options.output)?;
            self.taken = Some(taken.snapshot);
            self.ship(self.server.log(self.position(), false)?)?;
        }
        Ok(())
    }

    fn ship(&mut self, mut stream: LogStream) -> Result<()> {
        let is_remote = self.destination.is_remote();
        let interval = if is_remote { REMOTE_INTERVAL } else { LOCAL_INTERVAL };
        let progress = || Progress::new(self.options.output, "transactions copied", None);
        let mut progress = (!self.options.follows).then(progress);
        let ended = loop {
            let is_heartbeat = match stream.next() {
                Ok(Some(LogItem::Txn(header, txn))) => {
                    self.append(header, txn)?;
                    progress.iter_mut().for_each(|progress| progress.add(1));
                    false
                }
                Ok(Some(LogItem::Heartbeat { time_ms })) => {
                    self.until_ms = self.until_ms.max(time_ms);
                    true
                }
                Ok(None) => break Ok(()),
                Err(error) => break Err(error.into()),
            };
            let interval = if self.last.is_some() { interval } else { IDLE_INTERVAL };
            let is_due = is_heartbeat && self.written_at.elapsed() >= interval;
            if is_stopping() {
                break Ok(());
            }
            if is_due || self.buffer.len() as u64 >= compaction::MERGED_BYTES {
                self.write()?;
                self.poll_snapshot();
            }
        };
        // What has arrived is committed, and may be all that is left of a lost server.
        self.write().and(ended)
    }

    fn position(&self) -> Zxid {
        self.last.map_or_else(|| self.destination.range().last, |header| header.zxid)
    }

    fn append(&mut self, header: TxnHeader, txn: &[u8]) -> Result<()> {
        if header.zxid <= self.position() {
            refuse!("{} sent {} after {}", self.server.name(), header.zxid, self.position());
        }
        segment::append(&mut self.buffer, txn);
        (self.last, self.time_ms) = (Some(header), self.time_ms.max(header.time_ms));
        Ok(())
    }

    fn write(&mut self) -> Result<()> {
        self.written_at = Instant::now();
        let mut manifest = self.destination.manifest().clone();
        // Merged before the new segment is added, so that every file was listed once.
        compaction::merge(self.destination, &mut manifest)?;
        let segment = self.write_segment(&manifest)?;
        let range = manifest.ranges.last_mut().expect("a range begins before its log is read");
        if let Some((segment, header)) = segment {
            (range.last, range.last_header) = (segment.last, Some(hex(&header)));
            self.until_ms = self.until_ms.max(segment.time_ms);
            range.segments.push(segment);
        }
        range.until_ms = self.until_ms;
        range.snapshots.extend(self.taken.take_if(|snapshot| snapshot.zxid <= range.last));
        if let Some(keep) = self.options.keep {
            retention::prune(&mut manifest, self.until_ms - keep.as_millis() as i64);
        }
        self.destination.commit(manifest)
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
        retention::is_snapshot_due(self.destination.range(), self.options.keep)
    }

    /// A snapshot is copied by a thread of its own, so that the log does not fall behind.
    fn poll_snapshot(&mut self) {
        let output = self.options.output;
        match self.taking.take_if(|thread| thread.is_finished()).map(JoinHandle::join) {
            Some(Ok(Ok(taken))) => self.taken = Some(taken.snapshot),
            Some(Ok(Err(error))) => {
                output.note(&format!("no new snapshot: {error}. Retrying"));
                self.next_snapshot_at = Instant::now() + SNAPSHOT_BACKOFF;
            }
            Some(Err(panic)) => std::panic::resume_unwind(panic),
            None => {}
        }
        let is_idle = self.taking.is_none() && self.taken.is_none();
        if self.options.follows
            && is_idle
            && Instant::now() >= self.next_snapshot_at
            && self.is_snapshot_due()
        {
            let (server, store) = (self.server.clone(), self.destination.store().clone());
            let manifest = self.destination.manifest().clone();
            let take = move || snapshot::take(&server, &store, &manifest, output);
            self.taking = Some(thread::spawn(take));
        }
    }
}

/// As the server sends it.
fn hex(header: &TxnHeader) -> String {
    let mut bytes = Vec::new();
    header.encode(&mut bytes);
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}
