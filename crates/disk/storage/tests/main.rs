//! The integration tests of this crate, in one program so that they are linked once.

mod any_bytes;
mod common;
mod crash;
mod entries;
mod epoch_purge_truncate;
mod golden;
mod kept_cuts;
mod large_records;
mod learner_stream;
mod repeated_transactions;
mod replacing;
mod torn_and_flipped;
#[cfg(unix)]
mod unreadable;
mod write_and_recover;
