//! The variables that stand for one key of `zoo.cfg` each.

use std::path::Path;

use super::image::Image;
use super::restrictions::{Restriction, refuse_if_mistyped};
use super::variables::unquote;
use super::{Variables, invalid, shown};
use crate::static_file::is_member_key;
use crate::{Error, SystemProperties, keys, secrets};

const NUMBERS: [(&str, &str); 15] = [
    ("ZOO_TICK_TIME", "tickTime"),
    ("ZOO_INIT_LIMIT", "initLimit"),
    ("ZOO_SYNC_LIMIT", "syncLimit"),
    ("ZOO_MAX_CLIENT_CNXNS", "maxClientCnxns"),
    ("ZOO_MAX_CNXNS", "maxCnxns"),
    ("ZOO_AUTOPURGE_PURGEINTERVAL", "autopurge.purgeInterval"),
    ("ZOO_AUTOPURGE_INTERVAL", "autopurge.purgeInterval"),
    ("ZOO_AUTOPURGE_SNAPRETAINCOUNT", "autopurge.snapRetainCount"),
    ("ZOO_AUTOPURGE_RETAIN_COUNT", "autopurge.snapRetainCount"),
    ("ZOO_PORT", "clientPort"),
    ("ZOO_PORT_NUMBER", "clientPort"),
    ("ZOO_ADMIN_SERVER_PORT_NUMBER", "admin.serverPort"),
    ("ZOO_MAX_SESSION_TIMEOUT", "maxSessionTimeout"),
    ("ZOO_PRE_ALLOC_SIZE", "preAllocSize"),
    ("ZOO_SNAPCOUNT", "snapCount"),
];

const FLAGS: [(&str, &str); 6] = [
    ("ZOO_STANDALONE_ENABLED", "standaloneEnabled"),
    ("ZOO_ADMINSERVER_ENABLED", "admin.enableServer"),
    ("ZOO_ENABLE_ADMIN_SERVER", "admin.enableServer"),
    ("ZOO_RECONFIG_ENABLED", "reconfigEnabled"),
    ("ZOO_LISTEN_ALLIPS_ENABLED", "quorumListenOnAllIPs"),
    ("ZOO_FIPS_MODE", "fips-mode"),
];

const TEXTS: [(&str, &str); 7] = [
    ("ZOO_ADMIN_SERVER_ADDRESS", "admin.serverAddress"),
    ("ZOO_DATA_DIR", "dataDir"),
    ("ZOO_DATA_LOG_DIR", "dataLogDir"),
    ("ZOO_4LW_COMMANDS_WHITELIST", "4lw.commands.whitelist"),
    ("ZOO_PEER_TYPE", "peerType"),
    ("ZOO_LOG_LEVEL", LOG_LEVEL),
    ("ZOOKEEPER_LOG4J_ROOT_LOGLEVEL", LOG_LEVEL),
];

const LOG_LEVEL: &str = "console.threshold";
const PROMETHEUS: &str = "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider";

/// The entries of the file to be written.
#[derive(Default)]
pub(super) struct Entries {
    /// In the order of the file.
    pub(super) list: Vec<(String, String)>,
    /// What variables have restricted, even if a later entry replaced theirs.
    pub(super) restrictions: Vec<Restriction>,
}

