//! TLS between a socket that does not wait and the buffers of a connection.

use std::io::{self, ErrorKind, Read, Write};

use rustls::{ConnectionCommon, SideData, Writer};

use crate::{Flushed, Outbound};

/// What TLS puts into one piece, at most.
pub const RECORD_MAX_BYTES: usize = 17 << 10;

/// What came out of received bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Decrypted {
    /// So many bytes of plain text.
    pub count: usize,
    /// The other side sends no more.
    pub is_end: bool,
}

/// Opens what was received into `room`, which has to be larger by [`RECORD_MAX_BYTES`]: a record may
/// have begun before.
///
/// # Errors
/// When the other side is not to be trusted, or does not speak TLS. [`flush_tls`] tells it so.
pub fn decrypt_tls<Data: SideData>(
    session: &mut ConnectionCommon<Data>,
    mut sealed: &[u8],
    room: &mut [u8],
) -> io::Result<Decrypted> {
    let mut opened = Decrypted { count: 0, is_end: false };
    while !sealed.is_empty() {
        session.read_tls(&mut sealed)?;
        let state = session.process_new_packets().map_err(io::Error::other)?;
        opened.is_end |= state.peer_has_closed();
        while opened.count < room.len() {
            match session.reader().read(&mut room[opened.count..]) {
                Ok(0) => break,
                Ok(count) => opened.count += count,
                Err(error) if error.kind() == ErrorKind::WouldBlock => break,
                Err(error) => return Err(error),
            }
        }
    }
    Ok(opened)
}

/// Seals what waits and writes as much as the socket takes, also what TLS itself has to say.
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
        // Whatever it leaves has room again once the rest is written.
        out.flush(Sealer(session.writer()))?;
    }
}

/// Says "not now" where the library says that it took nothing.
struct Sealer<'a>(Writer<'a>);

impl Write for Sealer<'_> {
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
