//! Election connections and the delivery of notifications.

use std::collections::BTreeMap;
use std::net::TcpStream;
use std::time::Duration;

use proto::ServerId;
use quorum_net::ElectionEvent;
use socket2::{Domain, Socket, Type};
use zab::wire::HostPort;

use crate::common::*;

fn three() -> BTreeMap<i64, HostPort> {
    (1..4).map(|id| (id, endpoint())).collect()
}

#[test]
fn all_servers_exchange_votes() {
    let slots = three();
    let ports: Vec<_> = (1..4).map(|id| (id, start(id, &slots))).collect();
    for (me, (port, _)) in &ports {
        for to in (1..4).filter(|to| to != me) {
            port.notify(ServerId(to), vote(*me));
        }
    }
    for (me, (_, events)) in &ports {
        let mut missing: Vec<i64> = (1..4).filter(|from| from != me).collect();
        wait_for(events, |event| {
            if let ElectionEvent::Notification { from, notification } = event {
                assert_eq!(notification, vote(from.0));
                missing.retain(|id| *id != from.0);
            }
            missing.is_empty().then_some(())
        });
    }
}

#[test]
fn the_higher_id_connects_and_the_lower_requests_a_callback() {
    let slots = three();
    let (one, three) = (listen(&slots[&1]), listen(&slots[&3]));
    let (port, events) = start(2, &slots);

    port.notify(ServerId(1), vote(10));
    let to_one = accept(&one);
    expect(&to_one, &initial_message(2, &slots[&2]));
    expect(&to_one, &framed(&vote(10)));

    port.notify(ServerId(3), vote(11));
    let callback_request = accept(&three);
    expect(&callback_request, &initial_message(2, &slots[&2]));
    expect_end(&callback_request);
    let from_three = connect(&slots[&2]);
    say(&from_three, &initial_message(3, &slots[&3]));
    expect(&from_three, &framed(&vote(11)));
    say(&from_three, &framed(&vote(12)));
    wait_for_vote(&events, 3, 12);
}

#[test]
fn a_callback_request_is_answered() {
    let slots = three();
    let (port, events) = start(2, &slots);
    let one = listen(&slots[&1]);
    let callback_request = connect(&slots[&2]);
    say(&callback_request, &initial_message(1, &slots[&1]));
    expect_end(&callback_request);
    let call = accept(&one);
    expect(&call, &initial_message(2, &slots[&2]));
    wait_for_link(&events, 1);
    port.notify(ServerId(1), vote(1));
    expect(&call, &framed(&vote(1)));
}

#[test]
fn only_the_newest_vote_is_queued_and_the_last_is_resent() {
    let slots = three();
    let (port, events) = start(2, &slots);
    (0..50).for_each(|round| port.notify(ServerId(3), vote(round)));
    let first = connect(&slots[&2]);
    say(&first, &initial_message(3, &slots[&3]));
    expect(&first, &framed(&vote(49)));
    wait_for_link(&events, 3);

    let second = connect(&slots[&2]);
    say(&second, &initial_message(3, &slots[&3]));
    expect_end(&first);
    wait_for_link(&events, 3);
    expect(&second, &framed(&vote(49)));
    port.notify(ServerId(3), vote(50));
    expect(&second, &framed(&vote(50)));
}

#[test]
fn a_server_that_dies_is_reported_and_found_again() {
    let slots = three();
    let (_port, events) = start(2, &slots);
    let (one, from_two) = start(1, &slots);
    one.notify(ServerId(2), vote(1));
    wait_for_vote(&events, 1, 1);
    wait_for_link(&from_two, 2);
    one.stop();
    assert!(from_two.try_iter().all(|event| !matches!(event, ElectionEvent::LinkDown(_))));
    wait_for(&events, |event| matches!(event, ElectionEvent::LinkDown(ServerId(1))).then_some(()));
    drop(one);
    let (_one, _from_two) = start(1, &slots);
    // Nobody has to ask for it.
    wait_for_link(&events, 1);
}

