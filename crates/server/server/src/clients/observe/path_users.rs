//! Finds the sessions that use a path.

use std::collections::BTreeSet;
use std::thread;

use tree::WatcherSearch;

use super::load_report::Connected;
use crate::observe::load::LoadHistory;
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
    for interval in history.since(0) {
        let uses = interval.uses.iter().filter(|((_, path), _)| path.starts_with(prefix));
        sessions.extend(uses.map(|((session, _), _)| *session));
    }
    let mut search = WatcherSearch::new(prefix);
    while search.step(&shared.watches()) {
        thread::yield_now();
    }
    for (conn, client) in connected {
        let mut is_user = search.found.contains(&conn.watcher());
        if !is_user && !sessions.contains(&client.session) {
            shared
                .tree()
                .each_ephemeral(client.session, |path, _| is_user |= path.starts_with(prefix));
        }
        sessions.extend(is_user.then_some(client.session));
    }
    sessions.iter().map(ToString::to_string).collect()
}
