#[cfg_attr(unix, path = "unix.rs")]
#[cfg_attr(windows, path = "windows.rs")]
mod system;

use std::io;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fd::AsFd;
use rustix::io::Errno;
use system::{SocketEnd, socket_pair};

/// A shutdown signal that interrupts sleeps and waits on listening sockets.
#[derive(Debug)]
pub(super) struct Shutdown {
    is_triggered: AtomicBool,
    /// Stays readable once the signal is triggered.
    read_end: SocketEnd,
    write_end: SocketEnd,
}

impl Shutdown {
    pub(super) fn new() -> io::Result<Self> {
        let (read_end, write_end) = socket_pair()?;
        Ok(Shutdown { is_triggered: AtomicBool::new(false), read_end, write_end })
    }

    pub(super) fn trigger(&self) {
        self.is_triggered.store(true, SeqCst);
        // Fails only if it was triggered before.
        let _ = self.write_end.shutdown(std::net::Shutdown::Both);
    }

    pub(super) fn is_triggered(&self) -> bool {
        self.is_triggered.load(SeqCst)
    }

    /// Waits until `socket` is readable; returns false on shutdown.
    pub(super) fn wait_for(&self, socket: &impl AsFd) -> bool {
        let mut both =
            [PollFd::new(socket, PollFlags::IN), PollFd::new(&self.read_end, PollFlags::IN)];
        self.poll(&mut both, None)
    }

    /// Sleeps; returns false on shutdown.
    pub(super) fn sleep(&self, duration: Duration) -> bool {
        self.poll(&mut [PollFd::new(&self.read_end, PollFlags::IN)], Some(duration))
    }

    fn poll(&self, sockets: &mut [PollFd<'_>], timeout: Option<Duration>) -> bool {
        let deadline = timeout.map(|timeout| Instant::now() + timeout);
        while !self.is_triggered() {
            let left = deadline.map(|deadline| deadline.saturating_duration_since(Instant::now()));
            let left = left.and_then(|left| Timespec::try_from(left).ok());
            match poll(sockets, left.as_ref()) {
                Err(Errno::INTR) => {}
                _ => break,
            }
        }
        !self.is_triggered()
    }
}
