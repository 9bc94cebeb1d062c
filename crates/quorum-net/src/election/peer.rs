use std::collections::VecDeque;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use proto::ServerId;
use zab::wire::{HostPort, Notification};

use crate::stream::Writer;

/// The pauses between attempts to connect double from the first to the last of these.
const BACKOFF_MIN: Duration = Duration::from_millis(100);
const BACKOFF_MAX: Duration = Duration::from_secs(3);
/// How long a server that was knocked at may take to call back before it is knocked at again:
/// Java drops the connection it has for every knock.
const CALLBACK_TIMEOUT: Duration = Duration::from_secs(1);
/// Within this time after a connection was made a knock has crossed it on its way, and another
/// server that says it is the same one is the one that is turned away.
const YOUNG: Duration = Duration::from_secs(1);
/// A connection that lived this long is no sign of a storm.
const STABLE: Duration = Duration::from_secs(10);
/// What was said longer ago is not said again on a new connection: it is about an election that
/// is over, and a server that has just started would believe it.
const REPEAT_MAX_AGE: Duration = Duration::from_secs(10);

/// Another server, as far as its election connection goes.
#[derive(Debug)]
pub(super) struct Peer {
    pub(super) id: ServerId,
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Debug)]
struct State {
    /// Where the server list has it; empty for a server that is no member.
    configured: Vec<HostPort>,
    link: Option<Link>,
    /// What is to be said.
    waiting: Option<Outgoing>,
    /// What was said last.
    last: Option<Outgoing>,
    /// Where the server says that it listens.
    announced: Vec<HostPort>,
    wants_link: bool,
    backoff: Duration,
    connect_at: Instant,
    is_known_down: bool,
    /// What has become of the connection and was not told yet.
    changes: VecDeque<Change>,
    is_emitting: bool,
    /// It was in touch, or is a member: a stranger is served until its last connection ends.
    has_begun: bool,
    is_over: bool,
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

/// A connection that votes travel on.
#[derive(Debug, Clone)]
pub(super) struct Link {
    pub(super) number: u64,
    pub(super) writing: Writer,
    /// Where the other server says that it listens; empty if it was not asked.
    pub(super) announced: Vec<HostPort>,
    pub(super) since: Instant,
}

/// What the thread of a peer has to do.
#[derive(Debug)]
pub(super) enum Job {
    Send(Notification, Link),
    Connect(Vec<HostPort>),
}

/// What became of a connection that was offered.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Offered {
    Taken,
    /// Another server with the same id has just connected.
    Rejected,
    /// The peer is not served any more.
    Over,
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
            is_known_down: false,
            changes: VecDeque::new(),
            is_emitting: false,
            has_begun: false,
            is_over: false,
        };
        Peer { id, state: Mutex::new(state), changed: Condvar::new() }
    }

    /// The server list has changed: the peer may have moved, become a member, or be none any more.
    /// False if this one is not served any more.
    pub(super) fn configure(&self, addresses: Vec<HostPort>) -> bool {
        let mut state = self.lock();
        if state.is_over || state.configured == addresses {
            return !state.is_over;
        }
        // What it said of itself before may be what has changed.
        state.announced.clear();
        state.configured = addresses;
        state.wants_link &= state.is_member();
        state.backoff = Duration::ZERO;
        state.connect_at = Instant::now();
        self.changed.notify_one();
        true
    }

    /// Where the server list has it.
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

    /// The server has a bigger id, or this one has called it: from now on this is its connection.
    pub(super) fn offer(&self, mut link: Link) -> Offered {
        let mut state = self.lock();
        if state.is_over {
            return Offered::Over;
        }
        if let Some(old) = &state.link {
            if old.is_young() && differ(&old.announced, &link.announced) {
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
        state.waiting = next.filter(|outgoing| outgoing.at.elapsed() < REPEAT_MAX_AGE);
        self.changed.notify_one();
        Offered::Taken
    }

    /// A server with a smaller id wants to be called; it knows of no connection. Gives whether
    /// another one that says it is the same has one.
    pub(super) fn callback_requested(&self, announced: Vec<HostPort>) -> bool {
        let mut state = self.lock();
        let mut is_duplicate = false;
        if let Some(link) = &state.link {
            is_duplicate = differ(&link.announced, &announced);
            if link.is_young() {
                return is_duplicate;
            }
            link.writing.disconnect();
            state.link = None;
        }
        state.announced = announced;
        state.wants_link = true;
        state.has_begun = true;
        // It is there again, so the pauses of the time before are over.
        let backoff = state.backoff.min(BACKOFF_MIN);
        let saved = state.backoff - backoff;
        state.connect_at -= saved;
        state.backoff = backoff;
        self.changed.notify_one();
        is_duplicate
    }

    /// Whether it was still this connection that has ended.
    pub(super) fn lost(&self, number: u64, me: ServerId) -> bool {
        let mut state = self.lock();
        let Some(link) = state.link.take_if(|link| link.number == number) else { return false };
        if link.since.elapsed() >= STABLE {
            state.backoff = Duration::ZERO;
        }
        // Whoever opens the connections opens the next one.
        state.wants_link = state.is_member() && self.id < me && !state.is_over;
        state.is_known_down = true;
        state.changes.push_back(Change::Down);
        self.changed.notify_one();
        true
    }

    /// Nothing answers. A stranger is not tried again.
    pub(super) fn unreachable(&self) {
        let mut state = self.lock();
        state.wants_link &= state.is_member();
        if state.link.is_none() && !std::mem::replace(&mut state.is_known_down, true) {
            state.changes.push_back(Change::Down);
        }
    }

    /// Tells what has become of the connection, in order and with no lock held. What changes
    /// while another thread is at it is told there.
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

    /// It was asked to call back.
    pub(super) fn requested_callback(&self) {
        let mut state = self.lock();
        state.backoff = state.backoff.max(CALLBACK_TIMEOUT);
        state.connect_at = Instant::now() + state.backoff;
    }

    /// Whether an attempt to connect still makes sense.
    pub(super) fn wants_link(&self) -> bool {
        let state = self.lock();
        state.wants_link && !state.is_over
    }

    /// Waits for something to do; `None` when there will be nothing any more.
    pub(super) fn next_job(&self) -> Option<Job> {
        let mut state = self.lock();
        while !state.is_over {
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
        state.is_over = true;
        None
    }

    /// Closes its connection for good.
    pub(super) fn end(&self) {
        let mut state = self.lock();
        state.is_over = true;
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

    /// Where to try, the last word of the server itself first; each attempt makes the next pause
    /// longer.
    fn addresses(&mut self) -> Vec<HostPort> {
        self.backoff = (self.backoff * 2).clamp(BACKOFF_MIN, BACKOFF_MAX);
        self.connect_at = Instant::now() + self.backoff;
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
    fn is_young(&self) -> bool {
        self.since.elapsed() < YOUNG
    }
}

/// Whether two servers cannot be the same one by where they say that they listen.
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
        let young = Instant::now() + hour;
        let peer = Peer::new(ServerId(3), announced(1));
        assert_eq!(peer.offer(link(1, 1, young)), Offered::Taken);
        assert_eq!(peer.offer(link(2, 2, young)), Offered::Rejected);
        // The same server may connect as often as it likes.
        assert_eq!(peer.offer(link(3, 1, Instant::now() - 2 * YOUNG)), Offered::Taken);
        // Nobody knows whether the old connection still has somebody at its end.
        assert_eq!(peer.offer(link(4, 2, young)), Offered::Taken);
        assert!(!peer.lost(3, ServerId(9)));
        assert!(peer.lost(4, ServerId(9)));
    }

    #[test]
    fn a_knock_that_crosses_a_call_is_no_wish_for_another() {
        let peer = Peer::new(ServerId(1), announced(1));
        let young = Instant::now() + Duration::from_secs(3600);
        peer.offer(link(1, 1, young));
        assert!(!peer.callback_requested(announced(1)));
        assert!(peer.callback_requested(announced(2)));
        assert!(!peer.wants_link());
        peer.offer(link(2, 1, Instant::now() - 2 * YOUNG));
        assert!(!peer.callback_requested(announced(1)));
        assert!(peer.wants_link());
    }
    #[test]
    fn pauses_grow_until_there_is_a_sign_of_life() {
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
        // Who is no member any more is served until its connection ends, and not called.
        peer.offer(link(1, 2, Instant::now()));
        peer.configure(Vec::new());
        assert!(peer.lost(1, ServerId(9)));
        assert!(peer.next_job().is_none());
    }

    #[test]
    fn changes_are_told_in_order_even_from_inside() {
        let peer = Peer::new(ServerId(1), announced(1));
        peer.offer(link(1, 1, Instant::now()));
        let told = Mutex::new(Vec::new());
        peer.emit_changes(|change| {
            told.lock().unwrap().push(change);
            peer.lost(1, ServerId(2));
            peer.emit_changes(|_| panic!("somebody is telling already"));
        });
        assert_eq!(*told.lock().unwrap(), [Change::Up, Change::Down]);
    }
}
