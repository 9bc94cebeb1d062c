use std::collections::BTreeMap;
use std::fmt;
use std::io;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use proto::ServerId;
use zab::wire::InitialMessage;

use super::forwarding::Forwards;
use super::peer::{Change, Peer};
use super::{ElectionEvent, ElectionSettings};
use crate::handshake_slots::HandshakeSlots;
use crate::shutdown::Shutdown;
use crate::thread_group::ThreadGroup;
use net::LogRateLimiter;

/// What all threads of an election port share.
pub(super) struct ElectionContext {
    pub(super) settings: ElectionSettings,
    /// The first bytes on every connection that this server opens.
    pub(super) initial_message: Vec<u8>,
    pub(super) shutdown: Shutdown,
    /// Set once an own host name resolves, or the port stops. No vote is sent before: a server
    /// that cannot listen could win the election and then not lead.
    pub(super) may_connect: OnceLock<()>,
    /// The threads that accept connections.
    pub(super) listeners: ThreadGroup,
    /// All other threads.
    pub(super) threads: ThreadGroup,
    pub(super) log_limiter: LogRateLimiter,
    events: Arc<dyn Fn(ElectionEvent) + Send + Sync>,
    peers: Mutex<BTreeMap<ServerId, Arc<Peer>>>,
    /// Limits the connections that have not completed their handshake.
    pub(super) slots: HandshakeSlots,
    pub(super) forwards: Forwards,
    last_number: AtomicU64,
    next_anonymous: AtomicI64,
}

impl ElectionContext {
    pub(super) fn new(
        settings: ElectionSettings,
        events: Arc<dyn Fn(ElectionEvent) + Send + Sync>,
    ) -> io::Result<Self> {
        let mut initial_message = Vec::new();
        InitialMessage { server: settings.me, addresses: settings.addresses.clone() }
            .encode(settings.announces_all_addresses, &mut initial_message);
        Ok(ElectionContext {
            settings,
            initial_message,
            shutdown: Shutdown::new()?,
            may_connect: OnceLock::new(),
            listeners: ThreadGroup::default(),
            threads: ThreadGroup::default(),
            log_limiter: LogRateLimiter::default(),
            events,
            peers: Mutex::default(),
            slots: HandshakeSlots::default(),
            forwards: Forwards::default(),
            last_number: AtomicU64::new(0),
            next_anonymous: AtomicI64::new(-1),
        })
    }

    pub(super) fn emit(&self, event: ElectionEvent) {
        if !self.shutdown.is_triggered() {
            self.forwards.observe(&event);
            (self.events)(event);
        }
    }

    /// Emits the pending link changes of a peer.
    pub(super) fn emit_changes(&self, peer: &Peer) {
        peer.emit_changes(|change| {
            self.emit(match change {
                Change::Up => ElectionEvent::LinkUp(peer.id),
                Change::Down => ElectionEvent::LinkDown(peer.id),
            });
        });
    }

    /// A unique connection number.
    pub(super) fn next_number(&self) -> u64 {
        self.last_number.fetch_add(1, Relaxed) + 1
    }

    /// An id for an observer that has none.
    pub(super) fn next_anonymous(&self) -> ServerId {
        ServerId(self.next_anonymous.fetch_sub(1, Relaxed))
    }

    pub(super) fn peer(&self, id: ServerId) -> Option<Arc<Peer>> {
        self.lock_peers().get(&id).cloned()
    }

    pub(super) fn peers(&self) -> Vec<Arc<Peer>> {
        self.lock_peers().values().cloned().collect()
    }

    /// Removes a peer that has ended.
    pub(super) fn remove(&self, peer: &Arc<Peer>) {
        let mut peers = self.lock_peers();
        if peers.get(&peer.id).is_some_and(|known| Arc::ptr_eq(known, peer)) {
            peers.remove(&peer.id);
        }
    }

    pub(super) fn lock_peers(&self) -> MutexGuard<'_, BTreeMap<ServerId, Arc<Peer>>> {
        self.peers.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl fmt::Debug for ElectionContext {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Context").field("settings", &self.settings).finish_non_exhaustive()
    }
}
