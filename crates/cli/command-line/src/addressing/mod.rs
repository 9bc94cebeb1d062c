//! Which ensemble a command talks to, and as whom.
//!
//! The first of the options, `--context`, the variables and the current context that has an address
//! names the ensemble. If it has both addresses and they are of different ensembles, the command is
//! refused. An address of a later source counts only once it has shown to be of that ensemble.
//!
//! Invariant: once anything names a server, no default address is used. A port that the user has
//! not named gets credentials only after it has shown to be the same process's.

mod args;
mod contexts;
mod discovery;
mod routes;
mod same_ensemble;
mod settings;

use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use client::Server;
use ops::Failure;
use ops::admin_port::{AdminClient, Options, Url, is_client_port};

pub use self::args::TargetArgs;
pub use self::contexts::Contexts;
use self::routes::Wanted;
pub use self::settings::Settings;
pub(crate) use self::settings::TLS_DIR_VARIABLE;
use crate::client_port::{ASK_TIMEOUT, ClientPort};
use crate::client_settings::{ClientSettings, report_reload};
use crate::connection::Connection;
use crate::output::Output;

const DEFAULT_SERVERS: &str = "localhost:2181";
const DEFAULT_ADMIN: &str = "http://localhost:8080";
/// How long a command that needs only the client port waits to compare it with the admin port.
const BRIEF_COMPARISON: Duration = Duration::from_millis(500);

/// Where a setting comes from. Of two addresses, that of the earlier source wins.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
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

/// The ensemble that a command talks to, and its login. It has servers, an admin port, or both.
#[derive(Clone)]
pub struct Target {
    servers: Option<Address>,
    admin: Option<Address>,
    /// The admin port of a later source than `servers`, which may be of another ensemble.
    later_admin: Option<Address>,
    /// Login and TLS options. The addresses in it are ignored; see `servers` and `admin`.
    settings: Settings,
    logins: Vec<String>,
    /// The settings of Java's client. Clones share them, because their file may be a pipe, which
    /// can be read only once.
    java: Arc<OnceLock<Result<ClientSettings, Failure>>>,
    pub session_timeout: Option<Duration>,
    /// Where this process finds the token, if not where the server says.
    pub token_dir: Option<PathBuf>,
}

