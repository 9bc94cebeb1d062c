//! Users and roles on one server.

use std::io::{BufRead, BufReader};

use proto::{Acl, ErrorCode, Id, OpCode, SessionId};
use testkit::client::request::Part;
use testkit::client::{Client, Hello, request};
use testkit::http;
use testkit::java::{ServerKind, ServerOptions};

use super::command::{as_super, assert_fails, oxkeeper, try_as_super};
use super::site::{Login, Place, Setup, Site, own, set_acl};

const APP: [&str; 2] = [
    "role grant app --path /app --permissions cdrwa",
    "user add alice --role app --password-stdin < pw\n",
];
const ENABLE: &str = "access enable --yes";

fn can_read(client: &mut Client, path: &str) -> bool {
    match client.get_data(path, false) {
        Ok(_) => true,
        Err(error) if error.code() == Some(ErrorCode::NoAuth) => false,
        Err(error) => panic!("{path}: {error}"),
    }
}

#[track_caller]
fn assert_closed_without_event(client: &mut Client) {
    assert!(client.events().is_empty());
    assert!(matches!(client.receive(), Err(testkit::client::Error::Closed)));
}

fn log_in(site: &Site, credentials: &str) -> Option<Client> {
    let mut client = site.client(Login::Anonymous, Place::Local);
    match client.auth("digest", credentials.as_bytes()) {
        Ok(()) => Some(client),
        Err(error) if error.code() == Some(ErrorCode::AuthFailed) => None,
        Err(error) => panic!("{error}"),
    }
}

#[test]
fn changes_reach_open_connections_watches_and_feeds() {
    let Some(site) = Site::start(Setup::OpenRoot, &["oxkeeper.admin.openData=true"]) else {
        return;
    };
    let mut alice = site.client(Login::Ordinary, Place::Remote);
    let mut stranger = site.client(Login::Anonymous, Place::Remote);
    stranger.create("/app", b"", 0).unwrap();
    for client in [&mut alice, &mut stranger] {
        client.get_data("/app", true).unwrap();
    }
    let feed = site.send(Place::Remote, "GET /changes?follow=true&path=/ HTTP/1.1\r\n\r\n");
    let mut feed = BufReader::new(feed).lines().map(Result::unwrap);
    assert!(feed.next().unwrap().contains("200"));
    as_super(&APP);
    assert!(can_read(&mut stranger, "/app"));
    as_super(&[ENABLE]);

    site.wait_until("alice is known", || can_read(&mut alice, "/app"));
    alice.set_data("/app", b"new", -1).unwrap();
    assert_eq!(alice.events().len(), 1);
    assert_closed_without_event(&mut stranger);
    let mut stranger = site.client(Login::Anonymous, Place::Remote);
    assert!(!can_read(&mut stranger, "/app"));
    assert_eq!(stranger.delete("/app", -1).unwrap_err().code(), Some(ErrorCode::NoAuth));
    stranger.create("/apple", b"", 0).unwrap();
    let first = feed.find(|line| line.contains("\"path\"")).unwrap();
    assert!(first.contains("/apple"), "{first}");

    as_super(&["user revoke alice --role app"]);
    assert!(!can_read(&mut alice, "/app"));
    assert_fails(try_as_super("role remove app"), "OPENS");
    as_super(&["access disable --yes"]);
    assert!(can_read(&mut stranger, "/app"));
}

#[test]
fn a_password_is_rotated_and_digest_acls_go_on_matching() {
    let Some(site) = Site::start(Setup::OpenRoot, &[]) else { return };
    let mut old = site.client(Login::Ordinary, Place::Local);
    old.create("/own", b"", 0).unwrap();
    set_acl(&mut old, "/own", &[own()]);
    as_super(&[APP[0], APP[1], ENABLE, "user password alice --keep-old 1h --password-stdin < new"]);
    assert!(log_in(&site, "alice:typo").is_none() && log_in(&site, "alice:pw").is_some());
    let mut new = log_in(&site, "alice:new").unwrap();
    site.wait_until("both read", || can_read(&mut old, "/own") && can_read(&mut new, "/own"));

    as_super(&["user password alice --keep-old 200ms --password-stdin < newer"]);
    old.wait_closed().unwrap();
    new.wait_closed().unwrap();
    assert!(log_in(&site, "alice:pw").is_none());
    let mut newer = log_in(&site, "alice:newer").unwrap();
    assert!(can_read(&mut newer, "/own"));
    assert_eq!(site.ask("GET /api/node?path=/own", Login::Ordinary, Place::Local).status, 401);

    as_super(&["user remove alice"]);
    assert!(log_in(&site, "alice:pw").is_none());
    newer.wait_closed().unwrap();
    as_super(&["access disable --yes", APP[1], "user remove alice", ENABLE]);
    assert!(log_in(&site, "alice:pw").is_none());
}

