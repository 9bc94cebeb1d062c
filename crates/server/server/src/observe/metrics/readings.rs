//! The values of metrics, independent of their output format.

use std::sync::atomic::Ordering::Relaxed;

use super::summary::Distribution;
use super::{Advanced, Basic, Counter, KeyedCounter, KeyedSummary, Metrics, Percentiles};
use crate::observe::java_format;

/// A metric value with its Java type.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Number {
    /// An int or a long.
    Whole(i64),
    /// A double.
    Real(f64),
}

impl Number {
    /// As Java prints it.
    pub fn text(self) -> String {
        match self {
            Number::Whole(value) => value.to_string(),
            Number::Real(value) => java_format::double(value),
        }
    }

    pub(super) fn real(self) -> f64 {
        match self {
            Number::Whole(value) => value as f64,
            Number::Real(value) => value,
        }
    }
}

/// The value of a metric.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Reading {
    /// A number that goes up and down.
    Gauge(Number),
    /// One gauge per key.
    Gauges(Vec<(String, Number)>),
    /// A number that only grows.
    Counter(i64),
    /// One counter per key.
    Counters(Vec<(String, i64)>),
    /// Samples.
    Summary(Detail, Distribution),
    /// Samples for each key.
    Summaries(Detail, Vec<(String, Distribution)>),
}

/// Which quantiles a summary has (`MetricsContext.DetailLevel`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Detail {
    Basic,
    Advanced,
}

/// Metrics by name.
pub(crate) type Readings = Vec<(&'static str, Reading)>;

impl Metrics {
    /// Appends all counters and summaries.
    pub(crate) fn read(&self, readings: &mut Readings) {
        self.certificates.read(readings);
        for (counter, value) in Counter::ALL.iter().zip(&self.counters) {
            readings.push((counter.name(), Reading::Counter(value.load(Relaxed))));
        }
        for (counter, values) in KeyedCounter::ALL.iter().zip(&self.keyed_counters) {
            readings
                .push((counter.name(), Reading::Counters(values.map(|value| value.load(Relaxed)))));
        }
        for (summary, values) in Basic::ALL.iter().zip(&self.basic) {
            let reading = Reading::Summary(Detail::Basic, values.distribution());
            readings.push((summary.name(), reading));
        }
        for (summary, values) in Advanced::ALL.iter().zip(&self.advanced) {
            let reading = Reading::Summary(Detail::Advanced, values.distribution());
            readings.push((summary.name(), reading));
        }
        for (summary, values) in KeyedSummary::ALL.iter().zip(&self.keyed_summaries) {
            let detail = if summary.is_advanced() { Detail::Advanced } else { Detail::Basic };
            let reading = Reading::Summaries(detail, values.map(Percentiles::distribution));
            readings.push((summary.name(), reading));
        }
    }
}
