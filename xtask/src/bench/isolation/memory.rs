//! The row in which one client fills the memory of an ensemble.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use proto::OpCode;
use testkit::client::{self, Client, code_name, request};
use testkit::ensemble::{Ensemble, MyId};
use testkit::java::ServerKind;

use super::probe::Probe;
use super::report::{Outcome, mb, time};
use super::server::{self, MemoryCap};
use super::{Run, wire};
use crate::bench::ensemble;

const MEMBERS: u8 = 3;
const LIMIT_MIB: usize = 200;
/// An empty server must fit, whatever the scale.
const LIMIT_MIB_MIN: usize = 48;
const NODE_BYTES: usize = 1000;
const FILL_TIMEOUT: Duration = Duration::from_secs(90);
/// A JVM with a full heap may collect garbage for a long time before it ends.
const HANG_TIMEOUT: Duration = Duration::from_secs(20);
const RESTART_TIMEOUT: Duration = Duration::from_secs(30);

/// Each server may use twice `oxkeeper.memoryLimit`: Oxkeeper as resident memory, Java as heap.
pub fn exhaust(run: &mut Run<'_>) -> Result<Outcome> {
    let limit_mib = run.count(LIMIT_MIB).max(LIMIT_MIB_MIN);
    let limit_bytes = (limit_mib as u64) << 20;
    let is_java = run.side.kind == ServerKind::Java;
    let cap_bytes = if is_java { 2 * limit_bytes + (1 << 30) } else { 2 * limit_bytes };
    let options = server::options(run)
        .config("oxkeeper.memoryLimit", format!("{limit_mib}m"))
        .heap_mb(2 * limit_mib as u32);
    let mut servers = ensemble::start(run.side.kind, &options, MEMBERS)?;
    let leader = servers.wait_for_leader()?;
    let follower = servers.addr(ensemble::other_than(&servers, leader)?);
    let mut client = wire::connect(servers.addr(leader))?;
    client.set_timeout(HANG_TIMEOUT)?;
    let mut probe = Probe::start(run, follower)?;
    probe.set_timeout(HANG_TIMEOUT)?;

    let mut cap = MemoryCap::watch(servers.pids(), cap_bytes);
    let (waits, (sent, end)) = probe.during(|| fill(&mut client, 2 * limit_bytes as usize));
    let survivors = servers.ids().into_iter().filter(|id| deletes(&servers, *id).is_ok()).count();
    let peak_bytes = cap.finish();
    let restart = restart(&mut servers, cap_bytes);

    let share = peak_bytes as f64 / limit_bytes as f64;
    let against_limit = format!(", {:.0} % of the limit", share * 100.0);
    let outcome = match &end {
        Err(client::Error::Refused(code)) => {
            waits.outcome().and(format!("refused with {} after {sent} znodes", code_name(*code)))
        }
        Err(error) => waits.outcome().and(format!("no refusal: after {sent} znodes {error}")),
        Ok(()) => waits.outcome().and(format!("no refusal within {sent} znodes")),
    };
    let outcome = outcome.and(format!("{survivors} of {MEMBERS} keep serving")).and(format!(
        "at most {:.0} MB{}",
        mb(peak_bytes),
        if is_java { "" } else { &against_limit }
    ));
    Ok(match restart {
        Ok((took, peak_bytes)) => outcome.and(format!(
            "all restart in {} with at most {:.0} MB",
            time(took),
            mb(peak_bytes)
        )),
        Err(error) => outcome.and(format!("the restart fails: {error}")),
    })
}

fn node(number: usize) -> String {
    format!("/n{number:09}")
}

/// Creates znodes until one fails, or their data alone has `max_bytes`. Returns how many were sent.
fn fill(client: &mut Client, max_bytes: usize) -> (usize, Result<(), client::Error>) {
    let deadline = Instant::now() + FILL_TIMEOUT;
    let acl = request::open_acl();
    let mut sent = 0;
    let bodies =
        (0..max_bytes / NODE_BYTES).take_while(|_| Instant::now() < deadline).map(|number| {
            sent += 1;
            request::create(Some(&node(number)), Some(&[b'x'; NODE_BYTES]), Some(&acl), 0)
        });
    let end = wire::pipeline(client, OpCode::Create, bodies);
    (sent, end)
}

/// A member counts as serving if a new session on it can read and delete a znode.
fn deletes(servers: &Ensemble, id: MyId) -> Result<()> {
    let mut client = servers.client(id)?;
    client.get_data(&node(id.into()), false)?;
    Ok(client.delete(&node(id.into()), -1)?)
}

/// Kills all members. Returns the time until all serve again, and their highest resident memory.
fn restart(servers: &mut Ensemble, cap_bytes: u64) -> Result<(Duration, u64)> {
    let ids = servers.ids();
    ids.iter().for_each(|id| servers.kill(*id));
    let start = Instant::now();
    servers.start_all()?;
    let mut cap = MemoryCap::watch(servers.pids(), cap_bytes);
    while !ids.iter().all(|id| servers.mode(*id).is_some()) {
        let is_alive = |id: &MyId| servers.usage(*id).is_ok_and(|usage| usage.rss_bytes > 0);
        ensure!(ids.iter().all(is_alive), "a member dies");
        ensure!(start.elapsed() < RESTART_TIMEOUT, "not all serve after {}", time(RESTART_TIMEOUT));
        std::thread::sleep(Duration::from_millis(50));
    }
    Ok((start.elapsed(), cap.finish()))
}
