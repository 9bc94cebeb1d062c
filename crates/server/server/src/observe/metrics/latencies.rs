//! Histograms of latency, which only the Prometheus page has.

use std::fmt::Write as _;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use admin_types::slow::Stages;

use super::prometheus::put_heading;
use super::stages::StageTimes;

const BOUNDS_US: [i64; 16] = [
    100, 250, 500, 1000, 2500, 5000, 10_000, 25_000, 50_000, 100_000, 250_000, 500_000, 1_000_000,
    2_500_000, 5_000_000, 10_000_000,
];

/// The number of measurements, and their sum.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Total {
    pub(crate) count: i64,
    pub(crate) sum_us: i64,
}

#[derive(Debug, Clone, Default)]
struct Histogram {
    /// The count of each bucket, not cumulative. The last bucket has no bound.
    counts: [i64; BOUNDS_US.len() + 1],
    sum_us: i64,
}

/// The latencies of some requests.
#[derive(Debug, Clone, Default)]
pub(crate) struct RequestLatencies {
    /// Reads, then writes.
    by_type: [Histogram; 2],
    stages_us: [i64; Stages::NAMES.len()],
    has_any: bool,
}

/// The latencies since the start; `srst` leaves them alone.
#[derive(Debug, Default)]
pub(crate) struct Latencies {
    requests: Mutex<RequestLatencies>,
    syncs: Mutex<Histogram>,
}

impl Histogram {
    fn add(&mut self, took_us: i64, count: i64) {
        self.counts[BOUNDS_US.iter().take_while(|bound| **bound < took_us).count()] += count;
        self.sum_us += took_us * count;
    }

    fn total(&self) -> Total {
        Total { count: self.counts.iter().sum(), sum_us: self.sum_us }
    }

    /// Each of `labels` ends with a comma, as in Java's client library.
    fn put(&self, out: &mut String, name: &str, labels: &str) {
        let bounds =
            BOUNDS_US.iter().map(|us| format!("{:?}", seconds(*us))).chain(["+Inf".to_owned()]);
        let mut count = 0;
        for (bound, more) in bounds.zip(self.counts) {
            count += more;
            let _ = writeln!(out, "{name}_bucket{{{labels}le=\"{bound}\",}} {count}.0");
        }
        let labels = if labels.is_empty() { String::new() } else { format!("{{{labels}}}") };
        let _ = writeln!(
            out,
            "{name}_count{labels} {count}.0\n{name}_sum{labels} {:?}",
            seconds(self.sum_us)
        );
    }
}

impl RequestLatencies {
    /// Adds `count` requests that took the same time.
    pub(crate) fn add(&mut self, is_write: bool, times: &StageTimes, count: i64) {
        self.by_type[usize::from(is_write)].add(times.total_us(), count);
        add_each(&mut self.stages_us, &times.stages_us().map(|us| us * count));
        self.has_any = true;
    }

    /// Moves the latencies of `later` here.
    pub(crate) fn append(&mut self, later: &mut RequestLatencies) {
        if !later.has_any {
            return;
        }
        for (sum, more) in self.by_type.iter_mut().zip(&later.by_type) {
            add_each(&mut sum.counts, &more.counts);
            sum.sum_us += more.sum_us;
        }
        add_each(&mut self.stages_us, &later.stages_us);
        self.has_any = true;
        *later = RequestLatencies::default();
    }
}

impl Latencies {
    /// Takes over what an I/O thread has gathered.
    pub(crate) fn publish(&self, gathered: &mut RequestLatencies) {
        lock(&self.requests).append(gathered);
    }

    pub(crate) fn add_sync(&self, took: Duration) {
        lock(&self.syncs).add(took.as_micros() as i64, 1);
    }

    pub(crate) fn request_total(&self) -> Total {
        let [reads, writes] = lock(&self.requests).by_type.each_ref().map(Histogram::total);
        Total { count: reads.count + writes.count, sum_us: reads.sum_us + writes.sum_us }
    }

    pub(crate) fn sync_total(&self) -> Total {
        lock(&self.syncs).total()
    }

    /// The histograms as a part of the Prometheus page.
    pub(crate) fn page(&self) -> String {
        let mut out = String::new();
        let requests = lock(&self.requests).clone();
        put_heading(&mut out, "request_latency_seconds", "histogram");
        for (histogram, kind) in requests.by_type.iter().zip(["read", "write"]) {
            histogram.put(&mut out, "request_latency_seconds", &format!("type=\"{kind}\","));
        }
        put_heading(&mut out, "request_stage_seconds_total", "counter");
        for (stage, us) in Stages::NAMES.into_iter().zip(requests.stages_us) {
            let _ = writeln!(
                out,
                "request_stage_seconds_total{{stage=\"{stage}\",}} {:?}",
                seconds(us)
            );
        }
        put_heading(&mut out, "fsync_latency_seconds", "histogram");
        let syncs = lock(&self.syncs).clone();
        syncs.put(&mut out, "fsync_latency_seconds", "");
        out
    }
}

fn add_each<const N: usize>(sums: &mut [i64; N], more: &[i64; N]) {
    sums.iter_mut().zip(more).for_each(|(sum, more)| *sum += more);
}

fn seconds(us: i64) -> f64 {
    us as f64 / 1e6
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn buckets_are_cumulative_and_include_their_bound() {
        let latencies = Latencies::default();
        for us in [1000, 1001, 20_000_000] {
            latencies.add_sync(Duration::from_micros(us));
        }
        let page = latencies.page();
        for line in [
            r#"bucket{le="0.0005",} 0.0"#,
            r#"bucket{le="0.001",} 1.0"#,
            r#"bucket{le="10.0",} 2.0"#,
            r#"bucket{le="+Inf",} 3.0"#,
            "count 3.0",
            "sum 20.002001",
        ] {
            assert!(page.contains(&format!("\nfsync_latency_seconds_{line}\n")), "{line}: {page}");
        }
    }
}
