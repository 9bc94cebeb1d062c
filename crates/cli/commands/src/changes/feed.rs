//! Reads the change feed, and resumes it on any server after a failure.

use std::io::{self, IsTerminal};
use std::time::{Duration, Instant, UNIX_EPOCH};

use command_line::{Failure, Output, escape_controls, write_stdout};
use ops::admin_port::{AdminClient, Error, Lines, Method, Response, StatusCode, Url, server_name};
use ops::said_once;
use serde::{Deserialize, Deserializer};
use serde_json::Value;

use super::longest_history::{is_beginning, longer_than};

/// The pause after every server has failed doubles between these.
const BACKOFF_MIN: Duration = Duration::from_millis(100);
const BACKOFF_MAX: Duration = Duration::from_secs(2);
/// How long a feed with an end tries to resume.
const RESUME_TIMEOUT: Duration = Duration::from_secs(15);
/// A feed with an end reports its progress this often.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(3);

/// A line of the feed.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Change {
    #[serde(rename = "type")]
    pub kind: String,
    pub position: String,
    pub zxid: String,
    pub time: i64,
    pub path: String,
    pub session: String,
    pub version: Option<i32>,
    /// `None` if it was not asked for, or the change wrote none.
    #[serde(deserialize_with = "present")]
    pub data: Option<Value>,
    address: Option<String>,
    identities: Vec<String>,
    cause: Option<String>,
    ephemeral: bool,
    container: bool,
    ttl: Option<i64>,
    error: String,
    warning: Option<String>,
}

/// Keeps null apart from a missing field.
fn present<'de, D: Deserializer<'de>>(field: D) -> Result<Option<Value>, D::Error> {
    Value::deserialize(field).map(Some)
}

impl Change {
    /// The position without its time, for people.
    pub fn short_position(&self) -> &str {
        self.position.split('@').next().unwrap_or_default()
    }

    pub fn time_text(&self) -> String {
        // The formatter ends with the year 9999.
        let time_ms = self.time.clamp(0, 253_402_300_799_999).unsigned_abs();
        humantime::format_rfc3339_millis(UNIX_EPOCH + Duration::from_millis(time_ms)).to_string()
    }

    /// The optional fields, each after a space.
    pub fn details(&self) -> String {
        let fields = [
            self.version.map(|version| format!(" version={version}")),
            self.ephemeral.then(|| " ephemeral".to_owned()),
            self.container.then(|| " container".to_owned()),
            self.ttl.map(|ttl_ms| format!(" ttl={ttl_ms}ms")),
            self.cause.as_ref().map(|cause| format!(" cause={cause}")),
            Some(self.users()),
            self.address.as_ref().map(|address| format!(" address={}", escape_controls(address))),
        ];
        fields.into_iter().flatten().collect()
    }

    /// A client chooses its names, so one that could pass for another field is quoted.
    fn users(&self) -> String {
        let mut names = Vec::new();
        for (_, name) in self.identities.iter().filter_map(|identity| identity.split_once(':')) {
            let is_plain = name.chars().all(|c| c.is_alphanumeric() || "-_.@/".contains(c));
            let name = if is_plain { format!(" user={name}") } else { format!(" user={name:?}") };
            if !names.contains(&name) {
                names.push(name);
            }
        }
        names.concat()
    }
}

/// Turns changes into output.
pub(crate) trait Printer {
    /// Appends whole lines. `json` is the change as the server has sent it.
    fn print(&mut self, change: &Change, json: &str, out: &mut String);
}

pub(crate) struct Feed<'a> {
    client: AdminClient,
    query: &'a [(&'a str, String)],
    /// Everything up to here was printed.
    since: Option<String>,
    follows: bool,
    output: Output,
    /// When a server last sent something.
    heard: Option<Instant>,
    is_interrupted: bool,
    /// The last one that was shown.
    warning: Option<String>,
    count: u64,
}

/// What a feed has printed.
pub(crate) struct Printed {
    pub count: u64,
    /// The user was told that changes are hidden.
    pub has_hidden: bool,
}

/// Why a response has ended early.
enum Stop {
    Server(Error),
    Output(Failure),
}

