//! Times each stage of the write path.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicI64, Ordering::Relaxed};
use std::sync::{Mutex, MutexGuard, PoisonError};

use peer::{Input, LogBatch};
use proto::jute::Reader;
use proto::{OpCode, TxnHeader, Zxid};

use super::stages::{CoreRound, Stage, StageTimes, WritePath};
use super::summary::share;
use super::{Advanced, Basic, Counter, Metrics};
use crate::clock::Clock;

/// Transactions that are not yet both durable and applied. A member may apply one before it is
/// durable locally.
#[derive(Debug, Default)]
pub(crate) struct Pipeline {
    batches: Mutex<VecDeque<Batch>>,
    /// When the core started preparing the current requests.
    prep_started_us: AtomicI64,
    round_began_us: AtomicI64,
    applied: AtomicI64,
    write_path: Mutex<WritePath>,
}

/// Records that went to the log together.
#[derive(Debug, Clone, Copy)]
struct Batch {
    last: Zxid,
    count: usize,
    /// When they were handed to the log, on the monotonic clock.
    proposed_ms: i64,
    /// The leader's wall-clock time in the first record.
    stamped_ms: i64,
    /// Each record's share of the preparation time; `None` on a learner.
    prep_ms: Option<i64>,
    is_logged: bool,
    is_applied: bool,
}

impl Pipeline {
    /// The last applied zxid, readable without the tree lock.
    pub(crate) fn applied(&self) -> Zxid {
        Zxid(self.applied.load(Relaxed))
    }

    /// The core's present round.
    pub(crate) fn round(&self, clock: &Clock) -> CoreRound {
        CoreRound { began_us: self.round_began_us.load(Relaxed), replied_us: clock.monotonic_us() }
    }

    /// See [`WritePath::add_stages`].
    pub(crate) fn add_stages(
        &self,
        times: &mut StageTimes,
        reply: (OpCode, Zxid),
        round: CoreRound,
        is_member: bool,
    ) {
        self.write_path().add_stages(times, reply, round, is_member);
    }

    /// What the oldest request that the core has not answered waits for.
    pub(crate) fn blocking_stage(&self, is_member: bool) -> Stage {
        match self.batches().iter().find(|batch| !batch.is_applied) {
            Some(batch) if !batch.is_logged => Stage::LogSync,
            _ if !is_member => Stage::Queue,
            Some(_) => Stage::Quorum,
            None => Stage::Leader,
        }
    }

    fn write_path(&self) -> MutexGuard<'_, WritePath> {
        self.write_path.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn batches(&self) -> MutexGuard<'_, VecDeque<Batch>> {
        self.batches.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Marks the batches up to `upto` as past a stage; returns those that were not marked before.
    fn pass(&self, upto: Zxid, stage: fn(&mut Batch) -> &mut bool) -> Vec<Batch> {
        let mut batches = self.batches();
        let mut passed = Vec::new();
        for batch in batches.iter_mut().take_while(|batch| batch.last <= upto) {
            if !std::mem::replace(stage(batch), true) {
                passed.push(*batch);
            }
        }
        while batches.pop_front_if(|batch| batch.is_logged && batch.is_applied).is_some() {}
        passed
    }
}

/// The stages of a write; each method is called once per batch.
impl Metrics {
    /// The core starts a round; preparation time is measured from here.
    pub(crate) fn round_started(&self, clock: &Clock) {
        let now_us = clock.monotonic_us();
        self.pipeline.prep_started_us.store(now_us, Relaxed);
        self.pipeline.round_began_us.store(now_us, Relaxed);
    }

    /// The core dequeues an input.
    pub(crate) fn arrived(&self, input: &Input, clock: &Clock) {
        if let Input::Connect(connect) = input {
            self.pipeline.write_path().taken.note(connect.received_us, clock.monotonic_us());
        }
        let Input::Requests(batch) = input else { return };
        let now_us = clock.monotonic_us();
        // The requests of a batch share the timestamp of their I/O round.
        let received_us = batch.items.first().map_or(now_us, |request| request.received_us);
        self.pipeline.write_path().taken.note(received_us, now_us);
        let count = batch.items.len();
        if self.learns() {
            // A learner forwards requests to the leader instead of preparing them.
            self.basic(Basic::LearnerRequestProcessorQueueSize).add(count as i64);
            return;
        }
        self.count(Counter::PrepProcessorRequestQueued, count as i64);
        self.basic(Basic::PrepProcessorQueueSize).add(count as i64);
        let waited_ms = (now_us - received_us).max(0) / 1000;
        self.advanced(Advanced::PrepProcessorQueueTimeMs).add_times(waited_ms, count);
    }

