//! The plain verbs.

use std::fs;

use nix::sys::signal::Signal;

use super::{Fixture, Running, eventually};

#[test]
fn values_pass_unchanged_and_errors_name_the_next_step() {
    let fixture = Fixture::new();
    fixture.fails("create /a/b v", 1, "/a does not exist; -p creates it");
    assert_eq!(fixture.run("create -p /a/b v"), "/a/b\n");
    assert_eq!(fixture.run("create -p /a/b"), "/a/b\n");
    fixture.fails("create -p /a/b w", 1, "oxkeeper set");
    fixture.fails("set /a/c v", 1, "oxkeeper create");
    fixture.fails("set /a/b", 2, "--file");
    fixture.fails("set /a/b w --version 7", 3, "another version");
    assert_eq!(fixture.run("create -s /a/job-"), "/a/job-0000000001\n");
    assert_eq!(fixture.run("ls /a/"), "b\njob-0000000001\n");
    assert_eq!(fixture.run("create -s /a/"), "/a/0000000002\n");
    fixture.fails("create /p --acl digest:bob:secret:cdrwa", 1, "not the password");
    assert_eq!(fixture.run("set /a/b -1") + &fixture.run("get /a/b"), "-1");
    fs::write(fixture.path("value"), [0, 0xff, b'\n', 0x1b]).unwrap();
    fixture.sh("$OX set /a/b --file - < value; $OX get /a/b | cmp - value");
    fixture.fails("get /b --json", 1, r#"{"code":"no_node","message":"#);
    fixture.fails("cli --json get /b", 1, r#"{"code":"no_node","message":"#);
    fixture.fails("get b --json", 2, r#"{"code":"bad_request""#);
}

#[test]
fn rm_asks_before_it_deletes_everything() {
    let fixture = Fixture::new();
    fixture.sh("$OX create -p /a/b/c; $OX create /ab; $OX create /d");
    fixture.fails("rm /a", 1, "-r deletes them too");
    fixture.fails("rm -r /", 1, "all 5 nodes on 127.0.0.1");
    fixture.fails("rm -r /zookeeper", 1, "cannot be deleted");
    assert_eq!(fixture.run("rm -r --dry-run /a"), "/a\n/a/b\n/a/b/c\n");
    assert_eq!(fixture.run("rm -r /a --json"), "{\"deleted\":3,\"path\":\"/a\"}\n");
    fixture.fails("rm -r /a", 1, "does not exist");
    assert_eq!(fixture.run("rm -rf /a") + &fixture.run("ls"), "ab\nd\nzookeeper\n");
    assert_eq!(fixture.run("rm -r / --yes") + &fixture.run("ls"), "zookeeper\n");
}

#[test]
fn watch_prints_each_value_or_runs_a_command() {
    let fixture = Fixture::new();
    fixture.run("create /a v1");
    let _values = fixture.spawn("values", "watch /a");
    let _events =
        fixture.spawn("events", r#"watch /a --on-delete --exec :: echo "$OXKEEPER_EVENT $(cat)""#);
    for (command, value, event) in [
        ("get /a", "v1\n", "present v1\n"),
        ("set /a $(date)", "$(date)\n", "changed $(date)\n"),
        ("rm /a", "$(date)\n", "deleted \n"),
        ("create /a v3", "v3\n", "created v3\n"),
    ] {
        fixture.run(command);
        fixture.await_file("values", value);
        fixture.await_file("events", event);
    }
    assert_eq!(fixture.read("values"), "v1\n$(date)\nv3\n");
}

#[test]
fn the_example_of_watch_keeps_its_file_when_the_node_is_deleted() {
    let fixture = Fixture::new();
    fixture.run("create /a v1");
    let help = fixture.run("watch --help");
    let example = help.split_once("--exec '").unwrap().1.trim_end().trim_end_matches('\'');
    let mut watch = fixture.command(&format!("watch /a --exec :: {example}; echo $OXKEEPER_EVENT"));
    let events = fs::File::create(fixture.path("events")).unwrap();
    let _watch = Running(watch.stdout(events.try_clone().unwrap()).stderr(events).spawn().unwrap());
    fixture.await_file("events", "present\n");
    fixture.run("rm /a");
    fixture.await_file("events", "only with --on-delete\n");
    assert_eq!(fixture.read("app.conf"), "v1");
}

#[test]
fn slips_change_nothing() {
    let fixture = Fixture::new();
    fixture.sh("$OX create /a old; $OX create /a/b");
    for line in
        ["rm -rf --yes /a/", "rm /a/b/", "set /a/ new", "role grant r --path /a/ --permissions r"]
    {
        fixture.fails(line, 2, "is a variable empty?");
    }
    fixture.fails("set /a -", 2, "--file -");
    fixture.fails("create /a/c -", 2, "--file -");
    fixture.fails("limit remove --path /a/", 2, "is a variable empty?");
    fixture.sh("false | $OX set /a --file - 2> refusal || true | $OX set /a/b --file -");
    assert!(fixture.read("refusal").contains("set /a ''"));
    for place in ["s3:/bucket", "file://nas/zk"] {
        fixture.fails(&format!("backup --to {place}"), 1, "s3://BUCKET/PREFIX");
    }
    assert!(!fixture.path("s3:").exists());
    assert_eq!(fixture.run("ls /a") + &fixture.run("get /a"), "b\nold");
}

#[test]
fn a_dash_behind_two_dashes_is_a_value() {
    let fixture = Fixture::new();
    fixture.sh("$OX create /a old; $OX set /a -- -");
    assert_eq!(fixture.run("get /a"), "-");
}

#[test]
fn a_dash_is_a_pipe_for_export_and_import() {
    let fixture = Fixture::new();
    fixture.sh("$OX create /a v; zk export /a - | zk import /b -");
    assert_eq!(fixture.run("get /b"), "v");
    assert!(!fixture.path("-").exists());
}

#[test]
fn a_held_lock_is_skipped_in_silence() {
    let fixture = Fixture::new();
    let skip = "$OX lock --skip-if-held /l -- echo ran 2>&1";
    assert_eq!(fixture.sh(&format!("$OX lock /l -- {skip}")), "");
    assert_eq!(fixture.sh(skip), "ran\n");
}

/// Stops a command once it has changed `/app`, where a limit holds it up. Returns what it said.
fn interrupt(fixture: &Fixture, line: &str) -> String {
    fixture.run("limit set --path /app --writes 1");
    let before = fixture.run("stat /app");
    let notes = fs::File::create(fixture.path("notes")).unwrap();
    let mut command = Running(fixture.command(line).stderr(notes).spawn().unwrap());
    eventually(|| fixture.run("stat /app") != before);
    command.signal(Signal::SIGTERM);
    assert_eq!(command.exit_code(), Some(143));
    fixture.read("notes")
}

/// Long names need many transactions.
const MANY_FILES: &str = "mkdir site; (cd site; seq -f %0200g 6000 | xargs touch)";

#[test]
fn an_interrupted_rm_says_that_a_part_is_gone() {
    let fixture = Fixture::new();
    fixture.sh(MANY_FILES);
    fixture.run("config push site /app");
    let said = interrupt(&fixture, "rm -r /app");
    assert!(said.contains("interrupted: a part of the 6001 nodes at /app"), "{said}");
}
