//! The servers' reports of load, slow requests and events: how to ask for one, and how to merge them.

pub mod incidents;
pub mod load;
pub mod source;
