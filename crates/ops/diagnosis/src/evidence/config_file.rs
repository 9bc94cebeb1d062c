//! Reads a `zoo.cfg` leniently, so that a faulty one can be examined.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use bounded::Limit;
use config::{Config, Entry, Member, Membership, Properties, ServerId, SystemProperties, text};

use super::directory::Context;
use super::{
    Denied, Directory, Installation, KeyStore, ServerProcess, User, key_stores, running_flags,
};
use crate::system::{may_write, owner_and_mode};

/// The default port of Java's admin server.
pub(crate) const ADMIN_PORT: u16 = 8080;

/// A `zoo.cfg` as far as it can be parsed, even if a server would reject it.
#[derive(Debug)]
pub struct ConfigFile {
    /// The file.
    pub path: PathBuf,
    /// Its bytes as text.
    pub text: String,
    /// Its lines.
    pub lines: Properties,
    /// What a server would start with.
    pub loaded: Result<Config, config::Error>,
    /// The errors from loading its key and trust stores.
    pub refused_stores: Vec<String>,
    /// The key stores that it uses.
    pub key_stores: Vec<KeyStore>,
    /// The list of servers, from here or the dynamic file.
    pub list: Option<Membership>,
    /// `dataDir` and `dataLogDir`, as far as they are set.
    pub directories: Vec<Directory>,
    /// Directories that the server could not write; not examined while it runs.
    pub denied: Vec<(&'static str, Denied)>,
    /// The server that runs with this file.
    pub process: Option<ServerProcess>,
    /// The file's owner.
    pub owner: User,
    /// Whether this user may change it.
    pub is_writable: bool,
    /// The properties that a server gets besides the file's.
    properties: SystemProperties,
}

impl ConfigFile {
    /// Reads a file and looks for its installation and its server, whose flags complete `properties`.
    pub(crate) fn find(path: &Path, properties: &SystemProperties) -> io::Result<Self> {
        let process = ServerProcess::find(path);
        let mut properties = properties.clone();
        if let Some(flags) = process.as_ref().and_then(running_flags::of) {
            properties.complete(flags);
        }
        Self::read(path, &properties, &Installation::find(Some(path)), process)
    }

    pub(super) fn read(
        path: &Path,
        properties: &SystemProperties,
        installation: &Installation,
        process: Option<ServerProcess>,
    ) -> io::Result<Self> {
        let bytes = bounded::read(path, Limit::Config)?;
        let lines = config::parse_properties(&bytes).unwrap_or_default();
        let server_cwd = process.as_ref().and_then(|process| process.cwd.as_deref());
        let in_cwd = |file| server_cwd.unwrap_or(Path::new("")).join(file);
        let dynamic = value_of(&lines, "dynamicConfigFile")
            .map(in_cwd)
            .map(|file| bounded::read(file, Limit::Config));
        let list = match dynamic {
            Some(Ok(list)) => config::read_members(&list),
            _ => config::read_members(&bytes),
        };
        let loaded = Config::from_file(path, properties);
        // The data directory may have a newer list than the configuration files.
        let list = match loaded.as_ref().map(|config| &config.ensemble) {
            Ok(it)
                if (it.has_outdated_files || it.membership.version > it.configured_version)
                    && it.unlisted_self.is_none() =>
            {
                Ok(it.membership.clone())
            }
            _ => list,
        };
        let mut file = ConfigFile {
            refused_stores: loaded.as_ref().map(key_stores::refusals).unwrap_or_default(),
            key_stores: loaded.as_ref().map(key_stores::in_use).unwrap_or_default(),
            path: path.to_path_buf(),
            text: text::decode(&bytes),
            lines,
            loaded,
            list: list.ok().filter(|list| !list.members.is_empty()),
            directories: Vec::new(),
            denied: Vec::new(),
            process: process.clone(),
            owner: User::new(owner_and_mode(&fs::metadata(path)?).0),
            is_writable: may_write(path, installation.user.uid),
            properties: properties.clone(),
        };
        let context = Context { config: path, installation, server_cwd };
        let locate = |key| {
            Some(Directory::locate(key, file.value(key)?, file.syntax_mistake(key), &context))
        };
        file.directories = ["dataDir", "dataLogDir"].into_iter().filter_map(locate).collect();
        file.denied = file.find_denied(installation);
        Ok(file)
    }

