//! Diagnoses a ZooKeeper server, running or not, Java's or ours, and names the next step.
//!
//! [`evidence`] gathers the facts concurrently, within seconds. The [`CHECKS`] are functions of
//! that evidence, so a test can stage a fault as files, a fake server or a value, and a new check
//! is one function and one line in the table.
//!
//! Invariant: a diagnosis changes nothing. Recovery runs on an in-memory overlay, servers get only
//! cheap read-only queries, and only `--fix`, `--set` and `--move` write, after a backup.
//!
//! Invariant: a finding states a cause only with evidence, and otherwise lists the possible ones.
//!
//! Invariant: a suggested command either removes the fault and keeps the data, or changes nothing
//! that a server uses. The tests run each one.

mod brief;
pub mod bundle;
mod checks;
pub mod edit;
pub mod evidence;
mod finding;
pub mod relocate;
mod repair;
mod report;
mod secrets;
mod shell;
mod system;
mod target;

pub use brief::Diagnosis;
pub use checks::{CHECKS, Check};
pub use finding::{Finding, Severity};
pub use repair::Repair;
pub use report::{EXIT_CANNOT_DIAGNOSE, Report};
pub use system::{FreeSpace, free_space, runs_oxkeeper_server};
pub use target::Target;
