//! Tests of the state machine against a scripted server.

#[cfg(feature = "sasl")]
mod sasl;

use std::time::{Duration, Instant};

use proptest::prelude::*;
use proto::jute::{Put, Reader};
use proto::{
    AddWatchMode, ConnectRequest, ConnectResponse, ErrorCode, EventKind, OpCode, ReplyHeader,
    Request, RequestHeader, SessionId, WatcherEvent, Zxid, xid,
};

use super::{Call, Input, Machine, OnReply, Output, Settings, Watched, WatcherId};
use crate::machine::Logins;
use crate::path::Chroot;
use crate::security::SaslClient;
use crate::{Event, Server, State};

const ME: WatcherId = WatcherId(1);
const TIMEOUT: Duration = Duration::from_secs(9);

const CONNECTED: Input<'static, &str> = Input::Connected(Logins { sasl: None, proof: None });

/// A state machine with a simulated clock.
struct World {
    machine: Machine<&'static str>,
    now: Instant,
    /// Creates the SASL exchange for each connection.
    sasl: fn() -> Option<Box<SaslClient>>,
    /// The proof of the next connection.
    proof: Option<(String, Vec<u8>)>,
}

impl World {
    fn new(servers: u16) -> Self {
        Self::with(servers, |_| {})
    }

    fn with(servers: u16, change: impl FnOnce(&mut Settings)) -> Self {
        let servers = (1..=servers).map(|port| Server { host: "h".into(), port }).collect();
        let mut settings = Settings {
            servers,
            chroot: Chroot::default(),
            timeout: TIMEOUT,
            allows_read_only: false,
            session: None,
        };
        change(&mut settings);
        let now = Instant::now();
        World { machine: Machine::new(now, settings, 1), now, sasl: || None, proof: None }
    }

    /// Runs the clock to the next timeout, which must come within `limit`.
    #[track_caller]
    fn wait(&mut self, limit: Duration) {
        let next = self.machine.poll_timeout().expect("something is due");
        assert!(next <= self.now + limit, "next is due only in {:?}", next - self.now);
        self.now = self.now.max(next);
        self.machine.handle(self.now, Input::Timeout);
    }

    fn outputs(&mut self) -> Vec<Output<&'static str>> {
        std::iter::from_fn(|| self.machine.poll_output()).collect()
    }

    /// The frames that were sent.
    fn sent(&mut self) -> Vec<Vec<u8>> {
        let mut bytes = Vec::new();
        self.machine.take_bytes(&mut bytes);
        let mut frames = Vec::new();
        let mut reader = Reader::new(&bytes);
        while !reader.remaining().is_empty() {
            frames.push(reader.buffer().unwrap().unwrap().to_vec());
        }
        frames
    }

    /// The operations that were sent, with their xids.
    fn operations(&mut self) -> Vec<(i32, OpCode)> {
        let header = |frame: &Vec<u8>| RequestHeader::decode(&mut Reader::new(frame)).unwrap();
        let headers: Vec<_> = self.sent().iter().map(header).collect();
        headers.iter().map(|header| (header.xid, OpCode::from_code(header.op).unwrap())).collect()
    }

    fn connect(&mut self) -> ConnectRequest {
        self.connect_to(SessionId(7), false)
    }

    /// Completes a connection; returns the client's connect request.
    fn connect_to(&mut self, session_id: SessionId, read_only: bool) -> ConnectRequest {
        self.wait(Duration::from_secs(2));
        let outputs = self.outputs();
        assert!(matches!(outputs[..], [.., Output::Connect { .. }]), "{outputs:?}");
        let logins = Logins { sasl: (self.sasl)(), proof: self.proof.take() };
        self.machine.handle(self.now, Input::Connected(logins));
        let request = ConnectRequest::decode(&mut Reader::new(&self.sent()[0])).unwrap();
        let timeout_ms = TIMEOUT.as_millis() as i32;
        self.respond(ConnectResponse {
            timeout_ms,
            session_id,
            password: [9; 16],
            read_only: Some(read_only),
        });
        request
    }

    fn respond(&mut self, answer: ConnectResponse) {
        let mut frame = Vec::new();
        answer.encode(&mut frame);
        self.machine.handle(self.now, Input::Frame(&frame));
    }

    fn reply(&mut self, xid: i32, zxid: i64, code: i32) {
        let mut frame = Vec::new();
        ReplyHeader { xid, zxid: Zxid(zxid), err: code }.encode(&mut frame);
        frame.put_i32(42);
        self.machine.handle(self.now, Input::Frame(&frame));
    }

    fn event(&mut self, zxid: i64, kind: EventKind, path: &str) {
        let mut frame = Vec::new();
        ReplyHeader { xid: xid::NOTIFICATION, zxid: Zxid(zxid), err: 0 }.encode(&mut frame);
        WatcherEvent::encode_parts(&mut frame, kind, path);
        self.machine.handle(self.now, Input::Frame(&frame));
    }

    fn request(&mut self, token: &'static str) {
        self.call(OpCode::GetData, OnReply::Nothing, token);
    }

    fn watch(&mut self, what: Watched, path: &str, token: &'static str) {
        let on_reply = OnReply::Watch { what, path: path.into(), watcher: ME };
        self.call(OpCode::GetData, on_reply, token);
    }

    fn call(&mut self, op: OpCode, on_reply: OnReply, token: &'static str) {
        let call = Call { op, body: Vec::new(), on_reply, token };
        self.machine.handle(self.now, Input::Call(call));
    }

    fn cut(&mut self) {
        self.machine.handle(self.now, Input::Disconnected);
    }
}

