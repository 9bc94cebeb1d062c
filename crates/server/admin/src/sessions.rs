//! `GET /sessions` and `POST /sessions/close`: lists the sessions of the ensemble, and ends one.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use admin_types::sessions::{List, Session};
use axum::Extension;
use axum::extract::rejection::QueryRejection;
use axum::extract::{Query, State};
use axum::http::{StatusCode, Uri};
use axum::response::Response;
use futures_util::future::join_all;
use peer::auth::primary_ids;
use peer::{Peer, SessionInfo};
use proto::SessionId;
use rbac::Capability::{Observe, Operate};
use serde::Deserialize;
use serde_json::json;
use server::control::{Entrance, ServerHandle};
use tracing::info;

use super::authorization::access::Access;
use super::authorization::routes::Requirement;
use super::context::Admin;
use super::http::route_error::RouteError;
use super::members::forward;

pub(super) const LIST: Requirement = Requirement::Capability(Observe, "sessions");
pub(super) const CLOSE: Requirement = Requirement::Capability(Operate, "closeSession");

const CLOSE_TIMEOUT: Duration = Duration::from_secs(15);
/// The memory of one session in a listing, as an object and as text.
const SESSION_BYTES: usize = 1 << 10;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct SessionQuery {
    pub session: String,
}

impl SessionQuery {
    pub fn id(&self) -> Result<SessionId, RouteError> {
        let id = self.session.strip_prefix("0x").and_then(|hex| u64::from_str_radix(hex, 16).ok());
        let invalid =
            || RouteError::new(StatusCode::BAD_REQUEST, "session must be in hex, such as 0x1a2b");
        Ok(SessionId(id.ok_or_else(invalid)?.cast_signed()))
    }
}

/// All sessions of the ensemble. Another member is told only what it cannot know itself, unless it asks for all.
///
/// A server without a leader has outdated sessions and roles. It passes on only what the others
/// give to this caller.
pub(super) async fn list(
    State(admin): State<Arc<Admin>>,
    Extension(access): Extension<Access>,
    uri: Uri,
) -> Response {
    let others = forward::others(&access);
    // A member's request takes no slot: two servers that ask each other would wait for ever.
    let _slot =
        if others.is_empty() { None } else { Some(admin.member_lists.acquire(&access).await) };
    let is_serving = access.is_serving();
    let target = if is_serving { "/sessions" } else { "/sessions?all=true" };
    let ask = |member: &i64| forward::report::<List>(&access, *member, target, None);
    let answers = join_all(others.iter().map(ask)).await;
    let server = admin.server.clone();
    let memory = access.memory();
    let wants_all = access.entrance() != Entrance::Member || uri.query() == Some("all=true");
    let work = move || {
        let mut missing = BTreeMap::new();
        let mut theirs = Vec::new();
        for (member, answer) in others.into_iter().zip(answers) {
            match answer {
                Ok(list) => theirs.push(list.sessions),
                Err(error) => drop(missing.insert(member, error.message())),
            }
        }
        let mut sessions = match query(&server, Peer::sessions) {
            Ok(sessions) => sessions,
            Err(error) if is_serving || theirs.is_empty() => {
                return Err(with_missing(error, missing));
            }
            Err(error) => {
                missing.insert(server.id(), error.message());
                Vec::new()
            }
        };
        sessions.retain(|session| wants_all || session.is_local || session.conn.is_some());
        let count = theirs.iter().map(Vec::len).fold(sessions.len(), usize::max);
        let reserved = memory.reserve(count * SESSION_BYTES);
        let _memory = reserved.map_err(|error| {
            RouteError::new(StatusCode::SERVICE_UNAVAILABLE, error).with("code", "limit")
        })?;
        let mut list = List { sessions: describe(&server, &sessions), missing };
        for sessions in theirs {
            list.merge(sessions);
        }
        Ok(json!(list))
    };
    admin.commands.answer(&access, work).await
}

/// Adds why no other member has answered instead.
fn with_missing(error: RouteError, missing: BTreeMap<i64, String>) -> RouteError {
    if missing.is_empty() {
        return error;
    }
    let causes = ops::said_once(missing.into_iter().map(|(id, why)| (format!("server {id}"), why)));
    RouteError::new(error.status, format!("{}. {causes}", error.message()))
}

fn describe(server: &ServerHandle, sessions: &[SessionInfo]) -> Vec<Session> {
    let connections: BTreeMap<_, _> =
        server.connections().into_iter().map(|conn| (conn.id, conn)).collect();
    let row = |session: &SessionInfo| {
        let conn = session.conn.and_then(|conn| connections.get(&conn));
        let address =
            conn.map(|it| SocketAddr::new(it.address.ip().to_canonical(), it.address.port()));
        let logins = conn.into_iter().flat_map(|conn| primary_ids(&conn.ids));
        let names = logins.filter(|id| id.scheme() != "ip").map(|id| server.rules().user_name(id));
        let users: BTreeSet<&str> = names.filter(|name| !name.is_empty()).collect();
        Session {
            session: session.id.to_string(),
            timeout_ms: session.timeout_ms.into(),
            local: session.is_local,
            ephemerals: server.tree().ephemeral_count_of(session.id) as u64,
            server: (address.is_some() || session.is_local).then(|| server.id()),
            address: address.map(|address| address.to_string()),
            users: users.into_iter().map(str::to_owned).collect(),
            plain: conn.and_then(|conn| conn.is_plain),
        }
    };
    sessions.iter().map(row).collect()
}

/// Answers when this server has applied the end of the session.
pub(super) async fn close(
    State(admin): State<Arc<Admin>>,
    Extension(access): Extension<Access>,
    wanted: Result<Query<SessionQuery>, QueryRejection>,
) -> Response {
    let server = admin.server.clone();
    let address = access.address();
    let work = move || {
        let session =
            wanted.map_err(|error| RouteError::new(StatusCode::BAD_REQUEST, error))?.id()?;
        if !query(&server, move |peer| peer.has_session(session))? {
            let text = format!("there is no session {session}; it may have ended");
            return Err(RouteError::new(StatusCode::NOT_FOUND, text).with("code", "no_session"));
        }
        let ephemerals = server.tree().ephemeral_count_of(session);
        info!("Closing session {session}, as requested by {address}");
        server.close_session(session);
        // Between two leaders a server forgets its sessions for a moment.
        let is_gone =
            move |peer: &Peer| (peer.has_leader() && !peer.has_session(session)).then_some(());
        let unknown = || {
            RouteError::new(
                StatusCode::SERVICE_UNAVAILABLE,
                "the session may not be closed, because the leader has not answered; try again",
            )
        };
        server.poll_core(CLOSE_TIMEOUT, is_gone).ok_or_else(unknown)?;
        Ok(json!({ "session": session.to_string(), "ephemerals": ephemerals }))
    };
    admin.commands.answer(&access, work).await
}

fn query<T: Send + 'static>(
    server: &ServerHandle,
    query: impl FnOnce(&Peer) -> T + Send + 'static,
) -> Result<T, RouteError> {
    let answer = server.query_core(|peer| peer.has_leader().then(|| query(peer))).flatten();
    answer.ok_or_else(|| {
        RouteError::new(StatusCode::SERVICE_UNAVAILABLE, "this server has no leader")
    })
}
