//! Connects to another server, racing its addresses.

use std::collections::VecDeque;
use std::io::{self, ErrorKind};
use std::net::{SocketAddr, TcpStream};
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::Errno;
use socket2::{Domain, Protocol, Socket, Type};
use thiserror::Error;
use zab::wire::HostPort;

use super::stream::{HandshakeLimit, Stream};
use super::tls::{QuorumTls, WrongHost};
use net::{Resolved, resolve};

/// The delay before the next address is tried in parallel, as in Happy Eyeballs.
const ATTEMPT_DELAY: Duration = Duration::from_millis(200);
/// How long a stale cached address is tried before the name is resolved again; enough for one SYN
/// retransmission.
const STALE_MAX: Duration = Duration::from_millis(1500);
/// How often a wait checks for cancellation.
const CANCEL_CHECK_INTERVAL: Duration = Duration::from_millis(20);

/// Why no address of a server could be connected to.
#[derive(Debug, Error)]
pub(super) enum Unreachable {
    #[error("the host name {host} cannot be resolved ({source})")]
    Unresolved { host: String, source: io::Error },
    #[error("{address}: {source}")]
    Refused { address: SocketAddr, source: io::Error },
    #[error("the TLS handshake with {host} failed ({source})")]
    Tls { host: String, source: io::Error },
    #[error("{0}: connection timed out")]
    TimedOut(String),
    #[error("no usable address")]
    NoAddress,
    /// The attempt was cancelled.
    #[error("cancelled")]
    Cancelled,
}

impl Unreachable {
    /// The key for rate-limiting the log.
    pub(super) fn kind(&self) -> &'static str {
        match self {
            Unreachable::Tls { source, .. } if WrongHost::is(source) => "wrong server host",
            _ => "unreachable",
        }
    }

    /// What an operator should check; `port` is the one that was connected to.
    pub(super) fn advice(&self, port: u16) -> String {
        let firewall = format!("its firewall allows TCP port {port}");
        match self {
            Unreachable::Unresolved { .. } => {
                "Add the name to /etc/hosts or DNS, or correct the server.N line".to_owned()
            }
            Unreachable::Tls { source, .. } if WrongHost::is(source) => {
                "oxkeeper doctor checks the certificates of all servers".to_owned()
            }
            Unreachable::Tls { .. } => {
                "Compare sslQuorum and the ssl.quorum settings of both servers".to_owned()
            }
            Unreachable::Refused { source, .. }
                if source.kind() == ErrorKind::ConnectionRefused =>
            {
                format!(
                    "Check that the server is running, that {firewall}, and that its own \
                     /etc/hosts does not map its name to 127.0.1.1"
                )
            }
            _ => format!("Check that the host is up and that {firewall}"),
        }
    }
}

/// How connections to other servers are made.
#[derive(Debug, Clone, Copy)]
pub(super) struct ConnectOptions<'a> {
    pub(super) keep_alive: bool,
    pub(super) tls: Option<&'a QuorumTls>,
}

/// Connects to the first of `addresses` that answers, with TLS if configured; returns the stream
/// and that address. Cancelled when `is_wanted` returns false.
pub(super) fn connect(
    addresses: &[HostPort],
    options: ConnectOptions<'_>,
    timeout: Duration,
    is_wanted: &dyn Fn() -> bool,
) -> Result<(Stream, HostPort), Unreachable> {
    let begin = Instant::now();
    let socket = connect_socket(addresses, timeout, is_wanted)?;
    open_stream(socket, options, timeout.saturating_sub(begin.elapsed()), is_wanted)
}

/// The second half of [`connect`]: the TLS handshake, if one is configured.
pub(super) fn open_stream(
    (socket, address): (TcpStream, HostPort),
    options: ConnectOptions<'_>,
    timeout: Duration,
    is_wanted: &dyn Fn() -> bool,
) -> Result<(Stream, HostPort), Unreachable> {
    let limit = HandshakeLimit { timeout, is_wanted };
    match Stream::connected(socket, &address.host, options.keep_alive, options.tls, &limit) {
        Ok(stream) => Ok((stream, address)),
        Err(_) if !is_wanted() => Err(Unreachable::Cancelled),
        Err(source) => Err(Unreachable::Tls { host: address.host, source }),
    }
}

