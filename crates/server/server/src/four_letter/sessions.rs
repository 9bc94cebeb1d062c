//! The four-letter word `dump`.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use zab::ServerState;

use crate::clock::wall_ms;
use crate::control::ServerHandle;
use crate::observe::java_format;

/// The answer of `dump`: sessions and connections by expiry time, and ephemerals by session.
pub(super) fn text(server: &ServerHandle) -> String {
    let mut out = "SessionTracker dump:\n".to_owned();
    put_sessions(server, &mut out);
    out += "ephemeral nodes dump:\n";
    put_ephemerals(server, &mut out);
    out += "Connections dump:\n";
    put_connections(server, &mut out);
    out
}

fn put_sessions(server: &ServerHandle, out: &mut String) {
    let decides = server.query_core(|peer| peer.state() == ServerState::Leading);
    let has_local = server.config().ensemble.local_sessions;
    if has_local {
        put_expiring_sessions("Local Session", true, server, out);
    }
    match decides {
        Some(false) => put_known_sessions(server, out),
        _ if has_local => put_expiring_sessions("Global Session", false, server, out),
        _ => put_expiring_sessions("Session", false, server, out),
    }
}

fn put_expiring_sessions(what: &str, are_local: bool, server: &ServerHandle, out: &mut String) {
    let buckets = server.query_core(move |peer| peer.expiry(are_local)).unwrap_or_default();
    let lines = buckets.into_iter().map(|bucket| {
        let ids = bucket.sessions.iter().map(ToString::to_string).collect();
        (bucket.at_ms, ids)
    });
    put_sets(what, lines.collect(), server, out);
}

/// A learner knows the global sessions but not their expiry (`UpgradeableSessionTracker`).
fn put_known_sessions(server: &ServerHandle, out: &mut String) {
    let mut sessions = server.query_core(peer::Peer::sessions).unwrap_or_default();
    sessions.retain(|session| !session.is_local);
    let _ = writeln!(out, "Global Sessions({}):", sessions.len());
    for session in sessions {
        let _ = writeln!(out, "{}\t{}ms", session.id, session.timeout_ms);
    }
}

fn put_ephemerals(server: &ServerHandle, out: &mut String) {
    let sessions = server.list_ephemerals();
    let _ = writeln!(out, "Sessions with Ephemerals ({}):", sessions.len());
    for (session, paths) in sessions {
        let _ = writeln!(out, "{session}:");
        for path in paths {
            let _ = writeln!(out, "\t{path}");
        }
    }
}

fn put_connections(server: &ServerHandle, out: &mut String) {
    let mut sets: BTreeMap<i64, Vec<String>> = BTreeMap::new();
    for info in server.connections() {
        let session = info.session.unwrap_or_default();
        let line = format!("ip: {} sessionId: {session}", net::java_address(info.address));
        sets.entry(info.expires_ms).or_default().push(line);
    }
    put_sets("Connections", sets, server, out);
}

/// Prints expiry buckets (`ExpiryQueue.dump`).
fn put_sets(what: &str, sets: BTreeMap<i64, Vec<String>>, server: &ServerHandle, out: &mut String) {
    let all: usize = sets.values().map(Vec::len).sum();
    let _ = writeln!(out, "{what} Sets ({})/({all}):", sets.len());
    let start_ms = wall_ms() - server.clock().monotonic_ms();
    for (at_ms, lines) in sets {
        let _ = writeln!(out, "{} expire at {}:", lines.len(), java_format::date(start_ms + at_ms));
        for line in lines {
            let _ = writeln!(out, "\t{line}");
        }
    }
}
