//! The driver's part of a member of an ensemble: connections to the others, and the duties that
//! their protocol gives the disk.
//!
//! ```text
//!  election port ─┐ votes                    ┌─► log thread: duties, in order with appends
//!  learner port ──┼─► core: Peer ── outputs ─┤
//!  leader link ───┘ packets                  └─► links: one role at a time
//! ```
//!
//! Invariant: a role's connections are closed, and their threads gone, before the disk says that
//! it has nothing left to do for it; only then the next role can begin.

mod dynamic_config;
mod heartbeats;
mod history;
mod inputs;
mod learner_names;
mod links;
mod oracle;
mod rebuffs;
mod sasl;
mod tls;
mod topology;

pub(crate) use dynamic_config::DynamicConfigFiles;
pub(crate) use history::History;
pub(crate) use links::Links;
pub use topology::EnsembleError;
pub(crate) use topology::Topology;
