//! Which ensemble a command talks to, and as whom.
//!
//! Invariant: once anything names a server, no default address is used. A port that the user has
//! not named gets credentials only after it has shown to be the same process's.

mod args;
mod contexts;
mod discovery;
mod settings;

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use client::Server;
use ops::Failure;
use ops::admin_port::{AdminClient, Options, Url};

pub use self::args::TargetArgs;
pub use self::contexts::Contexts;
pub use self::settings::Settings;
pub(crate) use self::settings::TLS_DIR_VARIABLE;
use crate::client_port::ClientPort;
use crate::client_settings::{ClientSettings, report_reload};
use crate::connection::Connection;
use crate::output::Output;

const DEFAULT_SERVERS: &str = "localhost:2181";
const DEFAULT_ADMIN: &str = "http://localhost:8080";

/// Where a setting comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Source {
    Option,
    Context,
    Variable,
    Default,
}

#[derive(Clone)]
struct Address {
    text: String,
    source: Source,
}

/// The settings of one source.
struct Layer {
    source: Source,
    settings: Settings,
}

/// An address, and the position of the layer that names it. The lower rank wins.
struct RankedAddress {
    rank: usize,
    address: Address,
}

/// The ensemble that a command talks to, and its login. It has servers, an admin port, or both.
#[derive(Clone)]
pub struct Target {
    servers: Option<Address>,
    admin: Option<Address>,
    /// `OXKEEPER_ADMIN` beside `--servers`, which may be of another ensemble.
    overridden_admin: Option<Address>,
    /// Login and TLS options. The addresses in it are ignored; see `servers` and `admin`.
    settings: Settings,
    logins: Vec<String>,
    /// The settings of Java's client. Clones share them, because their file may be a pipe, which
    /// can be read only once.
    java: Arc<OnceLock<Result<ClientSettings, Failure>>>,
    pub session_timeout: Option<Duration>,
}

impl Target {
    /// Combines `layers`, of which the first has the highest precedence.
    fn new(layers: &[Layer], timeout: Option<Duration>) -> Result<Self, Failure> {
        let mut settings = Settings::default();
        for layer in layers {
            // A folder that is overridden need not exist.
            if settings.cacert.is_some() && settings.cert.is_some() {
                settings.complete(&layer.settings)
            } else {
                settings.complete(&layer.settings.with_files_of_tls_dir()?)
            }
        }
        if settings.key.is_some() && settings.cert.is_none() {
            return Err(Failure::invalid("--key needs --cert"));
        }
        // The addresses of a context are not mixed with those of the variables.
        let context = layers.iter().position(|layer| layer.source == Source::Context);
        let layers = &layers[..context.map_or(layers.len(), |at| at + 1)];
        let servers = first_address(layers, Settings::connect_string);
        let mut admin = first_address(layers, Settings::admin_list);
        let overridden = admin
            .take_if(|admin| servers.as_ref().is_some_and(|servers| servers.rank < admin.rank));
        let overridden_admin = overridden.map(|found| found.address);
        let mut servers = servers.map(|found| found.address);
        let mut admin = admin.map(|found| found.address);
        if servers.is_none() && admin.is_none() {
            let default = |text: &str| Some(Address { text: text.into(), source: Source::Default });
            servers = default(DEFAULT_SERVERS);
            admin = default(DEFAULT_ADMIN);
        }
        let logins = settings.logins()?;
        Ok(Target {
            servers,
            admin,
            overridden_admin,
            settings,
            logins,
            java: Arc::default(),
            session_timeout: timeout,
        })
    }

    /// Whether nothing has named a server.
    pub fn is_default(&self) -> bool {
        self.servers.as_ref().is_some_and(|servers| servers.source == Source::Default)
    }

    /// Whether the user has named the admin port in preference to the servers.
    pub fn prefers_admin(&self) -> bool {
        self.servers.is_none()
            || self.admin.as_ref().is_some_and(|admin| admin.source == Source::Option)
    }

    /// This target for a command that reads a server's history. There a named admin port ranks
    /// above `OXKEEPER_SERVERS`, whose chroot then does not apply.
    #[must_use]
    pub fn for_history(mut self) -> Self {
        if self.admin.is_some() {
            self.servers
                .take_if(|servers| matches!(servers.source, Source::Variable | Source::Default));
        }
        self
    }

    /// `--servers` together with the `OXKEEPER_ADMIN` that it overrides, as `undelete` has always
    /// taken them. The caller must check that they are of one ensemble.
    pub fn with_admin_variable(&self) -> Option<Self> {
        let admin =
            self.overridden_admin.clone().filter(|admin| admin.source == Source::Variable)?;
        Some(Target { admin: Some(admin), overridden_admin: None, ..self.clone() })
    }

    /// This target for a command that reports on the named servers. It ignores `OXKEEPER_ADMIN`,
    /// which may be of another ensemble.
    #[must_use]
    pub fn for_servers(mut self) -> Self {
        if self.servers.is_some() {
            self.admin.take_if(|admin| admin.source == Source::Variable);
        }
        self
    }

    /// A target with this one's login, at the client ports in `servers`.
    #[must_use]
    pub fn at(&self, servers: &str) -> Self {
        let servers = Some(Address { text: servers.to_owned(), source: Source::Option });
        Target { servers, admin: None, overridden_admin: None, ..self.clone() }
    }

    /// Whether the client port is named, and not learned from the admin port.
    pub fn has_servers(&self) -> bool {
        self.servers.is_some()
    }

    /// The chroot of the connect string: empty, or a path.
    pub fn chroot(&self) -> &str {
        self.servers.as_ref().map_or("", |servers| chroot_of(&servers.text))
    }

