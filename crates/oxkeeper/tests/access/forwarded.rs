//! The tables of the HTTP routes on the client port, and of those that go to another member.

use std::thread;

use testkit::http;

use super::admin_port::routes;
use super::is_administrator;
use super::site::{Login, Place, Setup, Site};

const FORWARDED: &str = "GET /load, PUT /slow_threshold, GET /access_status, GET /sessions, \
    GET /members, POST /sessions/close, GET /changes, GET /backup/status, GET /backup/snapshot, GET /backup/log";

/// The ACL of `/` does not open the routes of the client port.
fn has_login(setup: Setup, login: Login) -> bool {
    match setup {
        _ if login == Login::Token => setup != Setup::ImageWithPassword,
        Setup::Image => false,
        // Java's client port refuses the super user's password there, too.
        Setup::RequiredSasl => false,
        Setup::Roles => matches!(login, Login::Super | Login::Named),
        _ => login == Login::Super,
    }
}

fn below(prefix: &str, line: &str) -> String {
    line.replacen(' ', &format!(" {prefix}"), 1).replace(['{', '*', '}'], "")
}

/// Each row has a port, a request, and whether it is let in. Returns those that differ.
fn check(site: &Site, login: Login, place: Place, rows: Vec<(u16, String, bool)>) -> Vec<String> {
    let check = |(port, line, expected): (u16, String, bool)| {
        let answer = site.ask_at(port, &line, login, place);
        let is_right = match answer.status {
            401 | 403 => !expected,
            404 | 500 | 502 => false,
            _ => expected,
        };
        let text = String::from_utf8_lossy(&answer.body);
        (!is_right).then(|| format!("{line}: {} {text:.300}", answer.status))
    };
    // At once, because each wrong password is delayed.
    thread::scope(|scope| {
        let asking = Vec::from_iter(rows.into_iter().map(|row| scope.spawn(|| check(row))));
        asking.into_iter().filter_map(|it| it.join().unwrap()).collect()
    })
}

/// The routes of the client port that do not treat this caller as the rule says.
pub fn check_client_port(site: &Site, login: Login, place: Place) -> Vec<String> {
    let mut rows = Vec::new();
    for route in routes().declarations() {
        let line = below("/oxkeeper", &format!("{} {}", route.method, route.path));
        let top = route.path.split('/').nth(1).unwrap();
        if !["", "console", "api", "commands"].contains(&top) {
            rows.push((2181, line, has_login(site.setup, login) || top == "ports"));
        } else if route.method != "DELETE" {
            assert_eq!(site.ask_at(2181, &line, login, place).status, 404, "{line}");
        }
    }
    check(site, login, place, rows)
}

/// Without a login, a caller gets to the second member only if its admin port is open to other machines.
fn check_forwarding(setup: Setup) {
    let open = ["admin.enableServer=true", "admin.serverPort=8082"];
    let on_loopback = [&open[..], &["admin.serverAddress=127.0.0.1"]].concat();
    check_pair(setup, &[], false);
    check_pair(setup, &on_loopback, false);
    check_pair(setup, &open, true);
}

fn check_pair(setup: Setup, of_second: &[&str], is_open: bool) {
    let Some(site) = Site::start_pair(setup, of_second) else { return };
    for login in Login::ALL {
        for place in [Place::Local, Place::Remote, Place::Proxy] {
            let is_admitted = has_login(setup, login) || is_open && is_administrator(setup, login);
            let rows = FORWARDED.split(", ").flat_map(|line| {
                [
                    (8080, below("/servers/2", line), is_admitted),
                    (2181, below("/oxkeeper/servers/2", line), has_login(setup, login)),
                ]
            });
            let faults = check(&site, login, place, rows.collect());
            assert!(
                faults.is_empty(),
                "{of_second:?}, {login:?}, {place:?}:\n{}",
                faults.join("\n")
            );
        }
    }
    let ask = |line| site.ask(line, Login::Super, Place::Remote);
    let is_admitted = has_login(setup, Login::Super) || is_open;
    assert_eq!(ask("GET /servers/2/load").text().contains(r#""server":2"#), is_admitted);
    for line in ["PUT /servers/2/log_level", "GET /servers/2/servers/1/load", "GET /servers/7/load"]
    {
        assert_eq!(ask(line).status, 404, "{line}");
    }
}

#[test]
fn with_an_open_root() {
    check_forwarding(Setup::OpenRoot);
}

#[test]
fn with_an_open_root_that_is_trusted() {
    check_forwarding(Setup::TrustedOpenRoot);
}

#[test]
fn with_a_closed_root() {
    check_forwarding(Setup::ClosedRoot);
}

#[test]
fn with_users_and_roles() {
    check_pair(Setup::Roles, &[], false);
}

#[test]
fn with_required_sasl() {
    check_forwarding(Setup::RequiredSasl);
}

#[test]
fn the_switches_of_a_member_hold_on_its_client_port_and_for_other_members() {
    let off = [
        "admin.snapshot.enabled=false",
        "oxkeeper.changeFeed=false",
        "oxkeeper.admin.superUserOnly=true",
    ];
    let Some(site) = Site::start_pair(Setup::OpenRoot, &off) else { return };
    for (line, login, setting) in [
        ("GET /backup/snapshot", Login::Super, "admin.snapshot.enabled"),
        ("GET /changes?path=/", Login::Super, "oxkeeper.changeFeed"),
        ("GET /load", Login::Token, "superUserOnly"),
    ] {
        for (port, prefix) in
            [(8080, "/servers/2"), (2182, "/oxkeeper"), (2182, "/oxkeeper/servers/1")]
        {
            let answer = site.ask_at(port, &below(prefix, line), login, Place::Local);
            assert_eq!((answer.status, answer.text().contains(setting)), (403, true), "{line}");
        }
    }
}

#[test]
fn a_server_that_requires_https_serves_no_plain_caller() {
    let Some(site) = Site::start_pair(Setup::OpenRoot, &["admin.forceHttps=true"]) else { return };
    for (port, line) in [(2182, "GET /oxkeeper/load"), (8080, "GET /servers/2/load")] {
        let answer = site.ask_at(port, line, Login::Super, Place::Local);
        assert_eq!((answer.status, answer.text().contains("forceHttps")), (403, true), "{line}");
    }
}

#[test]
fn the_first_administrator_gets_in_where_clients_need_sasl() {
    let Some(site) = Site::start(Setup::RequiredSasl, &[]) else { return };
    let status = |login| site.ask_at(2181, "GET /oxkeeper/load", login, Place::Remote).status;
    assert_eq!(status(Login::Named), 401);
    let init =
        format!("access init ops --data-dir {} --password-stdin < pw", site.data_dir().display());
    super::command::oxkeeper(&init).unwrap();
    assert_eq!([Login::Named, Login::Ordinary].map(status), [200, 401]);
    for report in ["events", "top --once"] {
        super::command::oxkeeper(&format!("{report} --auth digest:super:secret")).unwrap();
    }
}

#[test]
fn an_address_gives_no_capability() {
    let Some(_site) = Site::start(Setup::Roles, &[]) else { return };
    super::command::as_super(&["user add desk --role admin --address 192.0.2.2"]);
    assert_eq!(http::get(Place::Remote.address(8080), "/load").status, 401);
    assert_eq!(http::get(Place::Remote.address(2181), "/oxkeeper/load").status, 401);
}
