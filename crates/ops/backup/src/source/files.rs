//! A data directory as a source, Java's too. It is only read, and a server may be running on it.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use ops::time_text;
use proto::jute::Reader;
use proto::{TxnHeader, Zxid};
use storage::log::{LogChain, LogReader, select_logs};
use storage::snapshot::{SnapshotReader, valid_snapshots};
use storage::vfs::{OsVfs, Vfs};
use storage::{EpochStore, NamedFile, State, StateFile};

use super::{Source, Span, Visitor};
use crate::error::{Error, Result, refuse};
use crate::observer::Observer;

/// A record that is being written looks like damage for a moment.
const TAIL_ATTEMPTS: u32 = 4;
const TAIL_PAUSE: Duration = Duration::from_millis(50);

pub(crate) struct Files<'a> {
    snap_dir: PathBuf,
    log_dir: PathBuf,
    snapshots: Vec<NamedFile>,
    logs: Vec<NamedFile>,
    span: Span,
    /// The last transaction in the logs. A snapshot may be newer.
    last_logged: Zxid,
    accepted_epoch: u32,
    recorded: Option<State>,
    /// Why the end of the files is not the end of the history.
    missing_end: Option<String>,
    /// Of an ensemble member, the last zxid that is known to be committed.
    committed: Option<Zxid>,
    observer: &'a dyn Observer,
}

/// `version-2` below a directory, or the directory itself.
fn version_dir(dir: &Path) -> PathBuf {
    Some(dir.join("version-2")).filter(|below| below.is_dir()).unwrap_or_else(|| dir.to_owned())
}

impl<'a> Files<'a> {
    pub fn is_data_dir(dir: &Path) -> bool {
        let dir = version_dir(dir);
        // Opening a `version-2` that cannot be listed names the cause.
        let has = |files: storage::Result<Vec<NamedFile>>| {
            files.map_or(dir.ends_with("version-2") && dir.is_dir(), |files| !files.is_empty())
        };
        has(storage::snapshots(&OsVfs, &dir)) || has(storage::logs(&OsVfs, &dir))
    }

    pub fn open(
        data_dir: &Path,
        log_dir: Option<&Path>,
        observer: &'a dyn Observer,
    ) -> Result<Self> {
        let snap_dir = version_dir(data_dir);
        let log_dir = version_dir(log_dir.unwrap_or(data_dir));
        // In this order, each is no newer than what is read after it.
        let vfs: Arc<dyn Vfs> = Arc::new(OsVfs);
        let epochs = EpochStore::new(vfs.clone(), &snap_dir).files()?;
        let state =
            StateFile::open(vfs, &snap_dir)?.1.filter(|state| !state.is_outdated_by(&epochs));
        let all_snapshots = storage::snapshots(&OsVfs, &snap_dir)?;
        let snapshots = valid_snapshots(&OsVfs, &snap_dir)?;
        let mut logs = storage::logs(&OsVfs, &log_dir)?;
        let mut starts: Vec<Zxid> = snapshots.iter().map(|file| file.zxid).collect();
        // Releases before 3.5 write no snapshot of the empty tree.
        let is_first = |log: &NamedFile| log.zxid.counter() == 1 && log.zxid.epoch() <= 1;
        if starts.is_empty() && logs.first().is_some_and(is_first) {
            starts.push(Zxid::ZERO);
        }
        let Some(newest) = starts.last().copied() else {
            refuse!(
                "{} has no complete snapshot; name the server's dataDir with --from, and its \
                 dataLogDir with --from-log-dir",
                snap_dir.display()
            )
        };
        for stray in select_logs(&OsVfs, &logs, newest).strays {
            let path = stray.path.display();
            observer.note(&format!("ignoring {path}, which does not fit the other logs"));
            logs.retain(|log| *log != stray);
        }
        let (end, damage) = log_end(without_final_repeats(&logs));
        let last = end.map_or(newest, |end| end.zxid.max(newest));
        let first = logs.iter().find_map(|log| first_header(&log.path));
        // The name of a snapshot that is cut off still tells how far the history reached.
        let is_short = state.map_or(logs.is_empty(), |state| last < state.durable)
            || all_snapshots.iter().any(|file| file.zxid > last && file.zxid.counter() > 0);
        let missing_end = damage.map(|error| error.to_string()).or_else(|| {
            let dir = log_dir.display();
            is_short
                .then(|| format!("the newest transaction log is not in {dir} (see --from-log-dir)"))
        });
        let times_ms = first.zip(end).map(|(first, end)| (first.time_ms, end.time_ms));
        Ok(Files {
            span: Span { snapshots: starts, last, times_ms },
            last_logged: end.map_or(last, |end| end.zxid),
            accepted_epoch: u32::try_from(epochs.promise(None)).unwrap_or(0),
            committed: epochs
                .exist
                .then(|| state.map_or(newest, |state| state.committed.max(newest))),
            recorded: state,
            snap_dir,
            log_dir,
            snapshots,
            logs,
            missing_end,
            observer,
        })
    }

    /// Refuses if the newest state is known to be missing.
    pub fn check_end(&self) -> Result<()> {
        let Some(cause) = &self.missing_end else { return Ok(()) };
        refuse!("{cause}. To restore what is there, pass --at {}", self.span.last)
    }

    /// A point may be out of range because the end is missing.
    pub fn explain(&self, error: Error) -> Error {
        match &self.missing_end {
            Some(cause) if !error.to_string().contains(cause) => {
                Error::Refused(format!("{error}; {cause}"))
            }
            _ => error,
        }
    }

    /// Logs do not record where an epoch ends, but the other files may.
    fn knows_txn_between(&self, before: Zxid, after: Zxid) -> bool {
        let is_between = |zxid: &Zxid| zxid.counter() > 0 && before < *zxid && *zxid < after;
        after != before.next()
            && (self.recorded.is_some_and(|state| state.has_txn_between(before, after))
                || self.span.snapshots.iter().chain([&self.span.last]).any(is_between))
    }

