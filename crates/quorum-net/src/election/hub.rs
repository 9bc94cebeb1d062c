use std::collections::BTreeMap;
use std::fmt;
use std::io;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use proto::ServerId;
use zab::wire::{HostPort, InitialMessage};

use super::peer::{Change, Peer};
use super::{ElectionEvent, ElectionSettings, speaker};
use crate::crew::Crew;
use crate::places::Places;
use crate::quit::Quit;
use net::LogRateLimiter;

/// How many servers that are no members may be connected.
const STRANGERS_MAX: usize = 100;

/// What all threads of an election port share.
pub(super) struct Hub {
    pub(super) settings: ElectionSettings,
    /// The first bytes on every connection that this server opens.
    pub(super) greeting: Vec<u8>,
    pub(super) quit: Quit,
    /// Set once an own host name resolves, or the port stops. No vote is sent before: a server
    /// that cannot listen could win the election and then not lead.
    pub(super) may_connect: OnceLock<()>,
    /// Those who accept connections.
    pub(super) listeners: Crew,
    /// All other threads.
    pub(super) crew: Crew,
    pub(super) complaints: LogRateLimiter,
    events: Arc<dyn Fn(ElectionEvent) + Send + Sync>,
    peers: Mutex<BTreeMap<ServerId, Arc<Peer>>>,
    /// For connections that have not said yet who they are.
    pub(super) places: Places,
    last_number: AtomicU64,
    next_anonymous: AtomicI64,
}

impl Hub {
    pub(super) fn new(
        settings: ElectionSettings,
        events: Arc<dyn Fn(ElectionEvent) + Send + Sync>,
    ) -> io::Result<Self> {
        let mut greeting = Vec::new();
        InitialMessage { server: settings.me, addresses: settings.addresses.clone() }
            .encode(settings.tells_all_addresses, &mut greeting);
        Ok(Hub {
            settings,
            greeting,
            quit: Quit::new()?,
            may_connect: OnceLock::new(),
            listeners: Crew::default(),
            crew: Crew::default(),
            complaints: LogRateLimiter::default(),
            events,
            peers: Mutex::default(),
            places: Places::default(),
            last_number: AtomicU64::new(0),
            next_anonymous: AtomicI64::new(-1),
        })
    }

    pub(super) fn tell(&self, event: ElectionEvent) {
        if !self.quit.is_said() {
            (self.events)(event);
        }
    }

    /// Tells what has become of the connection to a peer.
    pub(super) fn tell_changes(&self, peer: &Peer) {
        peer.tell_changes(|change| {
            self.tell(match change {
                Change::Up => ElectionEvent::LinkUp(peer.id),
                Change::Down => ElectionEvent::LinkDown(peer.id),
            });
        });
    }

    /// A number for a connection.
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

    pub(super) fn add_member(
        self: &Arc<Self>,
        id: ServerId,
        addresses: Vec<HostPort>,
    ) -> io::Result<()> {
        let peer = Arc::new(Peer::new(id, addresses));
        self.lock_peers().insert(id, peer.clone());
        speaker::start(self, peer)
    }

    /// Makes these the members. In one step: whoever connects meanwhile is either found here or finds
    /// itself among them.
    pub(super) fn set_members(
        self: &Arc<Self>,
        members: &BTreeMap<ServerId, Vec<HostPort>>,
    ) -> io::Result<()> {
        let mut peers = self.lock_peers();
        peers.retain(|id, peer| peer.configure(members.get(id).cloned().unwrap_or_default()));
        for (id, addresses) in members {
            if *id != self.settings.me && !peers.contains_key(id) {
                let peer = Arc::new(Peer::new(*id, addresses.clone()));
                speaker::start(self, peer.clone())?;
                peers.insert(*id, peer);
            }
        }
        Ok(())
    }

    /// Takes in a server that is no member, if there is room.
    pub(super) fn add_stranger(self: &Arc<Self>, id: ServerId) -> Option<Arc<Peer>> {
        let mut peers = self.lock_peers();
        // Under the lock, so that whoever says it finds all peers that there will be.
        if self.quit.is_said() || peers.len() >= self.settings.members.len() + STRANGERS_MAX {
            return None;
        }
        // It may have connected twice, or have become a member in this moment.
        if let Some(known) = peers.get(&id) {
            return Some(known.clone());
        }
        let peer = Arc::new(Peer::new(id, Vec::new()));
        speaker::start(self, peer.clone()).ok()?;
        peers.insert(id, peer.clone());
        Some(peer)
    }

    /// Forgets a peer that is over.
    pub(super) fn remove(&self, peer: &Arc<Peer>) {
        let mut peers = self.lock_peers();
        if peers.get(&peer.id).is_some_and(|known| Arc::ptr_eq(known, peer)) {
            peers.remove(&peer.id);
        }
    }

    fn lock_peers(&self) -> MutexGuard<'_, BTreeMap<ServerId, Arc<Peer>>> {
        self.peers.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl fmt::Debug for Hub {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Hub").field("settings", &self.settings).finish_non_exhaustive()
    }
}
