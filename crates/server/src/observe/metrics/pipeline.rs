use std::collections::VecDeque;
use std::sync::atomic::{AtomicI64, Ordering::Relaxed};
use std::sync::{Mutex, MutexGuard, PoisonError};

use jute::Reader;
use peer::{Input, LogBatch};
use proto::{TxnHeader, Zxid};

use super::summary::share;
use super::{Advanced, Basic, Counter, Metrics};
use crate::clock::Clock;

/// Transactions that are not both on the disk and in the tree. A member may apply one before its own
/// disk has it.
#[derive(Debug, Default)]
pub(crate) struct Pipeline {
    batches: Mutex<VecDeque<Batch>>,
    /// When the core began with the requests it is working on, µs.
    prep_started_us: AtomicI64,
    applied: AtomicI64,
}

/// Records that went to the log together.
#[derive(Debug, Clone, Copy)]
struct Batch {
    last: Zxid,
    count: usize,
    /// When they were handed to the log, on the monotonic clock.
    proposed_ms: i64,
    /// The leader's clock when it made them.
    stamped_ms: i64,
    /// Each record's share of the time to prepare them; `None` if a leader elsewhere did that.
    prep_ms: Option<i64>,
    is_logged: bool,
    is_applied: bool,
}

impl Pipeline {
    /// The last transaction in the tree, for who must not lock it.
    pub(crate) fn applied(&self) -> Zxid {
        Zxid(self.applied.load(Relaxed))
    }

    fn batches(&self) -> MutexGuard<'_, VecDeque<Batch>> {
        self.batches.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// What has come to a `station` now that everything up to `upto` has.
    fn pass(&self, upto: Zxid, station: fn(&mut Batch) -> &mut bool) -> Vec<Batch> {
        let mut batches = self.batches();
        let mut passed = Vec::new();
        for batch in batches.iter_mut().take_while(|batch| batch.last <= upto) {
            if !std::mem::replace(station(batch), true) {
                passed.push(*batch);
            }
        }
        while batches.pop_front_if(|batch| batch.is_logged && batch.is_applied).is_some() {}
        passed
    }
}

/// The stations of a write, each called once for a whole group.
impl Metrics {
    /// The core starts a round. Whatever it proposes was prepared since, whether a client, a
    /// learner or a timer asked for it.
    pub(crate) fn round_started(&self, clock: &Clock) {
        self.pipeline.prep_started_us.store(clock.monotonic_us(), Relaxed);
    }

    /// The core takes an input up.
    pub(crate) fn arrived(&self, input: &Input, clock: &Clock) {
        let Input::Requests(batch) = input else { return };
        let now_us = clock.monotonic_us();
        let count = batch.items.len();
        if self.learns() {
            // They go to the leader, whose prepare stage they wait for.
            self.basic(Basic::LearnerRequestProcessorQueueSize).add(count as i64);
            return;
        }
        self.count(Counter::PrepProcessorRequestQueued, count as i64);
        self.basic(Basic::PrepProcessorQueueSize).add(count as i64);
        // They came in one round of an I/O thread, which looks at the clock once.
        let received_us = batch.items.first().map_or(now_us, |request| request.received_us);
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
            // A new leader took proposals back.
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

    /// The log thread takes records up.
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

    /// Everything up to `upto` is on the disk.
    pub(crate) fn logged(&self, upto: Zxid, clock: &Clock) {
        let now_ms = clock.monotonic_ms();
        let summary = self.advanced(Advanced::SyncProcessorQueueAndFlushTimeMs);
        for batch in self.pipeline.pass(upto, |batch| &mut batch.is_logged) {
            let took_ms = now_ms - batch.proposed_ms;
            summary.add_times(took_ms, batch.count);
            self.member_logged(batch.count, took_ms);
        }
    }

    /// The tree has everything up to `upto`, and its watchers are about to be told. Work on it
    /// began at `began_ms`.
    pub(crate) fn applied(&self, upto: Zxid, began_ms: i64, clock: &Clock) {
        self.pipeline.applied.store(upto.0, Relaxed);
        self.settle_events();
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
            // Clocks of two machines may differ: a time below zero says nothing.
            if age_ms >= 0 {
                self.advanced(Advanced::PropagationLatency).add_times(age_ms, batch.count);
            }
        }
    }
}
