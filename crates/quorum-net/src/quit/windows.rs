use std::io;
use std::net::{Ipv4Addr, TcpListener, TcpStream};

/// One end of a connection within this process. What waits for sockets here waits for nothing else.
pub(super) type Wire = TcpStream;

/// Both ends.
pub(super) fn wire() -> io::Result<(Wire, Wire)> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let mouth = TcpStream::connect(listener.local_addr()?)?;
    loop {
        let (heard, from) = listener.accept()?;
        // Any program of this machine may have been faster.
        if from == mouth.local_addr()? {
            return Ok((heard, mouth));
        }
    }
}
