//! Installs recovered data, at start-up and after a resynchronization.

use std::sync::Arc;
use std::time::Duration;

use config::Config;
use peer::{Peer, Restored};
use persistence::{Files, Loaded, MemberOptions};
use proto::{ServerId, SessionId};
use storage::DataDirs;
use storage::vfs::Vfs;
use tracing::info;
use tree::DataTree;

use super::tree_builder;
use crate::clock::wall_ms;
use crate::observe::metrics::{Basic, Counter};
use crate::settings;
use crate::shared::Shared;

/// The files of a server in `dirs`.
pub(crate) fn files(config: &Config, vfs: Arc<dyn Vfs>, dirs: DataDirs, seed: u64) -> Files {
    settings::files(config, vfs, dirs, seed, tree_builder::feed)
}

/// Session ids begin at the wall clock, so that none repeats after a restart.
pub(crate) fn first_session(server: ServerId) -> SessionId {
    proto::session::first_id(server, wall_ms())
}

/// The peer of a standalone server, over a loaded tree.
pub(crate) fn standalone_peer(
    shared: &Shared,
    io_threads: u16,
    restored: Restored,
    seed: u64,
) -> Peer {
    let settings = settings::peer(&shared.config, io_threads, shared.limits, seed);
    let session = first_session(settings.server);
    Peer::new(settings, shared.rules.clone(), restored, session, shared.clock.now())
}

/// Frees the tree before another is loaded, so that memory for one is enough.
pub(crate) fn free_tree(shared: &Shared) {
    let empty = DataTree::new(shared.tree().options());
    // Its users and roles stay in force meanwhile.
    let old = std::mem::replace(&mut *shared.tree_mut(), empty);
    // Freeing is slow, so it happens outside the lock.
    drop(old);
}

/// Installs a tree that was loaded in `took`. Returns the state that the peer needs.
pub(crate) fn share(shared: &Shared, loaded: Loaded, took: Duration) -> Restored {
    let Loaded { mut tree, restored, recovered } = loaded;
    let took_ms = took.as_millis() as i64;
    let txns = recovered.txns_replayed;
    info!(
        "loaded {} nodes and {} sessions up to {} in {took_ms} ms, {txns} transactions of them from \
         logs",
        tree.node_count(),
        restored.sessions.len(),
        restored.last_zxid,
    );
    let metrics = &shared.metrics;
    metrics.count(Counter::DigestMismatchesCount, tree.digest_mismatches() as i64);
    shared.swap_tree(&mut tree);
    metrics.basic(Basic::Dbinittime).add(took_ms);
    metrics.basic(Basic::StartupSnapLoadTime).add(took_ms);
    if txns > 0 {
        metrics.basic(Basic::StartupTxnsLoaded).add(txns as i64);
        metrics.basic(Basic::StartupTxnsLoadTime).add(took_ms);
    }
    restored
}

/// How a member treats damaged and empty directories.
pub(crate) fn member_options(config: &Config) -> MemberOptions {
    let ensemble = &config.ensemble;
    let is_other = |member: &&config::Member| ensemble.my_id.is_none_or(|me| me.0 != member.id.0);
    MemberOptions {
        is_only_voter: !ensemble.membership.voters().any(|member| is_other(&member)),
        empty_votes: config.extensions.empty_server_votes,
        needs_all_voters: config.extensions.bootstrap_needs_all_voters,
    }
}
