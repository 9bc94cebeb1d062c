//! The metrics of the memory budget.

use peer::Peer;

use crate::control::ServerHandle;
use crate::observe::metrics::{Number, Reading, Readings};

/// Adds the usage of each class, their sum and the limit, which is 0 if there is none.
pub(super) fn read(server: &ServerHandle, readings: &mut Readings) {
    let own = server.query_core(Peer::memory).unwrap_or_default();
    let usage = server.memory();
    let connections = usage.connections();
    let (tree, snapshot, first_changes) = {
        let tree = server.tree();
        (tree.memory_bytes(), tree.snapshot_bytes(), usage.first_changes(&tree))
    };
    let classes = [
        ("memory_tree_bytes", tree),
        ("memory_snapshot_bytes", snapshot),
        ("memory_watches_bytes", server.watches().memory_bytes()),
        ("memory_sessions_bytes", own.sessions),
        ("memory_connections_bytes", connections.connections + usage.requests() + own.held),
        ("memory_unsent_bytes", connections.unsent + own.events),
        ("memory_reserved_bytes", usage.reserved() + first_changes),
    ];
    let totals = [
        ("memory_used_bytes", classes.iter().map(|(_, bytes)| bytes).sum()),
        ("memory_limit_bytes", usage.limit().unwrap_or(0)),
    ];
    let gauge = |(name, bytes): (_, usize)| (name, Reading::Gauge(Number::Whole(bytes as i64)));
    readings.extend(classes.into_iter().chain(totals).map(gauge));
}
