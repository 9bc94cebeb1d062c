#[cfg_attr(unix, path = "unix.rs")]
#[cfg_attr(windows, path = "windows.rs")]
mod system;

use std::io::{self, ErrorKind, Read, Write};
use std::net::{Shutdown, TcpStream};
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use rustls::Connection;

use super::tls::QuorumTls;
use net::set_client_options;

/// Read at once from a connection with TLS.
const SEALED_BYTES: usize = 64 << 10;
/// How long the other side may take to read the last words.
const FAREWELL: Duration = Duration::from_secs(1);

/// The halves of a connection between two servers.
///
/// TLS is in here: both sides agree before a byte of ours is on it, and everybody else goes on
/// reading and writing. SASL comes behind that, see [`QuorumSasl`](super::QuorumSasl).
#[derive(Debug)]
pub(super) struct Stream {
    pub(super) reading: Reading,
    pub(super) writing: Writing,
}

/// Where the bytes of the other server come from.
#[derive(Debug)]
pub(super) struct Reading {
    line: Arc<Line>,
    /// Received and not opened yet; empty without TLS.
    sealed: Vec<u8>,
    waiting: Range<usize>,
    /// A read that finds nothing fails with [`ErrorKind::WouldBlock`].
    is_hurried: bool,
}

/// Where bytes for the other server go. All clones are the same connection.
#[derive(Debug, Clone)]
pub(super) struct Writing(Arc<Line>);

#[derive(Debug)]
struct Line {
    socket: TcpStream,
    tls: Option<Sealing>,
}

/// Both halves need the keys. Nobody waits for the socket while holding the session.
#[derive(Debug)]
struct Sealing {
    session: Mutex<Connection>,
    /// Held while writing, so that records leave in the order in which they were sealed.
    outgoing: Mutex<Vec<u8>>,
}

/// How patient somebody is with a connection that begins.
pub(super) struct Patience<'a> {
    pub(super) time: Duration,
    pub(super) is_wanted: &'a dyn Fn() -> bool,
}

impl Stream {
    /// Takes over a socket that was connected to `host`.
    pub(super) fn connected(
        socket: TcpStream,
        host: &str,
        keep_alive: bool,
        tls: Option<&QuorumTls>,
        patience: &Patience<'_>,
    ) -> io::Result<Self> {
        set_options(&socket, keep_alive)?;
        let session = tls
            .map(|tls| tls.connect(&socket, host, patience.time, patience.is_wanted))
            .transpose()?;
        Ok(Self::new(socket, session.flatten()))
    }

    /// Takes over a socket that was accepted.
    pub(super) fn accepted(
        socket: TcpStream,
        keep_alive: bool,
        tls: Option<&QuorumTls>,
        patience: &Patience<'_>,
    ) -> io::Result<Self> {
        set_options(&socket, keep_alive)?;
        let session =
            tls.map(|tls| tls.accept(&socket, patience.time, patience.is_wanted)).transpose()?;
        Ok(Self::new(socket, session.flatten()))
    }

    fn new(socket: TcpStream, session: Option<Connection>) -> Self {
        let tls = session
            .map(|session| Sealing { session: Mutex::new(session), outgoing: Mutex::default() });
        let line = Arc::new(Line { socket, tls });
        let reading =
            Reading { line: line.clone(), sealed: Vec::new(), waiting: 0..0, is_hurried: false };
        Stream { reading, writing: Writing(line) }
    }

    /// Ends the connection when the other machine has not confirmed for so long what was sent.
    /// Linux only; elsewhere the system decides.
    pub(super) fn expect_confirmation_within(&self, patience: Duration) -> io::Result<()> {
        #[cfg(target_os = "linux")]
        socket2::SockRef::from(&self.writing.0.socket).set_tcp_user_timeout(Some(patience))?;
        let _ = patience;
        Ok(())
    }

