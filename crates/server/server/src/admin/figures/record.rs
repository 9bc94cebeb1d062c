//! The samples of one server, at three resolutions.

use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard, PoisonError};

use serde::{Deserialize, Serialize};

use crate::admin::members::counters::Counters;
use crate::observe::metrics::Total;

#[derive(Debug, Clone, Copy)]
pub(super) struct Resolution {
    pub(super) window_s: i64,
    pub(super) step_ms: i64,
    /// What another member sends behind `srvr`.
    pub(super) argument: &'static [u8; 8],
}

pub(super) const RESOLUTIONS: [Resolution; 3] = [
    Resolution { window_s: 300, step_ms: 2000, argument: b"figures0" },
    Resolution { window_s: 3600, step_ms: 10_000, argument: b"figures1" },
    Resolution { window_s: 86_400, step_ms: 60_000, argument: b"figures2" },
];

/// The names of [`Point::values`]. The first three are averages over the step.
pub(super) const NAMES: [&str; 8] = [
    "requests",
    "latency_ms",
    "sync_ms",
    "connections",
    "outstanding",
    "nodes",
    "watches",
    "memory_bytes",
];

#[derive(Debug, Clone, Default)]
pub(super) struct Sample {
    /// On the monotonic clock.
    pub(super) at_ms: i64,
    pub(super) counters: Counters,
    pub(super) requests: Total,
    pub(super) syncs: Total,
}

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub(super) struct Point {
    /// The steps since the server's start.
    pub(super) step: u32,
    pub(super) values: [Option<f64>; NAMES.len()],
}

/// The points of one resolution. They need no wall clock, so that of the receiver dates them.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Series {
    pub(super) uptime_ms: i64,
    pub(super) points: Vec<Point>,
}

#[derive(Debug, Default)]
pub(in crate::admin) struct Figures(Mutex<[Points; RESOLUTIONS.len()]>);

#[derive(Debug, Default)]
struct Points {
    /// The sample of the last point.
    last: Sample,
    all: VecDeque<Point>,
}

impl Figures {
    pub(super) fn add(&self, sample: &Sample) {
        for (points, Resolution { window_s, step_ms, .. }) in
            self.lock().iter_mut().zip(RESOLUTIONS)
        {
            let step = sample.at_ms / step_ms;
            if points.all.back().is_none_or(|last| i64::from(last.step) < step) {
                let is_old =
                    |it: &mut Point| (step - i64::from(it.step)) * step_ms > window_s * 1000;
                while points.all.pop_front_if(is_old).is_some() {}
                points
                    .all
                    .push_back(Point { step: step as u32, values: values(&points.last, sample) });
                points.last = sample.clone();
            }
        }
    }

    /// `resolution` is an index of [`RESOLUTIONS`].
    pub(super) fn series(&self, resolution: usize, uptime_ms: i64) -> Series {
        Series { uptime_ms, points: self.lock()[resolution].all.iter().copied().collect() }
    }

    /// The answer to `srvr`, if its argument asks for figures.
    pub(in crate::admin) fn answer(&self, argument: i64, uptime_ms: i64) -> Option<String> {
        let resolution =
            RESOLUTIONS.iter().position(|it| *it.argument == argument.to_be_bytes())?;
        serde_json::to_string(&self.series(resolution, uptime_ms)).ok()
    }

    fn lock(&self) -> MutexGuard<'_, [Points; RESOLUTIONS.len()]> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn values(before: &Sample, now: &Sample) -> [Option<f64>; NAMES.len()] {
    let average_ms = |before: Total, now: Total| {
        (now.sum_us - before.sum_us)
            .checked_div(now.count - before.count)
            .map(|us| us as f64 / 1000.0)
    };
    let Counters { requests, connections, outstanding, nodes, watches, memory_bytes, .. } =
        now.counters;
    // `srst` resets this counter.
    let requests =
        requests.map(|all| all.checked_sub(before.counters.requests.unwrap_or(0)).unwrap_or(all));
    [
        requests.map(|count| {
            (count as f64 * 1e4 / (now.at_ms - before.at_ms).max(1) as f64).round() / 10.0
        }),
        average_ms(before.requests, now.requests),
        average_ms(before.syncs, now.syncs),
        connections.map(f64::from),
        outstanding.map(|count| count as f64),
        nodes.map(|count| count as f64),
        watches.map(|count| count as f64),
        memory_bytes.map(|bytes| bytes as f64),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_resolution_keeps_its_window_of_averages() {
        let figures = Figures::default();
        for second in (0..=100_000).step_by(2) {
            let mut sample = Sample { at_ms: second * 1000 + 3, ..Sample::default() };
            sample.counters.requests = Some(second.unsigned_abs() * 7);
            sample.requests = Total { count: second * 7, sum_us: second * 3500 };
            figures.add(&sample);
        }
        for (resolution, count) in [151, 361, 1441].into_iter().enumerate() {
            let points = figures.series(resolution, 0).points;
            assert_eq!(points.len(), count);
            assert!(points.iter().all(|it| it.values[..3] == [Some(7.0), Some(0.5), None]));
        }
    }
}
