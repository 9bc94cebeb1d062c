//! One client connection, from its handshake to its close.

pub(super) mod close_cause;
mod disconnect;
pub(super) mod expiry;
pub(super) mod four_letter;
mod handshake;
pub(super) mod in_process;
pub(super) mod info;
pub(super) mod state;
