//! Another client changes a node after a command has compared it, while the write is on its way.

use std::io::{self, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::process::Output;
use std::sync::mpsc;
use std::thread;

use super::{Fixture, TIMEOUT};

const DELETE: i32 = 2;
const SET_DATA: i32 = 5;
const MULTI: i32 = 14;

/// Runs the command, and the script just before its first write reaches the server.
fn run_with_last_moment(fixture: &Fixture, line: &str, script: &str) -> Output {
    run_with_editor(fixture, line, "echo mine >", script)
}

fn run_with_editor(fixture: &Fixture, line: &str, editor: &str, script: &str) -> Output {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let mut command = fixture.command(line);
    command.env("OXKEEPER_SERVERS", listener.local_addr().unwrap().to_string());
    command.env("VISUAL", editor).env("TMPDIR", fixture.dir.path());
    let server = fixture.server.connect_string();
    let (hold, held) = mpsc::channel();
    thread::spawn(move || {
        for client in listener.incoming().flatten() {
            let (server, hold) = (TcpStream::connect(&server).unwrap(), hold.clone());
            thread::spawn(move || relay(client, server, &hold));
        }
    });
    let running = thread::spawn(move || command.output().unwrap());
    let release = held.recv_timeout(TIMEOUT).unwrap();
    fixture.sh(script);
    drop((release, held));
    running.join().unwrap()
}

fn relay(
    mut client: TcpStream,
    mut server: TcpStream,
    hold: &mpsc::Sender<mpsc::Sender<()>>,
) -> io::Result<()> {
    let (mut replies, mut to_client) = (server.try_clone()?, client.try_clone()?);
    thread::spawn(move || io::copy(&mut replies, &mut to_client));
    loop {
        let mut length = [0; 4];
        client.read_exact(&mut length)?;
        let mut frame = vec![0; u32::from_be_bytes(length) as usize];
        client.read_exact(&mut frame)?;
        let op = i32::from_be_bytes(frame[4..8].try_into().unwrap());
        let is_probe = frame.windows(4).any(|bytes| bytes == proto::guard::PROBE.to_be_bytes());
        if matches!(op, DELETE | SET_DATA | MULTI) && !is_probe {
            let (release, released) = mpsc::channel();
            let _ = hold.send(release);
            let _ = released.recv();
        }
        server.write_all(&[&length[..], &frame].concat())?;
    }
}

#[test]
fn a_replaced_node_is_neither_deleted_nor_overwritten() {
    let fixture = Fixture::new();
    fixture.sh("$OX create /q; $OX export /q empty.jsonl");
    for (line, exit_code) in [
        ("find /q --name * --delete --yes", 0),
        ("import /q empty.jsonl --prune --yes", 1),
        ("edit /q/node", 3),
        ("mv /q/node /moved", 3),
    ] {
        fixture.run("create /q/node old");
        let output = run_with_last_moment(&fixture, line, "$OX rm /q/node; $OX create /q/node new");
        assert_eq!(output.status.code(), Some(exit_code), "{line}: {output:?}");
        assert_eq!(fixture.run("get /q/node"), "new", "{line}");
        fixture.run("rm /q/node");
    }
}

#[test]
fn the_largest_value_and_a_node_of_the_server_are_guarded_too() {
    let fixture = Fixture::new();
    // With the path, this is the largest request that the server takes.
    let largest = "head -c 1048553 /dev/zero | tr '\\0' x >";
    for (path, editor) in [("/a", largest), ("/zookeeper/a", "echo mine >")] {
        fixture.run(&format!("create {path} old"));
        let script = format!("$OX rm {path}; $OX create {path} new");
        let output = run_with_editor(&fixture, &format!("edit {path}"), editor, &script);
        assert_eq!(output.status.code(), Some(3), "{path}: {output:?}");
        assert_eq!(fixture.run(&format!("get {path}")), "new");
    }
}

#[test]
fn a_node_that_another_client_deletes_counts_as_deleted() {
    let fixture = Fixture::new();
    fixture.sh("$OX create -p /q/a; $OX create /q/b");
    let output = run_with_last_moment(&fixture, "find /q --empty --delete --yes", "$OX rm /q/a");
    assert!(super::stdout(output).starts_with("Deleted 2 nodes. "));
}

#[test]
fn a_move_loses_no_acl_and_no_sequence_number() {
    let fixture = Fixture::new();
    fixture.run("create -p /a/b secret");
    for script in ["$OX acl set /a/b world:anyone:cdra", "$OX create /a/b/c; $OX rm /a/b/c"] {
        let output = run_with_last_moment(&fixture, "mv /a /moved", script);
        let said = String::from_utf8_lossy(&output.stderr);
        assert!(said.contains("another client has changed /a/b meanwhile"), "{script}: {said}");
        assert_eq!(fixture.run("ls /"), "a\nzookeeper\n");
    }
}

#[test]
fn a_new_sibling_does_not_disturb_a_move() {
    let fixture = Fixture::new();
    fixture.run("create -p /jobs/a");
    super::stdout(run_with_last_moment(&fixture, "mv /jobs/a /a", "$OX create /jobs/b"));
    assert_eq!(fixture.run("create -s /jobs/n-"), "/jobs/n-0000000002\n");
}
