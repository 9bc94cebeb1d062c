//! One client connection, from its handshake to its close.

mod activity;
pub(super) mod close_cause;
mod disconnect;
pub(super) mod expiry;
pub(super) mod four_letter;
mod handshake;
pub(super) mod http;
mod identities;
pub(super) mod in_process;
pub(super) mod info;
mod lifecycle;
mod logins;
pub(super) mod pacing;
mod readiness;
pub(super) mod schedule;
mod stall;
pub(super) mod state;
