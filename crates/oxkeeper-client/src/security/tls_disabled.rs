//! Replaces `tls.rs` in a build without the `tls` feature. Its types have no values.

use std::io::{self, Write};

use net::{Flushed, Outbound};
use tokio::net::TcpStream;

#[derive(Debug, Clone)]
pub(crate) enum TlsConfig {}

pub(crate) enum TlsSession {}

impl TlsConfig {
    pub async fn connect(
        &self,
        _host: &str,
        _socket: TcpStream,
    ) -> io::Result<(TcpStream, Box<TlsSession>)> {
        match *self {}
    }

    pub async fn stream(&self, _host: &str, _socket: TcpStream) -> io::Result<TcpStream> {
        match *self {}
    }
}

impl TlsSession {
    pub fn read(&mut self, _socket: &TcpStream, _input: &mut Vec<u8>) -> io::Result<usize> {
        match *self {}
    }

    pub fn flush(&mut self, _output: &mut Outbound, _socket: impl Write) -> io::Result<Flushed> {
        match *self {}
    }

    pub fn wants_write(&self) -> bool {
        match *self {}
    }
}
