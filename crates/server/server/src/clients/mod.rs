//! The I/O threads: each owns its connections, answers their reads, and hands everything else to
//! the core in batches.
//!
//! One round of a thread: poll for readiness, drain the inbox, read and process frames, post
//! requests to the core, flush, then some background work (`io::turns`). Every step works on batches.
//!
//! Invariant: before it answers a read, a thread locks the tree and delivers everything that the
//! core has sent, so that a watch event precedes the data it announces.

pub(crate) mod auth;
mod authorization;
mod connection;
mod context;
mod io;
mod observe;
mod ports;
mod requests;
pub(crate) mod tls;
pub(crate) mod watch_replay;

pub(crate) use connection::four_letter::{FourLetterRequest, Word};
pub use connection::http::{Entrance, Handover, HandoverSink, Security};
pub use connection::in_process::HttpCaller;
pub use connection::info::{ConnInfo, ConnStats, NO_OPERATION};
pub(crate) use context::Clients;
pub(crate) use io::inbox::IoMessage;
pub(crate) use io::thread::IoThread;
pub(crate) use observe::load_report::{load_report, serve_load_reports};
pub(crate) use ports::open::{ClientPorts, rebind, report_unapplied_ports};
