//! Where a recipe gets its session, and a new one after an expiry.

use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use oxkeeper_client::{Client, Options, State};

use crate::Error;

/// Supplies the client for recipes that can outlive a session. Clones share the session.
///
/// A source made from a [`Client`] ends with that client's session. A
/// [`reconnecting`](Self::reconnecting) source opens a new session whenever the last has expired.
#[derive(Clone)]
pub struct ClientSource(Arc<Mutex<Inner>>);

struct Inner {
    client: Client,
    connector: Option<Connector>,
}

struct Connector {
    options: Options,
    servers: String,
    credentials: Vec<(String, Vec<u8>)>,
}

impl ClientSource {
    /// Starts connecting to `host:port[,host:port...][/chroot]` and returns at once.
    ///
    /// # Errors
    /// When the connect string is invalid.
    pub fn reconnecting(options: Options, servers: &str) -> Result<Self, Error> {
        let connector = Connector { options, servers: servers.to_owned(), credentials: Vec::new() };
        let inner = Inner { client: connector.open()?, connector: Some(connector) };
        Ok(ClientSource(Arc::new(Mutex::new(inner))))
    }

    /// Authenticates the current session and every later one; see [`Client::add_auth`].
    ///
    /// If the server rejects the credentials, later requests fail with AUTHFAILED.
    pub fn add_auth(&self, scheme: &str, auth: &[u8]) {
        let mut inner = self.lock();
        drop(inner.client.add_auth(scheme, auth));
        if let Some(connector) = &mut inner.connector {
            connector.credentials.push((scheme.to_owned(), auth.to_vec()));
        }
    }

    /// The current client. It may still be connecting.
    pub fn client(&self) -> Client {
        let mut inner = self.lock();
        if inner.client.state() == State::Expired
            && let Some(Ok(client)) = inner.connector.as_ref().map(Connector::open)
        {
            inner.client = client;
        }
        inner.client.clone()
    }

    /// Closes the session, which deletes its ephemeral nodes, and opens no further one.
    ///
    /// # Errors
    /// As [`Client::close`].
    pub async fn close(&self) -> Result<(), Error> {
        let closed = {
            let mut inner = self.lock();
            inner.connector = None;
            inner.client.close()
        };
        Ok(closed.await?)
    }

    /// Returns `Ok` if an operation that failed with `error` on `client` can be repeated on a new
    /// session, and the error otherwise.
    ///
    /// # Errors
    /// The given error.
    pub async fn recover(&self, client: &Client, error: Error) -> Result<(), Error> {
        if !error.is_session_expired() || self.lock().connector.is_none() {
            return Err(error);
        }
        // A request can report the expiry before the client's state does.
        let mut watcher = client.watcher();
        while watcher.next().await.is_some() {}
        if client.state() == State::Expired { Ok(()) } else { Err(error) }
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Connector {
    fn open(&self) -> Result<Client, Error> {
        let (client, _) = self.options.clone().open(&self.servers)?;
        for (scheme, auth) in &self.credentials {
            drop(client.add_auth(scheme, auth));
        }
        Ok(client)
    }
}

impl From<&Client> for ClientSource {
    fn from(client: &Client) -> Self {
        ClientSource(Arc::new(Mutex::new(Inner { client: client.clone(), connector: None })))
    }
}

impl From<&ClientSource> for ClientSource {
    fn from(source: &ClientSource) -> Self {
        source.clone()
    }
}

/// Omits the credentials.
impl fmt::Debug for ClientSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let state = self.lock().client.state();
        f.debug_struct("ClientSource").field("state", &state).finish_non_exhaustive()
    }
}
