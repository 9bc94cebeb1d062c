//! The table of sessions, by id, by connection and by time of expiry.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use foldhash::fast::FixedState;
use hashbrown::HashMap;
use proto::{ErrorCode, SessionId, Zxid, session};
use zab::leader::LearnerId;

use crate::ConnId;

/// A session as operators see it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SessionInfo {
    /// Its id.
    pub id: SessionId,
    /// Its timeout, ms.
    pub timeout_ms: i32,
    /// The connection it uses now.
    pub conn: Option<ConnId>,
    /// Whether only this server knows it.
    pub is_local: bool,
}

/// The sessions that expire at one moment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ExpiryBucket {
    /// The moment on the monotonic clock, ms.
    pub at_ms: i64,
    /// The sessions, by id.
    pub sessions: Vec<SessionId>,
}

/// The session tracker (`SessionTrackerImpl`).
///
/// A session expires at the first multiple of the tick after its timeout. Before a connected
/// session expires, the I/O thread of its connection is asked for its last activity ([`Due::Ask`]),
/// so that requests need not be reported one by one.
#[derive(Debug)]
pub(crate) struct Sessions {
    by_id: HashMap<SessionId, Session, FixedState>,
    by_conn: HashMap<ConnId, SessionId, FixedState>,
    by_expiry: BTreeMap<i64, BTreeSet<SessionId>>,
    next_id: SessionId,
    uses_secret_passwords: bool,
    tick_ms: i64,
    ended: Ended,
}

/// Sessions that ended lately. Where other servers have sessions that this one does not know, a
/// write that was long delayed would be mistaken for one of those.
#[derive(Debug, Default)]
struct Ended {
    kept_ms: i64,
    ids: BTreeSet<SessionId>,
    /// The entries for `ids`, the oldest first.
    queue: VecDeque<EndedSession>,
}

#[derive(Debug)]
struct EndedSession {
    id: SessionId,
    forget_at_ms: i64,
}

#[derive(Debug)]
struct Session {
    timeout_ms: i32,
    expires_ms: i64,
    conn: Option<ConnId>,
    /// The connection that the session has left for another server, which may still be open.
    left: Option<ConnId>,
    /// The session's last reconnect, as a place in the history. The writes of its earlier
    /// connections are before it, and a later record of a move belongs to a later connection.
    connected_at: Zxid,
    /// The server through which its requests may come; `None` before the first request.
    owner: Option<Owner>,
    closing: bool,
    /// Whether the session is local: no transaction records it.
    is_local: bool,
    /// The timeout of its applied createSession, which is the one that snapshots hold.
    committed_timeout_ms: Option<i32>,
}

/// The server that a session is connected to, as its leader sees it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Owner {
    /// This server.
    Here,
    /// The learner on this connection.
    Learner(LearnerId),
}

/// What to do about a session whose time is up.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Due {
    /// Ask the owner of its connection for its last activity.
    Ask(ConnId),
    /// Close the session.
    Expire(SessionId),
}

impl Sessions {
    pub(crate) fn new(first: SessionId, tick_ms: i64) -> Self {
        Sessions {
            by_id: HashMap::with_hasher(FixedState::default()),
            by_conn: HashMap::with_hasher(FixedState::default()),
            by_expiry: BTreeMap::new(),
            next_id: first,
            uses_secret_passwords: false,
            tick_ms: tick_ms.max(1),
            ended: Ended::default(),
        }
    }

    /// Makes [`Sessions::check`] remember ended sessions for `kept_ms`.
    pub(crate) fn keep_ended(&mut self, kept_ms: i64) {
        self.ended.kept_ms = kept_ms;
    }

    /// An id that no other session has.
    pub(crate) fn allocate_id(&mut self) -> SessionId {
        loop {
            let id = session::with_secret_password(self.next_id, self.uses_secret_passwords);
            self.next_id.0 = self.next_id.0.wrapping_add(1);
            if id.0 != 0 && !self.by_id.contains_key(&id) {
                return id;
            }
        }
    }

