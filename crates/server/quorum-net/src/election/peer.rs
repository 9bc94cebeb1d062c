//! The connection state machine for one other server: backoff, callbacks and duplicate ids.

use std::collections::VecDeque;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use proto::ServerId;
use zab::wire::{HostPort, Notification};

use crate::stream::Writer;

/// The bounds of the exponential backoff between connection attempts.
const BACKOFF_MIN: Duration = Duration::from_millis(100);
const BACKOFF_MAX: Duration = Duration::from_secs(3);
/// How long to wait for a callback before requesting another in the same search: Java drops its
/// current connection on every request.
const CALLBACK_TIMEOUT: Duration = Duration::from_secs(1);
/// While a connection is this new, a callback request is assumed to have crossed it, and a second
/// server with the same id is rejected.
const RECENT: Duration = Duration::from_secs(1);
/// A connection that has lasted this long resets the backoff.
const STABLE: Duration = Duration::from_secs(10);
/// Older notifications are not resent on a new connection: they belong to a finished election, and
/// would mislead a server that has just started.
const RESEND_MAX_AGE: Duration = Duration::from_secs(10);

/// The election connection state for one other server.
#[derive(Debug)]
pub(super) struct Peer {
    pub(super) id: ServerId,
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Debug)]
struct State {
    /// The addresses in the server list; empty for a non-member.
    configured: Vec<HostPort>,
    link: Option<Link>,
    /// The next notification to send.
    waiting: Option<Outgoing>,
    /// The last notification sent.
    last: Option<Outgoing>,
    /// The addresses in the server's initial message.
    announced: Vec<HostPort>,
    wants_link: bool,
    backoff: Duration,
    connect_at: Instant,
    /// A reset of the backoff has made the next attempt due, so a pending TCP connect begins anew.
    is_attempt_stale: bool,
    is_known_down: bool,
    /// Link changes that have not been emitted yet.
    changes: VecDeque<Change>,
    is_emitting: bool,
    /// The server has connected at least once. A non-member ends with its last connection.
    has_begun: bool,
    is_ended: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Change {
    Up,
    Down,
}

#[derive(Debug, Clone)]
struct Outgoing {
    notification: Notification,
    at: Instant,
}

/// An established election connection.
#[derive(Debug, Clone)]
pub(super) struct Link {
    pub(super) number: u64,
    pub(super) writing: Writer,
    /// The addresses that the other server announced; empty if unknown.
    pub(super) announced: Vec<HostPort>,
    pub(super) since: Instant,
}

/// The next task of a peer's send worker.
#[derive(Debug)]
pub(super) enum Job {
    Send(Notification, Link),
    Connect(Vec<HostPort>),
}

/// The result of [`Peer::offer`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Offered {
    Taken,
    /// Another server with the same id has just connected.
    Rejected,
    /// The peer has ended.
    Ended,
}

impl Peer {
    pub(super) fn new(id: ServerId, configured: Vec<HostPort>) -> Self {
        let state = State {
            configured,
            link: None,
            waiting: None,
            last: None,
            announced: Vec::new(),
            wants_link: false,
            backoff: Duration::ZERO,
            connect_at: Instant::now(),
            is_attempt_stale: false,
            is_known_down: false,
            changes: VecDeque::new(),
            is_emitting: false,
            has_begun: false,
            is_ended: false,
        };
        Peer { id, state: Mutex::new(state), changed: Condvar::new() }
    }

    /// Applies a membership change; `addresses` is empty for a non-member. Returns false if the
    /// peer has ended.
    pub(super) fn configure(&self, addresses: Vec<HostPort>) -> bool {
        let mut state = self.lock();
        if state.is_ended || state.configured == addresses {
            return !state.is_ended;
        }
        // The announced addresses may be stale now.
        state.announced.clear();
        state.configured = addresses;
        state.wants_link &= state.is_member();
        state.backoff = Duration::ZERO;
        state.connect_at = Instant::now();
        self.changed.notify_one();
        true
    }

    /// The addresses in the server list.
    pub(super) fn configured(&self) -> Vec<HostPort> {
        self.lock().configured.clone()
    }

    pub(super) fn send(&self, notification: Notification) {
        let mut state = self.lock();
        state.waiting = Some(Outgoing { notification, at: Instant::now() });
        state.wants_link = state.link.is_none();
        self.changed.notify_one();
    }

