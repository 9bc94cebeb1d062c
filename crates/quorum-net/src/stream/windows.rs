use std::io;
use std::net::TcpStream;

/// Here a socket that waits otherwise cannot be asked not to.
pub(crate) const SUPPORTS_NONBLOCKING_READS: bool = false;

pub(super) fn read_nonblocking(_socket: &TcpStream, _into: &mut [u8]) -> io::Result<usize> {
    Err(io::ErrorKind::Unsupported.into())
}

/// Nothing, for the same reason.
pub(super) fn write_nonblocking(_socket: &TcpStream, _bytes: &[u8]) -> io::Result<usize> {
    Ok(0)
}
