//! Who makes a request, what its route requires, and the gate that enforces it.

pub(super) mod access;
pub(super) mod credentials;
mod ephemerals;
pub(super) mod gate;
mod prediction;
pub(super) mod refusal;
pub(super) mod routes;
