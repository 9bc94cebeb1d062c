//! The committed changes of a server: recent ones from memory, older ones from its files.
//!
//! Start at [`History`]. The core publishes to it, and any other thread reads transactions
//! ([`TxnReader`]) or the changes of single nodes ([`ChangeReader`]) after a zxid. [`Revocations`]
//! tells which of them a later ACL hides, and an [`Account`] bounds the memory of a reader.
//!
//! Invariant: a reader gets only what is committed and applied here, in order, and never skips a
//! transaction: a gap is an [`Error`].
//!
//! Invariant: the core waits for no reader, and records nothing while there is none.

mod acl_table;
mod change_reader;
mod error;
mod files;
mod history;
mod identity;
pub mod json;
mod kept_snapshots;
mod listing;
mod log_cursor;
mod log_tail;
mod logged_changes;
mod memory;
mod node_access;
mod position;
mod recent;
mod recursive_deletes;
mod revocations;
mod txn_reader;

pub use change_reader::ChangeReader;
pub use error::Error;
pub use files::{InitialVersion, LogFiles, skips_to_restored_epoch};
pub use history::{History, Recording};
pub use identity::{Record, Stamp};
pub use log_cursor::LogCursor;
pub use memory::{Account, Budget, Need, OutOfMemory, Reservation, acl_bytes};
pub use position::{Position, TimedPosition};
pub use recursive_deletes::{DeleteRole, RecursiveDeletes};
pub use revocations::Revocations;
pub use txn_reader::TxnReader;
