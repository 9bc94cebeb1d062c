//! Keeps the slowest recent requests, and logs them.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicI64, Ordering::Relaxed};
use std::sync::{Mutex, MutexGuard, PoisonError};

use admin_types::slow::{KEPT_MINUTES, SlowReport, SlowRequest, Stages};
use proto::OpCode;
use tracing::warn;

use super::load::ClientLabel;
use super::metrics::StageTimes;
use crate::clock::Clock;

/// The default thresholds for keeping and for logging a request. A configured one replaces both.
const KEPT_FROM_MS: i64 = 100;
const LOGGED_FROM_MS: i64 = 1000;
const KEPT_PER_MINUTE: usize = 50;
const MINUTE_US: i64 = 60_000_000;
/// The least time between two log lines; the requests in between are counted.
const LOG_INTERVAL_US: i64 = 1_000_000;

/// What it means if a stage is the longest.
const CAUSES: [&str; Stages::NAMES.len()] = [
    "It waited for its turn behind other requests; `oxkeeper top` shows who sends them",
    "A tenant's rate limit delayed it; see `oxkeeper limit list`",
    "It waited for the leader, which was paused, busy, unreachable or being elected; see `oxkeeper events`",
    "It waited for this server's disk; see fsynctime in mntr",
    "It waited for the leader to get a quorum; check the other servers with `oxkeeper events`",
    "It, or a request that was applied with it, is large",
    "The client reads slowly, or the reply waited for those of other clients",
];

/// A request that has ended.
#[derive(Debug)]
pub(crate) struct Ended {
    pub(crate) op: OpCode,
    /// The request's first path; empty if it names none.
    pub(crate) path: String,
    pub(crate) client: ClientLabel,
    pub(crate) times: StageTimes,
    pub(crate) is_answered: bool,
}

#[derive(Debug)]
pub(crate) struct SlowRequests {
    kept_from_ms: AtomicI64,
    logged_from_ms: AtomicI64,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// The slow requests by minute: the oldest minute first, and in each the slowest request first.
    minutes: VecDeque<(i64, Vec<Ended>)>,
    quiet_until_us: i64,
    unlogged: u64,
}

impl SlowRequests {
    pub(crate) fn new(threshold_ms: Option<i64>) -> Self {
        let requests = SlowRequests {
            kept_from_ms: AtomicI64::default(),
            logged_from_ms: AtomicI64::default(),
            state: Mutex::default(),
        };
        requests.configure(threshold_ms);
        requests
    }

    /// Takes `request.warningthresholdms`. With a negative threshold nothing is logged.
    pub(crate) fn configure(&self, threshold_ms: Option<i64>) {
        let (kept, logged) = match threshold_ms {
            None => (KEPT_FROM_MS, LOGGED_FROM_MS),
            Some(..0) => (KEPT_FROM_MS, i64::MAX),
            Some(threshold_ms) => (threshold_ms, threshold_ms),
        };
        self.kept_from_ms.store(kept, Relaxed);
        self.logged_from_ms.store(logged, Relaxed);
    }

    #[inline]
    pub(crate) fn is_slow(&self, took_us: i64) -> bool {
        took_us >= self.kept_from_ms.load(Relaxed).saturating_mul(1000)
    }

    /// Takes a request that [is slow](Self::is_slow). Under overload all are, so few are described.
    #[cold]
    pub(crate) fn add(&self, took_us: i64, now_us: i64, describe: impl Fn() -> Ended) {
        let mut state = self.lock();
        let kept = state.minute(now_us);
        let at = kept.partition_point(|request| request.times.total_us() >= took_us);
        if at < KEPT_PER_MINUTE {
            kept.truncate(KEPT_PER_MINUTE - 1);
            kept.insert(at, describe());
        }
        if took_us / 1000 < self.logged_from_ms.load(Relaxed) {
            return;
        }
        if now_us < state.quiet_until_us {
            state.unlogged += 1;
            return;
        }
        state.quiet_until_us = now_us + LOG_INTERVAL_US;
        let others = std::mem::take(&mut state.unlogged);
        drop(state);
        warn!("{}", describe().log_line(others));
    }

