//! Exponential backoff between attempts to follow the same leader, and between repairs.
//!
//! The other servers keep naming that leader, so the next attempt would follow at once. A wrong
//! password, a duplicate server id or a full disk would then keep both sides busy.

use proto::ServerId;

/// The first attempts have no backoff: the leader may have just started, or be about to stop.
pub(super) const IMMEDIATE_ATTEMPTS: u32 = 2;
const BACKOFF_MIN_MS: i64 = 50;
const BACKOFF_MAX_MS: i64 = 2000;

/// Counts consecutive attempts to follow one leader.
#[derive(Debug, Clone, Default)]
pub(super) struct Backoff {
    leader: Option<ServerId>,
    attempts: u32,
    /// When the last attempt connects, or did.
    connects_ms: Option<i64>,
}

impl Backoff {
    /// Counts an attempt and returns the delay before it. The time that the previous attempt has
    /// taken is deducted, so one that timed out is repeated at once.
    ///
    /// The delay is part of `init_limit_ms`, and leaves half of that to connect. A new leader may give
    /// up after `epoch_wait_ms` already.
    pub(super) fn next_ms(
        &mut self,
        now_ms: i64,
        leader: ServerId,
        init_limit_ms: i64,
        epoch_wait_ms: Option<i64>,
    ) -> i64 {
        if self.leader.replace(leader) != Some(leader) {
            self.attempts = 0;
        }
        let doublings = self.attempts.checked_sub(IMMEDIATE_ATTEMPTS);
        self.attempts = self.attempts.saturating_add(1);
        let epoch_wait_ms = epoch_wait_ms.unwrap_or(i64::MAX).max(2 * BACKOFF_MIN_MS);
        let max_ms = (init_limit_ms.min(epoch_wait_ms) / 2).clamp(0, BACKOFF_MAX_MS);
        let interval_ms =
            doublings.map_or(0, |doublings| max_ms.min(BACKOFF_MIN_MS << doublings.min(10)));
        let taken_ms = self.connects_ms.map_or(0, |at_ms| now_ms - at_ms);
        let delay_ms = interval_ms - taken_ms.clamp(0, interval_ms);
        self.connects_ms = Some(now_ms + delay_ms);
        delay_ms
    }

    /// Whether the delay before the present attempt still runs.
    pub(super) fn is_pausing(&self, now_ms: i64) -> bool {
        self.connects_ms.is_some_and(|at_ms| now_ms < at_ms)
    }
}

const REPAIR_BACKOFF_MIN_MS: i64 = 1000;
const REPAIR_BACKOFF_MAX_MS: i64 = 10 * 60_000;

/// Counts the repairs of a wrong tree since other servers last confirmed this server's.
#[derive(Debug, Clone, Default)]
pub(super) struct Repairs {
    count: u32,
    paused_until_ms: Option<i64>,
}

impl Repairs {
    pub(super) fn begin(&mut self, now_ms: i64) {
        if let Some(doublings) = self.count.checked_sub(1) {
            let pause_ms = REPAIR_BACKOFF_MAX_MS.min(REPAIR_BACKOFF_MIN_MS << doublings.min(10));
            self.paused_until_ms = Some(now_ms + pause_ms);
        }
        self.count = self.count.saturating_add(1);
    }

    pub(super) fn confirmed(&mut self) {
        *self = Repairs::default();
    }

    pub(super) fn is_unconfirmed(&self) -> bool {
        self.count > 0
    }

    pub(super) fn is_repeated(&self) -> bool {
        self.count > 1
    }

    pub(super) fn is_paused(&self, now_ms: i64) -> bool {
        self.paused_until_ms.is_some_and(|until_ms| now_ms < until_ms)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repairs_that_do_not_help_become_rare() {
        let (mut repairs, mut begun_s) = (Repairs::default(), Vec::new());
        for second in 0..40 {
            if !repairs.is_paused(second * 1000) {
                repairs.begin(second * 1000);
                begun_s.push(second);
            }
        }
        assert_eq!(begun_s, [0, 1, 2, 4, 8, 16, 32]);
    }

    #[test]
    fn the_delay_doubles_for_each_leader_separately() {
        let mut backoff = Backoff::default();
        for leader in [1, 2] {
            let delays = [(); 10].map(|()| backoff.next_ms(0, ServerId(leader), 20_000, None));
            assert_eq!(delays, [0, 0, 50, 100, 200, 400, 800, 1600, 2000, 2000]);
        }
    }

    #[test]
    fn the_time_of_the_last_attempt_is_deducted() {
        let (mut backoff, mut now_ms) = (Backoff::default(), 0);
        let delays = [0, 0, 0, 30, 5000, 0].map(|attempt_ms| {
            now_ms += attempt_ms;
            let delay_ms = backoff.next_ms(now_ms, ServerId(1), 20_000, None);
            assert_eq!(backoff.is_pausing(now_ms), delay_ms > 0);
            now_ms += delay_ms;
            delay_ms
        });
        assert_eq!(delays, [0, 0, 50, 70, 0, 400]);
    }

    #[test]
    fn the_delay_leaves_time_to_connect() {
        let mut backoff = Backoff::default();
        assert_eq!((0..20).map(|_| backoff.next_ms(0, ServerId(1), 1000, None)).max(), Some(500));
    }

    #[test]
    fn the_delay_ends_before_a_new_leader_gives_up() {
        let mut backoff = Backoff::default();
        let longest =
            |wait_ms| (0..20).map(|_| backoff.next_ms(0, ServerId(1), 20_000, Some(wait_ms))).max();
        assert_eq!([600, 0].map(longest), [Some(300), Some(BACKOFF_MIN_MS)]);
    }
}