    /// Root can write everything, but the server is probably meant for the owner of this file.
    fn find_denied(&self, installation: &Installation) -> Vec<(&'static str, Denied)> {
        let user = if installation.user.is_root() { &self.owner } else { &installation.user };
        if user.is_root() || self.process.is_some() {
            return Vec::new();
        }
        let data = self.directories.iter().filter(|dir| dir.flaw.is_none() || dir.path.exists());
        let logs = installation.log_dir.iter().map(|dir| ("the log directory", dir));
        let needed = data.map(|directory| (directory.key, &directory.path)).chain(logs);
        needed.filter_map(|(name, dir)| Some((name, Denied::find(dir, user)?))).collect()
    }

    /// A mistake that makes the value of a key differ from what was meant, and the meant value.
    pub(crate) fn syntax_mistake(&self, key: &str) -> Option<(&'static str, String)> {
        let entry = self.lines.find(key)?;
        let line = self.text.lines().nth((entry.line as usize).checked_sub(1)?)?;
        let written = line.split_once('=').map_or("", |(_, written)| written.trim());
        // Tools write `C\:\\dir` and `\u00e4`; people write `C:\dir`.
        let is_lost =
            |after: &str| !after.is_empty() && !after.starts_with(['u', ':', '=', ' ', '#']);
        let has_lost_backslash = key.to_lowercase().contains("dir")
            && !entry.value.contains('\\')
            && written.split('\\').skip(1).any(is_lost);
        let value =
            if has_lost_backslash { written.replace('\\', "/") } else { entry.value.clone() };
        let is_comment = |(at, _): &(usize, &str)| value[..*at].ends_with(char::is_whitespace);
        let comment = value.match_indices('#').find(is_comment).map(|(at, _)| at);
        let bare = value[..comment.unwrap_or(value.len())].trim();
        let unquoted =
            ['"', '\''].iter().find_map(|mark| bare.strip_prefix(*mark)?.strip_suffix(*mark));
        let what = match (comment, unquoted) {
            (Some(_), _) => "the text after # is part of the value, not a comment",
            (_, Some(_)) => "the quotes are part of the value",
            _ if has_lost_backslash => "a single backslash is an escape character",
            _ => return None,
        };
        Some((what, unquoted.unwrap_or(bare).to_owned()))
    }

    /// `dataDir` or `dataLogDir`.
    pub fn directory(&self, key: &str) -> Option<&Directory> {
        self.directories.iter().find(|directory| directory.key == key)
    }

    /// The file with the server list.
    pub fn list_path(&self) -> PathBuf {
        self.value("dynamicConfigFile").map_or_else(|| self.path.clone(), PathBuf::from)
    }

    /// A setting that may be a key of the file or a property.
    fn setting(&self, key: &str) -> Option<&str> {
        self.value(key).or_else(|| self.properties.value(&format!("zookeeper.{key}")))
    }

    /// The effective entries.
    pub fn entries(&self) -> impl Iterator<Item = &Entry> {
        self.lines.iter()
    }

    /// The value of a key as written, unless it is empty.
    pub fn value(&self, key: &str) -> Option<&str> {
        value_of(&self.lines, key)
    }

    /// The value of a key as a number.
    pub fn number(&self, key: &str) -> Option<i64> {
        self.value(key)?.parse().ok()
    }

    /// `zoo.cfg line 4`, or the file alone when the key is not there.
    pub fn place(&self, key: &str) -> String {
        match self.lines.iter().find(|entry| entry.key.trim() == key) {
            Some(entry) => format!("{} line {}", self.path.display(), entry.line),
            None => self.path.display().to_string(),
        }
    }

    /// `dataDir`, as an absolute path.
    pub fn data_dir(&self) -> Option<PathBuf> {
        Some(self.directory("dataDir")?.path.clone())
    }

