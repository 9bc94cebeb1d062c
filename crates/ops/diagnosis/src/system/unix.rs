//! The Unix implementation. Process and memory information needs Linux's `/proc`.

use std::fs::{self, File, Metadata, OpenOptions};
use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, chown};
use std::path::{Path, PathBuf};

use config::cgroup;
use rustix::fs::{Access, access};
use rustix::io::Errno;
use rustix::process::{Pid, geteuid, test_kill_process};

use super::FreeSpace;
use crate::evidence::{Machine, Process};

/// Options for a new file that nobody else may read.
pub(crate) fn private_file() -> OpenOptions {
    let mut options = OpenOptions::new();
    options.mode(0o600);
    options
}

/// Creates a directory that nobody else may read.
pub(crate) fn create_private_dir(path: &Path) -> io::Result<()> {
    fs::DirBuilder::new().mode(0o700).create(path)
}

/// Gives `to` the owner of `from`, so that a copy made by root suits the server's user.
pub(crate) fn copy_owner(from: &Path, to: &Path) -> io::Result<()> {
    let meta = fs::metadata(from)?;
    if geteuid().is_root() { chown(to, Some(meta.uid()), Some(meta.gid())) } else { Ok(()) }
}

pub(crate) fn current_uid() -> u32 {
    geteuid().as_raw()
}

/// The login name of a local user.
pub(crate) fn user_name(uid: u32) -> Option<String> {
    fs::read_to_string("/etc/passwd").ok()?.lines().find_map(|line| {
        let mut fields = line.split(':');
        let name = fields.next()?;
        (fields.nth(1)?.parse() == Ok(uid)).then(|| name.to_owned())
    })
}

/// Whether permissions let a user write. For another user than this one, groups count as a yes.
pub(crate) fn may_write(path: &Path, uid: u32) -> bool {
    if uid == current_uid() {
        return access(path, Access::WRITE_OK) != Err(Errno::ACCESS);
    }
    let Ok(meta) = fs::metadata(path) else { return true };
    meta.mode() & if meta.uid() == uid { 0o200 } else { 0o022 } != 0
}

pub(crate) fn is_same_file(one: &Path, other: &Path) -> bool {
    let identity = |path| fs::metadata(path).ok().map(|meta| (meta.dev(), meta.ino()));
    identity(one).is_some_and(|one| identity(other) == Some(one))
}

/// Makes a file durable.
pub(crate) fn sync(path: &Path) -> io::Result<()> {
    File::open(path)?.sync_all()
}

/// A file's uid and mode.
pub(crate) fn owner_and_mode(meta: &Metadata) -> (u32, u32) {
    (meta.uid(), meta.mode())
}

/// Of the file system that holds `dir`.
pub fn free_space(dir: &Path) -> FreeSpace {
    let free_space = rustix::fs::statvfs(dir).ok();
    FreeSpace {
        free_bytes: free_space
            .as_ref()
            .filter(|free_space| free_space.f_blocks > 0)
            .map(|free_space| free_space.f_bavail.saturating_mul(free_space.f_frsize)),
        free_files: free_space
            .filter(|free_space| free_space.f_files > 0)
            .map(|free_space| free_space.f_favail),
    }
}

/// Reads `proc` and `sys` below `root`, which is `/` but for tests.
pub(crate) fn machine(root: &Path) -> Machine {
    let file = |name: &str| fs::read_to_string(root.join(name)).unwrap_or_default();
    let memory = file("proc/meminfo");
    let bytes = |key: &str| {
        let line = memory.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix(':'));
        line?.split_whitespace().next()?.parse::<u64>().ok().map(|kib| kib << 10)
    };
    let number = |name: &str| file(name).trim().parse::<u64>().ok();
    let container = cgroup::container_max_bytes(root).unwrap_or(u64::MAX);
    let used = cgroup::container_used_bytes(root).unwrap_or(0);
    let used = used.saturating_sub(reclaimable_bytes(&file("sys/fs/cgroup/memory.stat")));
    Machine {
        memory_bytes: bytes("MemTotal").map(|total| total.min(container)),
        available_bytes: bytes("MemAvailable")
            .map(|available| available.min(container.saturating_sub(used))),
        swap_bytes: bytes("SwapTotal").unwrap_or(0),
        swappiness: number("proc/sys/vm/swappiness"),
        has_huge_pages_always: file("sys/kernel/mm/transparent_hugepage/enabled")
            .contains("[always]"),
    }
}

