//! Proves the token of a server on this machine to its HTTP routes.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use admin_types::token::{HEADER, Location, Token};
use reqwest::{Method, RequestBuilder, Url};
use tokio::net::lookup_host;

use super::{AdminClient, Error, Options};

/// The ports on this machine whose token this account can read. Clones share them.
#[derive(Debug, Clone, Default)]
pub(super) struct OwnPorts(Arc<Mutex<Vec<Arc<OwnPort>>>>);

/// A port of a server whose token this account can read.
#[derive(Debug)]
pub(super) struct OwnPort {
    /// It connects only to `address`. A name may have another one, at which a stranger listens, and who
    /// could pass the proof on.
    client: AdminClient,
    address: SocketAddr,
    dir: PathBuf,
    token: Token,
}

impl Options {
    /// As [`Options::open`], and proves its token to each of the servers that runs on this machine,
    /// if this account can read it. Without a login, those servers come first.
    pub async fn open_with_tokens(&self, urls: Vec<Url>) -> Result<AdminClient, Error> {
        let mut client = self.open(urls)?;
        for url in &client.urls {
            // A server that is down fails the request that follows, too.
            let _ = client.find_token(url).await;
        }
        if self.auth.is_none() {
            client.urls.sort_by_key(|url| client.own_ports.of(url).is_none());
        }
        Ok(client)
    }
}

/// The first address of `host` that is this machine's own.
pub async fn own_address(host: &str, port: u16) -> Option<SocketAddr> {
    lookup_host((host, port)).await.ok()?.find(|address| net::is_own_address(*address))
}

impl AdminClient {
    /// Looks for the token of the server at `url`, unless it is known. A command that runs on calls this
    /// before each attempt, because the server may have been down so far.
    ///
    /// # Errors
    /// If the server is on this machine and cannot be reached.
    pub async fn find_token(&self, url: &Url) -> Result<(), Error> {
        let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']);
        let port = url.port_or_known_default().unwrap_or_default();
        // Another member's routes behind a server tell nothing about that server.
        let is_named = self.urls.contains(url);
        if !is_named || self.own_ports.of(url).is_some() || own_address(host, port).await.is_none()
        {
            return Ok(());
        }
        match self.ports_with_address(url).await {
            Ok(Some((ports, address))) => {
                let own = ports.token.and_then(|word| self.own_port(url, address, &word));
                self.own_ports.lock().extend(own.map(Arc::new));
                Ok(())
            }
            Err(error @ Error::Io { .. }) => Err(error),
            Ok(None) | Err(_) => Ok(()),
        }
    }

    /// `location` is where the server that has answered at `address` says that its token is.
    fn own_port(&self, url: &Url, address: SocketAddr, location: &str) -> Option<OwnPort> {
        if !net::is_own_address(address) {
            return None;
        }
        let location = Location::parse(location)?;
        let token = location.read()?;
        let urls = vec![url.clone()];
        let client = match url.domain() {
            Some(name) => {
                let only_address = Some((name.to_owned(), address));
                Options { only_address, ..Options::clone(&self.options) }.open(urls).ok()?
            }
            None => AdminClient { urls, own_ports: OwnPorts::default(), ..self.clone() },
        };
        Some(OwnPort { client, address, dir: location.dir, token })
    }
}

impl OwnPorts {
    /// The port to which a request for `url` goes.
    pub(super) fn of(&self, url: &Url) -> Option<Arc<OwnPort>> {
        self.lock().iter().find(|own| own.client.urls[0].origin() == url.origin()).cloned()
    }

    fn lock(&self) -> MutexGuard<'_, Vec<Arc<OwnPort>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl OwnPort {
    pub(super) fn request(&self, method: Method, server: &Url, route: &str) -> RequestBuilder {
        // Each start makes a new token. An outdated proof is answered as a failure that will pass.
        let token = Token::read(&self.dir).unwrap_or_else(|_| self.token.clone());
        self.client.request(method, server, route).header(HEADER, token.proof(self.address))
    }
}
