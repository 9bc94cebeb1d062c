//! The counters that `srvr` and `stat` show.

use std::sync::atomic::{AtomicI64, AtomicU64, Ordering::Relaxed};

use super::metrics::{BufferStats, Summary};

/// Counters of the whole server (`ServerStats`).
#[derive(Debug)]
pub(crate) struct ServerStats {
    pub(crate) packets_received: AtomicU64,
    pub(crate) packets_sent: AtomicU64,
    /// Latencies of all requests, ms.
    pub(crate) latency: Summary,
    pub(crate) response_sizes: BufferStats,
    /// Log syncs that exceeded `fsync.warningthresholdms`.
    pub(crate) slow_syncs: AtomicU64,
    /// How long the last log sync took
    pub(crate) last_sync_ms: AtomicI64,
    /// How often this data directory was repaired from a leader.
    pub(crate) data_repairs: AtomicU64,
    /// Requests between their arrival and their reply.
    pub(crate) in_process: AtomicI64,
    /// The bytes of the large requests that are in process.
    pub(crate) large_request_bytes: AtomicI64,
    /// TLS handshakes that failed.
    pub(crate) failed_tls_handshakes: AtomicI64,
    /// Plaintext connections accepted from remote hosts and from loopback. Java counts them only
    /// with its Netty factory.
    pub(crate) plain_remote: AtomicI64,
    pub(crate) plain_local: AtomicI64,
}

impl ServerStats {
    pub(crate) fn new() -> Self {
        ServerStats {
            packets_received: AtomicU64::new(0),
            packets_sent: AtomicU64::new(0),
            latency: Summary::new(),
            response_sizes: BufferStats::new(),
            slow_syncs: AtomicU64::new(0),
            last_sync_ms: AtomicI64::new(0),
            data_repairs: AtomicU64::new(0),
            in_process: AtomicI64::new(0),
            large_request_bytes: AtomicI64::new(0),
            failed_tls_handshakes: AtomicI64::new(0),
            plain_remote: AtomicI64::new(0),
            plain_local: AtomicI64::new(0),
        }
    }

    /// Resets the counters, for `srst`.
    pub(crate) fn reset(&self) {
        self.packets_received.store(0, Relaxed);
        self.packets_sent.store(0, Relaxed);
        self.latency.reset();
        self.slow_syncs.store(0, Relaxed);
        self.response_sizes.reset();
    }
}
