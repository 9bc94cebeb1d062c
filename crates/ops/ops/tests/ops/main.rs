//! The operations against real servers.

mod renewal;
mod walk;
