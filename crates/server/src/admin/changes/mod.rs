//! `GET /changes`: the committed changes of a subtree, as JSON lines or server-sent events.

mod encode;
mod feed;
mod options;

use std::sync::Arc;

use axum::Extension;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::Response;

use self::options::Options;
use super::auth;
use super::context::{Admin, Caller};
use super::route_error::RouteError;
use crate::settings::own_setting;

pub(super) async fn get(
    State(admin): State<Arc<Admin>>,
    Extension(caller): Extension<Caller>,
    uri: Uri,
    headers: HeaderMap,
) -> Result<Response, RouteError> {
    let setting = own_setting(admin.server.config(), "oxkeeper.changeFeed");
    if setting.is_some_and(|value| !value.eq_ignore_ascii_case("true")) {
        let text = "the change feed is disabled on this server; set oxkeeper.changeFeed=true";
        return Err(RouteError::new(StatusCode::FORBIDDEN, text));
    }
    let ids = auth::identities(&admin.server, &caller, &headers)?;
    let options = Options::parse(&uri, &headers)?;
    let server = admin.server.clone();
    Ok(admin.feeds.respond(move |out| feed::run(&server, &ids, &options, out)).await)
}
