//! Finds the members of the ensemble, and asks them all at once.

use std::collections::BTreeMap;
use std::time::Duration;

use admin_types::query::{Query, Topic};
use admin_types::report::Member;
use client::{Client, Server};
use command_line::{
    CLEANUP_TIMEOUT, ClientPort, Connection, Failure, Output, Target, parse_servers,
};
use futures_util::future::join_all;
use ops::admin_port::{AdminClient, Url};
use ops::reports::load::Answer;
use ops::reports::source::{Question, Source};
use tokio::task::JoinSet;
use tokio::time::timeout;

/// For finding the admin port of a server that accepts no session.
const ADMIN_SEARCH_TIMEOUT: Duration = Duration::from_secs(3);

const PORT_UNKNOWN: &str = "its client port is not in the server list; name it in --servers";

/// The servers that the user has named, and the others that they know of.
pub(crate) struct Ensemble {
    /// Finds the admin port of a server that gives no session; `None` if only client ports are
    /// used.
    target: Option<Target>,
    port: ClientPort,
    output: Output,
    admin: Option<AdminClient>,
    /// The client ports that the user has named; empty if `admin` is set.
    named: Vec<String>,
    /// The sessions by address, which are kept for the next round.
    connections: BTreeMap<String, Connection>,
}

/// A server to ask, or why it cannot be asked.
struct Contact {
    address: String,
    source: Result<Source, Failure>,
}

impl Ensemble {
    pub async fn new(target: &Target, output: Output) -> Result<Self, Failure> {
        if !target.prefers_admin() {
            let ensemble = Ensemble::at(target.client_port(output).await?, output)?;
            return Ok(Ensemble { target: Some(target.clone()), ..ensemble });
        }
        // The other members are asked at their client ports, if those can be reached.
        let port = target.clone().for_history().client_port(output).await;
        let port = port.or_else(|_| target.client_port_at("", false))?;
        let admin = Some(target.admin().await?);
        Ok(Ensemble {
            target: Some(target.clone()),
            port,
            output,
            admin,
            named: Vec::new(),
            connections: BTreeMap::new(),
        })
    }

    /// An ensemble that is asked at its client ports only.
    pub fn at(port: ClientPort, output: Output) -> Result<Self, Failure> {
        let named = parse_servers(&port.servers)?.iter().map(Server::to_string).collect();
        let mut ensemble = Ensemble {
            target: None,
            port,
            output,
            admin: None,
            named,
            connections: BTreeMap::new(),
        };
        for address in ensemble.named.clone() {
            ensemble.client(&address)?;
        }
        Ok(ensemble)
    }

    /// One answer for each server, by id.
    pub async fn ask(&mut self, query: &Query) -> Vec<Answer> {
        self.ask_members(&Question { query: query.clone(), threshold_ms: None }).await
    }

    /// As [`Ensemble::ask`], after setting each server's threshold of slow requests.
    pub async fn set_threshold(&mut self, threshold_ms: u32, query: &Query) -> Vec<Answer> {
        self.ask_members(&Question { query: query.clone(), threshold_ms: Some(threshold_ms) }).await
    }

