//! A free port that is kept for a server in another process.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};

use socket2::{Domain, Socket, Type};

/// A port of 127.0.0.1 that the system gives to nobody else who asks for a free one.
#[derive(Debug)]
pub struct ReservedPort {
    /// The number of the port.
    pub port: u16,
    /// It is bound and does not listen, so a connection is refused while the server is down.
    socket: Option<Socket>,
}

impl ReservedPort {
    /// # Errors
    /// When no port is free.
    pub fn on_loopback() -> io::Result<Self> {
        let socket = Socket::new(Domain::IPV4, Type::STREAM, None)?;
        socket.set_reuse_address(cfg!(target_os = "linux"))?;
        socket.bind(&SocketAddr::from((Ipv4Addr::LOCALHOST, 0)).into())?;
        let port = socket.local_addr()?.as_socket().map_or(0, |address| address.port());
        Ok(ReservedPort { port, socket: Some(socket) })
    }

    /// Lets a server listen on it. Only Linux allows that while the reservation lasts.
    pub fn share(&mut self) {
        self.socket.take_if(|_| !cfg!(target_os = "linux"));
    }
}

#[cfg(test)]
mod tests {
    use std::net::TcpStream;

    use super::*;

    #[test]
    fn it_refuses_connections_until_a_server_listens() {
        let mut reserved = ReservedPort::on_loopback().unwrap();
        let connects = |port| TcpStream::connect(("127.0.0.1", port)).is_ok();
        assert!(!connects(reserved.port));
        reserved.share();
        let _listener = crate::listen(Some("127.0.0.1"), reserved.port, None).unwrap();
        assert!(connects(reserved.port));
    }
}
