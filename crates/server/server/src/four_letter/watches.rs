//! The four-letter words `wchs`, `wchc` and `wchp`.

use std::fmt::Write as _;

use foldhash::fast::RandomState;
use hashbrown::HashMap;
use proto::SessionId;
use tree::WatcherId;

use crate::clients::ConnInfo;
use crate::control::ServerHandle;

/// The answer of `wchs`.
pub(super) fn summary(server: &ServerHandle) -> String {
    let summary = server.watches().summary();
    format!(
        "{} connections watching {} paths\nTotal watches:{}\n",
        summary.connections, summary.paths, summary.watches
    )
}

/// The answer of `wchc`.
pub(super) fn by_session(server: &ServerHandle, connections: &[ConnInfo]) -> String {
    let sessions = sessions(connections);
    let list = server.list_watches().by_watcher();
    let mut out = String::new();
    for (watcher, paths) in list {
        let _ = writeln!(out, "{}", session_of(&sessions, watcher));
        for path in paths {
            let _ = writeln!(out, "\t{path}");
        }
    }
    out + "\n"
}

/// The answer of `wchp`.
pub(super) fn by_path(server: &ServerHandle, connections: &[ConnInfo]) -> String {
    let sessions = sessions(connections);
    let list = server.list_watches().by_path();
    let mut out = String::new();
    for (path, watchers) in list {
        let _ = writeln!(out, "{path}");
        for watcher in watchers {
            let _ = writeln!(out, "\t{}", session_of(&sessions, watcher));
        }
    }
    out + "\n"
}

type Sessions = HashMap<WatcherId, SessionId, RandomState>;

fn sessions(connections: &[ConnInfo]) -> Sessions {
    connections.iter().map(|info| (info.id.watcher(), info.session.unwrap_or_default())).collect()
}

/// A connection that has closed meanwhile is shown without a session.
fn session_of(sessions: &Sessions, watcher: WatcherId) -> SessionId {
    sessions.get(&watcher).copied().unwrap_or_default()
}
