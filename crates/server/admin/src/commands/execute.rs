//! Runs the action of a command that has passed the gate.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Query, Request};
use axum::http::header::ALLOW;
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use history::Reservation;

use super::json::Fields;
use super::response::{answer, failed};
use super::sessions::Listing;
use super::table::{Action, Command, PostHandler};
use super::{restore, snapshot};
use crate::authorization::access::Access;
use crate::context::{Admin, CommandRequest};

pub(super) async fn execute(admin: Arc<Admin>, command: &Command, request: Request) -> Response {
    let name = command.names[0];
    let method = command.method();
    if (request.method() == Method::POST) != (method == Method::POST) {
        let text = format!("this command requires {method}");
        let refused = answer(StatusCode::METHOD_NOT_ALLOWED, name, Fields::new(), Some(&text));
        return ([(ALLOW, method.as_str())], refused).into_response();
    }
    let access = request.extensions().get::<Access>().expect("the gate adds it").clone();
    match command.action {
        Action::Fields(handler) => {
            run_handler(&admin, &access, name, query(&request), move |request, _| {
                Ok(handler(request))
            })
            .await
        }
        Action::Listing(handler) => {
            run_handler(&admin, &access, name, query(&request), handler).await
        }
        Action::Snapshot => snapshot::run(admin, name, query(&request)).await,
        Action::Post(handler) => {
            run_post(&admin, &access, name, handler, request.into_body()).await
        }
        Action::Restore => restore::run(admin, name, request.into_body()).await,
    }
}

/// The first value of each parameter.
fn query(request: &Request) -> BTreeMap<String, String> {
    let pairs = Query::<Vec<(String, String)>>::try_from_uri(request.uri());
    let mut query = BTreeMap::new();
    for (name, value) in pairs.map(|Query(pairs)| pairs).unwrap_or_default() {
        query.entry(name).or_insert(value);
    }
    query
}

/// Runs a command on a thread of the pool. Its text is made there too, because a long one would
/// delay the probes.
async fn run_handler(
    admin: &Admin,
    access: &Access,
    name: &'static str,
    query: BTreeMap<String, String>,
    handler: impl FnOnce(&CommandRequest<'_>, &mut Reservation) -> Listing + Send + 'static,
) -> Response {
    let server = admin.server.clone();
    let account = access.memory();
    let caller = access.clone();
    let work = move || {
        let mut memory = account.empty();
        match handler(
            &CommandRequest { server: &server, access: &caller, query: &query },
            &mut memory,
        ) {
            Ok(data) => answer(StatusCode::OK, name, data, None),
            Err(error) => {
                answer(StatusCode::TOO_MANY_REQUESTS, name, Fields::new(), Some(&error.to_string()))
            }
        }
    };
    admin.commands.run_blocking(access, work).await.unwrap_or_else(|_| failed(name))
}

async fn run_post(
    admin: &Admin,
    access: &Access,
    name: &str,
    handler: PostHandler,
    body: Body,
) -> Response {
    const BODY_MAX_BYTES: usize = 4096;
    let Ok(body) = axum::body::to_bytes(body, BODY_MAX_BYTES).await else {
        let text = "the request body is incomplete, or longer than 4096 bytes";
        return answer(StatusCode::BAD_REQUEST, name, Fields::new(), Some(text));
    };
    let server = admin.server.clone();
    match admin.commands.run_blocking(access, move || handler(&server, &body)).await {
        Ok((status, data)) => answer(status, name, data, None),
        Err(_) => failed(name),
    }
}
