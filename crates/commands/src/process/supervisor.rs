//! The process between `oxkeeper` and the user's command.
//!
//! It starts the command as the leader of a new process group, and stops that group when the lease
//! runs out or the socket to `oxkeeper` closes. The command therefore stops in time even if
//! `oxkeeper` is paused or killed. The supervisor has its own process group and, on Linux, its own
//! name, so that signals meant for `oxkeeper` miss it.

use std::ffi::OsString;
use std::fs::File;
use std::io;
use std::os::fd::AsFd;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;
use std::time::{Duration, Instant};

use nix::errno::Errno;
use nix::sys::signal::{SigSet, Signal, killpg};
use nix::unistd::{Pid, getpgid, getppid, tcgetpgrp, tcsetpgrp};
use rustix::process::{WaitOptions, WaitStatus};

use super::protocol::{self, Report, Request};
use super::unix::{self, signal_exit_code};
use super::{Exit, TOKEN_VARIABLE};

/// How often conditions without an event are checked: an empty group, a free terminal.
const POLL: Duration = Duration::from_millis(20);
/// A killed process can linger in the kernel, or as a zombie of another parent.
const KILL_WAIT: Duration = Duration::from_millis(500);

enum Event {
    Request(Request),
    ParentGone,
    Command(WaitStatus),
}

pub(super) fn run(program: &OsString, args: &[OsString]) -> io::Result<()> {
    #[cfg(target_os = "linux")]
    {
        // Both are optional. As a subreaper it sees at once when the group is empty.
        let _ = rustix::thread::set_name(c"supervisor");
        let _ = rustix::process::set_child_subreaper(Some(rustix::process::getpid()));
    }
    let socket = UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?);
    let parent_group = getpgid(Some(getppid()))?;
    let stdin = protocol::receive_fd(&socket)?;
    let Request::Spawn { lease, grace } = protocol::receive(&socket)? else { return Ok(()) };
    let stop_at = lease.map(|(_, deadline)| Instant::from(deadline));
    if stop_at.is_some_and(|at| Instant::now() >= at) {
        return protocol::send(&socket, &Report::Exited(Exit { code: 0, was_stopped: true }));
    }
    let mut command = Command::new(program);
    command.args(args).stdin(stdin).process_group(0);
    command.envs(lease.map(|(token, _)| (TOKEN_VARIABLE, token.to_string())));
    let pid = match command.spawn() {
        Ok(child) => child.id().cast_signed(),
        Err(error) => {
            let errno = error.raw_os_error().unwrap_or(Errno::EINVAL as i32);
            return protocol::send(&socket, &Report::SpawnFailed { errno });
        }
    };
    // This closes the supervisor's copy of standard input.
    drop(command);
    // From here on errors are ignored: a vanished parent shows up as an event.
    let _ = SigSet::all().thread_block();
    let _ = protocol::send(&socket, &Report::Spawned { pid });
    let mut group = Group {
        id: Pid::from_raw(pid),
        parent_group,
        grace,
        stop_at,
        kill_at: None,
        was_stopped: false,
        was_interrupted: false,
        wants_terminal: false,
    };
    let (sender, events) = channel();
    if let Err(error) = start_threads(&socket, pid, &sender) {
        group.signal(Signal::SIGKILL);
        return Err(error);
    }
    let exit = group.supervise(&events);
    group.move_terminal(group.id, parent_group);
    protocol::send(&socket, &Report::Exited(exit))
}

fn start_threads(socket: &UnixStream, pid: i32, sender: &Sender<Event>) -> io::Result<()> {
    let (socket, requests, statuses) = (socket.try_clone()?, sender.clone(), sender.clone());
    thread::Builder::new().spawn(move || {
        while let Ok(request) = protocol::receive(&socket) {
            let _ = requests.send(Event::Request(request));
        }
        let _ = requests.send(Event::ParentGone);
    })?;
    thread::Builder::new().spawn(move || {
        // This also reaps the command's orphans.
        while let Ok(Some((child, status))) = rustix::process::wait(WaitOptions::UNTRACED) {
            if child.as_raw_nonzero().get() == pid {
                let _ = statuses.send(Event::Command(status));
            }
        }
    })?;
    Ok(())
}

