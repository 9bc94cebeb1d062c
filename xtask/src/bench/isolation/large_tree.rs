//! Rows with ten million znodes.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use proto::OpCode;
use testkit::client::request;

use super::probe::Probe;
use super::report::{Outcome, mb, ms, time};
use super::seed::{ROOT, Shape};
use super::server::{SUPERUSER, Server};
use super::{Run, wire};

const NODES: usize = 10_000_000;
/// What a restart replays from the log: half of `snapCount`'s default.
const LOGGED_WRITES: usize = 50_000;
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(600);

pub fn snapshot(run: &mut Run<'_>) -> Result<Outcome> {
    let server = Server::start_with_admin(run, Shape::Folders(run.count(NODES)))?;
    let admin = server.admin.context("no admin server")?;
    let (outcome, took) = Probe::start(run, server.addr)?.against_quiet(|| take_snapshot(admin))?;
    run.large = Some(server);
    Ok(outcome.and(format!("written in {}", time(took))))
}

/// Both servers answer when the file is complete.
pub fn take_snapshot(admin: SocketAddr) -> Result<Duration> {
    let start = Instant::now();
    let (path, login) = ("/commands/snapshot?streaming=false", format!("digest {SUPERUSER}"));
    let answer =
        testkit::http::open(admin, path, &[("Authorization", &login)], Some(SNAPSHOT_TIMEOUT));
    let status = answer.context("no answer to the snapshot command")?.status;
    ensure!(status == 200, "the snapshot command got status {status}");
    Ok(start.elapsed())
}

pub fn restart(run: &mut Run<'_>) -> Result<Outcome> {
    let (nodes, writes) = (run.count(NODES), run.count(LOGGED_WRITES));
    let large = match run.large.take() {
        Some(server) => server,
        None => Server::start_with_admin(run, Shape::Folders(nodes))?,
    };
    let (took, peak_bytes) = write_and_restart(large, writes)?;
    let tenth = Server::start_with_admin(run, Shape::Folders(nodes.div_ceil(10)))?;
    let (tenth_took, _) = write_and_restart(tenth, writes.div_ceil(10))?;
    let ratio = ms(took) / ms(tenth_took);
    let summary = format!("{}, {ratio:.1} times the {} of a tenth", time(took), time(tenth_took));
    Ok(Outcome::new(summary).and(format!("at most {:.0} MB", mb(peak_bytes))))
}

/// Returns the time from the start of the process until it serves, and its peak resident memory.
fn write_and_restart(mut server: Server, writes: usize) -> Result<(Duration, u64)> {
    let path = format!("{ROOT}/k0/0");
    let body = request::set_data(Some(&path), Some(&[b'y'; 100]), -1);
    let bodies = std::iter::repeat_n(body, writes);
    wire::pipeline(&mut wire::connect(server.addr)?, OpCode::SetData, bodies)?;
    let took = server.restart()?;
    let peak_bytes = server.usage()?.rss_peak_bytes;
    let (_, stat) = wire::connect(server.addr)?.get_data(&path, false)?;
    ensure!(stat.version as usize == writes, "{} of {writes} writes survive", stat.version);
    Ok((took, peak_bytes))
}
