use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use peer::changes::{AppliedTxns, CommitState};
use proto::{TxnHeader, Zxid};

use crate::kept_snapshots::KeptSnapshots;
use crate::log_tail::{LogTail, Run};
use crate::logged_changes::LoadedSnapshots;
use crate::recent::Recent;
use crate::{
    Account, ChangeReader, Error, InitialVersion, LogCursor, LogFiles, Record, Stamp, TxnReader,
};

/// How much a reader is given at once.
pub(crate) const READ_BYTES: usize = 256 << 10;
/// Recording goes on for this long after the last read, for readers that poll.
const RECORD_AFTER_USE: Duration = Duration::from_secs(300);
/// After the last [`Recording`], it goes on for this many transactions.
const RECORD_AFTER_DROP_TXNS: i64 = 1000;
/// A reader wakes up at most this often, which batches its work and the core's notifications.
const WAKE_INTERVAL: Duration = Duration::from_millis(10);
/// How long a new reader waits for a server that lags behind its position.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(2);
/// The kept snapshots may take this fraction of the memory from the recent transactions.
const KEPT_MAX_DIVISOR: usize = 4;

/// The committed transactions of one server.
#[derive(Debug)]
pub struct History {
    files: LogFiles,
    memory_max_bytes: AtomicUsize,
    room_bytes: AtomicUsize,
    records_always: bool,
    is_recording: AtomicBool,
    /// A copy from `state`, because readers ask for it with each change.
    acls_stable_after: AtomicI64,
    state: Mutex<State>,
    /// The number of [`TxnReader`]s that want [`State::tail`].
    pub(crate) tail_readers: AtomicUsize,
    advanced: Condvar,
    /// Pairs of snapshots with no gap between them, and the number of logs there.
    connected: Mutex<BTreeSet<(Zxid, Zxid, usize)>>,
    /// Held while a reader loads a snapshot, so that all of them together use one processor.
    loading: Mutex<LoadedSnapshots>,
    pub(crate) kept: KeptSnapshots,
    /// Held while a reader resolves a large transaction.
    resolving: Mutex<()>,
    /// Held while a log is searched for a header, which no account pays for.
    searching: Mutex<()>,
}

#[derive(Debug)]
struct State {
    commit: CommitState,
    /// Counts how often serving has ended.
    period: u64,
    recent: Recent,
    /// Empty during a recording, which has the same transactions.
    tail: LogTail,
    last_used: Option<Instant>,
    /// The number of [`Recording`]s, and how far their effect reaches once there is none.
    recordings: usize,
    record_until: Zxid,
    has_waiters: bool,
}

/// Where the transactions after a position are.
pub(crate) enum Source {
    /// In these batches; the first may begin earlier. Empty when there is nothing new.
    Memory(Vec<Arc<AppliedTxns>>),
    /// In the logs, up to this zxid.
    Logs(Zxid),
}

/// The core's side.
impl History {
    /// Keeps up to `memory_max_bytes` of recent transactions, either always or while it has readers.
    pub fn new(files: LogFiles, memory_max_bytes: usize, records_always: bool) -> Self {
        let state = State {
            commit: CommitState::default(),
            period: 0,
            recent: Recent::default(),
            tail: LogTail::default(),
            last_used: None,
            recordings: 0,
            record_until: Zxid::ZERO,
            has_waiters: false,
        };
        let kept = KeptSnapshots::default();
        kept.set_max(memory_max_bytes / KEPT_MAX_DIVISOR);
        History {
            files,
            memory_max_bytes: AtomicUsize::new(memory_max_bytes),
            room_bytes: AtomicUsize::new(usize::MAX),
            records_always,
            is_recording: AtomicBool::new(records_always),
            acls_stable_after: AtomicI64::new(0),
            state: Mutex::new(state),
            tail_readers: AtomicUsize::new(0),
            advanced: Condvar::new(),
            connected: Mutex::default(),
            loading: Mutex::default(),
            kept,
            resolving: Mutex::default(),
            searching: Mutex::default(),
        }
    }

    /// Whether the core should record what it applies.
    pub fn is_recording(&self) -> bool {
        self.is_recording.load(Relaxed)
    }

    /// Keeps no more than this from the next transaction on, because the server has no more room.
    pub fn set_room(&self, bytes: usize) {
        self.room_bytes.store(bytes, Relaxed);
        self.kept.set_max(self.max_bytes() / KEPT_MAX_DIVISOR);
    }

