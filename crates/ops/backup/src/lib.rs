//! Backups, restores and undeletes. Their subcommands are in `commands`.
//!
//! A [`source`] is a history: snapshots and the transactions after them, in a backup, a data
//! directory or a running server. [`replay`] rebuilds the tree of one moment from it, in this
//! process. [`data_dir`] writes that tree as a server's files, and [`write_back`] writes part of it to
//! a running ensemble. [`writer`] makes backups, whose format is in [`manifest`] and [`segment`].
//!
//! Invariant: nothing is changed before the whole state to restore has been read and checked.

mod admin;
mod data_dir;
mod deletion;
mod error;
mod hex_zxid;
mod manifest;
mod operation;
mod replay;
mod segment;
mod source;
mod stop;
mod store;
mod undelete;
mod verify;
mod write_back;
mod writer;

pub use error::Error;
pub use operation::{RemoteUndelete, Restore, StoredChanges, back_up, list, verify};
pub use undelete::{Undelete, deletion_id};
pub use write_back::WriteOptions;
pub use writer::Options as BackupOptions;
