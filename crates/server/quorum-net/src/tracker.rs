//! Logs the last packets of a connection when it ends (`messageTracker.Enabled`).
//!
//! Source: `MessageTracker`.

use std::collections::VecDeque;
use std::fmt::Write as _;
use std::sync::{Mutex, PoisonError};
use std::time::Instant;

use tracing::info;
use zab::wire::PacketKind;

type Recent = VecDeque<(Instant, PacketKind)>;

/// The most recent packet kinds in each direction.
#[derive(Debug, Default)]
pub(super) struct Tracker {
    /// How many packets of each direction; 0 remembers nothing and costs nothing.
    packets_max: usize,
    sent: Mutex<Recent>,
    received: Mutex<Recent>,
}

impl Tracker {
    pub(super) fn new(packets_max: usize) -> Self {
        Tracker { packets_max, ..Tracker::default() }
    }

    pub(super) fn sent(&self, kind: PacketKind) {
        self.note(&self.sent, kind);
    }

    pub(super) fn received(&self, kind: PacketKind) {
        self.note(&self.received, kind);
    }

    fn note(&self, recent: &Mutex<Recent>, kind: PacketKind) {
        if self.packets_max == 0 {
            return;
        }
        let mut recent = recent.lock().unwrap_or_else(PoisonError::into_inner);
        if recent.len() >= self.packets_max {
            recent.pop_front();
        }
        recent.push_back((Instant::now(), kind));
    }

    /// Logs the packets exchanged with `other`.
    pub(super) fn log(&self, other: &str) {
        if self.packets_max == 0 {
            return;
        }
        info!("Last packets to {other}: {}", list(&self.sent));
        info!("Last packets from {other}: {}", list(&self.received));
    }
}

fn list(recent: &Mutex<Recent>) -> String {
    let recent = recent.lock().unwrap_or_else(PoisonError::into_inner);
    let mut text = String::new();
    for (at, kind) in &*recent {
        let separator = if text.is_empty() { "" } else { ", " };
        let _ = write!(text, "{separator}{kind} {} ms ago", at.elapsed().as_millis());
    }
    if text.is_empty() { "none".to_owned() } else { text }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_last_packets_are_remembered() {
        let tracker = Tracker::new(2);
        for kind in [PacketKind::Snap, PacketKind::NewLeader, PacketKind::UpToDate] {
            tracker.sent(kind);
        }
        let text_sent = list(&tracker.sent);
        assert!(
            text_sent.starts_with("NEWLEADER ") && text_sent.contains(" ms ago, UPTODATE "),
            "{text_sent}"
        );
        assert_eq!(list(&tracker.received), "none");
    }

    #[test]
    fn nothing_is_remembered_unless_it_is_wanted() {
        let tracker = Tracker::default();
        tracker.received(PacketKind::Ack);
        assert_eq!(list(&tracker.received), "none");
    }
}
