//! The Windows implementation.

use std::fs::{self, File, Metadata, OpenOptions};
use std::io;
use std::os::windows::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use sysinfo::{Disks, System};

use super::FreeSpace;
use crate::evidence::{Machine, Process};

const ERROR_SHARING_VIOLATION: i32 = 32;

/// Options for a new file, which inherits its directory's permissions.
pub(crate) fn private_file() -> OpenOptions {
    OpenOptions::new()
}

/// Creates a directory, which inherits its parent's permissions.
pub(crate) fn create_private_dir(path: &Path) -> io::Result<()> {
    fs::create_dir(path)
}

/// Permissions are inherited from the directory.
pub(crate) fn copy_owner(_: &Path, _: &Path) -> io::Result<()> {
    Ok(())
}

/// Windows has no numeric uids.
pub(crate) fn current_uid() -> u32 {
    0
}

pub(crate) fn user_name(_: u32) -> Option<String> {
    None
}

/// Access control lists are not examined.
pub(crate) fn may_write(_: &Path, _: u32) -> bool {
    true
}

pub(crate) fn is_same_file(one: &Path, other: &Path) -> bool {
    one.canonicalize().is_ok_and(|one| other.canonicalize().ok() == Some(one))
}

/// Other processes are not examined.
pub(crate) fn server_processes() -> Vec<(u32, String)> {
    Vec::new()
}

pub(crate) fn working_dir(_: u32) -> Option<PathBuf> {
    None
}

pub(crate) fn path_in_process(_: u32, path: &Path) -> PathBuf {
    path.to_owned()
}

pub(crate) fn listens_on(_: u32, _: u16) -> Option<bool> {
    None
}

/// Makes a file durable, for which it has to be open for writing.
pub(crate) fn sync(path: &Path) -> io::Result<()> {
    File::options().write(true).open(path)?.sync_all()
}

/// Windows has no numeric uids, and only the read-only flag is examined.
pub(crate) fn owner_and_mode(meta: &Metadata) -> (u32, u32) {
    (0, if meta.permissions().readonly() { 0o444 } else { 0o666 })
}

/// Of the file system that holds `dir`.
pub fn free_space(dir: &Path) -> FreeSpace {
    let dir = std::path::absolute(dir).unwrap_or_default();
    let disks = Disks::new_with_refreshed_list();
    let disks = disks.as_ref().map_or(&[][..], |disks| disks).iter();
    let disk = disks.filter(|disk| dir.starts_with(disk.mount_point()));
    let nearest = disk.max_by_key(|disk| disk.mount_point().as_os_str().len());
    FreeSpace { free_bytes: nearest.map(|disk| disk.available_space()), free_files: None }
}

pub(crate) fn machine(_: &Path) -> Machine {
    let Ok(mut system) = System::new() else { return Machine::default() };
    system.refresh_memory();
    Machine {
        memory_bytes: Some(system.total_memory()),
        available_bytes: Some(system.available_memory()),
        swap_bytes: system.total_swap(),
        ..Machine::default()
    }
}

/// Detects that a log or snapshot below `dir` is open. Windows does not tell by which process.
pub(crate) fn user_of(dir: &Path) -> Option<Process> {
    let files = fs::read_dir(dir.join("version-2")).ok()?.flatten();
    let is_open = files.map(|file| file.path()).any(|path| path.is_file() && is_open(&path));
    is_open.then(|| Process {
        pid: 0,
        name: "another program".to_owned(),
        swapped_kib: 0,
        open_files: 0,
        open_files_max: None,
    })
}

/// Whether opening the file exclusively fails.
fn is_open(path: &Path) -> bool {
    let alone = File::options().read(true).share_mode(0).open(path);
    alone.is_err_and(|error| error.raw_os_error() == Some(ERROR_SHARING_VIOLATION))
}

/// Scripts leave no pid file here; one from elsewhere names no process of this machine.
pub(crate) fn is_server(_: u32) -> bool {
    false
}
