use std::io;
use std::os::unix::net::UnixStream;

/// One end of a socket pair.
pub(super) type SocketEnd = UnixStream;

/// Creates a connected pair.
pub(super) fn socket_pair() -> io::Result<(SocketEnd, SocketEnd)> {
    UnixStream::pair()
}
