//! Finds all descendants of a process, in whatever group or session. Only Linux can: there an
//! orphan goes to its nearest ancestor that is a subreaper, and `/proc` names every parent.

use std::collections::{HashMap, HashSet};
use std::fs;

use nix::sys::signal::{Signal, kill};
use nix::sys::wait::{WaitPidFlag, waitpid};
use nix::unistd::{Pid, getpid};
use procfs_core::FromRead as _;
use procfs_core::process::Stat;

/// How often [`kill_children`] looks in one call. Its callers have other processes to kill and a deadline.
const LOOKS_MAX: usize = 32;

#[derive(Debug, Clone, Copy)]
pub(super) struct Process {
    pub id: Pid,
    pub group: Pid,
    pub is_zombie: bool,
}

/// Makes this process the parent of its descendants' orphans. Returns whether that is possible.
pub(super) fn adopt_orphans() -> bool {
    #[cfg(target_os = "linux")]
    return rustix::process::set_child_subreaper(Some(rustix::process::getpid())).is_ok();
    #[cfg(not(target_os = "linux"))]
    false
}

/// The descendants of this process, parents first, without the subtrees of `except`.
pub(super) fn list(except: &[Pid]) -> Vec<Process> {
    if !is_proc_ours() {
        return Vec::new();
    }
    let mut children: HashMap<Pid, Vec<Process>> = HashMap::new();
    for entry in fs::read_dir("/proc").into_iter().flatten().flatten() {
        let Some(id) = entry.file_name().to_str().and_then(pid) else { continue };
        let Ok(stat) = Stat::from_file(entry.path().join("stat")) else { continue };
        if !except.contains(&id) {
            let group = Pid::from_raw(stat.pgrp);
            let process = Process { id, group, is_zombie: stat.state == 'Z' };
            children.entry(Pid::from_raw(stat.ppid)).or_default().push(process);
        }
    }
    let mut found = children.remove(&getpid()).unwrap_or_default();
    let mut next = 0;
    while let Some(parent) = found.get(next) {
        found.extend(children.remove(&parent.id).unwrap_or_default());
        next += 1;
    }
    found
}

/// Kills the children of this process but `except`, and returns whether there were any.
///
/// A process that keeps forking and exiting can be gone before its signal is sent, and its successor is
/// then a child too. So this looks again at once while it finds new children. [`list`] is too slow for that.
pub(super) fn kill_children(except: &[Pid]) -> bool {
    let mut seen = HashSet::new();
    for _ in 0..LOOKS_MAX {
        let seen_before = seen.len();
        // Newest first: it is the likeliest to be alive, and thousands of zombies may precede it.
        for child in children().rsplit(' ').filter_map(pid) {
            if !except.contains(&child) && seen.insert(child) {
                let _ = kill(child, Signal::SIGKILL);
            }
        }
        if seen.len() == seen_before {
            break;
        }
    }
    !seen.is_empty()
}

/// Reaps those of the present children that have exited. A loop until none is left might not end, because
/// processes that keep forking can leave orphans faster than a busy machine lets this one reap them.
pub(super) fn reap_children() {
    for child in children().split(' ').filter_map(pid) {
        let _ = waitpid(child, Some(WaitPidFlag::WNOHANG));
    }
}

/// The ids of this process's children, each followed by a space.
fn children() -> String {
    let threads = fs::read_dir("/proc/self/task").ok().filter(|_| is_proc_ours());
    let threads = threads.into_iter().flatten().flatten();
    threads.filter_map(|thread| fs::read_to_string(thread.path().join("children")).ok()).collect()
}

/// Whether `/proc` is of this pid namespace. The ids in another one would name other processes.
fn is_proc_ours() -> bool {
    fs::read_link("/proc/self").is_ok_and(|link| link.as_os_str() == getpid().to_string().as_str())
}

/// Whether `group` may still be the command's: the id of a group that has become empty can be
/// reused. An empty `found` says nothing.
pub(super) fn may_have_group(found: &[Process], group: Pid) -> bool {
    found.is_empty() || found.iter().any(|process| process.group == group)
}

fn pid(text: &str) -> Option<Pid> {
    text.parse().ok().map(Pid::from_raw)
}
