//! The reconnects for which a learner awaits its leader's answer.

use std::collections::{BTreeMap, VecDeque};

use proto::SessionId;
use zab::leader::LearnerId;

use crate::Connect;

/// How many reconnects of one session may wait at a server. Its client can use only the last.
const RECONNECTS_MAX: usize = 8;

/// A session's request for another connection.
#[derive(Debug)]
pub(crate) struct Reconnect {
    pub(crate) to: Destination,
    pub(crate) timeout_ms: i32,
}

/// Where a session reconnects.
#[derive(Debug)]
pub(crate) enum Destination {
    /// At this server.
    Client(Connect),
    /// At an observer of this observer master.
    Learner(LearnerId),
}

/// The unanswered reconnects of one role. Those of a session are answered in order.
#[derive(Debug, Default)]
pub(crate) struct Reconnects {
    /// No queue is empty.
    by_session: BTreeMap<SessionId, VecDeque<Reconnect>>,
}

impl Reconnects {
    pub(crate) fn push(&mut self, session: SessionId, reconnect: Reconnect) {
        self.by_session.entry(session).or_default().push_back(reconnect);
    }

    /// Takes the oldest reconnect of a session.
    pub(crate) fn pop(&mut self, session: SessionId) -> Option<Reconnect> {
        let queue = self.by_session.get_mut(&session)?;
        let oldest = queue.pop_front().expect("an empty queue is removed");
        if queue.is_empty() {
            self.by_session.remove(&session);
        }
        Some(oldest)
    }

    /// Forgets all reconnects, and returns the handshakes of this server's clients, by session.
    pub(crate) fn take_handshakes(&mut self) -> Vec<Connect> {
        let handshake = |reconnect: Reconnect| match reconnect.to {
            Destination::Client(connect) => Some(connect),
            Destination::Learner(_) => None,
        };
        std::mem::take(&mut self.by_session).into_values().flatten().filter_map(handshake).collect()
    }

    /// Whether another reconnect of the session to this server may wait.
    pub(crate) fn has_room_for(&self, session: SessionId) -> bool {
        self.count_here(session) < RECONNECTS_MAX
    }

    /// How many reconnects of a session to this server are unanswered.
    pub(crate) fn count_here(&self, session: SessionId) -> usize {
        self.of(session).filter(|reconnect| matches!(reconnect.to, Destination::Client(_))).count()
    }

    /// Whether the session is reconnecting anywhere but at `observer`.
    pub(crate) fn is_leaving(&self, session: SessionId, observer: LearnerId) -> bool {
        self.of(session).any(|reconnect| match reconnect.to {
            Destination::Client(_) => true,
            Destination::Learner(other) => other != observer,
        })
    }

    /// How many sessions are reconnecting.
    pub(crate) fn session_count(&self) -> usize {
        self.by_session.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.by_session.is_empty()
    }

    fn of(&self, session: SessionId) -> impl Iterator<Item = &Reconnect> {
        self.by_session.get(&session).into_iter().flatten()
    }
}
