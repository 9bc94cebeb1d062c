//! The syncs that a leader has yet to answer.
//!
//! An answer does not name its sync, so those of one server are answered in order. They do not wait
//! for the syncs of another server.

use std::collections::{BTreeMap, VecDeque};

use proto::Zxid;

use super::LearnerId;

/// A pending sync.
#[derive(Debug, Clone)]
pub(super) struct Barrier {
    /// The learner that has forwarded it; `None` is this server.
    pub(super) asker: Option<LearnerId>,
    /// What must be committed.
    pub(super) upto: Zxid,
    /// The last proposal before it.
    pub(super) proposed: Zxid,
    /// How many PINGs each learner must have answered.
    pub(super) pongs: BTreeMap<LearnerId, u64>,
}

/// The pending syncs of each asker, oldest first. No queue is empty.
#[derive(Debug, Clone, Default)]
pub(super) struct Syncs(BTreeMap<Option<LearnerId>, VecDeque<Barrier>>);

impl Syncs {
    pub(super) fn push(&mut self, sync: Barrier) {
        self.0.entry(sync.asker).or_default().push_back(sync);
    }

    /// The oldest sync of one asker.
    pub(super) fn first_of(&self, asker: Option<LearnerId>) -> Option<&Barrier> {
        self.0.get(&asker)?.front()
    }

    /// The oldest sync of each asker.
    pub(super) fn firsts(&self) -> impl Iterator<Item = &Barrier> {
        self.0.values().filter_map(VecDeque::front)
    }

    /// Takes the oldest sync of one asker.
    pub(super) fn pop(&mut self, asker: Option<LearnerId>) -> Option<Barrier> {
        let queue = self.0.get_mut(&asker)?;
        let oldest = queue.pop_front();
        if queue.is_empty() {
            self.0.remove(&asker);
        }
        oldest
    }

    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = &mut Barrier> {
        self.0.values_mut().flatten()
    }

    pub(super) fn len(&self) -> usize {
        self.0.values().map(VecDeque::len).sum()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}
