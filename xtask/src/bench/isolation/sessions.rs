//! Rows in which a session with many ephemerals ends, or many sessions get an event.

use std::io::Read as _;
use std::net::TcpStream;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use proto::OpCode;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use testkit::client::{Client, request};

use super::probe::{Probe, quantile};
use super::report::{Outcome, mb, time};
use super::server::Server;
use super::{Run, wire};

const PARENT: &str = "/app";
const EPHEMERAL: i32 = 1;
const PERSISTENT_RECURSIVE: i32 = 1;
/// The length, the reply header, type, state and the path's length.
const EVENT_OVERHEAD_BYTES: usize = 4 + 16 + 4 + 4 + 4;
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(90);
/// A server may go on working after it has answered.
const AFTERMATH: Duration = Duration::from_millis(300);

pub fn fan_out(run: &mut Run<'_>) -> Result<Outcome> {
    let server = Server::start(run)?;
    let (ephemerals, connections) = (run.count(10_000), run.count(500));
    let mut owner = owner(&server, ephemerals)?;
    let watchers = watchers(&server, connections)?;
    let mut probe = Probe::start(run, server.addr)?;
    let event_bytes = EVENT_OVERHEAD_BYTES + child(0).len();
    let before = server.usage()?;
    let (waits, delivered) = probe.during(|| -> Result<_> {
        let start = Instant::now();
        owner.send(OpCode::CloseSession, &[])?;
        let bytes = drain(&watchers, ephemerals * event_bytes)?;
        let took = start.elapsed();
        thread::sleep(AFTERMATH);
        Ok((bytes / event_bytes, took))
    });
    let (events, took) = waits.check(delivered)?;
    let growth = mb(waits.check(server.usage())?.rss_peak_bytes.saturating_sub(before.rss_bytes));
    let delivery = match ephemerals * connections {
        all if all == events => format!("all events in {}", time(took)),
        all => format!("only {events} of {all} events"),
    };
    Ok(waits.outcome().and(format!("{growth:.0} MB more memory")).and(delivery))
}

pub fn large_parent(run: &mut Run<'_>) -> Result<Outcome> {
    let server = Server::start(run)?;
    let mut owner = owner(&server, run.count(15_000))?;
    // Only now, or each create would pay for it, too.
    owner.set_data(PARENT, &vec![b'x'; 1_000_000], -1)?;
    end_session(run, &server, owner)
}

pub fn many_ephemerals(run: &mut Run<'_>) -> Result<Outcome> {
    let server = Server::start(run)?;
    end_session(run, &server, owner(&server, run.count(1_000_000))?)
}

pub fn event(run: &mut Run<'_>) -> Result<Outcome> {
    let server = Server::start(run)?;
    let mut writer = owner(&server, 0)?;
    let mut watchers = watchers(&server, run.count(5000))?;
    let mut event = [0; EVENT_OVERHEAD_BYTES + PARENT.len()];
    let mut times = Vec::new();
    for _ in 0..21 {
        let start = Instant::now();
        writer.set_data(PARENT, b"", -1)?;
        watchers.iter_mut().try_for_each(|socket| socket.read_exact(&mut event))?;
        times.push(start.elapsed());
    }
    times.sort_unstable();
    let took = quantile(&times, 0.5);
    Ok(Outcome::new(time(took)))
}

fn watchers(server: &Server, count: usize) -> Result<Vec<TcpStream>> {
    let watch = |_| {
        let mut client = wire::connect(server.addr)?;
        client
            .call(OpCode::AddWatch, &request::path_version(Some(PARENT), PERSISTENT_RECURSIVE))?;
        Ok(client.into_stream())
    };
    (0..count).map(watch).collect()
}

fn end_session(run: &Run<'_>, server: &Server, owner: Client) -> Result<Outcome> {
    let mut probe = Probe::start(run, server.addr)?;
    let (waits, closed) = probe.during(|| -> Result<_> {
        owner.close_session()?;
        thread::sleep(AFTERMATH);
        Ok(())
    });
    waits.check(closed)?;
    let parent = wire::connect(server.addr)?.exists(PARENT, false)?;
    ensure!(parent.is_some_and(|stat| stat.num_children == 0), "ephemerals outlive their session");
    Ok(waits.outcome())
}

fn child(number: usize) -> String {
    format!("{PARENT}/e{number:06}")
}

fn owner(server: &Server, ephemerals: usize) -> Result<Client> {
    let mut owner = wire::connect(server.addr)?;
    owner.create(PARENT, b"", 0)?;
    let acl = request::open_acl();
    let create = |number| request::create(Some(&child(number)), Some(b""), Some(&acl), EPHEMERAL);
    wire::pipeline(&mut owner, OpCode::Create, (0..ephemerals).map(create))?;
    Ok(owner)
}

/// Discards `bytes_each` from every socket, or as much as arrives in time. Returns the total.
fn drain(sockets: &[TcpStream], bytes_each: usize) -> Result<usize> {
    let deadline = Instant::now() + DELIVERY_TIMEOUT;
    let mut open: Vec<(&TcpStream, usize)> = sockets.iter().map(|it| (it, bytes_each)).collect();
    let mut buffer = vec![0; wire::DISCARD_BYTES];
    let mut total = 0;
    while !open.is_empty() && Instant::now() < deadline {
        let mut polled: Vec<_> =
            open.iter().map(|&(socket, _)| PollFd::new(socket, PollFlags::IN)).collect();
        poll(&mut polled, Some(&Timespec { tv_sec: 1, tv_nsec: 0 }))?;
        let mut ready = polled.iter().map(|socket| !socket.revents().is_empty());
        open.retain_mut(|(socket, left)| {
            if ready.next() != Some(true) {
                return true;
            }
            let count = socket.read(&mut buffer).unwrap_or(0);
            total += count;
            *left = left.saturating_sub(count);
            count > 0 && *left > 0
        });
        // Fewer, larger reads leave the cores to the server.
        thread::sleep(Duration::from_millis(2));
    }
    Ok(total)
}
