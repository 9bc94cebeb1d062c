//! Level-triggered readiness with epoll.

use std::io;
use std::mem::MaybeUninit;
use std::net::TcpStream;
use std::os::fd::OwnedFd;

use rustix::event::epoll::{self, CreateFlags, Event, EventData, EventFlags};
use rustix::event::{PollFd, PollFlags, Timespec, poll};

use crate::connection::Connection;
use crate::engine::Ready;

/// Events taken from the system at once.
const EVENTS_MAX: usize = 256;

pub struct Poller {
    epoll: OwnedFd,
}

impl Poller {
    pub fn new() -> io::Result<Self> {
        Ok(Poller { epoll: epoll::create(CreateFlags::CLOEXEC)? })
    }

    pub fn add(&self, index: usize, stream: &TcpStream) -> io::Result<()> {
        Ok(epoll::add(&self.epoll, stream, EventData::new_u64(index as u64), EventFlags::IN)?)
    }

    pub fn set_blocked(&self, index: usize, stream: &TcpStream, blocked: bool) -> io::Result<()> {
        let flags = if blocked { EventFlags::IN | EventFlags::OUT } else { EventFlags::IN };
        Ok(epoll::modify(&self.epoll, stream, EventData::new_u64(index as u64), flags)?)
    }

    pub fn wait(&self, _: &[Option<Connection>], timeout: &Timespec, ready: &mut Vec<Ready>) {
        let mut buffer = [MaybeUninit::uninit(); EVENTS_MAX];
        // epoll rounds up to milliseconds, which an open loop would count as latency.
        if timeout.tv_nsec % 1_000_000 != 0
            && poll(&mut [PollFd::new(&self.epoll, PollFlags::IN)], Some(timeout)) != Ok(1)
        {
            return;
        }
        // An interrupted wait is an empty one.
        let Ok((events, _)) = epoll::wait(&self.epoll, &mut buffer, Some(timeout)) else { return };
        ready.extend(events.iter().map(|&Event { flags, data, .. }| Ready {
            index: data.u64() as usize,
            is_readable: flags.intersects(EventFlags::IN | EventFlags::ERR | EventFlags::HUP),
        }));
    }
}
