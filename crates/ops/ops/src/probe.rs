//! Asks a server about itself on its client port, in ways that Java servers understand too.

use std::sync::Arc;
use std::time::Duration;

use admin_types::members::Role;
use client::{Client, Server, Zxid};
use net::{Srvr, WordError};
use tls::rustls::ClientConfig;

/// What a server says about itself in `srvr`.
#[derive(Debug, Clone)]
pub struct ServerState {
    /// [`Role::Unknown`] if the answer is not that of a ZooKeeper server.
    pub role: Role,
    pub zxid: Option<Zxid>,
    /// The release, without the time of its build.
    pub version: Option<String>,
}

impl ServerState {
    /// Reads an answer to `srvr`.
    pub fn parse(answer: &str) -> Self {
        let srvr = Srvr(answer);
        let role = Role::of(&srvr);
        let version = srvr.version().and_then(|version| version.split(',').next());
        ServerState { role, zxid: srvr.zxid().map(Zxid), version: version.map(str::to_owned) }
    }

    /// Whether the server is known to be Apache's. One that does not serve tells no version.
    pub fn is_java(&self) -> bool {
        self.version.as_ref().is_some_and(|version| !version.contains("oxkeeper"))
    }
}

/// Sends a four-letter word, over TLS if `tls` is given, and blocks until the answer.
pub fn ask_word(
    server: &Server,
    word: &str,
    timeout: Duration,
    tls: Option<Arc<ClientConfig>>,
) -> Result<String, WordError> {
    match tls {
        Some(tls) => net::ask_word_tls(&server.host, server.port, word, timeout, tls),
        None => net::ask_word(&server.host, server.port, word, timeout),
    }
}

/// The low byte of the id of the server that made the session of `client`, which is the top byte of
/// the session id. `None` without a session.
pub fn server_id_of(client: &Client) -> Option<i64> {
    let session = client.session().id.0;
    (session != 0).then_some((session >> 56) & 0xff)
}
