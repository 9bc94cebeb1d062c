use thiserror::Error;

/// Why an exchange failed. The message is for the local log; the peer gets no reason.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum Error {
    /// The token exceeds the mechanism's limit.
    #[error("a SASL token of {0} bytes is too long")]
    TooLong(usize),
    /// The token cannot be parsed.
    #[error("malformed SASL token: {0}")]
    Unreadable(&'static str),
    /// A required directive is missing.
    #[error("the SASL token lacks the directive {0}")]
    Missing(&'static str),
    /// A directive is repeated.
    #[error("the SASL token repeats the directive {0}")]
    Repeated(&'static str),
    /// A directive has an unsupported or wrong value.
    #[error("the SASL token has {name}={got:?}, expected {expected}")]
    Unexpected {
        /// The directive.
        name: &'static str,
        /// The received value.
        got: String,
        /// The expected value.
        expected: String,
    },
    /// The user does not exist.
    #[error("unknown user {0:?}")]
    UnknownUser(String),
    /// The digest does not match the password.
    #[error("wrong password for user {0:?}")]
    WrongPassword(String),
    /// The server's `rspauth` does not match the password.
    #[error("the server does not know the password of user {0:?}")]
    UnprovenServer(String),
    /// The system's random source failed.
    #[error("the system's random number source failed")]
    NoRandomness,
    /// Kerberos authentication failed.
    #[error("{0}")]
    #[cfg(feature = "kerberos")]
    Kerberos(#[from] kerberos::Error),
    /// A principal with more components than ZooKeeper supports.
    #[error("the principal {0:?} is neither name@REALM nor name/host@REALM")]
    Name(String),
    /// The exchange has already ended.
    #[error("a SASL token arrived after the end of the exchange")]
    Finished,
}
