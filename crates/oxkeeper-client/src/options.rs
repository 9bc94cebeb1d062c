//! Configures and opens a client.

use std::fmt;
use std::time::Duration;

use proto::ErrorCode;

use crate::client::{Client, Session};
use crate::connect_string::ConnectString;
use crate::driver::{self, ConnectOptions};
use crate::machine::Settings;
use crate::{Error, Watcher};

/// Connection options of a client.
///
/// ```no_run
/// # async fn example() -> Result<(), oxkeeper_client::Error> {
/// use std::time::Duration;
///
/// use oxkeeper_client::Options;
///
/// let options = Options::new().session_timeout(Duration::from_secs(10)).read_only(true);
/// let client = options.connect("localhost:2181").await?;
/// # Ok(())
/// # }
/// ```
#[derive(Debug, Clone)]
pub struct Options {
    timeout: Duration,
    allows_read_only: bool,
    session: Option<Session>,
    digest: Option<Digest>,
    connect: ConnectOptions,
}

/// `user:password`
#[derive(Clone)]
struct Digest(String);

/// Omits the password.
impl fmt::Debug for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Digest")
    }
}

impl Default for Options {
    fn default() -> Self {
        Self::new()
    }
}

impl Options {
    /// The defaults: a session timeout of 30 seconds, no read-only servers, no TLS and no SASL.
    pub fn new() -> Self {
        Options {
            timeout: Duration::from_secs(30),
            allows_read_only: false,
            session: None,
            digest: None,
            connect: ConnectOptions::default(),
        }
    }

    /// Sets the session timeout to request. The server may negotiate another one; see
    /// [`Client::session`].
    #[must_use]
    pub fn session_timeout(mut self, timeout: Duration) -> Self {
        // The wire format has 32 bits for it.
        let longest = Duration::from_millis(i32::MAX as u64);
        self.timeout = timeout.clamp(Duration::from_millis(1), longest);
        self
    }

    /// Sets whether to accept a read-only server until a read-write one is found.
    #[must_use]
    pub fn read_only(mut self, allowed: bool) -> Self {
        self.allows_read_only = allowed;
        self
    }

    /// Resumes the session of an earlier client.
    #[must_use]
    pub fn resume(mut self, session: Session) -> Self {
        self.session = Some(session);
        self
    }

    /// Logs in with a password, as a user of `oxkeeper user` or of a `digest` ACL. The password is sent
    /// as it is, so use TLS outside of a trusted network.
    ///
    /// While access control is enabled, a user's wrong password ends the client in
    /// [`State::AuthFailed`](crate::State::AuthFailed). Otherwise protected nodes answer NOAUTH.
    #[must_use]
    pub fn digest_login(mut self, user: &str, password: &str) -> Self {
        self.digest = Some(Digest(format!("{user}:{password}")));
        self
    }

    /// Connects with TLS, by the files of a folder that `oxkeeper tls` has written. It trusts `ca.crt`,
    /// and presents `tls.crt` with `tls.key` if they exist. Each connection reads them again, so a
    /// renewal needs no restart.
    ///
    /// # Errors
    /// BADARGUMENTS if a file cannot be used.
    #[cfg(feature = "tls")]
    pub fn tls_dir(self, dir: impl AsRef<std::path::Path>) -> Result<Self, Error> {
        let dir = crate::security::tls_dir::TlsDir::open(dir.as_ref())?;
        Ok(self.tls_with(move || dir.config()))
    }

    /// Connects with TLS. `config` holds the trusted certificates and the client certificate.
    #[must_use]
    #[cfg(feature = "tls")]
    pub fn tls(self, config: std::sync::Arc<rustls::ClientConfig>) -> Self {
        self.tls_with(move || config.clone())
    }

