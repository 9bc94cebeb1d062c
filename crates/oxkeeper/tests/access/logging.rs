//! What the log and the audit log say, and wrong passwords.

use std::io::Read;
use std::thread;
use std::time::{Duration, Instant};

use proto::{Acl, Id, OpCode, perms};
use testkit::client::{Client, Hello, request};
use testkit::http;

use super::site::{Login, Place, REMOTE_ADDRESS, Setup, Site, TIMEOUT, own, set_acl};

#[test]
fn each_use_and_each_refusal_is_logged_and_audited_on_both_ports() {
    let Some(site) = Site::start(Setup::TrustedClosedRoot, &["audit.enable=true"]) else { return };
    for (login, user, verdict, result) in [
        (Login::Named, "ops", "granted", "result=success"),
        (Login::Ordinary, "alice", "refused", "result=failure"),
    ] {
        for line in ["GET /backup/log?after=0", "GET /commands/snapshot", "GET /api/clients"] {
            site.ask(line, login, Place::Remote);
        }
        let load = request::path_watch(Some("/zookeeper/load"), false);
        site.client(login, Place::Remote).ask(OpCode::GetData, &load).unwrap();
        for operation in ["backupLog", "snapshot", "clients", "load"] {
            let beginning = format!("Admin access {verdict}: {operation} (");
            site.expect_line(&[&beginning, &format!("digest:{user}"), REMOTE_ADDRESS]);
            let fields =
                format!("user={user},{REMOTE_ADDRESS}\tip={REMOTE_ADDRESS}\toperation={operation}");
            site.expect_line(&[&fields, result]);
        }
    }
    assert!(!site.log().contains(":pw"));
}

#[test]
fn trusting_the_open_root_and_a_strangers_change_of_it_give_warnings() {
    let Some(site) = Site::start(Setup::TrustedOpenRoot, &[]) else { return };
    site.expect_line(&["WARN", "oxkeeper.admin.openRoot=true"]);
    let Some(site) = Site::start(Setup::TrustedClosedRoot, &[]) else { return };
    let setter = Acl { perms: perms::ADMIN, id: Id::new("world", "anyone") };
    set_acl(&mut site.client(Login::Named, Place::Local), "/", &[own(), setter]);
    set_acl(&mut site.client(Login::Ordinary, Place::Remote), "/", &[own()]);
    site.expect_line(&["WARN", REMOTE_ADDRESS, "sets the ACL of /"]);
}

/// Sends 100 guesses at once, and counts those that are checked.
fn checked_guesses(guess: impl Fn(String) -> bool + Sync) -> usize {
    thread::scope(|scope| {
        let guess = &guess;
        let guesses = (0..100).map(|n| scope.spawn(move || guess(format!("super:guess-{n}"))));
        Vec::from_iter(guesses)
            .into_iter()
            .filter_map(|it| it.join().unwrap().then_some(()))
            .count()
    })
}

fn expect_throttled(site: &Site, checked: usize) {
    // 16 are checked at once, and then one a second.
    assert!((16..80).contains(&checked), "{checked}");
    site.expect_line(&["wrong password for user \"super\"", REMOTE_ADDRESS, "delayed"]);
    let log = site.log();
    assert!(log.matches("wrong password for user").count() <= 4 && !log.contains("guess-"));
    for place in [Place::Elsewhere, Place::Remote] {
        assert_eq!(site.ask("GET /backup/status", Login::Super, place).status, 200);
        site.client(Login::Super, place).get_data("/zookeeper/load", false).unwrap();
    }
}

#[test]
fn guessing_is_throttled_on_the_admin_port() {
    let Some(site) = Site::start(Setup::OpenRoot, &[]) else { return };
    let checked = checked_guesses(|guess| {
        let header = [("Authorization", &*format!("digest {guess}"))];
        let status =
            http::ask(Place::Remote.address(8080), "GET", "/api/session", &header, b"").status;
        assert!(matches!(status, 200 | 429), "{status}");
        status == 200
    });
    expect_throttled(&site, checked);
}

#[test]
fn guessing_is_throttled_on_the_client_port() {
    let Some(site) = Site::start(Setup::OpenRoot, &[]) else { return };
    let checked = checked_guesses(|guess| {
        let mut client = Client::connect(Place::Remote.address(2181), &Hello::default()).unwrap();
        client.set_timeout(TIMEOUT).unwrap();
        client.auth("digest", guess.as_bytes()).is_ok()
    });
    expect_throttled(&site, checked);
}

#[test]
fn guessing_is_throttled_for_sasl() {
    let Some(site) = Site::start(Setup::RequiredSasl, &[]) else { return };
    let began = Instant::now();
    for n in 0..7 {
        let mut client = site.client(Login::Anonymous, Place::Remote);
        assert!(!client.log_in("alice", &n.to_string()).unwrap().is_in);
    }
    site.client(Login::Ordinary, Place::Remote).get_data("/", false).unwrap();
    assert!(began.elapsed() >= Duration::from_millis(125 + 250 + 500 + 1000));
}

/// kazoo takes any packet for the reply to its login.
#[test]
fn a_delayed_login_gets_no_ping_before_its_reply() {
    let Some(site) = Site::start(Setup::OpenRoot, &["tickTime=500"]) else { return };
    let guess = |n| format!("GET /load HTTP/1.1\r\nAuthorization: digest super:{n}\r\n\r\n");
    let _guesses = Vec::from_iter((0..12).map(|n| site.send(Place::Remote, &guess(n))));
    site.expect_line(&["so its logins are delayed"]);
    let hello = Hello::with_timeout_ms(4000);
    let mut client = Client::connect(Place::Remote.address(2181), &hello).unwrap();
    client.set_timeout(TIMEOUT).unwrap();
    client.send(OpCode::Auth, &request::auth(Some("digest"), Some(b"super:secret"))).unwrap();
    let mut head = [0; 8];
    client.into_stream().read_exact(&mut head).unwrap();
    assert_ne!(head[4..], proto::xid::PING.to_be_bytes());
}

#[test]
fn a_mistyped_switch_stays_closed_and_a_long_header_is_not_logged_whole() {
    let Some(site) = Site::start(Setup::OpenRoot, &["oxkeeper.admin.superUserOnly=no"]) else {
        return;
    };
    site.expect_line(&["superUserOnly must be true or false, so true is used"]);
    assert_eq!(site.ask("GET /load", Login::Token, Place::Local).status, 403);
    assert!(
        site.ask("GET /load", Login::WrongPassword, Place::Local)
            .text()
            .contains("password is wrong")
    );
    let host = "x".repeat(60_000);
    let request = format!("GET /top_paths HTTP/1.1\r\nHost: {host}\r\nAccept-Language: en\r\n\r\n");
    let _socket = site.send(Place::Remote, &request);
    site.expect_line(&["refused: topPaths"]);
    assert!(
        site.log().lines().all(|line| line.len() < 1000) && !site.log().contains("false is used")
    );
}
