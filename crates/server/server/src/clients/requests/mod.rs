//! What an I/O thread does with a request: answer it, hold it, or pass it to the core.

mod clickhouse;
pub(super) mod handler;
mod large_set_watches;
pub(super) mod linearizable;
mod throttle;
