//! Keeps a leader from expiring sessions whose activity it had no chance to hear of.

/// Delays session expiry after the leader was stalled, or reconnects were held for a transfer.
///
/// Clients may have been active at followers meanwhile, and followers report that only when pinged.
#[derive(Debug, Default)]
pub(crate) struct ExpiryGrace {
    until_ms: Option<i64>,
}

impl ExpiryGrace {
    /// Begins a grace period if the leader was stalled since its previous input at `last_ms`. A
    /// running leader gets an input at least every half tick.
    pub(crate) fn on_input(&mut self, last_ms: i64, now_ms: i64, tick_ms: i64) {
        // No grace period follows another at once: sessions end under a leader that is always late,
        // too.
        if self.until_ms.is_some() {
            self.until_ms.take_if(|until_ms| *until_ms <= now_ms);
        } else if now_ms - last_ms > tick_ms * 3 / 4 {
            self.until_ms = Some(now_ms + tick_ms);
        }
    }

    /// No session expires for another tick.
    pub(crate) fn extend(&mut self, now_ms: i64, tick_ms: i64) {
        self.until_ms = Some(now_ms + tick_ms);
    }

    /// Until when no session expires.
    pub(crate) fn until_ms(&self) -> i64 {
        self.until_ms.unwrap_or(i64::MIN)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pause_gives_one_tick_and_the_next_pause_does_not_add_to_it() {
        let (mut expiry_grace, mut last_ms) = (ExpiryGrace::default(), 0);
        let expires = [1000, 9000, 10_000, 11_000, 20_000, 30_000].map(|now_ms| {
            expiry_grace.on_input(std::mem::replace(&mut last_ms, now_ms), now_ms, 2000);
            now_ms >= expiry_grace.until_ms()
        });
        assert_eq!(expires, [true, false, false, true, false, true]);
    }
}
