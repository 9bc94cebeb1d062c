//! Rows in which a znode with very many children is listed.

use std::io::Write as _;
use std::net::TcpStream;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use proto::OpCode;
use proto::jute::{Put, Reader};
use testkit::client::{self, Client, frame, put_frame, request};

use super::probe::{Probe, quantile};
use super::report::{Outcome, time};
use super::seed::{ROOT, Shape};
use super::server::{self, Server};
use super::{Run, wire};

const LISTERS: usize = 4;
const LOAD: Duration = Duration::from_secs(10);
const GET_CHILDREN_PAGINATED: i32 = 71;
const PAGE: i32 = 1000;
/// The cursor of the last page.
const END: i64 = -1;

pub fn whole(run: &mut Run<'_>) -> Result<Outcome> {
    let tree = Shape::Flat(run.count(500_000));
    let server = Server::start_with(run, server::options(run), Some(tree))?;
    let connect = |_| Ok(wire::connect(server.addr)?.into_stream());
    let sockets = (0..LISTERS).map(connect).collect::<Result<Vec<_>>>()?;
    let (outcome, rate) = Probe::start(run, server.addr)?.against_quiet(|| {
        let start = Instant::now();
        let end = start + run.duration(LOAD);
        let lists: Result<usize> = thread::scope(|scope| {
            let spawn = |socket| scope.spawn(move || list_until(socket, end));
            let listers: Vec<_> = sockets.into_iter().map(spawn).collect();
            listers.into_iter().map(|it| it.join().expect("a lister does not panic")).sum()
        });
        Ok(lists? as f64 / start.elapsed().as_secs_f64())
    })?;
    Ok(outcome.and(format!("{rate:.0} lists/s")))
}

fn list_until(mut socket: TcpStream, end: Instant) -> Result<usize> {
    let body = request::path_watch(Some(ROOT), false);
    let mut bytes = Vec::new();
    put_frame(&mut bytes, &frame(1, OpCode::GetChildren.code(), &body));
    let mut buffer = vec![0; wire::DISCARD_BYTES];
    let mut lists = 0;
    while Instant::now() < end {
        socket.write_all(&bytes)?;
        wire::skip_reply(&mut socket, &mut buffer)?;
        lists += 1;
    }
    Ok(lists)
}

pub fn recursive(run: &mut Run<'_>) -> Result<Outcome> {
    let options = server::options(run).property("zookeeper.oxkeeper.clickhouse", true);
    let server = Server::start_with(run, options, Some(Shape::Real(run.count(1_000_000))))?;
    let (mut socket, mut bytes) = (wire::connect(server.addr)?.into_stream(), Vec::new());
    put_frame(
        &mut bytes,
        &frame(1, OpCode::ListRecursive.code(), &request::path_version(Some(ROOT), i32::MAX)),
    );
    let (waits, took) = Probe::start(run, server.addr)?.during(|| -> Result<_> {
        let start = Instant::now();
        socket.write_all(&bytes)?;
        wire::skip_reply(&mut socket, &mut vec![0; wire::DISCARD_BYTES])?;
        Ok(start.elapsed())
    });
    let took = waits.check(took)?;
    Ok(waits.outcome().and(format!("the list takes {}", time(took))))
}

pub fn paged(run: &mut Run<'_>) -> Result<Outcome> {
    let children = run.count(1_000_000);
    let server = Server::start_with(run, server::options(run), Some(Shape::Flat(children)))?;
    let mut client = wire::connect(server.addr)?;
    let mut probe = Probe::start(run, server.addr)?;
    let (waits, pages) = probe.during(|| read_pages(&mut client, children));
    let mut times = waits.check(pages)?;
    let first = times[0];
    times.sort_unstable();
    let [median, p99] = [0.5, 0.99].map(|share| quantile(&times, share));
    Ok(waits.outcome().and(format!(
        "a page takes {}, p99 {}, the first {}",
        time(median),
        time(p99),
        time(first)
    )))
}

/// Returns the time of each page.
fn read_pages(client: &mut Client, children: usize) -> Result<Vec<Duration>> {
    let deadline = Instant::now() + wire::TIMEOUT;
    let (mut czxid, mut offset) = (0, 0);
    let (mut times, mut seen) = (Vec::new(), 0);
    while czxid != END {
        ensure!(Instant::now() < deadline, "only {seen} children in {}", time(wire::TIMEOUT));
        let mut body = request::path(Some(ROOT));
        body.put_i32(PAGE);
        body.put_i64(czxid);
        body.put_i32(offset);
        body.put_bool(false);
        let start = Instant::now();
        client.send_frame(&frame(1, GET_CHILDREN_PAGINATED, &body))?;
        let reply = client.receive_reply()?;
        times.push(start.elapsed());
        ensure!(reply.header.err == 0, client::Error::Refused(reply.header.err));
        // The reply begins with the number of names, and ends with the next cursor.
        seen += Reader::new(&reply.body).i32()? as usize;
        let mut cursor = Reader::new(&reply.body[reply.body.len().saturating_sub(12)..]);
        (czxid, offset) = (cursor.i64()?, cursor.i32()?);
    }
    ensure!(seen == children, "the pages hold {seen} names, not {children}");
    Ok(times)
}