impl Entries {
    /// The image's defaults, then the variables, then the free-form entries.
    pub(super) fn read(variables: &Variables, image: Image, root: &Path) -> Result<Self, Error> {
        let mut entries = Entries::default();
        entries.set("dataDir", image.data_dir(root).display());
        image.data_log_dir(root).iter().for_each(|dir| entries.set("dataLogDir", dir.display()));
        image.defaults().iter().for_each(|(key, value)| entries.set(key, value));
        entries.read_confluent(variables)?;
        for (name, key) in NUMBERS {
            let Some(value) = variables.get(name)? else { continue };
            let is_interval = crate::parse_purge_interval(&value).is_some();
            if value.parse::<i64>().is_err() && !(key.ends_with("Interval") && is_interval) {
                return Err(invalid(name, format!("{} must be a whole number", shown(&value))));
            }
            entries.set(key, value);
        }
        for (name, key) in FLAGS {
            variables
                .flag(name)?
                .into_iter()
                .try_for_each(|value| entries.set_by(name, key, value))?;
        }
        for (name, key) in TEXTS {
            variables
                .get(name)?
                .into_iter()
                .try_for_each(|value| entries.set_by(name, key, value))?;
        }
        let metrics_port = variables.get("ZOO_PROMETHEUS_METRICS_PORT_NUMBER")?;
        if variables.flag("ZOO_ENABLE_PROMETHEUS_METRICS")? == Some(true) {
            entries.set("metricsProvider.className", PROMETHEUS);
            entries.set("metricsProvider.httpPort", metrics_port.as_deref().unwrap_or("7000"));
        }
        for name in variables.names().filter(|name| !name.starts_with("ZOO_CFG_EXTRA")) {
            let Some(key) = name.strip_prefix("ZOO_CFG_") else { continue };
            let key = find_key(key).unwrap_or_else(|| key.replace('_', "."));
            variables
                .get(name)?
                .into_iter()
                .try_for_each(|value| entries.set_by(name, &key, value))?;
        }
        for (key, value) in pairs(variables, "ZOO_CFG_EXTRA")? {
            entries.set_by("ZOO_CFG_EXTRA", &key, value)?;
        }
        Ok(entries)
    }

    /// Confluent's names are the keys in capitals.
    fn read_confluent(&mut self, variables: &Variables) -> Result<(), Error> {
        for name in variables.names() {
            let key_of = |name: &str| name.strip_prefix("ZOOKEEPER_").and_then(find_key);
            let stem = name.strip_suffix("_FILE").filter(|_| key_of(name).is_none());
            let name = stem.unwrap_or(name);
            let Some(key) = key_of(name) else { continue };
            // Installations export these for their scripts.
            if matches!(name, "ZOOKEEPER_VERSION" | "ZOOKEEPER_LOG_DIR") {
                continue;
            }
            variables
                .get(name)?
                .into_iter()
                .try_for_each(|value| self.set_by(name, &key, value))?;
        }
        Ok(())
    }

    pub(super) fn get(&self, key: &str) -> Option<&str> {
        self.list.iter().find(|(known, _)| known == key).map(|(_, value)| value.as_str())
    }

    pub(super) fn is_true(&self, key: &str) -> bool {
        self.get(key).is_some_and(|value| value.eq_ignore_ascii_case("true"))
    }

    pub(super) fn set(&mut self, key: &str, value: impl std::fmt::Display) {
        self.list.retain(|(known, _)| known != key);
        self.list.push((key.to_owned(), value.to_string()));
    }

    /// As [`Entries::set`], for the value of a variable.
    pub(super) fn set_by(
        &mut self,
        variable: &str,
        key: &str,
        value: impl std::fmt::Display,
    ) -> Result<(), Error> {
        let value = value.to_string();
        if keys::by_key(key).is_none() {
            refuse_if_mistyped(variable, key, &value)?;
        }
        let restriction = Restriction::new(variable, key, &value)?;
        self.set(key, restriction.as_ref().map_or(&value, |it| &it.value));
        // As in a file, a later entry of the same variable replaces an earlier one. The Helm chart
        // appends its `config` values to its own.
        self.restrictions.retain(|earlier| !earlier.is_of(variable, key));
        self.restrictions.extend(restriction);
        Ok(())
    }

    pub(super) fn set_or_remove(&mut self, key: &str, value: Option<&str>) {
        match value {
            Some(value) if self.get(key) == Some(value) => {}
            Some(value) => self.set(key, value),
            None => self.list.retain(|(known, _)| known != key),
        }
    }

    pub(super) fn set_default(&mut self, key: &str, value: impl std::fmt::Display) {
        if self.get(key).is_none() {
            self.set(key, value);
        }
    }

