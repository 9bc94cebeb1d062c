//! What Windows tells about the host and the process. `unix.rs` has the same functions.

use std::env;
use std::path::Path;

use sysinfo::{Disks, ProcessRefreshKind, ProcessesToUpdate, System};

use super::{Memory, Usage, Volume};

/// Whether readiness is reported again only after a read has returned `WouldBlock`.
pub(crate) const MUST_READ_UNTIL_WOULD_BLOCK: bool = true;

/// The volume that holds `dir`; `None` if it is not a local one.
pub(crate) fn volume(dir: &Path) -> Option<Volume> {
    let dir = std::path::absolute(dir).ok()?;
    let disks = Disks::new_with_refreshed_list();
    let disks = disks.as_ref().map_or(&[][..], |disks| disks).iter().zip(0..);
    let holders = disks.filter(|(disk, _)| dir.starts_with(disk.mount_point()));
    let (disk, id) = holders.max_by_key(|(disk, _)| disk.mount_point().as_os_str().len())?;
    Some(Volume { id, total_bytes: disk.total_space(), free_bytes: disk.available_space() })
}

pub(crate) fn host_name() -> Option<String> {
    System::host_name().ok()
}

pub(crate) fn os_name() -> Option<String> {
    System::name().ok()
}

pub(crate) fn os_version() -> Option<String> {
    System::os_version().ok()
}

pub(crate) fn find_user_name() -> Option<String> {
    env::var("USERNAME").ok()
}

/// Not available on Windows; Java also reports -1.
pub(crate) fn open_descriptors() -> i64 {
    -1
}

/// Windows has no such limit.
pub fn descriptors_max() -> i64 {
    -1
}

/// Windows has no limit to raise.
pub(crate) fn raise_descriptors_max() {}

pub(crate) fn memory() -> Memory {
    let Ok(mut system) = System::new() else { return Memory::default() };
    system.refresh_memory();
    Memory {
        machine_kib: system.total_memory() >> 10,
        available_kib: system.available_memory() >> 10,
        resident_kib: usage().map_or(0, |usage| usage.resident_bytes as u64 >> 10),
    }
}

/// The memory of the machine.
pub(crate) fn memory_max_bytes() -> Option<u64> {
    Some(memory().machine_kib << 10).filter(|bytes| *bytes > 0)
}

pub(crate) fn usage() -> Option<Usage> {
    let pid = sysinfo::get_current_pid().ok()?;
    let mut system = System::new().ok()?;
    let what = ProcessRefreshKind::nothing().with_cpu().with_memory();
    system.refresh_processes_specifics(ProcessesToUpdate::Some(&[pid]), false, what);
    let process = system.process(pid)?;
    Some(Usage {
        cpu_s: process.accumulated_cpu_time() as f64 / 1000.0,
        started_s: process.start_time() as f64,
        virtual_bytes: process.virtual_memory() as f64,
        resident_bytes: process.memory() as f64,
    })
}
