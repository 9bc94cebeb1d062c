//! The client session as a sans-IO state machine.
//!
//! ```text
//!  Backoff ──► Connecting ──► Handshake ──► (Authenticating) ──► Connected ──► Ended
//!     ▲            │              │                 │                │           ▲
//!     └────────────┴──────────────┴─────────────────┴────────────────┘           │
//!                                                       expired, rejected or closed
//! ```
//!
//! After each [`Machine::handle`] the driver executes the outputs of [`Machine::poll_output`],
//! sends the bytes of [`Machine::take_bytes`], and schedules an [`Input::Timeout`] for
//! [`Machine::poll_timeout`].

mod connection;
mod hosts;
mod io;
mod renewal;
mod sasl;
mod session;
mod timeouts;
mod watches;

#[cfg(test)]
mod tests;

pub(crate) use io::{Call, Input, Logins, OnReply, Output, Reply, Watched, WatcherId};
pub(crate) use session::{Machine, Settings};
