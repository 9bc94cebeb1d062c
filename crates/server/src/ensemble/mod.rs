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

mod heartbeats;
mod history;
mod learner_names;
mod links;
mod list_files;
mod oracle;
mod rebuffs;
pub(crate) mod role_log;
mod sasl;
mod settings;
mod tls;

pub(crate) use history::{Durable, History};
pub(crate) use links::Links;
pub(crate) use list_files::ListFiles;
pub use settings::EnsembleError;
pub(crate) use settings::Place;
