//! The peer without an ensemble, driven through its inputs and outputs.

mod behaviour;
mod large;
mod memory;
mod pipeline;
mod replay;
mod world;
