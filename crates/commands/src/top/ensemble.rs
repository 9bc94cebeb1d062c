//! Finds the members of the ensemble, and asks them all at once.

use std::collections::BTreeMap;

use admin_client::{AdminClient, Url};
use client::{Client, Server};
use command_line::{
    CLEANUP_TIMEOUT, ClientPort, Connection, Failure, Output, Target, parse_servers,
};
use tenancy::query::Query;
use tenancy::report::Member;
use tenancy_client::load::Answer;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::source::Source;

const PORT_UNKNOWN: &str = "its client port is not in the server list; name it in --servers";

/// The servers that the user has named, and the others that they know of.
pub(crate) struct Ensemble {
    port: ClientPort,
    output: Output,
    admin: Option<AdminClient>,
    /// Client ports; none with `admin`.
    named: Vec<String>,
    /// By address. A session is kept for the next round.
    connections: BTreeMap<String, Connection>,
}

impl Ensemble {
    pub async fn new(target: &Target, output: Output) -> Result<Self, Failure> {
        if !target.prefers_admin() {
            return Ensemble::at(target.client_port(output).await?, output);
        }
        // The other members are asked at their client ports, if those can be reached.
        let port = target.clone().for_history().client_port(output).await;
        let port = port.or_else(|_| target.client_port_at("", false))?;
        let admin = Some(target.admin().await?);
        Ok(Ensemble { port, output, admin, named: Vec::new(), connections: BTreeMap::new() })
    }

    /// Uses client ports only.
    pub fn at(port: ClientPort, output: Output) -> Result<Self, Failure> {
        let named = parse_servers(&port.servers)?.iter().map(Server::to_string).collect();
        let mut ensemble =
            Ensemble { port, output, admin: None, named, connections: BTreeMap::new() };
        for address in ensemble.named.clone() {
            ensemble.client(&address)?;
        }
        Ok(ensemble)
    }

    /// One answer for each server, by id.
    pub async fn ask(&mut self, query: &Query) -> Vec<Answer> {
        let mut sources = self.admin_ports();
        for address in self.named.clone() {
            sources.push((address.clone(), self.client_port(&address)));
        }
        let mut answers = ask_all(sources, query).await;
        // A named server that is down may be any of the members that seem to be missing.
        let mut unidentified = answers.iter().filter(|answer| answer.id.is_none()).count();
        let (mut sources, mut ids) = (Vec::new(), Vec::new());
        for (member, address) in missing_members(&answers) {
            let same = answers.iter_mut().find(|it| Some(&it.address) == address.as_ref());
            match (same, address) {
                (Some(same), _) if same.id.is_none() => same.id = Some(member.id),
                (None, Some(address)) => {
                    sources.push((address.clone(), self.client_port(&address)));
                    ids.push(member.id);
                }
                _ if unidentified > 0 => unidentified -= 1,
                _ => answers.push(port_unknown(member.id, member.host)),
            }
        }
        for (answer, id) in ask_all(sources, query).await.into_iter().zip(ids) {
            answers.push(match answer.id {
                Some(other) if other & 0xff != id & 0xff => port_unknown(id, answer.address),
                _ => Answer { id: Some(id), ..answer },
            });
        }
        answers.sort_by_key(|answer| (answer.id.is_none(), answer.id, answer.report.is_err()));
        // One member may have been named twice. Standalone servers all have the id 0.
        answers.dedup_by(|later, first| later.id == first.id && later.id.is_some_and(|id| id != 0));
        answers
    }

    pub async fn close(&self) {
        let connected = self.connections.values().map(|connection| connection.source.client());
        let connected = connected.filter(|client| client.state() == client::State::Connected);
        let closing: JoinSet<_> = connected.map(|it| async move { it.close().await }).collect();
        // A session that cannot be closed expires.
        let _ = timeout(CLEANUP_TIMEOUT, closing.join_all()).await;
    }

    fn admin_ports(&self) -> Vec<(String, Result<Source, Failure>)> {
        let Some(admin) = &self.admin else { return Vec::new() };
        let source = |url: &Url| {
            (url.origin().ascii_serialization(), Ok(Source::AdminPort(admin.clone(), url.clone())))
        };
        admin.urls().iter().map(source).collect()
    }

    fn client_port(&mut self, address: &str) -> Result<Source, Failure> {
        self.client(address).map(Source::ClientPort)
    }

    /// The session with the server at `address`.
    pub fn client(&mut self, address: &str) -> Result<Client, Failure> {
        if !self.connections.contains_key(address) {
            let connection = self.port.at(address).open_for_administration(self.output)?;
            self.connections.insert(address.to_owned(), connection);
        }
        Ok(self.connections[address].source.client())
    }
}

async fn ask_all(sources: Vec<(String, Result<Source, Failure>)>, query: &Query) -> Vec<Answer> {
    let spawn = |(address, source): (String, Result<Source, Failure>)| {
        (address, source.map(|source| tokio::spawn(source.ask(query.clone()))))
    };
    let mut answers = Vec::new();
    for (address, task) in sources.into_iter().map(spawn).collect::<Vec<_>>() {
        let (id, report) = match task {
            Ok(task) => task.await.unwrap_or_else(|error| (None, Err(error.to_string()))),
            Err(failure) => (None, Err(failure.message)),
        };
        answers.push(Answer { id, address, report });
    }
    answers
}

/// The members that have not answered, with their client address. Where the server list has no
/// port, a member on another host is taken to use the same as the reporting server.
fn missing_members(answers: &[Answer]) -> Vec<(Member, Option<String>)> {
    let Some(report) = answers.iter().find_map(|answer| answer.report.as_ref().ok()) else {
        return Vec::new();
    };
    let reporter = report.members.iter().find(|member| member.id == report.server);
    let with_address = |member: &Member| {
        let same_port = reporter.filter(|it| it.host != member.host).and_then(|it| it.client_port);
        let port = member.client_port.or(same_port);
        (member.clone(), port.map(|port| Server { host: member.host.clone(), port }.to_string()))
    };
    let is_missing = |member: &&Member| answers.iter().all(|answer| answer.id != Some(member.id));
    report.members.iter().filter(is_missing).map(with_address).collect()
}

/// Fails unless a server has reported.
pub(super) fn require_one(answers: &[Answer]) -> Result<(), Failure> {
    let reason = |it: &Answer| it.report.as_ref().err().map(|why| format!("{}: {why}", it.address));
    match answers.iter().map(reason).collect::<Option<Vec<_>>>() {
        Some(reasons) => {
            Err(Failure::new(format!("no server reports its load. {}", reasons.join(". "))))
        }
        None => Ok(()),
    }
}

fn port_unknown(id: i64, address: String) -> Answer {
    Answer { id: Some(id), address, report: Err(PORT_UNKNOWN.to_owned()) }
}
