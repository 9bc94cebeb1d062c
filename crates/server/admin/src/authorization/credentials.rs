//! What the headers and the certificate of a request say about its caller.

use std::net::IpAddr;
use std::sync::Arc;

use admin_types::token;
use axum::http::HeaderMap;
use axum::http::header::AUTHORIZATION;
use base64::prelude::{BASE64_STANDARD, Engine};
use proto::Id;
use server::control::{Entrance, ServerHandle};
use tls::Use;
use tls::rustls::pki_types::UnixTime;

use crate::context::Caller;

/// The size limit of credentials: far more than any real ones, and far less than a request to the
/// leader may carry.
const CREDENTIALS_MAX_BYTES: usize = 4096;
/// Has the secret of a browser that a link has signed in. A password may add to its identities.
pub(crate) const BROWSER_HEADER: &str = "Oxkeeper-Session";

/// The content of an `Authorization` header.
pub(super) enum Credentials {
    /// No header, or `ip`: the connection has the identities.
    None,
    Certificate,
    /// `USER:PASSWORD`
    Digest(Vec<u8>),
}

/// Why a request's credentials are refused. No text repeats anything of the header.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CredentialsError {
    #[error(
        "the Authorization header must be `digest USER:PASSWORD`, `Basic BASE64`, `ip` or `x509`"
    )]
    Malformed,
    #[error("x509 authentication failed: {0}")]
    Certificate(CertificateError),
    #[error("this server has digest authentication disabled")]
    DigestDisabled,
    #[error("the password is wrong or has expired")]
    WrongPassword,
    #[error(
        "the token is not this server's, or its proof was made for another address. Send the present \
         content of oxkeeper.token, or name the server's own port and not a proxy"
    )]
    WrongToken,
    #[error("this browser's session has ended; `oxkeeper console` prints a new link")]
    BrowserSessionEnded,
}

/// Why a caller's certificate gives it no identity.
#[derive(Debug, Clone, thiserror::Error)]
pub(crate) enum CertificateError {
    #[error("the x509 provider is off; set secureClientPort or an authProvider")]
    NoProvider,
    #[error("no client certificate; use HTTPS with admin.needClientAuth=true")]
    Missing,
    #[error("ssl.trustStore.location is not set")]
    NoTrustStore,
    #[error("the certificate cannot be parsed")]
    Malformed,
    #[error("it does not name this address (ssl.clientHostnameVerification)")]
    OtherAddress,
    #[error(transparent)]
    Stores(#[from] Arc<tls::Error>),
    #[error("{0}")]
    Untrusted(String),
}

pub(crate) fn has_credentials(headers: &HeaderMap) -> bool {
    [AUTHORIZATION.as_str(), token::HEADER, BROWSER_HEADER]
        .iter()
        .any(|name| headers.contains_key(*name))
}

/// Parses the `Authorization` header.
pub(super) fn from_headers(headers: &HeaderMap) -> Result<Credentials, CredentialsError> {
    let Some(value) = headers.get(AUTHORIZATION) else { return Ok(Credentials::None) };
    let text = str::from_utf8(value.as_bytes()).unwrap_or_default();
    let (scheme, rest) = text.split_once(' ').unwrap_or((text, ""));
    let digest = match &*scheme.to_ascii_lowercase() {
        "ip" => return Ok(Credentials::None),
        "x509" => return Ok(Credentials::Certificate),
        "digest" => Some(rest.as_bytes().to_vec()),
        "basic" => BASE64_STANDARD.decode(rest.trim()).ok(),
        _ => None,
    };
    // Without the colon, a password would be taken for a user's name, and be logged.
    let is_valid = |login: &Vec<u8>| login.contains(&b':') && login.len() <= CREDENTIALS_MAX_BYTES;

    digest.filter(is_valid).map(Credentials::Digest).ok_or(CredentialsError::Malformed)
}

/// The caller's address, which is that in `X-Forwarded-For` if the header is trusted.
pub(super) fn locate(server: &ServerHandle, caller: &Caller, headers: &HeaderMap) -> IpAddr {
    if !server.config().admin.use_x_forwarded_for || caller.entrance != Entrance::HttpPort {
        return caller.address;
    }
    // The proxy appends the address that it saw; the caller may have written the earlier ones.
    let header = headers.get_all("x-forwarded-for").iter().next_back();
    let last = header.and_then(|list| list.to_str().ok()?.rsplit(',').next()?.trim().parse().ok());
    last.map_or(caller.address, |address| IpAddr::to_canonical(&address))
}

/// The identities that the secure client port would give the caller's certificate, or why none.
pub(crate) fn presented_ids<'a>(
    server: &ServerHandle,
    caller: &'a Caller,
) -> &'a Result<Vec<Id>, CertificateError> {
    caller.presented_ids.get_or_init(|| {
        let ids = certificate_ids(server, caller)?;
        let own = &caller.certificates[0];
        let names_caller = client_settings(server).is_ok_and(|settings| {
            settings.client_hostname_check.allow(own, caller.address, |_| Vec::new())
        });
        if names_caller { Ok(ids) } else { Err(CertificateError::OtherAddress) }
    })
}

fn client_settings(server: &ServerHandle) -> Result<tls::Settings, tls::Error> {
    tls::Settings::read(tls::Family::Clients, |name| server.config().tls_setting(name))
}

/// The identities of the caller's certificate. HTTPS has validated the certificate against the
/// quorum trust store. As in Java, it is an identity only if the client trust store accepts it,
/// too.
fn certificate_ids(server: &ServerHandle, caller: &Caller) -> Result<Vec<Id>, CertificateError> {
    let x509 = server.rules().x509.as_ref().ok_or(CertificateError::NoProvider)?;
    let (own, issuers) = caller.certificates.split_first().ok_or(CertificateError::Missing)?;
    let settings = client_settings(server).map_err(Arc::new)?;
    let store = settings.server_trust_store.as_ref().ok_or(CertificateError::NoTrustStore)?;
    let validator = store.validator(&settings).map_err(Arc::new)?;
    let validated = validator.validate(own, issuers, Use::Client, UnixTime::now());
    validated.map_err(|refusal| CertificateError::Untrusted(refusal.to_string()))?;
    Ok(x509.ids(&tls::subject(own).ok_or(CertificateError::Malformed)?))
}