/// Otherwise the others would reconnect to a stopping server and wait for its vote.
#[test]
fn stop_closes_the_listener_before_the_connections() {
    let _spawning = lock_spawning();
    for _ in 0..50 {
        let slots = three();
        let (port, events) = start(2, &slots);
        let three = connect(&slots[&2]);
        say(&three, &initial_message(3, &slots[&3]));
        wait_for_link(&events, 3);
        let stopping = std::thread::spawn(move || port.stop());
        expect_end(&three);
        let again = TcpStream::connect(("127.0.0.1", slots[&2].port));
        assert!(again.is_err(), "it still listens");
        stopping.join().unwrap();
    }
}

#[test]
fn a_port_in_use_is_retried_and_then_reported() {
    let slots = three();
    let owner = listen(&slots[&2]);
    let (_port, events) = start_with(2, &slots, |settings| settings.bind_attempts = 2);
    let error = wait_for(&events, |event| match event {
        ElectionEvent::PortFailed(error) => Some(error.to_string()),
        _ => None,
    });
    let port = slots[&2].port;
    assert!(error.starts_with(&format!("the election port {port} is taken by process")), "{error}");
    drop(owner);
}

/// With several addresses (`multiAddress.enabled`), one that cannot be bound is not fatal.
#[test]
fn one_bound_address_is_enough() {
    let slots = three();
    let (_port, events) = start_with(2, &slots, |settings| {
        settings.bind_attempts = 1;
        let nowhere = HostPort { host: "no-such-host.invalid".to_owned(), port: 1 };
        settings.addresses.push(nowhere);
    });
    // By then the other one was given up.
    std::thread::sleep(Duration::from_millis(300));
    let three = connect(&slots[&2]);
    say(&three, &initial_message(3, &slots[&3]));
    wait_for(&events, |event| match event {
        ElectionEvent::PortFailed(error) => panic!("{error}"),
        event => matches!(event, ElectionEvent::LinkUp(ServerId(3))).then_some(()),
    });
}

/// ZOOKEEPER-2164, 2930, 3756, 900: connecting to an unresponsive host delayed the votes to all
/// others. ZOOKEEPER-3320: so did an unresolvable name.
#[test]
fn zk3756_a_server_that_does_not_answer_delays_no_vote() {
    // With a full backlog, further connection attempts get no answer.
    let silent = Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
    silent.bind(&testkit::process::loopback(0).into()).unwrap();
    silent.listen(0).unwrap();
    let silent_at = silent.local_addr().unwrap().as_socket().unwrap();
    let _only_one = TcpStream::connect(silent_at).unwrap();

    let mut slots: BTreeMap<_, _> = (1..5).map(|id| (id, endpoint())).collect();
    slots.insert(1, HostPort { host: "no-such-host.invalid".to_owned(), port: 1 });
    slots.insert(2, HostPort { host: "127.0.0.1".to_owned(), port: silent_at.port() });
    let three = listen(&slots[&3]);
    let forever = |settings: &mut quorum_net::ElectionSettings| {
        settings.connect_timeout = 10 * TIMEOUT;
    };
    let (port, _events) = start_with(4, &slots, forever);
    (1..3).for_each(|to| port.notify(ServerId(to), vote(to)));
    // By then both connection attempts are in progress.
    std::thread::sleep(Duration::from_millis(100));
    port.notify(ServerId(3), vote(3));
    let call = accept(&three);
    expect(&call, &initial_message(4, &slots[&4]));
    expect(&call, &framed(&vote(3)));
}

/// Regression: an early member was taken for a non-member, and its notifications were lost.
#[test]
fn a_member_that_connects_at_once_is_a_member() {
    // Many members widen the race window.
    let last = 200;
    let slots: BTreeMap<i64, HostPort> = (1..=last).map(|id| (id, endpoint())).collect();
    let (own, its) = (slots[&1].clone(), slots[&last].clone());
    let early = std::thread::spawn(move || {
        let socket = loop {
            match TcpStream::connect(("127.0.0.1", own.port)) {
                Ok(socket) => break socket,
                Err(_) => std::thread::yield_now(),
            }
        };
        say(&socket, &initial_message(last, &its));
        socket
    });
    let (port, events) = start(1, &slots);
    let socket = early.join().unwrap();
    socket.set_read_timeout(Some(TIMEOUT)).unwrap();
    wait_for_link(&events, last);
    port.notify(ServerId(last), vote(5));
    expect(&socket, &framed(&vote(5)));
}
