//! A blocking client for four-letter words over TLS.

use std::io::{self, ErrorKind, Read, Write};
use std::sync::Arc;
use std::time::Duration;

use rustls::pki_types::ServerName;
use rustls::{ClientConfig, ClientConnection, StreamOwned};

use crate::word_client::{WordError, connect, no_answer};

/// The same at a port that speaks TLS.
///
/// # Errors
/// As [`ask_word`](crate::ask_word), and when the two do not trust each other.
pub fn ask_word_tls(
    host: &str,
    port: u16,
    word: &str,
    patience: Duration,
    tls: Arc<ClientConfig>,
) -> Result<String, WordError> {
    ask_sealed(host, port, word, patience, tls)
        .map_err(|source| no_answer(host, port, word, source))
}

fn ask_sealed(
    host: &str,
    port: u16,
    word: &str,
    patience: Duration,
    tls: Arc<ClientConfig>,
) -> io::Result<String> {
    let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
    let session = ClientConnection::new(tls, name).map_err(io::Error::other)?;
    let mut stream = StreamOwned::new(session, connect(host, port, patience)?);
    stream.write_all(word.as_bytes())?;
    let mut answer = Vec::new();
    match stream.read_to_end(&mut answer) {
        // Some servers hang up without a word of TLS.
        Err(error) if error.kind() == ErrorKind::UnexpectedEof && !answer.is_empty() => {}
        read => drop(read?),
    }
    Ok(String::from_utf8_lossy(&answer).into_owned())
}