    /// The log level applies to a mounted file too.
    pub(super) fn take_log_level(&mut self) -> Vec<String> {
        self.take_as_options(|key| key == LOG_LEVEL)
    }

    /// Settings such as `jute.maxbuffer`, which no file can hold. A `-D` flag wins over them.
    pub(super) fn take_bare_properties(&mut self, flags: &SystemProperties) -> Vec<String> {
        let taken = self.list.extract_if(.., |(key, _)| is_bare_property(key));
        let new = taken.filter(|(key, _)| flags.value(key).is_none());
        new.map(|(key, value)| format!("-D{key}={value}")).collect()
    }

    /// Passwords stay out of the file, and so out of backups of the volume. That includes those of
    /// misspelled keys, but not those that only the file can hold.
    pub(super) fn take_secrets(&mut self) -> Vec<String> {
        let is_property = |key: &str| keys::by_property(&format!("zookeeper.{key}")).is_some();
        let needs_file = |key: &str| {
            is_member_key(key)
                || !is_property(key) && keys::by_key(key).is_some_and(|spec| spec.is_secret())
        };
        self.take_as_options(|key| secrets::is_secret(key) && !needs_file(key))
    }

    fn take_as_options(&mut self, is_taken: impl Fn(&str) -> bool) -> Vec<String> {
        let taken = self.list.extract_if(.., |(key, _)| is_taken(key));
        taken.map(|(key, value)| format!("-Dzookeeper.{key}={value}")).collect()
    }
}

/// The `key=value` words of a variable. A word without `=` continues a list that ends in a comma.
pub(super) fn pairs(variables: &Variables, name: &str) -> Result<Vec<(String, String)>, Error> {
    let text = variables.get(name)?.unwrap_or_default();
    let mut pairs: Vec<(String, String)> = Vec::new();
    let lines = text.lines().filter(|line| !line.trim_start().starts_with('#'));
    for (at, word) in lines.flat_map(str::split_whitespace).enumerate() {
        // Quotes around a whole entry, which may have blanks.
        let is_whole = word.starts_with(['"', '\'']) || !word.contains('=');
        let word = if is_whole { word.trim_matches(['"', '\'']) } else { word };
        // Java also takes a colon after a key.
        let with_colon = || word.split_once(':').filter(|(key, _)| keys::by_key(key).is_some());
        match (word.split_once('=').or_else(with_colon), pairs.last_mut()) {
            (Some((key, value)), _) if !key.is_empty() => {
                pairs.push((key.to_owned(), unquote(value).to_owned()));
            }
            (None, Some((_, list))) if list.ends_with(',') => *list += word,
            // The word itself may be part of a password.
            _ => {
                let reason = "must have the form key=value, without blanks around the =";
                return Err(invalid(name, format!("word {} {reason}", at + 1)));
            }
        }
    }
    Ok(pairs)
}

fn is_bare_property(key: &str) -> bool {
    !key.starts_with("zookeeper.")
        && keys::by_key(key).is_none()
        && keys::by_property(key).is_some()
}

/// The key that is spelled like `name`, apart from case and punctuation.
fn find_key(name: &str) -> Option<String> {
    if let Some(provider) =
        name.strip_prefix("AUTH_PROVIDER_").or(name.strip_prefix("AUTHPROVIDER_"))
    {
        return Some(format!("authProvider.{}", provider.to_ascii_lowercase()));
    }
    let letters = |text: &str| -> String {
        text.chars().filter(char::is_ascii_alphanumeric).map(|c| c.to_ascii_lowercase()).collect()
    };
    // Confluent's spelling of OCSP.
    let wanted = letters(name).replace("ocps", "ocsp");
    let bare = keys::all().filter_map(|spec| spec.property).filter(|name| is_bare_property(name));
    keys::all()
        .filter_map(|spec| spec.key)
        .chain(bare)
        .find(|key| letters(key) == wanted)
        .map(str::to_owned)
}
