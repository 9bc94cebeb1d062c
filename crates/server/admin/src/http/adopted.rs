//! A connection whose handshakes another thread has completed, as an asynchronous stream.

use std::io::{self, Cursor, ErrorKind, Read, Write};
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use tls::rustls::Connection;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, ReadBuf, join, split};
use tokio::net::TcpStream;

use super::transport::Stream;

/// `received` is read before anything from the socket.
pub(crate) fn adopt(
    socket: std::net::TcpStream,
    tls: Option<Box<Connection>>,
    received: Vec<u8>,
) -> io::Result<Box<dyn Stream>> {
    socket.set_nonblocking(true)?;
    rustix::net::sockopt::set_socket_keepalive(&socket, true)?;
    let socket = TcpStream::from_std(socket)?;
    let stream: Box<dyn Stream> = match tls {
        Some(session) => Box::new(TlsStream { socket: Socket(socket), session }),
        None => Box::new(socket),
    };
    let (reading, writing) = split(stream);
    Ok(Box::new(join(AsyncReadExt::chain(Cursor::new(received), reading), writing)))
}

/// `tokio-rustls` cannot take over an established session.
struct TlsStream {
    socket: Socket,
    session: Box<Connection>,
}

/// A socket whose reads and writes never wait.
struct Socket(TcpStream);

impl Read for Socket {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        self.0.try_read(into)
    }
}

impl Write for Socket {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.try_write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// `None` if the call would block.
fn attempt(result: io::Result<usize>) -> io::Result<Option<usize>> {
    match result {
        Err(error) if error.kind() == ErrorKind::WouldBlock => Ok(None),
        result => result.map(Some),
    }
}

impl AsyncRead for TlsStream {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let TlsStream { socket, session } = self.get_mut();
        loop {
            if let Some(count) = attempt(session.reader().read(into.initialize_unfilled()))? {
                into.advance(count);
                return Poll::Ready(Ok(()));
            }
            ready!(socket.0.poll_read_ready(context))?;
            attempt(session.read_tls(socket))?;
            session.process_new_packets().map_err(io::Error::other)?;
        }
    }
}

impl AsyncWrite for TlsStream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        ready!(self.as_mut().poll_flush(context))?;
        Poll::Ready(self.session.writer().write(bytes))
    }

    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let TlsStream { socket, session } = self.get_mut();
        while session.wants_write() {
            ready!(socket.0.poll_write_ready(context))?;
            attempt(session.write_tls(socket))?;
        }
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.session.send_close_notify();
        ready!(self.as_mut().poll_flush(context))?;
        Pin::new(&mut self.socket.0).poll_shutdown(context)
    }
}