impl Target {
    /// The target of these settings alone, whatever the variables and the contexts say.
    pub fn of(settings: Settings) -> Result<Self, Failure> {
        Target::new(&[Layer { source: Source::Context, settings }], None)
    }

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
        let mut servers = first_address(layers, Settings::connect_string);
        let mut admin = first_address(layers, Settings::admin_list);
        let mut later_admin = admin
            .take_if(|admin| servers.as_ref().is_some_and(|servers| servers.source < admin.source));
        if servers.is_none() && admin.is_none() {
            let default = |text: &str| Some(Address { text: text.into(), source: Source::Default });
            servers = default(DEFAULT_SERVERS);
            later_admin = default(DEFAULT_ADMIN);
        }
        let logins = settings.logins()?;
        Ok(Target {
            servers,
            admin,
            later_admin,
            settings,
            logins,
            java: Arc::default(),
            session_timeout: timeout,
            token_dir: None,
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

    /// This target by its admin port, if it names one.
    pub async fn by_admin_port(self) -> Result<Self, Failure> {
        self.refuse_two_ensembles(ASK_TIMEOUT).await?;
        Ok(self.without_servers_variable())
    }

    /// Beside a named admin port, `OXKEEPER_SERVERS` and its chroot do not apply to a history.
    /// Scripts rely on that: `changes`, `history` and `undelete` once did not read the variable.
    #[must_use]
    pub fn without_servers_variable(mut self) -> Self {
        if self.admin.is_some() {
            self.servers.take_if(|servers| servers.source == Source::Variable);
        }
        self
    }

    /// This target by its servers, which must be of one ensemble. A named admin port counts only if
    /// it shows to be theirs.
    pub async fn by_servers(self) -> Result<Self, Failure> {
        self.refuse_two_ensembles(BRIEF_COMPARISON).await?;
        self.refuse_mixed_servers().await?;
        Ok(self.preferring_servers())
    }

    /// As [`Target::by_servers`], without its checks.
    pub(crate) fn preferring_servers(mut self) -> Self {
        if self.servers.is_some() {
            self.later_admin = self.admin.take().or(self.later_admin);
        }
        self
    }

    /// A target with this one's login, at the client ports in `servers`.
    #[must_use]
    pub fn at(&self, servers: &str) -> Self {
        let servers = Some(Address { text: servers.to_owned(), source: Source::Option });
        Target { servers, admin: None, later_admin: None, ..self.clone() }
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
        self.refuse_two_ensembles(BRIEF_COMPARISON).await?;
        if let Some(admin) = self.admin.as_ref().filter(|admin| admin.source < servers.source) {
            self.require_same_ensemble(admin).await?;
        }
        let uses_tls = self.has_tls_files() && !self.is_tls_for_admin_only(&servers.text).await;
        self.client_port_at(&servers.text, uses_tls)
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
            token_dir: self.token_dir.clone(),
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

    /// This target with the keys of a TLS folder, unless it has its own.
    #[must_use]
    pub fn or_keys_of(mut self, dir: &Path) -> Self {
        let folder = Settings { tls_dir: Some(dir.to_owned()), ..Settings::default() };
        if let (false, Ok(files)) = (self.has_tls_files(), folder.with_files_of_tls_dir()) {
            self.settings.complete(&files);
        }
        self
    }

    /// Whether a connection reads a named pipe, which gives its content only once.
    pub fn reads_tls_pipe(&self) -> bool {
        self.java_settings().is_ok_and(|java| {
            (self.asks_for_tls() || self.has_tls_files() || java.is_secure())
                && java.tls_settings(&self.settings).is_ok_and(|tls| tls.has_pipe())
        })
    }

    /// The client of the HTTP routes: at the named admin ports, or else at the named servers.
    pub async fn admin(&self) -> Result<AdminClient, Failure> {
        self.routes(Wanted::EitherPort).await
    }

    /// As [`Target::admin`], for a command that runs on, and so may need a server that is down now.
    pub async fn admin_with_spares(&self) -> Result<AdminClient, Failure> {
        self.routes(Wanted::AlsoSpares).await
    }

    /// As [`Target::admin`], for a command that can do without, and so does not wait for silent servers.
    pub(crate) async fn admin_if_at_hand(&self) -> Result<AdminClient, Failure> {
        self.routes(Wanted::IfAtHand).await
    }

    /// As [`Target::admin`], for Java's admin commands, which a client port does not serve.
    pub async fn admin_port(&self) -> Result<AdminClient, Failure> {
        self.routes(Wanted::AdminPort).await
    }

    async fn routes(&self, wanted: Wanted) -> Result<AdminClient, Failure> {
        self.refuse_two_ensembles(ASK_TIMEOUT).await?;
        let urls = match &self.admin {
            Some(admin) => self.admin_urls(admin).await?,
            None => match self.learn_admin(wanted).await {
                Ok(client) => return Ok(client),
                Err(failure) => self.usable_later_admin(&failure).await.ok_or(failure)?,
            },
        };
        Ok(self.logged_in().open_with_tokens(urls).await?)
    }

    /// The target that leads to the client port of `url`, which is one of [`Target::admin`].
    #[must_use]
    pub fn beside(&self, url: &Url) -> Self {
        if self.has_servers() && is_client_port(url) {
            return self.clone();
        }
        let source = self.admin.as_ref().map_or(Source::Default, |admin| admin.source);
        let admin = Some(Address { text: url.to_string(), source });
        let servers = self.servers.clone().filter(|_| !self.is_default());
        Target { servers, admin, later_admin: None, ..self.clone() }
    }

    fn logged_in(&self) -> Options {
        Options { auth: self.logins.first().cloned(), ..self.anonymous() }
    }

    fn anonymous(&self) -> Options {
        let Settings { cacert, cert, key, .. } = self.settings.clone();
        Options { cacert, cert, key, on_reload_error: Some(report_reload), ..Options::default() }
    }

    fn has_tls_files(&self) -> bool {
        self.settings.cacert.is_some() || self.settings.cert.is_some()
    }
}

/// The value of `field` in the first layer that has one.
fn first_address(layers: &[Layer], field: fn(&Settings) -> Option<&str>) -> Option<Address> {
    layers.iter().find_map(|layer| {
        Some(Address { text: field(&layer.settings)?.to_owned(), source: layer.source })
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
