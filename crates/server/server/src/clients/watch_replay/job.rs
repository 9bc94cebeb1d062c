//! Replays the history for connections and answers their requests.

use std::fmt::Display;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use history::Error;
use peer::changes::{Audience, MissedEvents};
use peer::read::{self, Client};
use peer::{ConnId, OUT_OF_MEMORY};
use proto::jute::Reader;
use proto::{Id, ReplyHeader, SessionId, SetWatches, Zxid};
use tracing::debug;
use tree::DataTree;

use super::{AnsweredRequest, Replayed, Request};
use crate::clients::{Clients, IoMessage};
use crate::observe::metrics::Counter;
use crate::shared::Shared;

/// The limit of the events of one replay.
const EVENTS_MAX_BYTES: usize = 8 << 20;
/// The limit of the memory of all replays of one pass. The others wait for the next.
const PASS_MAX_BYTES: usize = 128 << 20;
/// A replay may take a third of the session timeout, because pings wait for it, and at most this.
const DURATION_MAX: Duration = Duration::from_secs(10);
/// How long to wait for a log that lags behind the tree.
const LOG_WAIT: Duration = Duration::from_millis(50);
/// How often a replay looks whether an election has ended.
const LEADER_POLL: Duration = Duration::from_millis(5);

/// The setWatches requests of one connection.
pub(super) struct Job {
    conn: ConnId,
    ids: Arc<[Id]>,
    /// The client is known to have the events up to here.
    received: Zxid,
    deadline: Instant,
    pub(super) requests: Vec<Request>,
    position: OnceLock<Option<Zxid>>,
    /// Held while the job is answered, which either thread may do.
    answering: Mutex<()>,
    is_answered: AtomicBool,
}

impl Job {
    pub(super) fn new(conn: ConnId, ids: Arc<[Id]>, timeout_ms: i32, received: Zxid) -> Self {
        let allowed = Duration::from_millis(timeout_ms.unsigned_abs().into()) / 3;
        let deadline = Instant::now() + allowed.min(DURATION_MAX);
        Job {
            conn,
            ids,
            received,
            deadline,
            requests: Vec::new(),
            position: OnceLock::new(),
            answering: Mutex::new(()),
            is_answered: AtomicBool::new(false),
        }
    }

    /// Where the replay begins; `None` if the requests restore no persistent watch.
    pub(super) fn position(&self, shared: &Shared) -> Option<Zxid> {
        *self.position.get_or_init(|| {
            let batches = self.decode(shared);
            let is_persistent = |batch: &&SetWatches<'_>| {
                !batch.persistent.is_empty() || !batch.persistent_recursive.is_empty()
            };
            let seen =
                batches.iter().filter(is_persistent).map(|batch| batch.relative_zxid).min()?;
            Some(self.received.max(Zxid(seen)))
        })
    }

    pub(super) fn is_overdue(&self) -> bool {
        Instant::now() > self.deadline
    }

    pub(super) fn is_answered(&self) -> bool {
        self.is_answered.load(SeqCst)
    }

    /// The decoded requests; empty if any is malformed.
    fn decode(&self, shared: &Shared) -> Vec<SetWatches<'_>> {
        let decoded = self.requests.iter().map(|request| {
            let mut reader = Reader::with_limits(&request.body, shared.limits);
            match proto::Request::decode(request.op, &mut reader) {
                Ok(proto::Request::SetWatches(batch)) => Some(batch),
                _ => None,
            }
        });
        decoded.collect::<Option<_>>().unwrap_or_default()
    }
}

/// A job while its events are collected.
struct Running<'a> {
    job: &'a Job,
    batches: &'a [SetWatches<'a>],
    began: Zxid,
    /// The events up to here are collected.
    position: Zxid,
    missed: MissedEvents<'a>,
}

/// The jobs of one reading of the history.
struct Pass<'a> {
    running: Vec<Running<'a>>,
    /// Those for whose events there was no room. They begin again.
    postponed: Vec<Running<'a>>,
}

pub(super) struct Replayer<'a> {
    pub(super) shared: &'a Shared,
    pub(super) clients: &'a Clients,
}

