use std::io;
use std::net::TcpStream;

/// Here a socket that waits otherwise cannot be asked not to.
pub(super) const CAN_READ_NOW: bool = false;

pub(super) fn read_now(_socket: &TcpStream, _into: &mut [u8]) -> io::Result<usize> {
    Err(io::ErrorKind::Unsupported.into())
}

/// Nothing, for the same reason.
pub(super) fn write_now(_socket: &TcpStream, _bytes: &[u8]) -> io::Result<usize> {
    Ok(0)
}
