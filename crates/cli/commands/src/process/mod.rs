//! Child processes and signals. `unix.rs` and `windows.rs` define the same items.

#[cfg(unix)]
mod descendants;
#[cfg(unix)]
mod launch;
#[cfg(unix)]
mod protocol;
#[cfg(unix)]
mod supervisor;
#[cfg(unix)]
mod unix;
#[cfg(windows)]
mod windows;

use std::convert::Infallible;
use std::ffi::{OsStr, OsString};
use std::fmt;
use std::io::{self, ErrorKind, Seek, Write};
use std::process::Stdio;
use std::time::Duration;

use serde::{Deserialize, Serialize};
#[cfg(unix)]
use unix as system;
#[cfg(windows)]
use windows as system;

use command_line::duration;
use command_line::{Failure, Outcome, Output, exit_code};
pub use system::run_supervisor_if_requested;
pub(crate) use system::{
    Child, Signal, Signals, Supervisor, exit_as_interrupted, reap_orphans, user_name,
};

const TOKEN_VARIABLE: &str = "OXKEEPER_FENCING_TOKEN";

/// Between SIGTERM and SIGKILL, where neither a lease nor the user sets the time.
#[cfg(unix)]
const DEFAULT_GRACE: Duration = Duration::from_secs(10);

/// The options of the commands that supervise another.
#[derive(Debug, clap::Args)]
pub(crate) struct SupervisionArgs {
    /// Kill what still runs this long after a request to stop [default: wait for it]
    #[arg(long, value_name = "DURATION", value_parser = duration)]
    kill_after: Option<Duration>,
    /// When the command exits by itself, leave its background processes running unsupervised
    #[arg(long)]
    leave_background: bool,
}

impl SupervisionArgs {
    pub fn policy(&self, default: Background) -> Policy {
        let background = if self.leave_background { Background::Leave } else { default };
        Policy { background, kill_after: self.kill_after }
    }
}

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(crate) struct Policy {
    background: Background,
    kill_after: Option<Duration>,
}

impl Policy {
    pub fn of(background: Background) -> Self {
        Policy { background, kill_after: None }
    }
}

/// What becomes of the descendants of a command that exits by itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Background {
    Await,
    Terminate,
    Leave,
}

/// What a supervised command has done. Windows reports only its exit.
#[cfg_attr(windows, expect(dead_code))]
pub(crate) enum Progress {
    /// The command has exited, and its descendants have not.
    CommandEnded,
    Exited(Exit),
}

/// How a supervised command ended.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Exit {
    /// The exit code, as a shell reports it.
    pub code: u8,
    /// Whether it was told to stop, on request or because its lease ran out.
    pub was_stopped: bool,
    /// Whether SIGINT ended it.
    pub was_interrupted: bool,
    /// What did not end when it was killed.
    pub survivors: Option<Processes>,
}

impl Exit {
    /// The result of stopping the command, for a message.
    pub fn stop_result(&self) -> String {
        match &self.survivors {
            None => "the command was stopped".to_owned(),
            Some(left) => format!("the command is still running: could not kill {left}"),
        }
    }
}

/// Descendants of a command. Where they cannot be listed, the count is zero.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Processes {
    count: usize,
    /// The ids of the first few processes.
    ids: Vec<i32>,
}

impl fmt::Display for Processes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ids = self.ids.iter().map(i32::to_string).collect::<Vec<_>>().join(", ");
        match self.count {
            0 => f.write_str("its remaining processes"),
            1 => write!(f, "process {ids}"),
            count if count == self.ids.len() => write!(f, "processes {ids}"),
            count => write!(f, "{count} processes ({ids}, ...)"),
        }
    }
}

fn spawn_failure(program: &OsStr, error: &io::Error) -> Failure {
    let code = match error.kind() {
        ErrorKind::NotFound => exit_code::NOT_FOUND,
        _ => exit_code::CANNOT_EXECUTE,
    };
    Failure::new(format!("cannot run {}: {error}", program.display())).with_exit_code(code)
}

impl Supervisor {
    /// As [`Self::start_with`], for a command that inherits the variables of this process.
    pub fn start(command: &[OsString]) -> Result<Self, Failure> {
        Self::start_with(command, |_| ())
    }
}

impl Child {
    /// Waits for the command and its descendants. Cancel safe.
    pub async fn wait(&mut self) -> Result<Exit, Failure> {
        loop {
            if let Progress::Exited(exit) = self.progress().await? {
                return Ok(exit);
            }
        }
    }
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

/// From now on, a signal that ends this process first reports `consequence`. A command calls this
/// once, before the first of several transactions.
pub(crate) fn report_interruption(output: Output, consequence: &str) -> Result<(), Failure> {
    const EXIT_BY_CTRL_C: u8 = exit_code::SIGNAL_BASE + 2;
    let mut signals = Signals::register_termination()?;
    signals.discard_ignored();
    let failure = Failure::new(format!("interrupted: {consequence}"));
    tokio::spawn(async move {
        let code = signals.termination().await.exit_code();
        output.failure(&failure);
        if code == EXIT_BY_CTRL_C {
            exit_as_interrupted();
        }
        std::process::exit(code.into());
    });
    Ok(())
}

/// A running `--check` or `--exec` command. Dropping it kills it with its descendants.
pub(crate) struct ShellCommand {
    pid: Option<u32>,
}

impl ShellCommand {
    /// Runs a line with the system's shell and returns its exit code.
    pub async fn run(line: &OsStr) -> Outcome {
        Self::wait(line, system::shell(line).stdin(Stdio::null())).await
    }

    /// Like [`run`](Self::run), without its output.
    pub async fn run_quiet(line: &OsStr) -> Outcome {
        Self::wait(
            line,
            system::shell(line).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()),
        )
        .await
    }

    /// Like [`run`](Self::run), with this input and these variables.
    pub async fn run_with(line: &OsStr, input: &[u8], variables: &[(&str, &str)]) -> Outcome {
        // A file, because the command need not read it.
        let file = tempfile::tempfile().and_then(|mut file| {
            file.write_all(input)?;
            file.rewind().map(|()| file)
        });
        let file =
            file.map_err(|error| Failure::file("write to", &std::env::temp_dir(), &error))?;
        Self::wait(line, system::shell(line).stdin(file).envs(variables.iter().copied())).await
    }

    async fn wait(line: &OsStr, command: &mut std::process::Command) -> Outcome {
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
