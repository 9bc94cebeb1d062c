//! The connections of a tenant, and its watches and ephemerals that are being created.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use admin_types::limits::Resource;
use foldhash::fast::RandomState;
use hashbrown::HashMap;
use peer::ConnId;
use proto::SessionId;

pub(super) type Members = HashMap<ConnId, SessionId, RandomState>;

/// The connections, watches and ephemerals of a tenant. The counts outlive changes of its limits.
/// No other lock is taken under theirs.
#[derive(Debug, Default)]
pub(super) struct Counts(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    members: Members,
    watches: Tally,
    ephemerals: Tally,
}

#[derive(Debug, Default)]
struct Tally {
    /// The amount in requests that are admitted and not yet answered.
    in_flight: u64,
    /// The last exact count plus all that was admitted since. It saves counting over all members
    /// while the limit is far.
    upper_bound: Option<u64>,
}

/// Why there is no room.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum NoRoom {
    Full,
    /// Whether there is room depends on requests that are in flight.
    Undecided,
}

/// A connection counts for a tenant as long as this exists.
#[derive(Debug)]
pub(super) struct Membership {
    counts: Arc<Counts>,
    conn: ConnId,
}

/// Watches or ephemerals of a request in flight count as long as this exists.
#[derive(Debug)]
pub(super) struct Hold {
    counts: Arc<Counts>,
    resource: Resource,
    amount: u64,
}

impl Counts {
    /// Counts a connection for the tenant; `None` if it has `max` already. A session may always
    /// replace its own connection.
    pub(super) fn join(
        self: &Arc<Self>,
        conn: ConnId,
        session: SessionId,
        max: Option<u64>,
    ) -> Option<Membership> {
        let mut state = self.lock();
        let is_full = max.is_some_and(|max| state.members.len() as u64 >= max);
        if is_full && (session.0 == 0 || !state.members.values().any(|known| *known == session)) {
            return None;
        }
        state.members.insert(conn, session);
        state.forget_bounds();
        Some(Membership { counts: self.clone(), conn })
    }

    /// Makes the next [`Counts::hold`] count exactly.
    pub(super) fn forget_bounds(&self) {
        self.lock().forget_bounds();
    }

    /// Takes room for `amount` watches or ephemerals. `count` returns how many exist.
    pub(super) fn hold(
        self: &Arc<Self>,
        resource: Resource,
        amount: u64,
        max: u64,
        count: impl FnOnce(&Members) -> usize,
    ) -> Result<Hold, NoRoom> {
        let mut state = self.lock();
        let bound = match state.tally(resource).upper_bound {
            Some(bound) if bound + amount <= max => bound,
            _ => {
                let existing = count(&state.members) as u64;
                if existing + amount > max {
                    return Err(NoRoom::Full);
                }
                existing + state.tally(resource).in_flight
            }
        };
        if bound + amount > max {
            return Err(NoRoom::Undecided);
        }
        let tally = state.tally(resource);
        tally.upper_bound = Some(bound + amount);
        tally.in_flight += amount;
        Ok(Hold { counts: self.clone(), resource, amount })
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn tally(&mut self, resource: Resource) -> &mut Tally {
        if resource == Resource::Watches { &mut self.watches } else { &mut self.ephemerals }
    }

    fn forget_bounds(&mut self) {
        self.watches.upper_bound = None;
        self.ephemerals.upper_bound = None;
    }
}

impl Membership {
    pub(super) fn is_of(&self, counts: &Arc<Counts>) -> bool {
        Arc::ptr_eq(&self.counts, counts)
    }

    pub(super) fn set_session(&self, session: SessionId) {
        self.counts.lock().members.insert(self.conn, session);
    }
}

impl Drop for Membership {
    fn drop(&mut self) {
        self.counts.lock().members.remove(&self.conn);
    }
}

impl Drop for Hold {
    fn drop(&mut self) {
        self.counts.lock().tally(self.resource).in_flight -= self.amount;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_in_flight_neither_exceed_the_limit_nor_cause_a_refusal() {
        let counts = Arc::new(Counts::default());
        let hold = |existing| counts.hold(Resource::Ephemerals, 1, 2, |_| existing);
        let first = hold(1).unwrap();
        assert_eq!(hold(1).unwrap_err(), NoRoom::Undecided);
        drop(first);
        assert_eq!(hold(2).unwrap_err(), NoRoom::Full);
        assert!(hold(1).is_ok());
    }

    #[test]
    fn a_session_may_reconnect_at_the_limit() {
        let counts = Arc::new(Counts::default());
        let join = |conn, session| counts.join(ConnId(conn), SessionId(session), Some(1));
        let first = join(1, 7).unwrap();
        assert!(join(2, 0).is_none() && join(2, 8).is_none() && join(2, 7).is_some());
        drop(first);
        assert!(join(3, 8).is_some());
    }
}
