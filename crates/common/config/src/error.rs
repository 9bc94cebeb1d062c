//! Configuration errors that prevent a start.

use std::io;
use std::path::Path;

use bounded::shorten;

use crate::secrets::{hide_in_text, hide_value};
use crate::{ExitCode, MalformedEscape, Origin};

/// A configuration that the server refuses. The text names the place, the key, the
/// value and what is allowed; Java's sentence is kept where tools know it.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The configuration file is not there.
    #[error(
        "Error processing {path}: {path} file is missing. Give the path of an existing zoo.cfg"
    )]
    Missing {
        /// The path that was asked for.
        path: String,
    },
    /// A file is there but cannot be read.
    #[error("Error processing {path}: it cannot be read ({source}). Check its permissions")]
    Unreadable {
        /// The file.
        path: String,
        /// What the operating system said.
        source: io::Error,
    },
    /// A file is not in Properties syntax.
    #[error("Error processing {path}: {source}")]
    Syntax {
        /// The file.
        path: String,
        /// What is wrong with it.
        source: MalformedEscape,
    },
    /// A value is outside what its key allows.
    #[error("{origin}: {}", refused(key, value, reason))]
    Value {
        /// Where it was set.
        origin: Origin,
        /// The key as the operator wrote it.
        key: String,
        /// The refused value.
        value: String,
        /// Java's sentence if it has one, and what is allowed.
        reason: String,
    },
    /// A name that nearly is a security setting. Its value is not shown, as it may be a secret.
    #[error(
        "{origin}: {} has no effect, but looks like a security setting. Did you mean {meant}? \
         Correct it, or remove it",
        shorten(key)
    )]
    Name {
        /// Where it was set.
        origin: Origin,
        /// The name as the operator wrote it.
        key: String,
        /// The right name, with its place if that is another.
        meant: String,
    },
    /// A site's own class for logins. It may replace a built-in scheme, so it cannot be left out.
    #[error(
        "{origin}: {}: Oxkeeper cannot load Java classes, and does not run without a configured \
         login class. Move its clients to the scheme digest, sasl, x509 or ip, change their ACLs, \
         and remove the setting",
        shorten(&format!("{key}={}", hide_in_text(class)))
    )]
    PlugIn {
        /// Where it was set.
        origin: Origin,
        /// The key as the operator wrote it.
        key: String,
        /// The name of the class.
        class: String,
    },
    /// Keys contradict each other, or a required one is missing.
    #[error("Error processing {path}: {}", shorten(reason))]
    Whole {
        /// The file.
        path: String,
        /// Java's sentence if it has one, and what to do.
        reason: String,
    },
    /// A property has a value that the server cannot start with.
    #[error("{origin}: {}", refused(key, value, reason))]
    Unusable {
        /// Where it was set.
        origin: Origin,
        /// The property.
        key: String,
        /// Its value.
        value: String,
        /// Java's sentence if it has one, and what is allowed.
        reason: String,
    },
    /// JVM options cannot be read, so it is unknown what they ask for.
    #[error("{origin}: {reason}")]
    Options {
        /// Where they were given.
        origin: Origin,
        /// What is wrong, and what to do.
        reason: String,
    },
    /// An environment variable is invalid, or cannot be honoured.
    #[error("{name}: {}", shorten(reason))]
    Variable {
        /// The variable.
        name: String,
        /// What is wrong, and what to do.
        reason: String,
    },
    /// Access rules that contradict each other. Java calls these invalid arguments.
    #[error("{}", shorten(reason))]
    Rules {
        /// Java's sentence and what to do.
        reason: String,
    },
    /// The command line is invalid.
    #[error("{reason}. Usage: ZooKeeperServerMain configfile | port datadir [ticktime] [maxcnxns]")]
    Usage {
        /// Which word, and why.
        reason: String,
    },
    /// A data directory cannot be used.
    #[error("{}", shorten(reason))]
    Datadir {
        /// Which directory, why, and what to do.
        reason: String,
    },
    /// The mistakes in security settings, and what else has kept the configuration from loading.
    #[error("{}", .0.iter().map(Error::to_string).collect::<Vec<_>>().join(". "))]
    Several(Vec<Error>),
}

impl Error {
    /// The error for a file that could not be read.
    pub(crate) fn of_file(path: &Path, source: io::Error) -> Self {
        let path = path.display().to_string();
        match source.kind() {
            io::ErrorKind::NotFound => Error::Missing { path },
            io::ErrorKind::FileTooLarge => Error::Whole { path, reason: source.to_string() },
            _ => Error::Unreadable { path, source },
        }
    }

    /// The single errors that this one consists of.
    pub fn parts(&self) -> &[Error] {
        match self {
            Self::Several(errors) => errors,
            _ => std::slice::from_ref(self),
        }
    }

    /// The code the process should end with.
    pub fn exit_code(&self) -> ExitCode {
        match self {
            Self::Unusable { .. } => ExitCode::Unexpected,
            Self::Datadir { .. } => ExitCode::DatadirNotAccessible,
            _ => ExitCode::InvalidInvocation,
        }
    }

    /// The line Java prints on stderr in this case, which wrappers look for. `None`
    /// where Java only logs.
    pub fn stderr_line(&self) -> Option<&'static str> {
        match self {
            Self::Unusable { .. } => None,
            Self::Datadir { .. } => Some("Unable to access datadir, exiting abnormally"),
            Self::Usage { .. } | Self::Rules { .. } => {
                Some("Usage: ZooKeeperServerMain configfile | port datadir [ticktime] [maxcnxns]")
            }
            _ => Some("Invalid config, exiting abnormally"),
        }
    }
}

/// A value may hold a secret by mistake, as when a final backslash joins it to the next line. The
/// reason may quote the value.
fn refused(key: &str, value: &str, reason: &str) -> String {
    let shown = hide_value(key, value);
    let reason = if shown == value { reason.into() } else { hide_in_text(reason) };
    shorten(&format!("{key}={shown}: {reason}")).into_owned()
}
