use std::io;
use std::os::unix::net::UnixStream;

/// One end of a connection within this process.
pub(super) type Wire = UnixStream;

/// Both ends.
pub(super) fn wire() -> io::Result<(Wire, Wire)> {
    UnixStream::pair()
}