    /// Whether new sessions get a password that needs a key.
    pub(crate) fn use_secret_passwords(&mut self, is_secret: bool) {
        self.uses_secret_passwords = is_secret;
    }

    /// Allocates the next id and tracks it.
    pub(crate) fn open(&mut self, timeout_ms: i32, conn: ConnId, now_ms: i64) -> SessionId {
        let id = self.allocate_id();
        self.track(id, timeout_ms, Some(conn), Some(Owner::Here), now_ms);
        id
    }

    /// As [`Sessions::open`], for a session that stays on this server.
    pub(crate) fn open_local(&mut self, timeout_ms: i32, conn: ConnId, now_ms: i64) -> SessionId {
        let id = self.open(timeout_ms, conn, now_ms);
        self.set_local(id, true);
        id
    }

    /// As [`Sessions::open`], for a session that the server itself uses.
    pub(crate) fn open_unconnected(&mut self, timeout_ms: i32, now_ms: i64) -> SessionId {
        let id = self.allocate_id();
        self.track(id, timeout_ms, None, Some(Owner::Here), now_ms);
        id
    }

    /// Serves a session that this server does not know, until a role begins.
    pub(crate) fn adopt(&mut self, id: SessionId, timeout_ms: i32, conn: ConnId, now_ms: i64) {
        self.track(id, timeout_ms, Some(conn), Some(Owner::Here), now_ms);
        self.set_local(id, true);
    }

    /// Marks the session as local or global.
    pub(crate) fn set_local(&mut self, id: SessionId, is_local: bool) {
        if let Some(session) = self.by_id.get_mut(&id) {
            session.is_local = is_local;
        }
    }

    /// Whether only this server knows the session.
    pub(crate) fn is_local(&self, id: SessionId) -> bool {
        self.by_id.get(&id).is_some_and(|session| session.is_local)
    }

    /// Tracks a session that a learner gave an id.
    pub(crate) fn open_for(&mut self, id: SessionId, timeout_ms: i32, at: LearnerId, now_ms: i64) {
        self.track(id, timeout_ms, None, Some(Owner::Learner(at)), now_ms);
    }

    /// Tracks a session read from disk; its time starts now.
    pub(crate) fn restore(&mut self, id: SessionId, timeout_ms: i32, now_ms: i64) {
        self.track(id, timeout_ms, None, None, now_ms);
        self.commit(id, timeout_ms, now_ms);
    }

    /// Tracks a session whose createSession is still in flight to this server.
    pub(crate) fn expect(&mut self, id: SessionId, timeout_ms: i32, now_ms: i64) {
        self.track(id, timeout_ms, None, None, now_ms);
    }

    /// Forgets all sessions, because the tree was replaced.
    pub(crate) fn forget_all(&mut self) {
        self.by_id.clear();
        self.by_conn.clear();
        self.by_expiry.clear();
    }

    fn track(
        &mut self,
        id: SessionId,
        timeout_ms: i32,
        conn: Option<ConnId>,
        owner: Option<Owner>,
        now_ms: i64,
    ) {
        let expires_ms = self.round_up(now_ms + i64::from(timeout_ms));
        let session = Session {
            timeout_ms,
            expires_ms,
            conn,
            connected_at: Zxid::ZERO,
            left: None,
            owner,
            closing: false,
            is_local: false,
            committed_timeout_ms: None,
        };
        if let Some(old) = self.by_id.insert(id, session) {
            self.unschedule(id, old.expires_ms);
        }
        if let Some(conn) = conn {
            self.by_conn.insert(conn, id);
        }
        self.by_expiry.entry(expires_ms).or_default().insert(id);
    }

    /// Notes that a session's createSession is applied. The session may be new to this server.
    pub(crate) fn commit(&mut self, id: SessionId, timeout_ms: i32, now_ms: i64) {
        if !self.by_id.contains_key(&id) {
            self.track(id, timeout_ms, None, None, now_ms);
        }
        let session = self.by_id.get_mut(&id).expect("the session is tracked now");
        session.committed_timeout_ms = Some(timeout_ms);
    }

