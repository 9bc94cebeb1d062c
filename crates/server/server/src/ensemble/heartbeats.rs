//! Repeats the core's heartbeats while the core is busy, as with one very large transaction.
//!
//! A frozen process repeats nothing, and syncLimit detects a core that hangs.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use zab::leader::LearnerId;

/// The destination of a heartbeat.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Receiver {
    Leader,
    Learner(LearnerId),
}

#[derive(Debug)]
pub(super) struct HeartbeatRepeater {
    /// A heartbeat is overdue after this, and repeated as often; `None` when they are off.
    interval: Option<Duration>,
    /// Receivers are forgotten when the core has sent them nothing for so long.
    sync_limit: Duration,
    last_sent: Mutex<BTreeMap<Receiver, Instant>>,
}

impl HeartbeatRepeater {
    pub(super) fn new(limits: &zab::Limits) -> Self {
        let duration = |ms: i64| Duration::from_millis(ms.max(1) as u64);
        let timeout_ms = limits.heartbeat_timeout_ms;
        HeartbeatRepeater {
            interval: (timeout_ms > 0).then(|| duration(timeout_ms / 5)),
            sync_limit: duration(limits.sync_ms()),
            last_sent: Mutex::default(),
        }
    }

    /// When to check for overdue heartbeats.
    pub(super) fn next_check(&self) -> Option<Instant> {
        self.interval.map(|interval| Instant::now() + interval)
    }

    /// Records a heartbeat that the core has sent.
    pub(super) fn sent(&self, receiver: Receiver) {
        self.lock().insert(receiver, Instant::now());
    }

    pub(super) fn overdue(&self) -> Vec<Receiver> {
        let mut last_sent = self.lock();
        last_sent.retain(|_, sent| sent.elapsed() < self.sync_limit);
        let is_overdue =
            |sent: &Instant| self.interval.is_some_and(|interval| sent.elapsed() > interval);
        last_sent.iter().filter(|(_, sent)| is_overdue(sent)).map(|(to, _)| *to).collect()
    }

    /// Forgets all receivers: the peers of the next role may not support heartbeats.
    pub(super) fn clear(&self) {
        self.lock().clear();
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<Receiver, Instant>> {
        self.last_sent.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
