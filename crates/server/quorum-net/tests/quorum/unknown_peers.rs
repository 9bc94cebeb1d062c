//! Unknown peers and invalid input on the election port.

use std::collections::BTreeMap;

use proto::ServerId;
use quorum_net::ElectionEvent;
use zab::wire::{ANONYMOUS_OBSERVER, HostPort};

use crate::common::*;

fn members() -> BTreeMap<i64, HostPort> {
    (1..4).map(|id| (id, endpoint())).collect()
}

/// Server 2 with a connection from server 3, which must survive `harm`.
fn check(harm: impl FnOnce(&BTreeMap<i64, HostPort>)) {
    let slots = members();
    let (port, events) = start(2, &slots);
    let good = connect(&slots[&2]);
    say(&good, &initial_message(3, &slots[&3]));
    wait_for_link(&events, 3);
    harm(&slots);
    say(&good, &framed(&vote(1)));
    wait_for_vote(&events, 3, 1);
    port.notify(ServerId(3), vote(2));
    expect(&good, &framed(&vote(2)));
}

#[test]
fn garbage_closes_its_election_connection() {
    check(|slots| {
        let mut long = initial_message(3, &slots[&3]);
        long[16..20].copy_from_slice(&2049_i32.to_be_bytes());
        let mut wrong_version = initial_message(3, &slots[&3]);
        wrong_version[..8].copy_from_slice(&(-65534_i64).to_be_bytes());
        let mut no_address = initial_message(3, &slots[&3]);
        no_address[20..].fill(b'x');
        for bytes in [b"GET / HTTP/1.1\r\n\r\n".to_vec(), long, wrong_version, no_address] {
            let socket = connect(&slots[&2]);
            say(&socket, &bytes);
            expect_end(&socket);
        }
    });
}

#[test]
fn a_server_with_the_same_id_is_rejected() {
    check(|slots| {
        let socket = connect(&slots[&2]);
        say(&socket, &initial_message(2, &endpoint()));
        expect_end(&socket);
    });
}

#[test]
fn a_frame_that_is_too_long_ends_its_connection_only() {
    let slots = members();
    let (_port, events) = start(1, &slots);
    let [two, three] = [2, 3].map(|id| {
        let socket = connect(&slots[&1]);
        say(&socket, &initial_message(id, &slots[&id]));
        wait_for_link(&events, id);
        socket
    });
    // A frame too short for a vote is skipped; then comes an invalid length.
    say(&two, &[0, 0, 0, 1, 7]);
    say(&two, &framed(&vote(1)));
    wait_for_vote(&events, 2, 1);
    say(&two, &(512 * 1024 + 1_i32).to_be_bytes());
    expect_end(&two);
    wait_for(&events, |event| matches!(event, ElectionEvent::LinkDown(ServerId(2))).then_some(()));
    say(&three, &framed(&vote(3)));
    wait_for_vote(&events, 3, 3);
}

#[test]
fn servers_that_want_to_join_are_answered() {
    let slots = members();
    let (port, events) = start(2, &slots);
    let (seven, zero) = (endpoint(), endpoint());
    let bigger = connect(&slots[&2]);
    say(&bigger, &initial_message(7, &seven));
    wait_for_link(&events, 7);
    port.notify(ServerId(7), vote(7));
    expect(&bigger, &framed(&vote(7)));

    // The callback goes to the announced address.
    let smaller = listen(&zero);
    say(&connect(&slots[&2]), &initial_message(0, &zero));
    let call = accept(&smaller);
    expect(&call, &initial_message(2, &slots[&2]));
    wait_for_link(&events, 0);

    let anonymous = connect(&slots[&2]);
    say(&anonymous, &initial_message(ANONYMOUS_OBSERVER.0, &endpoint()));
    wait_for_link(&events, -1);
    port.notify(ServerId(-1), vote(9));
    expect(&anonymous, &framed(&vote(9)));
}

#[test]
fn servers_that_want_to_join_can_be_refused() {
    let slots = members();
    let (_port, _events) = start_with(2, &slots, |settings| settings.accepts_non_members = false);
    let socket = connect(&slots[&2]);
    say(&socket, &initial_message(7, &endpoint()));
    expect_end(&socket);
}
