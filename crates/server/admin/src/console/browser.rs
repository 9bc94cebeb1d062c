//! Keeps the pages of other sites from using a browser that can reach the admin port.

use std::net::IpAddr;

use axum::http::header::{ACCEPT_LANGUAGE, HOST, ORIGIN};
use axum::http::uri::Authority;
use axum::http::{HeaderMap, StatusCode};
use server::control::ServerHandle;

use crate::http::route_error::RouteError;

const HOSTS: &str = "oxkeeper.console.hosts";

/// Refuses a name that is not this server's. Its owner could have pointed it here (DNS rebinding),
/// which is impossible with an address.
pub(super) fn check_host(server: &ServerHandle, headers: &HeaderMap) -> Result<(), RouteError> {
    let Some(value) = headers.get(HOST) else { return Ok(()) };
    let name = value.to_str().ok().and_then(host_of).unwrap_or_default();
    let is_address = name.trim_matches(['[', ']']).parse::<IpAddr>().is_ok();
    if is_address
        || is_own_name(server, &name)
        || listed(server).any(|pattern| matches(pattern, &name))
    {
        return Ok(());
    }
    let text = format!(
        "{name:?} is not a known name of this server. If it is one, add it to {HOSTS}; or use the \
         server's IP address"
    );
    Err(RouteError::new(StatusCode::FORBIDDEN, text).with("code", "bad_host"))
}

/// Refuses a request that a page of another origin has made.
pub(super) fn check_origin(server: &ServerHandle, headers: &HeaderMap) -> Result<(), RouteError> {
    let text = |name| headers.get(name).map(|value| value.to_str().unwrap_or_default());
    let is_own = match (text("sec-fetch-site"), text(ORIGIN.as_str())) {
        (Some("cross-site" | "same-site"), _) => false,
        (_, None) => true,
        (_, Some(origin)) => origin.split_once("://").is_some_and(|(_, authority)| {
            // A proxy may have replaced the Host header. A pattern would admit sibling sites.
            let is_listed =
                |name: String| listed(server).any(|host| host.eq_ignore_ascii_case(&name));
            text(HOST.as_str()).is_some_and(|host| host.eq_ignore_ascii_case(authority))
                || host_of(authority).is_some_and(is_listed)
        }),
    };
    if is_own {
        return Ok(());
    }
    let text = format!(
        "a page of another site may not make this request. Behind a proxy, pass the Host header \
         on, or add the proxy's name to {HOSTS}"
    );
    Err(RouteError::new(StatusCode::FORBIDDEN, text).with("code", "bad_origin"))
}

/// Checks origin and host of a request that changes something, on any route. Programs may call
/// those outside the API by any name.
pub(crate) fn check_change(server: &ServerHandle, headers: &HeaderMap) -> Result<(), RouteError> {
    check_origin(server, headers)?;
    if headers.contains_key(ORIGIN) { check_host(server, headers) } else { Ok(()) }
}

/// Checks the host of a browser's request that reads nodes, on any route. Programs may call those
/// outside the API by any name.
pub(crate) fn check_read(server: &ServerHandle, headers: &HeaderMap) -> Result<(), RouteError> {
    // A page cannot remove the first header, nor add the second. Node.js sends both; a browser
    // sends the second only to a server whose name it has verified.
    let is_page = headers.contains_key(ACCEPT_LANGUAGE) && !headers.contains_key("sec-fetch-mode");
    if is_page { check_host(server, headers) } else { Ok(()) }
}

fn host_of(authority: &str) -> Option<String> {
    let authority: Authority = authority.parse().ok()?;
    Some(authority.host().trim_end_matches('.').to_ascii_lowercase())
}

fn is_own_name(server: &ServerHandle, name: &str) -> bool {
    let config = server.config();
    let list = server.status().members();
    let machine = gethostname::gethostname().to_string_lossy().into_owned();
    let listeners = [&config.listeners.plain, &config.listeners.secure];
    let bound = listeners.into_iter().flatten().filter_map(|listener| listener.host.as_deref());
    let members = list
        .members
        .values()
        .flat_map(|member| &member.addresses)
        .map(|address| address.host.as_str());
    let fixed = ["localhost", "*.localhost", &machine, &config.admin.address];
    fixed.into_iter().chain(bound).chain(members).any(|own| matches(own, name))
}

fn listed(server: &ServerHandle) -> impl Iterator<Item = &str> {
    server.config().admin.console.hosts.iter().map(String::as_str)
}

/// Whether a host name, given in lower case, matches a name or a pattern such as `*.example.com`.
fn matches(pattern: &str, name: &str) -> bool {
    let pattern = pattern.trim_end_matches('.').to_ascii_lowercase();
    match pattern.strip_prefix('*') {
        Some(end) if end.is_empty() || end.starts_with('.') => name.ends_with(end),
        _ => pattern == name,
    }
}
