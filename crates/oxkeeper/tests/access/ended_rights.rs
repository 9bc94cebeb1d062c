//! Clients and commands that wait while their password or their rights end.

use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};

use proto::OpCode;
use testkit::client::request;

use super::command::{as_super, oxkeeper, try_as_super};
use super::site::{Login, Place, Setup, Site};

const REVOKE: &str = "user revoke alice --role vault";
const SERVICE: &str = "echo running; exec sleep 600";

/// Starts a command as alice.
fn spawn(arguments: &[&str]) -> Child {
    let mut command = Command::new(testkit::program!());
    command.args(["--servers", "127.0.0.1:2181", "--auth", "digest:alice:pw"]).args(arguments);
    command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap()
}

/// As [`spawn`], and waits for the first line.
fn start(arguments: &[&str]) -> Child {
    let mut child = spawn(arguments);
    BufReader::new(child.stdout.as_mut().unwrap()).lines().next().unwrap().unwrap();
    child
}

#[track_caller]
fn assert_exits_with(site: &Site, mut child: Child, part: &str) {
    site.wait_until("the command exits", || child.try_wait().unwrap().is_some());
    let output = child.wait_with_output().unwrap();
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success() && said.contains(part), "{said}");
}

#[test]
fn commands_name_the_cause() {
    for (change, cause) in
        [("user password alice --password-stdin < new", "password"), (REVOKE, "role")]
    {
        let Some(site) = Site::start(Setup::Roles, &[]) else { return };
        as_super(&["create /vault value", "create -p /vault/conf/file value"]);
        let watch = start(&["watch", "/vault"]);
        let lock = start(&["lock", "/vault/job", "--", "sh", "-c", SERVICE]);
        let leader = start(&["elect", "--id", "a", "/vault/e", "--", "sh", "-c", SERVICE]);
        let observer = start(&["elect", "--observe", "/vault/e"]);
        let base = "--base-path=/vault/services";
        let register =
            start(&["register", base, "--address=a:1", "web", "--", "sh", "-c", SERVICE]);
        site.wait_until("the registration", || {
            try_as_super(&format!("discover {base} web")).is_ok_and(|found| found.contains("a:1"))
        });
        let discover = start(&["discover", base, "--watch", "web"]);
        let folder = tempfile::tempdir().unwrap();
        let pull =
            spawn(&["config", "pull", "--watch", "/vault/conf", folder.path().to_str().unwrap()]);
        site.wait_until("the first pull", || folder.path().join("file").exists());
        as_super(&[change]);
        for command in [watch, lock, leader, observer, register, discover, pull] {
            assert_exits_with(&site, command, cause);
        }
    }
}

#[test]
fn a_command_notices_an_acl_that_hides_its_node() {
    let Some(site) = Site::start(Setup::OpenRoot, &[]) else { return };
    as_super(&["create /node value"]);
    let watch = start(&["watch", "/node"]);
    as_super(&["cli setAcl /node world:anyone:w"]);
    assert_exits_with(&site, watch, "ACL");
}

#[test]
fn only_a_client_that_loses_a_watch_is_disconnected_and_the_watch_then_fires() {
    let Some(site) = Site::start(Setup::Roles, &[]) else { return };
    as_super(&[
        "create -p /vault/a",
        "create /vault/own",
        "cli setAcl /vault/own digest:alice:x:r",
    ]);
    let connect = || site.client(Login::Ordinary, Place::Remote);
    let [mut data, mut children, mut recursive, mut unaffected] =
        std::array::from_fn(|_| connect());
    data.get_data("/vault/a", true).unwrap();
    children.get_children("/vault", true).unwrap();
    recursive.call(OpCode::AddWatch, &request::path_version(Some("/"), 1)).unwrap();
    unaffected.get_children("/", true).unwrap();
    unaffected.get_data("/vault/own", true).unwrap();
    let mut stranger = site.client(Login::Anonymous, Place::Remote);
    stranger.call(OpCode::AddWatch, &request::path_version(Some("/"), 1)).unwrap();
    as_super(&[REVOKE, "set /vault/a new", "set /vault/own new", "create /vault/b"]);
    for mut client in [data, children, recursive] {
        client.wait_closed().unwrap();
    }

    // Whether the nodes have changed since the client's zxid makes no difference.
    let lists = [vec!["/vault/a".to_owned()], Vec::new(), vec!["/vault".to_owned()]];
    for zxid in [0, i64::MAX] {
        let mut again = connect();
        again.call(OpCode::SetWatches, &request::set_watches(zxid, &lists)).unwrap();
        assert_eq!(again.events().len(), 2);
    }
    unaffected.ping().unwrap();
    stranger.ping().unwrap();
    assert_eq!((unaffected.events().len(), stranger.events().len()), (1, 0));
}

