//! What a process uses, read from `/proc` by pid.

use std::io;
use std::path::PathBuf;
use std::time::Duration;

use procfs_core::FromRead;
use procfs_core::process::{Stat, Status};

use super::Error;

/// Memory and CPU time of a process at one moment.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ProcessUsage {
    /// Resident memory.
    pub rss_bytes: u64,
    /// The most resident memory it ever had.
    pub rss_peak_bytes: u64,
    /// CPU time in user mode since its start, all threads. Resolution 10 ms.
    pub cpu_user: Duration,
    /// CPU time in the kernel since its start, all threads. Resolution 10 ms.
    pub cpu_system: Duration,
    /// Threads it has now.
    pub threads: u64,
}

impl ProcessUsage {
    /// Reads the usage of a process.
    ///
    /// # Errors
    /// [`Error::File`] when there is no such process or no `/proc`, or it has another form.
    pub fn of(pid: u32) -> Result<Self, Error> {
        let (status, stat): (Status, Stat) = (read(pid, "status")?, read(pid, "stat")?);
        Ok(ProcessUsage {
            // A zombie has no memory lines.
            rss_bytes: status.vmrss.unwrap_or(0) * 1024,
            rss_peak_bytes: status.vmhwm.unwrap_or(0) * 1024,
            cpu_user: Duration::from_millis(stat.utime * TICK_MS),
            cpu_system: Duration::from_millis(stat.stime * TICK_MS),
            threads: status.threads,
        })
    }

    /// CPU time since its start, user and kernel.
    pub fn cpu(&self) -> Duration {
        self.cpu_user + self.cpu_system
    }

    /// CPU time between two moments of one process.
    pub fn cpu_since(&self, earlier: &Self) -> Duration {
        self.cpu().saturating_sub(earlier.cpu())
    }
}

/// `/proc` counts CPU time in ticks of 1/100 s, whatever the kernel's own clock.
const TICK_MS: u64 = 10;

fn read<T: FromRead>(pid: u32, file: &str) -> Result<T, Error> {
    let path = PathBuf::from(format!("/proc/{pid}/{file}"));
    T::from_file(&path).map_err(|error| Error::File { path, source: io::Error::other(error) })
}