#[test]
fn a_feed_ends_with_its_password() {
    let Some(site) = Site::start(Setup::OpenRoot, &[]) else { return };
    as_super(&[APP[0], APP[1], ENABLE]);
    let request = "GET /changes?follow=true&progress=true&path=/app HTTP/1.1\r\n\
                   Authorization: digest alice:pw\r\n\r\n";
    let mut feed = BufReader::new(site.send(Place::Remote, request)).lines().map(Result::unwrap);
    assert!(feed.next().unwrap().contains("200"));
    as_super(&["user password alice --password-stdin < new"]);
    let error = feed.filter(|it| it.contains("\"type\"")).take(20).find(|it| it.contains("error"));
    assert!(error.unwrap().contains("password has changed"));
}

#[test]
fn a_feed_warns_when_its_role_is_revoked() {
    let Some(site) = Site::start(Setup::OpenRoot, &[]) else { return };
    as_super(&[APP[0], APP[1], ENABLE]);
    let request = "GET /changes?follow=true&progress=true&path=/app HTTP/1.1\r\n\
                   Authorization: digest alice:pw\r\n\r\n";
    let feed = BufReader::new(site.send(Place::Remote, request)).lines().map(Result::unwrap);
    let mut progress = feed.filter(|line| line.contains("progress"));
    assert!(!progress.next().unwrap().contains("warning"));
    as_super(&["user revoke alice --role app --yes"]);
    assert!(progress.take(10).any(|line| line.contains("no role lets")));
}

#[test]
fn opening_a_path_does_not_reveal_its_history() {
    let Some(site) = Site::start(Setup::OpenRoot, &[]) else { return };
    as_super(&[APP[0], APP[1], "role grant old --path /old --permissions r", ENABLE]);
    let mut root = site.client(Login::Super, Place::Local);
    let mut create = |path: &str| drop(root.create(path, b"", 0).unwrap());
    ["/app", "/app/secret", "/old", "/old/secret", "/open"].into_iter().for_each(&mut create);
    as_super(&["role remove old --yes"]);
    create("/old/later");
    as_super(&["access disable --yes"]);
    create("/app/later");
    let seen = |login: &str| {
        let changes = oxkeeper(&format!("{login}changes / --since oldest")).unwrap();
        ["/open", "/old/later", "/app/later", "/app/secret", "/old/secret"]
            .map(|it| changes.contains(it))
    };
    assert_eq!(seen(""), [true, true, true, false, false]);
    assert_eq!(seen("--auth digest:alice:pw "), [true, true, true, true, false]);
    as_super(&["role remove app --yes"]);
    assert!(try_as_super("cli delete /zookeeper/access").is_err());
    assert_eq!(seen(""), [true, true, true, false, false]);
    assert!(try_as_super("changes / --since oldest").unwrap().contains("/old/secret"));
}

#[test]
fn capabilities_count_on_the_system_nodes() {
    let Some(site) = Site::start(Setup::OpenRoot, &[]) else { return };
    as_super(&[
        "role grant app --yes --path / --permissions none --capability observe,operate",
        APP[1],
        ENABLE,
    ]);
    let may_read = |login| can_read(&mut site.client(login, Place::Remote), "/zookeeper/config");
    assert!(may_read(Login::Ordinary) && !may_read(Login::Anonymous));
    for (path, permissions) in [("/zookeeper/config", "r"), ("/zookeeper/quota", "cdwa")] {
        let explained = try_as_super(&format!("access explain --user alice {path}")).unwrap();
        assert!(explained.contains(&format!("{path}: {permissions}\n")), "{explained}");
    }
    assert_eq!(site.ask("GET /backup/status", Login::Ordinary, Place::Remote).status, 403);
    assert!(try_as_super("access status").unwrap().contains("192.0.2.2: backup"));
}