/// The caches that count as a control group's usage, but that the kernel gives back on demand. The
/// line `file` would include shared memory, which stays.
fn reclaimable_bytes(memory_stat: &str) -> u64 {
    let lines = memory_stat.lines().filter_map(|line| line.split_once(' '));
    let caches = lines
        .filter(|(key, _)| matches!(*key, "active_file" | "inactive_file" | "slab_reclaimable"));
    caches.filter_map(|(_, bytes)| bytes.parse().ok()).fold(0, u64::saturating_add)
}

/// The process that has a file below `dir` open. `None` also if this user cannot inspect other
/// users' processes.
pub(crate) fn user_of(dir: &Path) -> Option<Process> {
    let dir = dir.canonicalize().ok()?;
    other_pids().find(|pid| has_open_below(*pid, &dir)).map(process)
}

fn other_pids() -> impl Iterator<Item = u32> {
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    let pids = entries.filter_map(|entry| entry.file_name().to_str()?.parse::<u32>().ok());
    pids.filter(|pid| *pid != std::process::id())
}

fn has_open_below(pid: u32, dir: &Path) -> bool {
    let Ok(files) = fs::read_dir(format!("/proc/{pid}/fd")) else { return false };
    let is_below = |file: fs::DirEntry| {
        // In a container the same path is another file.
        fs::read_link(file.path())
            .is_ok_and(|to| to.starts_with(dir) && is_same_file(&to, &file.path()))
    };
    files.flatten().any(is_below)
}

fn process(pid: u32) -> Process {
    let file = |name: &str| fs::read_to_string(format!("/proc/{pid}/{name}"));
    let field = |text: String, start: &str, at: usize| {
        let line = text.lines().find_map(|line| line.strip_prefix(start))?;
        line.split_whitespace().nth(at)?.parse::<usize>().ok()
    };
    let swapped = file("status").ok().and_then(|text| field(text, "VmSwap:", 0));
    Process {
        pid,
        name: file("comm").unwrap_or_default().trim().to_owned(),
        swapped_kib: swapped.unwrap_or(0) as u64,
        open_files: fs::read_dir(format!("/proc/{pid}/fd")).map_or(0, Iterator::count),
        open_files_max: file("limits").ok().and_then(|text| field(text, "Max open files", 0)),
    }
}

/// Whether a process is a ZooKeeper server. One that runs but cannot be inspected may be.
pub(crate) fn is_server(pid: u32) -> bool {
    match arguments(pid) {
        Some(arguments) => is_server_command(&arguments),
        None => (pid.try_into().ok().and_then(Pid::from_raw))
            .is_some_and(|pid| test_kill_process(pid) != Err(Errno::SRCH)),
    }
}

/// The running servers, Apache's and ours, each with its last argument.
pub(crate) fn server_processes() -> Vec<(u32, String)> {
    let server = |pid| {
        let mut arguments = arguments(pid).filter(|arguments| is_server_command(arguments))?;
        Some((pid, arguments.pop()?))
    };
    other_pids().filter_map(server).collect()
}

/// Of `java`, only the main class and what follows it, which may come from an argument file.
fn arguments(pid: u32) -> Option<Vec<String>> {
    let bytes = fs::read(format!("/proc/{pid}/cmdline")).ok()?;
    let args: Vec<_> =
        String::from_utf8_lossy(&bytes).split_terminator('\0').map(str::to_owned).collect();
    if !args.first().is_some_and(|program| Path::new(program).ends_with("java")) {
        return Some(args);
    }
    let command = config::JavaCommand::parse(&args[1..], Path::new(&format!("/proc/{pid}/cwd")));
    Some(command.application.iter().map(|arg| arg.to_string_lossy().into_owned()).collect())
}

fn is_server_command(arguments: &[String]) -> bool {
    let is_ours = match arguments {
        [program, first, ..] => super::runs_oxkeeper_server(program, first),
        _ => false,
    };
    is_ours || arguments.iter().any(config::is_main_class)
}

/// `None` for a process of another user.
pub(crate) fn working_dir(pid: u32) -> Option<PathBuf> {
    fs::read_link(format!("/proc/{pid}/cwd")).ok()
}

/// A path as a process sees it, which may be in a container.
pub(crate) fn path_in_process(pid: u32, path: &Path) -> PathBuf {
    let root = PathBuf::from(format!("/proc/{pid}/root"));
    match path.strip_prefix("/") {
        Ok(below) if root.exists() => root.join(below),
        Ok(_) => path.to_owned(),
        Err(_) => Path::new(&format!("/proc/{pid}/cwd")).join(path),
    }
}

/// Whether a process listens on a TCP port; `None` if that is hidden from this user.
pub(crate) fn listens_on(pid: u32, port: u16) -> Option<bool> {
    fs::read_dir(format!("/proc/{pid}/fd")).ok().map(|_| net::listens(pid, port))
}
