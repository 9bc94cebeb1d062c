//! The members of an ensemble, from `/zookeeper/config` and each one's answer to `srvr`.

use admin_types::members::{List, Member, Role};
use client::Server;
use command_line::{AskError, ClientPort, Failure, FailureKind, Output, parse_servers};
use config::{Member as Line, Membership};
use futures_util::future::join_all;
use ops::probe::{ServerState, server_id_of};

/// What one client port has said.
struct Answer {
    server: Server,
    id: Option<i64>,
    is_observer: bool,
    state: Result<ServerState, AskError>,
}

/// A line of the server list, and the client port that it probably means.
struct Listed<'a> {
    line: &'a Line,
    client_port: Option<Server>,
}

/// `told` is the list of a server without a quorum. It names the members if no named server serves.
pub(super) async fn list(
    port: &ClientPort,
    told: Option<&List>,
    output: Output,
) -> Result<List, Failure> {
    let answers = ask_all(port, parse_servers(&port.servers)?).await;
    require_one(&answers)?;
    let serving = answers.iter().find(|answer| answer.role().has_leader());
    let usual_port = serving.unwrap_or(&answers[0]).server.port;
    let config = match serving {
        Some(serving) => Some(read_server_list(port, &serving.server, output).await?),
        None => told.and_then(server_list_of),
    };
    let mut list = match config {
        Some(config) => whole_ensemble(port, &config, usual_port, answers, output).await?,
        None => named_servers(&answers),
    };
    list.compute_lag();
    Ok(list)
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

/// Only the servers that the user has named: without a leader, the server list cannot be read.
fn named_servers(answers: &[Answer]) -> List {
    let standalone =
        answers.iter().all(|answer| matches!(answer.role(), Role::Standalone | Role::Unreachable));
    let mut members: Vec<Member> = answers.iter().map(Answer::member).collect();
    // A standalone server is no member of the others' ensemble.
    members.retain(|member| standalone || member.role != Role::Standalone);
    List { standalone, members, ..List::default() }
}

/// `None` with groups or an oracle, which a `List` does not describe.
fn server_list_of(list: &List) -> Option<Membership> {
    let line =
        |member: &Member| Some(format!("server.{}={}\n", member.id, member.address.as_ref()?));
    let text: String = list.members.iter().map(line).collect::<Option<_>>()?;
    config::read_members(text.as_bytes()).ok().filter(|_| !list.has_special_quorum)
}

/// Asks the members that have no answer yet.
async fn whole_ensemble(
    port: &ClientPort,
    config: &Membership,
    usual_port: u16,
    mut answers: Vec<Answer>,
    output: Output,
) -> Result<List, Failure> {
    let listed: Vec<_> = config
        .members
        .values()
        .map(|line| Listed { line, client_port: client_port(line, config, usual_port) })
        .collect();

    // A Java server that the user has named by another address shows its id only in a session.
    for answer in &mut answers {
        let is_listed = listed.iter().any(|member| member.is_at(&answer.server));
        if answer.id.is_none() && answer.role().has_leader() && !is_listed {
            let connection = port.at(&answer.server.to_string()).open(output)?;
            let id = connection.run_once(async |client| Ok(server_id_of(client))).await;
            answer.id = id.ok().flatten();
        }
    }
    let missing = listed.iter().filter(|member| member.find(&answers).is_none());
    let missing = missing.filter_map(|member| member.client_port.clone()).collect();
    answers.extend(ask_all(port, missing).await);
    // The sessions above were writes, so the first answers would look like lag.
    join_all(answers.iter_mut().map(|answer| answer.refresh(port))).await;

    let members: Vec<Member> = listed.iter().map(|member| member.describe(&answers)).collect();
    let leader = members.iter().find(|member| member.role == Role::Leader).map(|member| member.id);
    let has_special_quorum = config.to_text().lines().any(|line| line.starts_with("group."));
    Ok(List { leader, members, has_special_quorum, ..List::default() })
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
fn client_port(line: &Line, config: &Membership, usual_port: u16) -> Option<Server> {
    let host = &line.addresses.first()?.host;
    if let Some(client) = &line.client {
        let bound = client.host.as_ref().filter(|bound| !net::is_wildcard(bound));
        return Some(Server { host: bound.unwrap_or(host).clone(), port: client.port });
    }
    let addresses = config.members.values().filter_map(|other| other.addresses.first());
    let is_alone = addresses.filter(|address| address.host == *host).count() == 1;
    is_alone.then(|| Server { host: host.clone(), port: usual_port })
}

async fn ask_all(port: &ClientPort, servers: Vec<Server>) -> Vec<Answer> {
    join_all(servers.into_iter().map(|server| Answer::ask(port, server))).await
}

impl Listed<'_> {
    fn is_at(&self, server: &Server) -> bool {
        self.client_port.as_ref() == Some(server)
    }

    /// The answer of this member: by its id, or else by its address.
    fn find<'a>(&self, answers: &'a [Answer]) -> Option<&'a Answer> {
        let by_id = answers.iter().find(|answer| answer.id == Some(self.line.id.0));
        by_id.or_else(|| {
            answers.iter().find(|answer| answer.id.is_none() && self.is_at(&answer.server))
        })
    }

    fn describe(&self, answers: &[Answer]) -> Member {
        let reported = match self.find(answers) {
            Some(answer) => answer.member(),
            None => Member {
                role: Role::Unknown,
                problem: Some("its client port is not in the server list".to_owned()),
                ..Member::default()
            },
        };
        Member {
            id: self.line.id.0,
            address: Some(self.line.to_string()),
            voter: self.line.role == config::Role::Participant,
            ..reported
        }
    }
}

impl Answer {
    async fn ask(port: &ClientPort, server: Server) -> Self {
        let state = port.ask_state(&server).await;
        let may_tell_id = state.as_ref().is_ok_and(|state| !state.is_java());
        let mut answer = Answer { server, id: None, is_observer: false, state };
        if may_tell_id && let Ok(Some(ports)) = port.ask_ports(&answer.server).await {
            answer.id = ports.id;
            answer.is_observer = ports.is_observer;
        }
        answer
    }

    /// Asks the server again, unless that would only repeat a timeout.
    async fn refresh(&mut self, port: &ClientPort) {
        if self.state.is_ok() {
            self.state = port.ask_state(&self.server).await;
        }
    }

    fn role(&self) -> Role {
        match &self.state {
            // An unknown role would count as up, but this port has answered without serving.
            Ok(state) if state.role == Role::Unknown => Role::Looking,
            Ok(state) => state.role.clone(),
            Err(_) => Role::Unreachable,
        }
    }

    fn problem(&self) -> Option<String> {
        self.state.as_ref().err().map(|why| format!("{} {why}", self.server))
    }

    fn member(&self) -> Member {
        let state = self.state.as_ref().ok();
        Member {
            id: self.id.unwrap_or(0),
            address: Some(self.server.to_string()),
            voter: !self.is_observer,
            role: self.role(),
            zxid: state.and_then(|state| state.zxid),
            lag: None,
            version: state.and_then(|state| state.version.clone()),
            problem: self.problem(),
            is_silent: false,
        }
    }
}
