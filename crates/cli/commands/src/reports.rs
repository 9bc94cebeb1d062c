//! Asks all members of the ensemble for a report: the named ones, and through one of them the
//! others. A member that cannot be reached that way, as with SASL or Java, is then asked directly.

use std::collections::BTreeMap;
use std::time::Duration;

use admin_types::query::{Query, Topic};
use admin_types::report::{Member, Report};
use client::{Client, Server};
use command_line::{
    CLEANUP_TIMEOUT, ClientPort, Connection, Failure, Output, Target, parse_servers,
};
use futures_util::future::join_all;
use ops::admin_port::{self, AdminClient, Method, Url, server_name, through};
use ops::reports::load::{Answer, LoadError};
use ops::reports::source::{Question, Source};
use ops::survey::{AskError, DEADLINE, ask_each, at_once};
use tokio::sync::Mutex;
use tokio::task::JoinSet;
use tokio::time::timeout;

/// For finding the HTTP routes of a server.
const ADMIN_SEARCH_TIMEOUT: Duration = Duration::from_secs(3);

const OUT_OF_SERVICE: &str = "it has no quorum, or takes no clients";

/// The servers that the user has named, and the others that they know of.
pub(crate) struct Ensemble {
    target: Target,
    port: ClientPort,
    output: Output,
    admin: Option<AdminClient>,
    /// The client ports that the user has named; empty if `admin` is set.
    named: Vec<String>,
    /// The sessions by address, which are kept for the next round.
    connections: BTreeMap<String, Connection>,
    /// The HTTP routes of the server that passes requests on, once they are found.
    relay: Mutex<Option<Relay>>,
}

struct Relay {
    /// As in the server's [`Answer`].
    address: String,
    routes: Option<(AdminClient, Url)>,
}

/// What the relay has got from a member. The outer error says that the member is silent.
type Relayed = Result<Result<Report, LoadError>, AskError>;

/// A server to ask, or why it cannot be asked.
struct Contact {
    address: String,
    source: Result<Source, Failure>,
}

impl Ensemble {
    pub async fn new(target: &Target, output: Output) -> Result<Self, Failure> {
        if !target.prefers_admin() {
            return Ensemble::at(target, target.ensemble_port(output).await?, output);
        }
        // The other members are asked at their client ports, if those can be reached.
        let port = target.clone().by_admin_port().await?.client_port(output).await;
        let port = port.or_else(|_| target.client_port_at("", false))?;
        let admin = Some(target.admin().await?);
        Ok(Ensemble {
            target: target.clone(),
            port,
            output,
            admin,
            named: Vec::new(),
            connections: BTreeMap::new(),
            relay: Mutex::default(),
        })
    }

