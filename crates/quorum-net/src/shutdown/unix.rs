use std::io;
use std::os::unix::net::UnixStream;

/// One end of a connection within this process.
pub(super) type SocketEnd = UnixStream;

/// Both ends.
pub(super) fn socket_pair() -> io::Result<(SocketEnd, SocketEnd)> {
    UnixStream::pair()
}
