use std::process::Command;

use sysinfo::{Pid, ProcessesToUpdate, System};

use super::netstat::listening_pid;

/// The pid and name of the process that listens on a port.
pub(super) fn listener(port: u16) -> Option<(u32, String)> {
    let output = Command::new("netstat").arg("-ano").output().ok()?;
    let pid = listening_pid(&String::from_utf8_lossy(&output.stdout), port)?;
    Some((pid, name(pid).unwrap_or_default()))
}

fn name(pid: u32) -> Option<String> {
    let pid = Pid::from_u32(pid);
    let mut system = System::new().ok()?;
    system.refresh_processes(ProcessesToUpdate::Some(&[pid]), false);
    Some(system.process(pid)?.name().to_string_lossy().into_owned())
}
