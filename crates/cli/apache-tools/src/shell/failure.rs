//! The shell's errors, with the texts and exit codes of the Java shell.

use client::{Error, ErrorCode};

/// Why a command failed, and the exit code the program would end with.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Failure {
    /// For standard error.
    pub text: String,
    pub exit_code: u8,
    /// The server's code and the node, for JSON.
    pub code: Option<ErrorCode>,
    pub path: Option<String>,
    /// The Java shell exits on this failure, and so does ours unless it is interactive.
    pub is_fatal: bool,
}

pub(crate) type Outcome = Result<(), Failure>;

impl Failure {
    /// A failure with exit code 1.
    pub fn new(text: impl Into<String>) -> Self {
        // A line may quote a word of any length.
        let text = Vec::from_iter(text.into().split('\n').map(bounded::shorten)).join("\n");
        Failure { text, exit_code: 1, code: None, path: None, is_fatal: false }
    }

    pub fn unknown_command(name: &str) -> Self {
        let text = format!("Command not found: Command not found {name}");
        Failure { exit_code: 127, ..Failure::new(text) }
    }

    /// A word that should have been a number. The Java shell exits on it.
    pub fn not_a_number(word: &str) -> Self {
        let exception = "Exception in thread \"main\" java.lang.NumberFormatException";
        let text = format!("{exception}: For input string: \"{word}\"");
        Failure { is_fatal: true, ..Failure::new(text) }
    }
}

impl From<command_line::Failure> for Failure {
    fn from(failure: command_line::Failure) -> Self {
        Failure { code: failure.code, ..Failure::new(failure.message) }
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Failure {
            code: Some(error.code()),
            path: error.path().map(str::to_owned),
            ..Failure::new(shell_text(&error))
        }
    }
}

/// What the Java shell prints for an error (`CliWrapperException`).
fn shell_text(error: &Error) -> String {
    if let (ErrorCode::BadArguments, None, Some(detail)) =
        (error.code(), error.path(), error.detail())
    {
        return detail.to_owned();
    }
    let what = match error.code() {
        ErrorCode::NoNode => "Node does not exist: ",
        ErrorCode::NoChildrenForEphemerals => "Ephemerals cannot have children: ",
        ErrorCode::NodeExists => "Node already exists: ",
        ErrorCode::NotEmpty => "Node not empty: ",
        ErrorCode::NotReadOnly => "Not a read-only call: ",
        ErrorCode::InvalidAcl => "Acl is not valid : ",
        ErrorCode::NoAuth => "Insufficient permission : ",
        ErrorCode::BadArguments => "Arguments are not valid : ",
        ErrorCode::BadVersion => "version No is not valid : ",
        ErrorCode::QuotaExceeded => "Quota has exceeded : ",
        ErrorCode::ReconfigInProgress => {
            return "Another reconfiguration is in progress -- concurrent reconfigs not supported \
                    (yet)"
                .to_owned();
        }
        ErrorCode::NewConfigNoQuorum => {
            return "No quorum of new config is connected and up-to-date with the leader of last \
                    commmitted config - try invoking reconfiguration after new servers are \
                    connected and synced"
                .to_owned();
        }
        _ => return exception_text(error),
    };
    format!("{what}{}", error.path().unwrap_or("null"))
}

/// The message of Java's exception.
pub(crate) fn exception_text(error: &Error) -> String {
    let message = error.code().message();
    match error.path() {
        Some(path) => format!("KeeperErrorCode = {message} for {path}"),
        None => format!("KeeperErrorCode = {message}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_have_the_messages_of_the_java_shell() {
        let text = |code, path: &str| Failure::from(Error::new(code).at(path)).text;
        assert_eq!(text(ErrorCode::NoNode, "/a"), "Node does not exist: /a");
        assert_eq!(text(ErrorCode::NoWatcher, "/a"), "KeeperErrorCode = No such watcher for /a");
        let alone = |code| Failure::from(Error::new(code)).text;
        assert_eq!(alone(ErrorCode::InvalidAcl), "Acl is not valid : null");
        assert_eq!(alone(ErrorCode::Unimplemented), "KeeperErrorCode = Unimplemented");
        let bad = client::path::check("a").unwrap_err();
        assert_eq!(Failure::from(bad).text, "Path must start with / character");
    }
}
