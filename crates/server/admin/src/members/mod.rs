//! The servers of the ensemble: their state, leader transfer and reconfiguration.

pub(super) mod changes;
pub(super) mod forward;
pub(super) mod list;
pub(crate) mod outage;
pub(crate) mod survey;
