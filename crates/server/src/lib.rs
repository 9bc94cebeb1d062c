//! The driver of a server: threads, listeners, files and four-letter words around a
//! [`peer::Peer`]. Start at [`Server::start`].
//!
//! ```text
//!  clients ─► I/O threads ─► core ─► log thread ─► disk
//!     ▲        │ reads        │ Peer │          │
//!     │        ▼              ▼      │          │
//!     │      DataTree ◄── apply      └◄─────────┘ LogDurable
//!     └────────┴──────────────┘ replies and events, in batches
//! ```
//!
//! - An I/O thread owns its connections. It answers reads itself, under the shared lock of the
//!   tree, and hands everything else to the core.
//! - The core owns the peer. Nothing in it waits for a disk or a socket. It has a thread, but
//!   whoever has little for it and finds it free runs it on the spot.
//! - The log thread writes what has queued up, with one sync for all of it.
//! - A snapshot has a thread of its own, as have four-letter words.
//!
//! Invariant: everything between threads is handed over in batches, and a thread is woken only
//! if it sleeps.
//!
//! Invariant: no lock is held over a system call that can wait.

mod accept_loss;
mod admin;
mod admission;
mod audit;
mod build_thread;
mod client_ports;
mod client_tls;
mod clock;
mod core_gate;
mod ensemble;
mod environment;
mod failure;
mod inspector;
mod io;
mod java;
mod key_watch;
mod log_level;
mod log_thread;
mod logins;
mod manners;
mod member_view;
mod metrics;
mod operator;
mod path_stats;
mod purge;
mod recovery;
mod sasl_login;
mod settings;
mod shared;
mod snapshot_news;
mod snapshot_thread;
mod start;
mod stats;
mod system;
mod throttle;
mod version;
mod words;

pub use accept_loss::accept_data_loss;
pub use audit::{AUDIT_TARGET, audit_failed_start};
pub use ensemble::EnsembleError;
pub use failure::Failure;
pub use log_level::{LEVELS, LogLevel, control_log_level};
pub use persistence::Accepted;
pub use settings::digest_id;
pub use start::{Server, StartError};
pub use version::Version;