    /// `dataLogDir`, which is `dataDir` unless set.
    pub fn data_log_dir(&self) -> Option<PathBuf> {
        self.directory("dataLogDir").map(|dir| dir.path.clone()).or_else(|| self.data_dir())
    }

    /// The text of `myid`, trimmed.
    pub fn my_id(&self) -> Option<String> {
        Some(text::first_line(&bounded::read(self.data_dir()?.join("myid"), Limit::Value).ok()?))
    }

    /// The id in `myid`, if it is a number.
    pub fn server_id(&self) -> Option<ServerId> {
        self.my_id()?.parse().ok().map(ServerId)
    }

    /// The plaintext client address, from `clientPort` or the server list.
    pub fn client_address(&self) -> Option<(String, u16)> {
        let members = &self.list.as_ref().map(|list| &list.members);
        let listed = || match members {
            Some(members) if members.len() == 1 => members.values().next()?.client.clone(),
            _ => members.as_ref()?.get(&self.server_id()?)?.client.clone(),
        };
        let own = self.number("clientPort").and_then(|port| u16::try_from(port).ok());
        let host = || self.value("clientPortAddress").unwrap_or("0.0.0.0").to_owned();
        own.map(|port| (host(), port)).or_else(|| {
            let client = listed()?;
            Some((client.host.unwrap_or_else(|| "0.0.0.0".to_owned()), client.port))
        })
    }

    /// The TLS client address.
    pub fn secure_address(&self) -> Option<(String, u16)> {
        let port = self.number("secureClientPort").and_then(|port| u16::try_from(port).ok());
        let host = || self.value("secureClientPortAddress").unwrap_or("0.0.0.0").to_owned();
        port.filter(|port| *port > 0).map(|port| (host(), port))
    }

    /// The ports that a server with this file listens on, as setting, host and port.
    pub fn own_ports(&self) -> Vec<(&'static str, String, u16)> {
        let port = |key: &str| self.setting(key)?.parse::<u16>().ok();
        let host = |key: &str| self.setting(key).unwrap_or("0.0.0.0").to_owned();
        let mut ports = Vec::new();
        let client = self.client_address().filter(|(_, port)| *port > 0);
        ports.extend(client.map(|(host, port)| ("clientPort", host, port)));
        ports.extend(self.secure_address().map(|(host, port)| ("secureClientPort", host, port)));
        if self.setting("admin.enableServer").is_none_or(|is| is.eq_ignore_ascii_case("true")) {
            let port = port("admin.serverPort").unwrap_or(ADMIN_PORT);
            ports.push(("admin.serverPort", host("admin.serverAddress"), port));
        }
        let prometheus = port("metricsProvider.httpPort");
        ports.extend(
            prometheus
                .map(|port| ("metricsProvider.httpPort", host("metricsProvider.httpHost"), port)),
        );
        for address in self.own_member().map(|member| &member.addresses).into_iter().flatten() {
            ports.push(("its quorum port", address.host.clone(), address.quorum_port));
            ports.push(("its election port", address.host.clone(), address.election_port));
        }
        ports.retain(|(_, _, port)| *port > 0);
        ports
    }

    /// The line of the server list that `myid` names.
    pub fn own_member(&self) -> Option<&Member> {
        self.list.as_ref().filter(|_| self.is_member())?.members.get(&self.server_id()?)
    }

    /// `quorumListenOnAllIPs`.
    pub fn listens_on_all_addresses(&self) -> bool {
        self.value("quorumListenOnAllIPs").is_some_and(|is| is.eq_ignore_ascii_case("true"))
    }

    /// Whether this server takes part in elections.
    pub fn is_member(&self) -> bool {
        let voters = self.list.as_ref().map_or(0, |list| list.voters().count());
        // A recovered server is a member even as the only voter.
        voters > 1
            || self.loaded.as_ref().is_ok_and(Config::is_distributed)
            || self.value("standaloneEnabled").is_some_and(|is| is.eq_ignore_ascii_case("false"))
    }
}

fn value_of<'a>(lines: &'a Properties, key: &str) -> Option<&'a str> {
    let entry = lines.iter().find(|entry| entry.key.trim() == key)?;
    Some(entry.value.trim()).filter(|value| !value.is_empty())
}
