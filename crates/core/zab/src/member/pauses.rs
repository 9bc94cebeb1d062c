//! Whether this server's process is starved: stopped again and again, as by a CPU limit or swapping.

use std::collections::VecDeque;

/// The pauses of this many heartbeat timeouts count.
const WINDOW_TIMEOUTS: i64 = 3;
/// A pause counts for at most the timeout divided by this, so that starvation takes three pauses.
const PAUSE_DIVISOR: i64 = 2;
/// Pauses that add up to less than the timeout divided by this are normal.
const NORMAL_DIVISOR: i64 = 4;

/// The recent pauses of the process.
#[derive(Debug, Clone)]
pub(super) struct Pauses {
    timeout_ms: i64,
    recent: VecDeque<Pause>,
    is_starved: bool,
}

#[derive(Debug, Clone, Copy)]
struct Pause {
    ended_ms: i64,
    counted_ms: i64,
}

impl Pauses {
    pub(super) fn new(heartbeat_timeout_ms: i64) -> Self {
        Pauses { timeout_ms: heartbeat_timeout_ms, recent: VecDeque::new(), is_starved: false }
    }

    pub(super) fn record(&mut self, now_ms: i64, paused_ms: i64) {
        let counted_ms = paused_ms.min(self.timeout_ms / PAUSE_DIVISOR);
        self.recent.push_back(Pause { ended_ms: now_ms, counted_ms });
        self.expire(now_ms);
        self.is_starved |= self.sum_ms() > self.timeout_ms;
    }

    pub(super) fn expire(&mut self, now_ms: i64) {
        let since_ms = now_ms.saturating_sub(self.timeout_ms.saturating_mul(WINDOW_TIMEOUTS));
        while self.recent.pop_front_if(|pause| pause.ended_ms < since_ms).is_some() {}
        self.is_starved &= self.are_noticeable();
    }

    /// Whether the process has stood still for a third of the time, and is not yet back to normal.
    pub(super) fn is_starved(&self) -> bool {
        self.is_starved
    }

    pub(super) fn are_noticeable(&self) -> bool {
        self.sum_ms() > self.timeout_ms / NORMAL_DIVISOR
    }

    fn sum_ms(&self) -> i64 {
        self.recent.iter().map(|pause| pause.counted_ms).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// When a process with these pauses is first starved, ms.
    fn starved_after(paused_ms: i64, period_ms: i64) -> Option<i64> {
        let mut pauses = Pauses::new(1400);
        (1..100).map(|count| count * period_ms).find(|now_ms| {
            pauses.record(*now_ms, paused_ms);
            pauses.is_starved()
        })
    }

    #[test]
    fn only_frequent_pauses_starve() {
        assert_eq!(starved_after(900, 1000), Some(3000));
        assert_eq!(starved_after(50, 100), Some(2900));
        assert_eq!(starved_after(200, 1000), None);
        assert_eq!(starved_after(4000, 5000), None);
    }

    #[test]
    fn starving_ends_when_the_pauses_are_normal_again() {
        let mut pauses = Pauses::new(1400);
        [1000, 2000, 3000].into_iter().for_each(|now_ms| pauses.record(now_ms, 900));
        pauses.expire(7000);
        assert!(pauses.is_starved());
        pauses.expire(7300);
        assert!(!pauses.is_starved());
    }
}
