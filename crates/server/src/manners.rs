//! A busy thread that is woken lets the running one finish.
//!
//! Linux lets a thread that wakes up push another one off its processor. That keeps a single request
//! short. Under load it cuts batches into pieces: the thread finds a part of what is being sent to it,
//! pays a whole round or a whole sync for that part, and the other finds its cache cold. So a thread
//! whose rounds are batches anyway asks to wait for its turn (`SCHED_BATCH`). Its share of the
//! processors stays the same, and with a processor free nothing changes at all.

use crate::system::Scheduling;

/// How long a thread is watched before its manners change.
const WINDOW_US: i64 = 10_000;
/// So many requests or transactions in that time are load: 5,000 a second.
const BUSY_ITEMS: usize = 50;
/// Fewer in a round, on average, are clients that wait for each answer.
const BATCH_ITEMS: usize = 2;

/// The manners of the thread that has made this.
#[derive(Debug)]
pub(crate) struct Manners {
    /// `None` where the system has no such thing, or the operator has chosen for us.
    scheduling: Option<Scheduling>,
    load: Load,
    is_patient: bool,
}

/// What a thread has done lately.
#[derive(Debug, Default)]
struct Load {
    since_us: i64,
    rounds: usize,
    items: usize,
}

impl Manners {
    pub(crate) fn of_this_thread() -> Self {
        let scheduling = Scheduling::of_this_thread();
        Manners { scheduling, load: Load::default(), is_patient: false }
    }

    /// A round has dealt with so many requests or transactions.
    pub(crate) fn worked(&mut self, items: usize, now_us: i64) {
        let Some(is_busy) = self.load.judge(items, now_us) else { return };
        if std::mem::replace(&mut self.is_patient, is_busy) != is_busy {
            // A system that refuses once is not asked again.
            self.scheduling.take_if(|scheduling| !scheduling.set_patient(is_busy));
        }
    }
}

impl Load {
    /// Counts a round; at the end of a window it gives whether that was a busy one.
    fn judge(&mut self, items: usize, now_us: i64) -> Option<bool> {
        self.rounds += usize::from(items > 0);
        self.items += items;
        let took_us = now_us - self.since_us;
        if took_us < WINDOW_US {
            return None;
        }
        let Load { rounds, items, .. } =
            std::mem::replace(self, Load { since_us: now_us, ..Load::default() });
        let windows = (took_us / WINDOW_US) as usize;
        Some(items / windows >= BUSY_ITEMS && items >= BATCH_ITEMS * rounds)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The verdict on a window in which rounds of so many items are `pause_us` apart.
    fn is_busy(items: usize, pause_us: i64) -> bool {
        let mut load = Load::default();
        (1..).find_map(|round| load.judge(items, round * pause_us)).unwrap()
    }

    /// Nice value and policy, as the kernel tells them.
    #[cfg(target_os = "linux")]
    fn as_scheduled() -> (i32, i32) {
        let stat = std::fs::read_to_string("/proc/thread-self/stat").unwrap();
        let fields: Vec<&str> = stat.rsplit_once(')').unwrap().1.split_whitespace().collect();
        (fields[19 - 3].parse().unwrap(), fields[41 - 3].parse().unwrap())
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn a_thread_is_patient_under_load_unless_the_operator_has_chosen() {
        const BATCH: i32 = 3;
        let watch = || {
            let (mut manners, before) = (Manners::of_this_thread(), as_scheduled());
            manners.worked(1000, WINDOW_US);
            assert_eq!(as_scheduled(), if before == (0, 0) { (0, BATCH) } else { before });
            manners.worked(1, 2 * WINDOW_US);
            assert_eq!(as_scheduled(), before);
            rustix::process::setpriority_process(None, 19).unwrap();
            manners.worked(1000, 3 * WINDOW_US);
            assert_eq!(as_scheduled(), (19, before.1));
        };
        std::thread::spawn(watch).join().unwrap();
    }

    #[test]
    fn load_is_many_requests_in_batches() {
        assert!(is_busy(20, 1000));
        assert!(!is_busy(1, 20), "one client that waits for each answer");
        assert!(!is_busy(20, 6000), "a batch now and then");
        assert!(!is_busy(1000, 1_000_000), "a burst after a silence");
    }
}
