//! The client's session as a state machine: inputs in, outputs out, the time as a value.
//!
//! ```text
//!  Resting ──► Linking ──► Greeting ──► (LoggingIn) ──► Connected ──► Over
//!     ▲           │            │              │              │          ▲
//!     └───────────┴────────────┴──────────────┴──────────────┘          └── expired, refused or closed
//! ```
//!
//! [`Machine::handle`] takes an [`Input`]; then the driver carries out what
//! [`Machine::poll_output`] gives, sends what [`Machine::take_bytes`] gives, and comes back with
//! [`Input::Timeout`] at [`Machine::poll_timeout`].

mod hosts;
mod io;
mod link;
mod login;
mod session;
mod timing;
mod watches;

#[cfg(test)]
mod tests;

pub(crate) use io::{Answer, Call, Input, OnReply, Output, Watched, WatcherId};
pub(crate) use session::{Machine, Settings};
