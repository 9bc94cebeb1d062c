//! The error of every operation.

use std::fmt;

use proto::ErrorCode;

/// Why an operation failed: a ZooKeeper error code, with the path and details where known.
///
/// After CONNECTIONLOSS it is unknown whether the operation took effect.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Error {
    code: ErrorCode,
    path: Option<Box<str>>,
    detail: Option<Box<str>>,
}

impl Error {
    /// An error with this code.
    pub fn new(code: ErrorCode) -> Self {
        Error { code, path: None, detail: None }
    }

    /// Sets the path.
    #[must_use]
    pub fn at(mut self, path: &str) -> Self {
        self.path = Some(path.into());
        self
    }

    /// Sets the detail message.
    #[must_use]
    pub fn because(mut self, detail: impl Into<Box<str>>) -> Self {
        self.detail = Some(detail.into());
        self
    }

    /// The error code, from the server or from the client (such as CONNECTIONLOSS).
    pub fn code(&self) -> ErrorCode {
        self.code
    }

    /// The path, as the caller gave it.
    pub fn path(&self) -> Option<&str> {
        self.path.as_deref()
    }

    /// The detail message.
    pub fn detail(&self) -> Option<&str> {
        self.detail.as_deref()
    }

    /// An invalid argument; nothing was sent.
    pub(crate) fn bad_argument(detail: impl Into<Box<str>>) -> Self {
        Error::new(ErrorCode::BadArguments).because(detail)
    }

    /// The error for the code in a reply header.
    pub(crate) fn from_code(code: i32) -> Self {
        ErrorCode::from_code(code).map_or_else(
            || {
                Error::new(ErrorCode::ApiError)
                    .because(format!("unknown error code {code} from the server"))
            },
            Error::new,
        )
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.code.message())?;
        if let Some(path) = self.path() {
            write!(f, " for {path}")?;
        }
        if let Some(detail) = self.detail() {
            write!(f, ": {detail}")?;
        }
        Ok(())
    }
}

impl std::error::Error for Error {}

impl From<proto::jute::Error> for Error {
    fn from(error: proto::jute::Error) -> Self {
        Error::new(ErrorCode::MarshallingError)
            .because(format!("malformed reply from the server: {error}"))
    }
}
