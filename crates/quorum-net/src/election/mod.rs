//! The election port: one connection between each two servers, which the one with the bigger id
//! opens. The smaller one only knocks: it connects, says who it is and closes, and is called back.
//!
//! Source: `QuorumCnxManager`.

mod context;
mod handshake;
mod link;
mod members;
mod peer;
mod port;
mod send_worker;
mod settings;

use proto::ServerId;
use zab::wire::Notification;

pub use port::ElectionPort;
pub use settings::ElectionSettings;

use super::PortError;

/// What an election port has to tell.
#[derive(Debug)]
pub enum ElectionEvent {
    /// A notification came.
    Notification {
        /// Who sent it.
        from: ServerId,
        /// What it says.
        notification: Notification,
    },
    /// There is a connection to this server, maybe instead of another one.
    LinkUp(ServerId),
    /// The connection to this server is gone, or nothing answers at its address.
    LinkDown(ServerId),
    /// An own address is not to be had. Java ends the process now, with exit code 14.
    PortFailed(PortError),
}
