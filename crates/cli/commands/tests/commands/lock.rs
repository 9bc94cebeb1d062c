use nix::sys::signal::Signal::{SIGCONT, SIGINT, SIGKILL, SIGSTOP, SIGTERM, SIGUSR1};
use serde_json::Value;

use crate::{Fixture, Running, eventually};

/// Logs SIGTERM and outlives it, as does its background child. Both end after a minute.
const STUBBORN: &str = "(trap '' TERM; exec sleep 60) & child=$!; trap 'echo term' TERM; \
                        echo $$ $child > pids; echo started; while kill -0 $child; do wait; done";
/// Fails if a process of [`STUBBORN`] is left.
const IS_ALONE: &str = "for pid in $(cat pids); do ! kill -0 $pid 2>/dev/null || exit 1; done";

fn hold(fixture: &Fixture, options: &str) -> Running {
    let holder = fixture.spawn("holder", &format!("lock {options} -- sh -c :: {STUBBORN}"));
    fixture.await_file("holder", "started\n");
    holder
}

#[test]
fn the_command_gets_its_streams_and_a_growing_token_and_gives_its_status() {
    let fixture = Fixture::new();
    let token = || -> i64 {
        let line = "lock /a/b -- sh -c :: echo $OXKEEPER_FENCING_TOKEN";
        fixture.run(line).trim().parse().unwrap()
    };
    assert!(token() < token());
    assert_eq!(fixture.sh(r#"echo "a  b" | "$OX" lock /a -- cat"#), "a  b\n");
    assert_eq!(fixture.run("lock /a -- printf %s :: $HOME; *"), "$HOME; *");
    fixture.fails("lock /a -- sh -c :: exit 7", 7, "");
    fixture.fails("lock /a -- sh -c :: kill -9 $$", 137, "");
    fixture.fails("lock /a -- no-such-program", 127, "cannot run no-such-program");
    fixture.fails("lock /a -- /", 126, "cannot run /");
    assert_eq!(fixture.run("lock --status /a"), "");
}

#[test]
fn bad_input_is_explained() {
    let fixture = Fixture::new();
    fixture.fails("lock a -- true", 2, "must start with /");
    fixture.fails("lock /a", 2, "<COMMAND>");
    fixture.fails("lock --permits 0 /a -- true", 2, "--permits");
    fixture.fails("lock --shared --permits 2 /a -- true", 2, "cannot be used with");
    fixture.fails("lock --timeout soon /a -- true", 2, "such as 500ms");
    fixture.fails("lock --auth nonsense:x /a -- true", 125, "check --auth");
    fixture.fails("lokc /a -- true", 2, "Did you mean 'lock'?");
    let servers = fixture.server.connect_string();
    fixture.fails(&format!("lock --servers {servers}/no/root /a -- true"), 125, "chroot");
    let (port, _silent) = testkit::process::free_listener().unwrap();
    let line = format!("id next /a --servers 127.0.0.1:{port} --session-timeout 300ms");
    fixture.fails(&line, 1, "cannot connect to 127.0.0.1");
    fixture.sh("printf 'addauth digest a:b\\ncreate /private x auth::cdrwa\\n' | zk --fail-fast");
    fixture.fails("lock /private/a -- true", 125, "--auth");
    fixture.run("lock --auth digest:a:b /private/a -- true");
}

#[test]
fn modes_timeouts_and_status() {
    let fixture = Fixture::new();
    let _reader = fixture.spawn("out", "lock --shared /rw -- sleep 60");
    let _permit = fixture.spawn("out", "lock --permits 2 /s -- sleep 60");
    fixture.await_contenders("/rw", 1);
    fixture.await_contenders("/s", 1);
    fixture.run("lock --shared --timeout 30s /rw -- true");
    fixture.run("lock --permits 2 --timeout 30s /s -- true");
    for options in ["--timeout 0 /rw", "--write --timeout 100ms /rw", "--permits 1 --timeout 0 /s"]
    {
        fixture.fails(&format!("lock {options} -- true"), 124, "timed out");
    }
    let mut waiter = fixture.spawn("out", "lock /rw -- true");
    fixture.await_contenders("/rw", 2);
    let status = fixture.run("lock --status /rw");
    assert!(status.starts_with("holder shared since=2"), "{status}");
    assert!(status.contains("\nwaiter exclusive ") && status.contains(" host="), "{status}");
    waiter.signal(SIGINT);
    assert_eq!(waiter.exit_code(), Some(130));
    let status: Value = serde_json::from_str(&fixture.run("lock --json --status /rw")).unwrap();
    assert_eq!(status["role"], "holder");
}

#[test]
fn signals_are_forwarded_and_the_group_is_gone_before_the_release() {
    let fixture = Fixture::new();
    let script = "(trap '' TERM USR1; echo started; exec sleep 60) & echo $! > pids; \
                  trap 'echo usr1' USR1; trap 'exit 3' TERM; echo ready > ready; wait; wait";
    let mut holder =
        fixture.spawn("holder", &format!("lock --kill-after 1s /a -- sh -c :: {script}"));
    fixture.await_file("holder", "started\n");
    fixture.await_file("ready", "ready\n");
    holder.signal(SIGUSR1);
    fixture.await_file("holder", "usr1\n");
    holder.signal(SIGTERM);
    fixture.run(&format!("lock /a -- sh -c :: {IS_ALONE}"));
    assert_eq!(holder.exit_code(), Some(3));
}

#[test]
fn the_command_is_stopped_in_time_if_oxkeeper_is_killed() {
    let fixture = Fixture::new();
    hold(&fixture, "--session-timeout 6s /a").signal(SIGKILL);
    fixture.run(&format!("lock /a -- sh -c :: {IS_ALONE}"));
    assert_eq!(fixture.read("holder"), "started\nterm\n");
}

#[test]
fn the_command_is_stopped_in_time_if_oxkeeper_is_paused() {
    let fixture = Fixture::new();
    let mut holder = hold(&fixture, "--session-timeout 6s /a");
    holder.signal(SIGSTOP);
    fixture.run(&format!("lock /a -- sh -c :: {IS_ALONE}"));
    holder.signal(SIGCONT);
    assert_eq!(holder.exit_code(), Some(123));
}

#[test]
fn the_command_is_stopped_if_the_server_is_silent_or_the_node_is_deleted() {
    let fixture = Fixture::new();
    let mut holder = hold(&fixture, "/a");
    fixture.sh("zk deleteall /a");
    assert_eq!(holder.exit_code(), Some(123));
    let mut holder = hold(&fixture, "--session-timeout 4s /a");
    fixture.server.signal("STOP").unwrap();
    assert_eq!(holder.exit_code(), Some(123));
    fixture.sh(IS_ALONE);
}

#[test]
fn the_command_is_killed_with_its_supervisor() {
    let fixture = Fixture::new();
    let script = "sleep 1; kill -9 $PPID; sleep 30; echo survived";
    let output = fixture.command(&format!("lock /a -- sh -c :: {script}")).output().unwrap();
    assert_eq!((output.status.code(), output.stdout.len()), (Some(125), 0));
}

#[test]
fn a_holder_survives_a_restart_and_an_expired_waiter_queues_again() {
    let mut fixture = Fixture::new();
    let line = "lock --session-timeout 60s /a -- sh -c :: until [ -e go ]; do sleep 0.1; done";
    let mut holder = fixture.spawn("out", line);
    fixture.await_contenders("/a", 1);
    let mut waiter = fixture.spawn("out", "lock --session-timeout 3s /a -- true");
    fixture.await_contenders("/a", 2);
    waiter.signal(SIGSTOP);
    fixture.server.kill();
    fixture.server.start_again().unwrap();
    fixture.await_contenders("/a", 1);
    waiter.signal(SIGCONT);
    fixture.await_contenders("/a", 2);
    fixture.sh("touch go");
    assert_eq!((holder.exit_code(), waiter.exit_code()), (Some(0), Some(0)));
}

#[test]
fn an_observer_prints_each_leader() {
    let fixture = Fixture::new();
    let mut observer = fixture.spawn("leaders", "elect --observe /e");
    let first = fixture.spawn("out", "elect --id one /e -- sleep 60");
    fixture.await_file("leaders", "one\n");
    let _second = fixture.spawn("second", "elect --id two\nlines /e -- sh -c :: echo up; sleep 60");
    fixture.await_contenders("/e", 2);
    assert_eq!(fixture.read("second"), "");
    first.signal(SIGTERM);
    eventually(|| fixture.read("leaders") == "one\ntwo\\nlines\n");
    fixture.await_file("second", "up\n");
    observer.signal(SIGTERM);
    assert_eq!(observer.exit_code(), Some(0));
}

#[test]
fn locks_are_listed_with_their_holders() {
    let fixture = Fixture::new();
    let holder = fixture.spawn("holder", "lock /locks/a -- sleep 60");
    let _others = ["/locks/a", "--permits 2 /locks/b"].map(|lock| {
        fixture.await_contenders("/locks/a", if lock == "/locks/a" { 1 } else { 2 });
        fixture.spawn("other", &format!("lock {lock} -- sleep 60"))
    });
    let listed = |text: &str| {
        let words = |line: &str| line.split(" since").next().unwrap().to_owned();
        text.lines().map(words).collect::<Vec<_>>()
    };
    let expected =
        ["/locks/a exclusive holders=1 waiters=1", "/locks/b permit holders=1 waiters=0"];
    eventually(|| listed(&fixture.run("lock --list")) == expected);
    let status = fixture.run("lock --status --json /locks/a");
    let first: Value = serde_json::from_str(status.lines().next().unwrap()).unwrap();
    assert_eq!((&first["pid"], &first["command"]), (&holder.0.id().into(), &"sleep ...".into()));
    assert_eq!(first["host"], fixture.sh("uname -n").trim());
    assert_eq!(first["user"], fixture.sh("id -un 2> /dev/null || true").trim());

    fixture.run("create /locks/0 --auth digest:bob:pw --acl auth::cdrwa");
    let partial = fixture.command("lock --list /locks").output().unwrap();
    assert_eq!(listed(&String::from_utf8_lossy(&partial.stdout)), expected);
    fixture.fails("lock --list /locks", 1, "incomplete");
    assert_eq!(fixture.run("lock --list /none"), "");
}
