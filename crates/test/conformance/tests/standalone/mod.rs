//! Standalone servers as real processes.

mod differential;
mod explained;
mod full_disk;
mod garbage;
mod kill9;
mod large_session;
mod multi_read_limits;
mod snapshot_from_java;
mod startup_errors;
mod swap;
mod sweeps;
mod vulnerabilities;
