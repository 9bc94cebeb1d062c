//! TLS on the client ports.
//!
//! Invariant: a plaintext connection pays one null check for TLS.

pub(crate) mod config;
mod io;
pub(crate) mod reload;
pub(super) mod session;
