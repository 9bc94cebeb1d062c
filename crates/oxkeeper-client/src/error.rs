use std::fmt;

use proto::ErrorCode;

/// Why an operation failed: a code of ZooKeeper, the node it was about, and what else is known.
///
/// CONNECTIONLOSS means that nobody knows whether the operation took place.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Error {
    code: ErrorCode,
    path: Option<Box<str>>,
    detail: Option<Box<str>>,
}

impl Error {
    /// An error of this kind.
    pub fn new(code: ErrorCode) -> Self {
        Error { code, path: None, detail: None }
    }

    /// The same about a node.
    #[must_use]
    pub fn at(mut self, path: &str) -> Self {
        self.path = Some(path.into());
        self
    }

    /// The same with an explanation.
    #[must_use]
    pub fn because(mut self, detail: impl Into<Box<str>>) -> Self {
        self.detail = Some(detail.into());
        self
    }

    /// The code, the server's or one that clients make, such as CONNECTIONLOSS.
    pub fn code(&self) -> ErrorCode {
        self.code
    }

    /// The node it was about, as the caller named it.
    pub fn path(&self) -> Option<&str> {
        self.path.as_deref()
    }

    /// What is known beyond the code.
    pub fn detail(&self) -> Option<&str> {
        self.detail.as_deref()
    }

    /// What the caller gave makes no sense; nothing was sent.
    pub(crate) fn bad_argument(detail: impl Into<Box<str>>) -> Self {
        Error::new(ErrorCode::BadArguments).because(detail)
    }

    /// The error of a number from a reply.
    pub(crate) fn from_code(code: i32) -> Self {
        ErrorCode::from_code(code).map_or_else(
            || Error::new(ErrorCode::ApiError).because(format!("the server answered {code}")),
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

impl From<jute::Error> for Error {
    fn from(error: jute::Error) -> Self {
        Error::new(ErrorCode::MarshallingError)
            .because(format!("the server's reply cannot be read: {error}"))
    }
}
