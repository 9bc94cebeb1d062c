//! A minimal HTTP client. Except for [`open`], its functions panic on a failure.

use std::fmt;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::time::Duration;

pub use admin_types::token::HEADER as TOKEN;
use admin_types::token::{FILE_NAME, Location};

/// A complete response.
#[derive(Debug)]
pub struct Answer {
    /// The status code.
    pub status: u16,
    /// The status line and the headers.
    pub head: String,
    /// The body, as it was sent.
    pub body: Vec<u8>,
}

impl Answer {
    /// The body as text.
    pub fn text(&self) -> &str {
        std::str::from_utf8(&self.body).unwrap()
    }

    /// The body as JSON.
    pub fn json(&self) -> serde_json::Value {
        serde_json::from_slice(&self.body)
            .unwrap_or_else(|error| panic!("{error}: {}", self.text()))
    }

    /// The value of a header.
    pub fn header(&self, name: &str) -> Option<&str> {
        let mut lines = self.head.lines().filter_map(|line| line.split_once(": "));
        lines.find(|(key, _)| key.eq_ignore_ascii_case(name)).map(|(_, value)| value)
    }
}

impl fmt::Display for Answer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}\r\n\r\n{}", self.head, self.text())
    }
}

/// A response whose body is read as it arrives.
#[derive(Debug)]
pub struct Stream {
    /// The status code.
    pub status: u16,
    /// The body. It has no chunks, and ends with the connection.
    pub body: BufReader<TcpStream>,
}

/// Sends a GET over HTTP/1.0 and reads the head of the response. `timeout` applies to each read.
///
/// # Errors
/// When the server is unreachable, or sends no HTTP response in time.
pub fn open(
    address: SocketAddr,
    path: &str,
    headers: &[(&str, &str)],
    timeout: Option<Duration>,
) -> io::Result<Stream> {
    let mut request = format!("GET {path} HTTP/1.0\r\nHost: localhost\r\n");
    headers.iter().for_each(|(name, value)| request += &format!("{name}: {value}\r\n"));
    request += "\r\n";
    let mut socket = TcpStream::connect(address)?;
    socket.set_read_timeout(timeout)?;
    socket.write_all(request.as_bytes())?;
    let (mut body, mut head) = (BufReader::new(socket), String::new());
    while !head.ends_with("\r\n\r\n") && body.read_line(&mut head)? > 0 {}
    let status = status(&head).ok_or_else(|| io::Error::other(format!("not HTTP: {head:?}")))?;
    Ok(Stream { status, body })
}

fn status(head: &str) -> Option<u16> {
    head.split(' ').nth(1)?.parse().ok()
}

/// As [`ask`], for a GET without headers.
pub fn get(address: SocketAddr, path: &str) -> Answer {
    ask(address, "GET", path, &[], b"")
}

/// The value of the header [`TOKEN`] for the server whose `version-2` this is.
pub fn token_in(dir: &Path) -> String {
    let line = std::fs::read_to_string(dir.join(FILE_NAME)).unwrap();
    line.trim_end().split_once(": ").unwrap().1.to_owned()
}

/// The value of the header [`TOKEN`] for the server that has this admin port.
pub fn token(address: SocketAddr) -> String {
    let ports = net::Ports::parse(get(address, net::Ports::ROUTE).text()).unwrap();
    token_in(&Location::parse(&ports.token.unwrap()).unwrap().dir)
}

/// As [`ask`], with the server's token as the only header.
pub fn administer(address: SocketAddr, method: &str, path: &str, body: &[u8]) -> Answer {
    ask(address, method, path, &[(TOKEN, &token(address))], body)
}

/// Sends a request, and reads until the server closes the connection.
pub fn ask(
    address: SocketAddr,
    method: &str,
    path: &str,
    headers: &[(&str, &str)],
    body: &[u8],
) -> Answer {
    let mut socket = TcpStream::connect(address).unwrap();
    socket.set_read_timeout(Some(Duration::from_secs(120))).unwrap();
    let mut request = format!("{method} {path} HTTP/1.1\r\nHost: test\r\nConnection: close\r\n");
    headers.iter().for_each(|(name, value)| request += &format!("{name}: {value}\r\n"));
    if !body.is_empty() {
        request += &format!("Content-Length: {}\r\n", body.len());
    }
    request += "\r\n";
    socket.write_all(request.as_bytes()).unwrap();
    // A server that rejects the body may close before reading all of it.
    let _ = socket.write_all(body);
    let mut answer = Vec::new();
    socket.read_to_end(&mut answer).unwrap();
    let end = answer.windows(4).position(|bytes| bytes == b"\r\n\r\n").unwrap();
    let head = String::from_utf8(answer[..end].to_vec()).unwrap();
    let status = status(&head).unwrap();
    Answer { status, head, body: answer[end + 4..].to_vec() }
}
