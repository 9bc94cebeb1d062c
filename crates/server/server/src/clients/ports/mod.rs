//! The client ports, and accepting connections on them.

mod accept;
pub(super) mod listener;
pub(super) mod open;
