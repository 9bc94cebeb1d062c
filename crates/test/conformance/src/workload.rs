//! A client workload that runs while a test disturbs the ensemble.
//!
//! Afterwards all servers must hold the same tree, and the recorded history must be consistent
//! with their logs.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Instant;

use super::population::super_client;
use super::{Context, Error, SUPER_PROPERTY, dump};
use crate::history::check::{self, Consistency};
use crate::history::{Order, ROOT, Recorder, RecorderOptions, Seen, Watcher};
use testkit::ensemble::{Ensemble, EnsembleOptions};
use testkit::java::ServerKind;
use testkit::probe;

/// What clients saw.
#[derive(Debug, Default)]
pub struct Report {
    /// One line per wrong thing.
    pub findings: Vec<String>,
    /// Requests that were sent.
    pub operations: usize,
    /// Requests that were answered.
    pub answered: usize,
    /// Transactions in the logs.
    pub transactions: usize,
    /// Sessions that went on over another connection.
    pub session_moves: usize,
    /// Watches that fired.
    pub events: usize,
}

/// Begins the last finding, which names the folder with the files of the ensemble.
pub const FILES_KEPT: &str = "the files are in ";

const SESSION_TIMEOUT_MS: i32 = 15_000;
/// Session heartbeats reach the leader twice a tick; some are lost with the server that has them.
const SLACK_MS: i32 = 2_000;
const WATCHERS: usize = 2;

/// An ensemble that can be observed: its old transactions stay in its logs.
pub fn options(voters: impl IntoIterator<Item = ServerKind>) -> EnsembleOptions {
    EnsembleOptions::voters(voters)
        .config("maxSessionTimeout", 120_000)
        .property(SUPER_PROPERTY.0, SUPER_PROPERTY.1)
        // However large the logs are: a server that was sent a snapshot has a log with a hole.
        .property("zookeeper.snapshotSizeFactor", 1_000_000)
}

/// Lets clients work while `act` does something to the ensemble, compares all servers, stops them,
/// and checks the clients' replies against the logs.
///
/// # Errors
/// When the work cannot begin or files cannot be read; what goes wrong later is a finding.
pub fn observe(
    ensemble: &mut Ensemble,
    clients: usize,
    seed: u64,
    act: impl FnOnce(&mut Ensemble) -> Result<(), Error>,
) -> Result<Report, Error> {
    observe_with(Reads::Ordinary, ensemble, clients, seed, act)
}

/// What is demanded of reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reads {
    /// They may be stale.
    Ordinary,
    /// None is stale. Clients use only the Oxkeeper servers, and each of those gets another client
    /// that only reads.
    Strict,
}

/// As [`observe`], with these demands on reads.
///
/// # Errors
/// As [`observe`].
pub fn observe_with(
    reads: Reads,
    ensemble: &mut Ensemble,
    clients: usize,
    seed: u64,
    act: impl FnOnce(&mut Ensemble) -> Result<(), Error>,
) -> Result<Report, Error> {
    let mut client = ensemble.client(1)?;
    client.create(ROOT, b"", 0).context("creating the root")?;
    client.close_session().context("closing the session")?;
    let is_ours = |id| ensemble.kind(id) == ServerKind::Ox;
    let ours: Vec<_> = ensemble.ids().into_iter().filter(|id| is_ours(*id)).collect();
    let ours: Vec<_> = ours.into_iter().map(|id| ensemble.addr(id)).collect();
    let options = RecorderOptions {
        servers: if reads == Reads::Strict { ours.clone() } else { ensemble.addrs() },
        start: Instant::now(),
        timeout_ms: SESSION_TIMEOUT_MS,
        slack_ms: SLACK_MS,
    };
    let recorder = |number| Recorder::new(&options, number, seed);
    let mut recorders: Vec<Recorder> = (0..clients).map(recorder).collect();
    if reads == Reads::Strict {
        recorders.extend((clients..clients + ours.len()).map(|it| recorder(it).only_reading()));
    }
    // Only for Oxkeeper is it known which state a read saw, and so which change comes next.
    let watcher = |server| Watcher::new(&ours, server, SESSION_TIMEOUT_MS);
    let mut watchers: Vec<Watcher> =
        (0..WATCHERS).filter(|_| !ours.is_empty()).map(watcher).collect();
    let consistency =
        if ours.len() == ensemble.ids().len() { Consistency::Exact } else { Consistency::Java };

    let stop = AtomicBool::new(false);
    let outcome = thread::scope(|scope| {
        recorders.iter_mut().for_each(|recorder| drop(scope.spawn(|| recorder.run(&stop))));
        watchers.iter_mut().for_each(|watcher| drop(scope.spawn(|| watcher.run(&stop))));
        // Also when `act` panics: the scope waits for all threads.
        let _stopping = StopOnDrop(&stop);
        act(ensemble)
    });
    let mut report = Report::default();
    let outcome = outcome.and_then(|()| compare(ensemble, &mut report.findings));
    report.findings.extend(outcome.err().map(|error| error.to_string()));
    for id in ensemble.ids() {
        if ensemble.output(id).contains("panicked at") {
            report.findings.push(format!("server {id} panicked"));
        }
        ensemble.kill(id);
    }
    report.check_history(ensemble, &recorders, &watchers, consistency)?;
    if reads == Reads::Strict {
        let histories = recorders.iter().map(|recorder| recorder.operations.as_slice());
        report.findings.extend(check::stale_reads(histories));
    }
    if !report.findings.is_empty()
        && let Some(kept) = ensemble.keep_files()
    {
        report.findings.push(format!("{FILES_KEPT}{}", kept.display()));
    }
    Ok(report)
}

