//! Platform-specific host and process information, and socket behaviour.

#[cfg_attr(unix, path = "unix.rs")]
#[cfg_attr(windows, path = "windows.rs")]
mod here;

use std::sync::OnceLock;

pub use here::descriptors_max;
pub(crate) use here::{
    MUST_READ_UNTIL_WOULD_BLOCK, host_name, memory, memory_max_bytes, open_descriptors, os_name,
    os_version, raise_descriptors_max, usage, volume,
};

/// The user of this process. Java asks the system, not the environment.
pub(crate) fn user_name() -> Option<String> {
    static NAME: OnceLock<Option<String>> = OnceLock::new();
    NAME.get_or_init(here::find_user_name).clone()
}

/// The resource usage of this process.
pub(crate) struct Usage {
    pub(crate) cpu_s: f64,
    /// When the process started, in seconds since 1970.
    pub(crate) started_s: f64,
    pub(crate) virtual_bytes: f64,
    pub(crate) resident_bytes: f64,
}

/// A file system.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Volume {
    /// An id that differs between file systems.
    pub(crate) id: u64,
    pub(crate) total_bytes: u64,
    /// What a user without privileges may still write.
    pub(crate) free_bytes: u64,
}

/// The host's memory and this process's resident set size.
#[derive(Default)]
pub(crate) struct Memory {
    pub(crate) machine_kib: u64,
    pub(crate) available_kib: u64,
    pub(crate) resident_kib: u64,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clock::wall_ms;

    #[test]
    fn the_process_reports_memory_and_start_time() {
        let usage = usage().unwrap();
        assert!(usage.resident_bytes > 100_000.0 && usage.started_s > 1e9);
        assert!(usage.started_s <= wall_ms() as f64 / 1000.0 + 1.0);
        let memory = memory();
        assert!(memory.machine_kib > memory.resident_kib && memory.resident_kib > 100);
    }
}
