//! Builds the report of a server's load. It waits for the I/O threads, so it never runs on one.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, OnceLock, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use admin_types::query::{Query, Topic};
use admin_types::report::{
    AddressRow, Figures, IdentityRow, Load, Member, Owner, PathRow, Report, SessionRow,
};
use peer::ConnId;
use proto::SessionId;
use queues::Mailbox;

use super::path_users;
use crate::clients::{Clients, IoMessage};
use crate::observe::load::{ClientLabel, Interval, LoadHistory, Usage, subtrees};
use crate::shared::Shared;

/// How long an I/O thread may take to answer.
const QUERY_TIMEOUT: Duration = Duration::from_secs(5);
/// The connections that are looked up under one lock.
const CONNS_PER_LOCK: usize = 512;
/// With more watched paths than this, the watches of subtrees are estimated.
const WATCHED_PATHS_MAX: usize = 4096;
/// After a report its thread pauses this many times as long as it took.
const PAUSE_FACTOR: u32 = 4;
const PAUSE_MAX: Duration = Duration::from_millis(500);

pub(super) type Connected = (ConnId, Arc<ClientLabel>);

/// The load of all I/O threads, and the queue of the thread that reports it.
#[derive(Default)]
pub(in crate::clients) struct LoadReports {
    pub(super) history: LoadHistory,
    jobs: Mailbox<Arc<ReportJob>>,
}

impl LoadReports {
    /// Orders a report. It is not built if the job is dropped first.
    pub(in crate::clients) fn order(&self, query: Query) -> Arc<ReportJob> {
        let job = Arc::new(ReportJob { query, json: OnceLock::new() });
        self.jobs.push(job.clone());
        job
    }
}

/// A report that a client connection waits for.
#[derive(Debug)]
pub(in crate::clients) struct ReportJob {
    query: Query,
    json: OnceLock<Vec<u8>>,
}

impl ReportJob {
    /// The report; `None` until it is ready.
    pub(in crate::clients) fn json(&self) -> Option<&[u8]> {
        self.json.get().map(Vec::as_slice)
    }
}

/// Builds the reports for client connections, for the life of the process.
pub(crate) fn serve_load_reports(shared: &Shared, clients: &Clients) {
    let mut jobs = Vec::new();
    loop {
        clients.load.jobs.take(&mut jobs, None);
        // A job without another owner is that of a closed connection.
        for job in jobs.drain(..).filter(|job| Arc::strong_count(job) > 1) {
            let began = Instant::now();
            let report = load_report(shared, clients, &job.query);
            job.json.get_or_init(|| serde_json::to_vec(&report).unwrap_or_default());
            thread::sleep((began.elapsed() * PAUSE_FACTOR).min(PAUSE_MAX));
        }
    }
}

/// The load on this server, the owner of a node, the slow requests or the events.
pub(crate) fn load_report(shared: &Shared, clients: &Clients, query: &Query) -> Report {
    let config = &shared.config;
    let server = config.ensemble.my_id.filter(|_| config.is_distributed()).map_or(0, |id| id.0);
    let mut report = Report {
        server,
        mode: shared.status.mode().name().to_owned(),
        is_out_of_service: !shared.status.is_serving() || shared.status.is_read_only(),
        members: members(shared, clients, server),
        ..Report::default()
    };
    match (&query.owner, query.topic) {
        (Some(path), _) => report.owner = owner(shared, path, &connected(clients), server),
        (None, Topic::Load) => add_load(&mut report, shared, clients, query),
        (None, Topic::Slow) => {
            report.slow = Some(shared.slow_requests.report(server, query.rows, &shared.clock))
        }
        (None, Topic::Events) => report.events = Some(shared.events.list(server)),
    }
    Report { time: Some(crate::clock::wall_ms()), ..report }
}

fn add_load(report: &mut Report, shared: &Shared, clients: &Clients, query: &Query) {
    let connected = connected(clients);
    let server = report.server;
    let now_ms = shared.clock.monotonic_ms();
    let first_second = (now_ms / 1000 - i64::from(query.window_s)).max(0);
    report.window_seconds = (now_ms - first_second * 1000).max(1) as f64 / 1000.0;
    let load = &mut report.load;
    // Only a path lacks these figures; an idle server has 0.
    load.total = Figures { connections: Some(0), ephemerals: Some(0), ..Figures::default() };
    add_connections(load, shared, &connected, server);
    add_watched_paths(load, shared);
    // The newest first, because a session's first row gives its address and identities.
    for interval in clients.load.history.since(first_second).iter().rev() {
        add_rates(load, interval, report.window_seconds, server);
    }
    if let Some(text) = &query.search {
        load.search(text, &path_users::find(shared, &clients.load.history, &connected, text));
    }
    load.rank(query.sort, query.rows);
}

