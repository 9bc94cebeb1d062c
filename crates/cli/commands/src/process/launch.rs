//! Starts the user's command as a shell would.

use std::ffi::{OsStr, OsString};
use std::fs::File;
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use nix::errno::Errno;
use nix::sys::signal::{SigSet, SigmaskHow, Signal};
use nix::unistd::{Pid, tcgetpgrp, tcsetpgrp};
use rustix::fs::{Access, access};

use super::TOKEN_VARIABLE;
use super::unix::SUPERVISE;

/// A new process group, which lasts while its exited leader is not reaped. The command must not be
/// the leader: `setsid` would then fork and return at once.
pub(super) fn new_group() -> Option<Pid> {
    if !cfg!(target_os = "linux") {
        return None;
    }
    let mut leader = Command::new("/proc/self/exe");
    let leader = leader.arg(SUPERVISE).stdin(Stdio::null()).process_group(0).spawn();
    leader.ok().map(|leader| Pid::from_raw(leader.id().cast_signed()))
}

/// Starts the command in `group`, or as the leader of a new one.
pub(super) fn spawn(
    program: &OsStr,
    args: &[OsString],
    stdin: &OwnedFd,
    group: Option<Pid>,
    token: Option<i64>,
) -> io::Result<Pid> {
    let spawn = |command: &mut Command| {
        command.args(args).stdin(stdin.try_clone()?).process_group(group.map_or(0, Pid::as_raw));
        command.envs(token.map(|token| (TOKEN_VARIABLE, token.to_string())));
        command.spawn().map(|child| Pid::from_raw(child.id().cast_signed()))
    };
    match spawn(&mut Command::new(program)) {
        // As for `execvp`, an executable file of no known format is a shell script.
        Err(error) if error.raw_os_error() == Some(Errno::ENOEXEC as i32) => {
            spawn(Command::new("/bin/sh").arg("--").arg(locate(program).ok_or(error)?))
        }
        spawned => spawned,
    }
}

fn locate(program: &OsStr) -> Option<PathBuf> {
    if program.as_encoded_bytes().contains(&b'/') {
        return Some(program.into());
    }
    let path = std::env::var_os("PATH").unwrap_or_else(|| "/bin:/usr/bin".into());
    let mut files = std::env::split_paths(&path).map(|dir| dir.join(program));
    files.find(|file| file.is_file() && access(file, Access::EXEC_OK).is_ok())
}

/// Changes the terminal's foreground group if `is_current` accepts the present one.
pub(super) fn move_terminal(is_current: impl Fn(Pid) -> bool, to: Pid) -> bool {
    let Ok(terminal) = File::open("/dev/tty") else { return false };
    // A background process is otherwise suspended for this.
    let Ok(mask) = SigSet::from(Signal::SIGTTOU).thread_swap_mask(SigmaskHow::SIG_BLOCK) else {
        return false;
    };
    let is_moved = tcgetpgrp(&terminal).is_ok_and(is_current) && tcsetpgrp(&terminal, to).is_ok();
    let _ = mask.thread_set_mask();
    is_moved
}
