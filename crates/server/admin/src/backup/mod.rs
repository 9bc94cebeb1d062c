//! What `oxkeeper backup` and `undelete` read from a server.

pub(super) mod routes;
pub(super) mod snapshots;
