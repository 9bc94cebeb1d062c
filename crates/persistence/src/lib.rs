//! What a server does with its files, without thread, clock or socket.
//!
//! [`peer`] says what has to be on the disk, and `storage` writes and reads files. Between them
//! stands what a server has to do in the right order: [`Files::open_member`] makes a tree of what is
//! there and says whether it can be relied on,
//! [`Disk`] appends, commits and executes the commands of a member of an ensemble, [`SnapshotJob`] writes
//! a snapshot step by step. The server's threads call this, and so does the simulator, which stops
//! it anywhere.
//!
//! Invariant: a command is reported as done only when a power loss cannot undo it.

mod accept_loss;
mod disk;
mod files;
mod load;
mod open;
mod rebuild;
mod snapshot_job;
mod state;

pub use accept_loss::Accepted;
pub use disk::{Disk, Done, ExecuteError};
pub use files::{Feed, Files, feed_directly};
pub use load::{Loaded, Scope};
pub use open::{MemberOptions, OpenError, Opened};
pub use snapshot_job::SnapshotJob;
