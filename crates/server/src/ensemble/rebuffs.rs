use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use proto::ServerId;

/// So often a leader is asked without a rest: it may only have begun to lead, or be about to stop.
const FREE: u32 = 2;
const REST_MIN: Duration = Duration::from_millis(50);
const REST_MAX: Duration = Duration::from_secs(2);

/// How often in a row this server has failed to follow the same leader.
///
/// The others go on naming it, so that without a rest the next attempt follows at once, thousands
/// of times a second: a wrong password, a number that another server has too, or a disk without
/// room for the snapshot would keep both busy.
#[derive(Debug)]
pub(super) struct Rebuffs {
    leader: Mutex<Option<ServerId>>,
    attempts: AtomicU32,
    rest_max: Duration,
}

impl Rebuffs {
    /// An attempt is given up after `init_limit`, its rest included.
    pub(super) fn new(init_limit: Duration) -> Self {
        let rest_max = REST_MAX.min(init_limit / 2);
        Rebuffs { leader: Mutex::new(None), attempts: AtomicU32::new(0), rest_max }
    }

    /// Counts an attempt, and gives how long to rest before it.
    pub(super) fn rest_before(&self, leader: ServerId) -> Duration {
        let mut last = self.leader.lock().unwrap_or_else(PoisonError::into_inner);
        if last.replace(leader) != Some(leader) {
            self.end();
        }
        let earlier = self.attempts.fetch_add(1, Ordering::Relaxed);
        match earlier.checked_sub(FREE) {
            Some(doublings) => self.rest_max.min(REST_MIN * 2_u32.pow(doublings.min(10))),
            None => Duration::ZERO,
        }
    }

    /// This server is up to date.
    pub(super) fn end(&self) {
        self.attempts.store(0, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_is_turned_away_again_and_again_takes_its_time() {
        let rebuffs = Rebuffs::new(Duration::from_secs(20));
        let rests = |leader| [(); 10].map(|()| rebuffs.rest_before(ServerId(leader)).as_millis());
        let growing = [0, 0, 50, 100, 200, 400, 800, 1600, 2000, 2000];
        assert_eq!(rests(1), growing);
        assert_eq!(rests(2), growing, "another leader is another matter");
        rebuffs.end();
        assert_eq!(rests(2), growing);
    }

    #[test]
    fn a_rest_leaves_time_to_connect() {
        let rebuffs = Rebuffs::new(Duration::from_secs(1));
        let longest = (0..20).map(|_| rebuffs.rest_before(ServerId(1))).max();
        assert_eq!(longest, Some(Duration::from_millis(500)));
    }
}