fn body() -> Vec<u8> {
    42_i32.to_be_bytes().to_vec()
}

fn lost(token: &'static str) -> Output<&'static str> {
    Output::Reply(token, Err(ErrorCode::ConnectionLoss.code()))
}

fn node(kind: EventKind, path: &str, zxid: i64) -> Output<&'static str> {
    Output::Event(vec![ME], Event::Node { kind, path: path.into(), zxid: Zxid(zxid) })
}

#[test]
fn a_call_waits_for_the_connection_and_is_answered() {
    let mut world = World::new(1);
    world.request("a");
    let request = world.connect();
    assert_eq!((request.session_id, request.last_zxid_seen), (SessionId(0), Zxid(0)));
    assert_eq!(world.outputs(), [Output::State(State::Connected)]);
    assert_eq!(world.operations(), [(1, OpCode::GetData)]);
    world.reply(1, 5, 0);
    assert_eq!(world.outputs(), [Output::Reply("a", Ok(body()))]);
}

#[test]
fn a_lost_connection_fails_what_was_sent_and_resumes_the_session() {
    let mut world = World::new(1);
    world.connect();
    world.request("answered");
    world.reply(1, 5, 0);
    world.request("sent");
    world.outputs();
    world.cut();
    assert_eq!(
        world.outputs(),
        [Output::Disconnect, lost("sent"), Output::State(State::Connecting)]
    );
    world.request("later");
    world.sent();
    let request = world.connect();
    assert_eq!(request.session_id, SessionId(7));
    assert_eq!(request.password.as_deref(), Some(&[9; 16][..]));
    assert_eq!(request.last_zxid_seen, Zxid(5));
    assert_eq!(world.operations(), [(3, OpCode::GetData)]);
}

#[test]
fn a_waiting_call_fails_when_no_server_is_left_to_try() {
    let mut world = World::new(2);
    world.request("a");
    for round_is_over in [false, true] {
        world.wait(Duration::ZERO);
        assert!(matches!(world.outputs()[..], [Output::Connect { .. }]));
        world.cut();
        let expected = if round_is_over { vec![lost("a")] } else { vec![] };
        assert_eq!(world.outputs()[1..], expected);
    }
}

#[test]
fn the_connect_timeout_starts_short_and_doubles() {
    let mut world = World::new(1);
    world.request("a");
    for (timeout_s, answers) in [(3, 0), (6, 0), (9, 1)] {
        world.wait(Duration::from_secs(1));
        world.machine.handle(world.now, CONNECTED);
        world.outputs();
        let begin = world.now;
        world.wait(TIMEOUT);
        assert_eq!(world.now, begin + Duration::from_secs(timeout_s));
        let outputs = world.outputs();
        assert_eq!(outputs[..2], [Output::Failure("connection timed out"), Output::Disconnect]);
        assert_eq!(outputs[2..], [lost("a")][..answers]);
    }
}

