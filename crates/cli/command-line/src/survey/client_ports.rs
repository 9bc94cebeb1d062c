//! The members of an ensemble, from `/zookeeper/config` and each one's own client port.

use admin_types::members::{List, Member, Role};
use client::Server;
use config::{Member as Line, Membership};
use ops::survey::{self, Answers, AskError, ServerState, server_id_of};
use ops::{Failure, FailureKind};

use crate::addressing::parse_servers;
use crate::client_port::ClientPort;
use crate::output::Output;

/// What one client port has said.
struct Answer {
    server: Server,
    id: Option<i64>,
    /// Whether an earlier release has said that it is an observer.
    is_observer: bool,
    state: Result<ServerState, AskError>,
}

/// `told` is a server's own list. It names the members if no named server serves.
pub(super) async fn list(
    port: &ClientPort,
    told: Option<&List>,
    output: Output,
) -> Result<List, Failure> {
    let named = parse_servers(&port.servers)?.into_iter().map(|server| (None, server));
    let mut answers = ask_all(port, named.collect()).await;
    require_one(&answers)?;
    identify_earlier_releases(port, &mut answers).await;
    let serving = answers.iter().find(|answer| answer.has_leader());
    let usual_port = serving.unwrap_or(&answers[0]).server.port;
    let servers = match serving {
        Some(serving) => Some(read_server_list(port, &serving.server, output).await?),
        None => told.and_then(server_list_of),
    };
    match servers {
        Some(servers) => whole_ensemble(port, &servers, usual_port, answers, output).await,
        None => Ok(named_servers(&answers)),
    }
}

fn require_one(answers: &[Answer]) -> Result<(), Failure> {
    if answers.iter().any(|answer| answer.state.is_ok()) {
        return Ok(());
    }
    let problem = |answer: &Answer| {
        Some((answer.server.to_string(), answer.state.as_ref().err()?.to_string()))
    };
    let groups = ops::grouped(answers.iter().filter_map(problem));
    let problems =
        Vec::from_iter(groups.iter().map(|(names, why)| format!("{names} {why}"))).join("; ");
    let text = format!("{problems}. Check --servers or OXKEEPER_SERVERS, and that a server runs");
    Err(Failure::new(text).with_kind(FailureKind::Unreachable))
}

/// The preceding release tells its id only with its ports.
async fn identify_earlier_releases(port: &ClientPort, answers: &mut [Answer]) {
    for answer in answers {
        let may_tell = answer.state.as_ref().is_ok_and(|it| it.standing.is_none() && !it.is_java());
        if may_tell && let Ok(Some(ports)) = port.ask_ports(&answer.server).await {
            answer.id = ports.id;
            answer.is_observer = ports.is_observer;
        }
    }
}

/// Only the servers that the user has named: without a leader, the server list cannot be read.
fn named_servers(answers: &[Answer]) -> List {
    let mut members: Vec<Member> = answers.iter().map(Answer::member).collect();
    let standalone =
        members.iter().all(|it| matches!(it.role, Role::Standalone | Role::Unreachable));
    // A standalone server is no member of the others' ensemble.
    members.retain(|member| standalone || member.role != Role::Standalone);
    let mut list = List { standalone, members, ..List::default() };
    list.compute_lag();
    list
}

/// The server list behind `list`, without an oracle. `None` if `list` does not describe its groups.
pub fn server_list_of(list: &List) -> Option<Membership> {
    let line = |member: &Member| Some(format!("server.{}={}", member.id, member.address.as_ref()?));
    let mut lines: Vec<String> = list.members.iter().map(line).collect::<Option<_>>()?;
    lines.extend(list.groups.iter().cloned());
    let is_described = !list.has_special_quorum || !list.groups.is_empty();
    config::read_members(lines.join("\n").as_bytes()).ok().filter(|_| is_described)
}

