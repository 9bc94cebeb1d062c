#[cfg_attr(unix, path = "unix.rs")]
#[cfg_attr(windows, path = "windows.rs")]
mod system;

use std::io;
use std::net::Shutdown;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fd::AsFd;
use rustix::io::Errno;
use system::{Wire, wire};

/// The word that it is over. It ends every wait for a listening socket.
#[derive(Debug)]
pub(super) struct Quit {
    is_said: AtomicBool,
    /// Readable for ever once it is said.
    heard: Wire,
    mouth: Wire,
}

impl Quit {
    pub(super) fn new() -> io::Result<Self> {
        let (heard, mouth) = wire()?;
        Ok(Quit { is_said: AtomicBool::new(false), heard, mouth })
    }

    pub(super) fn say(&self) {
        self.is_said.store(true, SeqCst);
        // Fails only if it was done already.
        let _ = self.mouth.shutdown(Shutdown::Both);
    }

    pub(super) fn is_said(&self) -> bool {
        self.is_said.load(SeqCst)
    }

    /// Waits until `socket` has something; `false` when it is over.
    pub(super) fn wait_for(&self, socket: &impl AsFd) -> bool {
        let mut both =
            [PollFd::new(socket, PollFlags::IN), PollFd::new(&self.heard, PollFlags::IN)];
        self.poll(&mut both, None)
    }

    /// Lets time pass; `false` when it is over.
    pub(super) fn sleep(&self, duration: Duration) -> bool {
        self.poll(&mut [PollFd::new(&self.heard, PollFlags::IN)], Some(duration))
    }

    fn poll(&self, sockets: &mut [PollFd<'_>], patience: Option<Duration>) -> bool {
        let deadline = patience.map(|patience| Instant::now() + patience);
        while !self.is_said() {
            let left = deadline.map(|deadline| deadline.saturating_duration_since(Instant::now()));
            let left = left.and_then(|left| Timespec::try_from(left).ok());
            match poll(sockets, left.as_ref()) {
                Err(Errno::INTR) => {}
                _ => break,
            }
        }
        !self.is_said()
    }
}