    pub(super) fn want_link(&self) {
        let mut state = self.lock();
        state.wants_link = state.link.is_none() && state.is_member();
        self.changed.notify_one();
    }

    /// Replaces a member's connection, unless it is new. The server is not reported as down, because
    /// nothing is known about it.
    pub(super) fn renew_link(&self) {
        let mut state = self.lock();
        if !state.is_member() {
            return;
        }
        if let Some(link) = state.link.take_if(|link| !link.is_recent()) {
            link.writing.disconnect();
            state.wants_link = true;
            state.reset_backoff();
            self.changed.notify_one();
        }
    }

    /// Also restarts a TCP connect that is older than [`BACKOFF_MIN`]: TCP has its own backoff.
    pub(super) fn reset_backoff(&self) {
        let mut state = self.lock();
        state.reset_backoff();
        state.is_attempt_stale = state.until_connect().is_zero();
        self.changed.notify_one();
    }

    pub(super) fn attempt_restarts(&self) {
        self.lock().is_attempt_stale = false;
    }

    pub(super) fn is_attempt_stale(&self) -> bool {
        self.lock().is_attempt_stale
    }

    /// Makes `link` the peer's connection, replacing any earlier one.
    pub(super) fn offer(&self, mut link: Link) -> Offered {
        let mut state = self.lock();
        if state.is_ended {
            return Offered::Ended;
        }
        if let Some(old) = &state.link {
            if old.is_recent() && differ(&old.announced, &link.announced) {
                return Offered::Rejected;
            }
            old.writing.disconnect();
        }
        if link.announced.is_empty() {
            link.announced.clone_from(&state.announced);
        }
        state.link = Some(link);
        state.has_begun = true;
        state.wants_link = false;
        state.is_known_down = false;
        state.changes.push_back(Change::Up);
        let next = state.waiting.take().or_else(|| state.last.take());
        state.waiting = next.filter(|outgoing| outgoing.at.elapsed() < RESEND_MAX_AGE);
        self.changed.notify_one();
        Offered::Taken
    }

    /// Handles the callback request of a server with a lower id. Returns whether another server
    /// with the same id is connected.
    pub(super) fn callback_requested(&self, announced: Vec<HostPort>) -> bool {
        let mut state = self.lock();
        let mut is_duplicate = false;
        if let Some(link) = &state.link {
            is_duplicate = differ(&link.announced, &announced);
            if link.is_recent() {
                return is_duplicate;
            }
            link.writing.disconnect();
            state.link = None;
        }
        state.announced = announced;
        state.wants_link = true;
        state.has_begun = true;
        // The server is up again.
        state.reset_backoff();
        self.changed.notify_one();
        is_duplicate
    }

    /// Records the end of a connection; returns whether it was the current one.
    pub(super) fn lost(&self, number: u64, me: ServerId) -> bool {
        let mut state = self.lock();
        let Some(link) = state.link.take_if(|link| link.number == number) else { return false };
        if link.since.elapsed() >= STABLE {
            state.backoff = Duration::ZERO;
        }
        // The server with the higher id reconnects.
        state.wants_link = state.is_member() && self.id < me && !state.is_ended;
        state.is_known_down = true;
        state.changes.push_back(Change::Down);
        self.changed.notify_one();
        true
    }

    /// Records a failed connection attempt. A non-member is not retried.
    pub(super) fn unreachable(&self) {
        let mut state = self.lock();
        state.wants_link &= state.is_member();
        if state.link.is_none() && !std::mem::replace(&mut state.is_known_down, true) {
            state.changes.push_back(Change::Down);
        }
    }

    /// Emits link changes in order, without holding the lock. If another thread is already
    /// emitting, that thread also emits the new changes.
    pub(super) fn emit_changes(&self, emit: impl Fn(Change)) {
        let mut state = self.lock();
        if std::mem::replace(&mut state.is_emitting, true) {
            return;
        }
        while let Some(change) = state.changes.pop_front() {
            drop(state);
            emit(change);
            state = self.lock();
        }
        state.is_emitting = false;
    }

    /// Records that this server has requested a callback.
    pub(super) fn requested_callback(&self) {
        let mut state = self.lock();
        state.backoff = state.backoff.max(CALLBACK_TIMEOUT);
        state.connect_at = Instant::now() + state.backoff;
    }

