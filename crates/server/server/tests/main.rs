//! The integration tests of this crate, in one program so that they are linked once.

mod common;
mod disk_limit;
mod failure_metrics;
mod four_letter;
mod metrics;
mod overload;
mod sasl;
mod secrets;
mod secure_port;
mod serving;
mod watch_replay;