    pub(crate) fn report(&self, server: i64, rows: usize, clock: &Clock) -> SlowReport {
        let mut state = self.lock();
        let start_ms = clock.wall_start_ms();
        state.minute(clock.monotonic_us());
        let mut all = Vec::from_iter(state.minutes.iter().flat_map(|(_, kept)| kept));
        all.sort_by_key(|request| -request.times.total_us());
        let requests =
            all.iter().take(rows).map(|request| request.to_report(server, start_ms)).collect();
        let uptime_ms = clock.monotonic_ms();
        SlowReport {
            threshold_ms: self.kept_from_ms.load(Relaxed),
            started_ms_ago: (uptime_ms < KEPT_MINUTES * MINUTE_US / 1000).then_some(uptime_ms),
            requests,
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    /// The requests of the present minute. Drops those that are too old.
    fn minute(&mut self, now_us: i64) -> &mut Vec<Ended> {
        let now = now_us / MINUTE_US;
        if self.minutes.back().is_none_or(|(minute, _)| *minute < now) {
            self.minutes.retain(|(minute, _)| now - minute <= KEPT_MINUTES);
            self.minutes.push_back((now, Vec::new()));
        }
        &mut self.minutes.back_mut().expect("there is the present minute").1
    }
}

impl Ended {
    fn log_line(&self, others: u64) -> String {
        let Ended { op, path, client, times, is_answered } = self;
        let path = if path.is_empty() { String::new() } else { format!(" for {path:?}") };
        let stages = Stages::NAMES.into_iter().zip(times.stages_us()).filter(|(_, us)| *us >= 50);
        let stages = Vec::from_iter(stages.map(|(name, us)| format!("{name} {:.1}", ms(us))));
        let cause = CAUSES.into_iter().zip(times.stages_us()).max_by_key(|(_, us)| *us);
        format!(
            "Slow {op:?} request of session {} from {} took {} ms{path}{} ({}){}. {}",
            client.session,
            net::java_address(client.address),
            times.total_us() / 1000,
            if *is_answered { "" } else { " until the connection was closed" },
            stages.join(", "),
            if others == 0 {
                String::new()
            } else {
                format!(", and {others} more since the last such line")
            },
            cause.unwrap_or_default().0,
        )
    }

    fn to_report(&self, server: i64, start_ms: i64) -> SlowRequest {
        let mut kind = format!("{:?}", self.op);
        kind[..1].make_ascii_lowercase();
        SlowRequest {
            time: start_ms + self.times.arrived_us() / 1000,
            kind,
            path: Some(self.path.clone()).filter(|path| !path.is_empty()),
            client: self.client.to_report(server),
            answered: self.is_answered,
            total_ms: ms(self.times.total_us()),
            stages: Stages::new(self.times.stages_us().map(ms)),
        }
    }
}

fn ms(us: i64) -> f64 {
    us as f64 / 1000.0
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::observe::metrics::Stage;

    #[test]
    fn the_slowest_of_each_recent_minute_are_kept() {
        let slow = SlowRequests::new(Some(-1));
        for (minute, number) in
            (0..30).flat_map(|minute| (0..100).map(move |number| (minute, number * 37 % 100)))
        {
            let mut times = StageTimes::new(0);
            times.pass(Stage::Queue, ((30 - minute) * 1000 + number) * 1000);
            slow.add(times.total_us(), minute * MINUTE_US, || {
                let address = ([127, 0, 0, 1], 1).into();
                let client =
                    ClientLabel::new(Default::default(), address, &[], &Default::default());
                Ended { op: OpCode::GetData, path: String::new(), client, times, is_answered: true }
            });
        }
        let all = slow.report(1, usize::MAX, &Clock::start()).requests;
        assert_eq!(all.len(), 16 * KEPT_PER_MINUTE);
        assert_eq!([0, 49, 50].map(|at| all[at].total_ms), [16_099.0, 16_050.0, 15_099.0]);
    }
}
