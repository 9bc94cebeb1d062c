//! The integration tests of this crate, in one program so that they are linked once.

#[cfg(all(feature = "sasl", feature = "tls"))]
mod active_directory;
mod clickhouse;
mod linearizable;
mod real_server;
#[cfg(all(feature = "sasl", feature = "tls"))]
mod sasl;
mod service;
#[cfg(feature = "tls")]
mod tls;
