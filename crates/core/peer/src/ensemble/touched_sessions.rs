//! Collects the active sessions that a learner reports to its leader, so that they do not expire.

use std::collections::BTreeSet;

use proto::SessionId;

/// Sessions that were touched since the last report to the leader.
#[derive(Debug)]
pub(super) struct TouchedSessions {
    sessions: BTreeSet<SessionId>,
    /// Where the next report begins when one cannot hold them all.
    next: SessionId,
}

impl TouchedSessions {
    pub(super) fn new() -> Self {
        TouchedSessions { sessions: BTreeSet::new(), next: SessionId(i64::MIN) }
    }

    pub(super) fn insert(&mut self, session: SessionId) {
        self.sessions.insert(session);
    }

    /// Takes at most `count_max` sessions and leaves the rest for the next report. Round robin
    /// prevents frequently touched sessions from starving the others.
    pub(super) fn take(&mut self, count_max: usize) -> Vec<SessionId> {
        if self.sessions.len() <= count_max {
            return std::mem::take(&mut self.sessions).into_iter().collect();
        }
        let before = self.sessions.range(..self.next);
        let from = self.sessions.range(self.next..);
        let taken: Vec<_> = from.chain(before).take(count_max).copied().collect();
        for session in &taken {
            self.sessions.remove(session);
            self.next = SessionId(session.0.wrapping_add(1));
        }
        taken
    }
}
