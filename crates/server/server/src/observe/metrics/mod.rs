//! Every metric of a server, by Java's names, in one registry (`ServerMetrics`).
//!
//! Record with [`Metrics::count`], [`Metrics::basic`], [`Metrics::advanced`] and
//! [`Metrics::keyed`]. [`Metrics::read`] returns the values, which [`mntr`] and [`prometheus`]
//! format.

mod buffer_stats;
mod certificates;
mod ensemble;
mod help;
mod keyed;
mod latencies;
mod learners;
mod member_reads;
pub(crate) mod mntr;
mod names;
mod op_counts;
mod pipeline;
mod process;
pub(crate) mod prometheus;
mod readings;
mod runs;
mod stages;
mod summary;
mod txns;
mod watch_events;

use std::sync::atomic::{AtomicI64, Ordering::Relaxed};

use config::MetricsProvider;

pub(crate) use buffer_stats::BufferStats;
pub use buffer_stats::Sizes;
pub(crate) use keyed::{Keyed, namespace};
pub(crate) use latencies::{RequestLatencies, Total};
pub use learners::LearnerStats;
pub(crate) use member_reads::MemberReads;
pub(crate) use names::{Advanced, Basic, Counter, KeyedCounter, KeyedSummary};
pub(crate) use op_counts::OpCounts;
pub use readings::Number;
pub(crate) use readings::{Reading, Readings};
pub(crate) use runs::Runs;
pub(crate) use stages::{CoreRound, Stage, StageTimes};
pub(crate) use summary::{Percentiles, Samples, Summary, share};

/// Every counter and summary of a server.
#[derive(Debug)]
pub(crate) struct Metrics {
    provider: MetricsProvider,
    counters: Vec<AtomicI64>,
    basic: Vec<Percentiles>,
    advanced: Vec<Percentiles>,
    keyed_counters: Vec<Keyed<AtomicI64>>,
    keyed_summaries: Vec<Keyed<Percentiles>>,
    /// The transactions in flight, for latency metrics.
    pub(crate) pipeline: pipeline::Pipeline,
    pub(crate) latencies: latencies::Latencies,
    role: ensemble::Role,
    learners: learners::Learners,
    pub(crate) proposal_sizes: BufferStats,
    pub(crate) certificates: certificates::Certificates,
}

impl Metrics {
    pub(crate) fn new(provider: MetricsProvider) -> Self {
        // Prometheus also reports the median of basic summaries.
        let (basic, advanced) = match provider {
            MetricsProvider::Prometheus => (Samples::Recent, Samples::Recent),
            _ => (Samples::None, Samples::All),
        };
        let keyed = |summary: &KeyedSummary| {
            let samples = match (summary.is_advanced(), basic) {
                (true, _) => advanced,
                (false, Samples::None) => Samples::None,
                (false, _) => Samples::RecentFew,
            };
            Keyed::new(move || Percentiles::new(samples))
        };
        Metrics {
            provider,
            counters: Counter::ALL.iter().map(|_| AtomicI64::new(0)).collect(),
            basic: Basic::ALL.iter().map(|_| Percentiles::new(basic)).collect(),
            advanced: Advanced::ALL.iter().map(|_| Percentiles::new(advanced)).collect(),
            keyed_counters: KeyedCounter::ALL
                .iter()
                .map(|_| Keyed::new(AtomicI64::default))
                .collect(),
            keyed_summaries: KeyedSummary::ALL.iter().map(keyed).collect(),
            pipeline: pipeline::Pipeline::default(),
            latencies: latencies::Latencies::default(),
            role: ensemble::Role::default(),
            learners: learners::Learners::default(),
            proposal_sizes: BufferStats::new(),
            certificates: certificates::Certificates::default(),
        }
    }

    /// The configured metrics provider.
    pub(crate) fn provider(&self) -> MetricsProvider {
        self.provider
    }

    pub(crate) fn count(&self, counter: Counter, by: i64) {
        if by != 0 {
            self.counters[counter as usize].fetch_add(by, Relaxed);
        }
    }

    pub(crate) fn basic(&self, summary: Basic) -> &Percentiles {
        &self.basic[summary as usize]
    }

    pub(crate) fn advanced(&self, summary: Advanced) -> &Percentiles {
        &self.advanced[summary as usize]
    }

    pub(crate) fn count_keyed(&self, counter: KeyedCounter, key: &str, by: i64) {
        self.keyed_counters[counter as usize].with(key, |value| {
            value.fetch_add(by, Relaxed);
        });
    }

    /// Adds a sample to the summary of `key`.
    pub(crate) fn keyed(&self, summary: KeyedSummary, key: &str, value: i64) {
        self.keyed_summaries[summary as usize].with(key, |summary| summary.add(value));
    }

    /// Adds samples to the summary of `key`.
    pub(crate) fn keyed_runs(&self, summary: KeyedSummary, key: &str, values: &Runs) {
        self.keyed_summaries[summary as usize].with(key, |summary| summary.add_runs(values));
    }

    /// Resets all metrics. As in Java, it does nothing under Prometheus, which expects monotonic
    /// counters.
    pub(crate) fn reset(&self) {
        if self.provider == MetricsProvider::Prometheus {
            return;
        }
        self.counters.iter().for_each(|counter| counter.store(0, Relaxed));
        self.basic.iter().chain(&self.advanced).for_each(Percentiles::reset);
        for counter in &self.keyed_counters {
            counter.reset(|value| value.store(0, Relaxed));
        }
        for summary in &self.keyed_summaries {
            summary.reset(Percentiles::reset);
        }
    }
}
