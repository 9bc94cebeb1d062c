//! How reports name a client.

use std::net::SocketAddr;

use admin_types::report;
use peer::auth::Rules;
use proto::{Id, SessionId};

/// Who is behind a connection.
#[derive(Debug, PartialEq, Eq, Hash)]
pub(crate) struct ClientLabel {
    pub(crate) session: SessionId,
    pub(crate) address: SocketAddr,
    pub(crate) identities: Vec<Box<str>>,
    pub(crate) is_console: bool,
}

impl ClientLabel {
    pub(crate) fn new(session: SessionId, address: SocketAddr, ids: &[Id], rules: &Rules) -> Self {
        let address = SocketAddr::new(address.ip().to_canonical(), address.port());
        ClientLabel { session, address, identities: rules.identity_names(ids), is_console: false }
    }

    pub(crate) fn to_report(&self, server: i64) -> report::Client {
        report::Client {
            session: self.session.to_string(),
            server,
            address: self.address.ip().to_string(),
            port: self.address.port(),
            identities: self.identities.iter().map(|identity| identity.to_string()).collect(),
            console: self.is_console,
        }
    }
}
