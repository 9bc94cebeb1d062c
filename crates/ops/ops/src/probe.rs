//! Reads what a server, Oxkeeper or Java, tells about itself on its client port.

use admin_types::members::Role;
use client::{Client, Zxid};
use net::{Srvr, names_oxkeeper};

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
        self.version.as_ref().is_some_and(|version| !names_oxkeeper(version))
    }
}

/// The low byte of the id of the server that made the session of `client`, which is the top byte of
/// the session id. `None` without a session.
pub fn server_id_of(client: &Client) -> Option<i64> {
    let session = client.session().id.0;
    (session != 0).then_some((session >> 56) & 0xff)
}
