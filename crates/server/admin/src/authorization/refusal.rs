//! Why the gate refuses a request, and the responses that say so.

use axum::http::StatusCode;
use server::control::{Denial, TooManyAttempts};
use thiserror::Error;

use super::credentials::CredentialsError;
use crate::http::route_error::RouteError;

#[derive(Debug, Error)]
pub(crate) enum Refusal {
    /// A page of another site has made the request.
    #[error("{}", .0.body["error"])]
    Browser(RouteError),
    /// The `Authorization` header cannot be used.
    #[error("{0}")]
    Credentials(CredentialsError),
    #[error(
        "admin.forceHttps is set, so this needs a port with TLS, and with admin.needClientAuth a \
         client certificate"
    )]
    NeedsTls,
    #[error("the proof is of another token: the server has restarted. Try again")]
    OutdatedProof,
    #[error(transparent)]
    Throttled(#[from] TooManyAttempts),
    #[error(transparent)]
    Denied(#[from] Denial),
}

/// The field `code` of a refusal's response.
#[derive(Debug, Clone, Copy)]
enum Code {
    BadOrigin,
    NotSignedIn,
    SessionEnded,
    Limit,
    NoQuorum,
    Disabled,
    NotAdministrator,
}

impl Code {
    fn name(self) -> &'static str {
        match self {
            Code::BadOrigin => "bad_origin",
            Code::NotSignedIn => "not_signed_in",
            Code::SessionEnded => "session_ended",
            Code::Limit => "limit",
            Code::NoQuorum => "no_quorum",
            Code::Disabled => "disabled",
            Code::NotAdministrator => "not_administrator",
        }
    }
}

impl Refusal {
    /// A caller who is no administrator gets 403 if it `is_identified`, and otherwise 401.
    fn status_and_code(&self, is_identified: bool) -> (StatusCode, Code) {
        match self {
            Refusal::Browser(error) => (error.status, Code::BadOrigin),
            Refusal::Credentials(CredentialsError::BrowserSessionEnded) => {
                (StatusCode::UNAUTHORIZED, Code::SessionEnded)
            }
            Refusal::Credentials(_) => (StatusCode::UNAUTHORIZED, Code::NotSignedIn),
            Refusal::Throttled(_) => (StatusCode::TOO_MANY_REQUESTS, Code::Limit),
            Refusal::Denied(Denial::Loading) | Refusal::OutdatedProof => {
                (StatusCode::SERVICE_UNAVAILABLE, Code::NoQuorum)
            }
            Refusal::Denied(Denial::Disabled { .. }) | Refusal::NeedsTls => {
                (StatusCode::FORBIDDEN, Code::Disabled)
            }
            Refusal::Denied(denial) if denial.is_unauthenticated() => {
                (StatusCode::UNAUTHORIZED, Code::NotSignedIn)
            }
            Refusal::Denied(_) if is_identified => (StatusCode::FORBIDDEN, Code::NotAdministrator),
            Refusal::Denied(_) => (StatusCode::UNAUTHORIZED, Code::NotAdministrator),
        }
    }

    pub(crate) fn into_error(self, is_identified: bool) -> RouteError {
        let (status, code) = self.status_and_code(is_identified);
        let text = match (self, code) {
            (Refusal::Browser(error), _) => return error,
            (refusal, Code::NotSignedIn) => format!("Not authenticated: {refusal}"),
            (refusal, Code::NotAdministrator) => format!("Not authorized: {refusal}"),
            (refusal, _) => refusal.to_string(),
        };
        RouteError::new(status, text).with("code", code.name())
    }

    /// The status and the `error` field of Java's commands.
    pub(crate) fn as_in_java(&self, has_credentials: bool) -> (StatusCode, Option<&'static str>) {
        match self.status_and_code(has_credentials) {
            (_, Code::Disabled) => (StatusCode::SERVICE_UNAVAILABLE, None),
            (status @ StatusCode::UNAUTHORIZED, _) if has_credentials => {
                (status, Some("Not authenticated"))
            }
            (status @ StatusCode::UNAUTHORIZED, _) => {
                (status, Some("Auth info is missing for the command"))
            }
            (status, _) => (status, Some("Not authorized")),
        }
    }
}
