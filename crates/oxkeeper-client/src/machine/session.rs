//! The state of a session and of its connection.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use proto::{ErrorCode, OpCode, ReplyHeader, WatcherEvent, Zxid, xid};
use proto::{EventKind, PageCursor, RequestHeader};

use super::hosts::Hosts;
use super::io::Logins;
use super::renewal::{Proof, Renewal};
use super::sasl::SaslExchange;
use super::timeouts::Timeouts;
use super::watches::Watches;
use super::{Call, Input, OnReply, Output, Reply, Watched};
use crate::path::Chroot;
use crate::security::SaslClient;
use crate::{Event, Server, Session, State};

/// The fixed settings of a client.
#[derive(Debug, Clone)]
pub(crate) struct Settings {
    pub servers: Vec<Server>,
    pub chroot: Chroot,
    /// The requested session timeout.
    pub timeout: Duration,
    /// Whether to accept a read-only server.
    pub allows_read_only: bool,
    /// A session to resume.
    pub session: Option<Session>,
}

/// The state machine; see the parent module.
#[derive(Debug)]
pub(crate) struct Machine<T> {
    pub(super) settings: Settings,
    pub(super) hosts: Hosts,
    pub(super) timeouts: Timeouts,
    pub(super) phase: Phase,
    pub(super) session: Session,
    /// False for a session from a read-only server, which no other server knows.
    pub(super) has_real_session: bool,
    /// The highest zxid seen in replies and events. A server that is behind it must refuse us.
    pub(super) zxid_seen: Zxid,
    /// The highest zxid seen in replies. Watches are restored relative to it, because a transaction
    /// may cause several events and the connection may drop between them.
    pub(super) zxid_replied: Zxid,
    next_xid: i32,
    /// Requests queued until there is a connection.
    pub(super) queued: VecDeque<Call<T>>,
    /// Requests in flight. Replies arrive in this order.
    pub(super) sent: VecDeque<Sent<T>>,
    pub(super) credentials: Vec<Credential<T>>,
    /// How many of the credentials were acknowledged on this connection.
    pub(super) credentials_acked: usize,
    pub(super) watches: Watches,
    pub(super) closing: Option<T>,
    pub(super) last_received: Instant,
    pub(super) last_sent: Instant,
    pub(super) renewal: Renewal,
    pub(super) outputs: VecDeque<Output<T>>,
    pub(super) bytes: Vec<u8>,
}

/// The phase of the connection; see the diagram in the parent module.
#[derive(Debug)]
pub(super) enum Phase {
    Backoff { until: Instant },
    Connecting { deadline: Instant },
    Handshake { deadline: Instant, sasl: Option<Box<SaslClient>> },
    Authenticating(Box<SaslExchange>),
    Connected(Established),
    Ended(State),
}

/// An established connection.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Established {
    /// Whether any frame followed the handshake. A connection closed before that counts as a failed
    /// attempt.
    pub has_responded: bool,
    /// On a read-only server: the search for a read-write one.
    pub search: Option<Search>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Search {
    pub next: Instant,
    pub interval: Duration,
    /// One was found; the move waits until no request is in flight.
    pub found: bool,
}

#[derive(Debug)]
pub(super) struct Sent<T> {
    xid: i32,
    on_reply: OnReply,
    token: T,
    proof: Option<Proof>,
}

#[derive(Debug)]
pub(super) struct Credential<T> {
    pub scheme: String,
    pub auth: Vec<u8>,
    /// The caller that awaits the first acknowledgement.
    pub token: Option<T>,
    /// It is valid only on the present connection.
    pub is_proof: bool,
}

impl<T> Machine<T> {
    /// Creates a client that starts connecting at its first timeout.
    pub fn new(now: Instant, settings: Settings, seed: u64) -> Self {
        let hosts = Hosts::new(settings.servers.clone(), seed);
        Machine {
            timeouts: Timeouts::new(settings.timeout, hosts.count()),
            hosts,
            phase: Phase::Backoff { until: now },
            session: settings.session.clone().unwrap_or_default(),
            has_real_session: settings.session.is_some(),
            settings,
            zxid_seen: Zxid::ZERO,
            zxid_replied: Zxid::ZERO,
            next_xid: 1,
            queued: VecDeque::new(),
            sent: VecDeque::new(),
            credentials: Vec::new(),
            credentials_acked: 0,
            watches: Watches::default(),
            closing: None,
            last_received: now,
            last_sent: now,
            renewal: Renewal::default(),
            outputs: VecDeque::new(),
            bytes: Vec::new(),
        }
    }

