//! `oxkeeper access init`

use super::command::{assert_fails, oxkeeper, try_as_super};
use super::site::{Login, Place, Setup, Site};

const INIT: &str = "access init ops --password-stdin < pw";

fn from_afar(line: &str) -> Result<String, String> {
    oxkeeper(&format!("--servers {} {line}", Place::Remote.address(2181)))
}

#[test]
fn one_command_admits_one_login_and_changes_nothing_else() {
    let Some(site) = Site::start(Setup::Image, &[]) else { return };
    assert_fails(from_afar(INIT), "no administrator yet");
    assert_fails(oxkeeper("access init ops"), "--password-stdin");
    oxkeeper("role grant staged --path /app --permissions r --capability all").unwrap();
    oxkeeper("user add alice --role staged --password-stdin < pw").unwrap();
    oxkeeper(INIT).unwrap();
    assert_fails(oxkeeper(INIT), "exists");

    let status = from_afar("--auth digest:ops:pw access status").unwrap();
    assert!(status.contains("disabled") && status.contains("any mode: ops"), "{status}");
    let is_admitted = |login, place| site.ask("GET /backup/status", login, place).status == 200;
    assert!(is_admitted(Login::Named, Place::Remote) && is_admitted(Login::Token, Place::Local));
    for login in ["ops:wrong", "alice:pw"] {
        assert_fails(
            from_afar(&format!("--auth digest:{login} user list")),
            "only an administrator",
        );
        for command in ["events", "top", "access status"] {
            assert_fails(
                from_afar(&format!("--auth digest:{login} {command}")),
                "password may be wrong",
            );
        }
    }
    site.expect_line(&["Admin access refused", "digest:ops", "the password is wrong"]);
    let mut application = site.client(Login::Anonymous, Place::Remote);
    application.auth("digest", b"ops:its-own").unwrap();
    application.create("/app", b"", 0).unwrap();
    application.create("/zookeeper/quota/app", b"", 0).unwrap();

    oxkeeper("user revoke ops --role oxkeeper.admin").unwrap();
    assert!(!is_admitted(Login::Named, Place::Remote));
}

#[test]
fn a_lost_password_is_replaced_on_the_servers_host() {
    let Some(_site) = Site::start(Setup::Roles, &[]) else { return };
    assert_fails(oxkeeper("--auth digest:alice:pw user list"), "only an administrator");
    assert_fails(oxkeeper("access init second --data-dir /nowhere"), "oxkeeper.token");
    oxkeeper("access init second --password-stdin < other").unwrap();
    from_afar("--auth digest:second:other user list").unwrap();
}

#[test]
fn super_user_only_keeps_its_meaning() {
    let Some(_site) = Site::start(Setup::ImageWithPassword, &[]) else { return };
    assert_fails(try_as_super(INIT), "superUserOnly");
    try_as_super("role grant oxkeeper.admin --capability all").unwrap();
    try_as_super("user add ops --role oxkeeper.admin --password-stdin < pw").unwrap();
    assert_fails(from_afar("--auth digest:ops:pw user list"), "only an administrator");
}

#[test]
fn with_skip_acl_the_role_counts_only_while_enabled() {
    let Some(_site) = Site::start(Setup::OpenRoot, &["skipACL=yes"]) else { return };
    assert_fails(oxkeeper(INIT), "skipACL");
    oxkeeper("role grant oxkeeper.admin --capability all").unwrap();
    oxkeeper("user add ops --role oxkeeper.admin --password-stdin < pw").unwrap();
    assert_fails(from_afar("--auth digest:ops:pw user list"), "only an administrator");
    oxkeeper("access enable --yes").unwrap();
    from_afar("--auth digest:ops:pw user list").unwrap();
}

#[test]
fn it_says_that_sessions_need_sasl() {
    let Some(site) = Site::start(Setup::RequiredSasl, &[]) else { return };
    let line = format!(
        "access init ops --json --data-dir {} --password-stdin < pw",
        site.data_dir().display()
    );
    assert!(oxkeeper(&line).unwrap().contains("needs_sasl"));
}
