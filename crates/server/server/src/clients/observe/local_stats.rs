//! The statistics of requests. Each I/O thread keeps its own until somebody reads the server's, so
//! that answering a request writes to no memory that other I/O threads write to.

use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Mutex, MutexGuard, PoisonError};

use crossbeam_utils::CachePadded;

use super::namespaces::Namespaces;
use crate::clients::connection::info::Answered;
use crate::observe::metrics::{
    Advanced, Counter, MemberReads, Metrics, OpCounts, RequestLatencies, Runs,
};
use crate::shared::Shared;

/// A thread publishes its statistics itself when they have this many runs of samples.
const RUNS_MAX: usize = 1024;

/// The statistics of some requests.
#[derive(Debug, Default)]
pub(in crate::clients) struct LocalStats {
    pub(in crate::clients) totals: Totals,
    ops: OpCounts,
    reads_ms: Runs,
    updates_ms: Runs,
    pub(in crate::clients) member_reads: MemberReads,
    pub(in crate::clients) namespaces: Namespaces,
    pub(in crate::clients) latencies: RequestLatencies,
}

#[derive(Debug, Default)]
pub(in crate::clients) struct Totals {
    pub(in crate::clients) packets_received: u64,
    pub(in crate::clients) packets_sent: u64,
    pub(in crate::clients) bytes_received: i64,
    watch_bytes: i64,
    /// Requests that passed while the request throttle is off.
    pub(in crate::clients) unthrottled: usize,
    response_bytes: i64,
    /// The last, the smallest and the largest size of a response.
    response_sizes: Option<(i64, i64, i64)>,
}

/// What each I/O thread has gathered in its finished rounds.
pub(in crate::clients) struct GatheredStats(Vec<CachePadded<Mutex<LocalStats>>>);

impl GatheredStats {
    pub(in crate::clients) fn new(io_threads: usize) -> Self {
        GatheredStats((0..io_threads).map(|_| CachePadded::default()).collect())
    }

    /// Takes over the statistics of a round of I/O thread `io`, which began at `began_us`.
    pub(in crate::clients) fn end_round(
        &self,
        io: u16,
        round: &mut LocalStats,
        shared: &Shared,
        began_us: i64,
    ) {
        if shared.config.is_distributed() && !round.reads_ms.is_empty() {
            let took_ms = (shared.clock.monotonic_us() - began_us) / 1000;
            round.member_reads.end_round(round.reads_ms.count(), took_ms);
        }
        let mut gathered = lock(&self.0[usize::from(io)]);
        gathered.append(round, &shared.metrics);
        if gathered.runs() >= RUNS_MAX {
            gathered.publish(shared);
        }
    }

    /// Adds all to the server's statistics.
    pub(in crate::clients) fn publish(&self, shared: &Shared) {
        self.0.iter().for_each(|gathered| lock(gathered).publish(shared));
    }
}

fn lock(stats: &Mutex<LocalStats>) -> MutexGuard<'_, LocalStats> {
    stats.lock().unwrap_or_else(PoisonError::into_inner)
}

impl LocalStats {
    /// A reply or event of `len` bytes, its length field not counted.
    pub(in crate::clients) fn response(&mut self, len: usize) {
        let len = len as i64;
        self.totals.packets_sent += 1;
        self.totals.response_bytes += len;
        self.totals.add_response_sizes((len, len, len));
    }

    /// An event with a frame of `frame_bytes`.
    pub(in crate::clients) fn event(&mut self, frame_bytes: usize) {
        self.response(frame_bytes - 4);
        self.totals.watch_bytes += frame_bytes as i64 - 4;
    }

    pub(in crate::clients) fn answered(&mut self, request: &Answered) {
        self.ops.add(request.op);
        let runs = if request.op.is_write() { &mut self.updates_ms } else { &mut self.reads_ms };
        runs.add(request.latency_ms, 1);
    }

    /// Moves `later` here.
    fn append(&mut self, later: &mut LocalStats, metrics: &Metrics) {
        self.totals.append(std::mem::take(&mut later.totals));
        self.ops.append(&mut later.ops);
        self.reads_ms.append(&mut later.reads_ms);
        self.updates_ms.append(&mut later.updates_ms);
        self.member_reads.append(&mut later.member_reads);
        self.namespaces.append(&mut later.namespaces, metrics);
        self.latencies.append(&mut later.latencies);
    }

    fn runs(&self) -> usize {
        self.reads_ms.len()
            + self.updates_ms.len()
            + self.member_reads.runs()
            + self.namespaces.runs()
    }

    /// Moves everything to the server's counters.
    fn publish(&mut self, Shared { stats, metrics, .. }: &Shared) {
        let totals = std::mem::take(&mut self.totals);
        stats.packets_received.fetch_add(totals.packets_received, Relaxed);
        stats.packets_sent.fetch_add(totals.packets_sent, Relaxed);
        if let Some((last, min, max)) = totals.response_sizes {
            stats.response_sizes.add(last, min, max);
        }
        metrics.count(Counter::BytesReceivedCount, totals.bytes_received);
        metrics.count(Counter::ResponseBytes, totals.response_bytes - totals.watch_bytes);
        metrics.count(Counter::WatchBytes, totals.watch_bytes);
        metrics.advanced(Advanced::RequestThrottleQueueTimeMs).add_times(0, totals.unthrottled);
        std::mem::take(&mut self.ops).publish(metrics);
        metrics.member_wrote(&self.updates_ms);
        for (runs, summary) in [
            (&mut self.reads_ms, Advanced::Readlatency),
            (&mut self.updates_ms, Advanced::Updatelatency),
        ] {
            stats.latency.add_runs(runs);
            metrics.advanced(summary).add_runs(runs);
            runs.clear();
        }
        metrics.member_read(&std::mem::take(&mut self.member_reads));
        self.namespaces.publish(metrics);
        metrics.latencies.publish(&mut self.latencies);
    }
}

impl Totals {
    fn add_response_sizes(&mut self, (last, min, max): (i64, i64, i64)) {
        let (_, least, most) = self.response_sizes.unwrap_or((last, min, max));
        self.response_sizes = Some((last, least.min(min), most.max(max)));
    }

    fn append(&mut self, later: Totals) {
        self.packets_received += later.packets_received;
        self.packets_sent += later.packets_sent;
        self.bytes_received += later.bytes_received;
        self.watch_bytes += later.watch_bytes;
        self.unthrottled += later.unthrottled;
        self.response_bytes += later.response_bytes;
        if let Some(sizes) = later.response_sizes {
            self.add_response_sizes(sizes);
        }
    }
}
