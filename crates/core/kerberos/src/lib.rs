//! The parts of Kerberos that SASL GSSAPI needs, for clients and services.
//!
//! ```text
//!  KDC                      client                         service
//!   │ ◄───── as_request ───── │                               │
//!   │ ─── parse_as_reply ───► │                               │
//!   │ ◄──── tgs_request ───── │                               │
//!   │ ─── parse_tgs_reply ──► │                               │
//!                             │ ────── Initiator::begin ────► │
//!                             │ ◄───── Acceptor::accept ───── │  keytab, clock, replay cache
//!                             │ ◄─── Context: wrap tokens ──► │
//! ```
//!
//! A service never contacts the KDC: its keytab is enough. This crate is sans-IO. Formats: RFC 4120
//! and 4121 (messages), 3961, 3962, 4757 and 8009 (encryption).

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
    Credential, KdcRequest, TicketOptions, as_request, parse_as_reply, parse_tgs_reply, tgs_request,
};
pub use keytab::Keytab;
pub use principal::Principal;
pub use random::{RANDOM_BYTES, Random};
pub use ticket_cache::tgt_from_cache;
pub use time::Timestamp;
