//! The connections between servers, over real sockets of this machine.

mod common;
mod election;
mod forwarding;
mod java;
mod learners;
#[cfg(unix)]
mod reactor;
mod sasl;
mod unknown_peers;
