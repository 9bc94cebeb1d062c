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
//! `rules` says how a member votes, and when it gives up its history or its role.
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
mod observer_master;
mod pauses;
mod recovery;
mod review;
mod rules;
mod status_exchange;
mod transfer;
mod voters;

pub use crate::integrity::Recovered;
pub use digests::Digests;
pub use health::HOLD_DOWN_MS;
pub use io::{EndedRole, Ignored, Input, Notice, Output, Settings, Sickness};
pub use machine::Member;
