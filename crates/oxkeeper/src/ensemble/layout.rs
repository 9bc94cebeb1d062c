//! The files of a local ensemble. A configuration is written once, and then belongs to the user.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::net::TcpListener;
use std::path::{Path, PathBuf};

use config::{Config, Membership, Properties, SystemProperties, parse_properties};
use diagnosis::edit::{self, Change};

use super::Ensemble;

/// The options of the last start, and its directory.
const LAST_START: &str = "last-start.txt";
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
}

/// A server that is ready to start.
pub(super) struct Prepared {
    pub id: u16,
    pub client_port: u16,
    pub admin_port: Option<u16>,
    /// Keeps the next server from choosing the same ports.
    _reserved: Vec<TcpListener>,
}

impl<'a> Layout<'a> {
    pub fn new(options: &'a Ensemble) -> io::Result<Self> {
        fs::create_dir_all(&options.dir).map_err(at(&options.dir))?;
        Ok(Layout { options, dir: fs::canonicalize(&options.dir)? })
    }

    /// Prepares the members of the last run. Other options than then replace the members and ports.
    pub fn prepare_all(&self) -> io::Result<Vec<Prepared>> {
        let Ensemble { servers, observers, client_port, quorum_port, election_port, .. } =
            self.options;
        let options = format!(
            "--servers {servers} --observers {observers} --client-port {client_port} \
             --quorum-port {quorum_port} --election-port {election_port} --admin-port {}",
            self.options.admin_port
        );
        let record = self.dir.join(LAST_START);
        let last = fs::read_to_string(&record).unwrap_or_default();
        let (last_options, last_dir) = last.trim_end().split_once('\n').unwrap_or_default();
        self.follow_move(Path::new(last_dir))?;
        let kept = if last_options == options { self.server_list()? } else { ServerList::new() };
        let mut list = kept.clone();
        for id in (1..=servers + observers).filter(|_| kept.is_empty()) {
            list.insert(id, self.line(id, id > *servers)?);
            // The files are rewritten only if they can be used then.
            self.ports(id)?.into_iter().try_for_each(|port| check_port(port).map(drop))?;
        }
        // A server that was added from outside runs elsewhere.
        let own = list.keys().filter(|id| {
            kept.is_empty() || self.data_dir(**id).exists() || self.config(**id).exists()
        });
        let prepared =
            own.map(|id| self.prepare(*id, &list, kept.is_empty())).collect::<Result<_, _>>()?;
        fs::write(&record, format!("{options}\n{}\n", self.dir.display())).map_err(at(&record))?;
        Ok(prepared)
    }

    /// Prepares one more server, as an observer, and returns its `server.N` line as a voter.
    pub fn prepare_next(&self) -> io::Result<(Prepared, String)> {
        let mut list = self.server_list()?;
        let id =
            self.configured_ids()?.into_iter().chain(list.keys().copied()).max().unwrap_or(0) + 1;
        self.ports(id)?.into_iter().try_for_each(|port| check_port(port).map(drop))?;
        list.insert(id, self.line(id, true)?);
        Ok((self.prepare(id, &list, true)?, format!("server.{id}={}", self.line(id, false)?)))
    }

    pub fn config(&self, id: u16) -> PathBuf {
        self.dir.join(format!("zoo{id}.cfg"))
    }

