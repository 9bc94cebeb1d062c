//! The server's token: who can use it, and what a proof of it is worth to others.

use std::fs::{self, Permissions};
use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex};
use std::thread;

use testkit::http;

use super::command::{assert_fails, oxkeeper};
use super::site::{Login, Place, Setup, Site};

/// One command for each way in which administrators' requests travel.
const COMMANDS: [&str; 7] = [
    "top --once",
    "events",
    "user list",
    "limit set --path /a --watches 1",
    "session list",
    "history /a",
    "console",
];

#[test]
fn the_commands_need_no_login_on_the_servers_host() {
    let closed = ["admin.serverAddress=127.0.0.1", "4lw.commands.whitelist=srvr"];
    for setup in [Setup::ClosedRoot, Setup::Roles, Setup::RequiredSasl, Setup::Image] {
        let Some(site) = Site::start(setup, &closed) else { return };
        let creator = if setup == Setup::ClosedRoot { Login::Named } else { Login::Token };
        site.client(creator, Place::Local).create("/a", b"", 0).unwrap();
        for address in ["--servers localhost:2181", "--admin localhost:8080"] {
            for command in COMMANDS {
                let result = oxkeeper(&format!("{address} {command}"));
                assert!(result.is_ok(), "{setup:?}, {address} {command}: {result:?}");
            }
        }
        let mut client = site.client(creator, Place::Local);
        client.delete("/a", -1).unwrap();
        let undeleted = oxkeeper("undelete /a --yes");
        assert!(undeleted.is_ok() || setup == Setup::ClosedRoot, "{setup:?}: {undeleted:?}");
        assert!(!site.log().contains(&site.token(2181)));
    }
}

