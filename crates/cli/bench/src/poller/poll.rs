//! Level-triggered readiness with poll, for systems without epoll.

use std::io;
use std::net::TcpStream;

use rustix::event::{PollFd, PollFlags, Timespec, poll};

use crate::connection::Connection;
use crate::engine::Ready;

/// Keeps no state: each wait asks the connections what they wait for.
pub struct Poller;

impl Poller {
    pub fn new() -> io::Result<Self> {
        Ok(Poller)
    }

    pub fn add(&self, _: usize, _: &TcpStream) -> io::Result<()> {
        Ok(())
    }

    pub fn set_blocked(&self, _: usize, _: &TcpStream, _: bool) -> io::Result<()> {
        Ok(())
    }

    pub fn wait(&self, all: &[Option<Connection>], timeout: &Timespec, ready: &mut Vec<Ready>) {
        let open = all.iter().enumerate().filter_map(|(index, connection)| {
            let connection = connection.as_ref()?;
            let out = if connection.blocked { PollFlags::OUT } else { PollFlags::empty() };
            Some((index, PollFd::new(connection.stream(), PollFlags::IN | out)))
        });
        let (indexes, mut sockets): (Vec<_>, Vec<_>) = open.unzip();
        // An interrupted wait is an empty one.
        let _ = poll(&mut sockets, Some(timeout));
        let found =
            indexes.into_iter().zip(&sockets).filter(|(_, socket)| !socket.revents().is_empty());
        ready.extend(found.map(|(index, socket)| Ready {
            index,
            is_readable:
                socket.revents().intersects(PollFlags::IN | PollFlags::ERR | PollFlags::HUP),
        }));
    }
}
