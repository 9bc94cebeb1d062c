//! What an I/O thread does with a request: answer it, hold it, or pass it to the core.

mod backlog;
mod clickhouse;
pub(super) mod delay;
pub(super) mod handler;
pub(super) mod large_set_watches;
pub(super) mod linearizable;
mod tenant_limits;
mod throttle;
