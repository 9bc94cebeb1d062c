use std::io;
use std::net::{Ipv4Addr, TcpListener, TcpStream};

/// One end of a loopback connection, because Windows can poll only sockets.
pub(super) type SocketEnd = TcpStream;

/// Creates a connected pair.
pub(super) fn socket_pair() -> io::Result<(SocketEnd, SocketEnd)> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let write_end = TcpStream::connect(listener.local_addr()?)?;
    loop {
        let (read_end, from) = listener.accept()?;
        // Another local process may have connected first.
        if from == write_end.local_addr()? {
            return Ok((read_end, write_end));
        }
    }
}
