//! Tenants' limits, and the servers' reports of load, slow requests and events, for the commands, the
//! doctor and the console's API.

pub mod ensemble;
pub mod incidents;
pub mod limits;
pub mod load;
mod source;
