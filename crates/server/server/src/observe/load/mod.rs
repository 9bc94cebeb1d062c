//! Accounts requests and bytes to sessions, addresses, identities and subtrees.
//!
//! A request adds to the [`Usage`] of its connection, and a sample of the requests to that of its
//! paths. Once a second each I/O thread's [`Recorder`] adds all that to the server's
//! [`LoadHistory`].
//!
//! Invariant: every table has a fixed capacity, whatever paths and addresses clients bring.

mod client;
mod history;
mod parts;
mod recorder;
mod top_table;
mod usage;

pub(crate) use client::ClientLabel;
pub(crate) use history::{Interval, LoadHistory};
pub(crate) use parts::{Part, first_path, for_each_part, from_path};
pub(crate) use recorder::{Recorder, subtrees};
pub(crate) use usage::Usage;
