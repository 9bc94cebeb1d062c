//! Stops reading from a connection while its next request waits for the server.

/// A wait for pipeline capacity, a read barrier or a watch replay. Whoever begins it also ends it.
#[derive(Debug, Default)]
pub(in crate::clients) struct Stall {
    is_active: bool,
    /// When the request throttle first held one of the buffered requests back.
    throttled_since_us: Option<i64>,
}

impl Stall {
    pub(crate) fn begin(&mut self) {
        self.is_active = true;
    }

    pub(crate) fn end(&mut self) {
        self.is_active = false;
    }

    /// The request throttle holds the next request back.
    pub(crate) fn throttled(&mut self, now_us: i64) {
        self.throttled_since_us.get_or_insert(now_us);
    }

    /// All complete requests are processed, so the next one has not waited yet.
    pub(crate) fn caught_up(&mut self) {
        self.throttled_since_us = None;
    }

    pub(crate) fn is_active(&self) -> bool {
        self.is_active
    }

    /// How long the next request has waited for the request throttle.
    pub(crate) fn throttled_ms(&self, now_us: i64) -> i64 {
        self.throttled_since_us.map_or(0, |since_us| (now_us - since_us) / 1000)
    }
}
