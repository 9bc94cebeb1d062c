//! What goes to clients: frames, watch events, and the queues that hold them until they are sent.

pub(crate) mod batch_capacity;
pub(crate) mod fan_out;
pub(crate) mod frame;
pub(crate) mod outbox;
pub(crate) mod results;
pub(crate) mod send_queue;
