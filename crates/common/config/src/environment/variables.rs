//! The process's variables, without the untidiness of compose and env files.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use bounded::Limit;

use super::{invalid, shown};
use crate::{Error, secrets, text};

/// Variables of the scripts, and of images for things that a native program does not have.
const WITHOUT_SETTING: &[&str] = &[
    "ZOOKEEPER_CLIENT_CNXN_SOCKET",
    "ZOOKEEPER_HOME",
    "ZOOKEEPER_JAAS_LOGIN_RENEW",
    "ZOOKEEPER_LOG4J_LOGGERS",
    "ZOOKEEPER_PREFIX",
    "ZOOKEEPER_SERVER_CNXN_SOCKET",
    "ZOOKEEPER_TOOLS_LOG4J_LOGLEVEL",
    "ZOOKEEPER_VERSION",
    "ZOO_BASE_DIR",
    "ZOO_BIN_DIR",
    "ZOO_CLIENT_PASSWORD",
    "ZOO_CLIENT_PASSWORD_FILE",
    "ZOO_CLIENT_USER",
    "ZOO_CLIENT_USER_FILE",
    "ZOO_DAEMON_GROUP",
    "ZOO_DAEMON_USER",
    "ZOO_DATADIR",
    "ZOO_DATADIR_AUTOCREATE_DISABLE",
    "ZOO_DATALOGDIR",
    "ZOO_ENV_FILE",
    "ZOO_HC_TIMEOUT",
    "ZOO_HEAP_SIZE",
    "ZOO_LOG4J_PROP",
    "ZOO_LOG_DIR",
    "ZOO_LOG_FILE",
    "ZOO_NOEXEC",
    "ZOO_OUT_FILE",
    "ZOO_USER",
];

/// Environment variables. It records which ones were asked for.
#[derive(Default)]
pub struct Variables {
    values: BTreeMap<String, String>,
    read: RefCell<BTreeSet<String>>,
}

/// Omits the values, which may be passwords.
impl std::fmt::Debug for Variables {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list().entries(self.values.keys()).finish()
    }
}

impl Variables {
    /// Drops empty variables, and those that Kubernetes sets for each service.
    pub fn new(all: impl IntoIterator<Item = (String, String)>) -> Self {
        let tidy = |(name, value): (String, String)| {
            let name = text::trim(&name).to_owned();
            // Quotes and blanks may be part of a password.
            let value = if name.contains("PASSWORD") {
                value.trim_end_matches(['\r', '\n'])
            } else {
                unquote(&value)
            };
            (!value.is_empty() && !is_service_link(&name, value)).then(|| (name, value.to_owned()))
        };
        Variables { values: all.into_iter().filter_map(tidy).collect(), read: RefCell::default() }
    }

    /// The variables of this process.
    pub fn of_process() -> Self {
        let lossy = |text: std::ffi::OsString| text.to_string_lossy().into_owned();
        Variables::new(std::env::vars_os().map(|(name, value)| (lossy(name), lossy(value))))
    }

    /// The names of the variables that look like settings and were not asked for.
    pub fn unread(&self) -> Vec<String> {
        let read = self.read.borrow();
        let is_unread = |name: &&String| {
            (name.starts_with("ZOO_") || name.starts_with("ZOOKEEPER_"))
                && !read.contains(*name)
                && !WITHOUT_SETTING.contains(&name.as_str())
        };
        self.values.keys().filter(is_unread).map(|name| name.escape_debug().to_string()).collect()
    }

    /// The SASL user and password for the shell of a container with Bitnami's variables.
    ///
    /// # Errors
    /// When a file that holds one of them cannot be read.
    pub fn client_login(&self) -> Result<Option<(String, String)>, Error> {
        if !self.has("ZOO_CLIENT_USER") || self.flag("ZOO_ENABLE_AUTH")? != Some(true) {
            return Ok(None);
        }
        Ok(self.get("ZOO_CLIENT_USER")?.zip(self.get("ZOO_CLIENT_PASSWORD")?))
    }

    /// Whether one that was asked for could be a line of `zoo.cfg`.
    pub(super) fn has_settings(&self) -> bool {
        let is_other = |name: &str| {
            name.ends_with("_ID")
                || name.ends_with("_DIR")
                || name.contains("LEVEL")
                || name.contains("SUPER")
        };
        self.read.borrow().iter().any(|name| {
            name.starts_with("ZOO") && !is_other(name) && self.values.contains_key(name)
        })
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.values.contains_key(name) || self.values.contains_key(&format!("{name}_FILE"))
    }

    /// The value, which does not count as asked for.
    pub(super) fn peek(&self, name: &str) -> Option<&str> {
        self.values.get(name).map(String::as_str)
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.values.keys().map(String::as_str)
    }

    /// The content of the file that `<name>_FILE` names, or else the variable's value.
    pub(super) fn get(&self, name: &str) -> Result<Option<String>, Error> {
        let file_name = format!("{name}_FILE");
        self.read.borrow_mut().extend([name.to_owned(), file_name.clone()]);
        let Some(path) = self.values.get(&file_name) else {
            return Ok(self.values.get(name).cloned());
        };
        let bytes = bounded::read(path, Limit::Config).map_err(|error| {
            // The password itself may have been put there.
            let is_path = !secrets::is_secret(name) || Path::new(path).is_absolute();
            let path = if is_path { shown(path) } else { "the file that it names".to_owned() };
            invalid(&file_name, format!("cannot read {path}: {error}. Mount the right file"))
        })?;
        Ok(Some(text::decode(&bytes).trim_end_matches(['\r', '\n']).to_owned()))
    }

    pub(super) fn flag(&self, name: &str) -> Result<Option<bool>, Error> {
        let Some(value) = self.get(name)? else { return Ok(None) };
        let reason = || invalid(name, format!("{} must be true, false, yes or no", shown(&value)));
        parse_flag(&value).map(Some).ok_or_else(reason)
    }
}

pub(crate) fn parse_flag(text: &str) -> Option<bool> {
    match text.trim().to_ascii_lowercase().as_str() {
        "true" | "yes" | "on" | "1" => Some(true),
        "false" | "no" | "off" | "0" => Some(false),
        _ => None,
    }
}

/// `- NAME="value"` in a compose file, and any line of an env file, keeps its quotes.
pub(crate) fn unquote(text: &str) -> &str {
    let text = text::trim(text);
    let inner = |quote: char| {
        text.strip_prefix(quote)?.strip_suffix(quote).filter(|inner| !inner.contains(quote))
    };
    inner('"').or_else(|| inner('\'')).map_or(text, text::trim)
}

/// `ZOOKEEPER_PORT=tcp://10.0.0.1:2181`, `ZOO_SERVICE_HOST`, `ZOO_PORT_2181_TCP_ADDR` and so on.
fn is_service_link(name: &str, value: &str) -> bool {
    let words: Vec<&str> = name.split('_').collect();
    let is_port = |words: &[&str]| matches!(words, ["PORT", port, "TCP" | "UDP" | "SCTP"] if port.parse::<u16>().is_ok());
    ["tcp://", "udp://", "sctp://"].iter().any(|scheme| value.starts_with(scheme))
        || name.ends_with("_SERVICE_HOST")
        || name.contains("_SERVICE_PORT")
        || words.windows(3).any(is_port)
}
