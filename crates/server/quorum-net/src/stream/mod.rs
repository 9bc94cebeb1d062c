//! A plaintext or TLS connection, split into a read half and a write half.

#[cfg_attr(unix, path = "unix.rs")]
#[cfg_attr(windows, path = "windows.rs")]
mod system;

use std::io::{self, ErrorKind, Read, Write};
use std::net::{Shutdown, TcpStream};
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use rustls::Connection;
pub(crate) use system::SUPPORTS_NONBLOCKING_READS;

use super::MemberStream;
use super::tls::QuorumTls;
use net::set_client_options;

/// The size of one read from a TLS connection.
const CIPHERTEXT_BYTES: usize = 64 << 10;
/// Capacity that the buffer of outgoing ciphertext keeps.
const OUTGOING_KEPT_BYTES: usize = 512 << 10;
/// How long a graceful close waits for the other side.
const LINGER: Duration = Duration::from_secs(1);

/// The two halves of a connection between servers.
///
/// TLS is handled here and is transparent to callers. SASL runs on top of it, see
/// [`QuorumSasl`](crate::QuorumSasl).
#[derive(Debug)]
pub(super) struct Stream {
    pub(super) reading: Reader,
    pub(super) writing: Writer,
}

/// The read half.
#[derive(Debug)]
pub(super) struct Reader {
    shared: Arc<SharedSocket>,
    /// Received and not yet decrypted; empty without TLS.
    ciphertext: Vec<u8>,
    waiting: Range<usize>,
    /// A read that finds nothing fails with [`ErrorKind::WouldBlock`].
    is_nonblocking: bool,
}

/// The write half. Clones share the connection.
#[derive(Debug, Clone)]
pub(super) struct Writer(Arc<SharedSocket>);

#[derive(Debug)]
struct SharedSocket {
    socket: TcpStream,
    tls: Option<TlsState>,
}

/// The TLS session that both halves share. No thread blocks on the socket while it holds `session`.
#[derive(Debug)]
struct TlsState {
    session: Mutex<Connection>,
    /// Held while writing, so that records are sent in the order of their encryption.
    outgoing: Mutex<Vec<u8>>,
}

/// The timeout and cancellation check of a handshake.
pub(super) struct HandshakeLimit<'a> {
    pub(super) timeout: Duration,
    pub(super) is_wanted: &'a dyn Fn() -> bool,
}

impl Stream {
    /// Takes over a socket that was connected to `host`.
    pub(super) fn connected(
        socket: TcpStream,
        host: &str,
        keep_alive: bool,
        tls: Option<&QuorumTls>,
        limit: &HandshakeLimit<'_>,
    ) -> io::Result<Self> {
        set_options(&socket, keep_alive)?;
        let session = tls
            .map(|tls| tls.connect(&socket, host, limit.timeout, limit.is_wanted))
            .transpose()?;
        Ok(Self::new(socket, session.flatten()))
    }

    /// Takes over a socket that was accepted.
    pub(super) fn accepted(
        socket: TcpStream,
        keep_alive: bool,
        tls: Option<&QuorumTls>,
        limit: &HandshakeLimit<'_>,
    ) -> io::Result<Self> {
        set_options(&socket, keep_alive)?;
        let session =
            tls.map(|tls| tls.accept(&socket, limit.timeout, limit.is_wanted)).transpose()?;
        Ok(Self::new(socket, session.flatten()))
    }

    fn new(socket: TcpStream, session: Option<Connection>) -> Self {
        let tls = session
            .map(|session| TlsState { session: Mutex::new(session), outgoing: Mutex::default() });
        let shared = Arc::new(SharedSocket { socket, tls });
        let reading = Reader {
            shared: shared.clone(),
            ciphertext: Vec::new(),
            waiting: 0..0,
            is_nonblocking: false,
        };
        Stream { reading, writing: Writer(shared) }
    }

    /// Joins the halves, at a point where the other side waits and nothing is unread.
    pub(super) fn into_member_stream(self) -> io::Result<MemberStream> {
        let is_drained = self.reading.waiting.is_empty();
        drop(self.reading);
        let shared = Arc::into_inner(self.writing.0).filter(|_| is_drained);
        let SharedSocket { socket, tls } = shared.ok_or(ErrorKind::InvalidData)?;
        let session =
            |tls: TlsState| tls.session.into_inner().unwrap_or_else(PoisonError::into_inner);
        Ok(MemberStream { socket, tls: tls.map(session).map(Box::new) })
    }

    /// Closes gracefully, so that written data arrives. Closing a socket with unread data resets
    /// it, and TLS always sends records of its own.
    pub(super) fn end(mut self) {
        let Some(tls) = &self.writing.0.tls else { return };
        lock(&tls.session).send_close_notify();
        let flushed = self.writing.flush();
        let socket = &self.writing.0.socket;
        let closed = flushed.and_then(|()| socket.shutdown(Shutdown::Write));
        if closed.and_then(|()| socket.set_read_timeout(Some(LINGER))).is_ok() {
            let mut rest = [0; 1024];
            while self.reading.read(&mut rest).is_ok_and(|count| count > 0) {}
        }
    }
}

fn set_options(socket: &TcpStream, keep_alive: bool) -> io::Result<()> {
    // On some systems an accepted socket inherits the listener's non-blocking mode.
    socket.set_nonblocking(false)?;
    set_client_options(socket, keep_alive)
}

