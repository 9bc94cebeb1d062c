//! Console events and child processes on Windows.
//!
//! There is no supervisor process: a command is stopped only while `oxkeeper` runs, and it is
//! killed without a request to terminate.

use std::ffi::{OsStr, OsString};
use std::io;
use std::os::windows::process::CommandExt;
use std::process::{Command, ExitCode, ExitStatus, Stdio};

use command_line::{Failure, Output, exit_code};
use recipes::Lease;
use tokio::signal::windows::{CtrlBreak, CtrlC, ctrl_break, ctrl_c};
use tokio::task::JoinHandle;

use super::{Exit, Policy, Processes, Progress, TOKEN_VARIABLE, spawn_failure};

/// Always `None`: Windows has no supervisor process.
pub fn run_supervisor_if_requested() -> Option<ExitCode> {
    None
}

/// A console's shell sees Ctrl-C itself.
pub(crate) fn exit_as_interrupted() {}

/// Windows has no zombies.
pub(crate) fn reap_orphans() {}

/// Ctrl-C or Ctrl-Break.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Signal;

impl Signal {
    pub fn is_shutdown(self) -> bool {
        true
    }

    pub fn is_termination(self) -> bool {
        true
    }

    /// The exit code that SIGINT gives on Unix.
    pub fn exit_code(self) -> u8 {
        exit_code::SIGNAL_BASE + 2
    }
}

pub(crate) struct Signals(CtrlC, CtrlBreak);

impl Signals {
    pub fn register() -> Result<Self, Failure> {
        let failed = |error| Failure::new(format!("cannot handle console events: {error}"));
        Ok(Signals(ctrl_c().map_err(failed)?, ctrl_break().map_err(failed)?))
    }

    pub fn register_termination() -> Result<Self, Failure> {
        Self::register()
    }

    /// No console event is inherited as ignored.
    pub fn discard_ignored(&mut self) {}

    /// Waits for the next console event. Cancel safe.
    pub async fn next(&mut self) -> Signal {
        tokio::select! {
            _ = self.0.recv() => Signal,
            _ = self.1.recv() => Signal,
        }
    }
}

pub(crate) struct Supervisor(Command);

impl Supervisor {
    /// `command` must not be empty.
    pub fn start_with(
        command: &[OsString],
        set_variables: impl FnOnce(&mut Command),
    ) -> Result<Self, Failure> {
        let mut prepared = Command::new(&command[0]);
        set_variables(prepared.args(&command[1..]));
        Ok(Supervisor(prepared))
    }

    pub fn spawn(
        mut self,
        lock: Option<(i64, Lease)>,
        _: Policy,
        _: Output,
    ) -> Result<Child, Failure> {
        self.0.envs(lock.map(|(token, _)| (TOKEN_VARIABLE, token.to_string())));
        let spawned = self.0.spawn();
        let mut process = spawned.map_err(|error| spawn_failure(self.0.get_program(), &error))?;
        let pid = process.id();
        let status = tokio::task::spawn_blocking(move || process.wait());
        Ok(Child { pid, status, was_stopped: false, is_killed: false })
    }
}

pub(crate) struct Child {
    pid: u32,
    status: JoinHandle<io::Result<ExitStatus>>,
    was_stopped: bool,
    is_killed: bool,
}

impl Child {
    /// Waits until the command exits. Cancel safe.
    pub async fn progress(&mut self) -> Result<Progress, Failure> {
        match (&mut self.status).await.map_err(io::Error::other).and_then(|status| status) {
            Ok(status) => Ok(Progress::Exited(Exit {
                code: exit_code(status),
                was_stopped: self.was_stopped,
                was_interrupted: false,
                survivors: (self.was_stopped && !self.is_killed)
                    .then(|| Processes { count: 0, ids: Vec::new() }),
            })),
            Err(error) => Err(Failure::new(format!("cannot wait for the command: {error}"))),
        }
    }

    /// The console delivers its events to the command too.
    pub fn forward(&mut self, _: Signal) {}

    /// The caller enforces the lease by calling [`stop`](Self::stop).
    pub fn extend(&mut self, _: Lease) {}

    pub fn stop(&mut self) {
        self.was_stopped = true;
        self.is_killed = taskkill(self.pid);
    }
}

pub(super) fn shell(line: &OsStr) -> Command {
    let mut command = Command::new("cmd");
    command.arg("/C").raw_arg(line);
    command
}

pub(super) fn kill_tree(pid: u32) {
    // The process may have exited.
    taskkill(pid);
}

fn taskkill(pid: u32) -> bool {
    let mut taskkill = Command::new("taskkill");
    taskkill.args(["/T", "/F", "/PID", &pid.to_string()]);
    taskkill
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .status()
        .is_ok_and(|status| status.success())
}

pub(super) fn exit_code(status: ExitStatus) -> u8 {
    status.code().and_then(|code| u8::try_from(code).ok()).unwrap_or(exit_code::FAILURE)
}

pub(crate) fn user_name() -> String {
    std::env::var("USERNAME").unwrap_or_default()
}
