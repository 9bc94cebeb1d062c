//! The driver of a server: threads, sockets and files around a [`peer::Peer`]. Start at
//! [`Server::start`]. `ARCHITECTURE.md` shows the threads, their queues and the lock order.
//!
//! Each module imports only those below it:
//!
//! | module | job |
//! | --- | --- |
//! | `recover` | an operator's decisions about a stopped server |
//! | `start` | start-up and shutdown |
//! | `admin` | HTTP and four-letter words, through one `ServerHandle` |
//! | `ensemble` | roles, connections to other servers, dynamic configuration |
//! | `clients` | I/O threads, client connections, reads |
//! | `pipeline` | core, log thread, snapshot thread, recovery |
//! | `limits` | admission of connections and requests |
//! | `shared` | configuration, tree, status |
//! | `access` | who may administer, on both ports |
//! | `observe` | metrics, audit log, log texts |
//!
//! Invariant: threads exchange batches, and a thread is woken only if it sleeps.

mod access;
mod admin;
mod clients;
mod clock;
mod ensemble;
mod failure;
mod limits;
mod observe;
mod pipeline;
pub mod recover;
mod settings;
mod shared;
mod start;
mod status;
mod system;

pub use admin::{
    Access, Action, Declaration, MemberPort, Requirement, RouteError, Routes, Slot, Slots, Version,
    admin_routes, counted, json_response,
};
pub use ensemble::EnsembleError;
pub use failure::Failure;
pub use observe::audit::{AUDIT_TARGET, audit_failed_start};
pub use observe::dropped_lines::count_dropped_line;
pub use observe::log_level::{LEVELS, LogLevel, control_log_level};
pub use persistence::Accepted;
pub use rbac::Capability;
pub use settings::{digest_id, memory_limit};
pub use start::{Server, StartError};
