//! The files of a local ensemble.
//!
//! Invariant: only the servers change the members of an existing ensemble. A list that was merely
//! rewritten could let servers with old data elect a leader.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::net::TcpListener;
use std::path::{Path, PathBuf};

use bounded::Limit;
use config::{Config, Properties, SystemProperties, parse_properties};
use diagnosis::edit;

use super::Ensemble;
use super::certificates::{Certificates, SETTING, SUPER_USER};
use super::config_file::{ConfigFile, at, set};

/// The options of the last start, and its directory.
const LAST_START: &str = "last-start.properties";
/// Added wherever they are missing.
const DEFAULTS: [(&str, &str); 7] = [
    ("tickTime", "2000"),
    ("initLimit", "10"),
    ("syncLimit", "5"),
    ("reconfigEnabled", "true"),
    ("standaloneEnabled", "false"),
    ("4lw.commands.whitelist", "*"),
    ("oxkeeper.console", "read-write"),
];

/// The values of the `server.N` lines, by id.
type ServerList = BTreeMap<u16, String>;

/// Ports and directories as in the classic guide: `zoo1.cfg`, `data1`, ports 2181, 2888, 3888 and on.
pub(super) struct Layout<'a> {
    options: &'a Ensemble,
    dir: PathBuf,
    last_start: Properties,
    _lock: File,
}

/// A server that is ready to start.
pub(super) struct Prepared {
    pub id: u16,
    pub client_port: u16,
    pub admin_port: Option<u16>,
    /// Whether the client port requires TLS.
    pub is_secure: bool,
    pub is_https: bool,
    /// Keeps the next server from choosing the same ports.
    _reserved: Vec<TcpListener>,
}

impl<'a> Layout<'a> {
    pub fn open(options: &'a Ensemble) -> io::Result<Self> {
        fs::create_dir_all(&options.dir).map_err(at(&options.dir))?;
        let dir = fs::canonicalize(&options.dir)?;
        let lock = File::create(dir.join("ensemble.lock")).map_err(at(&dir))?;
        if matches!(lock.try_lock(), Err(fs::TryLockError::WouldBlock)) {
            let text = "another ensemble runs in this directory; quit it, or pass another --dir";
            return Err(at(&dir)(io::Error::other(text)));
        }
        let last_start = bounded::read(dir.join(LAST_START), Limit::Config).unwrap_or_default();
        let last_start = parse_properties(&last_start).unwrap_or_default();
        Ok(Layout { options, dir, last_start, _lock: lock })
    }

    /// Prepares the members of the last run, or those of a new ensemble.
    pub fn prepare_all(&self) -> io::Result<Vec<Prepared>> {
        self.follow_move()?;
        if self.options.tls {
            self.certificates().create_or_renew()?;
        }
        let mut list = self.server_list()?;
        let has_new_ports = self.has_changed("ports");
        if list.is_empty() {
            let Ensemble { servers, observers, .. } = *self.options;
            for id in 1..=servers + observers {
                list.insert(id, self.line(id, id > servers)?);
                fs::create_dir_all(self.data_dir(id)).map_err(at(&self.dir))?;
            }
        }
        // A server that was added from outside runs elsewhere.
        let is_own = |id: &u16| self.data_dir(*id).exists() || self.config(*id).exists();
        let own: Vec<u16> = list.keys().copied().filter(is_own).collect();
        for &id in own.iter().filter(|_| has_new_ports) {
            self.check_ports(id)?;
            list.insert(id, self.line(id, is_observer(&list[&id]))?);
        }
        for id in self.configured_ids()?.into_iter().filter(|id| !own.contains(id)) {
            // Its old list must not be taken for the newest.
            fs::rename(self.config(id), self.config(id).with_extension("cfg.removed"))?;
        }
        let prepared = own.iter().map(|id| self.prepare(*id, &list, has_new_ports));
        let prepared = prepared.collect::<io::Result<_>>()?;
        self.record(&["dir", "ports"]).map(|()| prepared)
    }

    /// Prepares one more server, which begins as an observer. Returns its final `server.N` line too.
    pub fn prepare_next(&self, stays_observer: bool) -> io::Result<(Prepared, String)> {
        let mut list = self.server_list()?;
        let is_free = |id: &u16| !list.contains_key(id) && !self.data_dir(*id).exists();
        let id = (1..=255).find(is_free).ok_or_else(|| io::Error::other("all ids are used"))?;
        self.check_ports(id)?;
        list.insert(id, self.line(id, true)?);
        let line = format!("server.{id}={}", self.line(id, stays_observer)?);
        Ok((self.prepare(id, &list, true)?, line))
    }

    /// The ids of the voters, or of the observers.
    pub fn ids(&self, of_observers: bool) -> io::Result<Vec<u16>> {
        let list = self.server_list()?.into_iter();
        Ok(list.filter(|(_, line)| is_observer(line) == of_observers).map(|(id, _)| id).collect())
    }

