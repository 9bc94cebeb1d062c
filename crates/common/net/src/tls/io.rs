//! TLS between a non-blocking socket and a connection's buffers.

use std::io::{self, ErrorKind, Read, Write};

use rustls::{ConnectionCommon, SideData, Writer};

use crate::outbound::{Flushed, Outbound};

/// The maximum size of a TLS record.
pub const RECORD_MAX_BYTES: usize = 17 << 10;

/// The result of [`decrypt_tls`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Decrypted {
    /// The number of plaintext bytes.
    pub count: usize,
    /// The peer has sent `close_notify`.
    pub is_end: bool,
}

/// Decrypts `ciphertext` into `plaintext`, which must be larger by [`RECORD_MAX_BYTES`] because a
/// partial record may be buffered.
///
/// # Errors
/// When the peer is not trusted or does not use TLS. [`flush_tls`] then sends the alert.
pub fn decrypt_tls<Data: SideData>(
    session: &mut ConnectionCommon<Data>,
    mut ciphertext: &[u8],
    plaintext: &mut [u8],
) -> io::Result<Decrypted> {
    let mut decrypted = Decrypted { count: 0, is_end: false };
    while !ciphertext.is_empty() {
        session.read_tls(&mut ciphertext)?;
        let state = session.process_new_packets().map_err(io::Error::other)?;
        decrypted.is_end |= state.peer_has_closed();
        while decrypted.count < plaintext.len() {
            match session.reader().read(&mut plaintext[decrypted.count..]) {
                Ok(0) => break,
                Ok(count) => decrypted.count += count,
                Err(error) if error.kind() == ErrorKind::WouldBlock => break,
                Err(error) => return Err(error),
            }
        }
    }
    Ok(decrypted)
}

/// Encrypts `out` and writes as much as the socket accepts, including handshake messages and
/// alerts.
///
/// # Errors
/// As [`Outbound::flush`].
pub fn flush_tls<Data: SideData>(
    session: &mut ConnectionCommon<Data>,
    out: &mut Outbound,
    mut socket: impl Write,
) -> io::Result<Flushed> {
    loop {
        while session.wants_write() {
            match session.write_tls(&mut socket) {
                Ok(0) => return Err(ErrorKind::WriteZero.into()),
                Ok(_) => {}
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) if error.kind() == ErrorKind::WouldBlock => {
                    return Ok(Flushed::Blocked);
                }
                Err(error) => return Err(error),
            }
        }
        if out.is_empty() {
            return Ok(Flushed::All);
        }
        // What rustls does not accept now fits once its buffer has been written.
        out.flush(PlaintextWriter(session.writer()))?;
    }
}

/// Turns rustls's `Ok(0)` for a full buffer into `WouldBlock`.
struct PlaintextWriter<'a>(Writer<'a>);

impl Write for PlaintextWriter<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match self.0.write(bytes)? {
            0 => Err(ErrorKind::WouldBlock.into()),
            count => Ok(count),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
