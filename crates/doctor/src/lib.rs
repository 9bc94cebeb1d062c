//! Finds out what is wrong with a ZooKeeper server, running or not, Java's or ours, and names the
//! next step.
//!
//! [`evidence`] gathers what can be seen, everything at once and within seconds; the [`CHECKS`]
//! judge it and never look for themselves. So a fault can be staged as files, a small server that
//! answers words, or a value, and whoever adds a check writes one function and one line.
//!
//! Invariant: looking changes nothing. Files are recovered behind glass, servers are asked what
//! costs them nothing, and only `--fix`, `--set` and `--move` write, after a copy.
//!
//! Invariant: a suggested command either removes the fault and keeps the data, or changes nothing
//! that a server uses. The tests run each one.

mod brief;
mod bundle;
mod checks;
mod edit;
pub mod evidence;
mod finding;
mod program;
mod relocate;
mod repair;
mod report;
mod secrets;
mod shell;
mod system;
mod target;

pub use brief::Diagnosis;
pub use checks::{CHECKS, Check};
pub use finding::{Finding, Weight};
pub use program::{Args, main};
pub use repair::Repair;
pub use report::Report;
pub use target::Target;
