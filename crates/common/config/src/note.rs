//! Startup warnings and notices about the configuration.

use std::fmt;

use crate::Origin;
use crate::secrets::hide_value;

/// One sentence for the log at start-up. `Display` gives the sentence.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Note {
    /// A flag that only a JVM can use.
    JvmOnly {
        /// The word as written, without secrets.
        flag: String,
        /// Where it was written.
        origin: Origin,
    },
    /// An unknown name. As in Java, it is still set as a property.
    UnknownKey {
        /// The name as written.
        key: String,
        /// Where it was written.
        origin: Origin,
        /// The known name that looks most like it.
        nearest: Option<&'static str>,
    },
    /// The name is known but has no effect in this place.
    WrongPlace {
        /// The name as written.
        key: String,
        /// Where it was written.
        origin: Origin,
        /// How to set it instead.
        instead: String,
    },
    /// A lenient setting that does not parse, so the default applies, as in Java.
    DefaultUsed {
        /// The name as written.
        key: String,
        /// Where it was written.
        origin: Origin,
        /// The value that does not parse.
        value: String,
        /// What would have been allowed.
        allowed: String,
        /// The value in force.
        used: String,
    },
    /// A value that was out of range and is adjusted, as in Java.
    Adjusted {
        /// The name as written.
        key: String,
        /// Where it was written.
        origin: Origin,
        /// The value as written.
        value: String,
        /// What would have been allowed.
        allowed: String,
        /// The value in force.
        used: String,
    },
    /// A key that is set twice in the file; the last line wins.
    Overwritten {
        /// The key.
        key: String,
        /// The overridden line.
        origin: Origin,
    },
    /// A path that depends on the directory the server is started in.
    RelativePath {
        /// The path as written.
        path: String,
    },
    /// Something about the list of servers.
    Ensemble(String),
    /// Something else worth a warning.
    Other(String),
}

impl Note {
    /// Whether this is only for information; every other note is a warning.
    pub fn is_info(&self) -> bool {
        matches!(self, Self::JvmOnly { .. })
    }

    /// For a key that guides recommend although no ZooKeeper release reads it.
    pub(crate) fn of_ineffective_security_key(key: &str, origin: &Origin) -> Option<Self> {
        (key.strip_prefix("zookeeper.").unwrap_or(key) == "requireClientAuthScheme").then(|| {
            Self::Other(format!(
                "{origin}: {key} protects nothing: ZooKeeper ignores it, and clients that do not \
                 authenticate are accepted. To require SASL, set sessionRequireClientSASLAuth=true"
            ))
        })
    }

    pub(crate) fn is_jvm_flag(&self, word: &str) -> bool {
        matches!(self, Self::JvmOnly { flag, .. } if flag == word)
    }
}

impl fmt::Display for Note {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = match self {
            Self::JvmOnly { flag, origin } => format!("{origin}: {flag} is ignored: JVM only"),
            Self::UnknownKey { key, origin, nearest: None } => {
                format!("{origin}: unknown setting {key} has no effect")
            }
            Self::UnknownKey { key, origin, nearest: Some(nearest) } => {
                format!("{origin}: unknown setting {key} has no effect. Did you mean {nearest}?")
            }
            Self::WrongPlace { key, origin, instead } => {
                format!("{origin}: {key} has no effect here. {instead}")
            }
            Self::DefaultUsed { key, origin, value, allowed, used } => {
                let value = hide_value(key, value);
                format!("{origin}: {key}={value} is not {allowed}, so the default {used} is used")
            }
            Self::Adjusted { key, origin, value, allowed, used } => {
                let value = hide_value(key, value);
                format!("{origin}: {key}={value} must be {allowed}, so {used} is used")
            }
            Self::Overwritten { key, origin } => {
                format!("{origin}: {key} is set again further down, and the last line wins")
            }
            Self::RelativePath { path } => {
                format!("{path} is relative. Prepend ./ to indicate that you're sure!")
            }
            Self::Ensemble(text) | Self::Other(text) => text.clone(),
        };
        f.write_str(&bounded::shorten(&text))
    }
}
