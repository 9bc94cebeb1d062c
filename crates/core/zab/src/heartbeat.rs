//! Failure detection between two servers that both send heartbeats.
//!
//! Silence is counted in the intervals of this server's own timer, not by the clock. A server that
//! was itself stalled has not read what came meanwhile, and its stall counts as one interval.

/// Heartbeats sent within one timeout.
pub(crate) const BEATS_PER_TIMEOUT: i64 = 10;

/// When this server sends its next heartbeat.
#[derive(Debug, Clone, Copy)]
pub(crate) struct HeartbeatTimer {
    interval_ms: i64,
    due_ms: i64,
}

impl HeartbeatTimer {
    /// Starts the timer; `None` when heartbeats are off.
    pub(crate) fn start(now_ms: i64, timeout_ms: i64) -> Option<Self> {
        let interval_ms = (timeout_ms / BEATS_PER_TIMEOUT).max(1);
        (timeout_ms > 0).then_some(HeartbeatTimer { interval_ms, due_ms: now_ms + interval_ms })
    }

    pub(crate) fn due_ms(&self) -> i64 {
        self.due_ms
    }

    /// If an interval has ended, begins the next one and returns the interval's length, ms.
    pub(crate) fn expire(&mut self, now_ms: i64) -> Option<i64> {
        (now_ms >= self.due_ms).then(|| {
            self.due_ms = now_ms + self.interval_ms;
            self.interval_ms
        })
    }
}

/// How long one peer has been silent.
#[derive(Debug, Clone, Copy)]
pub(crate) struct FailureDetector {
    timeout_ms: i64,
    silent_ms: i64,
}

impl FailureDetector {
    /// A detector with the longer of the two servers' timeouts; `None` if either has heartbeats
    /// off.
    pub(crate) fn negotiate(own_ms: i64, peer_ms: i64) -> Option<Self> {
        let timeout_ms = own_ms.max(peer_ms);
        (own_ms > 0 && peer_ms > 0).then_some(FailureDetector { timeout_ms, silent_ms: 0 })
    }

    pub(crate) fn timeout_ms(&self) -> i64 {
        self.timeout_ms
    }

    pub(crate) fn heard(&mut self) {
        self.silent_ms = 0;
    }

    pub(crate) fn interval_ended(&mut self, interval_ms: i64) {
        self.silent_ms = self.silent_ms.saturating_add(interval_ms);
    }

    pub(crate) fn is_silent(&self) -> bool {
        self.silent_ms > self.timeout_ms
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_local_stall_is_not_taken_for_silence_of_the_peer() {
        let mut timer = HeartbeatTimer::start(0, 1000).unwrap();
        let mut peer = FailureDetector::negotiate(1000, 400).unwrap();
        assert_eq!(timer.expire(99), None);
        peer.interval_ended(timer.expire(60_000).unwrap());
        let mut now_ms = 60_000;
        while !peer.is_silent() {
            now_ms = timer.due_ms();
            peer.interval_ended(timer.expire(now_ms).unwrap());
        }
        assert_eq!(now_ms, 61_000);
        peer.heard();
        assert!(!peer.is_silent());
    }

    #[test]
    fn either_side_can_turn_heartbeats_off() {
        assert!(FailureDetector::negotiate(0, 1000).is_none());
        assert!(FailureDetector::negotiate(1000, 0).is_none());
    }
}