    /// The core hands records to the log.
    pub(crate) fn proposed(&self, batch: &LogBatch, clock: &Clock) {
        let Some(last) = batch.last() else { return };
        let header =
            batch.records().next().map(|(_, record)| TxnHeader::decode(&mut Reader::new(record)));
        let now = clock.now();
        let now_us = clock.monotonic_us();
        self.pipeline.write_path().proposed.note(last.0, now_us);
        let took_us = (now_us - self.pipeline.prep_started_us.swap(now_us, Relaxed)).max(0);
        let prep_ms = self.prepares().then(|| share(took_us / 1000, batch.len()));
        let stamped_ms = header.and_then(Result::ok).map_or(now.wall_ms, |header| header.time_ms);
        self.member_proposed(batch.len(), now.wall_ms - stamped_ms);
        let lengths = || batch.records().map(|(_, record)| record.len() as i64);
        if let (Some(last), Some(min), Some(max)) =
            (lengths().last(), lengths().min(), lengths().max())
        {
            self.proposal_sizes.add(last, min, max);
        }
        let mut batches = self.pipeline.batches();
        if batches.back().is_some_and(|before| before.last >= last) {
            // A new leader has truncated uncommitted proposals.
            batches.clear();
        }
        batches.push_back(Batch {
            last,
            count: batch.len(),
            proposed_ms: now.monotonic_ms,
            stamped_ms,
            prep_ms,
            is_logged: false,
            is_applied: false,
        });
    }

    /// The log thread dequeues records.
    pub(crate) fn taken(&self, records: &LogBatch, clock: &Clock) {
        let Some(last) = records.last() else { return };
        let (waited_ms, prep_ms, size) = {
            let batches = self.pipeline.batches();
            let size: usize = batches.iter().filter(|b| !b.is_logged).map(|b| b.count).sum();
            let Some(batch) = batches.iter().find(|batch| batch.last == last) else { return };
            (clock.monotonic_ms() - batch.proposed_ms, batch.prep_ms, size)
        };
        self.basic(Basic::SyncProcessorQueueSize).add(size as i64);
        self.advanced(Advanced::SyncProcessorQueueTimeMs).add_times(waited_ms, records.len());
        self.logging(records, prep_ms);
    }

    /// Everything up to `upto` is durable.
    pub(crate) fn logged(&self, upto: Zxid, clock: &Clock) {
        let now_us = clock.monotonic_us();
        self.pipeline.write_path().logged.note(upto.0, now_us);
        let summary = self.advanced(Advanced::SyncProcessorQueueAndFlushTimeMs);
        for batch in self.pipeline.pass(upto, |batch| &mut batch.is_logged) {
            let took_ms = now_us / 1000 - batch.proposed_ms;
            summary.add_times(took_ms, batch.count);
            self.member_logged(batch.count, took_ms);
        }
    }

    /// Everything up to `upto` is applied, starting at `began_ms`.
    pub(crate) fn applied(&self, upto: Zxid, began_ms: i64, clock: &Clock) {
        self.pipeline.applied.store(upto.0, Relaxed);
        let now = clock.now();
        let waiting = {
            let batches = self.pipeline.batches();
            batches.iter().filter(|batch| !batch.is_applied).map(|batch| batch.count).sum()
        };
        let committed = self.pipeline.pass(upto, |batch| &mut batch.is_applied);
        let count = committed.iter().map(|batch| batch.count).sum();
        if count > 0 {
            self.member_applied(count, waiting, now.monotonic_ms - began_ms);
        }
        for batch in committed {
            let age_ms = now.wall_ms - batch.stamped_ms;
            self.member_committed(batch.count, now.monotonic_ms - batch.proposed_ms, age_ms);
            // Clock skew between hosts can make the age negative.
            if age_ms >= 0 {
                self.advanced(Advanced::PropagationLatency).add_times(age_ms, batch.count);
            }
        }
    }
}