#[test]
fn no_event_is_lost_while_an_earlier_login_is_checked() {
    let Some(site) = Site::start(Setup::OpenRoot, &[]) else { return };
    as_super(&[APP[0], "user add other --password-stdin < pw", ENABLE]);
    let mut root = site.client(Login::Super, Place::Local);
    let [mut alice, mut impostor] = ["alice:pw", "alice:no"].map(|it| log_in(&site, it).unwrap());
    for client in [&mut alice, &mut impostor] {
        client.auth("digest", b"other:pw").unwrap();
        assert_eq!(client.exists("/app", true).unwrap(), None);
    }
    let (stored, _) = root.get_data(rbac::NODE, false).unwrap();
    let mut document = rbac::Document::decode(&stored).unwrap();
    let user = document.users.entry("alice".to_owned()).or_default();
    user.roles.insert("app".to_owned());
    user.passwords.push(rbac::Password::new(
        &rbac::Login::new(b"alice:pw").unwrap(),
        [1; 16],
        None,
    ));
    let add = request::set_data(Some(rbac::NODE), Some(&document.encode()), -1);
    let create = request::create(Some("/app"), None, Some(&request::open_acl()), 0);
    root.multi(&[Part::new(OpCode::SetData, add), Part::new(OpCode::Create, create)]).unwrap();
    assert!(can_read(&mut alice, "/app"));
    assert_closed_without_event(&mut impostor);
    assert_eq!((alice.events().len(), impostor.events().len()), (1, 0));
}

#[test]
fn setting_the_same_password_keeps_its_logins() {
    let Some(site) = Site::start(Setup::Roles, &[]) else { return };
    let mut root = site.client(Login::Super, Place::Local);
    let before = root.get_data(rbac::NODE, false).unwrap();
    as_super(&["user password alice --password-stdin < pw"]);
    assert_eq!(root.get_data(rbac::NODE, false).unwrap(), before);
}

#[test]
fn a_stranger_cannot_shut_a_granted_path() {
    let Some(site) = Site::start(Setup::Roles, &[]) else { return };
    let mut stranger = log_in(&site, "stranger:any").unwrap();
    let quota = stranger.create("/zookeeper/quota/vault", b"", 0);
    assert_eq!(quota.unwrap_err().code(), Some(ErrorCode::NoAuth));
    set_acl(&mut stranger, "/", &[own()]);
    let mut administrator = site.client(Login::Named, Place::Remote);
    set_acl(&mut administrator, "/", &request::open_acl());
    administrator.create("/zookeeper/quota/vault", b"", 0).unwrap();
    site.client(Login::Ordinary, Place::Remote).create("/vault", b"", 0).unwrap();
}

#[test]
fn a_dry_run_refuses_nothing_and_names_the_clients() {
    let Some(site) = Site::start(Setup::TrustedOpenRoot, &[]) else { return };
    as_super(&[APP[0], APP[1], "access enable --dry-run --for 0s"]);
    site.client(Login::Anonymous, Place::Remote).create("/app", b"", 0).unwrap();
    assert!(can_read(&mut site.client(Login::Ordinary, Place::Elsewhere), "/app"));
    assert!(can_read(&mut log_in(&site, "alice:typo").unwrap(), "/app"));
    assert_eq!(site.ask("GET /backup/status", Login::Anonymous, Place::Local).status, 200);
    let report = try_as_super("access status").unwrap();
    let refused = report.split_once("Would have been refused:\n").unwrap().1;
    let expected = [
        "anonymous from 127.0.0.1: backup",
        "anonymous from 192.0.2.2: create in /app",
        "digest:alice from 127.0.0.1: read in /app",
        "digest:alice from 127.0.0.1: wrong password",
    ];
    assert_eq!(refused, expected.map(|line| format!("  {line} (1 time)\n")).concat());
}

#[test]
fn a_dry_run_counts_a_feed_once_and_a_page_of_the_history_never() {
    let Some(site) = Site::start(Setup::TrustedOpenRoot, &[]) else { return };
    let mut client = site.client(Login::Anonymous, Place::Remote);
    for path in ["/app", "/app/a", "/app/b"] {
        client.create(path, b"", 0).unwrap();
    }
    as_super(&[APP[0], APP[1], "access enable --dry-run --for 0s"]);
    for request in ["GET /changes?last=100", "GET /changes"] {
        assert_eq!(site.ask(request, Login::Anonymous, Place::Local).status, 200);
    }
    let report = try_as_super("access status").unwrap();
    assert!(report.contains("anonymous from 127.0.0.1: read in /app (1 time)"), "{report}");
}

