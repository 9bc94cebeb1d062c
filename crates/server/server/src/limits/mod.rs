//! Admission control: which connections and requests the server takes on, and when.

mod connection_throttle;
mod connections;
mod large_write_queue;
mod requests;
pub(crate) mod tenants;

pub(crate) use connection_throttle::ConnectionThrottle;
pub(crate) use connections::ConnectionLimits;
pub use connections::ConnectionPermit;
pub(crate) use requests::{InFlight, RequestLimits, is_read};