/// The command's process group.
struct Group {
    id: Pid,
    parent_group: Pid,
    grace: Duration,
    /// When the lock is in doubt.
    stop_at: Option<Instant>,
    /// Set once SIGTERM has been sent.
    kill_at: Option<Instant>,
    was_stopped: bool,
    /// Whether a termination signal was forwarded.
    was_interrupted: bool,
    /// Whether it is suspended until it gets the terminal.
    wants_terminal: bool,
}

impl Group {
    /// Returns when the command has exited. If it did not exit of its own accord, the rest of its
    /// group has exited too.
    fn supervise(&mut self, events: &Receiver<Event>) -> Exit {
        let mut code = None;
        loop {
            match events.recv_timeout(self.next_check(code.is_some())) {
                Ok(Event::Request(request)) => self.on_request(request),
                Ok(Event::ParentGone) => self.stop(),
                Ok(Event::Command(status)) => code = self.on_status(status),
                Err(_) => {}
            }
            let now = Instant::now();
            // This comes first: a command that exits after its lease has not succeeded under it.
            if self.stop_at.is_some_and(|at| now >= at) {
                self.stop();
            }
            if let Some(code) = code {
                let is_done = |at| killpg(self.id, None).is_err() || now >= at + KILL_WAIT;
                if self.kill_at.is_none_or(is_done) {
                    return Exit { code, was_stopped: self.was_stopped };
                }
            }
            if self.kill_at.is_some_and(|at| now >= at) {
                self.signal(Signal::SIGKILL);
            }
            if self.wants_terminal && self.move_terminal(self.parent_group, self.id) {
                self.wants_terminal = false;
                self.signal(Signal::SIGCONT);
            }
        }
    }

    fn next_check(&self, has_exited: bool) -> Duration {
        let now = Instant::now();
        let due = self.kill_at.or(self.stop_at).map(|at| at.saturating_duration_since(now));
        let due = due.unwrap_or(Duration::MAX);
        let is_killed = self.kill_at.is_some() && due.is_zero();
        match (is_killed, has_exited || self.wants_terminal) {
            (true, _) => POLL,
            (false, true) => due.min(POLL),
            (false, false) => due,
        }
    }

    fn on_request(&mut self, request: Request) {
        match request {
            Request::Extend(deadline) => self.stop_at = Some(deadline.into()),
            Request::Forward(number) => {
                let Ok(signal) = Signal::try_from(number) else { return };
                self.signal(signal);
                if unix::Signal(signal).is_termination() {
                    self.was_interrupted = true;
                    self.signal(Signal::SIGCONT);
                }
            }
            Request::Stop => self.stop(),
            Request::Spawn { .. } => {}
        }
    }

    /// Returns the exit code if the command has exited.
    fn on_status(&mut self, status: WaitStatus) -> Option<u8> {
        match status.stopping_signal().map(Signal::try_from) {
            Some(Ok(Signal::SIGTTIN | Signal::SIGTTOU)) => self.wants_terminal = true,
            // Ctrl-Z would leave the lock held and the terminal without a reader.
            Some(Ok(Signal::SIGTSTP)) => self.signal(Signal::SIGCONT),
            _ => {}
        }
        let killed = status.terminating_signal().map(signal_exit_code);
        let code = killed.or(status.exit_status().map(|code| code as u8))?;
        if killed.is_some() || self.was_interrupted {
            // The command had no chance to wait for its children, which still rely on the lock.
            self.terminate();
        }
        Some(code)
    }

    fn stop(&mut self) {
        self.was_stopped = true;
        self.terminate();
    }

    fn terminate(&mut self) {
        if self.kill_at.is_none() {
            let now = Instant::now();
            self.kill_at = Some(self.stop_at.map_or(now, |at| at.min(now)) + self.grace);
            self.signal(Signal::SIGTERM);
            self.signal(Signal::SIGCONT);
        }
    }

    fn signal(&self, signal: Signal) {
        // The group may be empty.
        let _ = killpg(self.id, signal);
    }

    /// Changes the terminal's foreground group if that is `from`. The command gets the terminal
    /// only when it needs it, so that a pager later in a pipeline keeps working.
    fn move_terminal(&self, from: Pid, to: Pid) -> bool {
        let Ok(terminal) = File::open("/dev/tty") else { return false };
        tcgetpgrp(&terminal) == Ok(from) && tcsetpgrp(&terminal, to).is_ok()
    }
}
