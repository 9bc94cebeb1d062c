//! Authentication and authorization of admin commands.

use axum::http::header::AUTHORIZATION;
use axum::http::{HeaderMap, StatusCode};
use peer::auth::{Outcome, Rules};
use proto::{Id, perms};
use tls::rustls::pki_types::UnixTime;
use tls::{ClientAuth, Use};
use tracing::{debug, warn};

use super::context::Caller;
use super::route_error::RouteError;
use crate::admin::handle::ServerHandle;
use crate::settings::own_setting;

/// Why a command is refused, with Java's message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Refusal {
    pub(super) status: StatusCode,
    pub(super) text: &'static str,
}

const MISSING: Refusal =
    Refusal { status: StatusCode::UNAUTHORIZED, text: "Auth info is missing for the command" };
const NOT_AUTHENTICATED: Refusal =
    Refusal { status: StatusCode::UNAUTHORIZED, text: "Not authenticated" };
const NOT_AUTHORIZED: Refusal = Refusal { status: StatusCode::FORBIDDEN, text: "Not authorized" };

/// Checks that the caller has all permissions on the root node. `header` is `<scheme>
/// <credentials>`, with a ZooKeeper authentication scheme.
pub(super) fn check(
    server: &ServerHandle,
    header: Option<&str>,
    caller: &Caller,
) -> Result<(), Refusal> {
    let ids = authenticate(server, header.ok_or(MISSING)?, caller).ok_or(NOT_AUTHENTICATED)?;
    authorize(server, &ids)
}

/// The identities of a caller, as a connection to the client port would have them. Without
/// credentials, that is its address.
pub(super) fn identities(
    server: &ServerHandle,
    caller: &Caller,
    headers: &HeaderMap,
) -> Result<Vec<Id>, RouteError> {
    let caller = caller.forwarded(server, headers);
    let mut ids = Rules::initial_ids(caller.address);
    if let Some(value) = headers.get(AUTHORIZATION) {
        let header = str::from_utf8(value.as_bytes()).unwrap_or_default();
        let usage = "Not authenticated: the Authorization header must be `digest USER:PASSWORD`, \
                     `ip` or `x509`, with a scheme that this server has enabled";
        let proven = authenticate(server, header, &caller);
        // The only administrator must not be locked out by what is required of clients.
        if is_super_user_only(server) && proven.as_deref().is_some_and(is_super_user) {
            return Ok(ids.into_iter().chain(proven.into_iter().flatten()).collect());
        }
        ids.extend(proven.ok_or_else(|| RouteError::new(StatusCode::UNAUTHORIZED, usage))?);
    }
    require_authentication(server, &ids).map(|()| ids)
}

/// Refuses identities that no client port would serve.
pub(super) fn require_authentication(server: &ServerHandle, ids: &[Id]) -> Result<(), RouteError> {
    if !server.rules().satisfies_enforcement(ids) {
        let schemes = server.rules().enforced_schemes.join(" or ");
        let text = format!("Not authenticated: this server requires authentication by {schemes}");
        return Err(RouteError::new(StatusCode::UNAUTHORIZED, text));
    }
    if needs_certificate(server) && !ids.iter().any(|id| matches!(id.scheme(), "x509" | "super")) {
        let text = "Not authenticated: clients of this server need a certificate. Use HTTPS with \
                    x509 authentication, or the super user's digest";
        return Err(RouteError::new(StatusCode::UNAUTHORIZED, text));
    }
    Ok(())
}

/// Whether there is only a secure client port, and it requires a certificate.
fn needs_certificate(server: &ServerHandle) -> bool {
    server.client_port() < 0
        && client_settings(server).map_or(true, |it| it.client_auth == ClientAuth::Need)
}

/// The identities of a caller that has sent credentials and has all permissions on the root node.
pub(super) fn administrator(
    server: &ServerHandle,
    caller: &Caller,
    headers: &HeaderMap,
) -> Result<Vec<Id>, RouteError> {
    let ids = stated_identities(server, caller, headers)?;
    require_root(server, &ids).map(|()| ids)
}

/// As [`identities`], for a caller that must send credentials.
pub(super) fn stated_identities(
    server: &ServerHandle,
    caller: &Caller,
    headers: &HeaderMap,
) -> Result<Vec<Id>, RouteError> {
    if !headers.contains_key(AUTHORIZATION) {
        return Err(RouteError::new(MISSING.status, MISSING.text));
    }
    identities(server, caller, headers)
}

