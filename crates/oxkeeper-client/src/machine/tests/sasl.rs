//! SASL authentication between the handshake and the first request.

use ::sasl::{
    Answer, Credentials, DigestClient, DigestServer, LoginConfig, RANDOM_BYTES, Service, Users,
};

use super::*;

/// A client in the middle of SASL authentication as bob, with one request queued.
fn authenticating() -> World {
    let bob = || {
        let credentials = Credentials { user: "bob".into(), password: "secret".into() };
        let client = DigestClient::new(Service::CLIENTS, credentials, [7; RANDOM_BYTES]);
        Some(Box::new(SaslClient::Digest(client)))
    };
    let mut world = World { sasl: bob, ..World::new(1) };
    world.request("a");
    world.connect();
    world
}

#[test]
fn requests_wait_for_authentication() {
    let logins =
        "S { org.apache.zookeeper.server.auth.DigestLoginModule required user_bob=secret; };";
    let users = Users::of_section(&LoginConfig::parse(logins, |_| None).unwrap(), "S").unwrap();
    let mut server = DigestServer::new(Service::CLIENTS, [1; RANDOM_BYTES]);
    let mut world = authenticating();
    for xid in 1..=2 {
        let frame = world.sent().pop().unwrap();
        let mut reader = Reader::new(&frame);
        let header = RequestHeader { xid, op: OpCode::Sasl.code() };
        assert_eq!(RequestHeader::decode(&mut reader).unwrap(), header);
        let answer = server.answer(reader.buffer().unwrap().unwrap(), &users).unwrap();
        let (Answer::Challenge(token) | Answer::Accepted { token, .. }) = answer;
        let mut frame = Vec::new();
        ReplyHeader { xid, zxid: Zxid(0), err: 0 }.encode(&mut frame);
        frame.put_buffer(Some(&token));
        assert!(world.outputs().is_empty());
        world.machine.handle(world.now, Input::Frame(&frame));
    }
    assert_eq!(world.outputs(), [Output::State(State::Connected), Output::LoggedIn]);
    assert_eq!(world.operations(), [(3, OpCode::GetData)]);
}

#[test]
fn rejected_authentication_ends_the_client() {
    let mut world = authenticating();
    world.outputs();
    world.reply(1, 0, ErrorCode::AuthFailed.code());
    let outputs = world.outputs();
    let answer = Output::Reply("a", Err(ErrorCode::AuthFailed.code()));
    assert!(outputs.contains(&answer), "{outputs:?}");
    assert_eq!(outputs.last(), Some(&Output::State(State::AuthFailed)));
}

#[test]
fn authentication_restarts_after_a_reconnect() {
    let mut world = authenticating();
    world.cut();
    world.connect();
    assert_eq!(world.operations(), [(2, OpCode::Sasl)]);
}