    /// Whether a connection attempt is still needed.
    pub(super) fn wants_link(&self) -> bool {
        let state = self.lock();
        state.wants_link && !state.is_ended
    }

    /// Waits for the next job; `None` once the peer has ended.
    pub(super) fn next_job(&self) -> Option<Job> {
        let mut state = self.lock();
        while !state.is_ended {
            let timeout = if state.link.is_some() {
                if let Some(job) = state.next_send() {
                    return Some(job);
                }
                None
            } else if state.wants_link {
                match state.until_connect() {
                    Duration::ZERO => return Some(Job::Connect(state.addresses())),
                    backoff => Some(backoff),
                }
            } else if state.is_member() || !state.has_begun {
                None
            } else {
                break;
            };
            state = self.wait(state, timeout);
        }
        state.is_ended = true;
        None
    }

    /// Ends the peer and closes its connection.
    pub(super) fn end(&self) {
        let mut state = self.lock();
        state.is_ended = true;
        if let Some(link) = &state.link {
            link.writing.disconnect();
        }
        self.changed.notify_one();
    }

    fn wait<'a>(
        &self,
        state: MutexGuard<'a, State>,
        timeout: Option<Duration>,
    ) -> MutexGuard<'a, State> {
        match timeout {
            None => self.changed.wait(state).unwrap_or_else(PoisonError::into_inner),
            Some(timeout) => {
                self.changed.wait_timeout(state, timeout).unwrap_or_else(PoisonError::into_inner).0
            }
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn is_member(&self) -> bool {
        !self.configured.is_empty()
    }

    /// Allows the next attempt as soon as [`BACKOFF_MIN`] has passed since the last one.
    fn reset_backoff(&mut self) {
        let backoff = self.backoff.min(BACKOFF_MIN);
        self.connect_at -= self.backoff - backoff;
        self.backoff = backoff;
    }

    /// The addresses to try, announced ones first. Each call doubles the backoff.
    fn addresses(&mut self) -> Vec<HostPort> {
        self.backoff = (self.backoff * 2).clamp(BACKOFF_MIN, BACKOFF_MAX);
        self.connect_at = Instant::now() + self.backoff;
        self.is_attempt_stale = false;
        let mut addresses = self.announced.clone();
        let others = self.configured.iter().filter(|address| !self.announced.contains(address));
        addresses.extend(others.cloned());
        addresses
    }

    fn next_send(&mut self) -> Option<Job> {
        let link = self.link.clone()?;
        let outgoing = self.waiting.take()?;
        let job = Job::Send(outgoing.notification.clone(), link);
        self.last = Some(outgoing);
        Some(job)
    }

    fn until_connect(&self) -> Duration {
        self.connect_at.saturating_duration_since(Instant::now())
    }
}

impl Link {
    fn is_recent(&self) -> bool {
        self.since.elapsed() < RECENT
    }
}

