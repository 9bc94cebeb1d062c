//! What becomes of a command's descendants, and what it inherits.

use std::fs;

use nix::sys::signal::Signal::{SIGCONT, SIGKILL, SIGSTOP, SIGTERM};

use crate::{Fixture, Running, eventually};

/// Starts three jobs that ignore SIGTERM, each outside the command's process group.
const ESCAPING: &str = "echo $PPID > supervisor; : > pids; \
    job='trap \"\" TERM; echo $$ >> pids; exec sleep 60'; \
    (setsid nohup sh -c \"$job\" > /dev/null 2>&1 &); (timeout 60 sh -c \"$job\" &); \
    timeout 60 sh -c \"$job\"; echo finished";
const ARE_GONE: &str =
    "for pid in $(cat pids); do ! grep -qs sleeping /proc/$pid/status || exit 1; done";

fn start_escaping(fixture: &Fixture, line: &str) -> Running {
    let _ = fs::remove_file(fixture.path("pids"));
    let running = fixture.spawn("out", &format!("{line} -- sh -c :: {ESCAPING}"));
    eventually(|| fixture.read("pids").lines().count() == 3);
    running
}

#[test]
fn no_descendant_outlives_a_lock_whose_holder_is_paused_or_killed() {
    let fixture = Fixture::new();
    let mut holder = start_escaping(&fixture, "lock --session-timeout 4s /a");
    holder.signal(SIGSTOP);
    fixture.run(&format!("lock /a -- sh -c :: {ARE_GONE}"));
    holder.signal(SIGCONT);
    assert_eq!(holder.exit_code(), Some(123));
    start_escaping(&fixture, "elect --id one --session-timeout 4s /e").signal(SIGKILL);
    fixture.run(&format!("elect --id two /e -- sh -c :: {ARE_GONE}"));
}

#[test]
fn no_descendant_outlives_a_killed_supervisor_or_a_stop() {
    let fixture = Fixture::new();
    for line in ["lock /a", "register --address h:1 web"] {
        let mut holder = start_escaping(&fixture, line);
        fixture.sh("kill -9 $(cat supervisor)");
        assert_eq!(holder.exit_code(), Some(125));
        fixture.sh(ARE_GONE);
        let mut holder = start_escaping(&fixture, &format!("{line} --kill-after 100ms"));
        holder.signal(SIGTERM);
        assert_eq!(holder.exit_code(), Some(143));
        fixture.sh(ARE_GONE);
    }
}

#[test]
fn a_service_behind_a_shell_gets_one_sigterm_and_its_time() {
    let fixture = Fixture::new();
    let service = "trap 'echo term' TERM; echo up; until [ -e go ]; do sleep 0.1; done; echo done";
    fs::write(fixture.path("service"), service).unwrap();
    let line = "lock --session-timeout 4s /a -- sh -c :: sh service; echo never";
    let mut holder = fixture.spawn("out", line);
    fixture.await_file("out", "up\n");
    holder.signal(SIGTERM);
    fixture.await_file("out", "term\n");
    // Longer than the grace period of a lock in doubt.
    fixture.fails("lock --timeout 1500ms /a -- true", 124, "timed out");
    fixture.sh("touch go");
    assert_eq!((holder.exit_code(), &*fixture.read("out")), (Some(143), "up\nterm\ndone\n"));
}

#[test]
fn background_processes_hold_a_lock_and_end_with_a_leadership() {
    let fixture = Fixture::new();
    let script = "setsid sh -c 'echo $$ > pids; until [ -e go ]; do sleep 0.1; done' > /dev/null 2>&1 & \
                  until [ -s pids ]; do sleep 0.1; done";
    fixture.run(&format!("elect --id one /e -- sh -c :: {script}"));
    fixture.sh(&format!("{ARE_GONE}; rm pids"));
    fixture.run(&format!("lock --leave-background /a -- sh -c :: {script}"));
    fixture.sh("kill $(cat pids); rm pids");
    let mut holder = fixture.spawn("out", &format!("lock /a -- sh -c :: {script}; echo exited"));
    fixture.await_file("out", "exited\n");
    fixture.fails("lock --timeout 300ms /a -- true", 124, "timed out");
    fixture.sh("touch go");
    assert_eq!(holder.exit_code(), Some(0));
}

#[test]
fn the_command_starts_as_it_does_without_the_lock() {
    let fixture = Fixture::new();
    let probe = r#"printf '%s|' "$@" | od -c; cat <&7; ls /proc/$$/fd/7; read line; echo $line
        env | grep -av 'FENCING\|^_=' | sort | cksum; umask; exit 5"#;
    fs::write(fixture.path("probe"), probe).unwrap();
    let observe = |wrapper: &str| {
        fixture.sh(&format!(
            r#"chmod +x probe; echo seven > seven; trap '' INT QUIT USR1; odd=$(printf 'a\377'); export odd
               echo input | PATH=$PATH:. {wrapper} probe '' "$odd" -- 7< seven | sed 's|/proc/[0-9]*||'
               {wrapper} sh -c 'kill -INT $$; kill -QUIT $$; kill -USR1 $$; echo ignored'
               {wrapper} grep SigBlk /proc/self/status
               {wrapper} setsid sh -c 'exit 6' || echo $?"#
        ))
    };
    let plain = observe("env");
    assert!(plain.contains("seven\n") && plain.ends_with("\n6\n"), "{plain}");
    assert_eq!(observe(r#""$OX" lock /a --"#), plain);
}

#[test]
fn a_process_that_keeps_changing_its_id_and_session_is_killed() {
    let fixture = Fixture::new();
    // Each generation inherits the `flock`, so the file is free when the last one has gone.
    let generation = "use POSIX; fork for 1..4; syswrite STDOUT, qq(up\\n); \
        while (-e 'again') { select undef, undef, undef, 0.001; fork and _exit 0; setsid }";
    fs::write(fixture.path("generation"), generation).unwrap();
    let script = "trap '' TERM; echo $PPID > supervisor; touch again; \
                  flock running perl generation; exec sleep 60";
    for (action, code) in [("zk deleteall /a", 123), ("kill -9 $(cat supervisor)", 125)] {
        let mut holder =
            fixture.spawn("out", &format!("lock --session-timeout 4s /a -- sh -c :: {script}"));
        fixture.await_file("out", "up\n");
        fixture.sh(action);
        assert_eq!(holder.exit_code(), Some(code));
        fixture.sh("flock --nonblock running true");
    }
}

#[test]
fn a_filter_gets_to_write_the_last_output_of_a_leader() {
    let fixture = Fixture::new();
    // It reaches the end of its input when the command has exited.
    let script = "mkfifo pipe; (cat > /dev/null; sleep 0.05; echo last > log) < pipe & exec > pipe";
    fixture.run(&format!("elect --id one /e -- sh -c :: {script}"));
    assert_eq!(fixture.read("log"), "last\n");
}

#[test]
fn a_job_that_is_stopped_in_the_background_has_not_succeeded() {
    let fixture = Fixture::new();
    let said = fs::File::create(fixture.path("said")).unwrap();
    let mut holder =
        Running(fixture.command("lock /a -- sh -c :: sleep 60 &").stderr(said).spawn().unwrap());
    fixture.await_file("said", "(--leave-background does not wait)\n");
    holder.signal(SIGTERM);
    assert_eq!(holder.exit_code(), Some(143));
}
