//! The process between `oxkeeper` and the user's command.
//!
//! It starts the command in a new process group, and stops it with all its descendants when the
//! lease runs out or the socket to `oxkeeper` closes. They therefore stop in time even if
//! `oxkeeper` is paused or killed. The supervisor has its own process group and, on Linux, its own
//! name, so that signals meant for `oxkeeper` miss it.

use std::ffi::OsString;
use std::io::{self, IsTerminal};
use std::os::fd::AsFd;
use std::os::unix::net::UnixStream;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;
use std::time::{Duration, Instant};

use nix::errno::Errno;
use nix::sys::signal::{SigSet, Signal, kill, killpg};
use nix::unistd::{Pid, getpgid, getppid};
use rustix::process::{WaitOptions, WaitStatus};
use tokio::signal::unix::{SignalKind, signal};

use super::launch::{self, move_terminal};
use super::protocol::{self, Report, Request};
use super::unix::{self, KILL_WAIT, POLL, has_no_children, running, signal_exit_code};
use super::{Background, DEFAULT_GRACE, Exit, Policy, descendants};

/// Waiting for the command's descendants is reported after this time. If they are to be terminated
/// instead, they get this time first, so that a filter such as `tee` can write its last output.
const WAIT_NOTICE: Duration = Duration::from_secs(1);

enum Event {
    Request(Request),
    ParentGone,
    Command(WaitStatus),
    NoChildren,
}

pub(super) fn run(program: &OsString, args: &[OsString]) -> io::Result<()> {
    #[cfg(target_os = "linux")]
    let _ = rustix::thread::set_name(c"supervisor");
    let is_reaper = descendants::adopt_orphans();
    keep_exit_statuses()?;
    let socket = UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?);
    let parent_group = getpgid(Some(getppid()))?;
    let group = launch::new_group();
    let stdin = protocol::receive_fd(&socket)?;
    let Request::Spawn { lease, grace, policy } = protocol::receive(&socket)? else {
        return Ok(());
    };
    let stop_at = lease.map(|(_, deadline)| Instant::from(deadline));
    if stop_at.is_some_and(|at| Instant::now() >= at) {
        let exit = Exit { was_stopped: true, ..Exit::default() };
        return protocol::send(&socket, &Report::Exited(exit));
    }
    // Only a command that is the shell's whole job gets the terminal at once. Any other gets it
    // when it needs it, so that a calling script still gets Ctrl-C, and a pager later in a pipeline
    // keeps working.
    let is_whole_job = parent_group == getppid() && io::stdout().is_terminal();
    if let Some(group) = group.filter(|_| is_whole_job && io::stderr().is_terminal()) {
        move_terminal(|current| current == parent_group, group);
    }
    let command = match launch::spawn(program, args, &stdin, group, lease.map(|(token, _)| token)) {
        Ok(command) => command,
        Err(error) => {
            move_terminal(|current| Some(current) == group, parent_group);
            let errno = error.raw_os_error().unwrap_or(Errno::EINVAL as i32);
            return protocol::send(&socket, &Report::SpawnFailed { errno });
        }
    };
    // From here on errors are ignored: a vanished parent shows up as an event.
    let _ = SigSet::all().thread_block();
    drop(stdin);
    let group = group.unwrap_or(command);
    let _ = protocol::send(&socket, &Report::Spawned { group: group.as_raw() });
    let mut job = Job {
        socket: &socket,
        command,
        group,
        parent_group,
        policy,
        grace,
        stop_at,
        kill_at: None,
        terminate_at: None,
        notice_at: None,
        is_reaper,
        status: None,
        shutdown: None,
        is_cut_short: false,
        was_stopped: false,
        wants_terminal: false,
    };
    let (sender, events) = channel();
    if let Err(error) = start_threads(&socket, command, &sender) {
        job.signal_all(Signal::SIGKILL);
        return Err(error);
    }
    let exit = job.supervise(&events);
    job.return_terminal();
    protocol::send(&socket, &Report::Exited(exit))
}

/// Installs a handler for SIGCHLD. If the caller has left it ignored, the system discards the exit
/// statuses of children.
fn keep_exit_statuses() -> io::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build()?;
    runtime.block_on(async { signal(SignalKind::child()).map(drop) })
}

fn start_threads(socket: &UnixStream, command: Pid, sender: &Sender<Event>) -> io::Result<()> {
    let socket = socket.try_clone()?;
    let requests = sender.clone();
    let statuses = sender.clone();
    thread::Builder::new().spawn(move || {
        while let Ok(request) = protocol::receive(&socket) {
            let _ = requests.send(Event::Request(request));
        }
        let _ = requests.send(Event::ParentGone);
    })?;
    thread::Builder::new().spawn(move || {
        // This also reaps the command's orphans.
        while let Ok(Some((child, status))) = rustix::process::wait(WaitOptions::UNTRACED) {
            if child.as_raw_nonzero().get() == command.as_raw() {
                let _ = statuses.send(Event::Command(status));
            }
        }
        let _ = statuses.send(Event::NoChildren);
    })?;
    Ok(())
}

