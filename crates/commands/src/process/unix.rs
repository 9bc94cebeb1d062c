//! Signals, and `oxkeeper`'s side of the [supervisor](super::supervisor).

use std::ffi::{OsStr, OsString};
use std::future::poll_fn;
use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::{Command, ExitCode, ExitStatus};
use std::task::Poll;
use std::thread;
use std::time::{Duration, Instant};

use nix::sys::signal::Signal::{
    SIGALRM, SIGHUP, SIGINT, SIGKILL, SIGQUIT, SIGTERM, SIGTSTP, SIGUSR1, SIGUSR2, SIGWINCH,
};
use nix::sys::signal::killpg;
use nix::unistd::Pid;
use recipes::Lease;
use tokio::signal::unix::{self as tokio_signal, SignalKind};
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

use super::protocol::{self, Report, Request};
use super::{Exit, spawn_failure, supervisor};
use crate::failure::{Failure, exit_code};

/// The first argument of a supervisor process.
const SUPERVISE: &str = "--supervise";
/// The grace period of a command that holds no lock.
const DEFAULT_GRACE: Duration = Duration::from_secs(10);

/// Runs the supervisor if this process was started as one.
pub fn run_supervisor_if_requested() -> Option<ExitCode> {
    let mut args = std::env::args_os().skip(1);
    args.next().filter(|first| first == SUPERVISE)?;
    let program = args.next()?;
    // It fails only when its parent is gone, or notices by the closed socket.
    let result = supervisor::run(&program, &args.collect::<Vec<_>>());
    Some(if result.is_ok() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Signal(pub(super) nix::sys::signal::Signal);

impl Signal {
    /// Whether it asks a service to shut down. SIGHUP conventionally asks it to reload.
    pub fn is_shutdown(self) -> bool {
        matches!(self.0, SIGTERM | SIGINT | SIGQUIT)
    }

    pub fn is_termination(self) -> bool {
        self.is_shutdown() || self.0 == SIGHUP
    }

    pub fn exit_code(self) -> u8 {
        signal_exit_code(self.0 as i32)
    }
}

pub(super) fn signal_exit_code(signal: i32) -> u8 {
    exit_code::SIGNAL_BASE.wrapping_add(signal as u8)
}

pub(crate) struct Signals(Vec<(Signal, tokio_signal::Signal)>);

impl Signals {
    /// The signals that are forwarded to a command. SIGTSTP is caught too: a suspended holder would
    /// lose its lock.
    pub fn register() -> Result<Self, Failure> {
        Self::of(&[SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGALRM, SIGWINCH, SIGTSTP])
    }

    pub fn register_termination() -> Result<Self, Failure> {
        Self::of(&[SIGHUP, SIGINT, SIGQUIT, SIGTERM])
    }

    fn of(signals: &[nix::sys::signal::Signal]) -> Result<Self, Failure> {
        let wanted = signals.iter().filter(|signal| **signal != SIGHUP || !is_under_nohup());
        let streams = wanted.map(|&signal| {
            Ok((Signal(signal), tokio_signal::signal(SignalKind::from_raw(signal as i32))?))
        });
        let failed = |error: io::Error| Failure::new(format!("cannot handle signals: {error}"));
        streams.collect::<io::Result<_>>().map(Signals).map_err(failed)
    }

    /// Cancel safe.
    pub async fn next(&mut self) -> Signal {
        poll_fn(|context| {
            let mut streams = self.0.iter_mut();
            let ready = streams.find_map(|(signal, stream)| {
                matches!(stream.poll_recv(context), Poll::Ready(Some(()))).then_some(*signal)
            });
            ready.map_or(Poll::Pending, Poll::Ready)
        })
        .await
    }
}

/// Whether SIGHUP is ignored. Only Linux reveals that without changing it.
fn is_under_nohup() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    mask.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok()).is_some_and(|it| it & 1 != 0)
}

/// A supervisor process that has not started its command yet. It exits when this is dropped.
pub(crate) struct Supervisor {
    socket: UnixStream,
    process: std::process::Child,
    program: OsString,
}

