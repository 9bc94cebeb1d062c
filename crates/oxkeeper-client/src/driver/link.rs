//! The connection to the current server.

use std::fmt::Display;
use std::io::{self, ErrorKind, Write};
use std::pin::Pin;

use net::{FrameHead, Outbound, next_frame};
use tokio::io::Interest;
use tokio::net::TcpStream;

use super::connect::{self, ConnectOptions, Stream};
use crate::Server;
use crate::machine::Logins;

/// Far above the servers' limit: a client that cannot read an oversized node cannot repair it.
const FRAME_MAX_BYTES: usize = 64 << 20;
/// The size of one socket read.
const CHUNK_BYTES: usize = 16 << 10;

type Opening = Pin<Box<dyn Future<Output = io::Result<(Stream, Logins)>> + Send>>;

pub(super) struct Link {
    options: ConnectOptions,
    state: LinkState,
    server: Option<Server>,
    input: Vec<u8>,
    output: Outbound,
}

#[derive(Default)]
enum LinkState {
    #[default]
    None,
    Connecting(Opening),
    Open(Stream),
}

/// An event on the connection.
pub(super) enum LinkEvent {
    Connected(Logins),
    /// Bytes arrived, which may complete frames.
    Input,
    /// The socket is writable.
    Output,
    /// The connection failed or was closed, with the reason.
    Closed(String),
}

impl Link {
    pub fn new(options: ConnectOptions) -> Self {
        let output = Outbound::default();
        Link { options, state: LinkState::None, server: None, input: Vec::new(), output }
    }

    pub fn connect(&mut self, server: Server, attempt: u32) {
        let opening = connect::open(server.clone(), attempt, self.options.clone());
        self.state = LinkState::Connecting(Box::pin(opening));
        self.server = Some(server);
    }

    pub fn close(&mut self) {
        self.state = LinkState::None;
        self.input.clear();
        self.output.clear();
    }

    /// Waits for the next event; pends forever while disconnected. Cancel safe.
    pub async fn next(&mut self) -> LinkEvent {
        let event = match &mut self.state {
            LinkState::None => std::future::pending().await,
            LinkState::Connecting(connecting) => match connecting.await {
                Ok((stream, logins)) => {
                    self.state = LinkState::Open(stream);
                    Ok(LinkEvent::Connected(logins))
                }
                Err(error) => Err(error),
            },
            LinkState::Open(stream) => {
                wait_ready(stream, &mut self.input, !self.output.is_empty()).await
            }
        };
        event.unwrap_or_else(|error| LinkEvent::Closed(self.describe(&error)))
    }

    /// Passes each complete frame to `take`.
    pub fn frames(&mut self, mut take: impl FnMut(&[u8])) -> Result<(), String> {
        let mut taken = 0;
        loop {
            match next_frame(&self.input[taken..], FRAME_MAX_BYTES) {
                Ok(FrameHead::Whole(frame)) => {
                    take(frame);
                    taken += 4 + frame.len();
                }
                Ok(FrameHead::Partial) => break,
                Err(error) => {
                    return Err(self.describe(&io::Error::new(ErrorKind::InvalidData, error)));
                }
            }
        }
        self.input.drain(..taken);
        // An idle client must not keep the room of its largest reply.
        if self.input.is_empty() {
            self.input.shrink_to(4 * CHUNK_BYTES);
        }
        Ok(())
    }

    /// The send buffer.
    pub fn output(&mut self) -> &mut Vec<u8> {
        self.output.buffer()
    }

    /// Writes as much as the socket accepts.
    pub fn flush(&mut self) -> Result<(), String> {
        let LinkState::Open(stream) = &mut self.state else { return Ok(()) };
        let socket = TryWrite(&stream.socket);
        let flushed = match &mut stream.tls {
            None => self.output.flush(socket),
            Some(tls) => tls.flush(&mut self.output, socket),
        };
        match flushed {
            Ok(_) => Ok(()),
            Err(error) => Err(self.describe(&error)),
        }
    }

    /// Prefixes an error with the server's address.
    pub fn describe(&self, what: &dyn Display) -> String {
        let server = self.server.as_ref().map(ToString::to_string).unwrap_or_default();
        format!("{server}: {what}")
    }
}

async fn wait_ready(
    stream: &mut Stream,
    input: &mut Vec<u8>,
    has_output: bool,
) -> io::Result<LinkEvent> {
    let has_output = has_output || stream.tls.as_ref().is_some_and(|tls| tls.wants_write());
    let interest =
        if has_output { Interest::READABLE | Interest::WRITABLE } else { Interest::READABLE };
    let ready = stream.socket.ready(interest).await?;
    if !ready.is_readable() {
        return Ok(LinkEvent::Output);
    }
    let received = match &mut stream.tls {
        None => {
            input.reserve(CHUNK_BYTES);
            stream.socket.try_read_buf(input)
        }
        Some(tls) => tls.read(&stream.socket, input),
    };
    match received {
        Ok(0) => {
            Err(io::Error::new(ErrorKind::ConnectionAborted, "connection closed by the server"))
        }
        Ok(_) => Ok(LinkEvent::Input),
        Err(error) if error.kind() == ErrorKind::WouldBlock => Ok(LinkEvent::Output),
        Err(error) => Err(error),
    }
}

/// Adapts tokio's `try_write` to [`Write`], for [`Outbound`].
struct TryWrite<'a>(&'a TcpStream);

impl Write for TryWrite<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.try_write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
