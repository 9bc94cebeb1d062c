//! Finds the sessions that use a path.

use std::collections::BTreeSet;
use std::thread;

use proto::WatcherKind;
use proto::path::path_prefixes;
use tree::WatcherSearch;

use super::load_report::Connected;
use crate::observe::load::{LoadHistory, subtrees};
use crate::shared::Shared;

/// The sessions that own an ephemeral at a path that begins with `text`, watch such a path, or have
/// asked for one in the last seconds.
pub(super) fn find(
    shared: &Shared,
    history: &LoadHistory,
    connected: &[Connected],
    text: &str,
) -> BTreeSet<String> {
    if !text.starts_with('/') {
        return BTreeSet::new();
    }
    let mut sessions = BTreeSet::new();
    let prefix = text.trim_end_matches('/');
    // The requests for a deep node are recorded for its ancestor.
    let recorded = subtrees(prefix.as_bytes()).last().unwrap_or(prefix);
    for interval in history.since(0) {
        let uses = interval.uses.iter().filter(|((_, path), _)| path.starts_with(recorded));
        sessions.extend(uses.map(|((session, _), _)| *session));
    }
    let mut search = WatcherSearch::new(prefix);
    while search.step(&shared.watches()) {
        thread::yield_now();
    }
    for (conn, client) in connected {
        let watches_from_above = || {
            let watches = shared.watches();
            let kind = WatcherKind::PersistentRecursive;
            path_prefixes(prefix).any(|above| watches.contains(above, kind, conn.watcher()))
        };
        let mut is_user = search.found.contains(&conn.watcher()) || watches_from_above();
        if !is_user && !sessions.contains(&client.session) {
            shared
                .tree()
                .each_ephemeral(client.session, |path, _| is_user |= path.starts_with(prefix));
        }
        sessions.extend(is_user.then_some(client.session));
    }
    sessions.iter().map(ToString::to_string).collect()
}
