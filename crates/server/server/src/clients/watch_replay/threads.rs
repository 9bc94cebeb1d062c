//! The two replay threads. Reading the files has its own, so that it delays no replay from memory.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use peer::ConnId;

use super::Message;
use super::job::{Job, Replayer};
use crate::clients::Clients;
use crate::shared::Shared;

/// A request does not say whether more follow, so a connection's are collected until it is quiet
/// for this long.
const QUIET: Duration = Duration::from_millis(50);
/// How often an idle thread checks whether the server stops.
const IDLE_CHECK: Duration = Duration::from_secs(1);

/// Collects requests into jobs, replays those that memory covers in one pass, and ends those that are overdue.
pub(crate) fn run_from_memory(shared: &Shared, clients: &Clients) {
    let Some(replay) = &clients.watch_replay else { return };
    let replayer = Replayer { shared, clients };
    let mut collecting: BTreeMap<ConnId, (Instant, Job)> = BTreeMap::new();
    let mut delegated: BTreeMap<ConnId, Arc<Job>> = BTreeMap::new();
    let mut messages = Vec::new();
    while !shared.status.is_stopping() {
        let idle = Instant::now() + if delegated.is_empty() { IDLE_CHECK } else { QUIET };
        let startable = collecting.iter().filter(|(conn, _)| !delegated.contains_key(conn));
        let wake = startable.map(|(_, (due, _))| *due).fold(idle, Instant::min);
        replay.inbox.take(&mut messages, Some(wake));
        let now = Instant::now();
        messages.drain(..).for_each(|message| collect(message, now, &mut collecting));
        for job in delegated.values().filter(|job| job.is_overdue()) {
            replayer.skip(job, &"reading the logs takes too long");
        }
        delegated.retain(|_, job| !job.is_answered());
        let is_due = |conn: &ConnId, (due, _): &mut (Instant, Job)| {
            *due <= now && !delegated.contains_key(conn)
        };
        let due: Vec<_> = collecting.extract_if(.., is_due).collect();
        let mut recent = Vec::new();
        for (conn, (_, job)) in due {
            let job = Arc::new(job);
            match job.position(shared) {
                Some(position) if !shared.history.is_in_memory(position) => {
                    delegated.insert(conn, job.clone());
                    replay.old.push(job);
                }
                _ => recent.push(job),
            }
        }
        replayer.replay(&recent);
    }
}

/// Replays all waiting jobs in one pass over the files: after a restart there are many.
pub(crate) fn run_from_files(shared: &Shared, clients: &Clients) {
    let Some(replay) = &clients.watch_replay else { return };
    while !shared.status.is_stopping() {
        let mut jobs = Vec::new();
        replay.old.take(&mut jobs, Some(Instant::now() + IDLE_CHECK));
        Replayer { shared, clients }.replay(&jobs);
    }
}

fn collect(message: Message, now: Instant, collecting: &mut BTreeMap<ConnId, (Instant, Job)>) {
    match message {
        Message::Request { conn, ids, timeout_ms, received, request } => {
            let new = || (now, Job::new(conn, ids, timeout_ms, received));
            let (due, job) = collecting.entry(conn).or_insert_with(new);
            job.requests.push(request);
            *due = now + QUIET;
        }
        Message::Complete(conn) => {
            collecting.entry(conn).and_modify(|(due, _)| *due = now);
        }
    }
}
