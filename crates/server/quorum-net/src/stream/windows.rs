use std::io;
use std::net::TcpStream;

/// Windows has no per-call non-blocking flag.
pub(crate) const SUPPORTS_NONBLOCKING_READS: bool = false;

pub(super) fn read_nonblocking(_socket: &TcpStream, _into: &mut [u8]) -> io::Result<usize> {
    Err(io::ErrorKind::Unsupported.into())
}

/// Writes nothing, for the same reason; the writer thread sends everything.
pub(super) fn write_nonblocking(_socket: &TcpStream, _bytes: &[u8]) -> io::Result<usize> {
    Ok(0)
}