#[test]
fn of_several_servers_the_commands_choose_their_own() {
    let Some(site) = Site::start_pair(Setup::OpenRoot, &[]) else { return };
    site.client(Login::Anonymous, Place::Local).create("/a", b"", 0).unwrap();
    let servers = format!("--servers {},127.0.0.1:2181", Place::Remote.address(2182));
    // A client takes a server at random.
    for command in COMMANDS.into_iter().chain(["user list"; 10]) {
        oxkeeper(&format!("{servers} {command}")).unwrap_or_else(|why| panic!("{command}: {why}"));
    }
    assert!(oxkeeper("top --once --json").unwrap().contains(r#""id":2"#));
}

#[test]
fn another_account_gets_nothing() {
    let Some(site) = Site::start(Setup::OpenRoot, &[]) else { return };
    site.client(Login::Anonymous, Place::Local).create("/a", b"", 0).unwrap();
    // Only the file's own mode protects the token then.
    fs::set_permissions(site.data_dir().parent().unwrap(), Permissions::from_mode(0o755)).unwrap();
    let desk = tempfile::tempdir().unwrap();
    fs::set_permissions(desk.path(), Permissions::from_mode(0o755)).unwrap();
    let program = desk.path().join("oxkeeper");
    fs::copy(testkit::program!(), &program).unwrap();
    let run = |line: &str| {
        let mut command = Command::new(&program);
        command.env_clear().uid(4711).gid(4711).args(line.split(' ')).stdin(Stdio::null());
        command.output().unwrap()
    };
    assert!(run("ls /").status.success());
    for command in COMMANDS {
        let output = run(command);
        let text = String::from_utf8_lossy(&output.stderr);
        assert!(!output.status.success() && text.contains("administrator"), "{command}: {text}");
    }
}

/// Passes the connections to `address` on to the server, and keeps what its callers send.
fn relay(address: &str, port: u16) -> Arc<Mutex<Vec<u8>>> {
    let listener = TcpListener::bind(address).unwrap();
    let seen = Arc::new(Mutex::new(Vec::new()));
    let kept = seen.clone();
    let serve = move |mut caller: TcpStream| -> io::Result<()> {
        let mut server = TcpStream::connect(Place::Local.address(port))?;
        let (mut from, mut to) = (server.try_clone()?, caller.try_clone()?);
        thread::spawn(move || io::copy(&mut from, &mut to).and(to.shutdown(Shutdown::Both)));
        let mut bytes = [0; 4096];
        while let count @ 1.. = caller.read(&mut bytes)? {
            kept.lock().unwrap().extend(&bytes[..count]);
            server.write_all(&bytes[..count])?;
        }
        server.shutdown(Shutdown::Write)
    };
    thread::spawn(move || {
        for caller in listener.incoming().flatten() {
            let serve = serve.clone();
            thread::spawn(move || serve(caller));
        }
    });
    seen
}

#[test]
fn a_program_that_poses_as_the_server_cannot_use_what_it_is_sent() {
    let Some(site) = Site::start(Setup::OpenRoot, &[]) else { return };
    let seen = [relay("127.0.0.1:3181", 2181), relay("127.0.0.1:9080", 8080)];
    assert!(oxkeeper("--servers 127.0.0.1:3181 user list").is_err());
    assert_fails(oxkeeper("--admin 127.0.0.1:9080 session list"), "made for another address");
    assert!(!site.log().contains("access granted"), "{}", site.log());
    let seen = seen.map(|bytes| String::from_utf8_lossy(&bytes.lock().unwrap()).into_owned());
    assert!(seen.iter().all(|text| text.contains("token") && !text.contains(&site.token(2181))));
    let proof = seen[1].lines().find_map(|line| line.strip_prefix("oxkeeper-token: ")).unwrap();
    let replayed = [(http::TOKEN, proof)];
    assert_eq!(http::ask(Place::Local.address(8080), "GET", "/load", &replayed, b"").status, 401);
}

#[test]
fn a_proof_for_another_address_does_not_spoil_a_login() {
    let Some(_site) = Site::start(Setup::Roles, &[]) else { return };
    relay("127.0.0.1:3181", 2181);
    relay("127.0.0.1:9080", 8080);
    for command in ["--servers 127.0.0.1:3181 limit list", "--admin 127.0.0.1:9080 session list"] {
        oxkeeper(&format!("{command} --auth digest:ops:pw")).unwrap();
    }
    assert!(oxkeeper("--admin 127.0.0.1:9080 session list --auth digest:alice:pw").is_err());
    assert!(oxkeeper("--servers 127.0.0.1:3181 user list --auth digest:alice:pw").is_err());
}

#[test]
fn another_machine_is_not_told_where_the_token_is() {
    let Some(_site) = Site::start(Setup::OpenRoot, &[]) else { return };
    for (place, is_told) in [(Place::Local, true), (Place::Remote, false)] {
        let word = testkit::process::four_letter_word(
            place.address(2181),
            "srvr  ports\n",
            super::site::TIMEOUT,
        );
        let answers = [word.unwrap(), http::get(place.address(8080), "/ports").text().to_owned()];
        assert!(answers.iter().all(|text| text.contains("token=") == is_told), "{answers:?}");
    }
}

#[test]
fn a_link_passes_on_the_rights_of_its_maker_once() {
    let Some(site) = Site::start(Setup::Roles, &[]) else { return };
    let admin_port = Place::Remote.address(8080);
    // The command proves the token beside the password.
    let link_of = |login| oxkeeper(&format!("console --auth digest:{login}"));
    assert_fails(link_of("alice:pw"), "capability");
    let link = link_of("ops:pw").unwrap();
    let code = link.trim_end().strip_prefix("http://localhost:8080/console/#sign-in=").unwrap();
    let sign_in = || http::ask(admin_port, "POST", "/console/sign-in", &[], code.as_bytes());
    let session = sign_in().json()["session"].as_str().unwrap().to_owned();
    assert_eq!(sign_in().json()["code"], "link_expired");
    let status =
        |route| http::ask(admin_port, "GET", route, &[("Oxkeeper-Session", &session)], b"").status;
    let routes = ["/api/clients", "/api/children?path=/"];
    assert_eq!(routes.map(status), [200, 200]);
    let renewal =
        http::ask(admin_port, "POST", "/console_link", &[("Oxkeeper-Session", &session)], b"");
    assert_eq!(renewal.status, 403);
    super::command::as_super(&["user remove ops --yes"]);
    assert_eq!(routes.map(status), [403, 401]);
    assert!(!site.log().contains(code) && !site.log().contains(&session));
}

#[test]
fn a_backup_that_follows_waits_for_its_own_server_and_its_next_token() {
    let Some(mut site) = Site::start_pair(Setup::OpenRoot, &[]) else { return };
    let folder = tempfile::tempdir().unwrap();
    let (copy, errors) = (folder.path().join("copy"), folder.path().join("errors"));
    site.kill_first();
    let servers = format!("127.0.0.1:2181,{}", Place::Remote.address(2182));
    let mut backup = Command::new(testkit::program!());
    backup.env_clear().args(["backup", "--follow", "--servers", &servers, "--to"]).arg(&copy);
    let mut backup = backup.stderr(fs::File::create(&errors).unwrap()).spawn().unwrap();
    let mut expect = |text: &str, count| {
        let said = || fs::read_to_string(&errors).unwrap();
        testkit::poll::wait_until(text, || {
            assert!(backup.try_wait().unwrap().is_none(), "{}", said());
            said().matches(text).count() >= count
        });
    };
    expect("Retrying", 1);
    site.start_first_again();
    expect("following", 1);
    site.kill_first();
    site.start_first_again();
    expect("following", 2);
    backup.kill().unwrap();
    backup.wait().unwrap();
}