    /// Removes a session whose closeSession is applied, and returns the connection that it had.
    pub(crate) fn end(&mut self, id: SessionId, now_ms: i64) -> Option<ConnId> {
        let Ended { kept_ms, ids, queue } = &mut self.ended;
        while let Some(old) = queue.pop_front_if(|old| old.forget_at_ms <= now_ms) {
            ids.remove(&old.id);
        }
        if *kept_ms > 0 && ids.insert(id) {
            queue.push_back(EndedSession { id, forget_at_ms: now_ms + *kept_ms });
        }
        self.remove(id)
    }

    /// Removes the session; returns the connection it had.
    pub(crate) fn remove(&mut self, id: SessionId) -> Option<ConnId> {
        let session = self.by_id.remove(&id)?;
        self.unschedule(id, session.expires_ms);
        if let Some(conn) = session.conn {
            self.by_conn.remove(&conn);
        }
        session.conn
    }

    /// The session that uses a connection.
    pub(crate) fn of(&self, conn: ConnId) -> Option<SessionId> {
        self.by_conn.get(&conn).copied()
    }

    /// Moves a session to a new connection. Returns `None` if the session is gone or closing, and
    /// otherwise its previous connection, if any.
    pub(crate) fn reopen(
        &mut self,
        id: SessionId,
        timeout_ms: i32,
        conn: ConnId,
        now_ms: i64,
    ) -> Option<Option<ConnId>> {
        self.move_to(id, timeout_ms, Owner::Here, Some(conn), now_ms)
    }

    /// As [`Sessions::reopen`], for a session that moves to another server.
    pub(crate) fn reopen_at(
        &mut self,
        id: SessionId,
        timeout_ms: i32,
        at: LearnerId,
        now_ms: i64,
    ) -> Option<Option<ConnId>> {
        self.move_to(id, timeout_ms, Owner::Learner(at), None, now_ms)
    }

    fn move_to(
        &mut self,
        id: SessionId,
        timeout_ms: i32,
        owner: Owner,
        conn: Option<ConnId>,
        now_ms: i64,
    ) -> Option<Option<ConnId>> {
        let session = self.by_id.get_mut(&id).filter(|session| !session.closing)?;
        session.timeout_ms = timeout_ms;
        session.owner = Some(owner);
        let old = std::mem::replace(&mut session.conn, conn);
        if let Some(old) = old {
            self.by_conn.remove(&old);
        }
        if let Some(conn) = conn {
            self.by_conn.insert(conn, id);
        }
        // The expiry may move to an earlier time, because the new timeout may be shorter.
        self.reschedule(id, self.round_up(now_ms + i64::from(timeout_ms)));
        Some(old)
    }

    /// A request of the session came by way of `owner`. The first server to send one becomes the
    /// owner (`SessionTrackerImpl.checkSession`).
    pub(crate) fn claim(&mut self, id: SessionId, owner: Owner) {
        if let Some(session) = self.by_id.get_mut(&id) {
            session.owner.get_or_insert(owner);
        }
    }

    /// A role begins: no session is connected. What was begun and not committed is forgotten; if it
    /// is committed after all, the log restores it.
    pub(crate) fn begin_role(&mut self) {
        self.by_conn.clear();
        self.by_id.retain(|_, session| session.committed_timeout_ms.is_some());
        for session in self.by_id.values_mut() {
            session.conn = None;
        }
        self.begin_role_connected();
    }

    /// As [`Sessions::begin_role`], with kept clients: connected sessions stay connected.
    pub(crate) fn begin_role_connected(&mut self) {
        self.by_expiry.clear();
        self.by_id.retain(|_, session| {
            session.committed_timeout_ms.is_some() || session.is_local || session.conn.is_some()
        });
        for session in self.by_id.values_mut() {
            session.owner = session.conn.map(|_| Owner::Here);
            session.closing = false;
            // Another server may have kept its connection, which then has the timeout in the log.
            session.timeout_ms = session.timeout_ms.max(session.committed_timeout_ms.unwrap_or(0));
        }
    }

