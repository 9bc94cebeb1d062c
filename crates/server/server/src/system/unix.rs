//! What Unix tells about the host and the process. `windows.rs` has the same functions.

use std::ffi::CStr;
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use config::cgroup;
use procfs_core::process::Stat;
use procfs_core::{FromRead as _, Uptime};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use rustix::system::uname;

use super::{Memory, Usage, Volume};
use crate::clock::wall_ms;

/// `/proc` reports CPU time in hundredths of a second, whatever the kernel's tick rate.
const TICKS_PER_SECOND: f64 = 100.0;

/// Whether readiness is reported again only after a read has returned `WouldBlock`.
pub(crate) const MUST_READ_UNTIL_WOULD_BLOCK: bool = false;

/// The volume that holds `dir`; `None` if it has no size.
pub(crate) fn volume(dir: &Path) -> Option<Volume> {
    let stats = rustix::fs::statvfs(dir).ok().filter(|stats| stats.f_blocks > 0)?;
    Some(Volume {
        id: fs::metadata(dir).ok()?.dev(),
        total_bytes: stats.f_blocks.saturating_mul(stats.f_frsize),
        free_bytes: stats.f_bavail.saturating_mul(stats.f_frsize),
    })
}

pub(crate) fn host_name() -> Option<String> {
    text(uname().nodename())
}

pub(crate) fn os_name() -> Option<String> {
    text(uname().sysname())
}

pub(crate) fn os_version() -> Option<String> {
    text(uname().release())
}

fn text(name: &CStr) -> Option<String> {
    name.to_str().ok().map(str::to_owned)
}

pub(crate) fn find_user_name() -> Option<String> {
    let id = rustix::process::getuid().as_raw().to_string();
    let users = fs::read_to_string("/etc/passwd").ok()?;
    let mut entries = users.lines().map(|line| line.split(':').collect::<Vec<_>>());
    entries.find(|entry| entry.get(2) == Some(&&*id)).map(|entry| entry[0].to_owned())
}

pub(crate) fn open_descriptors() -> i64 {
    // Listing the directory uses one descriptor itself.
    fs::read_dir("/proc/self/fd").map_or(-1, |entries| entries.count() as i64 - 1)
}

pub fn descriptors_max() -> i64 {
    getrlimit(Resource::Nofile).current.map_or(-1, |max| max.min(i64::MAX as u64) as i64)
}

/// Raises the soft descriptor limit to the hard one, as a JVM does (`MaxFDLimit`): services often
/// start with a soft limit of 1024.
pub(crate) fn raise_descriptors_max() {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    // macOS refuses more than OPEN_MAX where the hard limit is unlimited.
    let macos_max = cfg!(target_vendor = "apple").then(|| current.unwrap_or(0).max(10_240));
    // On failure the old limit stays, and is logged when clients reach it.
    let _ = setrlimit(Resource::Nofile, Rlimit { current: maximum.or(macos_max), maximum });
}

pub(crate) fn memory() -> Memory {
    let machine = fs::read_to_string("/proc/meminfo").unwrap_or_default();
    let process = fs::read_to_string("/proc/self/status").unwrap_or_default();
    Memory {
        machine_kib: kib_field(&machine, "MemTotal:"),
        available_kib: kib_field(&machine, "MemAvailable:"),
        resident_kib: kib_field(&process, "VmRSS:"),
    }
}

/// The most memory that this process may use: that of the machine, of its control group, or its
/// resource limits. `None` where none of them is known.
pub(crate) fn memory_max_bytes() -> Option<u64> {
    let machine_kib = memory().machine_kib;
    let machine = (machine_kib > 0).then_some(machine_kib << 10);
    // The limits of address space and data also count thread stacks and what the allocator has only
    // reserved.
    let mapped = [Resource::As, Resource::Data]
        .map(|resource| getrlimit(resource).current.map(|bytes| bytes / 2));
    [machine, cgroup::memory_max_bytes(Path::new("/"))].into_iter().chain(mapped).flatten().min()
}

/// The resource usage of this process; `None` where there is no `/proc`.
pub(crate) fn usage() -> Option<Usage> {
    let stat = Stat::from_file("/proc/self/stat").ok()?;
    let uptime_s = Uptime::from_file("/proc/uptime").ok()?.uptime;
    let age_s = uptime_s - stat.starttime as f64 / TICKS_PER_SECOND;
    Some(Usage {
        cpu_s: (stat.utime + stat.stime) as f64 / TICKS_PER_SECOND,
        started_s: (wall_ms() as f64 / 1000.0 - age_s).round(),
        virtual_bytes: stat.vsize as f64,
        resident_bytes: stat.rss as f64 * rustix::param::page_size() as f64,
    })
}

/// A line `name   123 kB` of a file in `/proc`; 0 without it. The parsers of `procfs_core` fail if any
/// other line is missing, and the default memory limit must not depend on that.
fn kib_field(text: &str, name: &str) -> u64 {
    let line = text.lines().find_map(|line| line.strip_prefix(name));
    line.and_then(|line| line.split_whitespace().next()?.parse().ok()).unwrap_or(0)
}
