//! The messages between `oxkeeper` and its supervisor process, on a Unix socket.

use std::io::{self, IoSlice, IoSliceMut, Read, Write};
use std::mem::MaybeUninit;
use std::os::fd::{BorrowedFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::time::{Duration, Instant};

use nix::time::ClockId;
use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer,
    SendAncillaryMessage, SendFlags,
};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::{Exit, Policy, Processes};

/// A message to the supervisor.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Request {
    /// Start the command, under a lock if `lease` is set.
    Spawn { lease: Option<(i64, Deadline)>, grace: Duration, policy: Policy },
    /// Move the time at which the command is stopped.
    Extend(Deadline),
    /// Send this signal to the command's process group.
    Forward(i32),
    /// Terminate the command, and kill it after the grace period.
    Stop,
}

/// A message from the supervisor.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Report {
    Spawned {
        group: i32,
    },
    SpawnFailed {
        errno: i32,
    },
    /// The command has exited, and has left descendants.
    CommandEnded,
    /// The command's descendants are still running a moment after its exit.
    Waiting(Processes),
    Exited(Exit),
}

/// A time on the system's monotonic clock. Unlike a duration, it stays right if either process is
/// paused while the message is in transit. A pause during a conversion only makes it earlier.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(super) struct Deadline(Duration);

impl From<Instant> for Deadline {
    fn from(instant: Instant) -> Self {
        let clock = monotonic();
        let now = Instant::now();
        let overdue = now.saturating_duration_since(instant);
        Deadline((clock + instant.saturating_duration_since(now)).saturating_sub(overdue))
    }
}

impl From<Deadline> for Instant {
    fn from(Deadline(deadline): Deadline) -> Self {
        let now = Instant::now();
        let clock = monotonic();
        let ahead = now + deadline.saturating_sub(clock);
        ahead.checked_sub(clock.saturating_sub(deadline)).unwrap_or(now)
    }
}

fn monotonic() -> Duration {
    ClockId::CLOCK_MONOTONIC.now().expect("every Unix has a monotonic clock").into()
}

/// A message is one length byte and that much JSON.
pub(super) fn send(mut socket: &UnixStream, message: &impl Serialize) -> io::Result<()> {
    let mut frame = serde_json::to_vec(message)?;
    frame.insert(0, u8::try_from(frame.len()).map_err(io::Error::other)?);
    socket.write_all(&frame)
}

pub(super) fn receive<T: DeserializeOwned>(mut socket: &UnixStream) -> io::Result<T> {
    let mut length = [0];
    socket.read_exact(&mut length)?;
    let mut json = vec![0; length[0].into()];
    socket.read_exact(&mut json)?;
    Ok(serde_json::from_slice(&json)?)
}

/// The socket takes the place of the supervisor's standard input, so the real one is sent over it.
pub(super) fn send_fd(socket: &UnixStream, fd: BorrowedFd<'_>) -> io::Result<()> {
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let fds = [fd];
    let mut control = SendAncillaryBuffer::new(&mut space);
    control.push(SendAncillaryMessage::ScmRights(&fds));
    rustix::net::sendmsg(socket, &[IoSlice::new(&[0])], &mut control, SendFlags::empty())?;
    Ok(())
}

pub(super) fn receive_fd(socket: &UnixStream) -> io::Result<OwnedFd> {
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let mut control = RecvAncillaryBuffer::new(&mut space);
    let mut byte = [0];
    let mut buffers = [IoSliceMut::new(&mut byte)];
    rustix::net::recvmsg(socket, &mut buffers, &mut control, RecvFlags::empty())?;
    let fd = control.drain().find_map(|message| match message {
        RecvAncillaryMessage::ScmRights(mut fds) => fds.next(),
        _ => None,
    });
    // The duplicate is closed on exec; the received descriptor is not.
    fd.ok_or(io::ErrorKind::UnexpectedEof)?.try_clone()
}