    /// Gives every session a whole timeout. A role calls this when it begins to serve, because no
    /// client could reach it earlier.
    pub(crate) fn restart_timeouts(&mut self, now_ms: i64) {
        self.by_expiry.clear();
        for (id, session) in &mut self.by_id {
            session.expires_ms = round_up(now_ms + i64::from(session.timeout_ms), self.tick_ms);
            self.by_expiry.entry(session.expires_ms).or_default().insert(*id);
        }
    }

    /// The connections that have a session, with its timeout in ms, in no order.
    pub(crate) fn connections(&self) -> impl Iterator<Item = (ConnId, i32)> {
        self.by_id.values().filter_map(|session| Some((session.conn?, session.timeout_ms)))
    }

    /// The connected sessions that got another timeout when they reconnected, or may have.
    pub(crate) fn connected_with_changed_timeout(&self) -> BTreeSet<SessionId> {
        let is_changed = |session: &Session| match session.committed_timeout_ms {
            Some(timeout_ms) => timeout_ms != session.timeout_ms,
            None => session.connected_at != Zxid::ZERO,
        };
        let changed =
            self.by_id.iter().filter(|(_, session)| session.conn.is_some() && is_changed(session));
        changed.map(|(id, _)| *id).collect()
    }

    /// The connected sessions whose last reconnect is after `zxid`.
    pub(crate) fn connected_after(&self, zxid: Zxid) -> BTreeSet<SessionId> {
        let is_later = |session: &Session| session.conn.is_some() && session.connected_at > zxid;
        self.by_id.iter().filter(|(_, session)| is_later(session)).map(|(id, _)| *id).collect()
    }

    /// Takes the session's connection from it. Where it is now is unknown.
    pub(crate) fn detach(&mut self, id: SessionId) -> Option<ConnId> {
        let session = self.by_id.get_mut(&id)?;
        let conn = session.conn.take()?;
        session.owner = None;
        self.by_conn.remove(&conn);
        Some(conn)
    }

    /// Takes a connection from its session. Returns whether it had one.
    pub(crate) fn detach_connection(&mut self, conn: ConnId) -> bool {
        self.of(conn).and_then(|session| self.detach(session)).is_some()
    }

    /// Whether the session has a connection to this server.
    pub(crate) fn is_connected(&self, id: SessionId) -> bool {
        self.by_id.get(&id).is_some_and(|session| session.conn.is_some())
    }

    /// Sets the connection that the session has left, and returns the one before.
    pub(crate) fn replace_left(&mut self, id: SessionId, conn: Option<ConnId>) -> Option<ConnId> {
        std::mem::replace(&mut self.by_id.get_mut(&id)?.left, conn)
    }

    /// Takes all connections that sessions have left, in order.
    pub(crate) fn take_left(&mut self) -> BTreeSet<ConnId> {
        self.by_id.values_mut().filter_map(|session| session.left.take()).collect()
    }

    pub(crate) fn set_connected_at(&mut self, id: SessionId, zxid: Zxid) {
        if let Some(session) = self.by_id.get_mut(&id) {
            session.connected_at = zxid;
        }
    }

    /// The place of the session's last reconnect in the history.
    pub(crate) fn connected_at(&self, id: SessionId) -> Option<Zxid> {
        self.by_id.get(&id).map(|session| session.connected_at)
    }

    /// The sessions with a known owner, by id; `None` is this server.
    pub(crate) fn owners(&self) -> Vec<(SessionId, Option<LearnerId>)> {
        let owner = |(id, session): (&SessionId, &Session)| match session.owner? {
            Owner::Here => Some((*id, None)),
            Owner::Learner(learner) => Some((*id, Some(learner))),
        };
        let mut owners: Vec<_> = self.by_id.iter().filter_map(owner).collect();
        owners.sort_unstable();
        owners
    }

