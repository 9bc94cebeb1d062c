//! Rows with a tree of [`real_shape`].

use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use bench::real_shape;
use proto::OpCode;
use testkit::client::request;
use testkit::ensemble::Ensemble;
use testkit::java::ServerKind;

use super::large_tree::take_snapshot;
use super::report::{Outcome, mb, time};
use super::seed::{self, ROOT, Shape};
use super::server::{self, Server};
use super::{Run, wire};
use crate::bench::ensemble::voters;

const NODES: usize = 5_000_000;
/// For the allocator to return free pages.
const SETTLE: Duration = Duration::from_secs(3);
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(600);

pub fn memory(run: &mut Run<'_>) -> Result<Outcome> {
    let (nodes, empty_bytes) = (run.count(NODES), Server::start(run)?.usage()?.rss_bytes);
    let server = Server::start_with(run, server::options(run), Some(Shape::Real(nodes)))?;
    let bytes_each = || -> Result<f64> {
        thread::sleep(run.duration(SETTLE));
        Ok(server.usage()?.rss_bytes.saturating_sub(empty_bytes) as f64 / nodes as f64)
    };
    let loaded = bytes_each()?;
    let set = |number| request::set_data(Some(&path(number)), Some(real_shape::data(number)), 0);
    wire::pipeline(&mut wire::connect(server.addr)?, OpCode::SetData, (0..nodes).map(set))?;
    let changed = bytes_each()?;
    Ok(Outcome::new(format!("{loaded:.0} bytes a znode, then {changed:.0}")))
}

pub fn growth(run: &mut Run<'_>) -> Result<Outcome> {
    if run.side.kind == ServerKind::Java {
        return Ok(Outcome::new("not run: the larger tree exceeds its heap"));
    }
    let (small_bytes, small) = at_size(run, run.count(NODES))?;
    let (bytes, large) = at_size(run, run.count(10 * NODES))?;
    let (small_mb, large_mb) = (mb(small_bytes), mb(bytes));
    let mut outcome = Outcome::new(format!("memory {small_mb:.0} MB and {large_mb:.0} MB"));
    for (name, (small, large)) in
        ["snapshot", "restart", "catch-up"].into_iter().zip(small.into_iter().zip(large))
    {
        outcome = outcome.and(format!("{name} {} and {}", time(small), time(large)));
    }
    Ok(outcome)
}

/// The resident memory, and the times of a snapshot, a restart and a catch-up.
fn at_size(run: &Run<'_>, nodes: usize) -> Result<(u64, [Duration; 3])> {
    let mut server = Server::start_with_admin(run, Shape::Real(nodes))?;
    let bytes = server.usage()?.rss_bytes;
    wire::connect(server.addr)?.set_data(ROOT, b"", -1)?;
    let snapshot = take_snapshot(server.admin.context("no admin server")?)?;
    let restart = server.restart()?;
    drop(server);
    Ok((bytes, [snapshot, restart, catch_up(run, nodes)?]))
}

/// From the start of a member without data until it serves the tree. It is an observer of a single
/// voter, which is synchronized like a follower and needs memory for only two trees.
fn catch_up(run: &Run<'_>, nodes: usize) -> Result<Duration> {
    let options = voters(run.side.kind, &server::options(run), 1).observers([run.side.kind]);
    let mut ensemble =
        options.config("standaloneEnabled", false).config("initLimit", 300).create()?;
    seed::write(ensemble.data_dir(1), Shape::Real(nodes))?;
    start(&mut ensemble, 1)?;
    let took = start(&mut ensemble, 2)?;
    let (data, _) = ensemble.client(2)?.get_data(&path(nodes - 1), false)?;
    ensure!(data == real_shape::data(nodes - 1), "the new member has other data");
    Ok(took)
}

fn start(ensemble: &mut Ensemble, id: u8) -> Result<Duration> {
    let began = Instant::now();
    ensemble.start(id)?;
    let has_ended = testkit::poll::holds_within(CATCH_UP_TIMEOUT, || {
        ensemble.mode(id).is_some() || !ensemble.awake().contains(&id)
    });
    ensure!(
        has_ended && ensemble.mode(id).is_some(),
        "server {id} does not serve\n{}",
        ensemble.output(id)
    );
    Ok(began.elapsed())
}

fn path(number: usize) -> String {
    let mut path = ROOT.to_owned();
    real_shape::push_path(number, &mut path);
    path
}
