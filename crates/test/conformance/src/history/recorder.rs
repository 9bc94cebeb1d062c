use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use proto::jute::Reader;
use proto::{ConnectResponse, OpCode, Zxid};

use super::{Answer, Call, NODES, Node, Operation, data, number, path};
use crate::rng::Rng;
use testkit::client::{Client, Error, Hello, Reply, request};

const BURST_MAX: usize = 8;
/// The client fails over when a server is silent for this long.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(4);
/// Between the bursts of a client that only reads, which would otherwise take a whole core.
const READ_PAUSE: Duration = Duration::from_millis(2);
const RETRY_PAUSE: Duration = Duration::from_millis(30);

/// What all clients of a history share.
#[derive(Debug, Clone)]
pub struct RecorderOptions {
    /// Where clients connect: all servers.
    pub servers: Vec<SocketAddr>,
    /// Time counts from here.
    pub start: Instant,
    /// The timeout of sessions.
    pub timeout_ms: i32,
    /// How much earlier than that a server may end a session: activity reported through other
    /// servers is lost when they fail.
    pub slack_ms: i32,
}

impl RecorderOptions {
    fn now_us(&self) -> u64 {
        u64::try_from(self.start.elapsed().as_micros()).unwrap_or(u64::MAX)
    }
}

/// A client that works and records the replies. It goes from server to server as connections break,
/// and keeps its session.
#[derive(Debug)]
pub struct Recorder {
    options: RecorderOptions,
    rng: Rng,
    /// The one that is tried next.
    server: usize,
    line: Option<Client>,
    greeting: Option<ConnectResponse>,
    next_xid: i32,
    zxid_seen: Zxid,
    next_value: u64,
    only_reads: bool,
    /// When it sent the last request that was answered.
    heard_us: u64,
    /// In the order in which they were sent.
    pub operations: Vec<Operation>,
    /// How often a session went on at another server.
    pub moves: usize,
    /// One line per wrong thing.
    pub findings: Vec<String>,
}

impl Recorder {
    /// Every client of a history has a number of its own.
    pub fn new(options: &RecorderOptions, number: usize, seed: u64) -> Self {
        Recorder {
            options: options.clone(),
            rng: Rng::new(seed ^ (number as u64) << 32),
            server: number,
            line: None,
            greeting: None,
            next_xid: 1,
            zxid_seen: Zxid::ZERO,
            next_value: number as u64 * 1_000_000_000,
            only_reads: false,
            heard_us: 0,
            operations: Vec::new(),
            moves: 0,
            findings: Vec::new(),
        }
    }

    /// The same, and it only reads. No write of its own keeps its server up to date then.
    #[must_use]
    pub fn only_reading(self) -> Self {
        Recorder { only_reads: true, ..self }
    }

    /// Works until it is told to stop.
    pub fn run(&mut self, stop: &AtomicBool) {
        while !stop.load(Ordering::Relaxed) {
            let worked = match self.line.take() {
                Some(mut line) => self.burst(&mut line).map(|()| self.line = Some(line)),
                None => self.connect(),
            };
            if worked.is_err() {
                self.server += 1;
                thread::sleep(RETRY_PAUSE);
            } else if self.only_reads {
                thread::sleep(READ_PAUSE);
            }
        }
    }

    fn connect(&mut self) -> Result<(), Error> {
        let servers = &self.options.servers;
        let server = servers[self.server % servers.len()];
        let hello = match &self.greeting {
            Some(greeting) => Hello { last_zxid_seen: self.zxid_seen, ..Hello::resume(greeting) },
            None => Hello {
                last_zxid_seen: self.zxid_seen,
                ..Hello::with_timeout_ms(self.options.timeout_ms)
            },
        };
        let asked_us = self.options.now_us();
        let mut client = Client::connect_within(server, &hello, ANSWER_TIMEOUT)?;
        if client.greeting().timeout_ms <= 0 {
            return self.session_refused(asked_us, server);
        }
        self.moves += usize::from(self.greeting.is_some());
        self.heard_us = asked_us;
        self.greeting = Some(client.greeting().clone());
        client.set_next_xid(self.next_xid);
        self.line = Some(client);
        Ok(())
    }