    /// Reports the next records of the log, committed or not.
    pub fn logged<'a>(&self, records: impl Iterator<Item = (Zxid, &'a [u8])>) {
        if self.tail_readers.load(Relaxed) == 0 || self.is_recording() {
            self.forget_logged();
        } else if let Some(run) = Run::new(records) {
            lock(&self.state).tail.push(run, self.txns_max_bytes());
        }
    }

    /// The records so far may no longer be those of the log.
    pub fn forget_logged(&self) {
        let tail = std::mem::take(&mut lock(&self.state).tail);
        // Freed without the lock, for which readers wait.
        drop(tail);
    }

    /// Changes the limit that [`History::new`] was given.
    pub fn set_memory_max(&self, bytes: usize) {
        self.memory_max_bytes.store(bytes, Relaxed);
        self.kept.set_max(self.max_bytes() / KEPT_MAX_DIVISOR);
    }

    fn max_bytes(&self) -> usize {
        self.memory_max_bytes.load(Relaxed).min(self.room_bytes.load(Relaxed))
    }

    fn txns_max_bytes(&self) -> usize {
        self.max_bytes().saturating_sub(self.kept.used_bytes())
    }

    /// Reports the state of the peer, and all or none of what it has applied since the last call.
    /// Returns the evicted batches, which the caller frees when it holds no lock.
    pub fn publish(
        &self,
        commit: CommitState,
        applied: impl Iterator<Item = AppliedTxns>,
    ) -> Vec<Arc<AppliedTxns>> {
        let mut evicted = Vec::new();
        let mut state = lock(&self.state);
        if state.commit == commit {
            return evicted;
        }
        applied.for_each(|batch| state.recent.push(batch));
        state.recent.align(commit.applied, &mut evicted);
        state.recent.shrink(self.txns_max_bytes(), &mut evicted);
        self.acls_stable_after.store(state.recent.acls_stable_after.0, Relaxed);
        state.period += u64::from(state.commit.is_serving && !commit.is_serving);
        state.commit = commit;
        if self.is_recording() && !self.records_always {
            let is_wanted = state.recordings > 0
                || commit.applied < state.record_until
                || state.last_used.is_some_and(|used| used.elapsed() < RECORD_AFTER_USE);
            self.is_recording.store(is_wanted, Relaxed);
        }
        if std::mem::take(&mut state.has_waiters) {
            drop(state);
            self.advanced.notify_all();
        }
        evicted
    }
}

/// The readers' side.
impl History {
    /// The files that hold what is not in memory.
    pub fn files(&self) -> &LogFiles {
        &self.files
    }

    /// The last transaction that is committed and applied here.
    pub fn applied(&self) -> Result<Zxid, Error> {
        let commit = lock(&self.state).commit;
        if commit.is_serving { Ok(commit.applied) } else { Err(Error::NotServing) }
    }

    /// Waits briefly until all that is logged here is applied too. Another server may have answered
    /// those writes already, even if this one leads.
    pub fn catch_up_with_log(&self) {
        let state = lock(&self.state);
        let logged = state.commit.durable;
        let is_behind = |state: &State| state.commit.is_serving && state.commit.applied < logged;
        drop(self.wait_while(state, CATCH_UP_TIMEOUT, is_behind));
    }

    /// Starts recording, as every read of changes does.
    pub fn record(&self) {
        self.mark_used(&mut lock(&self.state));
    }

    /// Records only while the result lives, so that a busy server does not pay for minutes.
    pub fn record_briefly(self: &Arc<Self>) -> Recording {
        let mut state = lock(&self.state);
        state.recordings += 1;
        self.is_recording.store(true, Relaxed);
        Recording(self.clone())
    }

    /// Whether all that follows `position` is in memory.
    pub fn is_in_memory(&self, position: Zxid) -> bool {
        lock(&self.state).recent.covers(position)
    }

    /// No ACL was set after this zxid.
    pub fn acls_stable_after(&self) -> Zxid {
        Zxid(self.acls_stable_after.load(Relaxed))
    }

    /// Reads the transactions after `after`. That needs no recording.
    pub fn txns(self: &Arc<Self>, after: Zxid) -> Result<TxnReader, Error> {
        Ok(TxnReader::new(self.clone(), self.begin(after)?, after))
    }

