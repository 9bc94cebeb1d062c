//! The error that operations return, with its exit code and its JSON form.

use std::io;
use std::path::Path;

use client::ErrorCode;
use serde_json::{Value, json};

use crate::admin_port;

/// The exit codes of commands. From 124 on, they are those of `timeout(1)`.
pub mod exit_code {
    pub const FAILURE: u8 = 1;
    /// The command line is invalid.
    pub const USAGE: u8 = 2;
    /// A node does not have the version that the user has named, or has changed meanwhile.
    pub const VERSION_CONFLICT: u8 = 3;
    pub const LOCK_LOST: u8 = 123;
    pub const TIMED_OUT: u8 = 124;
    /// A failure of a command that otherwise exits with the status of its child.
    pub const WRAPPER_FAILURE: u8 = 125;
    pub const CANNOT_EXECUTE: u8 = 126;
    pub const NOT_FOUND: u8 = 127;
    /// The signal's number is added to this.
    pub const SIGNAL_BASE: u8 = 128;
}

/// Why an operation has failed, for a user and for a program.
#[derive(Debug, Clone)]
pub struct Failure {
    /// Empty if there is nothing to report.
    pub message: String,
    pub exit_code: Option<u8>,
    /// The server's error, if there is one.
    pub code: Option<ErrorCode>,
    /// The `code` of its JSON, if neither the server's error nor the exit code gives that.
    pub kind: Option<FailureKind>,
}

/// The cases of failure that a program can tell apart.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FailureKind {
    BadRequest,
    Conflict,
    Failed,
    Limit,
    LockOut,
    NeedsConfirmation,
    NoPermission,
    NoQuorum,
    NoSession,
    NotEmpty,
    NotFound,
    Unreachable,
    Unsupported,
    /// The code with which an admin port has refused, passed on as it is.
    Remote(String),
}

impl FailureKind {
    /// The `code` of a JSON error.
    pub fn name(&self) -> &str {
        match self {
            FailureKind::BadRequest => "bad_request",
            FailureKind::Conflict => "conflict",
            FailureKind::Failed => "failed",
            FailureKind::Limit => "limit",
            FailureKind::LockOut => "lock_out",
            FailureKind::NeedsConfirmation => "needs_confirmation",
            FailureKind::NoPermission => "no_permission",
            FailureKind::NoQuorum => "no_quorum",
            FailureKind::NoSession => "no_session",
            FailureKind::NotEmpty => "not_empty",
            FailureKind::NotFound => "not_found",
            FailureKind::Unreachable => "unreachable",
            FailureKind::Unsupported => "unsupported",
            FailureKind::Remote(name) => name,
        }
    }
}

/// The `code` of a JSON error, in every command and on the admin port.
pub fn code_name(code: ErrorCode) -> &'static str {
    use ErrorCode::*;
    match code {
        NoNode => "no_node",
        NoAuth => "no_permission",
        BadVersion => "version_conflict",
        NodeExists => "node_exists",
        NotEmpty => "not_empty",
        NoChildrenForEphemerals | crate::subtree::NEEDS_GUARDS => "conflict",
        BadArguments | MarshallingError | InvalidAcl | Unimplemented => "bad_request",
        QuotaExceeded | ThrottledOp | SystemError => "limit",
        AuthFailed | SessionClosedRequireSaslAuth => "not_signed_in",
        ConnectionLoss | SessionExpired | SessionMoved | OperationTimeout | NotReadOnly => {
            "no_quorum"
        }
        _ => "internal",
    }
}

impl Failure {
    pub fn new(message: impl Into<String>) -> Self {
        Failure { message: message.into(), exit_code: None, code: None, kind: None }
    }

    /// An option, a variable or a file of settings cannot be used.
    pub fn invalid(message: impl Into<String>) -> Self {
        Failure::new(message).with_kind(FailureKind::BadRequest)
    }

    pub fn with_kind(self, kind: FailureKind) -> Self {
        Failure { kind: Some(kind), ..self }
    }

    /// The failure as `--json` prints it.
    pub fn to_json(&self) -> Value {
        let name = self.kind.as_ref().map(FailureKind::name).or(self.code.map(code_name));
        let name = name.unwrap_or(match self.exit_code {
            Some(exit_code::TIMED_OUT) => "timeout",
            Some(exit_code::LOCK_LOST) => "lock_lost",
            _ => "failed",
        });
        json!({ "code": name, "message": self.message })
    }

    pub fn with_exit_code(self, code: u8) -> Self {
        Failure { exit_code: Some(code), ..self }
    }

    pub fn file(action: &str, path: &Path, error: &io::Error) -> Self {
        Failure::new(format!("cannot {action} {}: {error}", path.display()))
    }
}

impl From<recipes::Error> for Failure {
    fn from(error: recipes::Error) -> Self {
        let advice = match error.code() {
            Some(ErrorCode::NoAuth) => {
                "; an ACL or a missing role forbids this, pass credentials with --auth or see \
                 oxkeeper access explain"
            }
            Some(ErrorCode::AuthFailed) => {
                "; check --auth (for example digest:user:password) and the SASL settings, and whether \
                 the password has changed or expired"
            }
            Some(ErrorCode::NoChildrenForEphemerals) => "; use a path below persistent nodes",
            _ => "",
        };
        Failure { code: error.code(), ..Failure::new(format!("{error}{advice}")) }
    }
}

impl From<client::Error> for Failure {
    fn from(error: client::Error) -> Self {
        recipes::Error::from(error).into()
    }
}

impl From<admin_port::Error> for Failure {
    fn from(error: admin_port::Error) -> Self {
        use admin_port::Error;
        let is_lower_case =
            |code: &&str| code.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'_');
        let kind = match &error {
            Error::Usage(_) => FailureKind::BadRequest,
            Error::Io { .. } | Error::Ended { .. } => FailureKind::Unreachable,
            Error::Refused { body, .. } => match body["code"].as_str().filter(is_lower_case) {
                Some(code) => FailureKind::Remote(code.to_owned()),
                None => FailureKind::Failed,
            },
            Error::Malformed { .. } => FailureKind::Failed,
        };
        Failure::new(error.to_string()).with_kind(kind)
    }
}
