use std::process::Stdio;

use nix::sys::signal::Signal::{SIGCONT, SIGSTOP, SIGTERM};
use serde_json::Value;

use crate::{Fixture, eventually};

#[test]
fn an_instance_is_registered_while_it_is_healthy_and_after_an_expiry() {
    let fixture = Fixture::new();
    let _watch = fixture.spawn("watch", "discover --watch web");
    fixture.await_file("watch", "\n");
    let options = "--address [::1]:80 --session-timeout 3s --check-interval 100ms";
    let mut register =
        fixture.spawn("out", &format!("register {options} web --check :: [ -e up ]"));
    let expect = |list: &str| eventually(|| fixture.run("discover web") == list);
    fixture.sh("touch up");
    fixture.await_file("watch", "\n[::1]:80\n\n");
    fixture.sh("rm up");
    fixture.await_file("watch", ":80\n\n\n");
    fixture.sh("touch up");
    expect("[::1]:80\n");
    register.signal(SIGSTOP);
    expect("");
    register.signal(SIGCONT);
    expect("[::1]:80\n");
    register.signal(SIGTERM);
    assert_eq!(register.exit_code(), Some(0));
    assert_eq!(fixture.run("discover web"), "");
}

#[test]
fn a_service_is_unregistered_before_it_has_shut_down() {
    let fixture = Fixture::new();
    let script = "trap 'echo draining; until [ -e go ]; do sleep 0.1; done; exit 4' TERM; \
                  echo up; sleep 60 & wait";
    let line = format!("register --session-timeout 60s --address h:1 db -- sh -c :: {script}");
    let mut register = fixture.spawn("out", &line);
    fixture.await_file("out", "up\n");
    eventually(|| fixture.run("discover db") == "h:1\n");
    let found: Value = serde_json::from_str(&fixture.run("discover --json db")).unwrap();
    assert_eq!((&found["address"], &found["port"]), (&"h".into(), &1.into()));
    // A reader that has gone away is not an error.
    let (reader, writer) = std::io::pipe().unwrap();
    drop(reader);
    let mut watch = fixture.command("discover --watch db");
    let output = watch.stdout(writer).stderr(Stdio::piped()).output().unwrap();
    assert_eq!((output.status.code(), output.stderr.len()), (Some(0), 0));
    register.signal(SIGTERM);
    eventually(|| fixture.run("discover db").is_empty());
    fixture.await_file("out", "draining\n");
    fixture.sh("touch go");
    assert_eq!(register.exit_code(), Some(4));
    fixture.fails("register --address h:1 a/b", 1, "invalid service name");
}

#[test]
fn ids_count_up_and_completions_know_the_commands() {
    let fixture = Fixture::new();
    assert_eq!(fixture.run("id next /ids/a"), "1\n");
    assert_eq!(fixture.run("id --json next /ids/a"), "{\"id\":2}\n");
    for shell in ["bash", "zsh", "fish", "powershell"] {
        assert!(fixture.run(&format!("completions {shell}")).contains("session-timeout"));
    }
}

#[test]
fn a_refused_write_is_repeated_and_stops_no_service() {
    let fixture = Fixture::new();
    fixture.sh("zk create /full; zk setquota -N 1 /full");
    fixture.fails("lock --timeout 0 /full/lock -- true", 125, "a quota is used up");
    let lines = [
        "register --base-path /full --address h:1 web -- sleep 60",
        "lock /full/lock -- true",
        "elect --id one /full/election -- true",
    ];
    let [mut register, mut lock, mut elect] = [0, 1, 2].map(|at| {
        let name = at.to_string();
        let said = std::fs::File::create(fixture.path(&name)).unwrap();
        let running = crate::Running(fixture.command(lines[at]).stderr(said).spawn().unwrap());
        fixture.await_file(&name, "still trying\n");
        running
    });
    fixture.sh("zk delquota /full");
    assert_eq!((lock.exit_code(), elect.exit_code()), (Some(0), Some(0)));
    eventually(|| fixture.run("discover --base-path /full web") == "h:1\n");
    register.signal(SIGTERM);
    assert_eq!(register.exit_code(), Some(143));
}

#[test]
fn services_with_instances_are_listed() {
    let fixture = Fixture::new();
    assert_eq!(fixture.run("discover --list"), "");
    fixture.run("create -p /services/gone");
    let _running = ["10.0.0.1:80 web", "10.0.0.2:80 web", "10.0.0.3:80 db"]
        .map(|instance| fixture.spawn("log", &format!("register --address {instance}")));
    eventually(|| fixture.run("discover --list") == "db instances=1\nweb instances=2\n");
}