#[test]
fn a_client_is_disconnected_when_many_events_are_withheld_at_once() {
    let Some(site) = Site::start(Setup::Roles, &[]) else { return };
    let mut alice = site.client(Login::Ordinary, Place::Remote);
    alice.create("/vault", b"", 0).unwrap();
    alice.call(OpCode::AddWatch, &request::path_version(Some("/vault"), 1)).unwrap();
    as_super(&[REVOKE]);
    let create = request::create(Some("/vault/n"), None, Some(&request::open_acl()), 2);
    let parts =
        Vec::from_iter((0..5000).map(|_| request::Part::new(OpCode::Create, create.clone())));
    site.client(Login::Super, Place::Local).multi(&parts).unwrap();
    alice.wait_closed().unwrap();
}

#[test]
fn an_administrator_who_ends_its_own_password_gets_the_answer() {
    let Some(_site) = Site::start(Setup::Roles, &[]) else { return };
    oxkeeper("--auth digest:ops:pw user password ops --password-stdin < new").unwrap();
}

#[test]
fn a_restored_watch_on_a_deleted_node_fires_without_a_role() {
    let Some(site) = Site::start(Setup::Roles, &[]) else { return };
    as_super(&[REVOKE]);
    let lists = [vec!["/vault/a".to_owned()], Vec::new(), vec!["/vault/b".to_owned()]];
    let mut alice = site.client(Login::Ordinary, Place::Remote);
    alice.call(OpCode::SetWatches, &request::set_watches(0, &lists)).unwrap();
    assert_eq!(alice.events().len(), 2);
}

#[test]
fn a_restored_persistent_watch_on_a_hidden_node_fires_once_and_stays() {
    for replay in ["oxkeeper.watchReplay=false", "oxkeeper.watchReplay=true"] {
        let Some(site) = Site::start(Setup::Roles, &[replay]) else { return };
        as_super(&["create -p /vault/a", REVOKE]);
        let lists = [&[][..], &[], &[], &["/vault/a", "/vault/missing"], &["/vault"]];
        let lists = lists.map(|paths| Vec::from_iter(paths.iter().map(ToString::to_string)));
        let mut alice = site.client(Login::Ordinary, Place::Remote);
        alice.call(OpCode::SetWatches2, &request::set_watches(1, &lists)).unwrap();
        assert_eq!(alice.events().len(), 2, "{replay}");
        as_super(&["set /vault/a hidden", "user grant alice --role vault", "set /vault/a shown"]);
        alice.ping().unwrap();
        assert_eq!(alice.events().len(), 1, "{replay}");
    }
}

#[test]
fn a_feed_warns_of_a_lost_right_only_within_its_subtree() {
    let Some(site) = Site::start(Setup::Roles, &[]) else { return };
    let [above, beside] = ["/", "/other"].map(|path| {
        let request = format!(
            "GET /changes?follow=true&progress=true&path={path} HTTP/1.1\r\n\
             Authorization: digest alice:pw\r\n\r\n"
        );
        let lines = BufReader::new(site.send(Place::Remote, &request)).lines().map(Result::unwrap);
        let mut lines = lines.filter(|line| line.contains("\"type\""));
        assert!(!lines.next().unwrap().contains("warning"));
        lines
    });
    as_super(&[REVOKE, "create /other"]);
    assert!(above.take(10).any(|line| line.contains("rights have changed")));
    let progress = beside.skip_while(|line| !line.contains("/other")).nth(1).unwrap();
    assert!(!progress.contains("warning"), "{progress}");
}