    /// Whether `dir`, `ports` or `counts` differ from the last start.
    pub fn has_changed(&self, key: &str) -> bool {
        self.last_start.find(key).is_none_or(|last| last.value != self.option(key))
    }

    /// Notes that these options have taken effect.
    pub fn record(&self, keys: &[&str]) -> io::Result<()> {
        let path = self.dir.join(LAST_START);
        let changes: Vec<_> = keys.iter().map(|key| set(key, self.option(key))).collect();
        let text =
            edit::changed(bounded::read(&path, Limit::Config).unwrap_or_default(), &changes)?;
        fs::write(&path, text).map_err(at(&path))
    }

    fn option(&self, key: &str) -> String {
        let Ensemble { servers, observers, client_port, quorum_port, election_port, .. } =
            self.options;
        match key {
            "dir" => self.dir.display().to_string(),
            "ports" => format!("{client_port} {quorum_port} {election_port}"),
            _ => format!("{servers} {observers}"),
        }
    }

    pub fn config(&self, id: u16) -> PathBuf {
        self.dir.join(format!("zoo{id}.cfg"))
    }

    pub fn log(&self, id: u16) -> PathBuf {
        self.dir.join(format!("server{id}.log"))
    }

    pub fn certificates(&self) -> Certificates {
        Certificates(self.dir.join("tls"))
    }

    /// A new server must fit the others, whatever the options of this start.
    fn tls_settings(&self) -> io::Result<Vec<edit::Change>> {
        if self.options.tls {
            let dir = self.certificates().server();
            return Ok(vec![set(SETTING, dir.display()), set(SUPER_USER.0, SUPER_USER.1)]);
        }
        let files = self.configured_ids()?.into_iter().map(|id| ConfigFile::read(self.config(id)));
        let files = files.collect::<io::Result<Vec<_>>>()?;
        let Some(other) = files.iter().find(|file| file.value(SETTING).is_some()) else {
            return Ok(Vec::new());
        };
        let keys = [SETTING, "oxkeeper.tls.mode", SUPER_USER.0].into_iter();
        Ok(keys.filter_map(|key| Some(set(key, other.value(key)?))).collect())
    }

    fn data_dir(&self, id: u16) -> PathBuf {
        self.dir.join(format!("data{id}"))
    }

    /// The client, quorum and election port that the options give a server.
    fn ports(&self, id: u16) -> io::Result<[u16; 3]> {
        let port = |first: u16| {
            first.checked_add(id - 1).filter(|_| first > 0).ok_or_else(|| {
                io::Error::other(format!(
                    "cannot count ports from {first}: each server needs its own, from 1 to 65535"
                ))
            })
        };
        let Ensemble { client_port, quorum_port, election_port, .. } = *self.options;
        Ok([port(client_port)?, port(quorum_port)?, port(election_port)?])
    }

    /// With the client ports in the list, `oxkeeper top` finds every server from any one.
    fn line(&self, id: u16, is_observer: bool) -> io::Result<String> {
        let [client, quorum, election] = self.ports(id)?;
        let role = if is_observer { ":observer" } else { "" };
        Ok(format!("127.0.0.1:{quorum}:{election}{role};127.0.0.1:{client}"))
    }

    fn configured_ids(&self) -> io::Result<Vec<u16>> {
        let id = |entry: fs::DirEntry| {
            entry
                .file_name()
                .to_str()?
                .strip_prefix("zoo")?
                .strip_suffix(".cfg")?
                .parse::<u16>()
                .ok()
        };
        let ids = fs::read_dir(&self.dir)?.flatten().filter_map(id);
        Ok(ids.filter(|id| (1..=255).contains(id)).collect())
    }

    fn check_ports(&self, id: u16) -> io::Result<()> {
        self.ports(id)?.into_iter().try_for_each(|port| check_port(port).map(drop))
    }

    /// The newest list that one of the servers has.
    fn server_list(&self) -> io::Result<ServerList> {
        let mut lists = Vec::new();
        for id in self.configured_ids()? {
            let modified = fs::metadata(self.config(id))?.modified()?;
            lists.extend(
                ConfigFile::read(self.config(id))?.server_list()?.map(|list| (list, modified)),
            );
        }
        let newest = lists.into_iter().max_by_key(|(list, modified)| (list.version, *modified));
        let members = newest.into_iter().flat_map(|(list, _)| list.members.into_values());
        Ok(members
            .filter_map(|member| Some((member.id.0.try_into().ok()?, member.to_string())))
            .collect())
    }

