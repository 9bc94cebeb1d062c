//! The thread that samples the figures, and that notices pauses of the process.

use std::thread;
use std::time::Duration;

use super::counters::Counters;
use super::figures::{RESOLUTIONS, Sample};
use crate::control::ServerHandle;
use crate::observe::events::{EventType, Level};

/// A sleep that ends this much too late shows that the process did not run.
const PAUSE_MIN_MS: i64 = 1000;

/// Takes samples until the server stops.
pub(crate) fn sample_figures(server: &ServerHandle) {
    let clock = server.clock();
    let step_ms = RESOLUTIONS[0].step_ms;
    while !server.status().is_stopping() {
        let counters = Counters::read(server);
        let latencies = &server.metrics().latencies;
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
