//! The election port: one connection per pair of servers, opened by the one with the higher id. The
//! other requests a callback: it connects, sends its initial message and closes.
//!
//! Source: `QuorumCnxManager`.

mod context;
mod forwarding;
mod handshake;
mod link;
mod members;
mod peer;
mod port;
mod query;
mod send_worker;
mod settings;

use proto::ServerId;
use zab::wire::Notification;

pub use forwarding::{ForwardError, MemberStream};
pub use port::ElectionPort;
pub use query::query_vote;
pub use settings::ElectionSettings;

use super::PortError;

/// An event of an [`ElectionPort`].
#[derive(Debug)]
pub enum ElectionEvent {
    /// A notification was received.
    Notification {
        /// The sender.
        from: ServerId,
        /// The notification.
        notification: Notification,
    },
    /// A connection to this server is established; it may replace an earlier one.
    LinkUp(ServerId),
    /// The connection to this server has closed, or the server is unreachable.
    LinkDown(ServerId),
    /// A member has opened a connection with [`ElectionPort::forward`].
    Forwarded {
        /// Whose request follows.
        caller: Vec<u8>,
        /// The connection.
        stream: MemberStream,
    },
    /// No election address can be bound. Java exits with code 14 in this case.
    PortFailed(PortError),
}
