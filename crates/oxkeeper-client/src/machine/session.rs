use std::collections::VecDeque;
use std::time::{Duration, Instant};

use proto::{ErrorCode, OpCode, ReplyHeader, WatcherEvent, Zxid, xid};
use proto::{EventKind, RequestHeader};
use sasl::ClientSide;

use super::hosts::Hosts;
use super::login::Login;
use super::timing::Timing;
use super::watches::Watches;
use super::{Answer, Call, Input, OnReply, Output};
use crate::path::Chroot;
use crate::{Event, Server, Session, State};

/// What a client is told at its birth.
#[derive(Debug, Clone)]
pub(crate) struct Settings {
    pub servers: Vec<Server>,
    pub chroot: Chroot,
    /// The session timeout asked for.
    pub timeout: Duration,
    /// Whether a server without a quorum will do.
    pub allows_read_only: bool,
    /// A session to go on with.
    pub session: Option<Session>,
}

/// See the module.
#[derive(Debug)]
pub(crate) struct Machine<T> {
    pub(super) settings: Settings,
    pub(super) hosts: Hosts,
    pub(super) timing: Timing,
    pub(super) phase: Phase,
    pub(super) session: Session,
    /// Sessions of read-only servers are known to nobody else.
    pub(super) has_real_session: bool,
    /// The newest state seen in replies and events: no server behind it may serve us.
    pub(super) zxid_seen: Zxid,
    /// The newest state seen in replies. Watches are set again relative to it, because a
    /// transaction may cause several events and the connection may end between them.
    pub(super) zxid_replied: Zxid,
    next_xid: i32,
    /// Requests that wait for a connection.
    pub(super) waiting: VecDeque<Call<T>>,
    /// Requests that wait for their replies, which come in this order.
    pub(super) sent: VecDeque<Sent<T>>,
    pub(super) credentials: Vec<Credential<T>>,
    /// How many of the credentials this connection has answered.
    pub(super) credentials_answered: usize,
    pub(super) watches: Watches,
    pub(super) closing: Option<T>,
    pub(super) last_heard: Instant,
    pub(super) last_sent: Instant,
    pub(super) outputs: VecDeque<Output<T>>,
    pub(super) bytes: Vec<u8>,
}

/// Where the machine is; see the picture in the module.
#[derive(Debug)]
pub(super) enum Phase {
    Resting { until: Instant },
    Linking { give_up: Instant },
    Greeting { give_up: Instant, login: Option<Box<ClientSide>> },
    LoggingIn(Box<Login>),
    Connected(Live),
    Over(State),
}

/// A connection with a session.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Live {
    /// Whether anything came after the greeting. A server that greets and hangs up has failed.
    pub is_proven: bool,
    /// On a read-only server: how the search for a better one goes.
    pub search: Option<Search>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Search {
    pub next: Instant,
    pub interval: Duration,
    /// Found; the move waits until no reply is on its way.
    pub found: bool,
}

#[derive(Debug)]
pub(super) struct Sent<T> {
    xid: i32,
    on_reply: OnReply,
    token: T,
}

#[derive(Debug)]
pub(super) struct Credential<T> {
    pub scheme: String,
    pub auth: Vec<u8>,
    /// Who waits for the first answer.
    pub token: Option<T>,
}

impl<T> Machine<T> {
    /// A client that will look for a server at the first timeout.
    pub fn new(now: Instant, settings: Settings, seed: u64) -> Self {
        let hosts = Hosts::new(settings.servers.clone(), seed);
        Machine {
            timing: Timing::new(settings.timeout, hosts.count()),
            hosts,
            phase: Phase::Resting { until: now },
            session: settings.session.clone().unwrap_or_default(),
            has_real_session: settings.session.is_some(),
            settings,
            zxid_seen: Zxid::ZERO,
            zxid_replied: Zxid::ZERO,
            next_xid: 1,
            waiting: VecDeque::new(),
            sent: VecDeque::new(),
            credentials: Vec::new(),
            credentials_answered: 0,
            watches: Watches::default(),
            closing: None,
            last_heard: now,
            last_sent: now,
            outputs: VecDeque::new(),
            bytes: Vec::new(),
        }
    }

