//! Summaries of samples, with and without quantiles.

use std::sync::atomic::{AtomicI64, Ordering::Relaxed};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use super::Runs;
use crate::observe::java_format;

/// The count, sum, minimum and maximum of samples (`AvgMinMaxCounter`).
#[derive(Debug)]
pub(crate) struct Summary {
    total: AtomicI64,
    count: AtomicI64,
    min: AtomicI64,
    max: AtomicI64,
}

impl Summary {
    pub(crate) fn new() -> Self {
        Summary {
            total: AtomicI64::new(0),
            count: AtomicI64::new(0),
            min: AtomicI64::new(i64::MAX),
            max: AtomicI64::new(i64::MIN),
        }
    }

    /// Adds samples with one round of atomics.
    pub(crate) fn add_runs(&self, runs: &Runs) {
        let values = || runs.iter().map(|(value, _)| value);
        let (Some(min), Some(max)) = (values().min(), values().max()) else { return };
        let total = runs.iter().map(|(value, count)| value * count as i64).sum();
        self.add(total, runs.count() as i64, min, max);
    }

    fn add_times(&self, value: i64, count: i64) {
        self.add(value.saturating_mul(count), count, value, value);
    }

    /// The minimum and maximum rarely change, and a load is cheaper than an atomic update.
    fn add(&self, total: i64, count: i64, min: i64, max: i64) {
        self.total.fetch_add(total, Relaxed);
        self.count.fetch_add(count, Relaxed);
        if min < self.min.load(Relaxed) {
            self.min.fetch_min(min, Relaxed);
        }
        if max > self.max.load(Relaxed) {
            self.max.fetch_max(max, Relaxed);
        }
    }

    pub(crate) fn reset(&self) {
        self.total.store(0, Relaxed);
        self.count.store(0, Relaxed);
        self.min.store(i64::MAX, Relaxed);
        self.max.store(i64::MIN, Relaxed);
    }

    pub(crate) fn count_and_sum(&self) -> (i64, i64) {
        (self.count.load(Relaxed), self.total.load(Relaxed))
    }

    /// The average, rounded to four decimals.
    pub(crate) fn average(&self) -> f64 {
        java_format::average(self.total.load(Relaxed), self.count.load(Relaxed))
    }

    /// The minimum; 0 without samples.
    pub(crate) fn min(&self) -> i64 {
        Some(self.min.load(Relaxed)).filter(|min| *min != i64::MAX).unwrap_or(0)
    }

    /// The maximum; 0 without samples.
    pub(crate) fn max(&self) -> i64 {
        Some(self.max.load(Relaxed)).filter(|max| *max != i64::MIN).unwrap_or(0)
    }
}

/// The size of a reservoir.
const RESERVOIR: usize = 4096;

/// The length of one window of recent samples.
const RECENT: Duration = Duration::from_secs(300);

/// Which samples the quantiles are taken from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Samples {
    /// There are no quantiles.
    None,
    /// All since the start (`AvgMinMaxPercentileCounter`).
    All,
    /// Those of the last five to ten minutes, if they are read regularly.
    Recent,
    /// As `Recent` with a smaller reservoir, for summaries whose keys clients choose.
    RecentFew,
}

impl Samples {
    /// The size of the reservoir.
    fn max(self) -> usize {
        match self {
            Samples::None => 0,
            Samples::All | Samples::Recent => RESERVOIR,
            Samples::RecentFew => RESERVOIR / 16,
        }
    }
}

/// A summary with quantiles, estimated by reservoir sampling.
#[derive(Debug)]
pub(crate) struct Percentiles {
    summary: Summary,
    windows: Option<Mutex<Windows>>,
}

#[derive(Debug)]
struct Windows {
    now: Reservoir,
    before: Reservoir,
    /// When the current window started; `None` if windows do not rotate.
    since: Option<Instant>,
}

#[derive(Debug)]
struct Reservoir {
    max: usize,
    values: Vec<i64>,
    seen: u64,
    random: u64,
}

/// The values of a summary at one moment.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Distribution {
    pub(crate) average: f64,
    pub(crate) min: i64,
    pub(crate) max: i64,
    pub(crate) count: i64,
    pub(crate) total: i64,
    sorted: Vec<i64>,
}

impl Percentiles {
    pub(crate) fn new(samples: Samples) -> Self {
        let is_moving = matches!(samples, Samples::Recent | Samples::RecentFew);
        let windows = Windows {
            now: Reservoir::new(samples.max()),
            before: Reservoir::new(samples.max()),
            since: is_moving.then(Instant::now),
        };
        let windows = (samples != Samples::None).then(|| Mutex::new(windows));
        Percentiles { summary: Summary::new(), windows }
    }

    pub(crate) fn add(&self, value: i64) {
        self.add_times(value, 1);
    }

    /// Adds samples under one lock.
    pub(crate) fn add_runs(&self, runs: &Runs) {
        if runs.is_empty() {
            return;
        }
        self.summary.add_runs(runs);
        if let Some(mut windows) = self.windows() {
            runs.iter().for_each(|(value, count)| windows.now.offer_times(value, count));
        }
    }

    /// Adds the same sample `count` times.
    pub(crate) fn add_times(&self, value: i64, count: usize) {
        if count == 0 {
            return;
        }
        self.summary.add_times(value, count as i64);
        if let Some(mut windows) = self.windows() {
            windows.now.offer_times(value, count);
        }
    }

    pub(crate) fn reset(&self) {
        self.summary.reset();
        if let Some(mut windows) = self.windows() {
            windows.now = Reservoir::new(windows.now.max);
            windows.before = Reservoir::new(windows.now.max);
        }
    }