/// The command and its descendants.
struct Job<'a> {
    socket: &'a UnixStream,
    command: Pid,
    /// The process group in which the command has started.
    group: Pid,
    parent_group: Pid,
    policy: Policy,
    /// Between SIGTERM and SIGKILL when the lock is in doubt.
    grace: Duration,
    /// When the lock is in doubt.
    stop_at: Option<Instant>,
    kill_at: Option<Instant>,
    terminate_at: Option<Instant>,
    notice_at: Option<Instant>,
    /// Whether orphans are adopted. Otherwise only the group is known.
    is_reaper: bool,
    /// Set once the command has exited.
    status: Option<WaitStatus>,
    /// The signal with which the user has asked for an ordinary stop.
    shutdown: Option<Signal>,
    /// Whether `shutdown` came after the command's success, while its descendants did the rest of
    /// the job.
    is_cut_short: bool,
    was_stopped: bool,
    /// Whether the command is suspended until it gets the terminal.
    wants_terminal: bool,
}

impl Job<'_> {
    /// Returns when all have exited, are left running by policy, or cannot be killed.
    fn supervise(&mut self, events: &Receiver<Event>) -> Exit {
        let mut killed_at = None;
        loop {
            match events.recv_timeout(self.next_check()) {
                Ok(Event::Request(request)) => self.on_request(request),
                Ok(Event::ParentGone) => self.stop(),
                Ok(Event::Command(status)) => self.on_status(status),
                Ok(Event::NoChildren) | Err(_) => {}
            }
            let now = Instant::now();
            let is_due = |at: Option<Instant>| at.is_some_and(|at| now >= at);
            // This comes first: a command that exits after its lease has not succeeded under it.
            if is_due(self.stop_at) {
                self.stop();
            }
            if self.status.is_some() && (self.is_left_running() || self.is_empty()) {
                return self.exit();
            }
            if is_due(self.terminate_at) {
                self.terminate();
            }
            if is_due(self.kill_at) {
                killed_at.get_or_insert(now);
                descendants::kill_children(&[]);
                self.signal_all(Signal::SIGKILL);
            }
            // While the lock is held, even a process that cannot be killed is waited for.
            if self.was_stopped && is_due(killed_at.map(|at| at + KILL_WAIT)) {
                return self.exit();
            }
            if is_due(self.notice_at) {
                self.notice_at = None;
                let processes = running(&descendants::list(&[]));
                let _ = protocol::send(self.socket, &Report::Waiting(processes));
            }
            let is_parent = |current| current == self.parent_group;
            if self.wants_terminal && move_terminal(is_parent, self.command_group()) {
                self.wants_terminal = false;
                self.signal_group(Signal::SIGCONT);
            }
        }
    }

    fn next_check(&self) -> Duration {
        let now = Instant::now();
        let stop_at = self.stop_at.filter(|_| !self.was_stopped);
        let times = [self.kill_at, stop_at, self.terminate_at, self.notice_at];
        let due = times.into_iter().flatten().min().map(|at| at.saturating_duration_since(now));
        let due = due.unwrap_or(Duration::MAX);
        let is_killed = self.kill_at.is_some_and(|at| now >= at);
        let polls_group = self.status.is_some() && !self.is_reaper;
        if is_killed {
            POLL
        } else if polls_group || self.wants_terminal {
            due.min(POLL)
        } else {
            due
        }
    }

    fn on_request(&mut self, request: Request) {
        match request {
            Request::Extend(deadline) => self.stop_at = Some(deadline.into()),
            Request::Forward(number) => {
                if let Ok(signal) = Signal::try_from(number) {
                    self.forward(signal);
                }
            }
            Request::Stop => self.stop(),
            Request::Spawn { .. } => {}
        }
    }

    fn forward(&mut self, signal: Signal) {
        let kind = unix::Signal(signal);
        match self.status {
            None => self.signal_group(signal),
            // A shell's background jobs ignore SIGINT and SIGQUIT.
            Some(_) if kind.is_shutdown() => self.terminate(),
            Some(_) => self.signal_all(signal),
        }
        if kind.is_termination() {
            self.signal_group(Signal::SIGCONT);
        }
        if kind.is_shutdown() && self.shutdown.replace(signal).is_none() && !self.was_stopped {
            self.is_cut_short = self.policy.background == Background::Await
                && self.status.and_then(WaitStatus::exit_status) == Some(0);
            self.kill_at = self.policy.kill_after.map(|time| Instant::now() + time);
        }
    }

    fn on_status(&mut self, status: WaitStatus) {
        match status.stopping_signal().map(Signal::try_from) {
            Some(Ok(Signal::SIGTTIN | Signal::SIGTTOU)) => self.wants_terminal = true,
            // Ctrl-Z would leave the lock held and the terminal without a reader.
            Some(Ok(Signal::SIGTSTP)) => self.signal_group(Signal::SIGCONT),
            Some(_) => {}
            None => self.on_exit(status),
        }
    }

    /// Decides about the descendants, which still rely on the lock.
    fn on_exit(&mut self, status: WaitStatus) {
        let now = Instant::now();
        self.status = Some(status);
        self.wants_terminal = false;
        self.return_terminal();
        if self.was_stopped || self.is_left_running() || self.is_empty() {
            return;
        }
        self.notice_at = Some(now + WAIT_NOTICE);
        let _ = protocol::send(self.socket, &Report::CommandEnded);
        let killer = status.terminating_signal();
        match self.shutdown {
            // The group has had its SIGTERM, and many programs take a second one as an order to abort.
            Some(Signal::SIGTERM) => {
                self.signal_others(Signal::SIGTERM);
                self.signal_others(Signal::SIGCONT);
            }
            Some(_) => self.terminate(),
            None if killer.is_none() && self.policy.background == Background::Await => {}
            None => {
                // The terminal sends these past `oxkeeper`.
                let from_terminal =
                    [Signal::SIGINT, Signal::SIGHUP].map(|signal| Some(signal as i32));
                let default = (!from_terminal.contains(&killer)).then_some(DEFAULT_GRACE);
                let start = if killer.is_none() { now + WAIT_NOTICE } else { now };
                self.terminate_at = Some(start);
                self.notice_at = Some(start + WAIT_NOTICE);
                self.kill_at = self.policy.kill_after.or(default).map(|time| start + time);
            }
        }
    }

    fn is_left_running(&self) -> bool {
        let has_finished = self.status.is_some_and(|status| status.exited());
        let is_undisturbed = self.shutdown.is_none() && !self.was_stopped;
        self.policy.background == Background::Leave && has_finished && is_undisturbed
    }

    fn is_empty(&self) -> bool {
        if self.is_reaper {
            has_no_children()
        } else {
            killpg(self.group, None) == Err(Errno::ESRCH)
        }
    }

    fn exit(&self) -> Exit {
        let request = self.shutdown.filter(|_| self.is_cut_short).map(|signal| signal as i32);
        let killer = self.status.and_then(WaitStatus::terminating_signal).or(request);
        let code = self.status.and_then(WaitStatus::exit_status).map(|code| code as u8);
        let has_survivors = self.was_stopped && !self.is_empty();
        Exit {
            code: killer.map(signal_exit_code).or(code).unwrap_or(1),
            was_stopped: self.was_stopped,
            was_interrupted: killer == Some(Signal::SIGINT as i32),
            survivors: has_survivors.then(|| running(&descendants::list(&[]))),
        }
    }

    fn stop(&mut self) {
        if !std::mem::replace(&mut self.was_stopped, true) {
            let now = Instant::now();
            let latest = self.stop_at.map_or(now, |at| at.min(now)) + self.grace;
            self.kill_at = Some(self.kill_at.map_or(latest, |at| at.min(latest)));
            self.notice_at = None;
            self.terminate();
        }
    }

    fn terminate(&mut self) {
        self.terminate_at = None;
        self.signal_all(Signal::SIGTERM);
        self.signal_all(Signal::SIGCONT);
    }

    /// The command's process group, which may be one that it has made itself.
    fn command_group(&self) -> Pid {
        let own = self.status.is_none().then(|| getpgid(Some(self.command)).ok()).flatten();
        own.filter(|group| *group == self.command).unwrap_or(self.group)
    }

    fn signal_group(&self, signal: Signal) {
        let group = self.command_group();
        let is_alive = self.status.is_none() && getpgid(Some(self.command)) == Ok(group);
        if is_alive || descendants::may_have_group(&descendants::list(&[]), group) {
            let _ = killpg(group, signal);
        }
    }

    /// Signals the descendants that have left the command's group.
    fn signal_others(&self, signal: Signal) {
        let group = self.command_group();
        for process in descendants::list(&[]).iter().filter(|process| process.group != group) {
            let _ = kill(process.id, signal);
        }
    }

    fn signal_all(&self, signal: Signal) {
        self.signal_group(signal);
        self.signal_others(signal);
    }

    fn return_terminal(&self) {
        move_terminal(
            |current| current == self.group || current == self.command,
            self.parent_group,
        );
    }
}
