//! Samples requests to find the busiest paths (`RequestPathMetricsCollector`).

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Mutex, MutexGuard, PoisonError};

use foldhash::fast::RandomState;
use hashbrown::HashMap;
use proto::jute::Reader;
use proto::{Access, OpCode};
use tracing::info;

use crate::clock::Clock;

/// Clients choose the paths, so each slot tracks at most this many.
const PATHS_MAX: usize = 10_000;

/// Counts requests by path over a sliding window.
pub(crate) struct PathStats {
    settings: config::PathStats,
    drawn: AtomicU64,
    slots: Mutex<VecDeque<Slot>>,
}

/// One interval of the window.
struct Slot {
    number: i64,
    reads: Counts,
    writes: Counts,
}

type Counts = HashMap<Box<str>, u64, RandomState>;

impl PathStats {
    pub(crate) fn new(settings: config::PathStats) -> Self {
        PathStats { settings, drawn: AtomicU64::new(0), slots: Mutex::default() }
    }

    /// Counts a request if it is sampled.
    pub(crate) fn asked(&self, op: OpCode, body: &[u8], now_us: i64) {
        let body = super::load::from_path(op, body);
        let Some(access) = op.path_access().filter(|_| self.is_sampled()) else { return };
        // A malformed path is reported when the request is processed.
        let Ok(Some(path)) = Reader::new(body).string() else { return };
        let path = cut(&path, self.settings.depth_max as usize);
        let mut slots = self.slots(now_us);
        let number = self.slot_at(now_us);
        if slots.back().is_none_or(|slot| slot.number < number) {
            slots.push_back(Slot { number, reads: Counts::default(), writes: Counts::default() });
        }
        let Some(counts) = slots.back_mut().map(|slot| slot.of(access)) else { return };
        if let Some(count) = counts.get_mut(path) {
            *count += 1;
        } else if counts.len() < PATHS_MAX {
            counts.insert(path.into(), 1);
        }
    }

    /// The paths that were counted most often.
    pub(crate) fn top(&self, access: Access, now_us: i64) -> Vec<(Box<str>, u64)> {
        let mut sums = Counts::default();
        for slot in self.slots(now_us).iter_mut() {
            for (path, count) in slot.of(access).iter() {
                *sums.entry(path.clone()).or_default() += count;
            }
        }
        let mut top: Vec<_> = sums.into_iter().collect();
        top.sort_unstable_by(|left, right| right.1.cmp(&left.1).then_with(|| left.0.cmp(&right.0)));
        top.truncate(self.settings.top_max as usize);
        top
    }

    /// Logs the most read and the most written paths.
    pub(crate) fn log(&self, clock: &Clock) {
        for (access, what) in [(Access::Read, "Read"), (Access::Write, "Write")] {
            info!("Here are the top {what} paths:");
            for (path, count) in self.top(access, clock.monotonic_us()) {
                info!("{path} : {count}");
            }
        }
    }

    /// Samples pseudo-randomly, because requests often follow a periodic pattern.
    fn is_sampled(&self) -> bool {
        let drawn = self.drawn.fetch_add(0x9e37_79b9_7f4a_7c15, Relaxed);
        let mixed = (drawn ^ (drawn >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let chance = (mixed >> 11) as f64 / (1_u64 << 53) as f64;
        chance < self.settings.sample_rate
    }

    fn slot_at(&self, now_us: i64) -> i64 {
        now_us / 1_000_000 / i64::from(self.settings.slot_s)
    }

    /// The slots that are still in the window.
    fn slots(&self, now_us: i64) -> MutexGuard<'_, VecDeque<Slot>> {
        let mut slots = self.slots.lock().unwrap_or_else(PoisonError::into_inner);
        let first = self.slot_at(now_us) - i64::from(self.settings.slots) + 1;
        while slots.pop_front_if(|slot| slot.number < first).is_some() {}
        slots
    }
}

impl Slot {
    fn of(&mut self, access: Access) -> &mut Counts {
        match access {
            Access::Read => &mut self.reads,
            Access::Write => &mut self.writes,
        }
    }
}

/// The first components of a path.
fn cut(path: &str, depth_max: usize) -> &str {
    match path.match_indices('/').nth(depth_max) {
        Some((end, _)) => &path[..end],
        None => path,
    }
}

#[cfg(test)]
mod tests {
    use proto::jute::Put;

    use super::*;

    const SECOND_US: i64 = 1_000_000;

    fn stats(sample_rate: f64) -> PathStats {
        PathStats::new(config::PathStats {
            slot_s: 10,
            slots: 3,
            depth_max: 2,
            sample_rate,
            first_report_min: 5,
            report_min: 5,
            top_max: 2,
        })
    }

    fn ask(stats: &PathStats, op: OpCode, path: &str, at_s: i64) {
        let mut body = Vec::new();
        body.put_string(Some(path));
        stats.asked(op, &body, at_s * SECOND_US);
    }

    fn top(stats: &PathStats, access: Access, at_s: i64) -> Vec<(String, u64)> {
        let top = stats.top(access, at_s * SECOND_US).into_iter();
        top.map(|(path, count)| (path.into(), count)).collect()
    }

    #[test]
    fn the_busiest_paths_come_first_and_old_requests_go() {
        let stats = stats(1.0);
        for (path, at_s) in [("/a/b/c", 0), ("/a/b", 9), ("/z", 9), ("/b", 15), ("/b", 16)] {
            ask(&stats, OpCode::GetData, path, at_s);
        }
        ask(&stats, OpCode::Delete, "/gone", 20);
        ask(&stats, OpCode::Ping, "/no/path", 20);
        let busy = |path: &str, count| (path.to_owned(), count);
        assert_eq!(top(&stats, Access::Read, 29), [busy("/a/b", 2), busy("/b", 2)]);
        assert_eq!(top(&stats, Access::Write, 29), [busy("/gone", 1)]);
        assert_eq!(top(&stats, Access::Read, 30), [busy("/b", 2)]);
        assert_eq!(top(&stats, Access::Read, 99), []);
    }

    #[test]
    fn a_share_of_the_requests_is_counted() {
        let stats = stats(0.1);
        (0..10_000).for_each(|_| ask(&stats, OpCode::GetData, "/", 0));
        let (_, count) = top(&stats, Access::Read, 0)[0];
        assert!((900..1100).contains(&count), "{count} of 10,000");
    }
}