/// Earlier addresses have a head start. Names are resolved anew each time.
pub(super) fn connect_socket(
    addresses: &[HostPort],
    timeout: Duration,
    is_wanted: &dyn Fn() -> bool,
) -> Result<(TcpStream, HostPort), Unreachable> {
    let mut deadline = Instant::now() + timeout;
    let mut error = Unreachable::NoAddress;
    let mut targets = VecDeque::new();
    let mut is_all_stale = true;
    for address in addresses {
        match resolve(&address.host, address.port, &|| is_wanted() && Instant::now() < deadline) {
            Ok(Resolved { addresses, is_stale }) => {
                targets.extend(addresses.into_iter().map(|to| (to, address.clone())));
                is_all_stale &= is_stale;
            }
            Err(source) => error = Unreachable::Unresolved { host: address.host.clone(), source },
        }
    }
    if is_all_stale {
        deadline = deadline.min(Instant::now() + STALE_MAX);
    }
    let mut attempts =
        Attempts { targets, in_progress: Vec::new(), next_at: Instant::now(), error };
    while is_wanted() {
        attempts.begin_next();
        if attempts.in_progress.is_empty() {
            return Err(attempts.error);
        }
        if Instant::now() >= deadline {
            return Err(Unreachable::TimedOut(attempts.pending_addresses()));
        }
        if let Some(connected) = attempts.wait() {
            return Ok(connected);
        }
    }
    Err(Unreachable::Cancelled)
}

#[derive(Debug)]
struct Attempts {
    targets: VecDeque<(SocketAddr, HostPort)>,
    in_progress: Vec<(SocketAddr, HostPort, Socket)>,
    next_at: Instant,
    /// The last failure.
    error: Unreachable,
}

impl Attempts {
    /// Starts connecting to the next address if it is due.
    fn begin_next(&mut self) {
        while self.in_progress.is_empty() || Instant::now() >= self.next_at {
            let Some((address, named)) = self.targets.pop_front() else { return };
            match begin(address) {
                Ok(socket) => {
                    self.in_progress.push((address, named, socket));
                    self.next_at = Instant::now() + ATTEMPT_DELAY;
                }
                Err(source) => self.error = Unreachable::Refused { address, source },
            }
        }
    }

    /// Waits briefly for an attempt to succeed.
    fn wait(&mut self) -> Option<(TcpStream, HostPort)> {
        let mut ready: Vec<_> = self
            .in_progress
            .iter()
            .map(|(_, _, socket)| PollFd::new(socket, PollFlags::OUT))
            .collect();
        let timeout = Timespec::try_from(CANCEL_CHECK_INTERVAL).ok();
        // An interrupted poll is treated as a timeout.
        let _ = poll(&mut ready, timeout.as_ref());
        let answered: Vec<bool> = ready.iter().map(|socket| !socket.revents().is_empty()).collect();
        for at in (0..answered.len()).rev().filter(|at| answered[*at]) {
            let (address, named, socket) = self.in_progress.swap_remove(at);
            match outcome(&socket) {
                Ok(()) => return Some((socket.into(), named)),
                Err(source) => self.error = Unreachable::Refused { address, source },
            }
        }
        None
    }

    fn pending_addresses(&self) -> String {
        let addresses: Vec<_> =
            self.in_progress.iter().map(|(address, ..)| address.to_string()).collect();
        addresses.join(", ")
    }
}

fn begin(address: SocketAddr) -> io::Result<Socket> {
    let socket = Socket::new(Domain::for_address(address), Type::STREAM, Some(Protocol::TCP))?;
    socket.set_nonblocking(true)?;
    match socket.connect(&address.into()) {
        Err(error) if !is_under_way(&error) => Err(error),
        _ => Ok(socket),
    }
}

fn is_under_way(error: &io::Error) -> bool {
    error.kind() == ErrorKind::WouldBlock
        || error.raw_os_error() == Some(Errno::INPROGRESS.raw_os_error())
}

fn outcome(socket: &Socket) -> io::Result<()> {
    if let Some(error) = socket.take_error()? {
        return Err(error);
    }
    // TCP self-connect: a closed port in the ephemeral range can be connected to itself.
    if socket.local_addr()?.as_socket() == socket.peer_addr()?.as_socket() {
        return Err(ErrorKind::ConnectionRefused.into());
    }
    socket.set_nonblocking(false)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::TcpListener;

    const TIMEOUT: Duration = Duration::from_secs(30);

    fn at(host: &str, port: u16) -> HostPort {
        HostPort { host: host.to_owned(), port }
    }

    #[test]
    fn the_address_that_answers_is_taken() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        let unused = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
        let addresses =
            [at("no-such-host.invalid", 1), at("127.0.0.1", unused), at("localhost", port)];
        let (socket, named) = connect_socket(&addresses, TIMEOUT, &|| true).unwrap();
        assert_eq!((socket.peer_addr().unwrap().port(), named), (port, at("localhost", port)));
    }

    #[test]
    fn failures_have_names() {
        let error =
            |address| connect_socket(&[address], TIMEOUT, &|| true).unwrap_err().to_string();
        let unused = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
        let refused = error(at("127.0.0.1", unused));
        assert!(refused.starts_with(&format!("127.0.0.1:{unused}: ")), "{refused}");
        let unresolved = error(at("no-such-host.invalid", 1));
        assert!(unresolved.contains("no-such-host.invalid cannot be resolved"), "{unresolved}");
        let cancelled = connect_socket(&[at("127.0.0.1", unused)], TIMEOUT, &|| false);
        assert!(matches!(cancelled, Err(Unreachable::Cancelled)));
    }
}