    pub fn warn_if_uncommitted(&self, zxid: Zxid) {
        if let Some(committed) = self.committed.filter(|committed| *committed < zxid) {
            self.observer.note(&format!(
                "these are the files of an ensemble member, which do not say whether the \
                 transactions after {committed} were committed; they are included"
            ));
        }
    }
}

fn first_header(log: &Path) -> Option<TxnHeader> {
    let mut reader = LogReader::open(&OsVfs, log).ok()?;
    TxnHeader::decode(&mut Reader::new(reader.next().ok()??.txn)).ok()
}

/// Java's last logs may hold nothing but second copies.
fn without_final_repeats(logs: &[NamedFile]) -> &[NamedFile] {
    let Some(last) = logs.iter().rposition(|log| first_header(&log.path).is_some()) else {
        return logs;
    };
    let selected = select_logs(&OsVfs, &logs[..=last], logs[last].zxid).logs;
    if selected.len() == 1 {
        return logs;
    }
    let end_of = |at: &usize| log_end(&logs[*at..=*at]).0.map(|header| header.zxid);
    match (0..=last).filter(|at| selected.contains(&logs[*at])).max_by_key(end_of) {
        Some(furthest) if furthest < last => &logs[..=furthest],
        _ => logs,
    }
}

/// The last record that can be read, and the damage after it. A torn tail is no damage.
fn log_end(logs: &[NamedFile]) -> (Option<TxnHeader>, Option<storage::Error>) {
    let mut damage = None;
    for log in logs.iter().rev() {
        let mut last = None;
        let mut result = read_headers(&log.path, |header| last = Some(header));
        for _ in 1..TAIL_ATTEMPTS {
            let before = last;
            if result.is_ok() {
                break;
            }
            thread::sleep(TAIL_PAUSE);
            result = read_headers(&log.path, |header| last = Some(header));
            // The record has been completed: a server is writing.
            if last != before {
                result = Ok(());
            }
        }
        damage = result.err().or(damage);
        if last.is_some() {
            return (last, damage);
        }
    }
    (None, damage)
}

fn read_headers(log: &Path, mut each: impl FnMut(TxnHeader)) -> storage::Result<()> {
    let mut reader = match LogReader::open(&OsVfs, log) {
        Err(storage::Error::ShortHeader { .. }) => return Ok(()),
        reader => reader?,
    };
    let mut highest = None;
    while let Some(record) = reader.next()? {
        // Java may have logged some twice.
        if highest < Some(record.zxid) {
            highest = Some(record.zxid);
            TxnHeader::decode(&mut Reader::new(record.txn)).into_iter().for_each(&mut each);
        }
    }
    Ok(())
}

impl Source for Files<'_> {
    fn name(&self) -> String {
        self.snap_dir.display().to_string()
    }

    fn spans(&self) -> Vec<Span> {
        vec![self.span.clone()]
    }

    fn snapshot(&self, zxid: Zxid) -> Result<Option<SnapshotReader>> {
        let file = self.snapshots.iter().find(|file| file.zxid == zxid);
        Ok(file.map(|file| SnapshotReader::open(&OsVfs, &file.path)).transpose()?)
    }

    fn scan(&self, mut position: Zxid, visit: &mut Visitor<'_>) -> Result<()> {
        let mut logs = LogChain::open(&OsVfs, &self.log_dir, position)?;
        while position < self.span.last {
            let Some((path, record)) = logs.next()? else { break };
            if record.zxid <= position {
                continue;
            }
            if !record.zxid.follows(position, 0) || self.knows_txn_between(position, record.zxid) {
                refuse!(
                    "the history has a hole: {} in {} follows {position}. Put the missing log \
                     back, or choose another --at",
                    record.zxid,
                    path.display()
                );
            }
            let Ok(header) = TxnHeader::decode(&mut Reader::new(record.txn)) else {
                refuse!("{} is damaged at offset {}", path.display(), record.offset)
            };
            position = header.zxid;
            if visit(&header, record.txn)?.is_break() {
                return Ok(());
            }
        }
        if position < self.span.last && self.knows_txn_between(position, self.span.last.next()) {
            refuse!(
                "the logs in {} end at {position}, before the snapshot at {}. Put the missing log \
                 back (see --from-log-dir), or choose another --at",
                self.log_dir.display(),
                self.span.last
            );
        }
        Ok(())
    }

    fn zxid_at(&self, time_ms: i64) -> Result<Option<Zxid>> {
        let Some((_, end_ms)) = self.span.times_ms else { return Ok(None) };
        if time_ms > jiff::Timestamp::now().as_millisecond() {
            return Ok(None);
        }
        if time_ms >= end_ms {
            self.check_end()?;
            // Fails if a snapshot has later transactions, whose times are unknown.
            super::scan_to_time(self, self.last_logged, time_ms)?;
            self.observer.note(&format!("the last transaction here is of {}", time_text(end_ms)));
            return Ok(Some(self.span.last));
        }
        let first = |log: &NamedFile| first_header(&log.path);
        let start =
            self.logs.iter().rev().filter_map(first).find(|header| header.time_ms <= time_ms);
        start.map(|start| super::scan_to_time(self, start.zxid, time_ms)).transpose()
    }

    fn may_lack_epochs(&self, before: Zxid, after: Zxid) -> bool {
        self.recorded.is_none() && after.epoch() - before.epoch() > 1
    }

    fn needs_digests(&self) -> bool {
        true
    }

    fn last_epoch(&self) -> u32 {
        self.span.last.epoch().max(self.accepted_epoch)
    }
}
