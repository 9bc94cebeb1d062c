//! TLS on the client ports.

pub(crate) mod config;
mod io;
pub(crate) mod reload;
pub(super) mod session;