#[test]
fn watches_are_set_again_relative_to_the_last_reply() {
    let mut world = World::new(1);
    world.connect();
    world.watch(Watched::Data, "/a", "a");
    world.watch(Watched::Children, "/a", "b");
    world.watch(Watched::Added(AddWatchMode::PersistentRecursive), "/r", "c");
    (1..=3).for_each(|xid| world.reply(xid, 10, 0));
    world.outputs();
    // One transaction, two events; the connection ends before the second.
    world.event(11, EventKind::NodeDeleted, "/r/x");
    assert_eq!(world.outputs(), [node(EventKind::NodeDeleted, "/r/x", 11)]);
    world.cut();
    world.outputs();
    world.sent();
    assert_eq!(world.connect().last_zxid_seen, Zxid(11));
    let frames = world.sent();
    let mut reader = Reader::new(&frames[0]);
    assert_eq!(RequestHeader::decode(&mut reader).unwrap().xid, xid::SET_WATCHES);
    let request = Request::decode(OpCode::SetWatches2, &mut reader).unwrap();
    let Request::SetWatches(watches) = request else { panic!("{request:?}") };
    assert_eq!(watches.relative_zxid, 10);
    assert_eq!((watches.data, watches.child), (vec!["/a".into()], vec!["/a".into()]));
    assert_eq!(watches.persistent_recursive, ["/r"]);
    world.event(12, EventKind::NodeDataChanged, "/a");
    world.event(13, EventKind::NodeDataChanged, "/a");
    let state = Output::State(State::Connected);
    assert_eq!(world.outputs(), [state, node(EventKind::NodeDataChanged, "/a", 12)]);
}

#[test]
fn a_chroot_stays_between_client_and_server() {
    let mut world = World::with(1, |settings| settings.chroot = Chroot::new("/app"));
    world.connect();
    world.watch(Watched::Data, "/a", "a");
    world.reply(1, 10, 0);
    world.cut();
    world.connect();
    let frames = world.sent();
    let mut reader = Reader::new(&frames[frames.len() - 1]);
    RequestHeader::decode(&mut reader).unwrap();
    let request = Request::decode(OpCode::SetWatches, &mut reader).unwrap();
    let Request::SetWatches(watches) = request else { panic!("{request:?}") };
    assert_eq!(watches.data, ["/app/a"]);
    world.outputs();
    world.event(12, EventKind::NodeDataChanged, "/app/a");
    assert_eq!(world.outputs(), [node(EventKind::NodeDataChanged, "/a", 12)]);
}

#[test]
fn credentials_are_sent_on_every_connection() {
    let mut world = World::new(1);
    world.connect();
    let input =
        Input::Authenticate { scheme: "digest".into(), auth: b"a:b".to_vec(), token: "auth" };
    world.machine.handle(world.now, input);
    assert_eq!(world.operations(), [(xid::AUTH, OpCode::Auth)]);
    world.outputs();
    world.reply(xid::AUTH, 0, 0);
    assert_eq!(world.outputs(), [Output::Reply("auth", Ok(vec![]))]);
    world.cut();
    world.request("a");
    world.connect();
    assert_eq!(world.operations(), [(xid::AUTH, OpCode::Auth), (1, OpCode::GetData)]);
    world.outputs();
    world.reply(xid::AUTH, 0, ErrorCode::AuthFailed.code());
    let failed = Output::Reply("a", Err(ErrorCode::AuthFailed.code()));
    assert_eq!(world.outputs(), [Output::Disconnect, failed, Output::State(State::AuthFailed)]);
    assert!(world.machine.has_ended());
}

#[test]
fn a_proof_is_sent_only_on_its_own_connection() {
    let mut world = World::new(1);
    world.proof = Some(("token".to_owned(), b"proof".to_vec()));
    world.connect();
    assert_eq!(world.operations(), [(xid::AUTH, OpCode::Auth)]);
    world.cut();
    world.connect();
    assert_eq!(world.operations(), []);
}

#[test]
fn a_server_that_knows_no_such_session_ends_it() {
    let mut world = World::new(1);
    world.connect();
    world.cut();
    world.request("a");
    world.wait(Duration::from_secs(1));
    world.machine.handle(world.now, CONNECTED);
    world.outputs();
    world.respond(ConnectResponse::refused(Some(false)));
    let expired = ErrorCode::SessionExpired.code();
    let answer = Output::Reply("a", Err(expired));
    assert_eq!(world.outputs(), [Output::Disconnect, answer, Output::State(State::Expired)]);
    world.request("b");
    assert_eq!(world.outputs(), [Output::Reply("b", Err(expired))]);
    assert_eq!(world.machine.poll_timeout(), None);
}