    /// Processes one input.
    pub fn handle(&mut self, now: Instant, input: Input<'_, T>) {
        match input {
            Input::Call(call) => self.on_call(now, call),
            Input::Authenticate { scheme, auth, token } => {
                self.on_authenticate(
                    now,
                    Credential { scheme, auth, token: Some(token), is_proof: false },
                );
            }
            Input::Forget(watcher) => self.watches.forget(watcher),
            Input::Close(token) => self.on_close(now, token),
            Input::Connected(Logins { sasl, proof }) => {
                self.replace_proof(proof);
                self.send_connect_request(now, sasl);
            }
            Input::Disconnected => self.on_disconnect(now),
            Input::Frame(frame) => self.on_frame(now, frame),
            Input::Probed { server, is_read_write } => self.on_probed(now, server, is_read_write),
            Input::Timeout => self.on_timeout(now),
        }
        self.move_if_ready(now);
    }

    /// The next action for the driver.
    pub fn poll_output(&mut self) -> Option<Output<T>> {
        self.outputs.pop_front()
    }

    /// Appends the bytes to send on the current connection.
    pub fn take_bytes(&mut self, out: &mut Vec<u8>) {
        out.append(&mut self.bytes);
    }

    /// The session; all zeros before the first handshake.
    pub fn session(&self) -> &Session {
        &self.session
    }

    /// The earliest time at which the session can expire, if a write has confirmed one.
    pub fn valid_until(&self) -> Option<Instant> {
        self.renewal.confirmed().map(|renewed_at| renewed_at + self.session.timeout)
    }

    /// Whether the client has reached a final state.
    pub fn has_ended(&self) -> bool {
        matches!(self.phase, Phase::Ended(_))
    }

    fn on_call(&mut self, now: Instant, call: Call<T>) {
        match &self.phase {
            Phase::Ended(state) => {
                let code = code_after(*state);
                self.finish(call.on_reply, call.token, Err(code));
            }
            _ if self.closing.is_some() => {
                self.finish(call.on_reply, call.token, Err(ErrorCode::SessionExpired.code()));
            }
            Phase::Connected(live) if live.search.as_ref().is_none_or(|search| !search.found) => {
                self.send_call(now, call);
            }
            _ => self.queued.push_back(call),
        }
    }

    pub(super) fn send_call(&mut self, now: Instant, call: Call<T>) {
        let xid = self.take_xid();
        self.send(now, xid, call.op, &call.body);
        let proof = self.renewal.proof(call.op);
        self.sent.push_back(Sent { xid, on_reply: call.on_reply, token: call.token, proof });
    }

    pub(super) fn take_xid(&mut self) -> i32 {
        let xid = self.next_xid;
        // Negative xids are reserved.
        self.next_xid = xid.checked_add(1).unwrap_or(1);
        xid
    }

    pub(super) fn send(&mut self, now: Instant, xid: i32, op: OpCode, body: &[u8]) {
        self.last_sent = now;
        self.renewal.on_sent(now, self.session.timeout);
        put_length(&mut self.bytes, RequestHeader::LEN + body.len());
        RequestHeader { xid, op: op.code() }.encode(&mut self.bytes);
        self.bytes.extend_from_slice(body);
    }