    /// Reads the changes of `top` and of the nodes below it, after the transaction `after`. What
    /// they say about the ACLs above `top` may be incomplete.
    pub fn changes(self: &Arc<Self>, after: Zxid, top: &str) -> Result<ChangeReader, Error> {
        self.record();
        Ok(ChangeReader::new(self.clone(), self.begin(after)?, after, top, true))
    }

    /// The header of an applied transaction, if memory or a log has it. It tells this history from
    /// another one with the same zxids.
    pub fn header(&self, zxid: Zxid) -> Option<TxnHeader> {
        match self.record_at(zxid) {
            Record::Known(header) => Some(header),
            Record::Replaced | Record::Missing => None,
        }
    }

    /// As [`History::header`], with the reason if there is none.
    pub fn record_at(&self, zxid: Zxid) -> Record {
        let state = lock(&self.state);
        let (recent, is_applied) = (state.recent.header(zxid), zxid <= state.commit.applied);
        drop(state);
        if recent.is_some() || !is_applied {
            return recent.map_or(Record::Missing, Record::Known);
        }
        let _alone = lock(&self.searching);
        self.files.record(zxid)
    }

    /// Stands in for the time of a position that has no [`History::header`]. It may read a snapshot.
    pub fn stamp_upto(&self, position: Zxid) -> Option<Stamp> {
        let _alone = lock(&self.searching);
        let stamp = self.files.stamp_upto(position)?;
        // Both histories may have this time there, so `check_stamp` would refuse it.
        let is_ambiguous =
            stamp.zxid == position && self.files.record(position) == Record::Replaced;
        (!is_ambiguous).then_some(stamp)
    }

    /// Fails if `stamp`, a transaction up to `position`, is of another history.
    pub fn check_stamp(&self, position: Zxid, stamp: Stamp) -> Result<(), Error> {
        self.begin(position)?;
        let is_foreign = match self.record_at(stamp.zxid) {
            Record::Known(header) if header.time_ms == stamp.time_ms => false,
            Record::Replaced if stamp.zxid == position => true,
            // The snapshot counts, because the logs before it may be left from another history.
            Record::Known(_) | Record::Replaced => {
                self.files.last_write_upto(position) != Some(stamp)
            }
            Record::Missing => {
                self.files.last_write_at(position).is_some_and(|it| it.rules_out(stamp))
            }
        };
        if is_foreign { Err(Error::Unknown { position }) } else { Ok(()) }
    }

    /// The oldest position from which there is no gap. The first call reads all logs.
    pub fn oldest(&self) -> Result<Zxid, Error> {
        let applied = self.applied()?;
        let _alone = self.lock_loading();
        let listing = Arc::new(self.files.list()?);
        let mut connected = lock(&self.connected);
        let snapshots = Vec::from_iter(listing.snapshots_in(..=applied));
        let mut first = snapshots.len().saturating_sub(1);
        while first > 0 {
            let (older, newer) = (snapshots[first - 1].zxid, snapshots[first].zxid);
            let count = listing.logs_in(older.next()..=newer)?.len();
            if !connected.contains(&(older, newer, count))
                && !LogCursor::connects(&listing, older, newer)
            {
                break;
            }
            connected.insert((older, newer, count));
            first -= 1;
        }
        let readable = snapshots[first..].iter().find_map(|file| self.files.summary(file).ok());
        let oldest = readable.map_or(applied, |summary| summary.exact_from.min(applied));
        connected.retain(|(_, newer, _)| *newer >= oldest);
        Ok(oldest)
    }

    /// The position before the first transaction at or after a time, in ms since 1970.
    pub fn zxid_before(&self, time_ms: i64) -> Result<Zxid, Error> {
        let oldest = self.oldest()?;
        let state = lock(&self.state);
        let upto = state.commit.applied.min(state.commit.durable);
        drop(state);
        let _alone = self.lock_loading();
        match self.files.last_before(time_ms, upto)?.filter(|zxid| *zxid >= oldest) {
            Some(zxid) => Ok(zxid),
            None if self.files.is_origin(oldest)? => Ok(oldest),
            None if self.files.was_written_before(oldest, time_ms)? => Ok(oldest),
            None => Err(Error::Purged { position: Zxid::ZERO, oldest }),
        }
    }

