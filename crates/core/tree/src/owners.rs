use std::collections::{BTreeMap, BTreeSet};

use proto::{EphemeralRules, EphemeralType, SessionId};

use crate::memory::OWNED_ID_BYTES;

/// A session's entry, and the first node of its set.
const SESSION_BYTES: usize = 112;

/// How far a sweep of containers and TTL nodes has come; the default is its beginning.
#[derive(Debug, Clone, Copy, Default)]
pub struct SweepCursor {
    container: u32,
    ttl: u32,
}

/// How far a scan of all ephemerals has come; the default is its beginning.
#[derive(Debug, Clone, Copy)]
pub struct EphemeralCursor {
    session: SessionId,
    node: u32,
}

impl Default for EphemeralCursor {
    fn default() -> Self {
        EphemeralCursor { session: SessionId(i64::MIN), node: 0 }
    }
}

/// The nodes that are deleted automatically: ephemerals, containers and TTL nodes.
pub(crate) struct Owners {
    rules: EphemeralRules,
    /// A session stays listed when its last ephemeral is deleted, until it closes; `dump` and
    /// the metrics of ZooKeeper show it so.
    sessions: BTreeMap<SessionId, BTreeSet<u32>>,
    containers: BTreeSet<u32>,
    ttls: BTreeSet<u32>,
    ephemeral_count: usize,
}

impl Owners {
    pub(crate) fn new(rules: EphemeralRules) -> Self {
        Owners {
            rules,
            sessions: BTreeMap::new(),
            containers: BTreeSet::new(),
            ttls: BTreeSet::new(),
            ephemeral_count: 0,
        }
    }

    /// What `owner` means. An owner with an unknown extended feature counts as a session.
    pub(crate) fn kind(&self, owner: i64) -> EphemeralType {
        self.rules.classify(owner).unwrap_or(EphemeralType::Session)
    }

    pub(crate) fn add(&mut self, owner: i64, id: u32) {
        match self.kind(owner) {
            EphemeralType::Void => {}
            EphemeralType::Container => {
                self.containers.insert(id);
            }
            EphemeralType::Ttl(_) => {
                self.ttls.insert(id);
            }
            EphemeralType::Session => {
                if self.sessions.entry(SessionId(owner)).or_default().insert(id) {
                    self.ephemeral_count += 1;
                }
            }
        }
    }

    pub(crate) fn remove(&mut self, owner: i64, id: u32) {
        match self.kind(owner) {
            EphemeralType::Void => {}
            EphemeralType::Container => {
                self.containers.remove(&id);
            }
            EphemeralType::Ttl(_) => {
                self.ttls.remove(&id);
            }
            EphemeralType::Session => {
                let session = self.sessions.get_mut(&SessionId(owner));
                if session.is_some_and(|nodes| nodes.remove(&id)) {
                    self.ephemeral_count -= 1;
                }
            }
        }
    }

    /// Forgets a session that has no ephemerals left.
    pub(crate) fn close(&mut self, session: SessionId) {
        if self.sessions.get(&session).is_some_and(BTreeSet::is_empty) {
            self.sessions.remove(&session);
        }
    }

    pub(crate) fn ephemerals(&self, session: SessionId) -> impl Iterator<Item = u32> {
        self.sessions.get(&session).into_iter().flatten().copied()
    }

    pub(crate) fn all_ephemerals(
        &self,
        from: EphemeralCursor,
    ) -> impl Iterator<Item = (u32, EphemeralCursor)> {
        self.sessions.range(from.session..).flat_map(move |(&session, nodes)| {
            let first = if session == from.session { from.node } else { 0 };
            nodes.range(first..).map(move |&id| (id, EphemeralCursor { session, node: id + 1 }))
        })
    }

    pub(crate) fn ephemeral_count_of(&self, session: SessionId) -> usize {
        self.sessions.get(&session).map_or(0, BTreeSet::len)
    }

    pub(crate) fn sessions(&self) -> impl Iterator<Item = SessionId> {
        self.sessions.keys().copied()
    }

    pub(crate) fn containers(&self) -> impl Iterator<Item = u32> {
        self.containers.iter().copied()
    }

    pub(crate) fn container_count(&self) -> usize {
        self.containers.len()
    }

    pub(crate) fn ttl_count(&self) -> usize {
        self.ttls.len()
    }

    pub(crate) fn ttls(&self) -> impl Iterator<Item = u32> {
        self.ttls.iter().copied()
    }

    pub(crate) fn sweep(&self, from: SweepCursor) -> impl Iterator<Item = (u32, SweepCursor)> {
        let containers = self.containers.range(from.container..);
        let containers = containers.map(|&id| (id, SweepCursor { container: id + 1, ttl: 0 }));
        let ttls = self.ttls.range(from.ttl..);
        containers.chain(ttls.map(|&id| (id, SweepCursor { container: u32::MAX, ttl: id + 1 })))
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        let ids = self.ephemeral_count + self.containers.len() + self.ttls.len();
        ids * OWNED_ID_BYTES + self.sessions.len() * SESSION_BYTES
    }

    pub(crate) fn ephemeral_count(&self) -> usize {
        self.ephemeral_count
    }
}
