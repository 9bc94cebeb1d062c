//! The errors of clients and commands as responses.

use std::fmt::Display;

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use client::ErrorCode;
use ops::FailureKind;
use ops::subtree::{NEEDS_GUARDS, UNGUARDED_RISK};
use serde_json::Value;

use crate::RouteError;

pub(crate) type Result<T = Response, E = Error> = std::result::Result<T, E>;

/// An error may quote its request, which can be very long.
const TEXT_MAX_BYTES: usize = 8 << 10;

#[derive(Debug)]
pub(crate) struct Error(RouteError);

impl Error {
    /// The server adds the usual code of the status.
    pub fn new(status: StatusCode, text: impl Display) -> Self {
        Error(RouteError::new(status, abridged(text.to_string())))
    }

    pub fn bad_request(text: impl Display) -> Self {
        Error::new(StatusCode::BAD_REQUEST, text)
    }

    pub fn internal(text: impl Display) -> Self {
        Error::new(StatusCode::INTERNAL_SERVER_ERROR, text)
    }

    pub fn no_quorum() -> Self {
        let text = "this server has no leader or is starting; try again, or ask another server";
        Error::new(StatusCode::SERVICE_UNAVAILABLE, text)
    }

    /// For a change that is refused before it begins.
    pub fn lacks_permission(path: &str, need: &str) -> Self {
        let text = format!(
            "{path}: {need}. Nothing was changed; sign in as a user who has that, or have the ACL changed"
        );
        Error::new(StatusCode::FORBIDDEN, text).with("path", path)
    }

    /// For a write that names what its caller has seen.
    pub fn of_guarded(error: client::Error) -> Self {
        if error.code() != NEEDS_GUARDS {
            return error.into();
        }
        let text = format!("{UNGUARDED_RISK}. To accept that, pass confirm=true");
        Error::new(StatusCode::CONFLICT, text).with("code", FailureKind::NeedsConfirmation.name())
    }

    /// For a change of many nodes that has stopped in this `state`.
    pub fn part_way(error: &client::Error, state: &str) -> Self {
        let (_, _, advice) = describe(error.code());
        Error::from(error.clone()).with("error", format!("{error}{advice}. {state}"))
    }

    pub fn with(self, field: &str, value: impl Into<Value>) -> Self {
        match value.into() {
            Value::String(text) => Error(self.0.with(field, abridged(text))),
            value => Error(self.0.with(field, value)),
        }
    }

    fn of_code(code: ErrorCode, text: impl Display) -> Self {
        let (status, name, advice) = describe(code);
        Error::new(status, format!("{text}{advice}")).with("code", name)
    }
}

/// Whether the write may have taken effect all the same.
pub(crate) fn is_outcome_unknown(error: &client::Error) -> bool {
    describe(error.code()).0.is_server_error()
}

fn abridged(text: String) -> String {
    if text.len() > TEXT_MAX_BYTES {
        format!("{}...", &text[..text.floor_char_boundary(TEXT_MAX_BYTES)])
    } else {
        text
    }
}

/// The status, the API's code, and what to add to the message.
fn describe(code: ErrorCode) -> (StatusCode, &'static str, &'static str) {
    use ErrorCode::*;
    let (status, advice) = match code {
        NoNode => (StatusCode::NOT_FOUND, ""),
        NoAuth => (StatusCode::FORBIDDEN, "; an ACL or a missing role forbids this"),
        BadVersion => (StatusCode::CONFLICT, "; it has changed, read it again"),
        NodeExists | NotEmpty | NoChildrenForEphemerals | NEEDS_GUARDS => {
            (StatusCode::CONFLICT, "")
        }
        BadArguments | MarshallingError => (StatusCode::BAD_REQUEST, ""),
        InvalidAcl => {
            (StatusCode::BAD_REQUEST, "; check its schemes and ids, and sign in to use `auth`")
        }
        Unimplemented => (StatusCode::BAD_REQUEST, "; a TTL node needs extendedTypesEnabled=true"),
        QuotaExceeded | ThrottledOp => (StatusCode::TOO_MANY_REQUESTS, ""),
        SystemError => {
            (StatusCode::TOO_MANY_REQUESTS, "; a limit refuses this, and the server's log names it")
        }
        AuthFailed | SessionClosedRequireSaslAuth => (StatusCode::UNAUTHORIZED, ""),
        ConnectionLoss | SessionExpired | SessionMoved | OperationTimeout | NotReadOnly => (
            StatusCode::SERVICE_UNAVAILABLE,
            "; the server has lost its leader, and the outcome of a write is unknown",
        ),
        _ => (StatusCode::INTERNAL_SERVER_ERROR, ""),
    };
    (status, ops::code_name(code), advice)
}

impl From<client::Error> for Error {
    fn from(error: client::Error) -> Self {
        let response = Error::of_code(error.code(), &error);
        match error.path() {
            Some(path) => response.with("path", path),
            None => response,
        }
    }
}

impl From<recipes::Error> for Error {
    fn from(error: recipes::Error) -> Self {
        Error::of_code(error.code().unwrap_or(ErrorCode::BadArguments), error)
    }
}

impl From<ops::Failure> for Error {
    fn from(failure: ops::Failure) -> Self {
        match failure.code.map(describe) {
            Some((status, name, _)) => Error::new(status, failure.message).with("code", name),
            None => Error::new(StatusCode::CONFLICT, failure.message),
        }
    }
}

impl From<history::OutOfMemory> for Error {
    fn from(error: history::OutOfMemory) -> Self {
        Error(history::Error::from(error).into())
    }
}

impl From<RouteError> for Error {
    fn from(error: RouteError) -> Self {
        Error(error)
    }
}

impl IntoResponse for Error {
    fn into_response(self) -> Response {
        self.0.into_response()
    }
}