    /// Takes in what happened.
    pub fn handle(&mut self, now: Instant, input: Input<'_, T>) {
        match input {
            Input::Call(call) => self.on_call(now, call),
            Input::Authenticate { scheme, auth, token } => {
                self.on_authenticate(now, Credential { scheme, auth, token: Some(token) });
            }
            Input::Forget(watcher) => self.watches.forget(watcher),
            Input::Close(token) => self.on_close(now, token),
            Input::Linked { login } => self.greet(now, login),
            Input::Unlinked => self.lose_link(now),
            Input::Frame(frame) => self.on_frame(now, frame),
            Input::Probed { server, takes_writes } => self.on_probed(now, server, takes_writes),
            Input::Timeout => self.on_timeout(now),
        }
        self.move_if_ready(now);
    }

    /// The next thing to do, in order.
    pub fn poll_output(&mut self) -> Option<Output<T>> {
        self.outputs.pop_front()
    }

    /// Appends what is to be sent on the present connection.
    pub fn take_bytes(&mut self, out: &mut Vec<u8>) {
        out.append(&mut self.bytes);
    }

    /// The session, all zeros before the first greeting.
    pub fn session(&self) -> &Session {
        &self.session
    }

    /// Whether nothing will ever happen again.
    pub fn is_over(&self) -> bool {
        matches!(self.phase, Phase::Over(_))
    }

    fn on_call(&mut self, now: Instant, call: Call<T>) {
        match &self.phase {
            Phase::Over(state) => {
                let code = code_after(*state);
                self.finish(call.on_reply, call.token, Err(code));
            }
            _ if self.closing.is_some() => {
                self.finish(call.on_reply, call.token, Err(ErrorCode::SessionExpired.code()));
            }
            Phase::Connected(live) if live.search.as_ref().is_none_or(|search| !search.found) => {
                self.send_call(now, call);
            }
            _ => self.waiting.push_back(call),
        }
    }

    pub(super) fn send_call(&mut self, now: Instant, call: Call<T>) {
        let xid = self.take_xid();
        self.send(now, xid, call.op, &call.body);
        self.sent.push_back(Sent { xid, on_reply: call.on_reply, token: call.token });
    }

    pub(super) fn take_xid(&mut self) -> i32 {
        let xid = self.next_xid;
        // Negative numbers have meanings of their own.
        self.next_xid = xid.checked_add(1).unwrap_or(1);
        xid
    }

    pub(super) fn send(&mut self, now: Instant, xid: i32, op: OpCode, body: &[u8]) {
        self.last_sent = now;
        put_length(&mut self.bytes, RequestHeader::LEN + body.len());
        RequestHeader { xid, op: op.code() }.encode(&mut self.bytes);
        self.bytes.extend_from_slice(body);
    }

    fn on_close(&mut self, now: Instant, token: T) {
        if self.is_over() || self.closing.is_some() {
            self.outputs.push_back(Output::Answer(token, Ok(Vec::new())));
            return;
        }
        self.closing = Some(token);
        match self.phase {
            Phase::Connected(_) => {
                let xid = self.next_xid;
                self.send(now, xid, OpCode::CloseSession, &[]);
            }
            _ => self.end(State::Closed),
        }
    }

    fn on_frame(&mut self, now: Instant, frame: &[u8]) {
        self.last_heard = now;
        let understood = match &mut self.phase {
            Phase::Greeting { .. } => self.on_greeting(now, frame),
            Phase::LoggingIn(_) => self.on_login_answer(now, frame),
            Phase::Connected(live) => {
                live.is_proven = true;
                self.hosts.connected();
                self.on_packet(frame)
            }
            _ => Ok(()),
        };
        if understood.is_err() {
            // This is no ZooKeeper, or one that refuses in its own way, or we have lost our place.
            self.give_up(now, "it does not answer as ZooKeeper does");
        }
    }

