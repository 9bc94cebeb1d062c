//! Holds every request to what its route has declared, before its body is read.
//!
//! Invariant: no handler checks a capability that its route could declare.
//!
//! Invariant: a route without a declaration is refused.

use std::io;
use std::sync::Arc;

use axum::extract::{MatchedPath, Request, State};
use axum::http::header::ALLOW;
use axum::http::{HeaderMap, Method, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use rbac::Capability;
use server::control::{AccessLog, Attempt, Entrance, Outcome, Security};
use tracing::error;

use super::access::Access;
use super::credentials::CredentialsError;
use super::refusal::Refusal;
use super::routes::{Declaration, Requirement};
use crate::console::browser;
use crate::context::{Admin, Caller};
use crate::http::body::{with_check, with_guard};
use crate::http::request_memory::count_response;
use crate::http::route_error::RouteError;
use crate::members::forward::{self, Addressee};

/// The declarations of one router.
#[derive(Clone)]
pub(crate) struct Gate {
    pub(crate) admin: Arc<Admin>,
    pub(crate) declarations: Arc<[Declaration]>,
}

/// As an extension of a response: what the timeline says of the request, instead of its parameters.
#[derive(Debug, Clone)]
pub enum Action {
    /// The timeline gets no event, as for a dry run.
    None,
    /// The timeline gets an event with these details.
    Done(String),
}

/// The middleware of all routes: finds a route's declaration, and enforces it.
pub(crate) async fn guard(
    State(gate): State<Gate>,
    path: MatchedPath,
    request: Request,
    next: Next,
) -> Response {
    let path = path.as_str();
    let method = if request.method() == Method::HEAD { &Method::GET } else { request.method() };
    let declared = || gate.declarations.iter().filter(|route| route.path == path);
    let Some(requirement) =
        declared().find(|route| route.method == method).map(|route| route.requirement)
    else {
        return undeclared(path, declared().map(|route| route.method.as_str()).collect());
    };
    // A download takes a snapshot.
    let is_change =
        !method.is_safe() || matches!(requirement, Requirement::Capability(Capability::Backup, _));
    let has_credentials = super::credentials::has_credentials(request.headers());
    let entrance = request.extensions().get::<Caller>().map(|caller| caller.entrance);
    if entrance == Some(Entrance::Member) && !forward::ROUTES.contains(&path) {
        return RouteError::new(StatusCode::NOT_FOUND, "this route is not served to other members")
            .into_response();
    }
    let admin = &gate.admin;
    let handler = |request: Request| async move {
        match request.extensions().get() {
            Some(&Addressee(member)) if member != admin.server.id() => {
                forward::relay(admin, member, request).await.into_response()
            }
            _ => next.run(request).await,
        }
    };
    match pass(admin, requirement, is_change, request, handler).await {
        Ok(response) => response,
        Err(refusal) => {
            let is_identified = has_credentials || entrance == Some(Entrance::Member);
            refusal.into_error(is_identified).into_response()
        }
    }
}

fn undeclared(path: &str, mut allowed: Vec<&str>) -> Response {
    if allowed.is_empty() {
        error!("The admin route {path} is refused, because it does not declare who may use it");
        let text = "this route does not declare who may use it";
        return RouteError::new(StatusCode::INTERNAL_SERVER_ERROR, text).into_response();
    }
    allowed.extend(allowed.contains(&"GET").then_some("HEAD"));
    (StatusCode::METHOD_NOT_ALLOWED, [(ALLOW, allowed.join(","))]).into_response()
}

/// Runs `handler` if the caller meets the requirement. The request then has its [`Access`].
pub(crate) async fn pass<F: Future<Output = Response>>(
    admin: &Admin,
    requirement: Requirement,
    is_change: bool,
    request: Request,
    handler: impl FnOnce(Request) -> F,
) -> Result<Response, Refusal> {
    let (mut head, body) = request.into_parts();
    let caller = head.extensions.remove::<Caller>().expect("the listener adds the caller");
    caller.connection.mark_used();
    let mut access = Access::anonymous(admin.server.clone(), &caller, &head.headers);
    let headers = &head.headers;
    let admitted = match caller.entrance {
        _ if requirement == Requirement::Discovery => Ok(()),
        Entrance::HttpPort => admit(&mut access, requirement, is_change, &caller, headers).await,
        Entrance::ClientPort | Entrance::Member => {
            admit_administrator(&mut access, is_change, &caller, headers).await
        }
    };
    head.extensions.insert(access.clone());
    let account = access.memory();
    let is_read = head.method.is_safe();
    let uri = head.uri.clone();
    let handle = async {
        let response = handler(Request::from_parts(head, body)).await;
        let is_public = matches!(requirement, Requirement::Public | Requirement::Discovery);
        match is_public.then(|| admin.public_responses.try_acquire(&access)).flatten() {
            Some(slot) => response.map(|body| with_guard(body, slot)),
            None => count_response(&account, is_read, response).into_response(),
        }
    };
    let Requirement::Capability(capability, operation) = requirement else {
        admitted?;
        return Ok(handle.await);
    };
    let log = admin.server.access_log();
    let attempt = access.attempt(capability, operation);
    let granted = admitted.and_then(|()| Ok(access.authorize(capability)?));
    log.granted(attempt, granted.inspect_err(|refusal| log.refused(attempt, refusal))?);

    // If the caller disconnects, the work may still be done.
    let mut audit = AuditOnDrop { log, attempt, outcome: Outcome::Invoked };
    let reserved = admin.reserved_connections.try_acquire(&access).map(|slot| (slot, access.pin()));
    let response = handle.await;
    audit.outcome =
        if response.status().is_success() { Outcome::Success } else { Outcome::Failure };
    drop(audit);
    let action = response.extensions().get::<Action>();
    if is_change && response.status().is_success() {
        match action {
            Some(Action::None) => {}
            Some(Action::Done(details)) => log.changed(attempt, Some(details)),
            // A continuous backup repeats these requests, which would flood the timeline.
            None if matches!(operation, "backupStatus" | "backupLog" | "backupReport") => {}
            // These routes write through the client port, which records the change itself.
            None if matches!(operation, "limits" | "access") => {}
            None => log.changed(attempt, uri.query()),
        }
    }
    let check = move || recheck(&access, capability, operation);
    Ok(response.map(|body| with_guard(with_check(body, check), reserved)))
}

/// Whatever the route requires, only an administrator comes in through a client port or another
/// member, and only with the TLS that the admin port requires.
async fn admit_administrator(
    access: &mut Access,
    is_change: bool,
    caller: &Caller,
    headers: &HeaderMap,
) -> Result<(), Refusal> {
    let settings = &access.config().admin;
    if caller.security < Security::new(settings.force_https, settings.need_client_auth) {
        return Err(Refusal::NeedsTls);
    }
    if caller.entrance == Entrance::Member {
        access.sign_in(caller, &HeaderMap::new())?;
        access.note_grant();
    } else {
        admit(access, Requirement::SignIn, is_change, caller, headers).await?;
        browser::check_read(access.server(), headers).map_err(Refusal::Browser)?;
        access.authenticate()?;
    }
    access.require_administrator()
}

/// Checks the browser's origin, the credentials and the required login, but no capability.
async fn admit(
    access: &mut Access,
    requirement: Requirement,
    is_change: bool,
    caller: &Caller,
    headers: &HeaderMap,
) -> Result<(), Refusal> {
    let server = access.server().clone();
    if is_change {
        browser::check_change(&server, headers).map_err(Refusal::Browser)?;
    }
    if matches!(requirement, Requirement::Client | Requirement::Capability(..)) {
        browser::check_read(&server, headers).map_err(Refusal::Browser)?;
    }
    if requirement == Requirement::Public {
        return Ok(());
    }
    match access.sign_in(caller, headers) {
        // An unusable `Authorization` header may be meant for a proxy.
        Err(_) if matches!(requirement, Requirement::Anyone | Requirement::Authenticated) => {}
        result => result?,
    }
    let is_right = access.check_password().await?;
    let wait = access.throttle_login(is_right)?;
    if !wait.is_zero() {
        tokio::time::sleep(wait).await;
    }
    if is_right == Some(false)
        && !matches!(requirement, Requirement::Anyone | Requirement::Authenticated)
    {
        return Err(Refusal::Credentials(CredentialsError::WrongPassword));
    }
    access.note_grant();
    match requirement {
        Requirement::Anyone | Requirement::SignIn => Ok(()),
        Requirement::Client => Ok(access.admit_to_nodes()?),
        _ => Ok(access.authenticate()?),
    }
}

/// Checks the capability before each part of a download, which is long and must end when its caller
/// loses the capability.
fn recheck(access: &Access, capability: Capability, operation: &'static str) -> io::Result<()> {
    if capability != Capability::Backup {
        return Ok(());
    }
    access.authorize(capability).map(drop).map_err(|denial| {
        let reason = format_args!("its response is aborted, because now {denial}");
        access.server().access_log().refused(access.attempt(capability, operation), &reason);
        io::Error::other(denial)
    })
}

/// Writes the audit line of a request when it ends, also if its caller has disconnected.
struct AuditOnDrop<'a> {
    log: &'a AccessLog,
    attempt: Attempt<'a>,
    outcome: Outcome,
}

impl Drop for AuditOnDrop<'_> {
    fn drop(&mut self) {
        self.log.audit(self.attempt, self.outcome);
    }
}