    /// An ensemble whose named servers are the client ports of `port`.
    pub fn at(target: &Target, port: ClientPort, output: Output) -> Result<Self, Failure> {
        let named = parse_servers(&port.servers)?.iter().map(Server::to_string).collect();
        let mut ensemble = Ensemble {
            target: target.clone(),
            port,
            output,
            admin: None,
            named,
            connections: BTreeMap::new(),
            relay: Mutex::default(),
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
        let mut answers = self.ask_named(contacts, question).await;
        self.ask_others(&mut answers, question).await;
        // A server without a quorum may have stale data and roles, so its report is dropped.
        if question.query.topic == Topic::Load && self.admin.is_none() {
            for answer in &mut answers {
                if answer.report.as_ref().is_ok_and(|report| report.is_out_of_service) {
                    answer.report = Err(LoadError::Other(OUT_OF_SERVICE.to_owned()));
                }
            }
        }
        answers.sort_by_key(|answer| (answer.id.is_none(), answer.id, answer.report.is_err()));
        // One member may have been named twice. Standalone servers all have the id 0.
        answers.dedup_by(|later, first| later.id == first.id && later.id.is_some_and(|id| id != 0));
        answers
    }

    /// The answers of `contacts`, in their order. Once a member has reported, the others are not
    /// awaited long, because that one can ask them.
    async fn ask_named(&self, contacts: Vec<Contact>, question: &Question) -> Vec<Answer> {
        let addresses = Vec::from_iter(contacts.iter().map(|contact| contact.address.clone()));
        let asks = contacts.into_iter().map(|contact| self.ask_one(contact, question));
        let answers = at_once(asks.collect(), |answers| {
            let mut reports = answers.iter().flatten().flat_map(|answer| &answer.report);
            reports.any(|report| report.members.len() > 1).then_some(DEADLINE)
        });
        let or_late =
            |(answer, address): (Option<Answer>, _)| answer.unwrap_or_else(|| late(address));
        let answers = Vec::from_iter(answers.await.into_iter().zip(addresses).map(or_late));
        // A server without a quorum has no load, but it knows the members and can ask them.
        if question.query.topic == Topic::Load && answers.iter().all(|it| it.report.is_err()) {
            let again = answers.into_iter().map(|answer| self.or_without_session(answer, question));
            return join_all(again).await;
        }
        answers
    }

    /// Adds or replaces an answer for each member that has not reported.
    async fn ask_others(&mut self, answers: &mut Vec<Answer>, question: &Question) {
        let mut missing = members(answers);
        missing.retain(|(member, _)| {
            answers.iter().all(|answer| answer.id != Some(member.id) || answer.report.is_err())
        });
        let mut relayed = self.ask_through_relay(answers, &missing, question).await;
        // A named server that is down may be any of the members that seem to be missing.
        let mut unidentified = answers.iter().filter(|answer| answer.id.is_none()).count();
        let mut direct = Vec::new();
        for (member, address) in missing {
            let id = member.id;
            let is_its = |answer: &mut Answer| {
                answer.id == Some(id)
                    || answer.id.is_none() && Some(&answer.address) == address.as_ref()
            };
            let named = answers.extract_if(.., is_its).last();
            let was_late =
                named.as_ref().is_some_and(|named| matches!(named.report, Err(LoadError::Late)));
            let known = named.as_ref().map(|named| named.address.clone()).or(address);
            let (address, report) = match (relayed.remove(&id), known, named) {
                (Some(Ok(Ok(report))), known, _) => (known.unwrap_or(member.host), Ok(report)),
                // Without a relay, a named server that was only slow gets its full time now.
                (None, Some(address), Some(_)) if was_late => {
                    direct.push((id, self.client_port(&address), None));
                    continue;
                }
                (relayed, _, Some(named)) => {
                    (named.address, cause_of(relayed).map_or(named.report, Err))
                }
                (relayed, Some(address), None) => {
                    direct.push((id, self.client_port(&address), relayed));
                    continue;
                }
                (_, None, None) if unidentified > 0 => {
                    unidentified -= 1;
                    continue;
                }
                (relayed, None, None) => {
                    (member.host, Err(cause_of(relayed).unwrap_or_else(port_unknown)))
                }
            };
            answers.push(Answer { id: Some(id), address, report });
        }
        let asks = direct
            .into_iter()
            .map(|(id, contact, relayed)| self.ask_directly(id, contact, relayed, question));
        answers.extend(join_all(asks).await);
    }

    /// Empty if no server passes requests on.
    async fn ask_through_relay(
        &self,
        answers: &[Answer],
        members: &[(Member, Option<String>)],
        question: &Question,
    ) -> BTreeMap<i64, Relayed> {
        let relay = if members.is_empty() { None } else { self.relay(answers).await };
        let Some((admin, url)) = &relay else { return BTreeMap::new() };
        let ids = Vec::from_iter(members.iter().map(|(member, _)| member.id));
        let ask = async |id| {
            let source = Source::AdminPort(admin.clone(), through(url, id));
            source.ask(server_name(url), question).await.report
        };
        let survey = async {
            let response =
                AdminClient::send(url, admin.request(Method::GET, url, "/members")).await;
            admin_port::json(response.ok()?).await.ok()
        };
        ids.iter().copied().zip(ask_each(&ids, ask, survey).await).collect()
    }

    /// Asks a member at its client port. The relay may be the one that is cut off, so a member that
    /// it has found silent is asked too, but briefly.
    async fn ask_directly(
        &self,
        id: i64,
        contact: Contact,
        relayed: Option<Relayed>,
        question: &Question,
    ) -> Answer {
        let address = contact.address.clone();
        let limit = if matches!(relayed, Some(Err(_))) { DEADLINE } else { Duration::MAX };
        let answer = timeout(limit, self.ask_one(contact, question)).await;
        let answer = answer.unwrap_or_else(|_| late(address));
        // A session tells only the low byte of the id.
        let is_other = answer.id.is_some_and(|other| other & 0xff != id & 0xff);
        let report = if is_other { Err(port_unknown()) } else { answer.report };
        // The direct attempt may only have lacked a login.
        let report = report.map_err(|why| cause_of(relayed).unwrap_or(why));
        Answer { id: Some(id), address: answer.address, report }
    }

    /// The routes of the first server that has reported.
    pub async fn relay(&self, answers: &[Answer]) -> Option<(AdminClient, Url)> {
        let is_up = |address: &str| {
            answers.iter().any(|answer| answer.address == address && answer.report.is_ok())
        };
        if let Some(admin) = &self.admin {
            let url = admin.urls().iter().find(|url| is_up(&server_name(url)))?;
            return Some((admin.clone(), url.clone()));
        }
        let mut relay = self.relay.lock().await;
        if relay.as_ref().is_none_or(|relay| !is_up(&relay.address)) {
            let address = self.named.iter().find(|address| is_up(address))?.clone();
            *relay = Some(Relay { routes: self.routes_of(&address).await, address });
        }
        relay.as_ref()?.routes.clone()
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
            address: server_name(url),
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

    async fn ask_one(&self, contact: Contact, question: &Question) -> Answer {
        let Contact { address, source } = contact;
        let answer = match source {
            Ok(source) => source.ask(address, question).await,
            Err(failure) => {
                Answer { id: None, address, report: Err(LoadError::Other(failure.message)) }
            }
        };
        match question.query.topic {
            Topic::Load => answer,
            // These are needed most when a server has no quorum.
            Topic::Slow | Topic::Events => self.or_without_session(answer, question).await,
        }
    }

    /// Asks a server that gives no session by its HTTP routes.
    async fn or_without_session(&self, answer: Answer, question: &Question) -> Answer {
        if let Err(why) = &answer.report
            && (self.is_disconnected(&answer.address) || matches!(why, LoadError::LoginRequired))
            && let Some((admin, url)) = self.routes_of(&answer.address).await
        {
            return Source::AdminPort(admin, url).ask(answer.address, question).await;
        }
        answer
    }

    fn is_disconnected(&self, address: &str) -> bool {
        let Some(connection) = self.connections.get(address) else { return false };
        connection.source.client().state() != client::State::Connected
    }

    async fn routes_of(&self, address: &str) -> Option<(AdminClient, Url)> {
        let target = self.target.at(address);
        if target.reads_tls_pipe() {
            return None;
        }
        let admin = timeout(ADMIN_SEARCH_TIMEOUT, target.admin()).await.ok()?.ok()?;
        let url = admin.urls().first()?.clone();
        Some((admin, url))
    }
}

/// All members, with their client address. Where the server list has no
/// port, a member on another host is taken to use the same as the reporting server.
fn members(answers: &[Answer]) -> Vec<(Member, Option<String>)> {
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
    report.members.iter().map(with_address).collect()
}

/// Fails unless a server has reported.
pub(crate) fn require_one(answers: &[Answer]) -> Result<(), Failure> {
    match answers.iter().map(Answer::problem).collect::<Option<Vec<_>>>() {
        Some(reasons) => {
            Err(Failure::new(format!("no server reports. {}", ops::said_once(reasons))))
        }
        None => Ok(()),
    }
}

fn late(address: String) -> Answer {
    Answer { id: None, address, report: Err(LoadError::Late) }
}

fn port_unknown() -> LoadError {
    LoadError::Other("its client port is not in the server list; name it in --servers".to_owned())
}

/// Why the relay has no report, unless the member only lacks the route.
fn cause_of(relayed: Option<Relayed>) -> Option<LoadError> {
    match relayed? {
        Ok(report) => report.err().filter(|why| !matches!(why, LoadError::NoRoute)),
        Err(silent) => Some(LoadError::Other(format!("it {silent}"))),
    }
}
