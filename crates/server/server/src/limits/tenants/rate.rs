//! Decides when a request may start under a limit of requests or bytes per second.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering::Relaxed};

/// An idle tenant saves up this much of its rate.
const BURST_NS: i64 = 100_000_000;
/// No single request costs more than a day, which keeps sums far from overflowing.
const COST_MAX_NS: u128 = 86_400_000_000_000;

/// A rate limit by virtual scheduling (GCRA), shared by all I/O threads.
///
/// A request may start when those before it are paid for, and is itself paid for afterwards. So a
/// request of any size passes, and connections, which reserve one request at a time, take turns.
#[derive(Debug)]
pub(super) struct Rate {
    per_second: u64,
    /// When all reservations so far are paid for.
    paid_ns: AtomicI64,
}

/// A place in the order of a [`Rate`]. It is refunded unless it is used.
#[derive(Debug)]
pub(super) struct Reservation {
    pub(super) rate: Arc<Rate>,
    refund_ns: i64,
    pub(super) start_us: i64,
}

impl Rate {
    pub(super) fn new(per_second: u64) -> Self {
        Rate { per_second: per_second.max(1), paid_ns: AtomicI64::new(-BURST_NS) }
    }

    pub(super) fn reserve(self: &Arc<Self>, amount: u64, now_us: i64) -> Reservation {
        let start_us = self.charge(amount, now_us);
        Reservation { rate: self.clone(), refund_ns: self.cost_ns(amount), start_us }
    }

    /// Returns when `amount` would have been allowed to start.
    pub(super) fn charge(&self, amount: u64, now_us: i64) -> i64 {
        let earliest_ns = now_us * 1000 - BURST_NS;
        let cost_ns = self.cost_ns(amount);
        let pay = |paid_ns: i64| Some(paid_ns.max(earliest_ns).saturating_add(cost_ns));
        let (Ok(paid_ns) | Err(paid_ns)) = self.paid_ns.fetch_update(Relaxed, Relaxed, pay);
        paid_ns.max(earliest_ns) / 1000
    }

    fn cost_ns(&self, amount: u64) -> i64 {
        (u128::from(amount) * 1_000_000_000 / u128::from(self.per_second)).min(COST_MAX_NS) as i64
    }
}

impl Reservation {
    pub(super) fn consume(mut self) {
        self.refund_ns = 0;
    }
}

/// Refunds an unused reservation. Otherwise a client that gives up and reconnects would push its
/// tenant's turn ever further away.
impl Drop for Reservation {
    fn drop(&mut self) {
        if self.refund_ns > 0 {
            self.rate.paid_ns.fetch_sub(self.refund_ns, Relaxed);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND_US: i64 = 1_000_000;

    #[test]
    fn greedy_connections_share_the_rate_equally() {
        let rate = Arc::new(Rate::new(200));
        let mut next_us = [0; 3];
        let mut served = [0; 3];
        for now_us in (0..10 * SECOND_US).step_by(1000) {
            for (next_us, served) in next_us.iter_mut().zip(&mut served) {
                if *next_us <= now_us {
                    *served += 1;
                    *next_us = rate.charge(1, now_us);
                }
            }
        }
        assert!(served.iter().all(|served| (670..=678).contains(served)), "{served:?}");
    }

    #[test]
    fn a_request_above_a_seconds_worth_passes_and_delays_the_next() {
        let rate = Arc::new(Rate::new(1000));
        assert!(rate.charge(5000, SECOND_US) <= SECOND_US);
        assert_eq!(rate.charge(1, SECOND_US), 6 * SECOND_US - BURST_NS / 1000);
    }

    #[test]
    fn an_abandoned_reservation_costs_nothing() {
        let rate = Arc::new(Rate::new(1));
        rate.reserve(1, 0).consume();
        let starts: Vec<_> = (0..3).map(|_| rate.reserve(1, 0).start_us).collect();
        assert_eq!(starts, [SECOND_US - BURST_NS / 1000; 3]);
    }
}
