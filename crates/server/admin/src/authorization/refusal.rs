//! Why the gate refuses a request, and the responses that say so.

use axum::http::StatusCode;
use server::control::{Denial, TooManyAttempts};
use thiserror::Error;

use crate::http::route_error::RouteError;

#[derive(Debug, Error)]
pub(crate) enum Refusal {
    /// A page of another site has made the request.
    #[error("{}", .0.body["error"])]
    Browser(RouteError),
    /// The `Authorization` header cannot be used.
    #[error("{0}")]
    Credentials(String),
    #[error(transparent)]
    Throttled(#[from] TooManyAttempts),
    #[error(transparent)]
    Denied(#[from] Denial),
}

impl Refusal {
    /// A caller who is no administrator gets 403 if it `is_identified`, and otherwise 401.
    fn status_and_code(&self, is_identified: bool) -> (StatusCode, &'static str) {
        match self {
            Refusal::Browser(error) => (error.status, "bad_origin"),
            Refusal::Credentials(_) => (StatusCode::UNAUTHORIZED, "not_signed_in"),
            Refusal::Throttled(_) => (StatusCode::TOO_MANY_REQUESTS, "limit"),
            Refusal::Denied(Denial::Loading) => (StatusCode::SERVICE_UNAVAILABLE, "no_quorum"),
            Refusal::Denied(Denial::Disabled { .. }) => (StatusCode::FORBIDDEN, "disabled"),
            Refusal::Denied(denial) if denial.is_unauthenticated() => {
                (StatusCode::UNAUTHORIZED, "not_signed_in")
            }
            Refusal::Denied(_) if is_identified => (StatusCode::FORBIDDEN, "not_administrator"),
            Refusal::Denied(_) => (StatusCode::UNAUTHORIZED, "not_administrator"),
        }
    }

    pub(super) fn into_error(self, is_identified: bool) -> RouteError {
        let (status, code) = self.status_and_code(is_identified);
        let text = match (self, code) {
            (Refusal::Browser(error), _) => return error,
            (refusal, "not_signed_in") => format!("Not authenticated: {refusal}"),
            (refusal, "not_administrator") => format!("Not authorized: {refusal}"),
            (refusal, _) => refusal.to_string(),
        };
        RouteError::new(status, text).with("code", code)
    }

    /// The status and the `error` field of Java's commands.
    pub(crate) fn as_in_java(&self, has_credentials: bool) -> (StatusCode, Option<&'static str>) {
        match self.status_and_code(has_credentials) {
            (_, "disabled") => (StatusCode::SERVICE_UNAVAILABLE, None),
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
