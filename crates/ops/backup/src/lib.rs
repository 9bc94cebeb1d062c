//! Backups, restores and undeletes. Their subcommands are in `commands`.
//!
//! A [`source`] is a history: snapshots and the transactions after them, in a backup, a data
//! directory or a running server. [`replay`] rebuilds the tree of one moment from it, in this
//! process. [`data_dir`] writes that tree as a server's files, and [`write_back`] writes part of it to
//! a running ensemble. [`writer`] makes backups, whose format is in [`manifest`] and [`segment`].
//!
//! Invariant: nothing is changed before the whole state to restore has been read and checked.
//!
//! Invariant: nothing here prints or asks. Plans and results are values, and progress goes to an
//! [`Observer`].

mod admin;
mod changes;
mod contents;
mod data_dir;
mod deletion;
mod error;
mod hex_zxid;
mod manifest;
mod observer;
mod replay;
mod restore;
mod segment;
mod source;
mod stop;
mod store;
mod undelete;
mod verify;
mod write_back;
mod writer;

pub use admin::{Admin, Status};
pub use changes::StoredChanges;
pub use contents::{Contents, RestorableRange, list};
pub use deletion::Deletion;
pub use error::{Error, Result};
pub use observer::{Observer, Progress, Unit};
pub use replay::Point;
pub use restore::{DataDirOptions, DataDirPlan, Restore, RestoreOptions};
pub use source::ServerHistory;
pub use stop::request_stop;
pub use undelete::{Search, Selection, Undelete, Undo, deletion_id};
pub use verify::{Verified, verify};
pub use write_back::{Applied, Origin, Plan, Recovered, Report, Subtree, WriteOptions, check_path};
pub use writer::{BackedUp, Backup, Consent, Location, Options as BackupOptions, Removed};
