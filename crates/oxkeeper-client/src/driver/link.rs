//! The connection to the present server.

use std::fmt::Display;
use std::io::{self, ErrorKind, Write};
use std::pin::Pin;

use net::{FrameHead, Opened, Outbound, next_frame};
use rustls::ClientConnection;
use sasl::ClientSide;
use tokio::io::Interest;
use tokio::net::TcpStream;

use super::connect::{self, Line, Manner};
use crate::Server;

/// A client that cannot take a large answer cannot repair a large node, so this is far above what
/// servers allow themselves.
const FRAME_MAX_BYTES: usize = 64 << 20;
/// Read from the socket in one go.
const CHUNK_BYTES: usize = 16 << 10;

/// Who is to log in on a new connection, if anybody is.
type Login = Option<Box<ClientSide>>;
type Opening = Pin<Box<dyn Future<Output = io::Result<(Line, Login)>> + Send>>;

pub(super) struct Link {
    manner: Manner,
    side: Side,
    server: Option<Server>,
    input: Vec<u8>,
    output: Outbound,
}

#[derive(Default)]
enum Side {
    #[default]
    None,
    Connecting(Opening),
    Open(Line),
}

/// What happened on a link.
pub(super) enum Moved {
    Linked(Login),
    /// There may be whole frames.
    Input,
    /// The socket takes more.
    Output,
    /// Why there is no connection.
    Ended(String),
}

impl Link {
    pub fn new(manner: Manner) -> Self {
        let output = Outbound::default();
        Link { manner, side: Side::None, server: None, input: Vec::new(), output }
    }

    pub fn connect(&mut self, server: Server, attempt: u32) {
        let opening = connect::open(server.clone(), attempt, self.manner.clone());
        self.side = Side::Connecting(Box::pin(opening));
        self.server = Some(server);
    }

    pub fn close(&mut self) {
        self.side = Side::None;
        self.input.clear();
        self.output.clear();
    }

    /// Waits for something to happen, forever without a connection. Cancel safe.
    pub async fn next(&mut self) -> Moved {
        let moved = match &mut self.side {
            Side::None => std::future::pending().await,
            Side::Connecting(connecting) => match connecting.await {
                Ok((line, login)) => {
                    self.side = Side::Open(line);
                    Ok(Moved::Linked(login))
                }
                Err(error) => Err(error),
            },
            Side::Open(line) => moved(line, &mut self.input, !self.output.is_empty()).await,
        };
        moved.unwrap_or_else(|error| Moved::Ended(self.trouble(&error)))
    }

    /// Hands out the whole frames that have arrived.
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
                    return Err(self.trouble(&io::Error::new(ErrorKind::InvalidData, error)));
                }
            }
        }
        self.input.drain(..taken);
        Ok(())
    }

    /// Where to append what is to be sent.
    pub fn output(&mut self) -> &mut Vec<u8> {
        self.output.buffer()
    }

    /// Sends what the socket takes.
    pub fn flush(&mut self) -> Result<(), String> {
        let Side::Open(line) = &mut self.side else { return Ok(()) };
        let socket = TryWrite(&line.socket);
        let flushed = match &mut line.tls {
            None => self.output.flush(socket),
            Some(tls) => net::flush_tls(tls, &mut self.output, socket),
        };
        match flushed {
            Ok(_) => Ok(()),
            Err(error) => Err(self.trouble(&error)),
        }
    }

    /// What is wrong, and with whom.
    pub fn trouble(&self, what: &dyn Display) -> String {
        let server = self.server.as_ref().map(ToString::to_string).unwrap_or_default();
        format!("{server}: {what}")
    }
}

async fn moved(line: &mut Line, input: &mut Vec<u8>, has_output: bool) -> io::Result<Moved> {
    let has_output = has_output || line.tls.as_ref().is_some_and(|tls| tls.wants_write());
    let interest =
        if has_output { Interest::READABLE | Interest::WRITABLE } else { Interest::READABLE };
    let ready = line.socket.ready(interest).await?;
    if !ready.is_readable() {
        return Ok(Moved::Output);
    }
    let received = match &mut line.tls {
        None => {
            input.reserve(CHUNK_BYTES);
            line.socket.try_read_buf(input)
        }
        Some(tls) => receive_sealed(&line.socket, tls, input),
    };
    match received {
        Ok(0) => Err(io::Error::new(ErrorKind::ConnectionAborted, "the server hung up")),
        Ok(_) => Ok(Moved::Input),
        Err(error) if error.kind() == ErrorKind::WouldBlock => Ok(Moved::Output),
        Err(error) => Err(error),
    }
}

/// Gives how many bytes were received, of which some may be for TLS alone.
fn receive_sealed(
    socket: &TcpStream,
    tls: &mut ClientConnection,
    input: &mut Vec<u8>,
) -> io::Result<usize> {
    let mut sealed = [0; CHUNK_BYTES];
    let received = socket.try_read(&mut sealed)?;
    let start = input.len();
    input.resize(start + received + net::RECORD_MAX_BYTES, 0);
    let opened = net::decrypt_tls(tls, &sealed[..received], &mut input[start..]);
    input.truncate(start + opened.as_ref().map_or(0, |opened| opened.count));
    match opened? {
        Opened { count: 0, is_end: true } => Ok(0),
        _ => Ok(received),
    }
}

/// The writing half as [`Outbound`] wants it.
struct TryWrite<'a>(&'a TcpStream);

impl Write for TryWrite<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.try_write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