    pub fn log(&self, id: u16) -> PathBuf {
        self.dir.join(format!("server{id}.log"))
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
            entry.file_name().to_str()?.strip_prefix("zoo")?.strip_suffix(".cfg")?.parse().ok()
        };
        let ids = fs::read_dir(&self.dir)?.flatten().filter_map(id);
        Ok(ids.filter(|id| (1..=255).contains(id)).collect())
    }

    /// The newest list that one of the servers has.
    fn server_list(&self) -> io::Result<ServerList> {
        let mut lists: Vec<(Membership, _)> = Vec::new();
        for id in self.configured_ids()? {
            let (config, settings) = (self.config(id), self.settings(id)?);
            let dynamic = settings.find("dynamicConfigFile").map(|it| PathBuf::from(&it.value));
            let path = dynamic.as_ref().unwrap_or(&config);
            let list = config::read_members(&fs::read(path).map_err(at(path))?);
            let mut list = list.map_err(|error| at(path)(io::Error::other(error)))?;
            list.version = config::config_version_of_name(path).unwrap_or(list.version);
            lists.push((list, fs::metadata(path)?.modified()?));
        }
        let newest = lists.into_iter().max_by_key(|(list, modified)| (list.version, *modified));
        let members = newest.into_iter().flat_map(|(list, _)| list.members.into_values());
        Ok(members.filter_map(|it| Some((it.id.0.try_into().ok()?, it.to_string()))).collect())
    }

    /// A copy of the directory must not use the files of the original.
    fn follow_move(&self, last_dir: &Path) -> io::Result<()> {
        if last_dir == self.dir || last_dir.as_os_str().is_empty() {
            return Ok(());
        }
        for id in self.configured_ids()? {
            let moved = |entry: &config::Entry| {
                let below = Path::new(&entry.value).strip_prefix(last_dir).ok()?;
                Some((entry.key.clone(), Some(self.dir.join(below).display().to_string())))
            };
            self.change(id, self.settings(id)?.iter().filter_map(moved).collect())?;
        }
        Ok(())
    }

    fn prepare(&self, id: u16, list: &ServerList, replaces_list: bool) -> io::Result<Prepared> {
        let (path, data) = (self.config(id), self.data_dir(id));
        fs::create_dir_all(&data).map_err(at(&data))?;
        if !data.join("myid").exists() {
            fs::write(data.join("myid"), format!("{id}\n")).map_err(at(&data))?;
        }
        let settings = self.settings(id)?;
        let defaults = DEFAULTS.iter().filter(|(key, _)| settings.find(key).is_none());
        let mut changes: Vec<_> = defaults.map(|(key, value)| set(key, value)).collect();
        if replaces_list || !path.exists() {
            let is_replaced = |key: &str| {
                key.starts_with("server.") || ["dynamicConfigFile", "peerType"].contains(&key)
            };
            let lines = list.iter().map(|(id, line)| set(&format!("server.{id}"), line));
            let role = list[&id].contains(":observer").then(|| set("peerType", "observer"));
            let lines: Vec<_> = role.into_iter().chain(lines).collect();
            let old = settings
                .iter()
                .filter(|it| is_replaced(&it.key) && lines.iter().all(|(key, _)| *key != it.key));
            changes.extend(old.map(|entry| (entry.key.clone(), None)));
            let is_usual =
                |dir: &config::Entry| Path::new(&dir.value).ends_with(format!("data{id}"));
            if settings.find("dataDir").is_none_or(is_usual) {
                changes.push(set("dataDir", data.display()));
            }
            let wanted = self
                .options
                .admin_port
                .checked_add(id - 1)
                .filter(|_| self.options.admin_port != 0);
            changes.extend([
                set("clientPort", self.ports(id)?[0]),
                set("clientPortAddress", "127.0.0.1"),
                set("admin.serverPort", wanted.unwrap_or(0)),
            ]);
            changes.extend(lines);
            // A change of members that was proposed and not finished.
            let _ = fs::remove_file(path.with_extension("cfg.dynamic.next"));
        }
        self.change(id, changes)?;
        self.reserve_ports(id)
    }

    /// Loads the configuration as its server will.
    fn reserve_ports(&self, id: u16) -> io::Result<Prepared> {
        let config = Config::from_file(self.config(id), &SystemProperties::default());
        let config = config.map_err(io::Error::other)?;
        let client = config.listeners.plain.as_ref().or(config.listeners.secure.as_ref());
        let client_port = client.map_or(0, |address| address.port);
        let members = &config.ensemble.membership.members;
        let own = config.ensemble.my_id.and_then(|id| members.get(&id)?.addresses.first());
        let ports = own.into_iter().flat_map(|own| [own.quorum_port, own.election_port]);
        let mut reserved =
            ports.chain([client_port]).map(check_port).collect::<Result<Vec<_>, _>>()?;
        let mut admin_port = None;
        if config.admin.enabled {
            // Port 8080 is popular, and must not keep the ensemble from starting.
            let wanted = u16::try_from(config.admin.port).unwrap_or(0);
            let listener = check_port(wanted).or_else(|_| check_port(0))?;
            let port = *admin_port.insert(listener.local_addr()?.port());
            self.change(id, vec![set("admin.serverPort", port)])?;
            reserved.push(listener);
        }
        Ok(Prepared { id, client_port, admin_port, _reserved: reserved })
    }

    /// Empty without a file.
    fn settings(&self, id: u16) -> io::Result<Properties> {
        let path = self.config(id);
        let bytes = if path.exists() { fs::read(&path).map_err(at(&path))? } else { Vec::new() };
        parse_properties(&bytes).map_err(|error| at(&path)(io::Error::other(error)))
    }

    /// Leaves a file alone that has these values.
    fn change(&self, id: u16, mut changes: Vec<Change>) -> io::Result<()> {
        let (path, settings) = (self.config(id), self.settings(id)?);
        changes.retain(|(key, value)| settings.find(key).map(|it| &it.value) != value.as_ref());
        if changes.is_empty() {
            return Ok(());
        }
        let heading = format!("# Server {id} of an ensemble on one machine.\n").into_bytes();
        let text = if path.exists() { fs::read(&path)? } else { heading };
        let temporary = path.with_extension("cfg.new");
        let written = fs::write(&temporary, edit::changed(text, &changes)?);
        written.and_then(|()| fs::rename(&temporary, &path)).map_err(at(&path))
    }
}

fn set(key: &str, value: impl ToString) -> Change {
    (key.to_owned(), Some(value.to_string()))
}

/// Adds the file to an error.
fn at(path: &Path) -> impl Fn(io::Error) -> io::Error {
    move |error| io::Error::other(format!("{}: {error}", path.display()))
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
