//! The failures of a request to the admin port, each with its next step.

use std::fmt::Display;
use std::io;

use reqwest::{StatusCode, Url};
use serde_json::Value;
use tls::rustls;

use super::{is_client_port, server_name};

/// Why a request to the admin port has failed.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// An option is invalid.
    #[error("{0}")]
    Usage(String),
    /// The connection has failed.
    #[error("cannot reach {server}: {cause}. {advice}")]
    Io {
        /// Scheme, host and port.
        server: String,
        /// The innermost cause.
        cause: String,
        /// The next step.
        advice: &'static str,
    },
    /// The server has ended a streamed response early.
    #[error("the stream from {server} has ended: {cause}")]
    Ended {
        /// Scheme, host and port.
        server: String,
        /// The server's reason.
        cause: String,
    },
    /// The server has answered with an error.
    #[error("{server} answered {status}: {message}{}", next_step(*status))]
    Refused {
        /// Scheme, host and port.
        server: String,
        /// The HTTP status.
        status: StatusCode,
        /// The `error` field of a JSON body, or the first line of any other.
        message: String,
        /// The body, if it is JSON.
        body: Value,
    },
    /// The response is not what the route returns.
    #[error(
        "unexpected response from {server}: {cause}. Check that --admin names an Oxkeeper server"
    )]
    Malformed {
        /// Scheme, host and port.
        server: String,
        /// What is wrong with it.
        cause: String,
    },
}

impl Error {
    /// Whether a retry, or another server, may succeed.
    pub fn is_transient(&self) -> bool {
        match self {
            Error::Io { .. } | Error::Ended { .. } => true,
            Error::Refused { status, .. } => {
                matches!(status.as_u16(), 429 | 502..=504)
            }
            Error::Usage(_) | Error::Malformed { .. } => false,
        }
    }

    /// The text without the server's name, for a message that has that name already.
    pub fn cause(&self) -> String {
        match self {
            Error::Io { cause, advice, .. } => format!("it cannot be reached: {cause}. {advice}"),
            Error::Refused { status: StatusCode::BAD_GATEWAY, message, .. } => message.clone(),
            Error::Refused { status, message, .. } => {
                format!("{message} (status {}){}", status.as_u16(), next_step(*status))
            }
            other => other.to_string(),
        }
    }

    /// A failed connection, or a response that ended early.
    pub fn io(url: &Url, error: &(dyn std::error::Error + 'static)) -> Self {
        let innermost = std::iter::successors(Some(error), |error| inner(*error)).last();
        let innermost = innermost.unwrap_or(error);
        let is_answered = error.downcast_ref().is_some_and(|error: &reqwest::Error| {
            error.is_request() && !error.is_connect() && !error.is_timeout()
        });
        let advice = match innermost.downcast_ref() {
            Some(rustls::Error::InvalidCertificate(_)) => {
                "Pass the certificate of its authority with --cacert, and use a host name that its \
                 own certificate has"
            }
            Some(rustls::Error::InvalidMessage(_)) => "This port does not use TLS; write http://",
            Some(rustls::Error::AlertReceived(_)) => {
                "It may need a client certificate that it trusts; see --cert and --key"
            }
            _ if is_client_port(url) => "Check that the server runs",
            _ if is_answered && url.scheme() == "http" => {
                "If this port uses TLS, write https:// and pass --cacert. Otherwise check that \
                 --admin names the admin port (admin.serverPort, 8080 by default)"
            }
            _ => {
                "Check that the server runs, and that --admin names its admin port \
                 (admin.serverPort, 8080 by default)"
            }
        };
        Error::Io { server: server_name(url), cause: innermost.to_string(), advice }
    }

    /// A stream that the server has ended early.
    pub fn ended(url: &Url, cause: &str) -> Self {
        Error::Ended { server: server_name(url), cause: cause.to_owned() }
    }

    /// A response that cannot be parsed.
    pub fn malformed(url: &Url, cause: &dyn Display) -> Self {
        Error::Malformed { server: server_name(url), cause: cause.to_string() }
    }

    pub(crate) fn refused(url: &Url, status: StatusCode, text: &[u8]) -> Self {
        let body: Value = serde_json::from_slice(text).unwrap_or_default();
        let text = String::from_utf8_lossy(text);
        let line = body["error"].as_str().unwrap_or(text.lines().next().unwrap_or_default());
        let line = if status == StatusCode::NOT_FOUND && line.starts_with('<') {
            "it is Apache ZooKeeper's admin port, or another program's. Name the client port with --servers"
        } else {
            line
        };
        let message = line.chars().filter(|c| !c.is_control()).take(1000).collect();
        Error::Refused { server: server_name(url), status, message, body }
    }
}

/// The cause of an error. For an I/O error, `source` would skip the error that it wraps.
fn inner<'a>(
    error: &'a (dyn std::error::Error + 'static),
) -> Option<&'a (dyn std::error::Error + 'static)> {
    match error.downcast_ref().and_then(io::Error::get_ref) {
        Some(wrapped) => Some(wrapped),
        None => error.source(),
    }
}

fn next_step(status: StatusCode) -> &'static str {
    match status {
        StatusCode::UNAUTHORIZED => ". Pass --auth digest:USER:PASSWORD, or set OXKEEPER_AUTH",
        _ => "",
    }
}
