//! A day of the server's main figures, for the console's charts.
//!
//! Other members ask for them as for the [counters](super::members::counters), with an argument
//! behind `srvr`, which works without a quorum.

mod outage;
mod record;
pub(super) mod route;

use std::thread;
use std::time::Duration;

pub(super) use self::record::Figures;
use self::record::{RESOLUTIONS, Sample};
use super::handle::ServerHandle;
use super::members::counters::Counters;
use crate::observe::events::{EventType, Level};

/// A sleep that ends this much too late shows that the process did not run.
const PAUSE_MIN_MS: i64 = 1000;

/// Takes samples until the server stops.
pub(crate) fn sample_figures(server: &ServerHandle) {
    let (clock, step_ms) = (server.clock(), RESOLUTIONS[0].step_ms);
    let mut outage = outage::Outage::default();
    while !server.status().is_stopping() {
        outage.check(server);
        let (counters, latencies) = (Counters::read(server), &server.metrics().latencies);
        let now_ms = clock.monotonic_ms();
        server.figures().add(&Sample {
            at_ms: now_ms,
            counters,
            requests: latencies.request_total(),
            syncs: latencies.sync_total(),
        });
        let sleep_ms = step_ms - now_ms % step_ms;
        thread::sleep(Duration::from_millis(sleep_ms.unsigned_abs()));
        let late_ms = clock.monotonic_ms() - now_ms - sleep_ms;
        if late_ms >= PAUSE_MIN_MS {
            let message = format_args!(
                "The process did not run for at least {late_ms} ms: it was stopped, swapped out or short of CPU"
            );
            server.events().record(EventType::Pause, Level::Warning, message);
        }
    }
}
