//! Sessions: which exist, where they are connected, and when they expire.

pub(crate) mod expiry_grace;
pub(crate) mod local;
pub(crate) mod reconnects;
pub(crate) mod table;