    /// The node at `path` in the newest snapshot up to `position`, unless it was written later.
    pub fn initial_version(
        &self,
        path: &str,
        position: Zxid,
        account: &Account,
    ) -> Result<Option<InitialVersion>, Error> {
        let _alone = self.lock_loading();
        self.files.initial_version(path, position, account)
    }

    /// Returns the period in which a reader begins.
    pub(crate) fn begin(&self, position: Zxid) -> Result<u64, Error> {
        let state = lock(&self.state);
        let is_behind = |state: &State| state.commit.is_serving && state.commit.applied < position;
        let state = self.wait_while(state, CATCH_UP_TIMEOUT, is_behind);
        let (commit, period) = (state.commit, state.period);
        drop(state);
        match commit {
            CommitState { is_serving: false, .. } => Err(Error::NotServing),
            CommitState { applied, .. } if applied < position => {
                Err(Error::Ahead { position, applied })
            }
            CommitState { applied, .. } if self.files.is_restored_between(position, applied)? => {
                Err(Error::Purged { position, oldest: self.oldest()? })
            }
            _ => Ok(period),
        }
    }

    pub(crate) fn source(&self, period: u64, position: Zxid) -> Result<Source, Error> {
        let state = lock(&self.state);
        if state.period != period {
            return Err(Error::NotServing);
        }
        if state.recent.covers(position) {
            state.recent.after(position, READ_BYTES).map(Source::Memory)
        } else {
            Ok(Source::Logs(state.readable_upto(position)))
        }
    }

    /// The log's latest records after `position`, and how far they are applied. `None` unless they
    /// are all in memory.
    pub(crate) fn tail(&self, period: u64, position: Zxid) -> Option<(Vec<Arc<Run>>, Zxid)> {
        let state = lock(&self.state);
        let applied = state.commit.applied;
        let runs = state.tail.after(position, applied, READ_BYTES);
        Some((runs.filter(|_| state.period == period)?, applied))
    }

    pub(crate) fn wait(&self, period: u64, position: Zxid, timeout: Duration) {
        std::thread::sleep(WAKE_INTERVAL.min(timeout));
        let is_idle =
            |state: &State| state.period == period && state.readable_upto(position) <= position;
        drop(self.wait_while(lock(&self.state), timeout.saturating_sub(WAKE_INTERVAL), is_idle));
    }

    /// Makes a gap name the oldest position from which all can be read.
    pub(crate) fn with_oldest(&self, error: Error) -> Error {
        let Error::Purged { position, oldest } = error else { return error };
        match self.oldest() {
            Ok(after_gaps) => Error::Purged { position, oldest: oldest.max(after_gaps) },
            Err(error) => error,
        }
    }

    pub(crate) fn lock_loading(&self) -> MutexGuard<'_, LoadedSnapshots> {
        lock(&self.loading)
    }

    pub(crate) fn lock_resolving(&self) -> MutexGuard<'_, ()> {
        lock(&self.resolving)
    }

    fn mark_used(&self, state: &mut State) {
        state.last_used = Some(Instant::now());
        self.is_recording.store(true, Relaxed);
    }

    fn wait_while<'a>(
        &self,
        state: MutexGuard<'a, State>,
        timeout: Duration,
        condition: impl Fn(&State) -> bool,
    ) -> MutexGuard<'a, State> {
        let waited = self.advanced.wait_timeout_while(state, timeout, |state| {
            let waits = condition(state);
            state.has_waiters |= waits;
            waits
        });
        waited.unwrap_or_else(PoisonError::into_inner).0
    }
}

/// See [`History::record_briefly`].
#[derive(Debug)]
pub struct Recording(Arc<History>);

impl Recording {
    /// As [`History::changes`], but reading does not prolong the recording.
    pub fn changes(&self, after: Zxid, top: &str) -> Result<ChangeReader, Error> {
        Ok(ChangeReader::new(self.0.clone(), self.0.begin(after)?, after, top, false))
    }
}

impl Drop for Recording {
    fn drop(&mut self) {
        let mut state = lock(&self.0.state);
        state.recordings -= 1;
        state.record_until = Zxid(state.commit.applied.0.saturating_add(RECORD_AFTER_DROP_TXNS));
    }
}

impl State {
    fn readable_upto(&self, position: Zxid) -> Zxid {
        let CommitState { applied, durable, .. } = self.commit;
        if self.recent.covers(position) { applied } else { applied.min(durable) }
    }
}

pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
