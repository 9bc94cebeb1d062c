//! All that is needed to reach the client ports of an ensemble.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use admin_types::members::Role;
use admin_types::token::{self, Location, Token};
use client::{Options, Server, Session};
use futures_util::future::join_all;
use net::Ports;
use ops::Failure;
use ops::admin_port::own_address;
use ops::survey::{self, AskError, ServerState};
use recipes::ClientSource;
use tls::rustls::ClientConfig;
use tokio::time::timeout;

use crate::addressing::parse_servers;
use crate::client_settings::ClientSettings;
use crate::connection::Connection;
use crate::output::Output;
use crate::tls_probe::speaks_tls;

const SESSION_TIMEOUT: Duration = Duration::from_secs(10);
/// How long to wait for an answer that needs no session, such as that to a four-letter word.
pub(crate) const ASK_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a server on this machine may take to show that it serves, before any other is used.
const OWN_SERVER_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Clone)]
pub struct ClientPort {
    /// The connect string.
    pub servers: String,
    /// `None` for plain text.
    pub tls: Option<Arc<ClientConfig>>,
    /// Schemes with their credentials.
    pub logins: Vec<(String, String)>,
    pub session_timeout: Option<Duration>,
    pub settings: ClientSettings,
    /// Where this process finds the token, if not where the server says.
    pub token_dir: Option<PathBuf>,
}

