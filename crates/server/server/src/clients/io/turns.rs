//! Shares an I/O thread among its connections by cost.
//!
//! A connection's turn ends after [`TURN_US`], however few requests it has made. One that used up
//! its turn is heavy until it has a cheaper one. Heavy connections, long transmissions and events
//! are served round robin after all others, and get as much time in a round as those took.

use std::collections::VecDeque;

use peer::ConnId;

use super::thread::IoThread;
use crate::clock::Clock;

/// The length of a turn, and the least time that each background queue gets in a round.
const TURN_US: i64 = 200;
/// The clock is read after this many requests at the latest, or after this many bytes.
const CHECK_REQUESTS: u32 = 16;
const CHECK_BYTES: usize = 8 << 10;
/// How many watches of a closed connection are removed under one lock.
const WATCHES_PER_STEP: usize = 512;

/// Measures the turn of one connection.
#[derive(Debug, Default)]
pub(in crate::clients) struct Turn {
    began_us: Option<i64>,
    /// When the clock was last read.
    checked_us: i64,
    requests: u32,
    unchecked_bytes: usize,
    is_over: bool,
}

impl Turn {
    /// Begins to measure; the wait for the tree's lock is not the connection's cost.
    pub(super) fn restart(&mut self, clock: &Clock) {
        self.began_us = Some(self.check(clock));
    }

    /// Reads the clock.
    pub(in crate::clients) fn check(&mut self, clock: &Clock) -> i64 {
        self.checked_us = clock.monotonic_us();
        self.checked_us
    }

    /// When the clock was last read, at most a few small requests ago; 0 if the turn has not read
    /// the clock.
    pub(in crate::clients) fn checked_us(&self) -> i64 {
        self.checked_us
    }

    /// Counts a request with the size of its frame and of what was copied for its reply.
    pub(in crate::clients) fn count(&mut self, bytes: usize, clock: &Clock) {
        self.requests += 1;
        self.unchecked_bytes += bytes;
        let is_due = self.requests.is_multiple_of(CHECK_REQUESTS)
            || matches!(self.requests, 2 | 4)
            || self.unchecked_bytes >= CHECK_BYTES;
        if is_due {
            self.unchecked_bytes = 0;
            let now_us = self.check(clock);
            self.is_over |= now_us - *self.began_us.get_or_insert(now_us) >= TURN_US;
        }
    }

    pub(in crate::clients) fn is_over(&self) -> bool {
        self.is_over
    }

    /// Whether a turn that has ended took its full time.
    pub(super) fn is_used_up(&self, clock: &Clock) -> bool {
        self.is_over
            || self.began_us.is_some_and(|began_us| clock.monotonic_us() - began_us >= TURN_US)
    }
}

/// The work of an I/O thread that may wait for a later round.
#[derive(Debug, Default)]
pub(super) struct Background {
    /// Heavy connections with input.
    pub(super) receiving: VecDeque<ConnId>,
    /// Connections with events, or with more output than one turn sends.
    pub(super) sending: VecDeque<ConnId>,
    /// Closed connections that still have watches.
    unwatching: VecDeque<ConnId>,
}

impl Background {
    pub(in crate::clients) fn is_empty(&self) -> bool {
        self.receiving.is_empty() && self.sending.is_empty() && self.unwatching.is_empty()
    }
}

impl IoThread<'_> {
    /// Gives each background queue its share of the round, after the light connections were served.
    pub(super) fn run_background(&mut self) {
        if self.background.is_empty() {
            return;
        }
        let share_us = TURN_US.max(self.shared.clock.monotonic_us() - self.handler.now_us);
        self.serve_for(share_us, |background| &mut background.receiving, Self::pump_queued);
        self.run_core();
        self.take_messages();
        self.flush_all();
        self.serve_for(share_us, |background| &mut background.sending, Self::flush_queued);
        if let Some(id) = self.background.unwatching.pop_front() {
            self.remove_watches(id);
        }
    }

    /// Gives the connections of a queue at most one turn each.
    fn serve_for(
        &mut self,
        share_us: i64,
        queue: fn(&mut Background) -> &mut VecDeque<ConnId>,
        serve: fn(&mut Self, ConnId),
    ) {
        let end_us = self.shared.clock.monotonic_us() + share_us;
        for _ in 0..queue(&mut self.background).len() {
            let Some(id) = queue(&mut self.background).pop_front() else { break };
            serve(self, id);
            if self.shared.clock.monotonic_us() >= end_us {
                break;
            }
        }
    }

    /// Removes the watches of a closed connection; if they are many, in later rounds too.
    pub(in crate::clients) fn remove_watches(&mut self, id: ConnId) {
        let mut watches = self.shared.watches();
        if !watches.remove_watcher_step(id.watcher(), WATCHES_PER_STEP) {
            self.background.unwatching.push_back(id);
        }
        self.shared.memory.update_watches(&mut watches);
    }
}
