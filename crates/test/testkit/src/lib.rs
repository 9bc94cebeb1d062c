//! Test harness: servers of both kinds as child processes, and a raw protocol client.
//!
//! Start at [`java::ServerOptions`] for one server, [`ensemble`] for several and [`client`] for the
//! wire protocol. The checks that are built on them are in the `conformance` crate.

pub mod client;
pub mod ensemble;
pub mod extensions;
pub mod faults;
pub mod http;
pub mod io_threads;
pub mod java;
pub mod keys;
pub mod poll;
pub mod probe;
pub mod process;
#[cfg(unix)]
pub mod realm;