fn connected(clients: &Clients) -> Vec<Connected> {
    let (reply, replies) = mpsc::channel();
    clients.broadcast(|| IoMessage::DescribeLoad(reply.clone()));
    drop(reply);
    std::iter::from_fn(|| replies.recv_timeout(QUERY_TIMEOUT).ok()).flatten().collect()
}

fn members(shared: &Shared, clients: &Clients, server: i64) -> Vec<Member> {
    if !shared.config.is_distributed() {
        return Vec::new();
    }
    let own_port = u16::try_from(clients.port.load(Relaxed)).ok();
    let is_specific = |host: &&String| !host.parse().is_ok_and(|ip: IpAddr| ip.is_unspecified());
    let describe = |member: &membership::Member| {
        let client = member.client.as_ref();
        let host = client.and_then(|client| client.host.as_ref()).filter(is_specific);
        let host = host.or(member.addresses.first().map(|address| &address.host));
        let own_port = own_port.filter(|_| member.id.0 == server);
        Member {
            id: member.id.0,
            host: host.cloned().unwrap_or_default(),
            client_port: own_port.or(client.map(|client| client.port)),
        }
    };
    shared.status.members().members.values().map(describe).collect()
}

fn owner(shared: &Shared, path: &str, connected: &[Connected], server: i64) -> Option<Owner> {
    let session = {
        let tree = shared.tree();
        SessionId(tree.node(tree.find(path)?).stat().ephemeral_owner)
    };
    let client = connected.iter().find(|(_, client)| client.session == session);
    Some(Owner {
        session: (session.0 != 0).then(|| session.to_string()),
        client: client.map(|(_, client)| client.to_report(server)),
    })
}

/// Adds what each connection holds now.
fn add_connections(load: &mut Load, shared: &Shared, connected: &[Connected], server: i64) {
    for some in connected.chunks(CONNS_PER_LOCK) {
        let held: Vec<Figures> = {
            let tree = shared.tree();
            let watches = shared.watches();
            let held = |(conn, client): &Connected| Figures {
                connections: Some(1),
                watches: watches.watch_count_of(conn.watcher()) as u64,
                ephemerals: Some(tree.ephemeral_count_of(client.session) as u64),
                ..Figures::default()
            };
            some.iter().map(held).collect()
        };
        for ((_, client), figures) in some.iter().zip(held) {
            let client = client.to_report(server);
            // Looking at the clients must not add one.
            if !client.console {
                load.total.add(&figures);
                load.addresses.push(AddressRow { address: client.address.clone(), figures });
                let identities = client.identities.iter().cloned();
                load.identities
                    .extend(identities.map(|identity| IdentityRow { identity, figures }));
            }
            load.sessions.push(SessionRow { client, figures });
        }
    }
}

fn add_watched_paths(load: &mut Load, shared: &Shared) {
    let sample = shared.watches().sample(WATCHED_PATHS_MAX);
    let mut sums = BTreeMap::<&str, f64>::new();
    for (path, watches) in &sample {
        subtrees(path.as_bytes()).for_each(|subtree| *sums.entry(subtree).or_default() += watches);
    }
    load.paths.extend(sums.into_iter().map(|(path, watches)| PathRow {
        path: path.to_owned(),
        figures: Figures { watches: watches.round() as u64, ..Figures::default() },
    }));
}

fn add_rates(load: &mut Load, interval: &Interval, seconds: f64, server: i64) {
    let of_client = |usage: &Usage| Figures {
        connections: Some(0),
        ephemerals: Some(0),
        ..usage.rates(seconds)
    };
    load.total.add(&of_client(&interval.total));
    for (client, usage) in interval.sessions.iter() {
        load.sessions
            .push(SessionRow { client: client.to_report(server), figures: of_client(usage) });
    }
    for (address, usage) in interval.addresses.iter() {
        load.addresses.push(AddressRow { address: address.to_string(), figures: of_client(usage) });
    }
    for (identity, usage) in interval.identities.iter() {
        load.identities
            .push(IdentityRow { identity: identity.to_string(), figures: of_client(usage) });
    }
    for (path, usage) in interval.paths.iter() {
        load.paths.push(PathRow { path: path.to_string(), figures: usage.rates(seconds) });
    }
}