/// Ends the work of the clients when it is dropped.
struct StopOnDrop<'a>(&'a AtomicBool);

impl Drop for StopOnDrop<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// All servers must hold the same: one line per difference.
///
/// # Errors
/// When they do not come to rest, or cannot be read.
pub fn compare(ensemble: &mut Ensemble, findings: &mut Vec<String>) -> Result<(), Error> {
    ensemble.wait_until_equal()?;
    let ids = ensemble.awake();
    let digests = probe::digests(ensemble.addr(ids[0]))?;
    let tree = dump::tree(&mut super_client(ensemble.addr(ids[0]))?)?;
    for id in &ids {
        let server = ensemble.addr(*id);
        let mismatches = probe::digest_mismatches(server)?;
        // Java compares digests too early after a fuzzy snapshot from its leader. The checks below
        // show whether the trees are the same.
        if mismatches > 0 && ensemble.kind(*id) == ServerKind::Ox {
            findings.push(format!("server {id} counts {mismatches} wrong digests"));
        }
        for (zxid, digest) in probe::digests(server)? {
            if digests.get(&zxid).is_some_and(|other| *other != digest) {
                findings.push(format!("servers {} and {id} have other digests at {zxid}", ids[0]));
            }
        }
        let other = dump::tree(&mut super_client(server)?)?;
        // Each server's own view, with its own times.
        let is_own = |path: &str| path == "/zookeeper/config";
        let differences = dump::differences(&tree, &other, is_own, 5);
        findings.extend(differences.into_iter().map(|line| format!("server {id}: {line}")));
    }
    Ok(())
}

impl Report {
    fn check_history(
        &mut self,
        ensemble: &Ensemble,
        recorders: &[Recorder],
        watchers: &[Watcher],
        consistency: Consistency,
    ) -> Result<(), Error> {
        let findings = &mut self.findings;
        let order = Order::read(&ensemble.all_data_dirs(), findings)?;
        let histories = recorders.iter().map(|recorder| recorder.operations.as_slice());
        findings.extend(check::check(&order, histories, consistency));
        let connections = watchers.iter().flat_map(|watcher| &watcher.connections);
        findings.extend(check::watches(&order, connections.clone().map(Vec::as_slice)));
        for recorder in recorders {
            findings.extend(recorder.findings.iter().cloned());
            self.operations += recorder.operations.len();
            let answered =
                recorder.operations.iter().filter(|operation| operation.answer.is_some());
            self.answered += answered.count();
            self.session_moves += recorder.moves;
        }
        let is_event = |seen: &&Seen| matches!(seen, Seen::Event { .. });
        self.events = connections.flatten().filter(is_event).count();
        self.transactions = order.len();
        Ok(())
    }
}
