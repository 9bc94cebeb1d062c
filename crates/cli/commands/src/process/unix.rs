//! Signals, and `oxkeeper`'s side of the [supervisor](super::supervisor).

use std::ffi::{OsStr, OsString};
use std::future::poll_fn;
use std::io::{self, IsTerminal};
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::{Command, ExitCode, ExitStatus};
use std::task::Poll;
use std::thread;
use std::time::{Duration, Instant};

use command_line::{Failure, Output, exit_code};
use nix::sys::signal::Signal::{
    SIGALRM, SIGCONT, SIGHUP, SIGINT, SIGKILL, SIGQUIT, SIGTERM, SIGTSTP, SIGUSR1, SIGUSR2,
    SIGWINCH,
};
use nix::sys::signal::{kill, killpg};
use nix::unistd::Pid;
use recipes::Lease;
use rustix::process::{WaitId, WaitIdOptions, WaitOptions};
use tokio::signal::unix::{self as tokio_signal, SignalKind};
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

use super::descendants::{self, Process};
use super::protocol::{self, Report, Request};
use super::{
    Background, DEFAULT_GRACE, Exit, Policy, Processes, Progress, spawn_failure, supervisor,
};

/// The first argument of a supervisor process.
pub(super) const SUPERVISE: &str = "--supervise";
/// How often conditions without an event are checked: an empty group, a free terminal.
pub(super) const POLL: Duration = Duration::from_millis(20);
/// A killed process can linger in the kernel, or as a zombie of another parent.
pub(super) const KILL_WAIT: Duration = Duration::from_secs(2);
/// How many process ids a message names.
const IDS_MAX: usize = 8;

/// Runs the supervisor if this process was started as one.
pub fn run_supervisor_if_requested() -> Option<ExitCode> {
    let mut args = std::env::args_os().skip(1);
    args.next().filter(|first| first == SUPERVISE)?;
    // Without a command it only founds a process group.
    let Some(program) = args.next() else { return Some(ExitCode::SUCCESS) };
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

pub(crate) struct Signals {
    streams: Vec<(Signal, tokio_signal::Signal)>,
    /// The signals that the caller has left ignored.
    ignored: Ignored,
}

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
        let ignored = Ignored::read();
        let wanted =
            signals.iter().filter(|signal| **signal != SIGHUP || !ignored.contains(SIGHUP));
        let streams = wanted.map(|&signal| {
            Ok((Signal(signal), tokio_signal::signal(SignalKind::from_raw(signal as i32))?))
        });
        let failed = |error: io::Error| Failure::new(format!("cannot handle signals: {error}"));
        streams
            .collect::<io::Result<_>>()
            .map(|streams| Signals { streams, ignored })
            .map_err(failed)
    }

    /// Discards from now on the signals that the command inherits as ignored.
    pub fn discard_ignored(&mut self) {
        self.streams.retain(|(signal, _)| !self.ignored.contains(signal.0));
    }

    /// Waits for the next signal. Cancel safe.
    pub async fn next(&mut self) -> Signal {
        poll_fn(|context| {
            let mut streams = self.streams.iter_mut();
            let ready = streams.find_map(|(signal, stream)| {
                matches!(stream.poll_recv(context), Poll::Ready(Some(()))).then_some(*signal)
            });
            ready.map_or(Poll::Pending, Poll::Ready)
        })
        .await
    }
}

/// The ignored signals. Only Linux reveals them without changing them.
struct Ignored(u64);

impl Ignored {
    fn read() -> Self {
        let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
        let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
        Ignored(mask.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok()).unwrap_or(0))
    }

    fn contains(&self, signal: nix::sys::signal::Signal) -> bool {
        self.0 >> (signal as i32 - 1) & 1 != 0
    }
}

/// At a terminal, ends this process by SIGINT. After an exit code a shell would go on with its
/// loop or script.
pub(crate) fn exit_as_interrupted() {
    if io::stdin().is_terminal() || io::stderr().is_terminal() {
        // Only `exec` removes the handler.
        let _ = Command::new("/bin/sh").args(["-c", "kill -INT $$; exit 130"]).exec();
    }
}

/// Reaps exited children, such as the adopted orphans of a `--check` command.
pub(crate) fn reap_orphans() {
    while let Ok(Some(_)) = rustix::process::wait(WaitOptions::NOHANG) {}
}

/// Whether this process has no children. It reaps none.
pub(super) fn has_no_children() -> bool {
    let options = WaitIdOptions::EXITED | WaitIdOptions::NOHANG | WaitIdOptions::NOWAIT;
    let found = rustix::process::waitid(WaitId::All, options);
    found.is_err_and(|error| error == rustix::io::Errno::CHILD)
}

pub(super) fn running(processes: &[Process]) -> Processes {
    let ids =
        processes.iter().filter(|process| !process.is_zombie).map(|process| process.id.as_raw());
    Processes { count: ids.clone().count(), ids: ids.take(IDS_MAX).collect() }
}

/// A supervisor process that has not started its command yet. It exits when this is dropped.
pub(crate) struct Supervisor {
    socket: UnixStream,
    process: std::process::Child,
    program: OsString,
    strangers: Vec<Pid>,
}

