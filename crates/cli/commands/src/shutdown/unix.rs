//! Stops a serving process by signals.

use std::io;
use std::os::unix::process::parent_id;
use std::process::{Child, Command, Stdio};

use rustix::process::{Pid, Signal as Number, getpid, kill_process};
use tokio::signal::unix::{Signal, SignalKind, signal};
use tracing::info;

use super::EXIT_WITH_PARENT;

/// The signals that stop this process.
pub(crate) struct StopSignals {
    terminate: Signal,
    interrupt: Signal,
    /// Makes a JVM print a thread dump, so it must not stop the server.
    quit: Signal,
    /// `None` when it is to be ignored, as `nohup` arranges it.
    hangup: Option<Signal>,
}

impl StopSignals {
    /// Must be called inside a tokio runtime.
    pub(crate) fn register() -> io::Result<Self> {
        let terminate = signal(SignalKind::terminate())?;
        let interrupt = signal(SignalKind::interrupt())?;
        let quit = signal(SignalKind::quit())?;
        let hangup = if is_hangup_ignored() { None } else { Some(signal(SignalKind::hangup())?) };
        // With a handler, a write above `ulimit -f` fails instead of ending the process.
        let _ = signal(SignalKind::from_raw(Number::XFSZ.as_raw()))?;
        Ok(StopSignals { terminate, interrupt, quit, hangup })
    }

    /// Waits for the next stop signal and returns its name.
    pub(crate) async fn next(&mut self) -> &'static str {
        loop {
            tokio::select! {
                biased;
                _ = self.terminate.recv() => return "SIGTERM",
                _ = self.interrupt.recv() => return "SIGINT",
                Some(_) = next_hangup(&mut self.hangup) => return "SIGHUP",
                Some(()) = self.quit.recv() => {
                    info!("SIGQUIT: no thread dump is available; run `oxkeeper doctor` to diagnose this server");
                }
            }
        }
    }
}

/// The next SIGHUP; `None` at once when none is awaited.
async fn next_hangup(hangup: &mut Option<Signal>) -> Option<()> {
    hangup.as_mut()?.recv().await
}

/// Whether the process was started with SIGHUP ignored. A handler of ours would undo that.
fn is_hangup_ignored() -> bool {
    // Without /proc, as on macOS, the inherited disposition is left alone.
    let Ok(status) = std::fs::read_to_string("/proc/self/status") else { return true };
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    // The lowest bit is signal 1.
    ignored.is_some_and(|mask| u64::from_str_radix(mask.trim(), 16).is_ok_and(|mask| mask & 1 == 1))
}

/// Stops this process when its parent exits.
#[cfg(target_os = "linux")]
pub fn exit_with_parent() -> io::Result<()> {
    rustix::process::set_parent_process_death_signal(Some(Number::TERM))?;
    stop_if_orphaned()
}

/// Without a parent-death signal, a thread watches for the process to be reparented.
#[cfg(not(target_os = "linux"))]
pub fn exit_with_parent() -> io::Result<()> {
    let watch = || {
        while stop_if_orphaned().is_ok() {
            std::thread::sleep(std::time::Duration::from_millis(200));
        }
    };
    std::thread::Builder::new().name("parent watch".to_owned()).spawn(watch).map(drop)
}

/// The variable names the parent, which may have exited before this process could look at it.
fn stop_if_orphaned() -> io::Result<()> {
    if std::env::var(EXIT_WITH_PARENT).is_ok_and(|parent| parent != parent_id().to_string()) {
        kill_process(getpid(), Number::TERM)?;
    }
    Ok(())
}

/// Prepares a server that [`request_stop`] can reach, and that exits with this process.
pub(crate) fn make_stoppable(command: &mut Command) {
    command.stdin(Stdio::null()).env(EXIT_WITH_PARENT, std::process::id().to_string());
}

pub(crate) fn request_stop(process: &mut Child) {
    // The process may have exited already.
    let _ = kill_process(Pid::from_child(process), Number::TERM);
}
