//! The processes, ports and files of temporary servers.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};
use std::{env, fs, io, thread};

use command_line::{Failure, Settings, Target};
use config::{Config, SystemProperties};
use diagnosis::edit::Change;
use futures_util::future::try_join_all;
use net::ReservedPort;
use ops::admin_port::{AdminClient, Method};
use serde_json::{Value, json};

use super::Shape;
use super::folder::{Folder, remove_abandoned};
use crate::local_ensemble::certificates::{Certificates, SETTING, SUPER_USER};
use crate::local_ensemble::config_file::{ConfigFile, set};
use crate::local_ensemble::member::{Launch, Member, connect_string, tls_dir};

const DEFAULTS: [(&str, &str); 11] = [
    ("tickTime", "2000"),
    ("initLimit", "10"),
    ("syncLimit", "5"),
    ("4lw.commands.whitelist", "*"),
    ("extendedTypesEnabled", "true"),
    // All clients of a test have one address.
    ("maxClientCnxns", "0"),
    // The data need not outlast the machine, and a killed process loses nothing that it has written.
    ("forceSync", "no"),
    ("preAllocSize", "256"),
    ("oxkeeper.console", "read-write"),
    // A test that kills the leader is meant to see a lost connection, whichever server it uses.
    ("oxkeeper.keepClients", "false"),
    ("standaloneEnabled", "false"),
];
/// Generous, because many tests may start their servers at once.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(60);
/// Servers are asked again after this part of the time that they have taken so far.
const POLL_DIVISOR: u32 = 20;
const LOG_LINES_SHOWN: usize = 5;

/// Dropping it kills the servers and removes their files.
pub(super) struct Servers {
    members: Vec<Member>,
    voters: usize,
    /// They stay reserved while a server is down, so that it gets them again.
    ports: Vec<Ports>,
    folder: Folder,
}

struct Ports {
    client: ReservedPort,
    admin: ReservedPort,
    quorum: ReservedPort,
    election: ReservedPort,
}

impl Ports {
    fn reserve() -> io::Result<Self> {
        let port = ReservedPort::on_loopback;
        Ok(Ports { client: port()?, admin: port()?, quorum: port()?, election: port()? })
    }

    fn server_line(&self, is_observer: bool) -> String {
        let role = if is_observer { ":observer" } else { "" };
        let [client, quorum, election] =
            [&self.client, &self.quorum, &self.election].map(|it| it.port);
        format!("127.0.0.1:{quorum}:{election}{role};127.0.0.1:{client}")
    }
}

/// Whether a key of `zoo.cfg` would lead a server to other files or addresses than its temporary ones.
pub(super) fn is_own_setting(key: &str) -> bool {
    const KEYS: [&str; 7] = [
        "dataDir",
        "dataLogDir",
        "dynamicConfigFile",
        "clientPort",
        "clientPortAddress",
        "admin.serverPort",
        "admin.serverAddress",
    ];
    KEYS.contains(&key) || key.starts_with("server.")
}

impl Servers {
    /// Chooses the ports and writes the files, and starts nothing.
    pub fn prepare(shape: &Shape<'_>, settings: &[(String, String)]) -> Result<Self, Failure> {
        let folder = Folder::create()
            .map_err(|error| Failure::file("create a directory in", &env::temp_dir(), &error))?;
        let count = (shape.voters + shape.observers).max(1);
        let ports = (0..count).map(|_| Ports::reserve()).collect::<io::Result<_>>();
        let ports = ports.map_err(|error| Failure::new(format!("no port is free: {error}")))?;
        let voters = shape.voters.max(1).into();
        let mut servers = Servers { members: Vec::new(), voters, ports, folder };
        if shape.tls {
            servers.certificates().create_or_renew().map_err(plain_failure)?;
        }
        for id in 1..=count {
            let member = servers.prepare_member(id, shape, settings).map_err(plain_failure)?;
            servers.members.push(member);
        }
        Ok(servers)
    }