#[test]
fn nobody_is_locked_out() {
    let Some(_site) = Site::start(Setup::Image, &[]) else { return };
    let as_admin = |line| oxkeeper(&format!("--auth digest:admin:pw {line}"));
    APP.iter().for_each(|line| drop(oxkeeper(line).unwrap()));
    assert_fails(oxkeeper(ENABLE), "nobody could disable");
    oxkeeper("role grant admin --capability all").unwrap();
    oxkeeper("user add mistyped --role admin --certificate CN=nobody").unwrap();
    assert_fails(oxkeeper(ENABLE), "nobody could disable");
    oxkeeper("user add admin --role admin --password-stdin < pw").unwrap();
    assert_fails(oxkeeper("access enable"), "--yes");
    oxkeeper(ENABLE).unwrap();
    assert_fails(oxkeeper("--servers 192.0.2.1:2181 user list"), "only an administrator");
    for line in [
        "user remove admin",
        "role revoke admin --capability backup",
        "user password admin --expires 1d --password-stdin < new",
    ] {
        assert_fails(as_admin(line), "nobody could disable");
    }
    assert!(as_admin("cli delete /zookeeper/access").is_err());
    as_admin("limit set --identity user:admin --connections 0").unwrap();
    as_admin("access disable --yes").unwrap();
}

#[test]
fn a_super_user_who_cannot_log_in_does_not_count() {
    let options = ServerOptions::new().property("zookeeper.superUser", "bob");
    let jaas = tempfile::NamedTempFile::new().unwrap();
    let with_file =
        options.clone().property("java.security.auth.login.config", jaas.path().display());
    for (options, user, counts) in
        [(&options, "bob", false), (&with_file, "bobby", false), (&with_file, "bob", true)]
    {
        let module = "org.apache.zookeeper.server.auth.DigestLoginModule";
        std::fs::write(&jaas, format!("Server {{ {module} required user_{user}=\"pw\"; }};"))
            .unwrap();
        let server = options.start(ServerKind::Ox).unwrap();
        let result = oxkeeper(&format!("--servers {} {ENABLE}", server.client_addr()));
        if counts { drop(result.unwrap()) } else { assert_fails(result, "nobody could disable") }
    }
}

#[test]
fn a_restore_says_which_users_it_brings_back() {
    let folder = tempfile::tempdir().unwrap();
    let server = ServerOptions::new().data_dir(folder.path()).start(ServerKind::Ox).unwrap();
    oxkeeper(&format!("--servers {} user add bob --sasl bob", server.client_addr())).unwrap();
    let mut restore = std::process::Command::new(testkit::program!());
    restore.args(["restore", "--from", ".", "--data-dir", "new", "--dry-run"]).current_dir(&folder);
    let said = String::from_utf8(restore.output().unwrap().stderr).unwrap();
    assert!(said.contains("access control is disabled, with 1 user"), "{said}");
}

#[test]
fn mistakes_are_named_and_change_nothing() {
    let Some(_site) = Site::start(Setup::OpenRoot, &[]) else { return };
    as_super(&APP);
    let state = || [try_as_super("user list --json"), try_as_super("role list --json")];
    let before = state();
    for (line, part) in [
        ("role grant app --path /b --permissions read", "letters of cdrwa"),
        ("role grant app --path /app/* --permissions r", "no wildcards"),
        ("role grant app --path app --permissions r", "invalid path"),
        ("role grant app --capability admin", "none of observe"),
        ("role revoke app --path /ap", "does not have a grant on /ap"),
        ("user add bob --role ap --sasl bob", "did you mean app?"),
        ("user add bob --role app", "needs a password"),
        ("user add bob --password-stdin < \n", "one line"),
        ("user add bob --password-stdin < a\nb", "one line"),
        ("user add bob --certificate cn=bob", "no subject"),
        ("user add bob --certificate CN=bob,mail=b@example.org", "no subject"),
        ("user add bob --address 10.1.2.3/2", "all of 0.0.0.0/2"),
        ("user add b:b --sasl bob", "cannot name a user"),
        ("user add bob --address 10.0.0.0/33", "expected an IP address"),
        ("user password alice --keep-old 1 --password-stdin < new", "with a unit"),
        ("user password alice --expires 0 --password-stdin < new", "at once"),
        ("user add alice --sasl alice", "exists"),
        ("access explain --user alicia /app", "did you mean alice?"),
    ] {
        assert_fails(try_as_super(line), part);
    }
    assert_eq!(state(), before);
}

