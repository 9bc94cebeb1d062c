//! The table of the admin port's routes.

use std::collections::BTreeSet;
use std::io::Read;
use std::thread;

use config::{Config, SystemProperties};
use testkit::http;

use super::site::{Login, Place, Setup, Site, TIMEOUT, own, set_acl};

/// Whoever reaches the port. Without parameters and bodies, no request here changes the tree.
const PUBLIC: &str = "GET /livez, GET /readyz, GET /ports, GET /metrics, GET /, GET /console, \
    GET /console/, GET /console/{*name}, GET /api/session";
/// Whoever has the authentication that clients need.
const AUTHENTICATED: &str = "GET /members, GET /servers, GET /commands/connection_stat_reset, \
    GET /commands/observer_connection_stat_reset, GET /commands/set_trace_mask, \
    GET /commands/stat_reset";
const READ_ONLY_COMMANDS: &str = "configuration connections dirs dump environment get_trace_mask \
    hash initial_configuration is_read_only last_snapshot leader monitor observers ruok \
    server_stats stats system_properties voting_view watch_summary watches watches_by_path zabstate";
/// Whoever has a login that the server can verify.
const VERIFIED: &str = "GET /changes, GET /api/ensemble, \
    GET /api/changes, GET /api/children, GET /api/node, POST /api/node, PUT /api/node, \
    DELETE /api/node, PUT /api/acl, GET /api/count, GET /api/search, GET /api/export, \
    GET /api/revision, GET /api/usage, POST /api/copy, POST /api/move, \
    POST /api/import, GET /api/limits, GET /api/recipes, GET /api/{*rest}, POST /api/{*rest}, \
    PUT /api/{*rest}, DELETE /api/{*rest}, GET /api/figures";
const ADMINISTRATORS: &str = "GET /load, GET /top_paths, GET /api/client, GET /api/clients, \
    GET /api/doctor, PUT /log_level, POST /members/reconfig, POST /members/transfer-leader, \
    POST /api/transfer-leader, PUT /api/limits, \
    GET /backup/status, GET /backup/snapshot, GET /backup/log, \
    POST /backup/report, POST /api/undelete, GET /sessions, \
    GET /api/sessions, POST /sessions/close, POST /api/close-session, GET /api/access, \
    POST /api/access, GET /api/access/explain, GET /api/access/refusals, GET /api/events, \
    GET /api/slow, PUT /api/slow, PUT /slow_threshold, GET /access_status, \
    GET /log_level, POST /console_link, GET /commands/snapshot, POST /commands/restore, \
    POST /commands/shed_connections, GET /settings, POST /settings/reload, \
    GET /settings/diff, GET /api/settings, GET /examination";

#[derive(Clone, Copy)]
enum Audience {
    Public,
    Authenticated,
    Verified,
    Administrators,
    /// No login is enough.
    HoldersOfALink,
}

fn table() -> Vec<(String, Audience)> {
    let rows = [
        (PUBLIC, Audience::Public),
        ("POST /console/sign-in", Audience::HoldersOfALink),
        (AUTHENTICATED, Audience::Authenticated),
        (VERIFIED, Audience::Verified),
        (ADMINISTRATORS, Audience::Administrators),
    ];
    let routes = rows.into_iter().flat_map(|(lines, audience)| {
        lines.split(", ").map(move |line| (line.to_owned(), audience))
    });
    let command = |name| (format!("GET /commands/{name}"), Audience::Public);
    routes.chain(READ_ONLY_COMMANDS.split(' ').map(command)).collect()
}

/// The routes that do not treat this caller as the table says.
pub fn check(site: &Site, login: Login, place: Place, is_administrator: bool) -> Vec<String> {
    let is_authenticated = site.setup != Setup::RequiredSasl || is_administrator;
    let is_verified = is_administrator
        || login == Login::Token
        || (site.setup, login) == (Setup::Roles, Login::Ordinary);
    let check = |(line, audience): (String, Audience)| {
        let expected = match audience {
            Audience::Public => true,
            Audience::HoldersOfALink => false,
            Audience::Authenticated => is_authenticated,
            Audience::Verified => is_verified,
            Audience::Administrators => is_administrator,
        };
        let answer = site.ask(&line.replace(['{', '*', '}'], ""), login, place);
        let text = String::from_utf8_lossy(&answer.body);
        // That code is a node's ACL, which counts only for those who are let in.
        let is_admitted = !matches!(answer.status, 401 | 403) || text.contains("no_permission");
        let is_right = is_admitted == expected && answer.status != 500;
        let has_advice =
            is_admitted || text.contains("super user") || text.contains("`oxkeeper console`");
        let has_challenge = answer.status != 401 || answer.header("www-authenticate").is_some();
        (!is_right || !has_advice || !has_challenge)
            .then(|| format!("{line}: {} {text:.300}", answer.status))
    };
    // At once, because each wrong password is delayed.
    let mut faults = thread::scope(|scope| {
        let asking = Vec::from_iter(table().into_iter().map(|row| scope.spawn(|| check(row))));
        Vec::from_iter(asking.into_iter().filter_map(|it| it.join().unwrap()))
    });
    let past = site.ask("GET /changes?data=true", login, place);
    if (past.status == 200) != is_administrator {
        faults.push(format!("past values: {} {:.300}", past.status, past.text()));
    }
    // The API reaches the special znodes through a connection from this machine.
    let limits = site.ask("DELETE /api/node?path=/zookeeper/limits&version=9999", login, place);
    if (limits.status == 409) != is_administrator {
        faults.push(format!("the limits through /api/node: {} {}", limits.status, limits.text()));
    }
    faults
}

