//! Requests to a KDC over TCP (RFC 4120, section 7.2.2).

use std::io::{self, ErrorKind, Read, Write};
use std::net::{TcpStream, ToSocketAddrs};
use std::time::Duration;

const PORT: u16 = 88;
/// The timeout for connecting to a KDC, and for each read and write.
const TIMEOUT: Duration = Duration::from_secs(5);
/// Generous, because tickets can list all groups of their owner.
const REPLY_MAX_BYTES: usize = 4 << 20;

/// Sends a request to the KDC at `host` or `host:port` and returns its reply.
pub(super) fn send(kdc: &str, request: &[u8]) -> io::Result<Vec<u8>> {
    let mut stream = connect(kdc)?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    stream.set_write_timeout(Some(TIMEOUT))?;
    let length = (request.len() as u32).to_be_bytes();
    stream.write_all(&[&length, request].concat())?;
    let mut length = [0; 4];
    stream.read_exact(&mut length)?;
    let length = u32::from_be_bytes(length) as usize;
    if length > REPLY_MAX_BYTES {
        let why = format!("the reply of {length} bytes is too large");
        return Err(io::Error::new(ErrorKind::InvalidData, why));
    }
    let mut reply = vec![0; length];
    stream.read_exact(&mut reply)?;
    Ok(reply)
}

fn connect(kdc: &str) -> io::Result<TcpStream> {
    let (host, port) = split_host_port(kdc);
    let mut last = io::Error::new(ErrorKind::NotFound, "the name has no address");
    for address in (host, port).to_socket_addrs()? {
        match TcpStream::connect_timeout(&address, TIMEOUT) {
            Ok(stream) => return Ok(stream),
            Err(error) => last = error,
        }
    }
    Err(last)
}

/// Splits off the port. An IPv6 address with a port is in brackets.
fn split_host_port(kdc: &str) -> (&str, u16) {
    if let Some((host, port)) = kdc.strip_prefix('[').and_then(|text| text.split_once(']')) {
        return (host, port.strip_prefix(':').and_then(|port| port.parse().ok()).unwrap_or(PORT));
    }
    match kdc.rsplit_once(':') {
        Some((host, port)) if !host.contains(':') => (host, port.parse().unwrap_or(PORT)),
        _ => (kdc, PORT),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kdc_addresses_are_parsed_as_in_krb5_conf() {
        let addresses = ["a.org", "a.org:750", "::1", "[::1]:750", "[::1]"].map(split_host_port);
        assert_eq!(
            addresses,
            [("a.org", 88), ("a.org", 750), ("::1", 88), ("::1", 750), ("::1", 88)]
        );
    }
}