    /// Postpones the expiry for activity at `seen_ms`, unless later activity is known already.
    pub(crate) fn touch(&mut self, id: SessionId, seen_ms: i64) {
        let Some(session) = self.by_id.get(&id) else { return };
        let expires_ms = self.round_up(seen_ms + i64::from(session.timeout_ms));
        if expires_ms > session.expires_ms {
            self.reschedule(id, expires_ms);
        }
    }

    /// The session's connection ended, after its last activity at `seen_ms`.
    pub(crate) fn disconnect(&mut self, id: SessionId, conn: ConnId, seen_ms: i64) {
        self.touch(id, seen_ms);
        if let Some(session) = self.by_id.get_mut(&id)
            && session.conn == Some(conn)
        {
            session.conn = None;
            self.by_conn.remove(&conn);
        }
    }

    /// Marks a session as closing, so that it can start no further request.
    pub(crate) fn set_closing(&mut self, id: SessionId) {
        if let Some(session) = self.by_id.get_mut(&id) {
            session.closing = true;
        }
    }

    /// Whether a request of this session that came by way of `owner` may go on (`checkSession`).
    pub(crate) fn check(&self, id: SessionId, owner: Owner) -> Result<(), ErrorCode> {
        match self.by_id.get(&id) {
            None if self.ended.ids.contains(&id) => Err(ErrorCode::SessionExpired),
            None => Err(ErrorCode::UnknownSession),
            Some(session) if session.closing => Err(ErrorCode::SessionExpired),
            Some(session) if session.owner.is_some_and(|current| current != owner) => {
                Err(ErrorCode::SessionMoved)
            }
            Some(_) => Ok(()),
        }
    }

    pub(crate) fn contains(&self, id: SessionId) -> bool {
        self.by_id.contains_key(&id)
    }

    /// The timeout of a session that is known and not closing.
    pub(crate) fn open_timeout_ms(&self, id: SessionId) -> Option<i32> {
        self.by_id.get(&id).filter(|session| !session.closing).map(|session| session.timeout_ms)
    }

    /// When to call [`Sessions::poll_due`] next.
    pub(crate) fn next_expiry_ms(&self) -> Option<i64> {
        self.by_expiry.first_key_value().map(|(at, _)| *at)
    }

    /// Takes the next session whose time is up; it is looked at again a tick later. A learner
    /// decides only about local ones.
    pub(crate) fn poll_due(&mut self, now_ms: i64, only_local: bool) -> Option<Due> {
        loop {
            let id = self.pop_due(now_ms)?;
            let later = self.round_up(now_ms);
            let session = self.by_id.get_mut(&id).expect("a removed session is unscheduled");
            // A closing session waits for its closeSession to be applied, nothing more.
            if session.closing {
                continue;
            }
            session.expires_ms = later;
            self.by_expiry.entry(later).or_default().insert(id);
            if only_local && !session.is_local {
                continue;
            }
            return Some(match session.conn {
                Some(conn) => Due::Ask(conn),
                None => Due::Expire(id),
            });
        }
    }

    fn pop_due(&mut self, now_ms: i64) -> Option<SessionId> {
        let mut bucket = self.by_expiry.first_entry().filter(|bucket| *bucket.key() <= now_ms)?;
        let id = bucket.get_mut().pop_first();
        if bucket.get().is_empty() {
            bucket.remove();
        }
        id
    }

    /// The answer to [`Due::Ask`]: whether the session's time is up after all.
    pub(crate) fn is_overdue(&mut self, id: SessionId, seen_ms: i64, now_ms: i64) -> bool {
        let Some(session) = self.by_id.get(&id) else { return false };
        let timeout_ms = i64::from(session.timeout_ms);
        self.touch(id, seen_ms);
        self.round_up(seen_ms + timeout_ms) <= now_ms
    }

    /// The sessions that snapshots hold, by id.
    pub(crate) fn committed(&self) -> Vec<(SessionId, i32)> {
        let timeout = |(id, session): (&SessionId, &Session)| {
            session.committed_timeout_ms.map(|timeout_ms| (*id, timeout_ms))
        };
        let mut list: Vec<_> = self.by_id.iter().filter_map(timeout).collect();
        list.sort_unstable();
        list
    }

