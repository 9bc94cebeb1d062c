//! Gathers the statistics of an I/O thread's round, and publishes them together.

use std::sync::atomic::Ordering::Relaxed;

use super::namespaces::Namespaces;
use crate::clients::connection::info::Answered;
use crate::clock::Clock;
use crate::observe::metrics::{Advanced, Counter, Metrics, OpCounts};
use crate::observe::stats::ServerStats;

/// The statistics of one round of an I/O thread, accumulated locally to avoid contention on the
/// shared counters.
#[derive(Debug, Default)]
pub(in crate::clients) struct LocalStats {
    pub(in crate::clients) packets_received: u64,
    pub(in crate::clients) packets_sent: u64,
    pub(in crate::clients) bytes_received: i64,
    watch_bytes: i64,
    /// Requests that passed while the request throttle is off.
    pub(in crate::clients) unthrottled: usize,
    response_bytes: i64,
    response_last: i64,
    response_min: i64,
    response_max: i64,
    responses: u32,
    ops: OpCounts,
    all_ms: Vec<i64>,
    reads_ms: Vec<i64>,
    updates_ms: Vec<i64>,
    /// Reads that followed a write of their connection: a part of `reads_ms`.
    pub(in crate::clients) waited_ms: Vec<i64>,
    pub(in crate::clients) namespaces: Namespaces,
}

impl LocalStats {
    /// A reply or event of `len` bytes, its length field not counted.
    pub(in crate::clients) fn response(&mut self, len: usize) {
        let len = len as i64;
        self.packets_sent += 1;
        self.response_bytes += len;
        self.response_last = len;
        self.response_min = if self.responses == 0 { len } else { self.response_min.min(len) };
        self.response_max = self.response_max.max(len);
        self.responses += 1;
    }

    /// An event with a frame of `frame_bytes`.
    pub(in crate::clients) fn event(&mut self, frame_bytes: usize) {
        self.response(frame_bytes - 4);
        self.watch_bytes += frame_bytes as i64 - 4;
    }

    pub(in crate::clients) fn answered(&mut self, request: &Answered) {
        self.ops.add(request.op);
        self.all_ms.push(request.latency_ms);
        if request.op.is_write() {
            self.updates_ms.push(request.latency_ms);
        } else {
            self.reads_ms.push(request.latency_ms);
        }
    }

    /// Adds everything to the server's counters and resets. The round started at `began_us`.
    pub(in crate::clients) fn publish(
        &mut self,
        stats: &ServerStats,
        metrics: &Metrics,
        clock: &Clock,
        began_us: i64,
    ) {
        if self.packets_received > 0 {
            stats.packets_received.fetch_add(self.packets_received, Relaxed);
            metrics.count(Counter::BytesReceivedCount, self.bytes_received);
        }
        if self.packets_sent > 0 {
            stats.packets_sent.fetch_add(self.packets_sent, Relaxed);
        }
        if self.responses > 0 {
            stats.response_sizes.add(self.response_last, self.response_min, self.response_max);
            metrics.count(Counter::ResponseBytes, self.response_bytes - self.watch_bytes);
            metrics.count(Counter::WatchBytes, self.watch_bytes);
        }
        self.ops.publish(metrics);
        stats.latency.add_all(&self.all_ms);
        metrics.advanced(Advanced::Readlatency).add_all(&self.reads_ms);
        metrics.advanced(Advanced::Updatelatency).add_all(&self.updates_ms);
        metrics.advanced(Advanced::RequestThrottleQueueTimeMs).add_times(0, self.unthrottled);
        if !self.reads_ms.is_empty() {
            metrics.member_read(self.reads_ms.len(), &self.waited_ms, began_us, clock);
        }
        metrics.member_wrote(&self.updates_ms);
        self.namespaces.publish(metrics);
        self.clear();
    }

    /// Resets the statistics, and keeps the allocations.
    fn clear(&mut self) {
        let mut all_ms = std::mem::take(&mut self.all_ms);
        let mut reads_ms = std::mem::take(&mut self.reads_ms);
        let mut updates_ms = std::mem::take(&mut self.updates_ms);
        let mut waited_ms = std::mem::take(&mut self.waited_ms);
        let namespaces = std::mem::take(&mut self.namespaces);
        all_ms.clear();
        reads_ms.clear();
        updates_ms.clear();
        waited_ms.clear();
        *self = LocalStats {
            all_ms,
            reads_ms,
            updates_ms,
            waited_ms,
            namespaces,
            ..LocalStats::default()
        };
    }
}