#[test]
fn a_new_session_cannot_be_taken_by_its_id() {
    let Some(site) = Site::start(Setup::OpenRoot, &[]) else { return };
    let earlier = site.client(Login::Anonymous, Place::Local);
    as_super(&[APP[0], ENABLE]);
    let later = site.client(Login::Anonymous, Place::Local);
    let resumed = |hello: &Hello| {
        let client = Client::connect_raw(Place::Remote.address(2181), hello).unwrap();
        client.session_id() != SessionId(0)
    };
    let mut guessed = later.greeting().clone();
    guessed.password = proto::session::password(guessed.session_id);
    assert!(!resumed(&Hello::resume(&guessed)));
    assert!(
        resumed(&Hello::resume(earlier.greeting())) && resumed(&Hello::resume(later.greeting()))
    );
    as_super(&["access disable --yes"]);
    assert!(resumed(&Hello::resume(later.greeting())) && !resumed(&Hello::resume(&guessed)));
}

#[test]
fn each_route_needs_its_own_capability() {
    let Some(site) = Site::start(Setup::OpenRoot, &[]) else { return };
    let capabilities = ["observe", "operate", "backup", "restore"];
    for name in capabilities {
        let add = format!("user add {name} --role {name} --password-stdin < pw");
        as_super(&[&format!("role grant {name} --capability {name}"), &add]);
    }
    as_super(&[ENABLE]);
    for declared in super::admin_port::routes().declarations() {
        let admin::Requirement::Capability(needed, _) = declared.requirement else { continue };
        for name in capabilities {
            let (address, login) = (Place::Remote.address(8080), format!("digest {name}:pw"));
            let headers = [("Authorization", &*login)];
            let answer =
                http::ask(address, declared.method.as_str(), &declared.path, &headers, b"");
            let is_admitted = !matches!(answer.status, 401 | 403);
            assert_eq!(is_admitted, name == needed.name(), "{name}: {declared:?}\n{}", site.log());
        }
    }
}

#[test]
fn an_address_names_a_user_for_grants_and_limits() {
    let Some(site) = Site::start(Setup::OpenRoot, &[]) else { return };
    let mut named = site.client(Login::Anonymous, Place::Remote);
    as_super(&[APP[0], "user add hosts --role app --address 192.0.2.2", ENABLE]);
    as_super(&["limit set --identity user:hosts --ephemerals 1"]);
    named.create("/app", b"", 0).unwrap();
    assert!(!can_read(&mut site.client(Login::Anonymous, Place::Elsewhere), "/app"));
    named.create("/app/one", b"", 1).unwrap();
    assert_eq!(named.create("/app/two", b"", 1).unwrap_err().code(), Some(ErrorCode::SystemError));
    assert!(try_as_super("top --owner /app/one").unwrap().contains("user:hosts"));
    let explained = try_as_super("access explain --user hosts /app/one").unwrap();
    assert!(explained.starts_with("Permissions of hosts on /app/one: cdrwa"), "{explained}");
}

#[test]
fn the_server_checks_what_is_written_to_the_node() {
    let Some(site) = Site::start(Setup::OpenRoot, &[]) else { return };
    let mut root = site.client(Login::Super, Place::Local);
    let code = |result: Result<_, testkit::client::Error>| result.err().and_then(|it| it.code());
    assert_eq!(code(root.create(rbac::NODE, b"", 0).map(drop)), Some(ErrorCode::BadArguments));
    as_super(&APP);
    let open = request::set_acl(Some(rbac::NODE), Some(&request::open_acl()), -1);
    for result in
        [root.set_data(rbac::NODE, b"{}", -1).map(drop), root.call(OpCode::SetAcl, &open).map(drop)]
    {
        assert_eq!(code(result), Some(ErrorCode::BadArguments));
    }
}

#[test]
fn a_user_benchmarks_its_subtree_below_a_protected_parent() {
    let Some(site) = Site::start(Setup::OpenRoot, &[]) else { return };
    let mut root = site.client(Login::Super, Place::Local);
    for path in ["/t", "/t/a"] {
        root.create(path, b"", 0).unwrap();
    }
    let own = "role grant app --path /t/a --permissions cdrw";
    as_super(&["role grant other --path /t --permissions r", own, APP[1], ENABLE]);
    let bench = "--auth digest:alice:pw bench --workload load --keys 3 --root";
    oxkeeper(&format!("{bench} /t/a/bench")).unwrap();
    assert_fails(oxkeeper(&format!("{bench} /t/b")), "NOAUTH");
}

