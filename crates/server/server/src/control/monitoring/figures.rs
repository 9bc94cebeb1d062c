//! A day of the server's main figures at three resolutions, for the console's charts. Other members
//! ask for them with an argument behind `srvr`, which works without a quorum.

use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::control::monitoring::counters::Counters;
use crate::control::{MemberPort, ServerHandle};
use crate::observe::metrics::Total;

const ASK_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Debug, Clone, Copy)]
pub struct Resolution {
    pub window_s: i64,
    pub step_ms: i64,
    /// What another member sends behind `srvr`.
    argument: &'static [u8; 8],
}

pub const RESOLUTIONS: [Resolution; 3] = [
    Resolution { window_s: 300, step_ms: 2000, argument: b"figures0" },
    Resolution { window_s: 3600, step_ms: 10_000, argument: b"figures1" },
    Resolution { window_s: 86_400, step_ms: 60_000, argument: b"figures2" },
];

/// The names of [`Point::values`]. The first three are averages over the step.
pub const FIGURE_NAMES: [&str; 8] = [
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
    /// When the sample was taken, on the monotonic clock.
    pub(super) at_ms: i64,
    pub(super) counters: Counters,
    pub(super) requests: Total,
    pub(super) syncs: Total,
}

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub struct Point {
    /// The steps since the server's start.
    pub step: u32,
    pub values: [Option<f64>; FIGURE_NAMES.len()],
}

/// The points of one resolution. They need no wall clock, so that of the receiver dates them.
#[derive(Debug, Serialize, Deserialize)]
pub struct Series {
    pub uptime_ms: i64,
    pub points: Vec<Point>,
}

#[derive(Debug, Default)]
pub(crate) struct Figures(Mutex<[Points; RESOLUTIONS.len()]>);

#[derive(Debug, Default)]
struct Points {
    /// The sample of the last point.
    last: Sample,
    all: VecDeque<Point>,
}

/// Why another member's figures are missing.
#[derive(Debug, Error)]
pub enum FiguresError {
    #[error("its client port is not in the server list")]
    NoPort,
    #[error("no answer: {}", .0.cause())]
    NoAnswer(net::WordError),
    #[error("it keeps no figures: Apache ZooKeeper")]
    NotKept,
}

impl ServerHandle {
    /// The figures of this server or of another one. `resolution` is an index of [`RESOLUTIONS`].
    pub fn figures_of(
        &self,
        member: &MemberPort,
        resolution: usize,
    ) -> Result<Series, FiguresError> {
        if member.is_own {
            Ok(self.figures().series(resolution, self.uptime_ms()))
        } else {
            ask(member, RESOLUTIONS[resolution])
        }
    }
}

impl Figures {
    pub(super) fn add(&self, sample: &Sample) {
        for (points, Resolution { window_s, step_ms, .. }) in
            self.lock().iter_mut().zip(RESOLUTIONS)
        {
            let step = sample.at_ms / step_ms;
            if points.all.back().is_none_or(|last| i64::from(last.step) < step) {
                let is_old =
                    |point: &mut Point| (step - i64::from(point.step)) * step_ms > window_s * 1000;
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
    pub(crate) fn answer(&self, argument: i64, uptime_ms: i64) -> Option<String> {
        let resolution = RESOLUTIONS
            .iter()
            .position(|resolution| *resolution.argument == argument.to_be_bytes())?;
        serde_json::to_string(&self.series(resolution, uptime_ms)).ok()
    }

    fn lock(&self) -> MutexGuard<'_, [Points; RESOLUTIONS.len()]> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn values(before: &Sample, now: &Sample) -> [Option<f64>; FIGURE_NAMES.len()] {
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

fn ask(member: &MemberPort, resolution: Resolution) -> Result<Series, FiguresError> {
    let port = member.port.ok_or(FiguresError::NoPort)?;
    let word = format!("srvr{}", resolution.argument.escape_ascii());
    match net::ask_word_with(&member.host, port, &word, ASK_TIMEOUT, member.tls.clone()) {
        Err(error) if error.is_unreachable() => Err(FiguresError::NoAnswer(error)),
        // Java may reset a connection that has unread bytes.
        answer => {
            serde_json::from_str(&answer.unwrap_or_default()).map_err(|_| FiguresError::NotKept)
        }
    }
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
            assert!(points.iter().all(|point| point.values[..3] == [Some(7.0), Some(0.5), None]));
        }
    }
}
