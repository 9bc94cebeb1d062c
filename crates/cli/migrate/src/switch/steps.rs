//! Stops one server and starts the other, and goes back if that fails.

use std::io::Seek;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::pin::pin;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use command_line::Failure;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::sleep;

use super::{POLL_INTERVAL, Switch};
use crate::launch::Launch;
use crate::process::Kind;

/// After this time a server that ignores SIGTERM is killed, which loses no acknowledged write.
const STOP_TIMEOUT: Duration = Duration::from_secs(30);
/// A short `--timeout` must not leave the host without a server.
const RESTORE_TIMEOUT_MIN: Duration = Duration::from_secs(120);

impl Switch<'_> {
    /// Replaces the running server with `wanted`, and returns the state of the new one. A signal
    /// counts as a step that fails.
    pub(super) async fn replace(&self, wanted: Kind, timeout: Duration) -> Result<String, Failure> {
        let listen = |kind| {
            signal(kind).map_err(|error| Failure::new(format!("cannot handle signals: {error}")))
        };
        let mut term = listen(SignalKind::terminate())?;
        let mut interrupt = listen(SignalKind::interrupt())?;
        let mut hangup = listen(SignalKind::hangup())?;
        let mut child = None;
        let state = {
            let mut work = pin!(self.bring_up(wanted, &mut child, timeout));
            let signal = async {
                tokio::select! { _ = term.recv() => {}, _ = interrupt.recv() => {}, _ = hangup.recv() => {} }
            };
            tokio::select! {
                biased;
                // A command of the operator must end first, or it would undo the way back.
                () = signal => {
                    self.is_interrupted.set(true);
                    work.await
                }
                state = &mut work => state,
            }
        };
        let cause = match state {
            Ok(state) => return Ok(state),
            Err(failure) => failure.message,
        };
        let earlier = wanted.other();
        self.site.output.note(&format!("{cause}; going back to {}", earlier.name()));
        // A child that has not become a server yet would not be found.
        if let Some(mut child) = child.take().filter(|_| self.site.running(wanted).is_none()) {
            let _ = child.kill();
            let _ = child.wait();
        }
        let timeout = timeout.max(RESTORE_TIMEOUT_MIN);
        let mut state = self.bring_up(earlier, &mut child, timeout).await;
        if let Err(failure) = &state
            && self.commands.start(earlier).is_some()
            && [wanted, earlier].iter().all(|kind| self.site.running(*kind).is_none())
        {
            self.site.output.note(&format!("{}; starting it as it ran before", failure.message));
            let direct = self.start(earlier, None, &mut child, timeout).await;
            state = direct.map(|state| format!("{state}, WITHOUT ITS SUPERVISOR"));
        }
        let result = match state {
            Ok(state) => format!("{} runs again, and {state}", earlier.name()),
            Err(failure) => {
                format!("{} DOES NOT SERVE EITHER: {}", earlier.name(), failure.message)
            }
        };
        Err(Failure::new(format!("{cause}. {result}")))
    }

    /// Makes `kind` the only running server, from any state.
    async fn bring_up(
        &self,
        kind: Kind,
        child: &mut Option<Child>,
        timeout: Duration,
    ) -> Result<String, Failure> {
        self.stop(kind.other(), timeout).await?;
        // A server that was told to stop may still be on its way out.
        if self.site.running(kind).is_some() {
            match self.verify(kind, &mut None, timeout).await {
                Err(_) if self.site.running(kind).is_none() => {}
                state => return state,
            }
        }
        self.require_no_signal(kind)?;
        self.start(kind, self.commands.start(kind), child, timeout).await
    }

    /// Refuses to go on with the switch after a signal. Only the rollback may continue.
    pub(super) fn require_no_signal(&self, kind: Kind) -> Result<(), Failure> {
        if kind == self.wanted && self.is_interrupted.get() {
            return Err(Failure::new("interrupted"));
        }
        Ok(())
    }

    async fn start(
        &self,
        kind: Kind,
        line: Option<&str>,
        child: &mut Option<Child>,
        timeout: Duration,
    ) -> Result<String, Failure> {
        self.site.output.note(&format!("starting {}", kind.name()));
        let launch = if kind == Kind::Java { self.java.as_ref() } else { Some(&self.oxkeeper) };
        match (line, launch) {
            (Some(line), _) => shell(line, &self.site.start_dir, timeout).await?,
            (None, launch) => {
                let started = launch.map(Launch::start).transpose();
                *child = started.map_err(|error| {
                    Failure::new(format!("cannot start {}: {error}", kind.name()))
                })?;
            }
        }
        self.verify(kind, child, timeout).await
    }

    async fn stop(&self, kind: Kind, timeout: Duration) -> Result<(), Failure> {
        let process = self.site.running(kind);
        let line = self.commands.stop(kind);
        // A supervisor may be about to start it again.
        let stopped = match line {
            Some(line) => shell(line, &self.site.start_dir, timeout).await,
            None => Ok(()),
        };
        let Some(process) = process.or_else(|| self.site.running(kind)) else { return Ok(()) };
        self.site.output.note(&format!("stopping {}", kind.name()));
        if process.is_running() {
            stopped?;
        }
        let pid = Pid::from_raw(process.pid.cast_signed());
        for signal in [Signal::SIGTERM, Signal::SIGKILL] {
            if line.is_none()
                && process.is_running()
                && let Err(error) = kill(pid, signal)
                && process.is_running()
            {
                return Err(Failure::new(format!("cannot stop process {pid}: {error}")));
            }
            let began = Instant::now();
            while process.is_running() && began.elapsed() < STOP_TIMEOUT.min(timeout) {
                sleep(POLL_INTERVAL).await;
            }
        }
        if process.is_running() {
            return Err(Failure::new(format!("{} still runs as process {pid}", kind.name())));
        }
        Ok(())
    }
}

/// Runs a command of the operator, out of reach of the terminal's Ctrl-C.
async fn shell(line: &str, dir: &Path, timeout: Duration) -> Result<(), Failure> {
    let failed = |why: &dyn std::fmt::Display| Failure::new(format!("`{line}` has failed: {why}"));
    let mut command = Command::new("sh");
    // Standard output is the result alone, and a daemon must not hold a pipe of the caller.
    let mut log = tempfile::tempfile().map_err(|error| failed(&error))?;
    let copy = || log.try_clone().map_err(|error| failed(&error));
    command
        .args(["-c", line])
        .stdin(Stdio::null())
        .stdout(copy()?)
        .stderr(copy()?)
        .process_group(0);
    let mut child = command.current_dir(dir).spawn().map_err(|error| failed(&error))?;
    let began = Instant::now();
    loop {
        match child.try_wait().map_err(|error| failed(&error))? {
            Some(status) if status.success() => return Ok(()),
            Some(status) => {
                let said =
                    log.rewind().and_then(|()| std::io::read_to_string(log)).unwrap_or_default();
                return Err(failed(
                    &format!("{status}. {}", said.lines().last().unwrap_or_default())
                        .trim_end_matches(['.', ' ']),
                ));
            }
            None if began.elapsed() > timeout => {
                let group = Pid::from_raw(-child.id().cast_signed());
                let _ = kill(group, Signal::SIGKILL);
                let _ = child.wait();
                return Err(failed(&"it has not ended in time"));
            }
            None => sleep(POLL_INTERVAL).await,
        }
    }
}
