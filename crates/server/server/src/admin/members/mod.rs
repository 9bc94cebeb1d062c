//! The servers of the ensemble: their state, leader transfer and reconfiguration.

pub(super) mod changes;
pub(super) mod counters;
pub(super) mod list;
pub(super) mod tls;
pub(super) mod view;