    fn prepare_member(
        &self,
        id: u16,
        shape: &Shape<'_>,
        settings: &[(String, String)],
    ) -> io::Result<Member> {
        let dir = self.folder.path();
        let (config, data) = (self.config(id), dir.join(format!("data{id}")));
        let own = &self.ports[usize::from(id) - 1];
        fs::create_dir(&data)?;
        let mut lines: Vec<Change> = DEFAULTS.map(|(key, value)| set(key, value)).into();
        lines.extend([
            set("dataDir", data.display()),
            set("clientPort", own.client.port),
            set("clientPortAddress", "127.0.0.1"),
            set("admin.serverAddress", "127.0.0.1"),
        ]);
        if shape.voters == 0 {
            lines.retain(|(key, _)| key != "standaloneEnabled");
        } else {
            fs::write(data.join("myid"), format!("{id}\n"))?;
            lines.extend((id > shape.voters).then(|| set("peerType", "observer")));
            lines.extend((1..).zip(&self.ports).map(|(id, ports): (u16, _)| {
                set(&format!("server.{id}"), ports.server_line(id > shape.voters))
            }));
        }
        if shape.tls {
            let server = self.certificates().server();
            lines.extend([set(SETTING, server.display()), set(SUPER_USER.0, SUPER_USER.1)]);
        }
        // The file would override a property.
        let names = shape.properties.iter().filter_map(|property| property.split('=').next());
        let specs = Vec::from_iter(names.filter_map(config::keys::by_property));
        let is_given = |key: &str| {
            settings.iter().any(|(given, _)| given == key)
                || specs.iter().any(|spec| spec.key == Some(key))
        };
        lines.retain(|(key, _)| is_own_setting(key) || !is_given(key));
        lines.extend(settings.iter().map(|(key, value)| set(key, value)));
        ConfigFile::read(config.clone())?.change(lines)?;
        // `jps` would need a file outside of the directory.
        let properties = ["oxkeeper.jps=false"].into_iter();
        let properties = properties.chain(shape.properties.iter().map(String::as_str));
        Member::new(Launch {
            id,
            client_port: own.client.port,
            admin_port: Some(own.admin.port),
            is_https: shape.tls,
            tls_dir: shape.tls.then(|| self.certificates().client()),
            flags: properties.map(|property| format!("-D{property}")).collect(),
            config,
            log: self.log(id),
            is_isolated: true,
        })
    }

    fn certificates(&self) -> Certificates {
        Certificates(self.folder.path().join("tls"))
    }

    fn config(&self, id: u16) -> PathBuf {
        self.folder.path().join(format!("zoo{id}.cfg"))
    }

    /// The configuration as the servers will load it.
    pub fn load_config(&self, properties: &[String]) -> Result<Config, Failure> {
        let flags = Vec::from_iter(properties.iter().map(|property| format!("-D{property}")));
        let properties = SystemProperties::of_server(|_| None, &flags);
        Config::from_file(self.config(1), &properties)
            .map_err(|error| Failure::new(error.to_string()))
    }

    /// Gives the servers a super user with a random password, and returns `user:password`. `None` if
    /// the settings have a super user already, or no digest logins.
    pub fn add_super_user(&self, config: &Config) -> Result<Option<String>, Failure> {
        if config.auth.super_digest.is_some() || !config.auth.digest_enabled {
            return Ok(None);
        }
        let login =
            format!("super:{}", admin_types::token::random_secret().map_err(plain_failure)?);
        let line =
            set("DigestAuthenticationProvider.superDigest", server::digest_id(config, &login));
        for member in &self.members {
            let file = ConfigFile::read(self.config(member.id()));
            file.and_then(|file| file.change(vec![line.clone()])).map_err(plain_failure)?;
        }
        Ok(Some(login))
    }

    fn log(&self, id: u16) -> PathBuf {
        self.folder.path().join(format!("server{id}.log"))
    }

    /// Points a command's variables at these servers, and at no others.
    pub fn address(&self, command: &mut Command) {
        for name in Settings::VARIABLES {
            command.env_remove(name);
        }
        command.env("OXKEEPER_SERVERS", connect_string(&self.members));
        command.envs(tls_dir(&self.members).map(|dir| ("OXKEEPER_TLS_DIR", dir)));
    }

    /// Starts all servers, and waits until they serve.
    pub async fn start(&mut self) -> Result<(), Failure> {
        for (member, ports) in self.members.iter_mut().zip(&mut self.ports) {
            let Ports { client, admin, quorum, election } = ports;
            [client, admin, quorum, election].into_iter().for_each(ReservedPort::share);
            member.start_again().map_err(plain_failure)?;
        }
        let own = self.folder.path().to_owned();
        // Without that thread, a later run removes them.
        let _ = thread::Builder::new().spawn(|| remove_abandoned(own));
        self.settle().await
    }

