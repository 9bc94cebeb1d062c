//! Adds and removes the peers of an election port, each with its send worker.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use proto::ServerId;
use zab::wire::HostPort;

use super::context::ElectionContext;
use super::peer::Peer;
use super::send_worker;

/// The limit of connected non-members.
const NON_MEMBERS_MAX: usize = 100;

pub(super) fn add_member(
    context: &Arc<ElectionContext>,
    id: ServerId,
    addresses: Vec<HostPort>,
) -> io::Result<()> {
    let peer = Arc::new(Peer::new(id, addresses));
    context.lock_peers().insert(id, peer.clone());
    send_worker::start(context, peer)
}

/// Replaces the members atomically, so that a concurrent connection never creates a second peer.
pub(super) fn set_members(
    context: &Arc<ElectionContext>,
    members: &BTreeMap<ServerId, Vec<HostPort>>,
) -> io::Result<()> {
    let mut peers = context.lock_peers();
    peers.retain(|id, peer| peer.configure(members.get(id).cloned().unwrap_or_default()));
    for (id, addresses) in members {
        if *id != context.settings.me && !peers.contains_key(id) {
            let peer = Arc::new(Peer::new(*id, addresses.clone()));
            send_worker::start(context, peer.clone())?;
            peers.insert(*id, peer);
        }
    }
    Ok(())
}

/// Adds a non-member, unless the limit is reached.
pub(super) fn add_non_member(context: &Arc<ElectionContext>, id: ServerId) -> Option<Arc<Peer>> {
    let mut peers = context.lock_peers();
    // Checked under the lock, so that `stop` sees every peer.
    if context.shutdown.is_triggered()
        || peers.len() >= context.settings.members.len() + NON_MEMBERS_MAX
    {
        return None;
    }
    // It may have connected twice, or just have become a member.
    if let Some(known) = peers.get(&id) {
        return Some(known.clone());
    }
    let peer = Arc::new(Peer::new(id, Vec::new()));
    send_worker::start(context, peer.clone()).ok()?;
    peers.insert(id, peer.clone());
    Some(peer)
}