    pub(crate) fn count_and_sum(&self) -> (i64, i64) {
        self.summary.count_and_sum()
    }

    pub(crate) fn distribution(&self) -> Distribution {
        let mut sorted =
            self.windows().map(|mut windows| windows.current_samples()).unwrap_or_default();
        sorted.sort_unstable();
        let summary = &self.summary;
        Distribution {
            average: summary.average(),
            min: summary.min(),
            max: summary.max(),
            count: summary.count.load(Relaxed),
            total: summary.total.load(Relaxed),
            sorted,
        }
    }

    fn windows(&self) -> Option<MutexGuard<'_, Windows>> {
        Some(self.windows.as_ref()?.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

impl Windows {
    /// The current samples. Windows rotate on read, so no timer is needed.
    fn current_samples(&mut self) -> Vec<i64> {
        if self.since.is_some_and(|since| since.elapsed() > RECENT) {
            let next = Reservoir::new(self.now.max);
            self.before = std::mem::replace(&mut self.now, next);
            self.since = Some(Instant::now());
        }
        [&self.now.values[..], &self.before.values].concat()
    }
}

impl Distribution {
    /// The quantile, interpolated and rounded; 0 without samples.
    pub(crate) fn quantile(&self, at: f64) -> i64 {
        quantile(&self.sorted, at)
    }

    /// The sample at the quantile; `None` without samples.
    pub(crate) fn sample_at(&self, at: f64) -> Option<i64> {
        let last = self.sorted.len().checked_sub(1)?;
        self.sorted.get((last as f64 * at).round() as usize).copied()
    }
}

impl Reservoir {
    fn new(max: usize) -> Self {
        Reservoir { max, values: Vec::new(), seen: 0, random: 0 }
    }

    /// Offers a sample `count` times. Each offer has the same chance to be in the reservoir.
    fn offer_times(&mut self, value: i64, count: usize) {
        let first = count.min(self.max - self.values.len());
        self.values.extend(std::iter::repeat_n(value, first));
        self.seen += count as u64;
        let share = (count - first) as f64 * self.max as f64 / self.seen as f64;
        let chance = (self.next_random() >> 11) as f64 / (1_u64 << 53) as f64;
        // Distinct slots, or too many old samples would survive a long run.
        let start = self.next_random() as usize % self.max;
        for at in start..start + (share + chance) as usize {
            self.values[at % self.max] = value;
        }
    }

    /// A mixed Weyl sequence: sampling only needs a uniform distribution.
    fn next_random(&mut self) -> u64 {
        self.random = self.random.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.random ^ (self.random >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed ^ (mixed >> 31)
    }
}

/// The quantile of sorted values, interpolated and rounded as the metrics library of Java does.
fn quantile(sorted: &[i64], at: f64) -> i64 {
    let position = at * (sorted.len() as f64 + 1.0);
    let below = position as usize;
    match (sorted.first(), sorted.last()) {
        (Some(first), _) if below < 1 => *first,
        (_, Some(last)) if below >= sorted.len() => *last,
        (Some(_), Some(_)) => {
            let low = sorted[below - 1] as f64;
            let high = sorted[below] as f64;
            (low + position.fract() * (high - low) + 0.5).floor() as i64
        }
        _ => 0,
    }
}

/// One request's part of the time that a batch took. Java times each request by itself.
pub(crate) fn share(took_ms: i64, count: usize) -> i64 {
    took_ms / count.max(1) as i64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_reservoir_does_not_grow() {
        let percentiles = Percentiles::new(Samples::All);
        (0..10_000).for_each(|value| percentiles.add(value));
        let distribution = percentiles.distribution();
        assert_eq!((distribution.sorted.len(), distribution.count), (RESERVOIR, 10_000));
    }

    #[test]
    fn the_same_sample_many_times_is_one_call() {
        let percentiles = Percentiles::new(Samples::All);
        percentiles.add_times(3, 4);
        percentiles.add_times(9, 0);
        let distribution = percentiles.distribution();
        assert_eq!((distribution.count, distribution.total, distribution.max), (4, 12, 3));
        assert_eq!(distribution.quantile(0.99), 3);
    }

    #[test]
    fn repeated_samples_get_their_share_of_the_reservoir() {
        let percentiles = Percentiles::new(Samples::All);
        percentiles.add_times(0, 10_000);
        (0..100).for_each(|_| percentiles.add_times(1, 100));
        let sorted = percentiles.distribution().sorted;
        let ones = sorted.iter().sum::<i64>() as usize;
        assert!((RESERVOIR / 3..RESERVOIR * 2 / 3).contains(&ones), "{ones} of {RESERVOIR}");
    }

    #[test]
    fn a_long_run_displaces_nearly_all_earlier_samples() {
        let percentiles = Percentiles::new(Samples::All);
        percentiles.add_times(8, 500);
        percentiles.add_times(0, 1_000_000);
        assert_eq!(percentiles.distribution().quantile(0.99), 0);
    }

    #[test]
    fn old_samples_count_for_one_more_span() {
        let percentiles = Percentiles::new(Samples::Recent);
        let let_time_pass = || {
            let past = Instant::now().checked_sub(RECENT * 2);
            percentiles.windows().unwrap().since = past;
        };
        percentiles.add(7);
        let_time_pass();
        assert_eq!(percentiles.distribution().sample_at(0.5), Some(7));
        let_time_pass();
        let distribution = percentiles.distribution();
        assert_eq!((distribution.sample_at(0.5), distribution.count), (None, 1));
    }
}