pub fn routes() -> admin::Routes<impl Sized> {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("zoo.cfg");
    std::fs::write(&file, "dataDir=data\nclientPort=2181\n").unwrap();
    let config = Config::from_file(&file, &SystemProperties::new(None, None, [])).unwrap();
    admin::admin_routes(&config)
}

#[test]
fn every_route_of_the_router_is_declared_and_in_the_table() {
    let routes = routes();
    let declared = routes.declarations();
    let lines = BTreeSet::from_iter(declared.iter().map(|it| format!("{} {}", it.method, it.path)));
    assert_eq!(lines, table().into_iter().map(|(line, _)| line).collect());

    // The router shows its paths only in its debug output.
    let router = format!("{:?}", routes.router());
    let served = router.split_once("fallback_router").map_or(&*router, |(served, _)| served);
    let served = BTreeSet::from_iter(served.split('"').filter(|text| text.starts_with('/')));
    let paths = declared.iter().map(|it| &*it.path).filter(|path| !path.starts_with("/commands/"));
    assert_eq!(served, paths.collect());
}

#[test]
fn a_switch_closes_every_route_that_gives_the_same() {
    let off = ["admin.snapshot.enabled=false", "admin.restore.enabled=false"];
    let Some(site) = Site::start(Setup::OpenRoot, &off) else { return };
    for (line, status, setting) in [
        ("GET /commands/snapshot", 503, "admin.snapshot.enabled"),
        ("GET /backup/snapshot", 403, "admin.snapshot.enabled"),
        ("GET /backup/log?after=0", 403, "admin.snapshot.enabled"),
        ("POST /commands/restore", 503, "admin.restore.enabled"),
        ("POST /api/undelete?path=/a", 403, "admin.restore.enabled"),
    ] {
        let answer = site.ask(line, Login::Super, Place::Local);
        assert_eq!((answer.status, answer.text().contains(setting)), (status, true), "{line}");
    }
}

#[test]
fn a_foreign_page_cannot_use_a_browser_that_is_an_administrator() {
    let Some(site) = Site::start(Setup::TrustedOpenRoot, &[]) else { return };
    let status = |header: &[(&str, &str)]| {
        http::ask(Place::Local.address(8080), "GET", "/backup/status", header, b"").status
    };
    assert_eq!([status(&[]), status(&[("Sec-Fetch-Site", "cross-site")])], [200, 403]);
    let request =
        "GET /backup/status HTTP/1.0\r\nHost: rebound.example\r\nAccept-Language: en\r\n\r\n";
    let mut answer = String::new();
    site.send(Place::Local, request).read_to_string(&mut answer).unwrap();
    assert!(answer.lines().next().unwrap().contains(" 403 "), "{answer}");
}

#[test]
fn a_setting_opens_nodes_but_not_their_past_values() {
    let Some(site) = Site::start(Setup::OpenRoot, &["oxkeeper.admin.openData=true"]) else {
        return;
    };
    super::command::as_super(&["create /a old-value", "set /a new-value"]);
    let ask = |line| site.ask(line, Login::Anonymous, Place::Remote);
    assert_eq!(ask("GET /api/node?path=/a").json()["data"], "new-value");
    assert!(ask("GET /changes?path=/a").text().contains("setData"));
    for line in [
        "GET /changes?path=/a&data=true",
        "GET /api/changes?path=/a&data=true&initial=true",
        "GET /backup/log?after=0",
        "POST /api/undelete?path=/a",
    ] {
        let answer = ask(line);
        assert_eq!(answer.json()["code"], "not_administrator", "{line}: {answer}");
    }
}

#[test]
fn a_download_ends_when_its_caller_loses_the_capability() {
    let Some(site) = Site::start(Setup::TrustedClosedRoot, &[]) else { return };
    let request =
        "GET /backup/log?after=0&follow=true HTTP/1.1\r\nAuthorization: digest ops:pw\r\n\r\n";
    let mut socket = site.send(Place::Remote, request);
    let mut status = [0; 12];
    socket.read_exact(&mut status).unwrap();
    assert_eq!(&status, b"HTTP/1.1 200");

    let mut root = site.client(Login::Super, Place::Local);
    set_acl(&mut root, "/", &[own()]);
    root.create("/vault", b"written afterwards", 0).unwrap();
    let (mut received, began) = (Vec::new(), std::time::Instant::now());
    // Heartbeats would keep an open stream from timing out.
    while (&mut socket).take(64).read_to_end(&mut received).is_ok_and(|count| count > 0) {
        assert!(began.elapsed() < TIMEOUT, "the stream goes on");
    }
    assert!(!String::from_utf8_lossy(&received).contains("written afterwards"));
    site.expect_line(&["Admin access refused: backupLog", "digest:ops", "aborted"]);
}

#[test]
fn only_an_administrator_is_told_that_changes_are_hidden() {
    let Some(site) = Site::start(Setup::Roles, &[]) else { return };
    super::command::as_super(&[
        "create /vault",
        "create /other",
        "role grant other --path /other --permissions r",
    ]);
    let feed = |login| {
        site.ask(
            "GET /changes?path=/&since=oldest&follow=false&progress=true",
            login,
            Place::Remote,
        )
        .text()
        .to_owned()
    };
    for (login, is_told) in [(Login::Named, true), (Login::Ordinary, false), (Login::Super, false)]
    {
        assert_eq!(feed(login).contains("some changes are hidden"), is_told, "{login:?}");
    }
}
