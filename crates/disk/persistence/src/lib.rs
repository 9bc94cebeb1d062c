//! What a server does with its files, without thread, clock or socket.
//!
//! [`peer`] decides what has to be on the disk, and `storage` writes and reads files. This crate
//! orders the steps between them: [`Files::open_member`] loads the tree and determines whether it
//! can be trusted, [`Disk`] appends, commits and executes the commands of an ensemble member,
//! [`SnapshotJob`] writes a snapshot step by step. The server's threads call this, and so does the
//! simulator, which stops it anywhere.
//!
//! Invariant: a command is reported as done only when a power loss cannot undo it.
//!
//! An epoch takes one flush, of the state file. Java's epoch files are copies, and are synced in
//! the background.

mod accept_loss;
mod disk;
mod files;
mod load;
mod open;
mod rebuild;
mod recovery;
mod send_tree;
mod snapshot_job;
mod snapshot_walk;
mod state;

pub use accept_loss::Accepted;
pub use disk::{Disk, Done, ExecuteError};
pub use files::{Feed, Files, feed_directly};
pub use load::{Loaded, Scope};
pub use open::{MemberOptions, OpenError, Opened};
pub use rebuild::TreeSink;
pub use snapshot_job::SnapshotJob;
