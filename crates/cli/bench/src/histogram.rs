//! The histogram from which latency percentiles are read.

/// Every percentile is right to 1 %.
const SIGNIFICANT_DIGITS: u8 = 2;

/// Durations in nanoseconds.
#[derive(Debug, Clone)]
pub struct Histogram(pub hdrhistogram::Histogram<u64>);

impl Default for Histogram {
    fn default() -> Self {
        let histogram = hdrhistogram::Histogram::new_with_max(u64::MAX, SIGNIFICANT_DIGITS);
        Histogram(histogram.expect("the bounds are valid"))
    }
}