impl ClientPort {
    /// The subtree that belongs to the servers, unless a chroot hides it.
    pub fn own_nodes(&self) -> Option<&'static str> {
        self.chroot().is_empty().then_some(ops::subtree::path::OWN_NODES)
    }

    /// The chroot of the connect string: empty, or a path.
    pub fn chroot(&self) -> &str {
        crate::addressing::chroot_of(&self.servers)
    }

    /// This login and these TLS settings, at the client ports in `servers`.
    #[must_use]
    pub fn at(&self, servers: &str) -> Self {
        ClientPort { servers: servers.to_owned(), ..self.clone() }
    }

    #[must_use]
    pub fn without_chroot(&self) -> Self {
        let (servers, _) = client::split_chroot(&self.servers);
        self.at(servers)
    }

    pub(crate) fn timeout(&self) -> Duration {
        self.session_timeout.unwrap_or(SESSION_TIMEOUT)
    }

    /// Starts connecting.
    pub fn open(&self, output: Output) -> Result<Connection, Failure> {
        self.open_with(Options::new(), output)
    }

    /// Starts connecting, also if this machine is at its limit of connections. It proves its token to a
    /// server on this machine, if this account can read that.
    pub fn open_for_administration(&self, output: Output) -> Result<Connection, Failure> {
        let session =
            Session { password: admin_types::ADMINISTRATION_PASSWORD, ..Session::default() };
        let port = self.clone();
        let prove = move |server: Server, address: SocketAddr| {
            let port = port.clone();
            async move {
                let token = port.token_of(&server, address).await?;
                Some((token::SCHEME.to_owned(), token.proof(address).into_bytes()))
            }
        };
        self.open_with(Options::new().resume(session).prover(prove), output)
    }

    /// Of several servers, only a serving one whose token this account can read, if there is one and
    /// no login: the others would refuse the caller.
    pub async fn preferring_own_server(self) -> Result<Self, Failure> {
        let servers = parse_servers(&self.servers)?;
        if servers.len() < 2 || !self.logins.is_empty() {
            return Ok(self);
        }
        let own = async |server: &Server| {
            self.token_of(server, own_address(&server.host, server.port).await?).await?;
            let role = self.ask_state(server).await.ok()?.role;
            (role != Role::Looking).then(|| self.at(&server.to_string()))
        };
        let ask = async |server| timeout(OWN_SERVER_TIMEOUT, own(server)).await.ok()?;
        let found = join_all(servers.iter().map(ask)).await.into_iter().flatten().next();
        Ok(found.unwrap_or(self))
    }

    /// The token of `server`, whose name has led to `address`. Another machine names no file here.
    async fn token_of(&self, server: &Server, address: SocketAddr) -> Option<Token> {
        if !net::is_own_address(address) {
            return None;
        }
        let mut location = Location::parse(&self.ask_ports(server).await.ok()??.token?)?;
        if let Some(dir) = &self.token_dir {
            location.dir.clone_from(dir);
        }
        location.read()
    }

    fn open_with(&self, mut options: Options, output: Output) -> Result<Connection, Failure> {
        if let Some(tls) = self.tls.clone() {
            options = options.tls(tls);
        }
        if let Some(login) = self.settings.login()? {
            options = options.login(login);
        }

        let source =
            ClientSource::reconnecting(options.session_timeout(self.timeout()), &self.servers)
                .map_err(|error| Failure::invalid(format!("invalid --servers: {error}")))?;
        for (scheme, credentials) in &self.logins {
            source.add_auth(scheme, credentials.as_bytes());
        }
        Ok(Connection::new(source, self.clone(), output))
    }

    /// Sends a four-letter word.
    pub async fn ask(&self, server: &Server, word: &str) -> Result<String, AskError> {
        let cause = match survey::ask_word(server, word, ASK_TIMEOUT, self.tls.clone()).await {
            // A TLS alert begins with a control character.
            Ok(text) if text.starts_with(|c: char| c != '\u{15}') => return Ok(text),
            Ok(text) if text.is_empty() && speaks_tls(server).await != Some(true) => {
                return Ok(text);
            }
            Ok(_) => "it has closed the connection".to_owned(),
            Err(AskError::NoAnswer { cause }) => cause,
            Err(error) => return Err(error),
        };
        let mismatch = self.at(&server.to_string()).tls_mismatch().await;
        Err(AskError::NoAnswer { cause: mismatch.unwrap_or(cause + self.tls_advice()) })
    }

    /// Asks a server for its role, zxid and version.
    pub async fn ask_state(&self, server: &Server) -> Result<ServerState, AskError> {
        Ok(ServerState::parse(self.ask(server, "srvr").await?))
    }

    /// Asks a server for its ports and its process; `None` if it does not tell them.
    pub async fn ask_ports(&self, server: &Server) -> Result<Option<Ports>, AskError> {
        let word = format!("srvr{}", String::from_utf8_lossy(Ports::ARGUMENT));
        let began = Instant::now();
        match self.ask(server, &word).await {
            Ok(answer) => Ok(Ports::parse(&answer)),
            // Java may reset a connection that has unread bytes.
            Err(_) if began.elapsed() < ASK_TIMEOUT && self.ask(server, "srvr").await.is_ok() => {
                Ok(None)
            }
            Err(problem) => Err(problem),
        }
    }

    /// As [`ClientPort::ask_ports`], for a server that leads or follows.
    pub(crate) async fn ports_if_voting(&self, server: &Server) -> Option<Ports> {
        match self.ask_state(server).await.ok()?.role {
            Role::Leader | Role::Follower => self.ask_ports(server).await.ok()?,
            _ => None,
        }
    }

    /// The cause and the next step, if the servers that answer differ from this side in their use of TLS.
    pub async fn tls_mismatch(&self) -> Option<String> {
        let servers = parse_servers(&self.servers).ok()?;
        let answers: Vec<bool> =
            join_all(servers.iter().map(speaks_tls)).await.into_iter().flatten().collect();
        let text = match self.tls {
            Some(_) => "this port does not use TLS; name the secure port, or pass --tls=false",
            None => {
                "this port uses TLS; pass --cacert, and --cert if it needs a client certificate, or --tls-dir"
            }
        };
        let differs = |speaks_tls: &bool| *speaks_tls != self.tls.is_some();
        (!answers.is_empty() && answers.iter().all(differs)).then(|| text.to_owned())
    }

    /// What to add to the cause of a failed connection.
    pub(crate) fn tls_advice(&self) -> &'static str {
        if self.tls.is_some() {
            "; for TLS, check --cacert, --cert, --key and the clock"
        } else {
            ""
        }
    }
}