/// Asks each member at the named address that has shown to be its own, or else at its listed one.
async fn whole_ensemble(
    port: &ClientPort,
    servers: &Membership,
    usual_port: u16,
    mut named: Vec<Answer>,
    output: Output,
) -> Result<List, Failure> {
    let listed = |line| client_port(line, servers, usual_port);
    // A Java server that the user has named by another address shows its id only in a session.
    for answer in &mut named {
        let is_listed =
            servers.members.values().any(|it| listed(it).as_ref() == Some(&answer.server));
        if answer.id.is_none() && answer.has_leader() && !is_listed {
            let connection = port.at(&answer.server.to_string()).open(output)?;
            let id = connection.run_once(async |client| Ok(server_id_of(client))).await;
            answer.id = id.ok().flatten();
        }
    }
    let mut answers = Vec::new();
    let mut asks = Vec::new();
    for line in servers.members.values() {
        let id = Some(line.id.0);
        let shown = named.iter().find(|answer| answer.id == id).map(|answer| answer.server.clone());
        let Some(server) = shown.or_else(|| listed(line)) else { continue };
        // Asking a server again that has failed would only repeat its timeout.
        match named.iter().find(|answer| answer.server == server && answer.state.is_err()) {
            Some(failed) => answers.push(Answer::new(id, server, failed.state.clone())),
            None => asks.push((id, server)),
        }
    }
    // The sessions above were writes, so the first answers would look like lag.
    answers.extend(ask_all(port, asks).await);
    let by_id = answers.iter().filter_map(|answer| Some((answer.id?, answer.state.clone())));
    let mut list = survey::list(servers, &by_id.collect::<Answers>());
    for member in &mut list.members {
        if let Some(answer) = answers.iter().find(|answer| answer.id == Some(member.id)) {
            member.problem = answer.problem();
        }
    }
    Ok(list)
}

async fn read_server_list(
    port: &ClientPort,
    serving: &Server,
    output: Output,
) -> Result<Membership, Failure> {
    let connection = port.at(&serving.to_string()).open(output)?;
    let (data, _) =
        connection.run_once(async |client| Ok(client.get("/zookeeper/config").await?)).await?;
    config::read_members(data.bytes().unwrap_or_default()).map_err(|error| {
        Failure::new(format!("cannot use /zookeeper/config of {serving}: {error}"))
    })
}

/// The client port of a line. If it has none, a server that is alone on its host is taken to use
/// `usual_port`, because servers on different hosts mostly use the same.
fn client_port(line: &Line, servers: &Membership, usual_port: u16) -> Option<Server> {
    let host = &line.addresses.first()?.host;
    if let Some(client) = &line.client {
        let bound = client.host.as_ref().filter(|bound| !net::is_wildcard(bound));
        return Some(Server { host: bound.unwrap_or(host).clone(), port: client.port });
    }
    let addresses = servers.members.values().filter_map(|other| other.addresses.first());
    let is_alone = addresses.filter(|address| address.host == *host).count() == 1;
    is_alone.then(|| Server { host: host.clone(), port: usual_port })
}

/// Asks these client ports, each with the id of its member if that is known.
async fn ask_all(port: &ClientPort, servers: Vec<(Option<i64>, Server)>) -> Vec<Answer> {
    let asks = servers.iter().map(|(id, server)| {
        (*id, survey::state_of(move |word: String| async move { port.ask(server, &word).await }))
    });
    let states = survey::ask_all(asks.collect()).await;
    let answer = |((id, server), state)| Answer::new(id, server, state);
    servers.into_iter().zip(states).map(answer).collect()
}

impl Answer {
    fn new(id: Option<i64>, server: Server, state: Result<ServerState, AskError>) -> Self {
        let id = id.or(state.as_ref().ok().and_then(ServerState::id));
        Answer { server, id, is_observer: false, state }
    }

    fn has_leader(&self) -> bool {
        // A leader that takes no clients gives no session.
        self.state.as_ref().is_ok_and(|it| Role::of(&net::Srvr(&it.text)).has_leader())
    }

    fn problem(&self) -> Option<String> {
        self.state.as_ref().err().map(|why| format!("{} {why}", self.server))
    }

    fn member(&self) -> Member {
        let member = survey::member(&self.state);
        Member {
            id: self.id.unwrap_or(0),
            address: Some(self.server.to_string()),
            voter: member.voter && !self.is_observer,
            problem: self.problem(),
            ..member
        }
    }
}
