//! Where the core's output goes. No method may block: some are called under the tree's write lock.

use peer::{ConnId, IoBatch, Output};
use tree::{DataTree, Watches};
use zab::leader::{Item, LearnerId};
use zab::wire::FromLearner;

use crate::observe::metrics::CoreRound;

/// The I/O threads.
pub(crate) trait ClientSink: Send + Sync {
    /// Queues replies and events for an I/O thread without waking it.
    fn push(&self, io: u16, batch: IoBatch, round: CoreRound);

    fn wake(&self, io: u16);

    /// Closes the connections of all clients.
    fn disconnect_all(&self);

    /// Closes them once their requests are answered.
    fn shed_all(&self);

    /// Closes a connection whose watches hold `bytes`, to make room for others.
    fn close_for_watches(&self, conn: ConnId, bytes: usize);

    /// Users or roles have changed.
    fn users_changed(&self);

    /// Whether the tree has other limits of tenants than those in force.
    fn are_limits_outdated(&self, tree: &DataTree) -> bool;

    /// Puts the tree's limits in force.
    fn reload_limits(&self, tree: &mut DataTree, watches: &mut Watches);
}

/// The connections to the other servers.
pub(crate) trait QuorumSink: Send + Sync {
    fn send_to_learner(&self, to: LearnerId, items: Vec<Item>);

    fn send_to_leader(&self, packets: Vec<FromLearner>);

    /// Any other output for the ensemble: a vote, or a change of role or membership.
    fn control(&self, output: Output);
}
