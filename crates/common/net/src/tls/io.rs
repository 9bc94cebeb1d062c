//! TLS between a non-blocking socket and a connection's buffers.

use std::io::{self, ErrorKind, IoSlice, Read, Write};

use rustls::{ConnectionCommon, SideData};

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
    socket: impl Write,
) -> io::Result<Flushed> {
    let mut writer = TlsWriter { session, socket };
    match out.flush(&mut writer)? {
        Flushed::All => writer.send_records(),
        Flushed::Blocked => Ok(Flushed::Blocked),
    }
}

/// Encrypts what is written to it, for a non-blocking socket. The last records may stay in the session
/// until [`TlsWriter::send_records`].
pub struct TlsWriter<'a, Data, W> {
    /// Holds the records that the socket has not accepted yet.
    pub session: &'a mut ConnectionCommon<Data>,
    /// Where the records go.
    pub socket: W,
}

impl<Data: SideData, W: Write> TlsWriter<'_, Data, W> {
    /// Sends as many of the session's records as the socket accepts.
    ///
    /// # Errors
    /// As [`Outbound::flush`].
    pub fn send_records(&mut self) -> io::Result<Flushed> {
        while self.session.wants_write() {
            match self.session.write_tls(&mut self.socket) {
                Ok(0) => return Err(ErrorKind::WriteZero.into()),
                Ok(_) => {}
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) if error.kind() == ErrorKind::WouldBlock => {
                    return Ok(Flushed::Blocked);
                }
                Err(error) => return Err(error),
            }
        }
        Ok(Flushed::All)
    }
}

impl<Data: SideData, W: Write> Write for TlsWriter<'_, Data, W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.write_vectored(&[IoSlice::new(bytes)])
    }

    fn write_vectored(&mut self, slices: &[IoSlice<'_>]) -> io::Result<usize> {
        if self.send_records()? == Flushed::Blocked {
            return Err(ErrorKind::WouldBlock.into());
        }
        match self.session.writer().write_vectored(slices)? {
            // The session's buffer is full, which only happens before the handshake has finished.
            0 => Err(ErrorKind::WouldBlock.into()),
            count => Ok(count),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