    /// All sessions, by id.
    pub(crate) fn list(&self) -> Vec<SessionInfo> {
        let info = |(id, session): (&SessionId, &Session)| SessionInfo {
            id: *id,
            timeout_ms: session.timeout_ms,
            conn: session.conn,
            is_local: session.is_local,
        };
        let mut list: Vec<_> = self.by_id.iter().map(info).collect();
        list.sort_unstable_by_key(|info| info.id);
        list
    }

    /// The expiry times of local or of global sessions, earliest first.
    pub(crate) fn expiry(&self, of_local: bool) -> Vec<ExpiryBucket> {
        let bucket = |(at, ids): (&i64, &BTreeSet<SessionId>)| ExpiryBucket {
            at_ms: *at,
            sessions: ids.iter().copied().filter(|id| self.is_local(*id) == of_local).collect(),
        };
        let buckets = self.by_expiry.iter().map(bucket);
        buckets.filter(|bucket| !bucket.sessions.is_empty()).collect()
    }

    /// How many sessions are local.
    pub(crate) fn local_count(&self) -> usize {
        self.by_id.values().filter(|session| session.is_local).count()
    }

    /// How many sessions there are.
    pub(crate) fn len(&self) -> usize {
        self.by_id.len()
    }

    pub(crate) fn assert_invariants(&self) {
        for (id, session) in &self.by_id {
            if let Some(conn) = session.conn {
                assert_eq!(self.of(conn), Some(*id), "a connection leads to its session");
                assert_eq!(session.owner, Some(Owner::Here), "a connected session is owned here");
            }
        }
        for (at_ms, bucket) in &self.by_expiry {
            assert!(!bucket.is_empty(), "an empty bucket would hide the later ones");
            for id in bucket {
                let expires_ms = self.by_id.get(id).map(|session| session.expires_ms);
                assert_eq!(expires_ms, Some(*at_ms), "a session is scheduled only for its expiry");
            }
        }
        assert_eq!(self.ended.ids.len(), self.ended.queue.len(), "ended sessions are forgotten");
    }

    /// The first multiple of the tick after `time_ms` (`ExpiryQueue.roundToNextInterval`).
    fn round_up(&self, time_ms: i64) -> i64 {
        round_up(time_ms, self.tick_ms)
    }

    fn reschedule(&mut self, id: SessionId, at_ms: i64) {
        let session = self.by_id.get_mut(&id).expect("the caller has found the session");
        let old_ms = std::mem::replace(&mut session.expires_ms, at_ms);
        self.unschedule(id, old_ms);
        self.by_expiry.entry(at_ms).or_default().insert(id);
    }

    fn unschedule(&mut self, id: SessionId, at_ms: i64) {
        if let Some(bucket) = self.by_expiry.get_mut(&at_ms) {
            bucket.remove(&id);
            if bucket.is_empty() {
                self.by_expiry.remove(&at_ms);
            }
        }
    }
}

fn round_up(time_ms: i64, tick_ms: i64) -> i64 {
    (time_ms / tick_ms + 1) * tick_ms
}

#[cfg(test)]
mod tests {
    use super::*;

    const CONN: ConnId = ConnId(7);

    fn sessions() -> Sessions {
        Sessions::new(SessionId(100), 10)
    }

    #[test]
    fn a_session_expires_at_the_tick_after_its_timeout() {
        let mut sessions = sessions();
        sessions.restore(SessionId(1), 25, 0);
        assert_eq!(sessions.next_expiry_ms(), Some(30));
        assert_eq!(sessions.poll_due(29, false), None);
        assert_eq!(sessions.poll_due(30, false), Some(Due::Expire(SessionId(1))));
        assert_eq!(sessions.poll_due(30, false), None, "looked at again a tick later");
        assert_eq!(sessions.next_expiry_ms(), Some(40));
    }

