//! The learner's side of discovery, synchronization and broadcast, for followers and observers.
//!
//! ```text
//!  Connecting ► Introducing ► Promising ► Waiting ► Synchronizing ─NEWLEADER─► Completing(history)
//!                                                                                 │ durable
//!                                Serving ◄─UPTODATE─ Complete ◄─ACK─ Completing(epoch)
//! ```
//!
//! The order at NEWLEADER is essential: the history is made durable, then the current epoch, then
//! the ACK is sent. Nothing received is applied before the leader is established.
//!
//! The leader shows that it is established by UPTODATE, or by a commit in its own epoch.
//!
//! Source: `Learner`, `Follower`, `Observer`.

mod configuration;
mod io;
mod join;
mod machine;
mod packets;
mod planted;
mod progress;
mod transfer;

pub use io::{Ended, Input, Kind, Output};
pub use machine::Learner;
