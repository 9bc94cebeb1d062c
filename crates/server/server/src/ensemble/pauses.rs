//! Measures the pauses of the whole process. The thread does nothing but sleep, so it wakes late only
//! if the process does not get to run, and not because the server is busy.

use std::io;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use peer::Input;
use zab::member;

use crate::pipeline::CoreHandle;
use crate::shared::Shared;

/// Half the period in which Linux enforces a CPU limit, so that its pauses are seen too.
const SLEEP_MS: i64 = 50;
/// A shorter delay is the normal inaccuracy of a timer.
const PAUSE_MIN_MS: i64 = 20;

/// Reports pauses to the core until the server stops.
pub(super) fn spawn_pause_monitor(shared: &Arc<Shared>, core: &CoreHandle) -> io::Result<()> {
    let (shared, core) = (shared.clone(), core.clone());
    let work = move || {
        let mut woke_ms = shared.clock.monotonic_ms();
        shared.status.repeat_until_stopped(Duration::from_millis(SLEEP_MS.unsigned_abs()), || {
            let now_ms = shared.clock.monotonic_ms();
            let paused_ms = now_ms - woke_ms - SLEEP_MS;
            woke_ms = now_ms;
            if paused_ms >= PAUSE_MIN_MS {
                core.post(Input::Member(member::Input::Paused { paused_ms }));
            }
        });
    };
    thread::Builder::new().name("pause monitor".to_owned()).spawn(work).map(drop)
}
