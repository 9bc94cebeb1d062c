//! Child processes and signals. `unix.rs` and `windows.rs` define the same items.

#[cfg(unix)]
mod protocol;
#[cfg(unix)]
mod supervisor;
#[cfg(unix)]
mod unix;
#[cfg(windows)]
mod windows;

use std::convert::Infallible;
use std::ffi::OsStr;
use std::io::{self, ErrorKind};
use std::process::Stdio;

#[cfg(unix)]
use unix as system;
#[cfg(windows)]
use windows as system;

use crate::failure::{Failure, Outcome, exit_code};
pub use system::run_supervisor_if_requested;
pub(crate) use system::{Child, Signal, Signals, Supervisor};

const TOKEN_VARIABLE: &str = "OXKEEPER_FENCING_TOKEN";

/// How a supervised command ended.
#[derive(Debug, Clone, Copy, serde::Serialize, serde::Deserialize)]
pub(crate) struct Exit {
    /// As a shell reports it.
    pub code: u8,
    /// Whether it was stopped on request or because its lease ran out.
    pub was_stopped: bool,
}

fn spawn_failure(program: &OsStr, error: &io::Error) -> Failure {
    let code = match error.kind() {
        ErrorKind::NotFound => exit_code::NOT_FOUND,
        _ => exit_code::CANNOT_EXECUTE,
    };
    Failure::new(format!("cannot run {}: {error}", program.display())).with_exit_code(code)
}

impl Signals {
    /// Waits for a signal that asks this process to exit, and discards others. Cancel safe.
    pub async fn termination(&mut self) -> Signal {
        loop {
            let signal = self.next().await;
            if signal.is_termination() {
                return signal;
            }
        }
    }
}

/// Runs `work` until it fails or a signal asks this process to exit, which is a success.
pub(crate) async fn until_terminated(
    work: impl Future<Output = Result<Infallible, Failure>>,
) -> Outcome {
    let mut signals = Signals::register_termination()?;
    tokio::select! {
        Err(failure) = work => Err(failure),
        _ = signals.termination() => Ok(0),
    }
}

/// A running `--check` or `--exec` command. Dropping it kills it with its descendants.
pub(crate) struct ShellCommand {
    pid: Option<u32>,
}

impl ShellCommand {
    /// Runs a line with the system's shell and returns its exit code.
    pub async fn run(line: &OsStr) -> Outcome {
        Self::run_with(line, Stdio::inherit).await
    }

    /// Like [`run`](Self::run), without its output.
    pub async fn run_quiet(line: &OsStr) -> Outcome {
        Self::run_with(line, Stdio::null).await
    }

    async fn run_with(line: &OsStr, output: fn() -> Stdio) -> Outcome {
        let mut command = system::shell(line);
        command.stdin(Stdio::null()).stdout(output()).stderr(output());
        let failed = |error| spawn_failure(line, &error);
        let mut child = command.spawn().map_err(failed)?;
        let mut running = ShellCommand { pid: Some(child.id()) };
        let status = tokio::task::spawn_blocking(move || child.wait()).await;
        running.pid.take();
        let status = status.map_err(io::Error::other).and_then(|status| status).map_err(failed)?;
        Ok(system::exit_code(status))
    }
}

impl Drop for ShellCommand {
    fn drop(&mut self) {
        if let Some(pid) = self.pid {
            system::kill_tree(pid);
        }
    }
}