impl<'a> Replayer<'a> {
    /// Answers every job, with its events if the history has them.
    pub(super) fn replay(&self, jobs: &[Arc<Job>]) {
        while self.is_between_leaders() && !jobs.iter().all(|job| job.is_overdue()) {
            thread::sleep(LEADER_POLL);
        }
        let decoded: Vec<_> = jobs.iter().map(|job| job.decode(self.shared)).collect();
        self.replay_decoded(jobs, &decoded);
    }

    fn replay_decoded(&self, jobs: &'a [Arc<Job>], decoded: &'a [Vec<SetWatches<'a>>]) {
        let mut waiting = Vec::new();
        for (job, batches) in jobs.iter().zip(decoded) {
            match job.position(self.shared) {
                None => self.answer(job, None, &self.shared.tree()),
                Some(Zxid::ZERO) => self.skip(job, &"the client has seen no zxid"),
                Some(position)
                    if self.shared.history.applied().is_ok_and(|applied| applied < position) =>
                {
                    self.skip(job, &"the client is ahead of this server");
                }
                Some(position) => {
                    waiting.push(self.begin(job, batches, position));
                }
            }
        }
        while !waiting.is_empty() {
            let mut pass = Pass { running: waiting, postponed: Vec::new() };
            self.catch_up(&mut pass);
            pass.running.into_iter().for_each(|running| self.finish(running));
            waiting = pass.postponed;
        }
    }

    fn begin(&self, job: &'a Job, batches: &'a [SetWatches<'a>], position: Zxid) -> Running<'a> {
        let missed = MissedEvents::new(batches, &self.shared.rules, &job.ids);
        Running { job, batches, began: position, position, missed }
    }

    fn is_between_leaders(&self) -> bool {
        let Shared { history, status, .. } = self.shared;
        history.applied().is_err() && !status.is_read_only() && !status.is_stopping()
    }

    /// Closes the connection, so that its client asks again.
    fn interrupt(&self, job: &Job) {
        let _answering = job.answering.lock().unwrap_or_else(PoisonError::into_inner);
        if !job.is_answered.swap(true, SeqCst) {
            self.clients.send(job.conn.io(), IoMessage::ReplayInterrupted(job.conn));
        }
    }

    fn fail(&self, job: &Job, error: &Error) {
        match error {
            Error::NotServing if !self.shared.status.is_read_only() => self.interrupt(job),
            _ => self.skip(job, error),
        }
    }

    /// Answers a job without its missed events, as if watch replay were off.
    pub(super) fn skip(&self, job: &Job, why: &dyn Display) {
        if self.is_between_leaders() {
            return self.interrupt(job);
        }
        debug!("Missed watch events are not replayed for connection {:#x}: {why}", job.conn.0);
        self.answer(job, None, &self.shared.tree());
    }

    /// Collects the events up to now. Jobs that cannot get all of theirs are skipped and removed.
    fn catch_up(&self, pass: &mut Pass<'a>) {
        while let Err((failed, error)) = self.read(pass) {
            let usable = if let Error::Purged { oldest, .. } = error { oldest } else { failed };
            for running in pass
                .running
                .extract_if(.., |running| running.position <= failed || running.position < usable)
            {
                self.fail(running.job, &error);
            }
        }
    }

    /// Adds the changes up to now to each job. An error comes with the position that cannot be read
    /// from.
    fn read(&self, pass: &mut Pass<'a>) -> Result<(), (Zxid, Error)> {
        let positions = pass.running.iter().map(|running| running.position);
        let Some(first) = positions.min() else { return Ok(()) };
        let history = &self.shared.history;
        let mut reader = history.changes(first, "/").map_err(|error| (first, error))?;
        let limit = history.applied().map_err(|error| (first, error))?;
        // It names the jobs by their places, so it is built again when some have left.
        let mut audience = None;
        loop {
            if self.make_room(pass) {
                audience = None;
            }
            let all = &mut pass.running;
            if all.is_empty() || reader.position() >= limit {
                return Ok(());
            }
            let audience = audience
                .get_or_insert_with(|| Audience::new(all.iter().map(|running| running.batches)));
            let has_read = reader.read(limit, &mut |changes| {
                for change in changes {
                    for &place in audience.of(change, |place| &all[place].missed) {
                        if all[place].position < change.header.zxid {
                            all[place].missed.add(change);
                        }
                    }
                }
            });
            if !has_read.map_err(|error| (reader.position(), error))? {
                reader.wait(LOG_WAIT);
            }
            all.iter_mut()
                .for_each(|running| running.position = running.position.max(reader.position()));
        }
    }

    /// Skips the jobs that exceed their own limits, and postpones those beyond the limit of the pass.
    /// Returns whether any has left.
    fn make_room(&self, pass: &mut Pass<'a>) -> bool {
        let before = pass.running.len();
        let is_too_much = |running: &mut Running<'_>| {
            running.missed.frame_bytes() > EVENTS_MAX_BYTES || running.job.is_overdue()
        };
        for running in pass.running.extract_if(.., is_too_much) {
            self.skip(running.job, &"there are too many");
        }
        let mut total = 0;
        let lacks_room = |running: &mut Running<'_>| {
            let is_full = total >= PASS_MAX_BYTES;
            total += running.missed.memory_bytes();
            is_full
        };
        let postponed = pass.running.extract_if(.., lacks_room);
        pass.postponed.extend(postponed.map(|it| self.begin(it.job, it.batches, it.began)));
        pass.running.len() < before
    }

    /// Collects a job's last events and answers it. Only what was applied since the last read is
    /// read under the tree's lock.
    fn finish(&self, running: Running<'a>) {
        let mut one = Pass { running: vec![running], postponed: Vec::new() };
        self.catch_up(&mut one);
        let Some(mut running) = one.running.pop() else { return };
        let history = &self.shared.history;
        let reader = history.changes(running.position, "/");
        let tree = self.shared.tree();
        let limit = tree.last_processed();
        let position = reader.and_then(|mut reader| {
            let mut add = |changes: &mut dyn Iterator<Item = &peer::changes::Change>| {
                changes.for_each(|change| running.missed.add(change));
            };
            while history.is_in_memory(reader.position()) && reader.read(limit, &mut add)? {}
            Ok(reader.position())
        });
        let job = running.job;
        match position {
            Ok(position) => self.answer(job, (position == limit).then_some(running), &tree),
            Err(error) => {
                drop(tree);
                self.fail(job, &error);
            }
        }
    }

    /// Sets the watches. The outcome is queued before `tree` is unlocked, and so before any event.
    fn answer(&self, job: &Job, replay: Option<Running<'_>>, tree: &DataTree) {
        let _answering = job.answering.lock().unwrap_or_else(PoisonError::into_inner);
        if job.is_answered() {
            return;
        }
        let Shared { rules, limits, metrics, .. } = self.shared;
        let client = Client {
            conn: job.conn,
            session: SessionId(0),
            ids: &job.ids,
            rules,
            limits: *limits,
            dialect: Default::default(),
            grant_cache: None,
            has_read_features: false,
        };
        let mut has_lost_watches = false;
        let mut serve = |request: &Request, op, body: &[u8], frames: &mut Vec<u8>| {
            let mut watches = self.shared.watches();
            self.shared.memory.update_watches(&mut watches);
            let served =
                read::serve(tree, &mut &mut *watches, &client, request.xid, op, body, frames);
            has_lost_watches |= served.err == OUT_OF_MEMORY;
            if request.omits_reply {
                frames.truncate(frames.len() - 4 - ReplyHeader::LEN);
            }
        };
        let mut frames = Vec::new();
        if let Some(Running { batches, mut missed, .. }) = replay {
            metrics.count(Counter::WatchReplays, 1);
            frames = missed.take_frames();
            for (request, batch) in job.requests.iter().zip(batches) {
                let remaining = missed.remaining(batch);
                let mut body = Vec::new();
                let remaining = proto::Request::SetWatches(remaining);
                remaining.encode(&mut body);
                serve(request, remaining.op(), &body, &mut frames);
            }
        } else {
            metrics.count(Counter::WatchReplaysSkipped, job.position(self.shared).is_some().into());
            job.requests
                .iter()
                .for_each(|request| serve(request, request.op, &request.body, &mut frames));
        }
        let answered = job
            .requests
            .iter()
            .map(|request| AnsweredRequest {
                op: request.op,
                xid: request.xid,
                received_us: request.received_us,
            })
            .collect();
        let replayed = Replayed {
            conn: job.conn,
            frames,
            zxid: tree.last_processed(),
            has_lost_watches,
            answered,
        };
        self.clients.send(job.conn.io(), IoMessage::Replayed(replayed));
        job.is_answered.store(true, SeqCst);
    }
}
