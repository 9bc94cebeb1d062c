//! Kerberos as far as a login needs it, for both sides.
//!
//! ```text
//!  key distribution centre     client                             service
//!    │ ◄──── ask_with_key ───────│                                  │
//!    │ ───── first_ticket ─────► │                                  │
//!    │ ◄──── ask_with_ticket ────│                                  │
//!    │ ───── next_ticket ──────► │                                  │
//!                                │ ─────── Initiator::begin ──────► │
//!                                │ ◄─────── Acceptor::accept ────── │  keytab, time, replays
//!                                │ ◄─── Context: wrapped words ───► │
//! ```
//!
//! A service asks nobody: its keytab is enough. Nothing here knows a socket, a file, a clock or a
//! random source. Formats: RFC 4120 and 4121 (messages), 3961, 3962, 4757 and 8009 (encryption).

mod acceptor;
mod context;
mod crypto;
mod encoding;
mod error;
mod fields;
mod gss_checksum;
mod initiator;
mod kdc;
mod keytab;
mod messages;
mod principal;
mod random;
mod rc4_hmac;
mod replay;
#[cfg(test)]
mod tests;
mod ticket_cache;
mod time;
mod token;
mod usage;

pub use acceptor::{Accepted, Acceptor, CLOCK_SKEW_SECONDS};
pub use context::Context;
pub use crypto::{Cipher, Key};
pub use error::Error;
pub use initiator::Initiator;
pub use kdc::{
    OwnTicket, Question, TicketOptions, ask_with_key, ask_with_ticket, first_ticket, next_ticket,
};
pub use keytab::Keytab;
pub use principal::Principal;
pub use random::{RANDOM_BYTES, Random};
pub use ticket_cache::ticket_of_cache;
pub use time::Moment;