/// Whether the announced addresses show that these are two different servers.
fn differ(one: &[HostPort], other: &[HostPort]) -> bool {
    !one.is_empty() && !other.is_empty() && one != other
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::stream::{HandshakeLimit, Stream};
    use std::net::{TcpListener, TcpStream};

    fn link(number: u64, port: u16, since: Instant) -> Link {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let socket = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let limit = HandshakeLimit { timeout: Duration::ZERO, is_wanted: &|| true };
        let stream = Stream::accepted(socket, false, None, &limit).unwrap();
        let Stream { writing, .. } = stream;
        Link { number, writing, announced: announced(port), since }
    }

    fn announced(port: u16) -> Vec<HostPort> {
        vec![HostPort { host: "127.0.0.1".to_owned(), port }]
    }

    #[test]
    fn of_two_servers_with_one_id_the_second_waits() {
        let hour = Duration::from_secs(3600);
        let recent = Instant::now() + hour;
        let peer = Peer::new(ServerId(3), announced(1));
        assert_eq!(peer.offer(link(1, 1, recent)), Offered::Taken);
        assert_eq!(peer.offer(link(2, 2, recent)), Offered::Rejected);
        // The same server may reconnect at any time.
        assert_eq!(peer.offer(link(3, 1, Instant::now() - 2 * RECENT)), Offered::Taken);
        // An old connection may be dead, so it is replaced.
        assert_eq!(peer.offer(link(4, 2, recent)), Offered::Taken);
        assert!(!peer.lost(3, ServerId(9)));
        assert!(peer.lost(4, ServerId(9)));
    }

    #[test]
    fn a_callback_request_that_crosses_a_new_connection_is_ignored() {
        let peer = Peer::new(ServerId(1), announced(1));
        let recent = Instant::now() + Duration::from_secs(3600);
        peer.offer(link(1, 1, recent));
        assert!(!peer.callback_requested(announced(1)));
        assert!(peer.callback_requested(announced(2)));
        assert!(!peer.wants_link());
        peer.offer(link(2, 1, Instant::now() - 2 * RECENT));
        assert!(!peer.callback_requested(announced(1)));
        assert!(peer.wants_link());
    }

    #[test]
    fn only_an_old_connection_is_renewed() {
        let hour = Duration::from_secs(3600);
        let peer = Peer::new(ServerId(1), announced(1));
        peer.offer(link(1, 1, Instant::now() + hour));
        peer.renew_link();
        assert!(!peer.wants_link(), "it is new");
        peer.offer(link(2, 1, Instant::now() - 2 * RECENT));
        peer.renew_link();
        assert!(matches!(peer.next_job(), Some(Job::Connect(_))));
        assert!(!peer.lost(2, ServerId(9)), "its end does not make the server count as down");
    }

    #[test]
    fn a_reset_ends_the_backoff_of_a_peer_that_requests_no_callback() {
        let peer = Peer::new(ServerId(1), announced(1));
        (0..10).for_each(|_| drop(peer.lock().addresses()));
        peer.reset_backoff();
        assert!(peer.lock().until_connect() <= BACKOFF_MIN);
        peer.lock().addresses();
        assert_eq!(peer.lock().backoff, 2 * BACKOFF_MIN);
    }

    #[test]
    fn a_reset_restarts_an_old_attempt_but_no_recent_or_later_one() {
        let peer = Peer::new(ServerId(1), announced(1));
        peer.lock().addresses();
        peer.lock().connect_at += Duration::from_secs(3600);
        peer.reset_backoff();
        assert!(!peer.is_attempt_stale());
        peer.lock().connect_at = Instant::now();
        peer.reset_backoff();
        assert!(peer.is_attempt_stale());
        peer.lock().addresses();
        assert!(!peer.is_attempt_stale());
    }

    #[test]
    fn backoff_grows_until_the_peer_requests_a_callback() {
        let peer = Peer::new(ServerId(1), announced(1));
        peer.want_link();
        assert!(matches!(peer.next_job(), Some(Job::Connect(to)) if to == announced(1)));
        (0..10).for_each(|_| drop(peer.lock().addresses()));
        assert_eq!(peer.lock().backoff, BACKOFF_MAX);
        peer.callback_requested(announced(2));
        assert_eq!(peer.lock().backoff, BACKOFF_MIN);
        assert!(peer.lock().until_connect() <= BACKOFF_MIN);
        let to = peer.lock().addresses();
        assert_eq!(to, [announced(2), announced(1)].concat());
    }

    #[test]
    fn a_member_that_moves_is_called_at_its_new_address() {
        let peer = Peer::new(ServerId(1), announced(1));
        peer.want_link();
        peer.configure(announced(2));
        assert!(matches!(peer.next_job(), Some(Job::Connect(to)) if to == announced(2)));
        // A removed member is served until its connection ends, and not reconnected.
        peer.offer(link(1, 2, Instant::now()));
        peer.configure(Vec::new());
        assert!(peer.lost(1, ServerId(9)));
        assert!(peer.next_job().is_none());
    }

    #[test]
    fn changes_are_emitted_in_order_even_reentrantly() {
        let peer = Peer::new(ServerId(1), announced(1));
        peer.offer(link(1, 1, Instant::now()));
        let emitted = Mutex::new(Vec::new());
        peer.emit_changes(|change| {
            emitted.lock().unwrap().push(change);
            peer.lost(1, ServerId(2));
            peer.emit_changes(|_| panic!("somebody is telling already"));
        });
        assert_eq!(*emitted.lock().unwrap(), [Change::Up, Change::Down]);
    }
}
