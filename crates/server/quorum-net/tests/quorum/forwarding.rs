//! Connections for the requests that one member forwards to another.

use std::collections::BTreeMap;
use std::io::Read;
use std::sync::Arc;
use std::thread;

use proto::ServerId;
use quorum_net::{ElectionEvent, ForwardError};
use zab::wire::{Decoded, FORWARDING_TAG, Forwarding, HostPort, Ticket};

use crate::common::*;
use crate::sasl::sasl;

fn three() -> BTreeMap<i64, HostPort> {
    (1..4).map(|id| (id, endpoint())).collect()
}

fn request(sender: i64, ticket: Ticket) -> Vec<u8> {
    let mut bytes = FORWARDING_TAG.to_vec();
    let caller = Some(b"alice".to_vec());
    Forwarding { sender: ServerId(sender), ticket, caller }.encode(&mut bytes);
    bytes
}

#[track_caller]
fn assert_refused(port: &HostPort, request: &[u8]) {
    let stranger = connect(port);
    say(&stranger, request);
    expect(&stranger, &[0]);
    expect_end(&stranger);
}

#[test]
fn a_member_gets_a_connection_with_and_without_sasl() {
    for login in [None, Some(sasl(true, Some("secret"))), Some(sasl(false, None))] {
        let slots = three();
        let [(one, _), (_two, events)] = [1, 2].map(|id| {
            let started = start_with(id, &slots, |it| it.sasl = login.clone().map(Arc::new));
            drop(connect(&slots[&id]));
            started
        });
        let sent = one.forward(ServerId(2), b"alice".to_vec()).unwrap();
        let (caller, received) = wait_for(&events, |event| match event {
            ElectionEvent::Forwarded { caller, stream } => Some((caller, stream)),
            _ => None,
        });
        assert_eq!(caller, b"alice");
        say(&sent.socket, b"GET");
        expect(&received.socket, b"GET");
    }
}

#[test]
fn a_stranger_cannot_ask_in_any_servers_name() {
    let slots = three();
    let (_one, (_two, events)) = (start(1, &slots), start(2, &slots));
    drop(connect(&slots[&1]));
    // A joining server announces its own address, where it would confirm anything.
    let joining = connect(&slots[&2]);
    let own = endpoint();
    let callbacks = listen(&own);
    say(&joining, &initial_message(9, &own));
    wait_for_link(&events, 9);
    for sender in [1, 2, 3, 9, -1] {
        assert_refused(&slots[&2], &request(sender, Ticket::default()));
    }
    callbacks.set_nonblocking(true).unwrap();
    assert!(callbacks.accept().is_err());
    assert!(!events.try_iter().any(|event| matches!(event, ElectionEvent::Forwarded { .. })));
}

#[test]
fn a_ticket_is_valid_only_for_its_receiver() {
    let slots = three();
    let ((one, _), _two) = (start(1, &slots), start(2, &slots));
    drop(connect(&slots[&1]));
    let third = listen(&slots[&3]);
    thread::scope(|scope| {
        scope.spawn(|| one.forward(ServerId(3), b"alice".to_vec()).unwrap_err());
        let mut bytes = request(1, Ticket::default());
        let mut socket = accept(&third);
        socket.read_exact(&mut bytes).unwrap();
        let message = Forwarding::decode(&bytes[FORWARDING_TAG.len()..]);
        assert!(matches!(message, Ok(Decoded::Whole { .. })));
        assert_refused(&slots[&2], &bytes);
    });
}

#[test]
fn a_server_that_votes_like_java_is_not_asked() {
    let slots = three();
    let ((one, events), (two, _)) = (start(1, &slots), start(2, &slots));
    two.notify(ServerId(1), vote(7));
    wait_for_vote(&events, 2, 7);
    assert!(matches!(one.forward(ServerId(2), Vec::new()), Err(ForwardError::Unsupported)));
}