impl<'a> Feed<'a> {
    pub fn new(
        client: AdminClient,
        query: &'a [(&'a str, String)],
        since: Option<String>,
        follows: bool,
        output: Output,
    ) -> Self {
        Feed {
            client,
            query,
            since,
            follows,
            output,
            heard: None,
            is_interrupted: false,
            warning: None,
            count: 0,
        }
    }

    /// Prints the whole feed.
    pub async fn print(mut self, printer: &mut impl Printer) -> Result<Printed, Failure> {
        let mut backoff = BACKOFF_MIN;
        loop {
            let heard = self.heard;
            let mut errors = Vec::new();
            let mut without_quorum = None;
            for server in self.client.urls().to_vec() {
                let Some(error) = self.attempt(&server, printer).await? else {
                    return Ok(self.printed());
                };
                if matches!(error, Error::Refused { status: StatusCode::SERVICE_UNAVAILABLE, .. }) {
                    without_quorum.get_or_insert(server);
                }
                errors.push(error);
            }
            let mut missing = Vec::new();
            // A feed that has begun first waits as long as an election takes.
            let has_waited = self.heard.is_none() || backoff == BACKOFF_MAX;
            if let Some(server) = without_quorum.filter(|_| has_waited) {
                for member in self.members_behind(&server).await {
                    let Some(error) = self.attempt(&member, printer).await? else {
                        return Ok(self.printed());
                    };
                    missing.push((server_name(&member), error.cause()));
                }
            }
            let is_recent = self.heard.is_some_and(|at| at.elapsed() < RESUME_TIMEOUT);
            // A server that is behind the one that failed may still catch up.
            let may_succeed = |error: &Error| match error {
                Error::Refused { body, .. } if body.get("applied").is_some() => is_recent,
                _ => error.is_transient() && (self.follows || is_recent),
            };
            if !errors.iter().any(may_succeed) {
                // A refusal says more than a server that is down.
                let error = errors.iter().min_by_key(|error| error.is_transient());
                let mut causes = Vec::from_iter(error.map(explain));
                if !missing.is_empty() {
                    causes.push(said_once(missing));
                }
                return Err(Failure::new(causes.join(". ")));
            }
            let refusal = errors.iter().find(|error| !error.is_transient());
            if let Some(refusal) = refusal.filter(|_| backoff == BACKOFF_MIN) {
                self.output.note(&format!("{}. Waiting for another server", explain(refusal)));
            }
            backoff = if self.heard == heard { BACKOFF_MAX.min(2 * backoff) } else { BACKOFF_MIN };
            tokio::time::sleep(backoff).await;
        }
    }

    fn printed(&self) -> Printed {
        Printed { count: self.count, has_hidden: self.warning.is_some() }
    }

    /// Prints the feed of `server`. Returns why it has ended early, if it has.
    async fn attempt(
        &mut self,
        server: &Url,
        printer: &mut impl Printer,
    ) -> Result<Option<Error>, Failure> {
        match self.read(server, printer).await {
            Ok(()) => Ok(None),
            Err(Stop::Output(failure)) => Err(failure),
            Err(Stop::Server(error)) => {
                self.note_interruption(&error);
                Ok(Some(error))
            }
        }
    }

    /// The members that a server without a quorum can ask. Each checks the caller by its own roles.
    async fn members_behind(&self, server: &Url) -> Vec<Url> {
        let mut members = self.client.other_members(server).await;
        members.retain(|member| !self.client.urls().contains(member));
        if !members.is_empty() && !self.is_interrupted {
            let name = server_name(server);
            self.output.note(&format!("{name} has no quorum; asking the other members"));
        }
        members
    }

    async fn open(&self, server: &Url) -> Result<Response, Error> {
        let mut query = self.query.to_vec();
        query.extend([("follow", self.follows.to_string()), ("progress", "true".to_owned())]);
        query.extend(self.since.clone().map(|since| ("since", since)));
        self.client.find_token(server).await?;
        let request = self.client.request(Method::GET, server, "/changes").query(&query);
        AdminClient::send(server, request).await
    }

    fn wants_all(&self) -> bool {
        self.since.as_deref().map_or(!self.follows, |since| since == "oldest")
    }

    /// Opens the feed at `server`, or at another member that has more of the wanted history.
    async fn open_longest(&self, server: &Url) -> Result<Response, Error> {
        let opened = self.open(server).await;
        let start = match &opened {
            Ok(response) if self.wants_all() => header(response, "oxkeeper-since"),
            Err(Error::Refused { status: StatusCode::GONE, body, .. }) => body["oldest"].as_str(),
            _ => None,
        };
        let Some(start) = start else { return opened };
        match longer_than(&self.client, server, start, self.output).await {
            Some(member) => self.open(&member).await.or(opened),
            None => opened,
        }
    }

    async fn read(&mut self, server: &Url, printer: &mut impl Printer) -> Result<(), Stop> {
        let response = self.open_longest(server).await.map_err(Stop::Server)?;
        let Some(start) = header(&response, "oxkeeper-since") else {
            return Err(Stop::Server(Error::malformed(server, &"it is not a change feed")));
        };
        if self.wants_all() && !is_beginning(start) {
            self.output.note(&format!("this server's history begins after {start}"));
        }
        self.note_warning(header(&response, "oxkeeper-warning"));
        if std::mem::take(&mut self.is_interrupted) {
            self.output.note(&format!("resumed at {}", server_name(server)));
        }
        let mut text = String::new();
        let result = self.read_lines(server, Lines::new(response), printer, &mut text).await;
        write_stdout(&text).map_err(Stop::Output)?;
        result
    }

    async fn read_lines(
        &mut self,
        server: &Url,
        mut lines: Lines,
        printer: &mut impl Printer,
        text: &mut String,
    ) -> Result<(), Stop> {
        let ended = |why: &str| Stop::Server(Error::ended(server, why));
        let malformed = |why: &dyn std::fmt::Display| Stop::Server(Error::malformed(server, why));
        let mut reported = Instant::now();
        while let Some(line) = lines.next().await.map_err(Stop::Server)? {
            let json = str::from_utf8(line).map_err(|error| malformed(&error))?;
            let change: Change = serde_json::from_str(json).map_err(|error| malformed(&error))?;
            match change.kind.as_str() {
                "error" => return Err(ended(&change.error)),
                "progress" => self.note_warning(change.warning.as_deref()),
                _ => {
                    printer.print(&change, json, text);
                    self.count += 1;
                }
            }
            if !self.follows && reported.elapsed() > PROGRESS_INTERVAL {
                self.note_progress(change.short_position(), change.kind == "progress");
                reported = Instant::now();
            }
            self.since = Some(change.position);
            self.heard = Some(Instant::now());
            if !lines.has_buffered_line() {
                write_stdout(std::mem::take(text)).map_err(Stop::Output)?;
            }
        }
        if self.follows { Err(ended("the server has closed it")) } else { Ok(()) }
    }

    fn note_warning(&mut self, warning: Option<&str>) {
        if let Some(new) = warning.filter(|_| warning != self.warning.as_deref()) {
            self.output.note(&format!("{new}. Pass credentials with --auth that may read it"));
        }
        self.warning = warning.map(str::to_owned);
    }

    fn note_interruption(&mut self, error: &Error) {
        let will_retry = error.is_transient() && (self.follows || self.heard.is_some());
        if will_retry && !std::mem::replace(&mut self.is_interrupted, true) {
            self.output.note(&format!("{error}. Reconnecting"));
        }
    }

    /// Changes that scroll by on a terminal are progress enough.
    fn note_progress(&self, position: &str, is_quiet: bool) {
        if io::stderr().is_terminal() && (is_quiet || !io::stdout().is_terminal()) {
            self.output.note(&format!("{} changes so far, at {position}", self.count));
        }
    }
}

fn header<'a>(response: &'a Response, name: &str) -> Option<&'a str> {
    response.headers().get(name)?.to_str().ok()
}

fn explain(error: &Error) -> String {
    match error {
        Error::Refused { server, status: StatusCode::NOT_FOUND, .. } => format!(
            "{server} has no change feed. It is Apache ZooKeeper: name an \
             Oxkeeper member of the ensemble with --admin"
        ),
        Error::Refused { status: StatusCode::GONE, .. } => format!("{error} (--since oldest)"),
        _ => error.to_string(),
    }
}
