//! CPU time and memory of a process, from `/proc`.

use std::io;

use procfs_core::FromRead as _;
use procfs_core::process::Stat;

use crate::Error;

/// `/proc` counts CPU time in ticks of 1/100 s.
const TICK_US: u64 = 10_000;

/// What a process used at one moment.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Usage {
    /// CPU time since its start, microseconds.
    pub cpu_us: u64,
    /// Resident memory, bytes.
    pub rss_bytes: u64,
}

impl Usage {
    /// The usage of a process now.
    pub fn of(pid: u32) -> Result<Self, Error> {
        let stat = Stat::from_file(format!("/proc/{pid}/stat"))
            .map_err(|error| Error::Usage { pid, source: io::Error::other(error) })?;
        Ok(Usage {
            cpu_us: (stat.utime + stat.stime) * TICK_US,
            rss_bytes: stat.rss * rustix::param::page_size() as u64,
        })
    }

    /// The sum over processes.
    pub fn of_all(pids: &[u32]) -> Result<Self, Error> {
        let mut sum = Usage::default();
        for pid in pids {
            let usage = Usage::of(*pid)?;
            sum.cpu_us += usage.cpu_us;
            sum.rss_bytes += usage.rss_bytes;
        }
        Ok(sum)
    }
}

/// CPU time per operation between two moments, microseconds.
pub fn cpu_us_per_op(before: &Usage, after: &Usage, ops: u64) -> f64 {
    after.cpu_us.saturating_sub(before.cpu_us) as f64 / ops.max(1) as f64
}

/// The usual soft limit of 1,024 would bound the connections. If it stays, connecting says so.
pub fn raise_file_limit() {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
    let maximum = getrlimit(Resource::Nofile).maximum;
    let _ = setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_running_process_has_resident_memory() {
        assert!(Usage::of(std::process::id()).unwrap().rss_bytes > 0);
    }
}
