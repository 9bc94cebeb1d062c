//! The server that a command is about: its configuration, and the processes that run it.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bounded::Limit;
use client::Server;
use command_line::{ClientPort, Failure, Output, Target, TargetArgs, state_dir};
use config::{Config, SystemProperties};
use tls::rustls::ClientConfig;
use tls::{Family, Settings};

use crate::launch::Launch;
use crate::process::{Kind, Process};
use crate::record::Record;

const UNFINISHED: &str = "oxkeeper.migration.unfinished";

pub(crate) struct Site {
    /// Absolute.
    pub config_file: PathBuf,
    pub data_dir: PathBuf,
    /// Where the operator's commands run.
    pub start_dir: PathBuf,
    pub target: Target,
    pub output: Output,
}

/// The configuration and the `dataDir` of the last swap or rollback, for a run that finds no server.
fn last_site_file() -> Option<PathBuf> {
    Some(state_dir()?.join("last-migration"))
}

fn data_dir_of(config: &Path, process: Option<&Process>) -> Option<PathBuf> {
    let lines = config::parse_properties(&bounded::read(config, Limit::Config).ok()?).ok()?;
    let dir = Path::new(&lines.find("dataDir")?.value).to_owned();
    process.map_or(dir.clone(), |process| process.resolve(&dir)).canonicalize().ok()
}

/// A Java server whose configuration is unknown may be the one that is meant.
fn require_argument_files(running: &[Process]) -> Result<(), Failure> {
    for process in running {
        if let Some(files) = process.lost_argument_files() {
            return Err(Failure::new(format!(
                "Java runs as process {}, but {files} is gone or no longer names its main class. \
                 Restore the file, restart Java, and check again",
                process.pid
            )));
        }
    }
    Ok(())
}

impl Site {
    pub fn find(
        named: Option<&Path>,
        target: &TargetArgs,
        output: Output,
    ) -> Result<Self, Failure> {
        let running: Vec<_> = Process::all().into_iter().filter(Process::shares_network).collect();
        let last: Option<(PathBuf, PathBuf)> = last_site_file().and_then(|file| {
            serde_json::from_slice(&bounded::read(file, Limit::Config).ok()?).ok()
        });
        if named.is_none() {
            require_argument_files(&running)?;
        }
        let config_file = match (named, &running[..]) {
            (Some(path), _) => {
                let path = if path.is_dir() { path.join("zoo.cfg") } else { path.to_owned() };
                fs::metadata(&path).and_then(|_| std::path::absolute(&path)).map_err(|error| Failure::file("read", &path, &error))?
            }
            (None, [only]) => only.config().ok_or_else(|| {
                Failure::new(format!(
                    "process {} has no zoo.cfg that this user can read. Run this as root or as its user. A \
                     server that was given a port and a directory needs a zoo.cfg first. In a container, \
                     replace the image instead",
                    only.pid
                ))
            })?,
            (None, []) => last.clone().map(|(file, _)| file).ok_or_else(|| Failure::new("no ZooKeeper server runs on this host; start it, or name its zoo.cfg"))?,
            (None, several) => {
                let name = |process: &Process| process.config().map_or(format!("process {}", process.pid), |path| path.display().to_string());
                let names = several.iter().map(name).collect::<Vec<_>>().join(", ");
                return Err(Failure::new(format!("several servers run on this host; name one of {names}")));
            }
        };
        let has_file = |process: &&Process| {
            process
                .config()
                .is_some_and(|own| same_file::is_same_file(own, &config_file).unwrap_or(false))
        };
        let process = running.iter().find(has_file);
        if process.is_none() {
            require_argument_files(&running)?;
        }
        // A relative one means nothing without a process.
        let noted = last.filter(|(file, _)| *file == config_file && process.is_none());
        let data_dir = data_dir_of(&config_file, process).or(noted.map(|(_, dir)| dir)).ok_or_else(|| {
            Failure::new(format!(
                "{} names no dataDir that exists. If that is a relative path, run this in the server's directory",
                config_file.display()
            ))
        })?;
        let start_dir = std::env::current_dir().unwrap_or("/".into());
        let target = target.resolve_beside_arguments()?;
        let site = Site { config_file, data_dir, start_dir, target, output };
        let is_other =
            |own: &PathBuf| !same_file::is_same_file(own, &site.config_file).unwrap_or(true);
        match site.running(Kind::Java).and_then(|java| java.config()).filter(is_other) {
            Some(own) => Err(Failure::invalid(format!(
                "Java runs this dataDir with {}; name that file",
                own.display()
            ))),
            None => Ok(site),
        }
    }

