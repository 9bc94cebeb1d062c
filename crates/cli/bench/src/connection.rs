//! The non-blocking connection of one benchmark session.

use std::io::{self, Read, Write};
use std::net::TcpStream;

use crate::outbox::Outbox;
use crate::stream::Stream;

/// The input buffer doubles from the first size to the second while reads fill it.
const INPUT_MIN_BYTES: usize = 4 << 10;
const INPUT_GROWN_BYTES: usize = 128 << 10;

/// No server sends a larger frame to this program.
const FRAME_MAX_BYTES: usize = 64 << 20;

/// One session's socket and buffers, never blocking.
#[derive(Debug)]
pub struct Connection {
    stream: Stream,
    input: Vec<u8>,
    /// Bytes of `input` that hold received data.
    filled: usize,
    pub outbox: Outbox,
    /// Bytes of the outbox that were written.
    written: usize,
    /// Set by each write.
    pub has_sent: bool,
    /// Whether the socket accepts no more bytes now.
    pub blocked: bool,
}

impl Connection {
    /// A connection with a session.
    pub fn new(stream: Stream) -> io::Result<Self> {
        stream.socket().set_nonblocking(true)?;
        Ok(Connection {
            stream,
            input: vec![0; INPUT_MIN_BYTES],
            filled: 0,
            outbox: Outbox::default(),
            written: 0,
            has_sent: false,
            blocked: false,
        })
    }

    /// The socket.
    pub fn stream(&self) -> &TcpStream {
        self.stream.socket()
    }

    /// Gives the socket back, blocking again and with its requests sent.
    pub fn into_stream(mut self) -> io::Result<Stream> {
        self.write_output()?;
        self.stream.socket().set_nonblocking(false)?;
        Ok(self.stream)
    }

    /// Writes what the socket takes.
    pub fn flush(&mut self) -> io::Result<()> {
        let result = self.write_output();
        self.blocked =
            result.as_ref().is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock);
        if self.blocked { Ok(()) } else { result }
    }

    fn write_output(&mut self) -> io::Result<()> {
        while self.written < self.outbox.bytes.len() {
            self.has_sent = true;
            match self.stream.write(&self.outbox.bytes[self.written..]) {
                Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
                Ok(count) => self.written += count,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        self.outbox.bytes.clear();
        self.written = 0;
        self.stream.flush()
    }

    /// Reads from the socket, and passes every whole frame to `on_frame`.
    pub fn receive(
        &mut self,
        mut on_frame: impl FnMut(&[u8], &mut Outbox) -> io::Result<()>,
    ) -> io::Result<()> {
        loop {
            self.filled += match self.stream.read(&mut self.input[self.filled..]) {
                Ok(0) => return Err(io::ErrorKind::UnexpectedEof.into()),
                Ok(count) => count,
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(()),
                Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                Err(error) => return Err(error),
            };
            if self.filled == self.input.len() && self.filled < INPUT_GROWN_BYTES {
                self.input.resize(2 * self.filled, 0);
            }
            let taken = self.take_frames(&mut on_frame)?;
            if taken > 0 {
                self.input.copy_within(taken..self.filled, 0);
                self.filled -= taken;
            }
            if !self.stream.has_buffered_input() {
                return Ok(());
            }
        }
    }

    /// Takes whole frames and returns how many bytes they have.
    fn take_frames(
        &mut self,
        on_frame: &mut impl FnMut(&[u8], &mut Outbox) -> io::Result<()>,
    ) -> io::Result<usize> {
        let mut at = 0;
        while let Some((length, rest)) = self.input[at..self.filled].split_first_chunk() {
            let size = u32::from_be_bytes(*length) as usize;
            if size > FRAME_MAX_BYTES {
                return Err(io::Error::other(format!("an unexpected frame of {size} bytes")));
            }
            let Some(frame) = rest.get(..size) else {
                self.input.resize(self.input.len().max(4 + size), 0);
                break;
            };
            on_frame(frame, &mut self.outbox)?;
            at += 4 + size;
        }
        Ok(at)
    }
}
