//! ZAB as state machines: leader election, transaction order and commit.
//!
//! Nothing here knows a clock, a socket, a file or a thread: time and everything that happened
//! come in as values, everything wanted goes out as values. A disk command is an output, and
//! what may only follow it is made from the disk's answer.
//!
//! A [`member::Member`] combines all roles of a server: [`election`] chooses the leader, [`leader`]
//! and [`learner`] agree on an epoch and a history and then broadcast, [`observer_master`] is a
//! follower that observers learn from. [`membership::quorum`] defines quorums, [`wire`] the
//! packets, and [`integrity`] whether a server may vote with its history. [`Proposals`] is the
//! broadcast of a standalone server.
//!
//! Invariant: an ACK, a promise or a vote is made only from the disk's answer that it rests on.
//! Invariant: no hash-map order can be seen.

mod backlog;
pub mod disk;
pub mod election;
mod epoch;
mod heartbeat;
pub mod history;
pub mod integrity;
pub mod leader;
pub mod learner;
mod limits;
pub mod member;
mod misbehaved;
pub mod observer_master;
mod oracle;
mod proposals;
mod recovery;
mod server_state;
mod sync_plan;
mod timeline;
mod transfer_error;
mod unacked;
pub mod wire;
mod zab_state;

pub use epoch::Epoch;
pub use limits::Limits;
pub use misbehaved::PeerMisbehaved;
pub use proposals::Proposals;
pub use proto::Defect;
pub use recovery::Recovery;
pub use server_state::ServerState;
pub use sync_plan::{SnapshotUse, SyncPlan};
pub use timeline::{CommittedTree, ReplayLimits, Timeline};
pub use transfer_error::TransferError;
pub use zab_state::ZabState;
