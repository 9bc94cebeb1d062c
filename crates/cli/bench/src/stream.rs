//! A connection to a client port, with or without TLS.

use std::io::{self, ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;

use tls::rustls::pki_types::ServerName;
use tls::rustls::{ClientConfig, ClientConnection, StreamOwned};

/// A resolved server.
#[derive(Debug, Clone)]
pub struct Endpoint {
    pub address: SocketAddr,
    /// The name that its certificate must have.
    pub host: String,
    pub tls: Option<Arc<ClientConfig>>,
}

#[derive(Debug)]
pub enum Stream {
    Plain(TcpStream),
    Tls(Box<StreamOwned<ClientConnection, TcpStream>>),
}

impl Stream {
    pub fn new(socket: TcpStream, server: &Endpoint) -> io::Result<Self> {
        let Some(tls) = &server.tls else { return Ok(Stream::Plain(socket)) };
        let name = ServerName::try_from(server.host.clone()).map_err(io::Error::other)?;
        let mut session = ClientConnection::new(tls.clone(), name).map_err(io::Error::other)?;
        // The requests in flight bound what is buffered.
        session.set_buffer_limit(None);
        Ok(Stream::Tls(Box::new(StreamOwned::new(session, socket))))
    }

    pub fn socket(&self) -> &TcpStream {
        match self {
            Stream::Plain(socket) => socket,
            Stream::Tls(tls) => &tls.sock,
        }
    }

    /// Whether there is decrypted input, of which the poller knows nothing.
    pub fn has_buffered_input(&self) -> bool {
        matches!(self, Stream::Tls(tls) if !tls.conn.wants_read())
    }
}

impl Read for Stream {
    fn read(&mut self, bytes: &mut [u8]) -> io::Result<usize> {
        let tls = match self {
            Stream::Plain(socket) => return socket.read(bytes),
            Stream::Tls(tls) => tls,
        };
        // Unlike the read of `StreamOwned`, this one does not wait until all output is written.
        loop {
            match tls.conn.reader().read(bytes) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                result => return result,
            }
            tls.conn.read_tls(&mut tls.sock)?;
            tls.conn.process_new_packets().map_err(io::Error::other)?;
        }
    }
}

impl Write for Stream {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match self {
            Stream::Plain(socket) => socket.write(bytes),
            Stream::Tls(tls) if tls.conn.is_handshaking() => tls.write(bytes),
            Stream::Tls(tls) => tls.conn.writer().write(bytes),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        while let Stream::Tls(tls) = self
            && tls.conn.wants_write()
        {
            tls.conn.write_tls(&mut tls.sock)?;
        }
        Ok(())
    }
}
