//! The leader's side of discovery, synchronization and broadcast.
//!
//! ```text
//!  Discovery ──quorum of FOLLOWERINFO──► Promising ──own promise durable──► Agreeing
//!                                                                              │ quorum of ACKEPOCH
//!  Broadcasting ◄──quorum of ACKs of NEWLEADER, own epoch durable── Synchronizing
//! ```
//!
//! Each learner goes through its own [stages](peer::Stage) meanwhile. A learner that arrives late
//! catches up the same way.
//!
//! Source: `Leader`, `LearnerHandler`.

mod access_control;
mod broadcast;
mod catch_up;
mod coalesce;
mod configuration;
mod early_commit;
mod ensemble_id;
mod handshake;
mod io;
mod machine;
mod oracle;
mod peer;
mod read_barrier;
mod snapshots;
mod synchronize;
mod syncs;
mod timers;
mod transfer;
mod view;

pub use io::{Closed, Ended, Input, Item, LearnerId, Output};
pub use machine::Leader;
pub use view::{ACK_MAX_MS, LearnerView};
