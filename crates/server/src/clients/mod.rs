//! The I/O threads: each owns its connections, answers their reads, and hands everything else
//! to the core in batches.
//!
//! One round of a thread: wait for readiness, take what other threads sent, read and understand
//! what arrived, hand requests to the core, write. Every step works on groups.
//!
//! Invariant: whoever answers a read holds the tree and has first delivered everything the core
//! has sent, so that an event goes out before the data it announces.

mod accept;
mod audit;
mod auth;
mod close_cause;
mod conn;
mod context;
mod deliver;
mod disconnect;
mod expiry;
mod four_letter;
mod handshake;
mod inbound;
mod inbox;
mod info;
pub(crate) mod jaas;
mod listener;
mod local_stats;
mod namespaces;
mod outbound;
mod ports;
mod quorum_conns;
mod request_throttle;
mod requests;
mod sasl;
pub(crate) mod sasl_config;
mod slow_requests;
mod thread;
pub(crate) mod tls_config;
mod tls_io;
pub(crate) mod tls_reload;
mod tls_session;

pub(crate) use context::Clients;
pub(crate) use four_letter::{FourLetterRequest, Word};
pub(crate) use inbox::IoMessage;
pub(crate) use info::{ConnInfo, NO_OPERATION};
pub(crate) use ports::{ClientPorts, rebind};
pub(crate) use thread::IoThread;