    /// Closes the connection so that what was written arrives. A socket that is closed with
    /// something unread is reset, and TLS always says something of its own.
    pub(super) fn end(mut self) {
        let Some(tls) = &self.writing.0.tls else { return };
        lock(&tls.session).send_close_notify();
        let socket = &self.writing.0.socket;
        let said = self.writing.0.send(tls).and_then(|()| socket.shutdown(Shutdown::Write));
        if said.and_then(|()| socket.set_read_timeout(Some(FAREWELL))).is_ok() {
            let mut rest = [0; 1024];
            while self.reading.read(&mut rest).is_ok_and(|count| count > 0) {}
        }
    }
}

fn set_options(socket: &TcpStream, keep_alive: bool) -> io::Result<()> {
    // Some systems hand on the listener's mode.
    socket.set_nonblocking(false)?;
    set_client_options(socket, keep_alive)
}

impl Reading {
    /// Where the other side is, for the log.
    pub(super) fn from(&self) -> String {
        let address = self.line.socket.peer_addr();
        address.map_or_else(|_| "an unknown address".to_owned(), |address| address.to_string())
    }

    /// How long a read waits, `None` for ever.
    pub(super) fn set_patience(&self, patience: Option<Duration>) -> io::Result<()> {
        self.line.socket.set_read_timeout(patience)
    }

    /// From now on no read waits, if that can be; gives whether it can. Not with TLS, which is work for
    /// a thread of its own.
    pub(super) fn stop_waiting(&mut self) -> bool {
        self.is_hurried = system::CAN_READ_NOW && self.line.tls.is_none();
        self.is_hurried
    }

    pub(super) fn wait_again(&mut self) {
        self.is_hurried = false;
    }

    /// Another handle of the socket.
    pub(super) fn socket(&self) -> io::Result<TcpStream> {
        self.line.socket.try_clone()
    }

    /// Opens what has come until there is something for `into`. `None` when more has to come.
    fn open(&mut self, tls: &Sealing, into: &mut [u8]) -> io::Result<Option<usize>> {
        let mut session = lock(&tls.session);
        loop {
            match session.reader().read(into) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                result => return result.map(Some),
            }
            let mut sealed = &self.sealed[self.waiting.clone()];
            if sealed.is_empty() {
                return Ok(None);
            }
            self.waiting.start += session.read_tls(&mut sealed)?;
            session.process_new_packets().map_err(io::Error::other)?;
        }
    }
}

impl Writing {
    /// Writes what the connection takes at once; gives how much. Nothing with TLS, which would have to
    /// be taken back otherwise.
    pub(super) fn write_now(&self, bytes: &[u8]) -> io::Result<usize> {
        match self.0.tls {
            None => system::write_now(&self.0.socket, bytes),
            Some(_) => Ok(0),
        }
    }

    /// Ends the connection for both halves, whoever waits for them.
    pub(super) fn hang_up(&self) {
        // Fails only for a connection that is gone already.
        let _ = self.0.socket.shutdown(Shutdown::Both);
    }
}

impl Line {
    /// Writes what is sealed.
    fn send(&self, tls: &Sealing) -> io::Result<()> {
        let mut outgoing = lock(&tls.outgoing);
        let mut session = lock(&tls.session);
        while session.wants_write() {
            session.write_tls(&mut *outgoing)?;
        }
        drop(session);
        let result = (&self.socket).write_all(&outgoing);
        outgoing.clear();
        result
    }
}

impl Read for Reading {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        if self.is_hurried {
            return system::read_now(&self.line.socket, into);
        }
        if self.line.tls.is_none() {
            return (&self.line.socket).read(into);
        }
        let line = self.line.clone();
        let Some(tls) = &line.tls else { return Ok(0) };
        loop {
            if let Some(count) = self.open(tls, into)? {
                return Ok(count);
            }
            self.sealed.resize(SEALED_BYTES, 0);
            let count = (&line.socket).read(&mut self.sealed)?;
            if count == 0 {
                return Ok(0);
            }
            self.waiting = 0..count;
        }
    }
}

impl Write for Writing {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let Some(tls) = &self.0.tls else { return (&self.0.socket).write(bytes) };
        let count = lock(&tls.session).writer().write(bytes)?;
        self.0.send(tls)?;
        Ok(count)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn lock<T>(value: &Mutex<T>) -> MutexGuard<'_, T> {
    value.lock().unwrap_or_else(PoisonError::into_inner)
}
