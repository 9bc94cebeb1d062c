//! The metrics as values and as pages, and the few that the admin server itself adds to.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use tls::{Reloadable, ServerKeys};
use zab::leader::LearnerId;

use super::gauges;
use crate::control::ServerHandle;
use crate::observe::metrics::{Counter, LearnerStats, Number, Reading, Sizes, mntr, prometheus};

/// A copy of the counters that Java's `ServerStats` and its beans have.
#[derive(Debug, Clone)]
pub struct Statistics {
    pub packets_received: u64,
    pub packets_sent: u64,
    /// Log syncs that exceeded `fsync.warningthresholdms`.
    pub slow_syncs: u64,
    pub last_sync_ms: i64,
    pub failed_tls_handshakes: i64,
    /// Plaintext connections that were accepted from loopback.
    pub plain_local: i64,
    /// Plaintext connections that were accepted from other hosts.
    pub plain_remote: i64,
    /// Requests between their arrival and their reply.
    pub outstanding: i64,
    pub latency_min_ms: i64,
    pub latency_average_ms: f64,
    pub latency_max_ms: i64,
    pub response_sizes: Sizes,
    pub proposal_sizes: Sizes,
    /// How long the last election took.
    pub last_election_ms: i64,
}

/// The counters of what happens on the admin port.
#[derive(Debug, Clone, Copy)]
pub enum AdminCounter {
    SnapshotError,
    SnapshotRateLimited,
    RestoreError,
    RestoreRateLimited,
    /// A plaintext connection to a port that accepts HTTPS too.
    InsecureAdmin,
}

impl ServerHandle {
    pub fn statistics(&self) -> Statistics {
        let stats = self.stats();
        Statistics {
            packets_received: stats.packets_received.load(Relaxed),
            packets_sent: stats.packets_sent.load(Relaxed),
            slow_syncs: stats.slow_syncs.load(Relaxed),
            last_sync_ms: stats.last_sync_ms.load(Relaxed),
            failed_tls_handshakes: stats.failed_tls_handshakes.load(Relaxed),
            plain_local: stats.plain_local.load(Relaxed),
            plain_remote: stats.plain_remote.load(Relaxed),
            outstanding: stats.in_process.load(Relaxed).max(0),
            latency_min_ms: stats.latency.min(),
            latency_average_ms: stats.latency.average(),
            latency_max_ms: stats.latency.max(),
            response_sizes: stats.response_sizes.sizes(),
            proposal_sizes: self.metrics().proposal_sizes.sizes(),
            last_election_ms: self.metrics().last_election_ms(),
        }
    }

    /// Gives `put` the keys and numbers of `mntr`.
    pub fn mntr_entries(&self, put: &mut dyn FnMut(&str, Number)) {
        mntr::entries(self.metrics().provider(), || gauges::all(self), put);
    }

    /// Every metric, in the text format of Prometheus.
    pub fn prometheus_page(&self) -> String {
        let page = prometheus::page(gauges::all(self), self.config().prometheus.with_process);
        page + &self.metrics().latencies.page()
    }

    /// The statistics of a learner's connection; `None` once it is closed.
    pub fn learner_stats(&self, learner: LearnerId) -> Option<LearnerStats> {
        self.metrics().learner(learner)
    }

    pub fn reset_learner_stats(&self) {
        self.metrics().reset_learners();
    }

    /// Adds one to a counter.
    pub fn count(&self, counter: AdminCounter) {
        let counter = match counter {
            AdminCounter::SnapshotError => Counter::SnapshotErrorCount,
            AdminCounter::SnapshotRateLimited => Counter::SnapshotRateLimitedCount,
            AdminCounter::RestoreError => Counter::RestoreErrorCount,
            AdminCounter::RestoreRateLimited => Counter::RestoreRateLimitedCount,
            AdminCounter::InsecureAdmin => Counter::InsecureAdminCount,
        };
        self.metrics().count(counter, 1);
    }

    /// Adds the expiry of an HTTPS port's certificate to the metrics.
    pub fn report_certificate(&self, port: &'static str, keys: Arc<Reloadable<ServerKeys>>) {
        self.metrics().certificates.register(port, keys, |keys| keys.expiry_s);
    }
}

/// The given gauges and the metrics of the process, in the text format of Prometheus.
pub fn process_page(gauges: impl Iterator<Item = (&'static str, f64)>) -> String {
    let readings = gauges.map(|(name, value)| (name, Reading::Gauge(Number::Real(value))));
    prometheus::page(readings.collect(), true)
}
