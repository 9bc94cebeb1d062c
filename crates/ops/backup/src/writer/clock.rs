//! The time that a backup has lived through. Retention goes by it, and not by a wall clock.
//!
//! Invariant: it never runs backwards, and a step of one wall clock does not advance it.

use std::time::{Duration, Instant};

use crate::admin::ServerClock;
use crate::manifest::{Elapsed, Manifest};

/// The most that counts between two snapshots of a backup that has only wall clock times.
const UNRECORDED_STEP_MAX_MS: i64 = 24 * 3_600_000;

pub(super) struct Clock {
    started: (Instant, i64),
    /// The last reading of a server's clocks, and when it was made.
    server: Option<(Instant, ServerClock)>,
}

impl Clock {
    /// Continues the clock of a backup. Of the time since its last write, no more than
    /// `unproven_max` counts unless the same server process has measured it.
    pub fn resume(
        manifest: &Manifest,
        server: Option<&ServerClock>,
        host_ms: i64,
        unproven_max: Duration,
    ) -> Self {
        let stored = manifest.elapsed.clone().unwrap_or_default();
        let same =
            server.filter(|server| server.process.is_some() && server.process == stored.process);
        let pause_ms = match (same, manifest.ranges.last()) {
            (Some(server), _) => server.uptime_ms.saturating_sub(stored.uptime_ms),
            (None, None) => 0,
            (None, Some(range)) => {
                let by_host = host_ms.saturating_sub(stored.host_ms);
                let by_server = server.map_or(i64::MAX, |server| {
                    server.time_ms.saturating_sub(range.until_ms).min(server.uptime_ms)
                });
                by_host.min(by_server).min(unproven_max.as_millis() as i64)
            }
        };
        Clock { started: (Instant::now(), stored.ms.saturating_add(pause_ms.max(0))), server: None }
    }

    pub fn observe(&mut self, server: Option<&ServerClock>) {
        self.server = server.map(|server| (Instant::now(), server.clone()));
    }

    pub fn now_ms(&self) -> i64 {
        self.started.1.saturating_add(self.started.0.elapsed().as_millis() as i64)
    }

    /// What the next run continues from.
    pub fn reading(&self) -> Elapsed {
        let uptime = |(at, server): &(Instant, ServerClock)| {
            server.uptime_ms.saturating_add(at.elapsed().as_millis() as i64)
        };
        Elapsed {
            ms: self.now_ms(),
            host_ms: host_ms(),
            process: self.server.as_ref().and_then(|(_, server)| server.process.clone()),
            uptime_ms: self.server.as_ref().map_or(0, uptime),
        }
    }
}

pub(super) fn host_ms() -> i64 {
    jiff::Timestamp::now().as_millisecond()
}

/// Gives a backup of an earlier release its clock, from its times up to the present.
pub(super) fn reconstruct(manifest: &mut Manifest, now_ms: i64) {
    let mut elapsed_ms = 0;
    let mut latest_ms = None;
    let mut advance = |time_ms: i64| {
        let time_ms = time_ms.min(now_ms).max(latest_ms.unwrap_or(i64::MIN));
        let step_ms = time_ms.saturating_sub(latest_ms.replace(time_ms).unwrap_or(time_ms));
        elapsed_ms += step_ms.min(UNRECORDED_STEP_MAX_MS);
        elapsed_ms
    };
    for snapshot in manifest.ranges.iter_mut().flat_map(|range| &mut range.snapshots) {
        snapshot.elapsed_ms = advance(snapshot.taken_ms);
    }
    let until_ms = manifest.ranges.last().map_or(now_ms, |range| range.until_ms);
    manifest.elapsed =
        Some(Elapsed { ms: advance(until_ms), host_ms: until_ms, ..Elapsed::default() });
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::manifest::tests::range;

    const MONTH_MS: i64 = 30 * 24 * 3_600_000;

    #[test]
    fn a_pause_counts_only_as_far_as_every_clock_agrees() {
        let stored = Elapsed { ms: 500, host_ms: 30, process: Some("a".into()), uptime_ms: 70 };
        let manifest = Manifest {
            elapsed: Some(stored),
            ranges: vec![range(&[0], 30)],
            ..Manifest::default()
        };
        for (process, uptime_ms, server_step, host_step, pause_ms) in [
            ("a", 170, MONTH_MS, MONTH_MS, 100),
            ("a", 170, -MONTH_MS, -MONTH_MS, 100),
            ("a", 70 + MONTH_MS, 0, 0, MONTH_MS),
            ("b", MONTH_MS, 0, 0, 100),
            ("b", MONTH_MS, MONTH_MS, 0, 100),
            ("b", MONTH_MS, 0, MONTH_MS, 100),
            ("b", MONTH_MS, -MONTH_MS, 0, 0),
            ("b", MONTH_MS, 0, -MONTH_MS, 0),
            ("b", 40, MONTH_MS, MONTH_MS, 40),
            ("b", MONTH_MS, MONTH_MS, MONTH_MS, 1000),
        ] {
            let (process, time_ms) = (Some(process.to_owned()), 130 + server_step);
            let server = ServerClock { time_ms, process, uptime_ms };
            let clock =
                Clock::resume(&manifest, Some(&server), 130 + host_step, Duration::from_secs(1));
            assert_eq!(clock.started.1, 500 + pause_ms, "{server:?} {host_step}");
        }
    }

    #[test]
    fn times_of_an_earlier_release_count_up_to_the_present() {
        let mut range = range(&[100, 110, 120, 130], 130);
        range.snapshots[2].taken_ms = -MONTH_MS;
        range.until_ms = MONTH_MS;
        let mut manifest = Manifest { ranges: vec![range], ..Manifest::default() };
        reconstruct(&mut manifest, 150);
        let found = manifest.ranges[0].snapshots.iter().map(|snapshot| snapshot.elapsed_ms);
        assert_eq!(Vec::from_iter(found), [0, 10, 10, 30]);
        assert_eq!(manifest.elapsed.unwrap().ms, 50);
    }
}