#[test]
fn a_session_without_any_server_expires_on_its_own() {
    let mut world = World::new(1);
    world.connect();
    world.cut();
    let end = world.now + TIMEOUT * 4 / 3;
    while !world.machine.has_ended() {
        world.wait(TIMEOUT);
        let connects = |output: &Output<_>| matches!(output, Output::Connect { .. });
        if world.outputs().iter().any(connects) {
            world.cut();
        }
    }
    assert_eq!(world.now, end);
}

#[test]
fn missed_heartbeats_close_the_connection() {
    let mut world = World::new(1);
    world.connect();
    world.outputs();
    world.wait(TIMEOUT / 3);
    assert_eq!(world.operations(), [(xid::PING, OpCode::Ping)]);
    world.reply(xid::PING, 0, 0);
    world.wait(TIMEOUT / 3);
    assert_eq!(world.operations(), [(xid::PING, OpCode::Ping)]);
    world.wait(TIMEOUT / 3);
    let reason = Output::Failure("no response to heartbeats");
    let state = Output::State(State::Connecting);
    assert_eq!(world.outputs(), [reason, Output::Disconnect, state]);
}

#[test]
fn the_move_to_a_read_write_server_loses_no_reply() {
    let mut world = World::with(2, |settings| settings.allows_read_only = true);
    world.connect_to(SessionId(3), true);
    assert_eq!(world.outputs(), [Output::State(State::ConnectedReadOnly)]);
    world.request("a");
    world.wait(Duration::from_secs(1));
    let outputs = world.outputs();
    let [Output::Probe(server)] = &outputs[..] else { panic!("{outputs:?}") };
    let probed = Input::Probed { server: server.clone(), is_read_write: true };
    world.machine.handle(world.now, probed);
    world.request("b");
    assert_eq!(world.outputs(), []);
    world.reply(1, 5, 0);
    let answer = Output::Reply("a", Ok(body()));
    assert_eq!(world.outputs(), [answer, Output::Disconnect, Output::State(State::Connecting)]);
    world.wait(Duration::ZERO);
    assert_eq!(world.outputs(), [Output::Connect { server: server.clone(), attempt: 1 }]);
    world.machine.handle(world.now, CONNECTED);
    let frames = world.sent();
    let request = ConnectRequest::decode(&mut Reader::new(&frames[frames.len() - 1])).unwrap();
    // No other server knows a read-only server's session.
    assert_eq!(request.session_id, SessionId(0));
}

#[test]
fn close_waits_for_the_answers_before_it() {
    let mut world = World::new(1);
    world.connect();
    world.outputs();
    world.request("a");
    world.machine.handle(world.now, Input::Close("close"));
    assert_eq!(world.operations(), [(1, OpCode::GetData), (2, OpCode::CloseSession)]);
    world.reply(1, 5, 0);
    assert_eq!(world.outputs(), [Output::Reply("a", Ok(body()))]);
    world.reply(2, 6, 0);
    let closed = Output::Reply("close", Ok(vec![]));
    assert_eq!(world.outputs(), [Output::Disconnect, Output::State(State::Closed), closed]);
}

#[test]
fn a_reply_with_the_wrong_xid_closes_the_connection() {
    let mut world = World::new(1);
    world.connect();
    world.outputs();
    world.request("a");
    world.reply(4, 5, 0);
    let reason = Output::Failure("protocol error: the response is not a valid ZooKeeper reply");
    let state = Output::State(State::Connecting);
    assert_eq!(world.outputs(), [reason, Output::Disconnect, lost("a"), state]);
}

proptest! {
    /// Whatever a server sends, it costs at most the connection.
    #[test]
    fn no_frame_makes_the_machine_panic(
        request in proptest::collection::vec(any::<u8>(), 0..60),
        xid in -10..5_i32,
        frames in proptest::collection::vec(proptest::collection::vec(any::<u8>(), 0..40), 0..4),
    ) {
        let mut world = World::new(1);
        world.wait(Duration::ZERO);
        world.machine.handle(world.now, CONNECTED);
        world.machine.handle(world.now, Input::Frame(&request));
        let mut world = World::new(1);
        world.connect();
        world.watch(Watched::Data, "/a", "a");
        for rest in frames {
            let mut frame = xid.to_be_bytes().to_vec();
            frame.extend(rest);
            world.machine.handle(world.now, Input::Frame(&frame));
        }
        let outputs = world.outputs();
        let answers = outputs.iter().filter(|output| matches!(output, Output::Reply(..)));
        prop_assert!(answers.count() <= 1);
    }
}
