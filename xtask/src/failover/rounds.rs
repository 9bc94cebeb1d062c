//! Fails the leader again and again under the clients' load, and judges what they saw.

use std::thread;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use testkit::ensemble::{Ensemble, EnsembleOptions, Flow, HEARTBEAT_TIMEOUT, Mode, MyId};
use testkit::java::ServerKind::Ox;

use super::clients::{self, Client, SESSION_TIMEOUT_MS, under_load};
use super::survivors;

const KEEP_CLIENTS: &str = "zookeeper.oxkeeper.keepClients";
/// Lets all sessions fill their windows before the fault.
const RAMP_UP: Duration = Duration::from_millis(50);

#[derive(Debug, Clone, Copy)]
enum Fault {
    Kill,
    Freeze,
    Partition(Flow),
}

const FAULTS: [Fault; 6] = [
    Fault::Kill,
    Fault::Freeze,
    Fault::Partition(Flow::Silent),
    Fault::Kill,
    Fault::Freeze,
    Fault::Partition(Flow::Cut),
];

pub fn run(rounds: u16, heartbeat_timeout_ms: u32) -> Result<()> {
    let options = EnsembleOptions::voters([Ox; 3])
        .observers([Ox])
        .with_links()
        .config("maxSessionTimeout", SESSION_TIMEOUT_MS)
        // 10 s, as in the usual zoo.cfg. No client is kept for longer.
        .config("syncLimit", 20)
        // A killed server replays less when it restarts.
        .config("snapCount", 20_000)
        .property(HEARTBEAT_TIMEOUT, heartbeat_timeout_ms);
    let mut clients = clients::start_all()?;
    with_ensemble(&options, |ensemble| {
        for (round, fault) in (1..=rounds).zip(FAULTS.into_iter().cycle()) {
            unnoticed_round(ensemble, &mut clients, round, fault)
                .with_context(|| format!("round {round}, {fault:?}"))?;
        }
        Ok(())
    })?;
    with_ensemble(&options.property(KEEP_CLIENTS, false), |ensemble| {
        control_round(ensemble, &mut clients).context("the round with oxkeeper.keepClients=false")
    })?;
    println!("No client noticed {rounds} failovers; all noticed one with keepClients=false.");
    Ok(())
}

/// Keeps the servers' files and output after a failure.
fn with_ensemble(
    options: &EnsembleOptions,
    test: impl FnOnce(&mut Ensemble) -> Result<()>,
) -> Result<()> {
    let mut ensemble = options.start()?;
    test(&mut ensemble).inspect_err(|_| {
        if let Some(folder) = ensemble.keep_files() {
            eprintln!("the files of the ensemble are in {}", folder.display());
        }
    })
}

fn unnoticed_round(
    ensemble: &mut Ensemble,
    clients: &mut [Client],
    round: u16,
    fault: Fault,
) -> Result<()> {
    let leader = connect_to_survivors(ensemble, clients, round)?;
    under_load(clients, || fail(ensemble, leader, fault))?;
    ensure_no_findings(clients).with_context(|| format!("after the failure of server {leader}"))?;
    under_load(clients, || bring_back(ensemble, leader, fault))?;
    ensure_no_findings(clients).with_context(|| format!("after the return of server {leader}"))?;
    let cycles: u32 = clients.iter().flat_map(|it| it.sessions.values()).map(|it| it.done()).sum();
    println!("round {round}: {fault:?} of server {leader}, {cycles} cycles of requests");
    clients.iter_mut().try_for_each(Client::close_all)
}

/// Shows that each client reports a failover if the servers do not hide it.
fn control_round(ensemble: &mut Ensemble, clients: &mut [Client]) -> Result<()> {
    let leader = connect_to_survivors(ensemble, clients, 0)?;
    under_load(clients, || fail(ensemble, leader, Fault::Kill))?;
    for client in &*clients {
        for (path, session) in &client.sessions {
            ensure!(client.has_noticed(session), "{path} did not notice: {:?}", session.findings);
        }
    }
    ensure!(ensure_no_findings(clients).is_err(), "an ordinary round would have passed");
    Ok(())
}

/// Gives each client a working session on every server but the leader, which it returns.
fn connect_to_survivors(ensemble: &Ensemble, clients: &mut [Client], round: u16) -> Result<MyId> {
    let leader = ensemble.wait_for_leader()?;
    let mut creator = ensemble.client(leader)?;
    for id in survivors(ensemble, leader) {
        for client in &mut *clients {
            let path = format!("/round-{round}-{}-on-server-{id}", client.name);
            client.open(creator.create(&path, b"", 0)?, ensemble.addr(id))?;
        }
    }
    creator.close_session()?;
    under_load(clients, || Ok(()))?;
    ensure_no_findings(clients).context("before the fault")?;
    Ok(leader)
}

/// Returns when another server leads.
fn fail(ensemble: &mut Ensemble, leader: MyId, fault: Fault) -> Result<()> {
    thread::sleep(RAMP_UP);
    match fault {
        Fault::Kill => ensemble.kill(leader),
        Fault::Freeze => ensemble.pause(leader)?,
        Fault::Partition(flow) => ensemble.links().set_around(leader, flow),
    }
    let survivors = survivors(ensemble, leader);
    Ok(ensemble.wait_until("a survivor leads", |ensemble| {
        survivors.iter().any(|id| ensemble.mode(*id) == Some(Mode::Leader))
    })?)
}

fn bring_back(ensemble: &mut Ensemble, id: MyId, fault: Fault) -> Result<()> {
    match fault {
        Fault::Kill => ensemble.start(id)?,
        Fault::Freeze => ensemble.resume(id)?,
        Fault::Partition(_) => ensemble.links().heal(),
    }
    let follows = |ensemble: &Ensemble| ensemble.mode(id) == Some(Mode::Follower);
    Ok(ensemble.wait_until("the old leader follows", follows)?)
}

fn ensure_no_findings(clients: &[Client]) -> Result<()> {
    let findings: Vec<String> = clients
        .iter()
        .flat_map(|client| &client.sessions)
        .flat_map(|(path, session)| session.findings.iter().map(move |it| format!("{path}: {it}")))
        .collect();
    ensure!(findings.is_empty(), "{}", findings.join("\n"));
    Ok(())
}
