use std::sync::atomic::{AtomicI64, AtomicU64, Ordering::Relaxed};

use crate::metrics::Summary;

/// Counters of the whole server (`ServerStats`).
#[derive(Debug)]
pub(crate) struct ServerStats {
    pub(crate) packets_received: AtomicU64,
    pub(crate) packets_sent: AtomicU64,
    /// Latencies of all requests, ms.
    pub(crate) latency: Summary,
    pub(crate) response_sizes: ResponseSizes,
    /// Syncs of the log that took longer than the operator wants to know of.
    pub(crate) slow_syncs: AtomicU64,
    /// How often damaged data was replaced by a leader's, in the life of the directory.
    pub(crate) data_repairs: AtomicU64,
    /// Requests between their arrival and their reply.
    pub(crate) in_process: AtomicI64,
    /// Bytes of the large ones among them.
    pub(crate) large_request_bytes: AtomicI64,
    /// TLS handshakes that failed.
    pub(crate) failed_logins: AtomicI64,
    /// Plain connections ever accepted from other machines and from this one. Java counts them with
    /// its Netty factory only.
    pub(crate) plain_remote: AtomicI64,
    pub(crate) plain_local: AtomicI64,
}

/// Sizes of messages, of replies and events for example; -1 before the first (`BufferStats`).
#[derive(Debug)]
pub(crate) struct ResponseSizes {
    last: AtomicI64,
    min: AtomicI64,
    max: AtomicI64,
}

impl ServerStats {
    pub(crate) fn new() -> Self {
        ServerStats {
            packets_received: AtomicU64::new(0),
            packets_sent: AtomicU64::new(0),
            latency: Summary::new(),
            response_sizes: ResponseSizes::new(),
            slow_syncs: AtomicU64::new(0),
            data_repairs: AtomicU64::new(0),
            in_process: AtomicI64::new(0),
            large_request_bytes: AtomicI64::new(0),
            failed_logins: AtomicI64::new(0),
            plain_remote: AtomicI64::new(0),
            plain_local: AtomicI64::new(0),
        }
    }

    /// What `srst` puts back to the start.
    pub(crate) fn reset(&self) {
        self.packets_received.store(0, Relaxed);
        self.packets_sent.store(0, Relaxed);
        self.latency.reset();
        self.slow_syncs.store(0, Relaxed);
        self.response_sizes.reset();
    }
}

impl ResponseSizes {
    pub(crate) fn new() -> Self {
        ResponseSizes {
            last: AtomicI64::new(-1),
            min: AtomicI64::new(i64::MAX),
            max: AtomicI64::new(-1),
        }
    }

    /// Takes the range of a group of responses and the last of them, in bytes.
    pub(crate) fn add(&self, last: i64, min: i64, max: i64) {
        self.last.store(last, Relaxed);
        self.min.fetch_min(min, Relaxed);
        self.max.fetch_max(max, Relaxed);
    }

    pub(crate) fn reset(&self) {
        self.last.store(-1, Relaxed);
        self.min.store(i64::MAX, Relaxed);
        self.max.store(-1, Relaxed);
    }

    pub(crate) fn last(&self) -> i64 {
        self.last.load(Relaxed)
    }

    pub(crate) fn min(&self) -> i64 {
        Some(self.min.load(Relaxed)).filter(|min| *min != i64::MAX).unwrap_or(-1)
    }

    pub(crate) fn max(&self) -> i64 {
        self.max.load(Relaxed)
    }
}
