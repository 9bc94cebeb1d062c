//! Passes an administrator's request to another member, through that member's election port.
//!
//! Invariant: only this server checks the caller's password or certificate. The other member takes
//! the identities, and decides by its own settings what they may do.

use std::fmt::Display;
use std::thread;
use std::time::Duration;

use admin_types::routes::{ACCESS_STATUS, SERVERS, Servers};
use axum::Extension;
use axum::body::{Body, to_bytes};
use axum::extract::Request;
use axum::http::StatusCode;
use axum::http::header::ACCEPT;
use axum::response::Response;
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use proto::ServerId;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use server::control::{Denial, Entrance, ForwardError};
use tokio::sync::{Semaphore, oneshot};
use tokio::time::timeout;

use crate::authorization::access::Access;
use crate::authorization::gate::Action;
use crate::context::Admin;
use crate::http::adopted::adopt;
use crate::http::body::with_guard;
use crate::http::endpoint::BUFFER_MAX_BYTES;
use crate::http::route_error::{RouteError, json_response};

/// The routes that a member serves to another: those about what only it knows.
pub(crate) const ROUTES: [&str; 13] = [
    admin_types::examination::ROUTE,
    admin_types::query::ROUTE,
    admin_types::slow::THRESHOLD_ROUTE,
    admin_types::settings::ROUTE,
    admin_types::settings::RELOAD_ROUTE,
    ACCESS_STATUS,
    "/members",
    "/sessions",
    "/sessions/close",
    "/changes",
    "/backup/status",
    "/backup/snapshot",
    "/backup/log",
];
/// A member that takes longer for a report is named as missing, and the others are shown.
const REPORT_TIMEOUT: Duration = Duration::from_secs(5);
/// Enough for the list of 400,000 connections.
const REPORT_MAX_BYTES: usize = 64 << 20;

/// Each handshake takes a thread.
static HANDSHAKES: Semaphore = Semaphore::const_new(32);

/// As an extension of a request: the member that is to answer it.
#[derive(Clone, Copy)]
pub(crate) struct Addressee(pub(crate) i64);

impl Addressee {
    /// Splits `/servers/ID/ROUTE` into the member and `/ROUTE`, if that is one of [`ROUTES`].
    pub(crate) fn split(target: &str) -> Option<(Self, &str)> {
        let rest = target.strip_prefix(SERVERS)?.strip_prefix('/')?;
        let (id, route) = rest.split_at(rest.find('/')?);
        let path = route.split_once('?').map_or(route, |(path, _)| path);
        ROUTES.contains(&path).then_some((Addressee(id.parse().ok()?), route))
    }
}

/// `GET /servers`
pub(crate) async fn servers(Extension(access): Extension<Access>) -> Response {
    json_response(&json!(Servers { own: access.server().id(), others: others(&access) }))
}

/// The other members that may be asked in this caller's name.
pub(crate) fn others(access: &Access) -> Vec<i64> {
    let server = access.server();
    if !may_forward(access) || !server.config().is_distributed() {
        return Vec::new();
    }
    let list = server.status().members();
    list.members.keys().map(|id| id.0).filter(|id| *id != server.id()).collect()
}

fn may_forward(access: &Access) -> bool {
    access.grant().is_some() && access.entrance() != Entrance::Member
}

/// Answers a request that has passed the gate with the response of `member`.
pub(crate) async fn relay(
    admin: &Admin,
    member: i64,
    request: Request,
) -> Result<Response, RouteError> {
    let (mut head, body) = request.into_parts();
    let access = head.extensions.remove::<Access>().expect("the gate adds the access");
    // The gate has applied the other switches of this server.
    if head.uri.path() == "/changes" {
        crate::changes::require_enabled(&admin.server)?;
        if crate::changes::follows(&head.uri, &head.headers) {
            access.end_with_input();
        }
    }
    let slot = admin.forwards.try_acquire(&access).ok_or_else(|| {
        let text = "the limit of requests to other members is reached; retry later";
        RouteError::new(StatusCode::TOO_MANY_REQUESTS, text)
    })?;
    let guard = (slot, access.pin());
    let mut forwarded = Request::builder().method(head.method).uri(head.uri);
    // The other headers have the password, or describe a connection that ends here.
    for name in [ACCEPT.as_str(), "last-event-id"] {
        if let Some(value) = head.headers.get(name) {
            forwarded = forwarded.header(name, value);
        }
    }
    let mut response = send(&access, member, forwarded.body(body).map_err(failed)?).await?;
    // The member that has made a change puts it into the timeline.
    response.extensions_mut().insert(Action::None);
    Ok(response.map(|body| with_guard(body, guard)))
}

/// Asks `member` for a JSON document: by GET, or by PUT if there is a body.
pub(crate) async fn report<T: DeserializeOwned>(
    access: &Access,
    member: i64,
    target: &str,
    body: Option<String>,
) -> Result<T, RouteError> {
    let request = match body {
        Some(body) => Request::put(target).body(body.into()),
        None => Request::get(target).body(Body::empty()),
    };
    let asking = async {
        let response = send(access, member, request.map_err(failed)?).await?;
        let status = response.status();
        let bytes = to_bytes(response.into_body(), REPORT_MAX_BYTES).await.map_err(failed)?;
        if status.is_success() {
            return serde_json::from_slice(&bytes).map_err(failed);
        }
        let body: Value = serde_json::from_slice(&bytes).unwrap_or_default();
        Err(RouteError::new(status, body["error"].as_str().unwrap_or(status.as_str())))
    };
    let late = |_| Err(failed(format!("no answer within {} s", REPORT_TIMEOUT.as_secs())));
    timeout(REPORT_TIMEOUT, asking).await.unwrap_or_else(late)
}

/// Whether the member's client port may give the report that [`report`] has failed to get: the
/// member is of an earlier release, or has closed its admin port to a caller without a login.
pub(crate) fn needs_client_port(error: &RouteError) -> bool {
    error.status == StatusCode::NOT_FOUND
        || error.message().ends_with(&Denial::AdminPortClosed.to_string())
}

async fn send(access: &Access, member: i64, request: Request) -> Result<Response, RouteError> {
    if !may_forward(access) {
        let text = "only an administrator, such as the super user, may ask another member";
        return Err(RouteError::new(StatusCode::FORBIDDEN, text).with("code", "not_administrator"));
    }
    let permit = HANDSHAKES.acquire().await;
    let server = access.server().clone();
    let caller = access.caller();
    let (done, opened) = oneshot::channel();
    let open = move || {
        let _permit = permit;
        drop(done.send(server.forward(ServerId(member), &caller)));
    };
    thread::Builder::new().name("admin-forward".to_owned()).spawn(open)?;
    let stream = opened.await.map_err(failed)?.map_err(|error| match error {
        ForwardError::NotMember | ForwardError::Unsupported | ForwardError::Closed => {
            RouteError::new(StatusCode::NOT_FOUND, error)
        }
        ForwardError::Unconfirmed | ForwardError::Io(_) => failed(error),
    })?;
    let stream = TokioIo::new(adopt(stream.socket, stream.tls, Vec::new())?);
    let handshake = http1::Builder::new().max_buf_size(BUFFER_MAX_BYTES).handshake(stream);
    let (mut sender, connection) = handshake.await.map_err(failed)?;
    tokio::spawn(connection);
    Ok(sender.send_request(request).await.map_err(failed)?.map(Body::new))
}

fn failed(cause: impl Display) -> RouteError {
    RouteError::new(StatusCode::BAD_GATEWAY, cause).with("code", "unreachable")
}