impl Supervisor {
    /// `command` must not be empty.
    pub fn start(command: &[OsString]) -> Result<Self, Failure> {
        let start = || {
            let (socket, theirs) = UnixStream::pair()?;
            let mut supervisor = Command::new(std::env::current_exe()?);
            supervisor.arg0("supervisor").arg(SUPERVISE).args(command);
            let process = supervisor.stdin(OwnedFd::from(theirs)).process_group(0).spawn()?;
            protocol::send_fd(&socket, io::stdin().as_fd())?;
            Ok(Supervisor { socket, process, program: command[0].clone() })
        };
        start().map_err(|error| supervisor_failure(&error))
    }

    /// Starts the command, with a fencing token and a lease if it runs under a lock.
    pub fn spawn(self, lock: Option<(i64, Lease)>) -> Result<Child, Failure> {
        let Supervisor { socket, mut process, program } = self;
        let grace = lock.map_or(DEFAULT_GRACE, |(_, lease)| grace(lease));
        let lease = lock.map(|(token, lease)| (token, lease.in_doubt_at.into()));
        let (sender, reports) = unbounded_channel();
        let start = || {
            let reader = socket.try_clone()?;
            thread::Builder::new().spawn(move || {
                while let Ok(report) = protocol::receive(&reader) {
                    let _ = sender.send(report);
                }
                let _ = process.wait();
            })?;
            protocol::send(&socket, &Request::Spawn { lease, grace })
        };
        start().map_err(|error| supervisor_failure(&error))?;
        Ok(Child { socket, reports, program, grace, group: None, kill_at: None })
    }
}

/// The time between terminating and killing a command: a sixth of the session timeout, which
/// leaves a twelfth before the session can expire.
fn grace(lease: Lease) -> Duration {
    (lease.expires_at - lease.in_doubt_at) * 2 / 3
}

fn supervisor_failure(error: &io::Error) -> Failure {
    Failure::new(format!("cannot start the supervisor process: {error}"))
}

/// A supervised command. If the supervisor is paused or killed, this kills the command itself.
pub(crate) struct Child {
    socket: UnixStream,
    reports: UnboundedReceiver<Report>,
    program: OsString,
    grace: Duration,
    group: Option<Pid>,
    kill_at: Option<Instant>,
}

impl Child {
    /// Cancel safe.
    pub async fn wait(&mut self) -> Result<Exit, Failure> {
        loop {
            let kill_at = self.kill_at.unwrap_or_else(Instant::now);
            let report = tokio::select! {
                biased;
                report = self.reports.recv() => report,
                () = tokio::time::sleep_until(kill_at.into()), if self.kill_at.is_some() => {
                    self.kill_at = None;
                    self.kill();
                    continue;
                }
            };
            match report {
                Some(Report::Spawned { pid }) => self.group = Some(Pid::from_raw(pid)),
                Some(Report::Exited(exit)) => return Ok(exit),
                Some(Report::SpawnFailed { errno }) => {
                    return Err(spawn_failure(&self.program, &io::Error::from_raw_os_error(errno)));
                }
                None => {
                    self.kill();
                    return Err(Failure::new(
                        "the supervisor process died; the command was killed",
                    ));
                }
            }
        }
    }

    pub fn forward(&mut self, signal: Signal) {
        if signal.0 != SIGTSTP {
            self.send(&Request::Forward(signal.0 as i32));
        }
    }

    pub fn extend(&mut self, lease: Lease) {
        self.send(&Request::Extend(lease.in_doubt_at.into()));
    }

    /// Terminates the command, and kills it after the grace period.
    pub fn stop(&mut self) {
        self.kill_at = Some(Instant::now() + self.grace);
        self.send(&Request::Stop);
    }

    fn send(&self, request: &Request) {
        // `wait` reports a supervisor that has exited.
        let _ = protocol::send(&self.socket, request);
    }

    fn kill(&self) {
        if let Some(group) = self.group {
            let _ = killpg(group, SIGKILL);
        }
    }
}

/// `sh -c` in a new process group.
pub(super) fn shell(line: &OsStr) -> Command {
    let mut command = Command::new("/bin/sh");
    command.arg("-c").arg(line).process_group(0);
    command
}

pub(super) fn kill_tree(pid: u32) {
    // The group may be empty.
    let _ = killpg(Pid::from_raw(pid.cast_signed()), SIGKILL);
}

pub(super) fn exit_code(status: ExitStatus) -> u8 {
    status.signal().map_or(status.code().unwrap_or(1) as u8, signal_exit_code)
}