#[test]
fn an_acl_names_a_user_without_the_hash_of_its_password() {
    let Some(site) = Site::start(Setup::Roles, &[]) else { return };
    let mut alice = site.client(Login::Ordinary, Place::Local);
    let other = |number| Acl { perms: 1, id: Id::new("digest", &format!("other{number}:x")) };
    for (path, others) in [("/short", 0), ("/indexed", 20)] {
        alice.create(path, b"", 0).unwrap();
        set_acl(
            &mut alice,
            path,
            &Vec::from_iter([own()].into_iter().chain((0..others).map(other))),
        );
        assert_eq!(
            alice.get_acl(path).unwrap().0[0].id,
            Id::new("digest", "alice:stored-password")
        );
    }
    as_super(&["access disable --yes"]);
    let mut impostor = log_in(&site, "alice:stored-password").unwrap();
    for path in ["/short", "/indexed"] {
        assert!(can_read(&mut alice, path) && !can_read(&mut impostor, path), "{path}");
    }
}

#[test]
fn the_user_of_an_address_has_no_login_for_the_admin_port() {
    let Some(site) = Site::start(Setup::OpenRoot, &[]) else { return };
    as_super(&[
        APP[0],
        APP[1],
        "user add hosts --role app --address 127.0.0.1",
        "create /app",
        ENABLE,
    ]);
    let status = |login, place| site.ask("GET /api/node?path=/app", login, place).status;
    assert!(can_read(&mut site.client(Login::Anonymous, Place::Local), "/app"));
    assert_eq!(status(Login::Anonymous, Place::Local), 401);
    assert_eq!(status(Login::Anonymous, Place::Proxy), 401);
    assert_eq!(status(Login::Ordinary, Place::Proxy), 200);
}

#[test]
fn a_dry_run_names_who_changes_quotas_or_members() {
    let Some(site) = Site::start(Setup::OpenRoot, &[]) else { return };
    as_super(&["access enable --dry-run --for 0s"]);
    let create = |path| request::create(Some(path), None, Some(&request::open_acl()), 0);
    let multi = request::multi(&[Part::new(OpCode::Create, create("/zookeeper/quota/b"))]);
    for (user, op, body) in [
        ("single", OpCode::Create, create("/zookeeper/quota/a")),
        ("multi", OpCode::Multi, multi),
        ("scaler", OpCode::Reconfig, request::reconfig(None, Some("3"), None, -1)),
    ] {
        log_in(&site, &format!("{user}:pw")).unwrap().ask(op, &body).unwrap();
        let report = try_as_super("access status").unwrap();
        assert!(report.contains(&format!("{user} from 127.0.0.1: operate (1 time)")), "{report}");
    }
}

#[test]
fn events_and_audit_lines_say_who_has_granted_what() {
    let Some(site) = Site::start(Setup::OpenRoot, &["audit.enable=true"]) else { return };
    let roles = Vec::from_iter(["a", "b", "c", "d"].map(|letter| letter.repeat(100)));
    for role in &roles {
        as_super(&[&format!("role grant {role} --capability backup")]);
    }
    let grant_all = format!("user grant alice --role {} --sasl al", roles.join(","));
    as_super(&[
        APP[0],
        APP[1],
        &grant_all,
        "role revoke app --path /app --permissions wa",
        "role remove app",
    ]);
    let events = try_as_super("events").unwrap();
    for (summary, details) in [
        ("added role app", "granted cdrwa on /app"),
        (&*roles[0], "granted capability backup"),
        ("added user alice", "granted role app; granted a password"),
        ("changed user alice", &format!("granted role {}; granted login sasl:al", roles[3])),
        ("changed role app", "revoked wa on /app"),
        ("changed user alice", "revoked role app"),
    ] {
        site.expect_line(&["user=super", "change=", summary, details, "result=success"]);
        let is_it =
            |line: &str| ["digest:super", summary, details].iter().all(|part| line.contains(part));
        assert!(events.lines().any(is_it), "{details}\n{events}");
    }
}

#[test]
fn a_user_whom_the_root_names_has_the_right_password_after_disable() {
    let Some(site) = Site::start(Setup::Roles, &["oxkeeper.admin.openRoot=true"]) else { return };
    site.close_root();
    as_super(&["user add guest --expires 1h --password-stdin < pw"]);
    assert_fails(try_as_super("access disable"), "passwords expire: guest");
    as_super(&["access disable --yes"]);
    let answer = site.ask("GET /backup/status", Login::Named, Place::Remote);
    assert_eq!(answer.status, 200, "{answer}");
    assert_fails(
        oxkeeper("--servers 192.0.2.1:2181 --auth digest:ops:other user list"),
        "only an administrator",
    );
    site.expect_line(&["digest:ops", "the password is wrong"]);
}