    #[test]
    fn a_new_role_gives_a_session_at_least_the_timeout_in_the_log() {
        let (mut sessions, id) = (sessions(), SessionId(1));
        sessions.commit(id, 100, 0);
        sessions.reopen(id, 20, CONN, 0);
        assert_eq!(sessions.connected_with_changed_timeout(), [id].into());
        sessions.disconnect(id, CONN, 0);
        sessions.begin_role_connected();
        sessions.restart_timeouts(0);
        assert_eq!(sessions.next_expiry_ms(), Some(110));
    }

    #[test]
    fn the_owner_of_a_connection_is_asked_first() {
        let mut sessions = sessions();
        let id = sessions.open(25, CONN, 0);
        assert_eq!(sessions.poll_due(30, false), Some(Due::Ask(CONN)));
        assert!(!sessions.is_overdue(id, 20, 30), "seen at 20, lives until 50");
        assert_eq!(sessions.next_expiry_ms(), Some(50));
        assert_eq!(sessions.poll_due(50, false), Some(Due::Ask(CONN)));
        assert!(sessions.is_overdue(id, 20, 50));
    }

    #[test]
    fn a_closing_session_cannot_come_back() {
        let mut sessions = sessions();
        let id = sessions.open(25, CONN, 0);
        assert_eq!(sessions.reopen(id, 30, ConnId(8), 5), Some(Some(CONN)));
        sessions.set_closing(id);
        assert_eq!(sessions.check(id, Owner::Here), Err(ErrorCode::SessionExpired));
        assert_eq!(sessions.reopen(id, 30, ConnId(9), 5), None);
        assert_eq!(sessions.remove(id), Some(ConnId(8)));
        assert_eq!(sessions.check(id, Owner::Here), Err(ErrorCode::UnknownSession));
        assert_eq!(sessions.next_expiry_ms(), None);
    }

    #[test]
    fn a_session_that_comes_back_with_a_shorter_timeout_has_that_at_once() {
        let mut sessions = sessions();
        let id = sessions.open(200, CONN, 0);
        sessions.reopen_at(id, 25, LearnerId(1), 10);
        assert_eq!(sessions.poll_due(39, false), None);
        assert_eq!(sessions.poll_due(40, false), Some(Due::Expire(id)));
    }

    #[test]
    fn an_old_connection_that_ends_late_does_not_take_the_new_one_with_it() {
        let mut sessions = sessions();
        let id = sessions.open(25, CONN, 0);
        sessions.reopen(id, 25, ConnId(8), 5);
        sessions.disconnect(id, CONN, 3);
        assert_eq!(sessions.list()[0].conn, Some(ConnId(8)));
    }

    #[test]
    fn a_session_belongs_to_the_server_it_moved_to() {
        let (first, second) = (LearnerId(1), LearnerId(2));
        let mut sessions = sessions();
        let id = sessions.open(25, CONN, 0);
        assert_eq!(sessions.reopen_at(id, 25, first, 1), Some(Some(CONN)), "to be closed");
        assert_eq!(sessions.check(id, Owner::Here), Err(ErrorCode::SessionMoved));
        sessions.claim(id, Owner::Learner(second));
        assert_eq!(sessions.check(id, Owner::Learner(first)), Ok(()));
        assert_eq!(sessions.check(id, Owner::Learner(second)), Err(ErrorCode::SessionMoved));
    }

    #[test]
    fn a_new_leader_gives_everybody_a_whole_timeout() {
        let mut sessions = sessions();
        let begun = sessions.open(25, CONN, 0);
        sessions.restore(SessionId(1), 25, 0);
        sessions.set_closing(SessionId(1));
        sessions.begin_role();
        sessions.restart_timeouts(100);
        assert_eq!(sessions.check(begun, Owner::Here), Err(ErrorCode::UnknownSession));
        assert_eq!(sessions.check(SessionId(1), Owner::Here), Ok(()));
        assert_eq!(sessions.next_expiry_ms(), Some(130));
        assert_eq!(sessions.of(CONN), None);
    }
}
