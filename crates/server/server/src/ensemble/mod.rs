//! Drives an ensemble member: its quorum connections, role changes and configuration files.
//!
//! ```text
//!  election port ─┐ votes                    ┌─► log thread: commands, in order with appends
//!  learner port ──┼─► core: Peer ── outputs ─┤
//!  leader link ───┘ packets                  └─► links: one role at a time
//! ```
//!
//! Invariant: a role's connections are closed and their threads joined before the log thread is
//! drained; only then can the next role begin.

mod confirm;
mod dynamic_config;
mod election;
mod heartbeats;
mod history;
mod inputs;
mod learner_names;
mod links;
mod oracle;
mod pauses;
mod read_watch;
mod sasl;
mod tls;
mod topology;
mod view_store;

pub(crate) use history::History;
pub(crate) use links::Links;
pub use topology::EnsembleError;
pub(crate) use topology::Topology;
pub(crate) use view_store::ViewStore;
