use std::io;
use std::net::{Ipv4Addr, TcpListener, TcpStream};

/// One end of a connection within this process. What waits for sockets here waits for nothing else.
pub(super) type SocketEnd = TcpStream;

/// Both ends.
pub(super) fn socket_pair() -> io::Result<(SocketEnd, SocketEnd)> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let write_end = TcpStream::connect(listener.local_addr()?)?;
    loop {
        let (read_end, from) = listener.accept()?;
        // Any program of this machine may have been faster.
        if from == write_end.local_addr()? {
            return Ok((read_end, write_end));
        }
    }
}
