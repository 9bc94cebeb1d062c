use std::sync::Arc;
use std::time::Duration;

use credentials::Identity;
use proto::ErrorCode;
use rustls::ClientConfig;

use crate::client::{Client, Session};
use crate::connect_string::ConnectString;
use crate::driver::{self, Manner};
use crate::machine::Settings;
use crate::{Error, Watcher};

/// How a client connects.
///
/// ```no_run
/// # async fn example() -> Result<(), client::Error> {
/// use std::time::Duration;
///
/// let options = client::Options::new().session_timeout(Duration::from_secs(10)).read_only(true);
/// let client = options.connect("localhost:2181").await?;
/// # Ok(())
/// # }
/// ```
#[derive(Debug, Clone)]
pub struct Options {
    timeout: Duration,
    allows_read_only: bool,
    session: Option<Session>,
    tls: Option<Arc<ClientConfig>>,
    login: Option<Identity>,
}

impl Default for Options {
    fn default() -> Self {
        Self::new()
    }
}

impl Options {
    /// A session timeout of 30 seconds, on servers that read and write.
    pub fn new() -> Self {
        Options {
            timeout: Duration::from_secs(30),
            allows_read_only: false,
            session: None,
            tls: None,
            login: None,
        }
    }

    /// How long the servers keep the session without a word from this client. They may grant
    /// another time, see [`Client::session`].
    #[must_use]
    pub fn session_timeout(mut self, timeout: Duration) -> Self {
        // It travels as a 32-bit number.
        let longest = Duration::from_millis(i32::MAX as u64);
        self.timeout = timeout.clamp(Duration::from_millis(1), longest);
        self
    }

    /// Whether a server that has lost its quorum and answers reads only will do for a while.
    #[must_use]
    pub fn read_only(mut self, allowed: bool) -> Self {
        self.allows_read_only = allowed;
        self
    }

    /// Goes on with the session of an earlier client.
    #[must_use]
    pub fn resume(mut self, session: Session) -> Self {
        self.session = Some(session);
        self
    }

    /// Connects with TLS, to ports that speak it. What is in `config` decides whom to trust.
    #[must_use]
    pub fn tls(mut self, config: Arc<ClientConfig>) -> Self {
        self.tls = Some(config);
        self
    }

    /// Logs in with SASL on every connection, by a password or a ticket of Kerberos, before
    /// anything else is said. A refusal is the end of the client:
    /// [`State::AuthFailed`](crate::State::AuthFailed).
    #[must_use]
    pub fn login(mut self, identity: impl Into<Identity>) -> Self {
        self.login = Some(identity.into());
        self
    }

    /// Connects to `host:port[,host:port...][/chroot]` and waits for the session, for as long as
    /// the session timeout.
    ///
    /// # Errors
    /// BADARGUMENTS for a text that names no servers, CONNECTIONLOSS when none of them answered in
    /// time, SESSIONEXPIRED for a session to resume that is gone.
    pub async fn connect(self, servers: &str) -> Result<Client, Error> {
        let timeout = self.timeout;
        let (client, _) = self.open(servers)?;
        match tokio::time::timeout(timeout, client.connected()).await {
            Ok(connected) => connected.map(|()| client),
            Err(_) => {
                let trouble = client.trouble().unwrap_or_else(|| "no answer".to_owned());
                Err(Error::new(ErrorCode::ConnectionLoss).because(format!("{servers}: {trouble}")))
            }
        }
    }

    /// Begins to connect and returns at once. What is asked before there is a connection waits
    /// for it. The watcher hears of every change of the client's state from the first on.
    ///
    /// To be called inside a tokio runtime with I/O and time.
    ///
    /// # Errors
    /// BADARGUMENTS for a text that names no servers.
    pub fn open(self, servers: &str) -> Result<(Client, Watcher), Error> {
        let parsed = ConnectString::parse(servers)?;
        let settings = Settings {
            servers: parsed.servers.clone(),
            chroot: parsed.chroot.clone(),
            timeout: self.timeout,
            allows_read_only: self.allows_read_only,
            session: self.session,
        };
        let manner = Manner { tls: self.tls, login: self.login };
        let (commands, status) = driver::spawn(settings, manner);
        let client = Client::new(commands, status, parsed);
        let watcher = client.watcher();
        Ok((client, watcher))
    }
}