    fn on_packet(&mut self, frame: &[u8]) -> Result<(), Nonsense> {
        let mut reader = jute::Reader::new(frame);
        let header = ReplyHeader::decode(&mut reader)?;
        match header.xid {
            xid::PING => Ok(()),
            // An error here is from a server too old for this kind of watch: it was never set.
            xid::SET_WATCHES => Ok(()),
            xid::AUTH => self.on_credential_answer(header.err),
            xid::NOTIFICATION => {
                self.zxid_seen = self.zxid_seen.max(header.zxid);
                let event = WatcherEvent::decode(&mut reader)?;
                self.on_event(header.zxid, &event)
            }
            _ => {
                self.zxid_replied = self.zxid_replied.max(header.zxid);
                self.zxid_seen = self.zxid_seen.max(header.zxid);
                let body = reader.remaining();
                self.on_reply(header, body)
            }
        }
    }

    fn on_event(&mut self, zxid: Zxid, event: &WatcherEvent) -> Result<(), Nonsense> {
        let kind = EventKind::from_code(event.kind).ok_or(Nonsense)?;
        let path = self.settings.chroot.strip(&event.path);
        let watchers = self.watches.fire(kind, path);
        if !watchers.is_empty() {
            let event = Event::Node { kind, path: path.to_owned(), zxid };
            self.outputs.push_back(Output::Event(watchers, event));
        }
        Ok(())
    }

    fn on_reply(&mut self, header: ReplyHeader, body: &[u8]) -> Result<(), Nonsense> {
        let Some(sent) = self.sent.pop_front() else {
            if self.closing.is_none() {
                return Err(Nonsense);
            }
            self.end(State::Closed);
            return Ok(());
        };
        if sent.xid != header.xid {
            self.sent.push_front(sent);
            return Err(Nonsense);
        }
        let answer = if header.err == 0 { Ok(body.to_vec()) } else { Err(header.err) };
        self.finish(sent.on_reply, sent.token, answer);
        Ok(())
    }

    /// Answers a call, after the watches are what the answer says.
    fn finish(&mut self, on_reply: OnReply, token: T, mut answer: Answer) {
        let code = answer.as_ref().err().copied().unwrap_or(0);
        match on_reply {
            OnReply::Nothing => {}
            OnReply::Watch { what, path, watcher } => self.watches.add(what, path, watcher, code),
            OnReply::Unwatch { kind, path, local } => {
                if code == 0 || local {
                    let removed = self.watches.remove(kind, &path);
                    if !removed.is_empty() {
                        answer = Ok(Vec::new());
                    } else if code != 0 {
                        answer = Err(ErrorCode::NoWatcher.code());
                    }
                    for (kind, watchers) in removed {
                        let event = Event::Unwatched { kind, path: path.clone() };
                        self.outputs.push_back(Output::Event(watchers, event));
                    }
                }
            }
        }
        self.outputs.push_back(Output::Answer(token, answer));
    }

    pub(super) fn fail_sent(&mut self, code: i32) {
        for sent in std::mem::take(&mut self.sent) {
            self.finish(sent.on_reply, sent.token, Err(code));
        }
    }

    pub(super) fn fail_waiting(&mut self, code: i32) {
        for call in std::mem::take(&mut self.waiting) {
            self.finish(call.on_reply, call.token, Err(code));
        }
    }

    /// The last state of all. Everybody who waits is told.
    pub(super) fn end(&mut self, state: State) {
        self.phase = Phase::Over(state);
        self.bytes.clear();
        self.outputs.push_back(Output::Disconnect);
        let code = code_after(state);
        self.fail_sent(code);
        self.fail_waiting(code);
        for token in self.credentials.drain(..).filter_map(|credential| credential.token) {
            self.outputs.push_back(Output::Answer(token, Err(code)));
        }
        self.outputs.push_back(Output::State(state));
        if let Some(token) = self.closing.take() {
            self.outputs.push_back(Output::Answer(token, Ok(Vec::new())));
        }
    }
}

/// What a server that is one does not send.
#[derive(Debug)]
pub(super) struct Nonsense;

impl From<jute::Error> for Nonsense {
    fn from(_: jute::Error) -> Self {
        Nonsense
    }
}

pub(super) fn put_length(out: &mut Vec<u8>, length: usize) {
    // Jute fields are shorter than 2 GiB, or encoding them has failed already.
    out.extend_from_slice(&(length as u32).to_be_bytes());
}

fn code_after(state: State) -> i32 {
    match state {
        State::AuthFailed => ErrorCode::AuthFailed.code(),
        _ => ErrorCode::SessionExpired.code(),
    }
}
