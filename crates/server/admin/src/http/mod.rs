//! The HTTP ports: listeners, connections, timeouts, bodies and the limits on them.

pub(super) mod adopted;
pub(super) mod body;
pub(super) mod connections;
pub(super) mod endpoint;
pub(super) mod half_close;
pub(super) mod listen;
mod ports;
mod read_timeout;
pub(super) mod request_memory;
pub(super) mod route_error;
pub(super) mod slots;
pub(super) mod stream;
mod transport;
mod write_timeout;
