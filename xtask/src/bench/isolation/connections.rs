//! Rows in which one connection, or the reader of the log, misbehaves.

use std::io::{ErrorKind, Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::time::{Duration, Instant};

use anyhow::{Result, bail, ensure};
use proto::{Acl, ErrorCode, Id, OpCode, perms};
use testkit::client::{self, Client, Hello, Packet, request};

use super::probe::Probe;
use super::report::{Outcome, time};
use super::server::{self, Server};
use super::{Run, wire};

/// A server that waits for its output never answers again, so this need not be long.
const HANG_TIMEOUT: Duration = Duration::from_secs(8);
const DROPPED_LINES_METRIC: &str = "zk_log_lines_dropped";
const HANDSHAKE_LIMIT: Duration = Duration::from_secs(10);
/// With paths of 46 bytes, 2 MB.
const WATCHES: usize = 40_000;

/// Audit records are the log lines that a client can cause on both servers.
pub fn unread_output(run: &mut Run<'_>) -> Result<Outcome> {
    let options = server::options(run)
        .unread_output()
        .property("zookeeper.audit.enable", true)
        // The Java peer's log settings.
        .property("oxkeeper.interop.log", "INFO");
    let server = Server::start_with(run, options, None)?;
    let mut writer = wire::connect(server.addr)?;
    writer.set_timeout(HANG_TIMEOUT)?;
    let path = writer.create(&format!("/{}", "x".repeat(4000)), b"", 0)?;
    // Any write may fill the pipe, so there is no warm-up.
    let mut probe = Probe::cold(run, server.addr)?;
    probe.set_timeout(HANG_TIMEOUT)?;
    // 40 MB of log at full size, and always more than a pipe holds.
    let lines = run.count(10_000).max(100);
    let deadline = Instant::now() + wire::TIMEOUT;
    let (waits, written) = probe.during(|| {
        (0..lines).try_for_each(|_| {
            ensure!(Instant::now() < deadline, "the writes take too long");
            Ok(writer.set_data(&path, b"", -1).map(drop)?)
        })
    });
    if waits.has_failed() {
        return Ok(waits.outcome());
    }
    waits.check(written)?;
    Ok(match testkit::probe::metric(server.addr, DROPPED_LINES_METRIC) {
        Ok(dropped) => waits.outcome().and(format!("{dropped} lines counted as dropped")),
        Err(_) => waits.outcome().and("no count of dropped lines"),
    })
}

pub fn long_acl(run: &mut Run<'_>) -> Result<Outcome> {
    let server = Server::start(run)?;
    let (entries, identities) = (run.count(35_000), run.count(15_000));
    let mut client = wire::connect(server.addr)?;
    let mut probe = Probe::start(run, server.addr)?;
    let (waits, verdict) = probe.during(|| check_acl(&mut client, entries, identities));
    Ok(waits.outcome().and(waits.check(verdict)?))
}

/// No identity matches, so that every pair has to be ruled out.
fn check_acl(client: &mut Client, entries: usize, identities: usize) -> Result<String> {
    let entry = |number| Acl { perms: perms::ALL, id: Id::new("digest", &format!("a{number}:x")) };
    let acl: Vec<Acl> = (0..entries).map(entry).collect();
    let refusal = |what: &str, error| match error {
        client::Error::Refused(code) => Ok(format!("{what} refused: {}", client::code_name(code))),
        other => Err(anyhow::Error::from(other).context(what.to_owned())),
    };
    if let Err(error) = client.create_with_acl("/guarded", b"", &acl, 0) {
        return refusal("ACL", error);
    }
    let auth = |number| request::auth(Some("digest"), Some(format!("b{number}:x").as_bytes()));
    if let Err(error) = wire::pipeline(client, OpCode::Auth, (0..identities).map(auth)) {
        return refusal("identities", error);
    }
    let start = Instant::now();
    for result in [
        client.get_data("/guarded", false).map(drop),
        client.set_data("/guarded", b"", -1).map(drop),
    ] {
        match result {
            Err(error) if error.code() == Some(ErrorCode::NoAuth) => {}
            Err(error) => return refusal("check", error),
            Ok(()) => bail!("the ACL is not enforced"),
        }
    }
    Ok(format!("a read and a write are checked in {}", time(start.elapsed())))
}

pub fn slow_handshake(run: &mut Run<'_>) -> Result<Outcome> {
    let limit = run.duration(HANDSHAKE_LIMIT);
    let options =
        server::options(run).property("zookeeper.nio.sessionlessCnxnTimeout", limit.as_millis());
    let server = Server::start_with(run, options, None)?;
    let mut probe = Probe::start(run, server.addr)?;
    // Java rounds the limit up to a multiple of itself.
    let timeout = limit * 5 / 2;
    let (waits, closed) = probe.during(|| trickle(server.addr, limit / 10, timeout));
    Ok(match waits.check(closed)? {
        Some(after) => waits.outcome().and(format!("closed after {}", time(after))),
        None => waits.outcome().and(format!("still open after {}", time(timeout))),
    })
}

/// Sends a frame byte by byte, and returns when the server closed the connection.
fn trickle(server: SocketAddr, interval: Duration, timeout: Duration) -> Result<Option<Duration>> {
    let start = Instant::now();
    let mut socket = TcpStream::connect(server)?;
    socket.set_nodelay(true)?;
    socket.set_read_timeout(Some(interval))?;
    // The length of a connect request, and zeros.
    let mut bytes = 45_i32.to_be_bytes().into_iter();
    while start.elapsed() < timeout {
        let sent = socket.write_all(&[bytes.next().unwrap_or(0)]);
        match sent.and_then(|()| socket.read(&mut [0])) {
            Err(error) if error.kind() == ErrorKind::WouldBlock => {}
            _ => return Ok(Some(start.elapsed())),
        }
    }
    Ok(None)
}

/// The size is the point of this row, so it is not scaled.
pub fn large_set_watches(run: &mut Run<'_>) -> Result<Outcome> {
    let server = Server::start(run)?;
    let mut other = wire::connect(server.addr)?;
    let first = wire::connect(server.addr)?;
    let hello = Hello::resume(first.greeting());
    first.disconnect();
    let path = |number| format!("/{number:045}");
    let body = request::set_watches(0, &[vec![], (0..WATCHES).map(path).collect(), vec![]]);
    let mut client = Client::connect_within(server.addr, &hello, wire::TIMEOUT)?;
    let mut probe = Probe::start(run, server.addr)?;
    let (waits, reply) = probe.during(|| client.call(OpCode::SetWatches, &body));
    let verdict = match reply {
        Ok(_) => {
            other.create(&path(WATCHES - 1), b"", 0)?;
            ensure!(matches!(client.receive()?, Packet::Event(_)), "the last watch does not fire");
            "accepted".to_owned()
        }
        Err(error) => error.to_string(),
    };
    Ok(waits.outcome().and(verdict))
}
