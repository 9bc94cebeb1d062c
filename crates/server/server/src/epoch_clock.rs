//! The clock as a floor for the epoch. Nothing else orders two recoveries, or two restores, from
//! the same old files.

use std::thread;
use std::time::{Duration, SystemTime};

use zab::Epoch;

/// Epochs count the seconds since the start of 2026.
const START_UNIX_SECS: u64 = 1_767_225_600;
/// A clock beyond 2089 is ignored, so that a wrong one cannot use up the epochs.
const MAX_SECS: u64 = 2_000_000_000;

/// A backup of restored data restores to an epoch that can be this far ahead of the clock.
const AHEAD_MAX_SECS: u32 = 1 << 18;

fn seconds(time: SystemTime) -> Option<u64> {
    let unix_secs = time.duration_since(SystemTime::UNIX_EPOCH).ok()?.as_secs();
    unix_secs.checked_sub(START_UNIX_SECS).filter(|secs| *secs < MAX_SECS)
}

/// The next second that belongs to the server at `index` of `count`. So servers that are recovered
/// at the same time get different epochs, and thereby different ensemble ids.
pub(crate) fn next_epoch(now: SystemTime, index: usize, count: usize) -> Epoch {
    let is_own = |second: &u64| second % count as u64 == index as u64;
    let next = seconds(now).and_then(|now| (now + 1..=now + count as u64).find(is_own));
    next.map_or(Epoch::ZERO, |second| Epoch(second as u32))
}

/// Waits for an epoch from [`next_epoch`], so that any later recovery gets a higher one.
pub(crate) fn wait_for(epoch: Epoch, count: usize) {
    let ahead = seconds(SystemTime::now()).and_then(|now| u64::from(epoch.0).checked_sub(now));
    if let Some(secs) = ahead.filter(|secs| *secs <= count as u64) {
        thread::sleep(Duration::from_secs(secs));
    }
}

/// An epoch above `restored` that no earlier start from the same backup has got. It waits for up to a
/// second.
pub(crate) fn fresh_epoch(restored: Epoch) -> Epoch {
    let now = next_epoch(SystemTime::now(), 0, 1);
    wait_for(now, 1);
    above(restored, now)
}

fn above(restored: Epoch, now: Epoch) -> Epoch {
    if now > restored {
        return now;
    }
    Epoch(restored.0 + 1 + now.0 % AHEAD_MAX_SECS).min(Epoch(Epoch::MAX.0 - 1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_later_start_gets_a_later_epoch_also_ahead_of_the_clock() {
        for restored in [Epoch(140_000), Epoch(40_000_000)] {
            let [first, second] = [32_000_000, 32_000_001].map(|now| above(restored, Epoch(now)));
            assert!(restored < first && first < second);
        }
    }
}
