//! A server of an ensemble: elections and the roles they lead to, one after the other.
//!
//! ```text
//!                 Decided(me)
//!       ┌──────► Leading ───────┐ Ended
//!  Looking                      ├─────► Draining ──Drained(position)──► Looking
//!       └──────► Learning ──────┘
//!                 Decided(other)
//! ```
//!
//! Between two roles no disk write may be in flight: [`Output::Drain`] asks for that, and the next
//! vote is made from the position that the disk then has. A role that has ended can neither write
//! nor send any more.
//!
//! A member that cannot trust its history abstains, and is repaired from a leader (`repair`). One
//! that makes no progress gives way (`health`).
//!
//! Source: `QuorumPeer.run`.

mod access_control;
mod backoff;
mod comparison;
mod configuration;
mod digests;
mod ensemble_id;
mod health;
mod io;
mod machine;
mod new_leader;
mod newcomer;
mod observer_master;
mod participation;
mod pauses;
mod recovery;
mod repair;
mod repair_rules;
mod status_exchange;
mod transfer;
mod voter_status;

pub use crate::integrity::Recovered;
pub use digests::{Digests, INQUIRY_BACKOFF_MS};
pub use health::HOLD_DOWN_MS;
pub use io::{EndedRole, Input, Notice, Output, Settings, Sickness};
pub use machine::Member;
