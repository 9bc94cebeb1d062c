//! `GET /changes`: the committed changes of a subtree, as JSON lines or server-sent events.

mod encode;
mod feed;
mod filter;
mod last;
mod options;
mod rate;

use std::sync::Arc;

use axum::Extension;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::Response;
use server::control::ServerHandle;

use self::options::Options;
use super::authorization::access::Access;
use super::context::Admin;
use super::http::route_error::RouteError;

pub(super) async fn get(
    State(admin): State<Arc<Admin>>,
    Extension(access): Extension<Access>,
    uri: Uri,
    headers: HeaderMap,
) -> Result<Response, RouteError> {
    require_enabled(&admin.server)?;
    Ok(respond(&admin, &access, Options::parse(&uri, &headers)?).await)
}

pub(super) fn require_enabled(server: &ServerHandle) -> Result<(), RouteError> {
    if !server.config().extensions.change_feed {
        let text = "the change feed is disabled on this server; set oxkeeper.changeFeed=true";
        return Err(RouteError::new(StatusCode::FORBIDDEN, text));
    }
    Ok(())
}

/// Whether a request asks for a feed without an end.
pub(super) fn follows(uri: &Uri, headers: &HeaderMap) -> bool {
    Options::parse(uri, headers).is_ok_and(|options| options.follows)
}

/// The feed for the console.
pub(super) async fn get_for(
    admin: &Admin,
    access: &Access,
    uri: &Uri,
    headers: &HeaderMap,
) -> Result<Response, RouteError> {
    let options = Options { records_briefly: true, ..Options::parse(uri, headers)? };
    Ok(respond(admin, access, options).await)
}

async fn respond(admin: &Admin, access: &Access, options: Options) -> Response {
    if options.follows {
        access.end_with_input();
    }
    let caller = access.clone();
    admin.feeds.respond(access, move |out| feed::run(&caller, &options, out)).await
}
