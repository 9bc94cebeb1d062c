//! A server that has lost contact with a quorum keeps its role until a successor is possible or
//! `syncLimit` has passed, because the links may come back. Meanwhile it answers reads.
//!
//! Invariant: it closes a client before that client's session can expire elsewhere.

use super::Peer;
use crate::ensemble::kept_clients::TIMEOUT_DIVISOR;
use crate::{CloseReason, NotKept};

impl Peer {
    /// Runs after each of the member's timeouts, so at least with each heartbeat.
    pub(super) fn close_clients_out_of_contact(&mut self) {
        let since_ms = self.member().and_then(|member| member.out_of_contact_since_ms());
        let Some(since_ms) = since_ms.filter(|_| self.has_leader()) else { return };
        // The followers cannot report their clients' activity meanwhile.
        self.expiry_grace.extend(self.now.monotonic_ms, self.settings.tick_ms);
        let lasted_ms = self.now.monotonic_ms - since_ms;
        let is_due =
            |(_, timeout_ms): &(_, i32)| lasted_ms >= i64::from(*timeout_ms) / TIMEOUT_DIVISOR;
        let due: Vec<_> = self.sessions.connections().filter(is_due).collect();
        for (conn, _) in &due {
            self.sessions.detach_connection(*conn);
            self.outbox.close(*conn, CloseReason::NotServing);
        }
        self.report_not_kept(due.len(), NotKept::Timeout);
    }
}