impl Supervisor {
    /// `command` must not be empty. It inherits the signals that are ignored now, so this comes
    /// before [`Signals::register`].
    pub fn start_with(
        command: &[OsString],
        set_variables: impl FnOnce(&mut Command),
    ) -> Result<Self, Failure> {
        let inherited = if has_no_children() { Vec::new() } else { descendants::list(&[]) };
        let strangers = inherited.iter().map(|process| process.id).collect();
        // If the supervisor is killed, the command's processes come here.
        descendants::adopt_orphans();
        let start = || {
            let (socket, theirs) = UnixStream::pair()?;
            let mut supervisor = Command::new(std::env::current_exe()?);
            set_variables(supervisor.arg0("supervisor").arg(SUPERVISE).args(command));
            let process = supervisor.stdin(OwnedFd::from(theirs)).process_group(0).spawn()?;
            protocol::send_fd(&socket, io::stdin().as_fd())?;
            Ok(Supervisor { socket, process, program: command[0].clone(), strangers })
        };
        start().map_err(|error| supervisor_failure(&error))
    }

    /// Starts the command, with a fencing token and a lease if it runs under a lock.
    pub fn spawn(
        self,
        lock: Option<(i64, Lease)>,
        policy: Policy,
        output: Output,
    ) -> Result<Child, Failure> {
        let Supervisor { socket, mut process, program, strangers } = self;
        let supervisor = Pid::from_raw(process.id().cast_signed());
        let grace =
            lock.map_or(policy.kill_after.unwrap_or(DEFAULT_GRACE), |(_, lease)| grace(lease));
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
            protocol::send(&socket, &Request::Spawn { lease, grace, policy })
        };
        start().map_err(|error| supervisor_failure(&error))?;
        Ok(Child {
            socket,
            reports,
            program,
            supervisor,
            strangers,
            policy,
            output,
            grace,
            group: None,
            is_shutting_down: false,
            kill_at: None,
        })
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
    supervisor: Pid,
    /// Children that this process had before it became `oxkeeper`.
    strangers: Vec<Pid>,
    policy: Policy,
    output: Output,
    grace: Duration,
    group: Option<Pid>,
    /// Whether a signal has asked the command to stop.
    is_shutting_down: bool,
    kill_at: Option<Instant>,
}

impl Child {
    /// Waits until the command or its last descendant exits. Cancel safe.
    pub async fn progress(&mut self) -> Result<Progress, Failure> {
        loop {
            let kill_at = self.kill_at.unwrap_or_else(Instant::now);
            let report = tokio::select! {
                biased;
                report = self.reports.recv() => report,
                () = tokio::time::sleep_until(kill_at.into()), if self.kill_at.is_some() => {
                    self.kill_at = None;
                    self.kill();
                    let _ = kill(self.supervisor, SIGCONT);
                    continue;
                }
            };
            match report {
                Some(Report::Spawned { group }) => self.group = Some(Pid::from_raw(group)),
                Some(Report::CommandEnded) => return Ok(Progress::CommandEnded),
                Some(Report::Waiting(processes)) => self.report_waiting(&processes),
                Some(Report::Exited(exit)) => return Ok(Progress::Exited(exit)),
                Some(Report::SpawnFailed { errno }) => {
                    return Err(spawn_failure(&self.program, &io::Error::from_raw_os_error(errno)));
                }
                None => {
                    let result = self.kill_and_wait().stop_result();
                    return Err(Failure::new(format!("the supervisor process died; {result}")));
                }
            }
        }
    }

    fn report_waiting(&self, processes: &Processes) {
        let advice = match self.policy.background {
            Background::Await if !self.is_shutting_down => " (--leave-background does not wait)",
            _ => " to stop (--kill-after sets a limit)",
        };
        self.output.note(&format!("the command has exited; waiting for {processes}{advice}"));
    }

    pub fn forward(&mut self, signal: Signal) {
        self.is_shutting_down |= signal.is_shutdown();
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

    /// Kills the command and its descendants, and returns the processes that were found.
    fn kill(&self) -> Processes {
        let mut found = descendants::list(&self.strangers);
        if let Some(group) = self.group.filter(|group| descendants::may_have_group(&found, *group))
        {
            let _ = killpg(group, SIGKILL);
        }
        found.retain(|process| process.id != self.supervisor);
        for process in &found {
            let _ = kill(process.id, SIGKILL);
        }
        running(&found)
    }

    fn kill_and_wait(&self) -> Exit {
        let deadline = Instant::now() + KILL_WAIT;
        // One listing can miss a process whose parent exits meanwhile.
        let mut was_empty = false;
        loop {
            // A round that began in time is followed by one that sees its result, however long it took.
            let is_last_round = Instant::now() >= deadline;
            descendants::reap_children();
            let has_children = descendants::kill_children(&self.strangers);
            let left = self.kill();
            let is_empty = left.count == 0 && !has_children;
            if is_empty && was_empty || !is_empty && is_last_round {
                return Exit { survivors: (!is_empty).then_some(left), ..Exit::default() };
            }
            was_empty = is_empty;
            thread::sleep(POLL);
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

/// The name of the effective user, or its number if it has none, as in many containers.
pub(crate) fn user_name() -> String {
    let id = nix::unistd::geteuid();
    nix::unistd::User::from_uid(id).ok().flatten().map_or_else(|| id.to_string(), |user| user.name)
}
