//! A whole ensemble in one process, driven by a seed.
//!
//! The servers are the product's own core: [`peer::Peer`] over [`tree::DataTree`] and [`zab`].
//! Network, disks, clocks, crashes and clients are made here from one random stream. Same seed,
//! same trace. Checkers look at states, disks and client histories from outside, and know nothing
//! of how it came about; `docs/development/simulator.md` lists their rules.
//!
//! Start at [`run()`]; `cargo xtask sim --help` runs many seeds or shows one. [`play()`] runs a
//! scripted schedule instead, step by step, to reproduce a past bug.

mod client;
mod drive;
mod entry;
mod event_acls;
mod history;
mod history_checker;
mod invariants;
mod knobs;
mod machine;
mod network;
mod reference_model;
mod report;
mod rng;
mod schedule;
mod shrink;
mod trace;
mod world;

pub use knobs::Knobs;
pub use report::{Report, Violation};
pub use schedule::{Failure, play, play_with};
pub use shrink::shrink;
pub use world::{replay, replay_without, run, run_filling_memory, run_strict, run_without};
pub use zab::Defect;