impl Reader {
    /// The remote address, for the log.
    pub(super) fn remote_address(&self) -> String {
        let address = self.shared.socket.peer_addr();
        address.map_or_else(|_| "an unknown address".to_owned(), |address| address.to_string())
    }

    /// Sets the read timeout; `None` blocks indefinitely.
    pub(super) fn set_read_timeout(&self, timeout: Option<Duration>) -> io::Result<()> {
        self.shared.socket.set_read_timeout(timeout)
    }

    /// Makes reads fail with [`ErrorKind::WouldBlock`] instead of blocking. Writes are unaffected.
    pub(super) fn set_nonblocking(&mut self, is_nonblocking: bool) {
        self.is_nonblocking = is_nonblocking;
    }

    /// Whether a short read proves that nothing is buffered. TLS returns one record at a time.
    pub(super) fn is_drained_by_short_read(&self) -> bool {
        self.shared.tls.is_none()
    }

    /// Another handle of the socket.
    pub(super) fn socket(&self) -> io::Result<TcpStream> {
        self.shared.socket.try_clone()
    }

    /// Decrypts buffered ciphertext into `into`; `None` if more is needed.
    fn decrypt(&mut self, tls: &TlsState, into: &mut [u8]) -> io::Result<Option<usize>> {
        let mut session = lock(&tls.session);
        loop {
            match session.reader().read(into) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                result => return result.map(Some),
            }
            let mut ciphertext = &self.ciphertext[self.waiting.clone()];
            if ciphertext.is_empty() {
                return Ok(None);
            }
            self.waiting.start += session.read_tls(&mut ciphertext)?;
            session.process_new_packets().map_err(io::Error::other)?;
        }
    }
}

impl Writer {
    /// Closes the connection when sent data stays unacknowledged for `timeout`. Linux only.
    pub(super) fn set_tcp_user_timeout(&self, timeout: Duration) -> io::Result<()> {
        #[cfg(target_os = "linux")]
        socket2::SockRef::from(&self.0.socket).set_tcp_user_timeout(Some(timeout))?;
        let _ = timeout;
        Ok(())
    }

    /// Writes without blocking; returns how many bytes were consumed. TLS consumes all of them and
    /// keeps the ciphertext that the socket does not accept for the next [`Write::flush`].
    pub(super) fn write_nonblocking(&self, mut bytes: &[u8]) -> io::Result<usize> {
        let Some(tls) = &self.0.tls else {
            return system::write_nonblocking(&self.0.socket, bytes);
        };
        let count = bytes.len();
        let mut outgoing = lock(&tls.outgoing);
        while !bytes.is_empty() {
            bytes = &bytes[tls.encrypt(bytes, &mut outgoing)?..];
        }
        // The bytes are consumed either way; the next flush reports the error.
        let sent = system::write_nonblocking(&self.0.socket, &outgoing).unwrap_or(0);
        outgoing.drain(..sent);
        Ok(count)
    }

    pub(super) fn has_unsent_ciphertext(&self) -> bool {
        self.0.tls.as_ref().is_some_and(|tls| !lock(&tls.outgoing).is_empty())
    }

    /// Shuts down both halves, which wakes blocked readers and writers.
    pub(super) fn disconnect(&self) {
        // Fails only if the connection is already closed.
        let _ = self.0.socket.shutdown(Shutdown::Both);
    }
}

impl TlsState {
    /// Appends the records for a prefix of `bytes` to `outgoing`; returns its length.
    fn encrypt(&self, bytes: &[u8], outgoing: &mut Vec<u8>) -> io::Result<usize> {
        let mut session = lock(&self.session);
        let count = session.writer().write(bytes)?;
        while session.wants_write() {
            session.write_tls(outgoing)?;
        }
        if count == 0 && !bytes.is_empty() {
            return Err(ErrorKind::WriteZero.into());
        }
        Ok(count)
    }
}

impl SharedSocket {
    fn read(&self, into: &mut [u8], is_nonblocking: bool) -> io::Result<usize> {
        if is_nonblocking {
            system::read_nonblocking(&self.socket, into)
        } else {
            (&self.socket).read(into)
        }
    }
}

impl Read for Reader {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        if self.shared.tls.is_none() {
            return self.shared.read(into, self.is_nonblocking);
        }
        let shared = self.shared.clone();
        let Some(tls) = &shared.tls else { return Ok(0) };
        loop {
            if let Some(count) = self.decrypt(tls, into)? {
                return Ok(count);
            }
            self.ciphertext.resize(CIPHERTEXT_BYTES, 0);
            let count = shared.read(&mut self.ciphertext, self.is_nonblocking)?;
            if count == 0 {
                return Ok(0);
            }
            self.waiting = 0..count;
        }
    }
}

impl Write for Writer {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let Some(tls) = &self.0.tls else { return (&self.0.socket).write(bytes) };
        let mut outgoing = lock(&tls.outgoing);
        let count = tls.encrypt(bytes, &mut outgoing)?;
        let written = (&self.0.socket).write_all(&outgoing);
        outgoing.clear();
        outgoing.shrink_to(OUTGOING_KEPT_BYTES);
        written.map(|()| count)
    }

    /// Sends the ciphertext that is pending.
    fn flush(&mut self) -> io::Result<()> {
        if self.0.tls.is_some() { self.write(&[]).map(drop) } else { Ok(()) }
    }
}

fn lock<T>(value: &Mutex<T>) -> MutexGuard<'_, T> {
    value.lock().unwrap_or_else(PoisonError::into_inner)
}
