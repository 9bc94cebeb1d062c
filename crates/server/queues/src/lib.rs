//! The queues between a server's threads, and with them every wake-up protocol.
//!
//! | queue | consumer |
//! | --- | --- |
//! | [`Mailbox`] | one thread that blocks on it |
//! | [`EventLoopInbox`] | one thread that blocks in `poll` |
//! | [`Combiner`] | whichever producer finds the worker idle, else an owner thread |
//!
//! Each hands messages over in batches and wakes a thread only if it sleeps. The unit tests swap
//! the `std` primitives for those of `shuttle` and run each protocol under thousands of thread
//! schedules. A lost wake-up shows as a deadlock.

mod combiner;
mod event_loop_inbox;
mod mailbox;
#[cfg(test)]
mod model;
mod sync;

pub use combiner::{Combiner, Turn};
pub use event_loop_inbox::EventLoopInbox;
pub use mailbox::Mailbox;