    pub async fn start_again(&mut self, id: &str) -> Result<(), Failure> {
        self.member(id)?.start_again().map_err(plain_failure)?;
        self.settle().await
    }

    pub fn member(&mut self, id: &str) -> Result<&mut Member, Failure> {
        let count = self.members.len();
        let member = self.members.iter_mut().find(|member| id.parse() == Ok(member.id()));
        member.ok_or_else(|| Failure::invalid(format!("the servers have the numbers 1 to {count}")))
    }

    /// Waits until all started servers answer, and until they serve if they are a quorum.
    pub async fn settle(&mut self) -> Result<(), Failure> {
        let began = Instant::now();
        let started = Vec::from_iter(self.members.iter().map(Member::was_started));
        let has_quorum = 2 * started[..self.voters].iter().filter(|it| **it).count() > self.voters;
        loop {
            let members = self.members.iter_mut().filter(|member| member.was_started());
            let roles = Vec::from_iter(members.map(|it| (it.id(), it.status().role)));
            let with_role = |wanted: &[&str]| {
                roles.iter().find(|(_, role)| wanted.contains(&role.as_str())).map(|(id, _)| *id)
            };
            if let Some(id) = with_role(&["down"]) {
                self.members[usize::from(id) - 1].wait();
                return Err(self.failure(id, "has exited"));
            }
            let late = match has_quorum {
                true if with_role(&["leader", "standalone"]).is_none() => Some(roles[0].0),
                true => with_role(&["starting", "looking", "read-only"]),
                false => with_role(&["starting"]),
            };
            match late {
                None => return Ok(()),
                Some(id) if began.elapsed() > SETTLE_TIMEOUT => {
                    return Err(self.failure(id, "does not serve"));
                }
                Some(_) => tokio::time::sleep(began.elapsed() / POLL_DIVISOR).await,
            }
        }
    }

    /// With the end of the server's log, which is about to be removed.
    fn failure(&self, id: u16, what: &str) -> Failure {
        let log = bounded::read_to_string(self.log(id), bounded::Limit::Config).unwrap_or_default();
        let lines = Vec::from_iter(log.lines());
        let cause = match lines.iter().rev().find_map(|line| line.strip_prefix("oxkeeper: ")) {
            Some(cause) => cause.to_owned(),
            None => lines[lines.len().saturating_sub(LOG_LINES_SHOWN)..].join(" | "),
        };
        Failure::new(format!("server {id} {what}: {cause}"))
    }

    /// Closes the connections of all clients. Their sessions stay valid.
    pub async fn disconnect_clients(&self) -> Result<(), Failure> {
        let tls_dir = tls_dir(&self.members).map(Path::to_owned);
        let mut admins = Vec::new();
        // A client would be closed again if it failed over to a server that is yet to be asked.
        for member in self.members.iter().filter(|member| member.has_clients()) {
            let settings = Settings {
                admin: member.admin_url(),
                tls_dir: tls_dir.clone(),
                ..Settings::default()
            };
            admins.push(Target::of(settings)?.admin().await?);
        }
        let shed = async |admin: &AdminClient| {
            let url = &admin.urls()[0];
            let request = admin.request(Method::POST, url, "/commands/shed_connections");
            AdminClient::send(url, request.body(r#"{"percentage": 100}"#)).await
        };
        try_join_all(admins.iter().map(shed)).await?;
        Ok(())
    }

    pub fn describe(&mut self) -> Value {
        let describe = |member: &mut Member| {
            json!({
                "id": member.id(),
                "address": member.address(),
                "admin": member.admin_url(),
                "role": member.status().role,
            })
        };
        json!({
            "servers": connect_string(&self.members),
            "dir": self.folder.path().to_string_lossy(),
            "tls_dir": tls_dir(&self.members).map(Path::to_string_lossy),
            "members": Vec::from_iter(self.members.iter_mut().map(describe)),
        })
    }
}

impl Drop for Servers {
    fn drop(&mut self) {
        // An orderly stop would hand over the leadership, and save data that nobody needs.
        for member in &mut self.members {
            member.kill();
        }
    }
}

fn plain_failure(error: io::Error) -> Failure {
    Failure::new(error.to_string())
}
