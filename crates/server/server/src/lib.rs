//! The driver of a server: threads, sockets and files around a [`peer::Peer`]. Start at
//! [`Server::start`]. `ARCHITECTURE.md` shows the threads, their queues and the lock order.
//!
//! Each module imports only those below it:
//!
//! | module | job |
//! | --- | --- |
//! | `recover` | an operator's decisions about a stopped server |
//! | `start` | start-up and shutdown |
//! | `four_letter` | the answers to four-letter words |
//! | [`control`] | the `ServerHandle`, through which those and the admin server see the server |
//! | `ensemble` | roles, connections to other servers, dynamic configuration |
//! | `clients` | I/O threads, client connections, reads |
//! | `pipeline` | core, log thread, snapshot thread, recovery |
//! | `limits` | admission of connections and requests |
//! | `shared` | configuration, tree, status |
//! | `memory` | the shares of `oxkeeper.memoryLimit`, also for requests to the admin port |
//! | `access` | who may administer, on both ports |
//! | `observe` | metrics, audit log, log texts |
//! | `live` | the values of the settings that a reload changes |
//!
//! Invariant: threads exchange batches, and a thread is woken only if it sleeps.

mod access;
mod clients;
mod clock;
pub mod control;
mod ensemble;
mod epoch_clock;
mod failure;
mod four_letter;
mod limits;
mod live;
mod memory;
mod observe;
mod pipeline;
pub mod recover;
mod settings;
mod shared;
mod start;
mod status;
mod system;
mod tree_lock;

pub use control::Version;
pub use ensemble::EnsembleError;
pub use failure::Failure;
pub use observe::audit::{AUDIT_TARGET, audit_failed_start, report_audit_output};
pub use observe::dropped_lines::count_dropped_line;
pub use observe::log_level::{LEVELS, LogLevel, control_log_level};
pub use persistence::Accepted;
pub use settings::{digest_id, memory_limit};
pub use start::{AdminPorts, Server, StartError};
