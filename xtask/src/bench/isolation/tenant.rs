//! The row in which a client offers ten times its rate limit.

use std::io::Write as _;
use std::net::{Shutdown, SocketAddr, TcpStream};
use std::process::{Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use proto::OpCode;
use testkit::client::{frame, put_frame, request};
use testkit::java::ox_binary;

use super::probe::Probe;
use super::report::Outcome;
use super::server::{SUPERUSER, Server};
use super::{Run, wire};

const PATH: &str = "/app";
const WRITES_PER_SECOND: u32 = 200;
const OFFERED_PER_SECOND: u32 = 10 * WRITES_PER_SECOND;
const SEND_INTERVAL: Duration = Duration::from_millis(10);
const LOAD: Duration = Duration::from_secs(12);
/// A limiter may allow a burst at first, so replies count only after this time.
const BURST: Duration = Duration::from_secs(2);

pub fn over_the_limit(run: &mut Run<'_>) -> Result<Outcome> {
    let server = Server::start(run)?;
    let mut tenant = wire::connect(server.addr)?;
    tenant.create(PATH, b"", 0)?;
    set_limit(server.addr)?;
    let counted = run.duration(LOAD - BURST);
    let (outcome, rate) =
        Probe::start(run, server.addr)?.against_quiet(|| offer(tenant.into_stream(), counted))?;
    Ok(outcome.and(format!("it gets {rate:.0} writes/s")))
}

fn set_limit(server: SocketAddr) -> Result<()> {
    let output = Command::new(ox_binary()?)
        .args(["limit", "set", "--servers", &server.to_string(), "--path", PATH])
        .args(["--writes", &WRITES_PER_SECOND.to_string()])
        .args(["--auth", &format!("digest:{SUPERUSER}")])
        .stdin(Stdio::null())
        .output()?;
    let said = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "oxkeeper limit set: {}", said.trim());
    Ok(())
}

/// Sends at a fixed rate whatever comes back, and returns the replies per second.
fn offer(mut socket: TcpStream, counted: Duration) -> Result<f64> {
    let sender = socket.try_clone()?;
    let from = Instant::now() + BURST;
    thread::scope(|scope| {
        scope.spawn(|| send_until_closed(&sender));
        let replies = count_replies(&mut socket, from, from + counted);
        // This ends the sender, also when backpressure blocks it.
        let _ = socket.shutdown(Shutdown::Both);
        Ok(f64::from(replies.context("the limited client")?) / counted.as_secs_f64())
    })
}

fn send_until_closed(mut socket: &TcpStream) {
    let body = request::set_data(Some(PATH), Some(b"12345678"), -1);
    let per_interval = OFFERED_PER_SECOND * SEND_INTERVAL.as_millis() as u32 / 1000;
    let mut bytes = Vec::new();
    for _ in 0..per_interval {
        put_frame(&mut bytes, &frame(1, OpCode::SetData.code(), &body));
    }
    let mut next = Instant::now();
    while socket.write_all(&bytes).is_ok() {
        next += SEND_INTERVAL;
        thread::sleep(next.saturating_duration_since(Instant::now()));
    }
}

fn count_replies(socket: &mut TcpStream, from: Instant, until: Instant) -> Result<u32> {
    let mut replies = 0;
    loop {
        wire::skip_reply(socket, &mut [0; 128])?;
        match Instant::now() {
            now if now >= until => return Ok(replies),
            now => replies += u32::from(now >= from),
        }
    }
}
