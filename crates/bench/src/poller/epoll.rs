//! Level-triggered readiness with epoll.

use std::io;
use std::mem::MaybeUninit;
use std::net::TcpStream;
use std::os::fd::OwnedFd;

use rustix::event::Timespec;
use rustix::event::epoll::{self, CreateFlags, Event, EventData, EventFlags};

use crate::connection::Connection;
use crate::engine::Ready;

/// Events taken from the system at once.
const EVENTS_MAX: usize = 256;

pub struct Poller {
    epoll: OwnedFd,
}

impl Poller {
    pub fn new(connections: &[Option<Connection>]) -> io::Result<Self> {
        let epoll = epoll::create(CreateFlags::CLOEXEC)?;
        for (index, connection) in connections.iter().enumerate() {
            let Some(connection) = connection else { continue };
            let data = EventData::new_u64(index as u64);
            epoll::add(&epoll, connection.stream(), data, EventFlags::IN)?;
        }
        Ok(Poller { epoll })
    }

    pub fn set_blocked(&self, index: usize, stream: &TcpStream, blocked: bool) -> io::Result<()> {
        let flags = if blocked { EventFlags::IN | EventFlags::OUT } else { EventFlags::IN };
        Ok(epoll::modify(&self.epoll, stream, EventData::new_u64(index as u64), flags)?)
    }

    pub fn wait(&self, _: &[Option<Connection>], timeout: &Timespec, ready: &mut Vec<Ready>) {
        let mut buffer = [MaybeUninit::uninit(); EVENTS_MAX];
        // An interrupted wait is an empty one.
        let Ok((events, _)) = epoll::wait(&self.epoll, &mut buffer, Some(timeout)) else { return };
        ready.extend(events.iter().map(|&Event { flags, data, .. }| Ready {
            index: data.u64() as usize,
            is_writable: flags.contains(EventFlags::OUT),
            is_readable: flags.intersects(EventFlags::IN | EventFlags::ERR | EventFlags::HUP),
        }));
    }
}
