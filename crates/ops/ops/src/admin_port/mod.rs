//! The client of a server's HTTP routes, on its admin port or its client port.

mod error;
mod lines;
mod members;
mod options;
mod token;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use net::Ports;
use reqwest::header::{AUTHORIZATION, HeaderValue};
pub use reqwest::{Method, RequestBuilder, Response, StatusCode, Url};
use serde::de::DeserializeOwned;
use tls::Reloadable;

pub use error::Error;
pub use lines::Lines;
pub use members::{is_client_port, server_name, through};
pub use options::{Options, parse_url};
use token::OwnPorts;
pub use token::own_address;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// Routes that stay open must send something more often than this.
const READ_TIMEOUT: Duration = Duration::from_secs(30);
/// How much of a refusal is read.
const REFUSAL_MAX_BYTES: usize = 64 << 10;

/// Far above a server's list of its ports; it stops the endless answer of another program.
const PORTS_MAX_BYTES: usize = 16 << 10;
/// How long to wait for that list.
const PORTS_TIMEOUT: Duration = Duration::from_secs(10);

/// The admin ports of one or more servers of an ensemble.
#[derive(Debug, Clone)]
pub struct AdminClient {
    /// Follows the files of `--cacert`, `--cert` and `--key`.
    http: Arc<Reloadable<reqwest::Client>>,
    /// For client ports with TLS.
    client_port_http: Option<reqwest::Client>,
    urls: Vec<Url>,
    authorization: Option<HeaderValue>,
    own_ports: OwnPorts,
    options: Arc<Options>,
}

impl AdminClient {
    /// The servers that the user has named; never empty.
    pub fn urls(&self) -> &[Url] {
        &self.urls
    }

    /// Whether the user has given a password.
    pub fn has_login(&self) -> bool {
        self.authorization.is_some()
    }

    /// A request with the user's credentials. `route` begins with a slash.
    pub fn request(&self, method: Method, server: &Url, route: &str) -> RequestBuilder {
        if let Some(own) = self.own_ports.of(server) {
            return own.request(method, server, route);
        }
        let request = self.anonymous_request(method, server, route);
        match &self.authorization {
            Some(value) => request.header(AUTHORIZATION, value.clone()),
            None => request,
        }
    }

    fn anonymous_request(&self, method: Method, server: &Url, route: &str) -> RequestBuilder {
        let url = format!("{}{route}", server.as_str().trim_end_matches('/'));
        if let Err(error) = self.http.refresh()
            && let Some(report) = self.options.on_reload_error
        {
            report(&error);
        }
        match &self.client_port_http {
            Some(http) if is_client_port(server) => http.request(method, url),
            _ => self.http.current().request(method, url),
        }
    }

    /// Asks a server for its ports and its process, without credentials; `None` if it has no such route.
    pub async fn ports(&self, server: &Url) -> Result<Option<Ports>, Error> {
        Ok(self.ports_with_address(server).await?.map(|(ports, _)| ports))
    }

    /// Also returns the address that has answered.
    async fn ports_with_address(&self, server: &Url) -> Result<Option<(Ports, SocketAddr)>, Error> {
        let request =
            self.anonymous_request(Method::GET, server, Ports::ROUTE).timeout(PORTS_TIMEOUT);
        let mut response = match Self::send(server, request).await {
            Err(Error::Refused { status: StatusCode::NOT_FOUND, .. }) => return Ok(None),
            response => response?,
        };
        let mut body = Vec::new();
        while body.len() < PORTS_MAX_BYTES
            && let Some(chunk) =
                response.chunk().await.map_err(|error| Error::io(server, &error))?
        {
            body.extend_from_slice(&chunk);
        }
        Ok(Ports::parse(&String::from_utf8_lossy(&body)).zip(response.remote_addr()))
    }

    /// Sends a request. Any status but a success is an error.
    pub async fn send(server: &Url, request: RequestBuilder) -> Result<Response, Error> {
        let mut response = request.send().await.map_err(|error| Error::io(server, &error))?;
        let status = response.status();
        if status.is_success() {
            return Ok(response);
        }
        let mut body = Vec::new();
        while let Ok(Some(chunk)) = response.chunk().await {
            body.extend_from_slice(&chunk);
            if body.len() > REFUSAL_MAX_BYTES {
                break;
            }
        }
        Err(Error::refused(server, status, &body))
    }

    /// GETs `route` from the first server that is available.
    pub async fn get(&self, route: &str, query: &[(&str, String)]) -> Result<Response, Error> {
        let mut last = Error::Usage("--admin needs a URL".to_owned());
        for server in &self.urls {
            match Self::send(server, self.request(Method::GET, server, route).query(query)).await {
                Err(error) if error.is_transient() => last = error,
                result => return result,
            }
        }
        Err(last)
    }

    /// As [`AdminClient::get`], for a JSON document.
    pub async fn get_json<T: DeserializeOwned>(
        &self,
        route: &str,
        query: &[(&str, String)],
    ) -> Result<T, Error> {
        json(self.get(route, query).await?).await
    }
}

/// Reads a response as one JSON document.
pub async fn json<T: DeserializeOwned>(response: Response) -> Result<T, Error> {
    let url = response.url().clone();
    let body = response.bytes().await.map_err(|error| Error::io(&url, &error))?;
    serde_json::from_slice(&body).map_err(|error| Error::malformed(&url, &error))
}
