//! The event loop of an I/O thread: reading, writing, and fair turns among connections.

pub(super) mod buffer_memory;
mod deliver;
mod drain;
pub(super) mod inbound;
pub(super) mod inbox;
mod outbound;
mod quorum_conns;
pub(super) mod receive_buffer;
mod rescheduled;
pub(super) mod send_buffer;
pub(super) mod thread;
pub(super) mod turns;
mod unanswered;
