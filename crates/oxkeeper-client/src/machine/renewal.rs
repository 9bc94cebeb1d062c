//! A lower bound for the time at which the leader last renewed the session.
//!
//! Only the leader expires sessions. A follower reports its clients' activity every half tick,
//! which is at most a quarter of the session timeout unless `minSessionTimeout` was lowered. So a
//! reply to a ping or a read proves nothing: the follower may be cut off. A committed write proves
//! that the link to the leader worked, and so that everything sent a quarter of the timeout before
//! it has been reported. The handshake reaches the leader directly.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use proto::OpCode;

/// Send times are recorded at this fraction of the session timeout, which bounds their number.
const RESOLUTION: u32 = 32;

#[derive(Debug, Default)]
pub(super) struct Renewal {
    /// Send times on this connection. The first has been reported if a write sent now commits.
    sent: VecDeque<Instant>,
    confirmed: Option<Instant>,
}

impl Renewal {
    pub fn on_handshake_sent(&mut self, now: Instant) {
        self.sent = VecDeque::from([now]);
    }

    pub fn on_sent(&mut self, now: Instant, timeout: Duration) {
        if self.sent.back().is_some_and(|last| now >= *last + timeout / RESOLUTION) {
            self.sent.push_back(now);
        }
        while self.sent.get(1).is_some_and(|next| *next + timeout / 4 <= now) {
            self.sent.pop_front();
        }
    }

    /// What the success of the request that was just sent would prove.
    pub fn proof(&self, op: OpCode) -> Option<Proof> {
        use OpCode::{Create, Create2, CreateContainer, Delete, Multi, SetData};
        // Other writes are rare, and omitting one is safe.
        let counts = matches!(op, Create | Create2 | CreateContainer | Delete | Multi | SetData);
        let renewed_at = *self.sent.front().filter(|_| counts)?;
        Some(Proof { renewed_at, is_multi: op == Multi })
    }

    pub fn on_success(&mut self, proof: Proof, body: &[u8]) {
        // A failed multi has no error in its header; its first result has the type -1.
        if !(proof.is_multi && body.starts_with(&(-1_i32).to_be_bytes())) {
            self.confirmed = self.confirmed.max(Some(proof.renewed_at));
        }
    }

    pub fn confirmed(&self) -> Option<Instant> {
        self.confirmed
    }
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Proof {
    renewed_at: Instant,
    is_multi: bool,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_committed_write_confirms_what_was_sent_a_quarter_timeout_earlier() {
        let (start, timeout) = (Instant::now(), Duration::from_secs(8));
        let mut renewal = Renewal::default();
        renewal.on_handshake_sent(start);
        let mut exchange = |second, op, body: &[u8]| {
            renewal.on_sent(start + Duration::from_secs(second), timeout);
            if let Some(proof) = renewal.proof(op) {
                renewal.on_success(proof, body);
            }
            renewal.confirmed().map(|at| (at - start).as_secs())
        };
        assert_eq!(exchange(1, OpCode::GetData, &[]), None);
        assert_eq!(exchange(2, OpCode::Create, &[]), Some(0));
        assert_eq!(exchange(3, OpCode::Ping, &[]), Some(0));
        assert_eq!(exchange(4, OpCode::Multi, &[0xff; 4]), Some(0));
        assert_eq!(exchange(5, OpCode::Multi, &[0, 0, 0, 13]), Some(3));
        // After a pause, only what preceded the pause has certainly been reported.
        assert_eq!(exchange(10, OpCode::SetData, &[]), Some(5));
        assert_eq!(exchange(12, OpCode::SetData, &[]), Some(10));
    }
}