    pub fn remember(&self) {
        let Some(file) = last_site_file() else { return };
        // Without it, a run after an interruption asks for the configuration.
        let _ = file.parent().map(fs::create_dir_all);
        let _ = serde_json::to_vec(&(&self.config_file, &self.data_dir))
            .map(|bytes| fs::write(file, bytes));
    }

    /// Whether a swap or rollback has begun and not ended.
    pub fn is_unfinished(&self) -> bool {
        self.data_dir.join(UNFINISHED).exists()
    }

    pub fn set_unfinished(&self, is_unfinished: bool) {
        let path = self.data_dir.join(UNFINISHED);
        // Without it, a later run only takes a server that it finds for a finished one.
        let _ = if is_unfinished {
            fs::File::create_new(path).map(drop)
        } else {
            fs::remove_file(path)
        };
    }

    /// The server of this kind that uses the data directory, whatever its configuration file.
    pub fn running(&self, kind: Kind) -> Option<Process> {
        let is_it = |process: &Process| {
            process.config().is_some_and(|config| {
                data_dir_of(&config, Some(process)).as_ref() == Some(&self.data_dir)
            })
        };
        Process::all().into_iter().find(|process| process.kind == kind && is_it(process))
    }

    /// How the process was started, and where its pid and its output go.
    pub fn launch_of(&self, process: &Process) -> Result<Launch, Failure> {
        let mut launch = process.launch().map_err(|error| {
            Failure::new(format!(
                "cannot inspect process {}: {error}. Run this as root or as its user",
                process.pid
            ))
        })?;
        let named = launch.variable("ZOOPIDFILE").map(|path| process.resolve(path));
        launch.pid_file = named.or(Some(self.data_dir.join("zookeeper_server.pid")));
        launch.output.get_or_insert(self.data_dir.join("zookeeper.out"));
        Ok(launch)
    }

    pub fn record(&self) -> Result<Option<Record>, Failure> {
        Record::read(&self.data_dir)
    }

    /// The configuration as a server sees it that is started so. Relative paths are that server's
    /// from here on. The errors are mistakes that keep Oxkeeper from starting, but not Java.
    pub fn load(
        &self,
        file: &Path,
        launch: &Launch,
    ) -> Result<(Config, Vec<config::Error>), Failure> {
        enter(launch)?;
        Config::with_mistakes(file, &launch.properties())
            .map_err(|error| Failure::invalid(error.to_string()))
    }

    /// As [`Self::load`], but the inner error has all that Oxkeeper refuses.
    pub fn try_load(
        &self,
        file: &Path,
        launch: &Launch,
    ) -> Result<Result<Config, config::Error>, Failure> {
        enter(launch)?;
        Ok(Config::from_file(file, &launch.properties()))
    }

    /// A client port of this ensemble. A secure one usually trusts the server's own certificate.
    pub fn port(
        &self,
        server: &Server,
        is_secure: bool,
        config: &Config,
    ) -> Result<ClientPort, Failure> {
        let given = self.target.client_port_at(&server.to_string(), false)?;
        let tls = is_secure
            .then(|| given.tls.clone().or_else(|| self.own_tls(&config.properties)))
            .flatten();
        Ok(ClientPort { tls, logins: Vec::new(), ..given })
    }

    fn own_tls(&self, properties: &SystemProperties) -> Option<Arc<ClientConfig>> {
        if self.target.asks_for_tls() {
            return self.target.client_port_at("", true).ok()?.tls;
        }
        let mut settings = Settings::read(Family::Clients, |name| properties.value(name)).ok()?;
        // The ports are asked by address, and get no login.
        settings.checks_server_names = false;
        tls::client_config(&settings).ok()
    }

    /// The client port of the server itself.
    pub fn own_port(&self, config: &Config) -> Result<(Server, ClientPort), Failure> {
        let listeners = &config.listeners;
        let address = listeners.plain.as_ref().or(listeners.secure.as_ref());
        let address = address.ok_or_else(|| {
            Failure::new("the server has no client port at which it could be checked")
        })?;
        let host =
            address.host.as_deref().filter(|host| !net::is_wildcard(host)).unwrap_or("localhost");
        let server = Server { host: host.to_owned(), port: address.port };
        self.port(&server, listeners.plain.is_none(), config).map(|port| (server, port))
    }
}

fn enter(launch: &Launch) -> Result<(), Failure> {
    std::env::set_current_dir(&launch.directory)
        .map_err(|error| Failure::file("enter", &launch.directory, &error))
}

pub(crate) fn names_file(name: &str) -> bool {
    [".location", ".passwordPath", "login.config"].iter().any(|end| name.ends_with(end))
}
