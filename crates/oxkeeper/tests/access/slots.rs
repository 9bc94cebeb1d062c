//! One caller cannot keep others from the admin port.

use std::io::Read;
use std::net::{Shutdown, TcpStream};

use super::site::{Login, Place, Setup, Site};

const OPEN_DATA: &str = "oxkeeper.admin.openData=true";

fn status(socket: &mut TcpStream) -> u16 {
    let mut line = [0; 12];
    socket.read_exact(&mut line).unwrap();
    str::from_utf8(&line[9..]).unwrap().parse().unwrap()
}

#[test]
fn unfinished_requests_block_neither_probes_nor_other_callers() {
    let Some(site) = Site::start(Setup::OpenRoot, &[OPEN_DATA, "admin.idleTimeout=600000"]) else {
        return;
    };
    let write = "PUT /api/node?path=/a HTTP/1.1\r\nContent-Length: 5\r\n\r\n{";
    let mut idle = site.send(Place::Elsewhere, "GET /livez HTTP/1.1\r\n");
    let beginnings = [write, "GET /livez HTTP/1.1\r\nHo", ""].into_iter().cycle();
    let _held = Vec::from_iter(beginnings.take(450).map(|bytes| site.send(Place::Remote, bytes)));
    for place in [Place::Local, Place::Remote] {
        for line in ["GET /livez", "GET /readyz", "GET /metrics", "GET /commands/ruok"] {
            assert_eq!(site.ask(line, Login::Anonymous, place).status, 200, "{line}");
        }
    }
    assert_eq!(site.ask("POST /api/node?path=/b", Login::Anonymous, Place::Elsewhere).status, 200);
    assert_eq!(site.ask("POST /api/node?path=/c", Login::Super, Place::Remote).status, 200);
    std::io::Write::write_all(&mut idle, b"\r\n").unwrap();
    assert_eq!(status(&mut idle), 200);
}

#[test]
fn idle_connections_and_unfinished_bodies_time_out() {
    let Some(site) = Site::start(Setup::OpenRoot, &["admin.idleTimeout=500"]) else { return };
    let login = "Authorization: digest super:secret";
    let post = |target| format!("POST {target} HTTP/1.1\r\n{login}\r\nContent-Length: 5\r\n\r\n{{");
    for target in ["/api/node?path=/a", "/api/import?path=/a", "/commands/shed_connections"] {
        assert_eq!(status(&mut site.send(Place::Local, &post(target))), 400, "{target}");
    }
    for bytes in [String::new(), "GET /livez HT".to_owned(), post("/commands/restore")] {
        site.send(Place::Local, &bytes).read_to_end(&mut Vec::new()).unwrap();
    }
}

#[test]
fn feeds_are_shared_between_callers_and_some_are_reserved() {
    let Some(site) = Site::start(Setup::OpenRoot, &[OPEN_DATA]) else { return };
    let open_all = |place, header: &str| {
        let request = format!("GET /changes?follow=true&since=now HTTP/1.1\r\n{header}\r\n");
        let open = || {
            Some(site.send(place, &request))
                .and_then(|mut it| (status(&mut it) == 200).then_some(it))
        };
        Vec::from_iter(std::iter::from_fn(open).take(100))
    };
    let mut held = [
        open_all(Place::Remote, ""),
        open_all(Place::Remote, "Authorization: digest another:name\r\n"),
        open_all(Place::Elsewhere, ""),
        open_all(Place::Remote, "Authorization: digest super:secret\r\n"),
    ];
    assert_eq!(held.each_ref().map(Vec::len), [32, 0, 32, 8]);

    // An open feed is not closed to make room for connections.
    let _idle = Vec::from_iter((0..300).map(|_| site.send(Place::Remote, "")));
    assert_eq!(site.ask("GET /livez", Login::Anonymous, Place::Remote).status, 200);
    site.client(Login::Anonymous, Place::Local).create("/announced", b"", 0).unwrap();
    let mut received = Vec::new();
    while !String::from_utf8_lossy(&received).contains("/announced") {
        assert_eq!((&mut held[0][0]).take(1).read_to_end(&mut received).unwrap(), 1);
    }
}

#[test]
fn a_probe_is_answered_before_the_pipelines_of_another_caller_end() {
    const PIPELINED: usize = 2000;
    let Some(site) = Site::start(Setup::OpenRoot, &[]) else { return };
    let request = "GET /livez HTTP/1.1\r\n\r\n";
    let mut busy =
        Vec::from_iter((0..20).map(|_| site.send(Place::Remote, &request.repeat(PIPELINED))));
    let _idle = Vec::from_iter((0..200).map(|_| site.send(Place::Remote, "")));
    assert_eq!(site.ask("GET /livez", Login::Anonymous, Place::Local).status, 200);
    let mut received = Vec::new();
    busy[19].set_nonblocking(true).unwrap();
    busy[19].read_to_end(&mut received).unwrap_err();
    let answered = String::from_utf8_lossy(&received).matches("HTTP/1.1 200").count();
    assert!(answered < PIPELINED / 2, "{answered}");
}

#[test]
fn a_caller_that_has_closed_its_sending_side_is_answered_but_holds_no_feed() {
    let Some(site) = Site::start(Setup::OpenRoot, &[OPEN_DATA]) else { return };
    site.client(Login::Anonymous, Place::Local).create("/a", b"", 0).unwrap();
    for (target, part) in [
        ("/commands/ruok", "ruok"),
        ("/metrics", "znode_count"),
        ("/changes", "\"/a\""),
        // Only the end of the input ends this one.
        ("/changes?follow=true", "200 OK"),
    ] {
        let mut socket = site.send(Place::Remote, &format!("GET {target} HTTP/1.1\r\n\r\n"));
        socket.shutdown(Shutdown::Write).unwrap();
        let mut answer = String::new();
        socket.read_to_string(&mut answer).unwrap();
        assert!(answer.contains(part), "{target}: {answer}");
    }
}

#[test]
fn http_on_the_client_port_counts_against_its_limit_of_connections() {
    let Some(site) = Site::start(Setup::OpenRoot, &["maxClientCnxns=3"]) else { return };
    let open = || {
        let mut socket = TcpStream::connect(Place::Remote.address(2181)).unwrap();
        std::io::Write::write_all(&mut socket, b"GET /oxkeeper/members HTTP/1.1\r\n\r\n").ok()?;
        socket.read_exact(&mut [0; 12]).ok().map(|()| socket)
    };
    let held = Vec::from_iter((0..10).filter_map(|_| open()));
    assert_eq!(held.len(), 3);
    drop(held);
    site.wait_until("a place is free again", || open().is_some());
}