    /// A path below the chroot, as the servers know it.
    pub fn full_path(&self, path: &str) -> Result<String, Failure> {
        let full = match (self.chroot(), path) {
            ("", path) | (path, "/") => path.to_owned(),
            (chroot, path) => format!("{chroot}{path}"),
        };
        let invalid = |why| Failure::invalid(format!("invalid chroot in --servers: {why}"));
        ops::znode_path(&full).map_err(invalid)
    }

    /// The address as the user has given it, for plans and messages.
    pub fn name(&self) -> &str {
        self.servers.as_ref().or(self.admin.as_ref()).map_or("", |address| &address.text)
    }

    /// Starts connecting to the client port.
    pub async fn open(&self, output: Output) -> Result<Connection, Failure> {
        self.client_port(output).await?.open(output)
    }

    /// How to reach the client port, which may take a request to the admin port.
    pub async fn client_port(&self, output: Output) -> Result<ClientPort, Failure> {
        let Some(servers) = &self.servers else { return self.learn_client_port(output).await };
        let uses_tls = self.has_tls_files() && !self.is_tls_for_admin_only(&servers.text).await;
        let port = self.client_port_at(&servers.text, uses_tls)?;
        if self.prefers_admin() && servers.source != Source::Option {
            self.check_same_server(&port).await?;
        }
        Ok(port)
    }

    /// How to reach the client ports in `servers`. `--tls` and Java's setting override `uses_tls`.
    pub fn client_port_at(&self, servers: &str, uses_tls: bool) -> Result<ClientPort, Failure> {
        let java = self.java_settings()?;
        let uses_tls = self.settings.tls.unwrap_or(uses_tls || java.is_secure());
        let tls = uses_tls.then(|| java.tls(&self.settings)).transpose()?;
        // The other schemes come with the connection itself.
        let logins = self.logins.iter().filter_map(|login| login.split_once(':'));
        Ok(ClientPort {
            servers: servers.to_owned(),
            tls,
            logins: logins.map(|(scheme, secret)| (scheme.into(), secret.into())).collect(),
            session_timeout: self.session_timeout,
            settings: java,
        })
    }

    /// The settings of Java's client, which are read at the first call.
    pub fn java_settings(&self) -> Result<ClientSettings, Failure> {
        let Settings { properties, client_configuration, .. } = &self.settings;
        let properties: Vec<_> =
            properties.iter().map(|property| format!("-D{property}")).collect();
        let load = || ClientSettings::load(&properties, client_configuration.as_deref());
        self.java.get_or_init(load).clone()
    }

    /// Whether the options or a context may add to the TLS settings of Java's client.
    pub fn names_java_tls(&self) -> bool {
        let is_tls = |property: &String| {
            property.starts_with("zookeeper.ssl.")
                || property.starts_with("zookeeper.client.secure")
        };
        self.settings.client_configuration.is_some() || self.settings.properties.iter().any(is_tls)
    }

    /// Whether the options of this program, and not Java's settings, ask for TLS.
    pub fn asks_for_tls(&self) -> bool {
        self.settings.tls.unwrap_or(self.has_tls_files())
    }

    /// This target with TLS on the client port, unless the user has ruled that out.
    #[must_use]
    pub fn with_tls(mut self) -> Self {
        self.settings.tls.get_or_insert(true);
        self
    }

    /// Whether a connection reads a named pipe, which gives its content only once.
    pub fn reads_tls_pipe(&self) -> bool {
        self.java_settings().is_ok_and(|java| {
            (self.asks_for_tls() || self.has_tls_files() || java.is_secure())
                && java.tls_settings(&self.settings).is_ok_and(|tls| tls.has_pipe())
        })
    }

    /// The client of the admin port, which is learned from the servers unless it is named.
    pub async fn admin(&self) -> Result<AdminClient, Failure> {
        let urls = match &self.admin {
            Some(admin) => self.admin_urls(admin).await?,
            None => self.learn_admin().await?,
        };
        let auth = self.logins.first().cloned();
        Ok(Options { auth, ..self.anonymous() }.open(urls)?)
    }

    /// How to reach the client port, for a command that has already chosen the admin port `admin`.
    pub async fn client_port_beside(
        &self,
        admin: &Url,
        output: Output,
    ) -> Result<ClientPort, Failure> {
        let source = self.admin.as_ref().map_or(Source::Default, |admin| admin.source);
        let admin = Some(Address { text: admin.to_string(), source });
        Target { admin, ..self.clone() }.client_port(output).await
    }

    fn anonymous(&self) -> Options {
        let Settings { cacert, cert, key, .. } = self.settings.clone();
        Options { auth: None, cacert, cert, key, on_reload_error: Some(report_reload) }
    }

    fn has_tls_files(&self) -> bool {
        self.settings.cacert.is_some() || self.settings.cert.is_some()
    }
}

/// The value of `field` in the first layer that has one.
fn first_address(layers: &[Layer], field: fn(&Settings) -> Option<&str>) -> Option<RankedAddress> {
    layers.iter().enumerate().find_map(|(rank, layer)| {
        let text = field(&layer.settings)?.to_owned();
        Some(RankedAddress { rank, address: Address { text, source: layer.source } })
    })
}

/// The chroot of a connect string, without a slash at its end: empty, or a path.
pub(crate) fn chroot_of(servers: &str) -> &str {
    let (_, chroot) = client::split_chroot(servers);
    chroot.trim_end_matches('/')
}

/// The servers of a connect string.
pub fn parse_servers(servers: &str) -> Result<Vec<Server>, Failure> {
    Server::parse_all(servers).map_err(|_| {
        let expected = "give host:port[,host:port...][/chroot]";
        Failure::invalid(format!("invalid --servers: {servers:?} names no server; {expected}"))
    })
}
