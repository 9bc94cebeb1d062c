//! A blocking client for four-letter words over TLS.

use std::io::{self, ErrorKind, Read, Write};
use std::sync::Arc;
use std::time::Duration;

use rustls::pki_types::ServerName;
use rustls::{ClientConfig, ClientConnection, StreamOwned};

use crate::four_letter::{WordError, ask_word, connect, no_answer};

/// Sends a four-letter word over TLS and returns the whole response.
///
/// # Errors
/// As [`ask_word`], and when the TLS handshake fails.
pub fn ask_word_tls(
    host: &str,
    port: u16,
    word: &str,
    timeout: Duration,
    tls: Arc<ClientConfig>,
) -> Result<String, WordError> {
    ask_tls(host, port, word, timeout, tls).map_err(|source| no_answer(host, port, word, source))
}

/// Sends a four-letter word over TLS if `tls` is given, and otherwise in plain text.
///
/// # Errors
/// As [`ask_word_tls`].
pub fn ask_word_with(
    host: &str,
    port: u16,
    word: &str,
    timeout: Duration,
    tls: Option<Arc<ClientConfig>>,
) -> Result<String, WordError> {
    match tls {
        Some(tls) => ask_word_tls(host, port, word, timeout, tls),
        None => ask_word(host, port, word, timeout),
    }
}

fn ask_tls(
    host: &str,
    port: u16,
    word: &str,
    timeout: Duration,
    tls: Arc<ClientConfig>,
) -> io::Result<String> {
    let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
    let session = ClientConnection::new(tls, name).map_err(io::Error::other)?;
    let mut stream = StreamOwned::new(session, connect(host, port, timeout)?);
    stream.write_all(word.as_bytes())?;
    let mut answer = Vec::new();
    match stream.read_to_end(&mut answer) {
        // Some servers close the connection without `close_notify`.
        Err(error) if error.kind() == ErrorKind::UnexpectedEof && !answer.is_empty() => {}
        read => drop(read?),
    }
    Ok(String::from_utf8_lossy(&answer).into_owned())
}
