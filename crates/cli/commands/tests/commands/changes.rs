//! `changes` and `history`

use testkit::java::{ServerKind, ServerOptions};
use testkit::process::free_port;

use crate::{Fixture, eventually};

/// A server, and the option that names its admin port after one that is closed.
fn with_admin_port() -> (Fixture, String) {
    let (port, closed) = (free_port().unwrap(), free_port().unwrap());
    let options = ServerOptions::new()
        .property("zookeeper.admin.enableServer", true)
        .config("admin.serverAddress", "127.0.0.1")
        .config("admin.serverPort", port);
    let server = options.start(ServerKind::Ox).unwrap();
    let admin = format!("--admin 127.0.0.1:{closed},127.0.0.1:{port}");
    (Fixture { server, dir: tempfile::tempdir().unwrap() }, admin)
}

#[test]
fn following_survives_a_crash_of_the_server() {
    let (mut fixture, admin) = with_admin_port();
    fixture.sh("zk create /a");
    let _follower = fixture.spawn("out", &format!("changes /a --follow --since 10m {admin}"));
    fixture.await_file("out", "version=0 address=127.0.0.1\n");
    fixture.server.kill();
    fixture.server.start_again().unwrap();
    fixture.sh("zk set /a x");
    eventually(|| fixture.read("out").ends_with("version=1 address=127.0.0.1\n"));
    assert_eq!(fixture.read("out").lines().count(), 2);
    assert_eq!(fixture.run(&format!("changes /a {admin}")), fixture.read("out"));
    fixture.fails(&format!("changes /a --since 0x7777 {admin}"), 1, "is ahead of this server");
}

#[test]
fn history_shows_differences_as_harmless_text() {
    let (fixture, admin) = with_admin_port();
    fixture.sh(r#"zk create /a "$(printf 'one\ntwo')"; zk set /a "$(printf 'one\n\033[2J')""#);
    fixture.sh("zk create /a/child; zk deleteall /a");
    let shown = fixture.run(&format!("history /a {admin}"));
    assert!(shown.contains("\n   one\n  -two\n  +\\u{1b}[2J\n"), "{shown}");
    let kinds =
        shown.lines().filter(|it| it.starts_with("0x")).filter_map(|it| it.split(' ').nth(2));
    assert_eq!(kinds.collect::<Vec<_>>(), ["create", "setData", "delete"]);
    fixture.fails(&format!("history /b {admin}"), 1, "no version of /b");
}