    fn session_refused(&mut self, asked_us: u64, server: SocketAddr) -> Result<(), Error> {
        let Some(greeting) = self.greeting.take() else { return Err(Error::SessionRefused) };
        let silent_ms = self.options.now_us().saturating_sub(self.heard_us) / 1000;
        let least_ms = (greeting.timeout_ms - self.options.slack_ms).max(0);
        if silent_ms < least_ms as u64 {
            self.findings.push(format!(
                "{server} refused session {} at {} ms after a silence of {silent_ms} ms, but its \
                 timeout is {} ms",
                greeting.session_id,
                asked_us / 1000,
                greeting.timeout_ms
            ));
        }
        Err(Error::SessionRefused)
    }

    fn burst(&mut self, line: &mut Client) -> Result<(), Error> {
        let calls: Vec<(Node, Call)> = (0..1 + self.rng.below(BURST_MAX))
            .map(|_| (self.rng.below(NODES), self.draw()))
            .collect();
        let requests: Vec<(OpCode, Vec<u8>)> = calls.iter().map(|call| encode(*call)).collect();
        let first = self.operations.len();
        let session = line.session_id();
        let invoked_us = self.options.now_us();
        for (node, call) in calls {
            let cxid = self.next_xid;
            self.next_xid += 1;
            let answer = None;
            self.operations.push(Operation { session, cxid, node, call, invoked_us, answer });
        }
        line.send_all(requests.iter().map(|(op, body)| (*op, body.as_slice())))?;
        for at in first..self.operations.len() {
            let reply = line.receive_reply()?;
            let operation = &mut self.operations[at];
            if reply.header.xid != operation.cxid {
                let (got, want) = (reply.header.xid, operation.cxid);
                self.findings.push(format!("session {session} got reply {got}, not {want}"));
                return Err(Error::WrongXid { want, got });
            }
            operation.answer = Some(answer(operation.call, &reply, self.options.now_us()));
            self.heard_us = invoked_us;
            self.zxid_seen = self.zxid_seen.max(reply.header.zxid);
        }
        Ok(())
    }

    fn draw(&mut self) -> Call {
        if self.only_reads {
            return Call::Get;
        }
        self.next_value += 1;
        match self.rng.weighted(&[45, 8, 6, 35, 6]) {
            0 => Call::Set(self.next_value),
            1 => Call::Create(self.next_value),
            2 => Call::Delete,
            3 => Call::Get,
            _ => Call::Sync,
        }
    }
}

fn encode((node, call): (Node, Call)) -> (OpCode, Vec<u8>) {
    let path = path(node);
    let path = Some(path.as_str());
    match call {
        Call::Create(value) => {
            let (data, acl) = (data(value), request::open_acl());
            (OpCode::Create, request::create(path, Some(data.as_bytes()), Some(&acl), 0))
        }
        Call::Set(value) => {
            let data = data(value);
            (OpCode::SetData, request::set_data(path, Some(data.as_bytes()), -1))
        }
        Call::Delete => (OpCode::Delete, request::path_version(path, -1)),
        Call::Get => (OpCode::GetData, request::path_watch(path, false)),
        Call::Sync => (OpCode::Sync, request::path(path)),
    }
}

fn answer(call: Call, reply: &Reply, at_us: u64) -> Answer {
    let (zxid, err) = (reply.header.zxid, reply.header.err);
    let has_value = call == Call::Get && err == 0;
    let data = if has_value { Reader::new(&reply.body).buffer().ok().flatten() } else { None };
    Answer { at_us, zxid, err, value: data.and_then(number) }
}