/// Requires all permissions on the root node.
pub(super) fn require_root(server: &ServerHandle, ids: &[Id]) -> Result<(), RouteError> {
    let text = match is_super_user_only(server) {
        true => "Not authorized: this needs the super user (oxkeeper.admin.superUserOnly)",
        false => "Not authorized: this needs all permissions on the root node",
    };
    authorize(server, ids).map_err(|refusal| RouteError::new(refusal.status, text))
}

pub(super) fn authorize(server: &ServerHandle, ids: &[Id]) -> Result<(), Refusal> {
    let tree = server.tree();
    let root = tree.find("/").map(|id| tree.node(id)).ok_or(NOT_AUTHORIZED)?;
    let each = [perms::READ, perms::WRITE, perms::CREATE, perms::DELETE, perms::ADMIN];
    let may = |perm: &i32| server.rules().check(root.acl(), *perm, ids).is_ok();
    let is_eligible = !is_super_user_only(server) || is_super_user(ids);
    if is_eligible && each.iter().all(may) { Ok(()) } else { Err(NOT_AUTHORIZED) }
}

/// A mistyped value must not turn the protection off.
pub(super) fn is_super_user_only(server: &ServerHandle) -> bool {
    let setting = own_setting(server.config(), "oxkeeper.admin.superUserOnly");
    setting.is_some_and(|value| !value.eq_ignore_ascii_case("false"))
}

fn is_super_user(ids: &[Id]) -> bool {
    ids.iter().any(|id| id.scheme() == "super")
}

fn authenticate(server: &ServerHandle, header: &str, caller: &Caller) -> Option<Vec<Id>> {
    // As in Java's `split`, trailing spaces are ignored.
    let mut words = header.trim_end_matches(' ').split(' ');
    let (scheme, credentials) = (words.next()?, words.next());
    if words.next().is_some() || !matches!(scheme, "digest" | "ip" | "x509") {
        return None;
    }
    if scheme == "x509" {
        let refused =
            |why: &String| warn!("x509 authentication of {} failed: {why}", caller.address);
        return certificate_ids(server, caller).inspect_err(refused).ok();
    }
    match server.rules().authenticate(scheme, credentials.map(str::as_bytes), caller.address) {
        Outcome::Accepted(ids) if !ids.is_empty() => Some(ids),
        _ => None,
    }
}

/// The identities that the secure client port would give the caller's certificate, if it has one.
pub(super) fn presented_ids<'a>(server: &ServerHandle, caller: &'a Caller) -> &'a [Id] {
    let Some(own) = caller.certificates.first() else { return &[] };
    caller.presented_ids.get_or_init(|| {
        let names_caller = client_settings(server)
            .is_ok_and(|it| it.client_hostname_check.allow(own, caller.address, |_| Vec::new()));
        let ids = certificate_ids(server, caller).and_then(|ids| match names_caller {
            true => Ok(ids),
            false => Err("it does not name this address (ssl.clientHostnameVerification)".into()),
        });
        let refused = |why: &String| debug!("The certificate of {}: {why}", caller.address);
        ids.inspect_err(refused).unwrap_or_default()
    })
}

fn client_settings(server: &ServerHandle) -> Result<tls::Settings, tls::Error> {
    tls::Settings::read(tls::Family::Clients, |name| server.config().properties.value(name))
}

/// HTTPS has validated the certificate against the quorum trust store. As in Java, it is an
/// identity only if the client trust store accepts it, too.
fn certificate_ids(server: &ServerHandle, caller: &Caller) -> Result<Vec<Id>, String> {
    let no_provider = "the x509 provider is off; set secureClientPort or an authProvider";
    let x509 = server.rules().x509.as_ref().ok_or(no_provider)?;
    let no_certificate = "no client certificate; use HTTPS with admin.needClientAuth=true";
    let (own, issuers) = caller.certificates.split_first().ok_or(no_certificate)?;
    let settings = client_settings(server).map_err(|error| error.to_string())?;
    let store = settings.trust_store.as_ref().ok_or("ssl.trustStore.location is not set")?;
    let validator = store.validator(&settings).map_err(|error| error.to_string())?;
    let validated = validator.validate(own, issuers, Use::Client, UnixTime::now());
    validated.map_err(|refusal| refusal.to_string())?;
    Ok(x509.ids(&tls::subject(own).ok_or("the certificate cannot be parsed")?))
}

/// The credentials of a request.
pub(super) fn header(headers: &HeaderMap) -> Option<&str> {
    headers.get(AUTHORIZATION)?.to_str().ok()
}