    fn on_close(&mut self, now: Instant, token: T) {
        if self.has_ended() || self.closing.is_some() {
            self.outputs.push_back(Output::Reply(token, Ok(Vec::new())));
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
        self.last_received = now;
        let result = match &mut self.phase {
            Phase::Handshake { .. } => self.on_connect_response(now, frame),
            Phase::Authenticating(_) => self.on_sasl_reply(now, frame),
            Phase::Connected(live) => {
                live.has_responded = true;
                self.hosts.connected();
                self.on_packet(frame)
            }
            _ => Ok(()),
        };
        if result.is_err() {
            // The peer is not a ZooKeeper server, or the stream is out of sync.
            self.abort(now, "protocol error: the response is not a valid ZooKeeper reply");
        }
    }

    fn on_packet(&mut self, frame: &[u8]) -> Result<(), ProtocolError> {
        let mut reader = proto::jute::Reader::new(frame);
        let header = ReplyHeader::decode(&mut reader)?;
        match header.xid {
            xid::PING => Ok(()),
            // An error here comes from a server too old for this kind of watch, so it was never
            // set.
            xid::SET_WATCHES => Ok(()),
            xid::AUTH => self.on_auth_reply(header.err),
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

    fn on_event(&mut self, zxid: Zxid, event: &WatcherEvent) -> Result<(), ProtocolError> {
        let kind = EventKind::from_code(event.kind).ok_or(ProtocolError)?;
        let path = self.settings.chroot.strip(&event.path);
        let watchers = self.watches.fire(kind, path);
        if !watchers.is_empty() {
            let event = Event::Node { kind, path: path.to_owned(), zxid };
            self.outputs.push_back(Output::Event(watchers, event));
        }
        Ok(())
    }

    fn on_reply(&mut self, header: ReplyHeader, body: &[u8]) -> Result<(), ProtocolError> {
        let Some(sent) = self.sent.pop_front() else {
            if self.closing.is_none() {
                return Err(ProtocolError);
            }
            self.end(State::Closed);
            return Ok(());
        };
        if sent.xid != header.xid {
            self.sent.push_front(sent);
            return Err(ProtocolError);
        }
        if let Some(proof) = sent.proof.filter(|_| header.err == 0) {
            self.renewal.on_success(proof, body);
        }
        let reply = if header.err == 0 { Ok(body.to_vec()) } else { Err(header.err) };
        self.finish(sent.on_reply, sent.token, reply);
        Ok(())
    }

    /// Updates the watch table, then completes the call.
    fn finish(&mut self, on_reply: OnReply, token: T, mut reply: Reply) {
        let code = reply.as_ref().err().copied().unwrap_or(0);
        match on_reply {
            OnReply::Nothing => {}
            OnReply::Watch { what: Watched::ChildrenPage, .. } if !is_last_page(&reply) => {}
            OnReply::Watch { what, path, watcher } => self.watches.add(what, path, watcher, code),
            OnReply::Unwatch { kind, path, local } => {
                if code == 0 || local {
                    let removed = self.watches.remove(kind, &path);
                    if !removed.is_empty() {
                        reply = Ok(Vec::new());
                    } else if code != 0 {
                        reply = Err(ErrorCode::NoWatcher.code());
                    }
                    for (kind, watchers) in removed {
                        let event = Event::Unwatched { kind, path: path.clone() };
                        self.outputs.push_back(Output::Event(watchers, event));
                    }
                }
            }
        }
        self.outputs.push_back(Output::Reply(token, reply));
    }

    pub(super) fn fail_sent(&mut self, code: i32) {
        for sent in std::mem::take(&mut self.sent) {
            self.finish(sent.on_reply, sent.token, Err(code));
        }
    }

    pub(super) fn fail_queued(&mut self, code: i32) {
        for call in std::mem::take(&mut self.queued) {
            self.finish(call.on_reply, call.token, Err(code));
        }
    }

    /// Enters a final state and completes all pending calls.
    pub(super) fn end(&mut self, state: State) {
        self.phase = Phase::Ended(state);
        self.bytes.clear();
        self.outputs.push_back(Output::Disconnect);
        let code = code_after(state);
        self.fail_sent(code);
        self.fail_queued(code);
        for token in self.credentials.drain(..).filter_map(|credential| credential.token) {
            self.outputs.push_back(Output::Reply(token, Err(code)));
        }
        self.outputs.push_back(Output::State(state));
        if let Some(token) = self.closing.take() {
            self.outputs.push_back(Output::Reply(token, Ok(Vec::new())));
        }
    }
}

/// The server sent something that the protocol does not allow.
#[derive(Debug)]
pub(super) struct ProtocolError;

impl From<proto::jute::Error> for ProtocolError {
    fn from(_: proto::jute::Error) -> Self {
        ProtocolError
    }
}

pub(super) fn put_length(out: &mut Vec<u8>, length: usize) {
    // Jute fields are shorter than 2 GiB, or encoding them has failed already.
    out.extend_from_slice(&(length as u32).to_be_bytes());
}

fn is_last_page(reply: &Reply) -> bool {
    let end = reply.as_ref().ok().and_then(|body| body.last_chunk::<{ PageCursor::LEN }>());
    end.is_some_and(|end| PageCursor::decode_next(&mut proto::jute::Reader::new(end)) == Ok(None))
}

fn code_after(state: State) -> i32 {
    match state {
        State::AuthFailed => ErrorCode::AuthFailed.code(),
        _ => ErrorCode::SessionExpired.code(),
    }
}
