//! Proves the token of a server on this machine to its HTTP routes.

use std::net::SocketAddr;
use std::path::PathBuf;

use admin_types::token::{HEADER, Location, Token};
use reqwest::{Method, RequestBuilder, Url};
use tokio::net::lookup_host;

use super::{AdminClient, Error, Options};

/// A port of a server whose token this account can read.
#[derive(Debug, Clone)]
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
        for url in client.urls.clone() {
            let own = self.own_port(&client, &url).await;
            client.own_ports.extend(own);
        }
        if self.auth.is_none() {
            client.urls.sort_by_key(|url| !client.own_ports.iter().any(|own| own.serves(url)));
        }
        Ok(client)
    }

    async fn own_port(&self, client: &AdminClient, url: &Url) -> Option<OwnPort> {
        let host = url.host_str()?.trim_matches(['[', ']']);
        let mut addresses = lookup_host((host, url.port_or_known_default()?)).await.ok()?;
        if !addresses.any(net::is_own_address) {
            return None;
        }
        let (ports, address) = client.ports_with_address(url).await.ok()??;
        if !net::is_own_address(address) {
            return None;
        }
        let location = Location::parse(&ports.token?)?;
        let token = location.read()?;
        let client = match url.domain() {
            Some(name) => {
                let only_address = Some((name.to_owned(), address));
                Options { only_address, ..self.clone() }.open(vec![url.clone()]).ok()?
            }
            None => {
                AdminClient { urls: vec![url.clone()], own_ports: Vec::new(), ..client.clone() }
            }
        };
        Some(OwnPort { client, address, dir: location.dir, token })
    }
}

impl OwnPort {
    /// Whether a request for `url` goes to this port.
    pub(super) fn serves(&self, url: &Url) -> bool {
        self.client.urls[0].origin() == url.origin()
    }

    pub(super) fn request(&self, method: Method, server: &Url, route: &str) -> RequestBuilder {
        // Each start makes a new token. An outdated proof is answered as a failure that will pass.
        let token = Token::read(&self.dir).unwrap_or_else(|_| self.token.clone());
        self.client.request(method, server, route).header(HEADER, token.proof(self.address))
    }
}
