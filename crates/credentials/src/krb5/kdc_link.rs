//! Questions to a key distribution centre, by TCP (RFC 4120, section 7.2.2).

use std::io::{self, ErrorKind, Read, Write};
use std::net::{TcpStream, ToSocketAddrs};
use std::time::Duration;

const PORT: u16 = 88;
/// How long a centre may take to connect, and to answer.
const PATIENCE: Duration = Duration::from_secs(5);
/// Tickets list the groups of their owner; no list is as long as this.
const ANSWER_MAX_BYTES: usize = 4 << 20;

/// Asks a centre, `host` or `host:port`.
pub(super) fn ask(centre: &str, question: &[u8]) -> io::Result<Vec<u8>> {
    let mut stream = connect(centre)?;
    stream.set_read_timeout(Some(PATIENCE))?;
    stream.set_write_timeout(Some(PATIENCE))?;
    let length = (question.len() as u32).to_be_bytes();
    stream.write_all(&[&length, question].concat())?;
    let mut length = [0; 4];
    stream.read_exact(&mut length)?;
    let length = u32::from_be_bytes(length) as usize;
    if length > ANSWER_MAX_BYTES {
        let why = format!("an answer of {length} bytes");
        return Err(io::Error::new(ErrorKind::InvalidData, why));
    }
    let mut answer = vec![0; length];
    stream.read_exact(&mut answer)?;
    Ok(answer)
}

fn connect(centre: &str) -> io::Result<TcpStream> {
    let (host, port) = place(centre);
    let mut last = io::Error::new(ErrorKind::NotFound, "the name has no address");
    for address in (host, port).to_socket_addrs()? {
        match TcpStream::connect_timeout(&address, PATIENCE) {
            Ok(stream) => return Ok(stream),
            Err(error) => last = error,
        }
    }
    Err(last)
}

/// Host and port. An IPv6 address with a port is in brackets.
fn place(centre: &str) -> (&str, u16) {
    if let Some((host, port)) = centre.strip_prefix('[').and_then(|text| text.split_once(']')) {
        return (host, port.strip_prefix(':').and_then(|port| port.parse().ok()).unwrap_or(PORT));
    }
    match centre.rsplit_once(':') {
        Some((host, port)) if !host.contains(':') => (host, port.parse().unwrap_or(PORT)),
        _ => (centre, PORT),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn centres_are_named_as_in_krb5_conf() {
        let places = ["a.org", "a.org:750", "::1", "[::1]:750", "[::1]"].map(place);
        assert_eq!(places, [("a.org", 88), ("a.org", 750), ("::1", 88), ("::1", 750), ("::1", 88)]);
    }
}
