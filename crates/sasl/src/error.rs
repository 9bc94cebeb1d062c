use thiserror::Error;

/// Why an exchange failed. The sentences are for this side's log: the other side is told no reason.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum Error {
    /// More than the mechanism allows.
    #[error("a message of {0} bytes is too long")]
    TooLong(usize),
    /// No list of `name="value"`.
    #[error("a message cannot be read: {0}")]
    Unreadable(&'static str),
    /// Something that has to be there is not.
    #[error("a message does not say {0}")]
    Missing(&'static str),
    /// Something is said twice.
    #[error("a message says {0} more than once")]
    Repeated(&'static str),
    /// Something that this side does not speak or did not say.
    #[error("a message says {name}={got:?}, expected {expected}")]
    Unexpected {
        /// What it is about.
        name: &'static str,
        /// What came.
        got: String,
        /// What would have been right.
        expected: String,
    },
    /// Nobody of that name may log in.
    #[error("there is no user {0:?}")]
    UnknownUser(String),
    /// The proof does not fit the password.
    #[error("the password of user {0:?} is another one")]
    WrongPassword(String),
    /// The other side does not know the password that it should know.
    #[error("the server does not know the password of user {0:?}")]
    UnprovenServer(String),
    /// Without random bytes nobody can be trusted.
    #[error("the system has no random numbers")]
    NoRandomness,
    /// Kerberos refuses the client.
    #[error("{0}")]
    #[cfg(feature = "kerberos")]
    Kerberos(#[from] kerberos::Error),
    /// A name of Kerberos that has more parts than ZooKeeper can use.
    #[error("the name {0:?} is neither name@REALM nor name/host@REALM")]
    Name(String),
    /// An exchange is done once.
    #[error("a message came after the end of the exchange")]
    Over,
}
