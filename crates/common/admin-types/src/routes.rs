//! How the routes of the admin server are reached through a client port, and through another member.

use serde::{Deserialize, Serialize};

/// On a client port, every route begins with this.
pub const CLIENT_PORT_PREFIX: &str = "/oxkeeper";
/// The route that returns [`Servers`]. `/servers/ID/ROUTE` is that route of the member `ID`.
pub const SERVERS: &str = "/servers";
/// The route that returns one server's status of access control, with its refusals.
pub const ACCESS_STATUS: &str = "/access_status";
/// The route that returns a [`ConsoleLink`].
pub const CONSOLE_LINK: &str = "/console_link";

/// The members that a server can be asked about.
#[derive(Debug, Serialize, Deserialize)]
pub struct Servers {
    /// The id of the answering server; 0 if it is standalone.
    pub own: i64,
    /// The ids of the other members. It is empty unless the caller is an administrator.
    pub others: Vec<i64>,
}

/// What signs a browser in to the console, once.
#[derive(Debug, Serialize, Deserialize)]
pub struct ConsoleLink {
    /// The path and the fragment of the link, behind the address of the admin port.
    pub target: String,
    /// For how many seconds the link works.
    pub expires_in_s: u64,
}
