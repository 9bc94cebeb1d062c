//! `POST /console_link` and `POST /console/sign-in`: a link that passes an administrator's identities
//! to a browser.

use std::time::Instant;

use axum::Extension;
use axum::body::{Body, to_bytes};
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use config::ConsoleMode;
use rbac::Capability;
use serde_json::json;

use crate::authorization::access::Access;
use crate::authorization::credentials::{BROWSER_HEADER, has_credentials};
use crate::http::route_error::{RouteError, json_response};

/// Far above the length of a link's code.
const CODE_MAX_BYTES: usize = 256;

pub(crate) async fn link(
    Extension(access): Extension<Access>,
    headers: HeaderMap,
) -> Result<Response, RouteError> {
    if headers.contains_key(BROWSER_HEADER) {
        let text = "a browser's session cannot renew itself; `oxkeeper console` prints a new link";
        return Err(RouteError::new(StatusCode::FORBIDDEN, text));
    }
    // The commands prove the token unasked. In a user's link it would outlast that user's rights.
    let access =
        if access.digest_credentials().is_some() { access.without_token() } else { access };
    access
        .require_administrator()
        .map_err(|refusal| refusal.into_error(has_credentials(&headers)))?;
    if access.admin_port() == 0 || access.server().reloadable().console_mode == ConsoleMode::Off {
        let text =
            "this server has no console; see admin.enableServer, oxkeeper.console and its log";
        return Err(RouteError::new(StatusCode::NOT_FOUND, text).with("code", "off"));
    }
    let link = access.server().browsers().link(access.ids(), Instant::now())?;
    access.server().access_log().changed(access.attempt(Capability::Observe, "consoleLink"), None);
    Ok(json_response(&json!(link)))
}

/// The body is the code of a link.
pub(super) async fn redeem(
    Extension(access): Extension<Access>,
    body: Body,
) -> Result<Response, RouteError> {
    let code = to_bytes(body, CODE_MAX_BYTES).await.unwrap_or_default();
    let code = String::from_utf8_lossy(&code);
    let Some(secret) = access.server().browsers().sign_in(&code, Instant::now())? else {
        let text = "this link was used, or has expired; `oxkeeper console` prints a new one";
        return Err(RouteError::new(StatusCode::UNAUTHORIZED, text).with("code", "link_expired"));
    };
    Ok(json_response(&json!({ "session": secret })))
}