    async fn ask_members(&mut self, question: &Question) -> Vec<Answer> {
        let mut contacts = self.admin_ports();
        for address in self.named.clone() {
            contacts.push(self.client_port(&address));
        }
        let mut answers = self.ask_all(contacts, question).await;
        // A named server that is down may be any of the members that seem to be missing.
        let mut unidentified = answers.iter().filter(|answer| answer.id.is_none()).count();
        let mut contacts = Vec::new();
        let mut ids = Vec::new();
        for (member, address) in missing_members(&answers) {
            let same = answers.iter_mut().find(|answer| Some(&answer.address) == address.as_ref());
            match (same, address) {
                (Some(same), _) if same.id.is_none() => same.id = Some(member.id),
                (None, Some(address)) => {
                    contacts.push(self.client_port(&address));
                    ids.push(member.id);
                }
                _ if unidentified > 0 => unidentified -= 1,
                _ => answers.push(port_unknown(member.id, member.host)),
            }
        }
        for (answer, id) in self.ask_all(contacts, question).await.into_iter().zip(ids) {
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
        let closing: JoinSet<_> =
            connected.map(|client| async move { client.close().await }).collect();
        // A session that cannot be closed expires.
        let _ = timeout(CLEANUP_TIMEOUT, closing.join_all()).await;
    }

    fn admin_ports(&self) -> Vec<Contact> {
        let Some(admin) = &self.admin else { return Vec::new() };
        let source = |url: &Url| Contact {
            address: url.origin().ascii_serialization(),
            source: Ok(Source::AdminPort(admin.clone(), url.clone())),
        };
        admin.urls().iter().map(source).collect()
    }

    fn client_port(&mut self, address: &str) -> Contact {
        Contact {
            address: address.to_owned(),
            source: self.client(address).map(Source::ClientPort),
        }
    }

    /// The session with the server at `address`.
    pub fn client(&mut self, address: &str) -> Result<Client, Failure> {
        if !self.connections.contains_key(address) {
            let connection = self.port.at(address).open_for_administration(self.output)?;
            self.connections.insert(address.to_owned(), connection);
        }
        Ok(self.connections[address].source.client())
    }

    async fn ask_all(&self, contacts: Vec<Contact>, question: &Question) -> Vec<Answer> {
        join_all(contacts.into_iter().map(|contact| self.ask_one(contact, question))).await
    }

    async fn ask_one(&self, contact: Contact, question: &Question) -> Answer {
        let Contact { address, source } = contact;
        let answer = match source {
            Ok(source) => source.ask(address, question).await,
            Err(failure) => Answer { id: None, address, report: Err(failure.message) },
        };
        // A server without a quorum gives no session and has no load. That is when its events are
        // needed most, and its admin port still has them.
        if answer.report.is_err()
            && question.query.topic != Topic::Load
            && self.is_disconnected(&answer.address)
            && let Some(admin) = self.admin_port_of(&answer.address).await
        {
            return admin.ask(answer.address, question).await;
        }
        answer
    }

    fn is_disconnected(&self, address: &str) -> bool {
        let Some(connection) = self.connections.get(address) else { return false };
        connection.source.client().state() != client::State::Connected
    }

    async fn admin_port_of(&self, address: &str) -> Option<Source> {
        let target = self.target.as_ref()?.at(address);
        let admin = timeout(ADMIN_SEARCH_TIMEOUT, target.admin()).await.ok()?.ok()?;
        let url = admin.urls().first()?.clone();
        Some(Source::AdminPort(admin, url))
    }
}

/// The members that have not answered, with their client address. Where the server list has no
/// port, a member on another host is taken to use the same as the reporting server.
fn missing_members(answers: &[Answer]) -> Vec<(Member, Option<String>)> {
    let Some(report) = answers.iter().find_map(|answer| answer.report.as_ref().ok()) else {
        return Vec::new();
    };
    let reporter = report.members.iter().find(|member| member.id == report.server);
    let with_address = |member: &Member| {
        let same_port = reporter
            .filter(|reporter| reporter.host != member.host)
            .and_then(|reporter| reporter.client_port);
        let port = member.client_port.or(same_port);
        (member.clone(), port.map(|port| Server { host: member.host.clone(), port }.to_string()))
    };
    let is_missing = |member: &&Member| answers.iter().all(|answer| answer.id != Some(member.id));
    report.members.iter().filter(is_missing).map(with_address).collect()
}

/// Fails unless a server has reported.
pub(crate) fn require_one(answers: &[Answer]) -> Result<(), Failure> {
    let reason = |answer: &Answer| {
        answer.report.as_ref().err().map(|why| format!("{}: {why}", answer.address))
    };
    match answers.iter().map(reason).collect::<Option<Vec<_>>>() {
        Some(reasons) => Err(Failure::new(format!("no server reports. {}", reasons.join(". ")))),
        None => Ok(()),
    }
}

fn port_unknown(id: i64, address: String) -> Answer {
    Answer { id: Some(id), address, report: Err(PORT_UNKNOWN.to_owned()) }
}