    /// A copy of the directory must not use the files of the original.
    fn follow_move(&self) -> io::Result<()> {
        for id in self.configured_ids()?.into_iter().filter(|_| self.has_changed("dir")) {
            let file = ConfigFile::read(self.config(id))?;
            let data_dir = file
                .value("dataDir")
                .map(Path::new)
                .filter(|dir| dir.ends_with(format!("data{id}")));
            let recorded = self.last_start.find("dir").map(|dir| Path::new(&dir.value));
            let Some(last_dir) = recorded.or(data_dir.and_then(Path::parent)) else { continue };
            let moved = |entry: &config::Entry| {
                let below = Path::new(&entry.value)
                    .strip_prefix(last_dir)
                    .ok()
                    .filter(|_| last_dir.is_absolute())?;
                Some(set(&entry.key, self.dir.join(below).display()))
            };
            file.change(file.settings.iter().filter_map(moved).collect())?;
        }
        Ok(())
    }

    fn prepare(&self, id: u16, list: &ServerList, has_new_ports: bool) -> io::Result<Prepared> {
        let file = ConfigFile::read(self.config(id))?;
        let data = self.data_dir(id);
        fs::create_dir_all(&data).map_err(at(&data))?;
        if !data.join("myid").exists() {
            fs::write(data.join("myid"), format!("{id}\n")).map_err(at(&data))?;
        }
        let mut changes = Vec::from(DEFAULTS.map(|(key, value)| set(key, value)));
        changes.push(set("dataDir", data.display()));
        if self.options.tls || !file.path.exists() {
            changes.extend(self.tls_settings()?);
        }
        changes.retain(|(key, _)| file.value(key).is_none());
        let is_listed = file
            .server_list()?
            .is_some_and(|own| own.members.keys().any(|listed| listed.0 == i64::from(id)));
        if has_new_ports || !is_listed {
            let mut lines = vec![set("clientPortAddress", "127.0.0.1")];
            lines.extend(list[&id].rsplit(':').next().map(|port| set("clientPort", port)));
            lines.extend(is_observer(&list[&id]).then(|| set("peerType", "observer")));
            lines.extend(list.iter().map(|(id, line)| set(&format!("server.{id}"), line)));
            let is_replaced = |key: &str| {
                key.starts_with("server.")
                    || ["dynamicConfigFile", "peerType"].contains(&key)
                    // Earlier releases wrote it at each start.
                    || key == "admin.serverPort" && file.value("reconfigEnabled").is_none()
            };
            let old = file.settings.iter().map(|entry| &entry.key).filter(|key| is_replaced(key));
            changes.extend(
                old.filter(|key| lines.iter().all(|line| line.0 != **key))
                    .map(|key| (key.clone(), None)),
            );
            changes.extend(lines);
            // A change of members that was proposed and not finished.
            let _ = fs::remove_file(file.path.with_extension("cfg.dynamic.next"));
            // The stored list would win over new lines that this server has had before.
            let _ = fs::remove_file(config::StoredList::path(&data));
        }
        file.change(changes)?;
        self.reserve_ports(
            id,
            file.value("admin.serverPort").is_some() && file.value("reconfigEnabled").is_some(),
        )
    }

    /// Loads the configuration as its server will.
    fn reserve_ports(&self, id: u16, names_admin_port: bool) -> io::Result<Prepared> {
        let config = Config::from_file(self.config(id), &SystemProperties::default());
        let config = config.map_err(io::Error::other)?;
        let client = config.listeners.plain.as_ref().or(config.listeners.secure.as_ref());
        let client_port = client.map_or(0, |address| address.port);
        let members = &config.ensemble.membership.members;
        let own = config.ensemble.my_id.and_then(|id| members.get(&id)?.addresses.first());
        let ports = own.into_iter().flat_map(|own| [own.quorum_port, own.election_port]);
        let mut reserved =
            ports.chain([client_port]).map(check_port).collect::<Result<Vec<_>, _>>()?;
        let mut admin_port = u16::try_from(config.admin.port).ok().filter(|_| config.admin.enabled);
        if let Some(port) = admin_port.as_mut().filter(|_| !names_admin_port) {
            // Port 8080 is popular, and must not keep the ensemble from starting.
            let first = self.options.admin_port;
            let wanted = first.checked_add(id - 1).filter(|_| first != 0).unwrap_or(0);
            let listener = check_port(wanted).or_else(|_| check_port(0))?;
            *port = listener.local_addr()?.port();
            reserved.push(listener);
        }
        let is_secure = config.listeners.plain.is_none();
        let is_https = config.admin.force_https;
        Ok(Prepared { id, client_port, admin_port, is_secure, is_https, _reserved: reserved })
    }
}

fn is_observer(line: &str) -> bool {
    line.contains(":observer")
}

/// Checks in advance, because a server would report a port conflict only in its log.
fn check_port(port: u16) -> io::Result<TcpListener> {
    match TcpListener::bind(("127.0.0.1", port)) {
        Ok(listener) => Ok(listener),
        Err(error) => {
            let owner = net::port_owner(port).map(|owner| format!(" by {owner}"));
            Err(io::Error::other(format!(
                "cannot bind port {port} ({error}{}); choose other ports with --client-port, \
                 --quorum-port and --election-port",
                owner.unwrap_or_default()
            )))
        }
    }
}
