//! Finds the command that a request names, and passes the request through the gate.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::header::{ALLOW, CONTENT_TYPE};
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use tracing::debug;

use super::execute::execute;
use super::json::{Fields, fields};
use super::response::answer;
use super::table::{self, Command};
use crate::authorization::refusal::Refusal;
use crate::authorization::routes::Requirement;
use crate::authorization::{credentials, gate};
use crate::context::Admin;

const NOT_SERVING: &str = "This ZooKeeper instance is not currently serving requests";

/// Answers every request below `admin.commandURL`.
pub(crate) async fn command(State(admin): State<Arc<Admin>>, request: Request) -> Response {
    let prefix = &admin.server.config().admin.command_url;
    let name = match request.uri().path().strip_prefix(prefix.trim_end_matches('/')) {
        Some(rest) if rest.is_empty() || rest.starts_with('/') => rest.trim_start_matches('/'),
        _ => return not_found(prefix),
    };
    let name = name.to_owned();
    match *request.method() {
        Method::GET | Method::HEAD | Method::POST if name.is_empty() => index(prefix),
        Method::GET | Method::HEAD | Method::POST => run(admin, &name, request).await,
        Method::OPTIONS => (StatusCode::OK, [(ALLOW, "GET, HEAD, POST, OPTIONS")]).into_response(),
        Method::TRACE => StatusCode::FORBIDDEN.into_response(),
        _ => StatusCode::METHOD_NOT_ALLOWED.into_response(),
    }
}

fn not_found(prefix: &str) -> Response {
    (StatusCode::NOT_FOUND, format!("not found; the commands are at {prefix}\n")).into_response()
}

fn index(prefix: &str) -> Response {
    let prefix = prefix.trim_end_matches('/');
    let line = |command: &Command| {
        let name = command.names[0];
        format!("<a href=\"{prefix}/{name}\">{name}</a>\n<br/>\n")
    };
    let page: String = table::ALL.iter().map(line).collect();
    ([(CONTENT_TYPE, "text/html;charset=utf-8")], page).into_response()
}

async fn run(admin: Arc<Admin>, name: &str, request: Request) -> Response {
    let Some(command) = table::find(name) else {
        debug!("Unknown command: {name:?}");
        return answer(
            StatusCode::OK,
            name,
            Fields::new(),
            Some(&format!("Unknown command: {name}")),
        );
    };
    let name = command.names[0];
    if command.needs_serving && !admin.server.status().is_serving() {
        return answer(StatusCode::OK, name, Fields::new(), Some(NOT_SERVING));
    }
    let requirement = command.requirement;
    let has_credentials = credentials::has_credentials(request.headers());
    let is_change = !matches!(requirement, Requirement::Public | Requirement::Anyone);
    let execute = |request| execute(admin.clone(), command, request);
    match gate::pass(&admin, requirement, is_change, request, execute).await {
        Ok(response) => response,
        Err(Refusal::Browser(error)) => error.into_response(),
        Err(refusal) => {
            let (status, error) = refusal.as_in_java(has_credentials);
            answer(status, name, fields([("hint", refusal.to_string().into())]), error)
        }
    }
}