    /// As [`Options::tls`], but calls `config` for every connection, so that a client that runs
    /// longer than its certificate is valid can reconnect with a renewed one. `config` runs on the
    /// client's task and should return quickly.
    #[must_use]
    #[cfg(feature = "tls")]
    pub fn tls_with(
        mut self,
        config: impl Fn() -> std::sync::Arc<rustls::ClientConfig> + Send + Sync + 'static,
    ) -> Self {
        self.connect.tls = Some(crate::security::TlsConfig(std::sync::Arc::new(config)));
        self
    }

    /// Authenticates every connection with SASL, by password (DIGEST-MD5) or Kerberos (GSSAPI),
    /// before any request is sent. If a server rejects it, the client ends in
    /// [`State::AuthFailed`](crate::State::AuthFailed).
    ///
    /// The servers need a JAAS file for it. The users of `oxkeeper user` and of `digest` ACLs log in
    /// with [`Options::digest_login`] instead.
    #[must_use]
    #[cfg(feature = "sasl")]
    pub fn login(mut self, identity: impl Into<crate::Identity>) -> Self {
        self.connect.identity = Some(identity.into());
        self
    }

    /// Takes each connection from `connect`, which returns a non-blocking socket at once. The
    /// connect string then only names the server in messages. For the server's own use.
    #[doc(hidden)]
    #[must_use]
    pub fn connector(
        mut self,
        connect: impl Fn() -> std::io::Result<std::net::TcpStream> + Send + Sync + 'static,
    ) -> Self {
        self.connect.connector = Some(driver::Connector(std::sync::Arc::new(connect)));
        self
    }

    /// Calls `prove` for each connection, with the server and the address that its name has led to.
    /// The scheme and credentials that it returns are sent on that connection only. For the commands'
    /// own use.
    #[doc(hidden)]
    #[must_use]
    pub fn prover<F>(
        mut self,
        prove: impl Fn(crate::Server, std::net::SocketAddr) -> F + Send + Sync + 'static,
    ) -> Self
    where
        F: Future<Output = Option<(String, Vec<u8>)>> + Send + 'static,
    {
        let boxed = move |server, address| Box::pin(prove(server, address)) as _;
        self.connect.prover = Some(driver::Prover(std::sync::Arc::new(boxed)));
        self
    }

    /// Connects to `host:port[,host:port...][/chroot]` and waits up to the session timeout for a
    /// session.
    ///
    /// # Errors
    /// BADARGUMENTS for an invalid connect string, CONNECTIONLOSS if no server responded in time,
    /// SESSIONEXPIRED if the session to resume has expired.
    pub async fn connect(self, servers: &str) -> Result<Client, Error> {
        let timeout = self.timeout;
        let (client, _) = self.open(servers)?;
        match tokio::time::timeout(timeout, client.connected()).await {
            Ok(connected) => connected.map(|()| client),
            Err(_) => {
                let trouble = client.trouble().unwrap_or_else(|| "connection timed out".to_owned());
                Err(Error::new(ErrorCode::ConnectionLoss).because(format!("{servers}: {trouble}")))
            }
        }
    }

    /// Starts connecting and returns at once. Requests are queued until there is a connection. The
    /// watcher receives every state change, including the first.
    ///
    /// Must be called inside a tokio runtime with I/O and time enabled.
    ///
    /// # Errors
    /// BADARGUMENTS for an invalid connect string.
    pub fn open(self, servers: &str) -> Result<(Client, Watcher), Error> {
        let parsed = ConnectString::parse(servers)?;
        let settings = Settings {
            servers: parsed.servers.clone(),
            chroot: parsed.chroot.clone(),
            timeout: self.timeout,
            allows_read_only: self.allows_read_only,
            session: self.session,
        };
        let (commands, status) = driver::spawn(settings, self.connect);
        let client = Client::new(commands, status, parsed);
        let watcher = client.watcher();
        if let Some(Digest(credentials)) = self.digest {
            // A rejection ends the client, and so shows in its state.
            drop(client.add_auth("digest", credentials.as_bytes()));
        }
        Ok((client, watcher))
    }
}
