//! `GET /changes`: the committed changes of a subtree, as JSON lines or server-sent events.

mod encode;
mod feed;
mod options;

use std::sync::Arc;

use axum::Extension;
use axum::extract::State;
use axum::http::{HeaderMap, Uri};
use axum::response::Response;

use self::options::Options;
use super::auth;
use super::context::{Admin, Caller};
use super::route_error::RouteError;

pub(super) async fn get(
    State(admin): State<Arc<Admin>>,
    Extension(caller): Extension<Caller>,
    uri: Uri,
    headers: HeaderMap,
) -> Result<Response, RouteError> {
    let ids = auth::identities(&admin.server, &caller, &headers)?;
    let options = Options::parse(&uri, &headers)?;
    let server = admin.server.clone();
    Ok(admin.feeds.respond(move |out| feed::run(&server, &ids, &options, out)).await)
}
