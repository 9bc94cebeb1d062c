//! A blocking client for four-letter words.

use std::io::{self, ErrorKind, Read, Write};
use std::net::{Shutdown, TcpStream};
use std::time::Duration;

use thiserror::Error;

/// Why a four-letter word got no response.
#[derive(Debug, Error)]
#[error("no answer to {word} from {host}:{port} ({source})")]
pub struct WordError {
    word: String,
    host: String,
    port: u16,
    source: io::Error,
}

impl WordError {
    /// What has failed.
    pub fn cause(&self) -> &io::Error {
        &self.source
    }

    /// Whether nothing has accepted the connection or answered in time.
    pub fn is_unreachable(&self) -> bool {
        use ErrorKind::{BrokenPipe, ConnectionReset, InvalidData, UnexpectedEof};
        !matches!(self.source.kind(), BrokenPipe | ConnectionReset | InvalidData | UnexpectedEof)
    }
}

/// Sends a four-letter word and returns the whole response (`FourLetterWordMain`).
///
/// # Errors
/// When the server is unreachable or does not respond within `timeout`.
pub fn ask_word(host: &str, port: u16, word: &str, timeout: Duration) -> Result<String, WordError> {
    ask(host, port, word, timeout).map_err(|source| no_answer(host, port, word, source))
}

pub(crate) fn no_answer(host: &str, port: u16, word: &str, source: io::Error) -> WordError {
    WordError { word: word.to_owned(), host: host.to_owned(), port, source }
}

fn ask(host: &str, port: u16, word: &str, timeout: Duration) -> io::Result<String> {
    let mut socket = connect(host, port, timeout)?;
    socket.write_all(word.as_bytes())?;
    // Half-closes as nc does. A server that has already closed has already responded.
    if let Err(error) = socket.shutdown(Shutdown::Write)
        && error.kind() != ErrorKind::NotConnected
    {
        return Err(error);
    }
    let mut answer = Vec::new();
    socket.read_to_end(&mut answer)?;
    Ok(String::from_utf8_lossy(&answer).into_owned())
}

pub(crate) fn connect(host: &str, port: u16, timeout: Duration) -> io::Result<TcpStream> {
    let mut last = io::Error::from(ErrorKind::NotFound);
    for address in crate::scope::lookup(host, port)? {
        match TcpStream::connect_timeout(&address, timeout) {
            Ok(socket) => {
                socket.set_read_timeout(Some(timeout))?;
                socket.set_write_timeout(Some(timeout))?;
                return Ok(socket);
            }
            Err(error) => last = error,
        }
    }
    Err(last)
}
