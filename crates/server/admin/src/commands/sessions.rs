//! The admin commands about connections, sessions and watches.

use std::collections::BTreeMap;

use history::{OutOfMemory, Reservation};
use proto::SessionId;
use server::control::{ConnInfo, NO_OPERATION};
use tree::{WatchListing, WatcherId};

use super::json::{Fields, Json, fields};
use super::session_notation::in_both_notations;
use crate::context::CommandRequest;

/// What one connection takes as fields and as text.
const CONNECTION_BYTES: usize = 3 << 10;
/// What a watch takes in the copy of the tables.
const WATCH_BYTES: usize = 64;

/// The result of a command that reserves memory before it builds its answer.
pub(super) type Listing = Result<Fields, OutOfMemory>;

/// What a path or session takes in both notations, as a value and in a text that grows by doubling.
fn item_bytes(text: &str) -> usize {
    let escaped = |byte| match byte {
        b'"' | b'\\' => 2,
        ..b' ' => 6,
        _ => 1,
    };
    2 * (96 + text.len() + 2 * text.bytes().map(escaped).sum::<usize>())
}

pub(super) fn connections(request: &CommandRequest<'_>, memory: &mut Reservation) -> Listing {
    memory.grow(request.server.connection_count() as usize * CONNECTION_BYTES)?;
    Ok(listed(&request.server.connections(), |info| {
        let mut connection = brief(info);
        connection.extend(details(info));
        connection
    }))
}

pub(super) fn brief_connections(request: &CommandRequest<'_>, memory: &mut Reservation) -> Listing {
    memory.grow(request.server.connection_count() as usize * CONNECTION_BYTES / 3)?;
    Ok(listed(&request.server.connections(), brief))
}

fn listed(connections: &[ConnInfo], describe: impl Fn(&ConnInfo) -> Fields) -> Fields {
    let of = |is_secure: bool| -> Json {
        connections.iter().filter(|info| info.is_secure == is_secure).map(&describe).collect()
    };
    fields([("connections", of(false)), ("secure_connections", of(true))])
}

fn brief(info: &ConnInfo) -> Fields {
    fields([
        // Without the slash that four-letter words have.
        ("remote_socket_address", net::java_address(info.address).trim_start_matches('/').into()),
        ("interest_ops", i64::from(info.interest).into()),
        ("outstanding_requests", i64::from(info.queued).into()),
        ("packets_received", info.stats.received.into()),
        ("packets_sent", info.stats.sent.into()),
    ])
}

fn details(info: &ConnInfo) -> Fields {
    let stats = &info.stats;
    let last_operation = match stats.last_op {
        Some(NO_OPERATION) => Json::Null,
        operation => operation.unwrap_or("NA").into(),
    };
    fields([
        ("session_id", info.session.unwrap_or_default().0.into()),
        ("session_id_hex", info.session.unwrap_or_default().to_string().into()),
        ("last_operation", last_operation),
        ("established", stats.established_ms.into()),
        ("session_timeout", info.timeout_ms.into()),
        ("last_cxid", stats.last_cxid.unwrap_or(-1).into()),
        ("last_zxid", stats.last_zxid.0.into()),
        ("last_response_time", stats.last_response_ms.into()),
        ("last_latency", stats.last_latency_ms.into()),
        ("min_latency", stats.min_latency_ms().into()),
        ("avg_latency", stats.average_latency_ms().into()),
        ("max_latency", stats.max_latency_ms.into()),
    ])
}

pub(super) fn dump(request: &CommandRequest<'_>, memory: &mut Reservation) -> Listing {
    let expiry = [true, false].map(|of_local| {
        request.server.query_core(move |peer| peer.expiry(of_local)).unwrap_or_default()
    });
    memory.grow(
        expiry.iter().flatten().map(|bucket| bucket.sessions.len()).sum::<usize>() * item_bytes(""),
    )?;
    let mut bytes = request.server.tree().sessions_with_ephemerals().count() * item_bytes("");
    request
        .server
        .each_ephemeral(|_, path| bytes += size_of::<String>() + path.len() + item_bytes(path));
    memory.grow(bytes)?;
    let ephemerals = request.server.list_ephemerals();
    let mut fields = in_both_notations("expiry_time_to_session_ids", |notation| {
        let buckets = expiry.iter().flatten();
        buckets
            .map(|bucket| (bucket.at_ms.to_string(), notation.list(bucket.sessions.clone())))
            .collect()
    });
    fields.extend(in_both_notations("session_id_to_ephemeral_paths", |notation| {
        ephemerals
            .iter()
            .map(|(session, paths)| (notation.key(*session), paths.iter().cloned().collect()))
            .collect()
    }));
    Ok(fields)
}

pub(super) fn watch_summary(request: &CommandRequest<'_>) -> Fields {
    let summary = request.server.watch_summary();
    fields([
        ("num_connections", summary.connections.into()),
        ("num_paths", summary.paths.into()),
        ("num_total_watches", summary.watches.into()),
    ])
}

pub(super) fn watches(request: &CommandRequest<'_>, memory: &mut Reservation) -> Listing {
    let sessions = sessions(&request.server.connections());
    let list = list_watches(request, memory)?.by_watcher();
    for path in list.iter().flat_map(|(_, paths)| paths) {
        memory.grow(item_bytes(path))?;
    }
    Ok(in_both_notations("session_id_to_watched_paths", |notation| {
        let paths = list.iter().map(|(watcher, paths)| {
            let paths: Json = paths.iter().map(|path| path.to_string()).collect();
            (notation.key(session_of(&sessions, *watcher)), paths)
        });
        paths.collect()
    }))
}

pub(super) fn watches_by_path(request: &CommandRequest<'_>, memory: &mut Reservation) -> Listing {
    let sessions = sessions(&request.server.connections());
    let list = list_watches(request, memory)?.by_path();
    for (path, watchers) in &list {
        memory.grow(item_bytes(path) + watchers.len() * item_bytes(""))?;
    }
    Ok(in_both_notations("path_to_session_ids", |notation| {
        let watchers = list.iter().map(|(path, watchers)| {
            let watchers = watchers.iter().map(|watcher| session_of(&sessions, *watcher));
            (path.to_string(), notation.list(watchers))
        });
        watchers.collect()
    }))
}

fn list_watches(
    request: &CommandRequest<'_>,
    memory: &mut Reservation,
) -> Result<WatchListing, OutOfMemory> {
    let count = request.server.watch_summary().watches;
    memory.grow(count * WATCH_BYTES).map(|()| request.server.list_watches())
}

type Sessions = BTreeMap<WatcherId, SessionId>;

fn sessions(connections: &[ConnInfo]) -> Sessions {
    connections.iter().map(|info| (info.id.watcher(), info.session.unwrap_or_default())).collect()
}

/// A connection that has closed meanwhile is shown without a session.
fn session_of(sessions: &Sessions, watcher: WatcherId) -> SessionId {
    sessions.get(&watcher).copied().unwrap_or_default()
}
