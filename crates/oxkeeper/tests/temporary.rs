//! `oxkeeper server --temp` and `oxkeeper ensemble --temp`.

use std::collections::BTreeSet;
use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, Output, Stdio};

use serde_json::Value;
use tempfile::TempDir;
use testkit::poll::wait_until;

/// The program, with `dir` for its temporary files, and `$OX` for a script.
fn program(dir: &Path, args: &[&str]) -> Command {
    let mut command = Command::new(testkit::program!());
    command.args(args).env("TMPDIR", dir).env("OX", testkit::program!());
    command
}

fn run_script(dir: &Path, options: &[&str], script: &str) -> Output {
    program(dir, options).args(["--", "sh", "-ec", script]).output().unwrap()
}

fn spawn(dir: &Path, args: &[&str]) -> Child {
    program(dir, args).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap()
}

fn next_line(child: &mut Child) -> String {
    let mut line = String::new();
    BufReader::new(child.stdout.as_mut().unwrap()).read_line(&mut line).unwrap();
    line
}

fn answer(child: &mut Child) -> Value {
    serde_json::from_str(&next_line(child)).unwrap()
}

fn ask(child: &mut Child, line: &str) -> Value {
    writeln!(child.stdin.as_mut().unwrap(), "{line}").unwrap();
    answer(child)
}

fn is_empty(dir: &TempDir) -> bool {
    fs::read_dir(dir).unwrap().next().is_none()
}

#[test]
fn a_command_gets_the_servers_and_gives_its_exit_code() {
    let dir = TempDir::new().unwrap();
    for verb in ["server", "ensemble"] {
        let script = "$OX create --ttl 1m /a; $OX 4lw envi; exit 7";
        let output = run_script(dir.path(), &[verb, "--temp"], script);
        assert_eq!(output.status.code(), Some(7), "{output:?}");
        let said = String::from_utf8_lossy(&output.stdout);
        assert!(said.starts_with("/a\n") && said.contains("Environment:"), "{output:?}");
        assert!(output.stderr.is_empty(), "{output:?}");
        assert!(is_empty(&dir));
    }
}

#[test]
fn the_callers_variables_reach_neither_the_server_nor_another_ensemble() {
    let dir = TempDir::new().unwrap();
    let script = r#"test -z "$OXKEEPER_ADMIN$OXKEEPER_AUTH$OXKEEPER_CONTEXT"; $OX ls /"#;
    let mut command = program(dir.path(), &["server", "--temp", "--", "sh", "-ec", script]);
    for name in ["OXKEEPER_SERVERS", "OXKEEPER_ADMIN", "OXKEEPER_AUTH", "OXKEEPER_CONTEXT"] {
        command.env(name, "production.invalid");
    }
    let output = command.env("SERVER_JVMFLAGS", "broken").output().unwrap();
    assert_eq!(output.stdout, b"zookeeper\n", "{output:?}");
}

#[test]
fn an_export_and_settings_are_in_place_before_the_command() {
    let (dir, files) = (TempDir::new().unwrap(), TempDir::new().unwrap());
    let file = files.path().join("app.jsonl").display().to_string();
    let script = format!(
        "export OXKEEPER_AUTH=digest:app:secret; $OX create /app --acl auth::cdrwa; \
         $OX create /app/db v1; $OX export /app {file}"
    );
    assert!(run_script(dir.path(), &["server", "--temp"], &script).status.success());
    let options =
        ["server", "--import", &file, "--import-at=/x", "--setting=tickTime=300", "--temp"];
    let output = run_script(dir.path(), &options, "$OX get /x/db; $OX 4lw conf");
    let said = String::from_utf8_lossy(&output.stdout);
    assert!(said.starts_with("v1") && said.contains("tickTime=300\n"), "{output:?}");
    let output = run_script(dir.path(), &options, "$OX ls /x");
    assert!(String::from_utf8_lossy(&output.stderr).contains("NoAuth for /x"), "{output:?}");
}

#[test]
fn a_setting_without_effect_is_reported_and_leaves_the_default() {
    let dir = TempDir::new().unwrap();
    for option in ["--setting=ticktime=300", "-Dzookeeper.tickTime=300"] {
        let output = run_script(dir.path(), &["server", "--temp", option], "$OX 4lw conf");
        assert!(String::from_utf8_lossy(&output.stdout).contains("tickTime=2000\n"), "{output:?}");
        assert!(String::from_utf8_lossy(&output.stderr).contains("no effect"), "{output:?}");
    }
}

#[test]
fn a_failed_start_names_its_cause_and_runs_no_command() {
    let dir = TempDir::new().unwrap();
    for (option, code, cause) in [
        ("--import=missing.jsonl", 125, "missing.jsonl: No such file"),
        ("--setting=tickTime=soon", 125, "tickTime=soon: must be"),
        ("--setting=dataDir=/srv", 2, "chooses its own"),
        ("zoo.cfg", 2, "unexpected argument"),
    ] {
        let output = run_script(dir.path(), &["server", "--temp", option], "echo ran");
        assert_eq!(output.status.code(), Some(code), "{output:?}");
        assert!(String::from_utf8_lossy(&output.stderr).contains(cause), "{output:?}");
        assert!(output.stdout.is_empty() && is_empty(&dir), "{output:?}");
    }
}

#[test]
fn many_at_once_have_their_own_ports_and_end_with_their_input() {
    let dir = TempDir::new().unwrap();
    let mut all = Vec::from_iter((0..10).map(|_| spawn(dir.path(), &["server", "--temp"])));
    let address = |child: &mut Child| answer(child)["servers"].as_str().unwrap().to_owned();
    let addresses = BTreeSet::from_iter(all.iter_mut().map(address));
    assert_eq!(addresses.len(), all.len());
    assert!(addresses.iter().all(|address| TcpStream::connect(address).is_ok()));
    assert!(all.iter_mut().all(|child| child.wait().unwrap().success()));
    assert!(is_empty(&dir));
}

#[test]
fn an_answer_comes_once_the_ensemble_has_settled() {
    let dir = TempDir::new().unwrap();
    let mut child = spawn(dir.path(), &["ensemble", "--temp"]);
    let with_role = |state: &Value, role: &str| {
        let members = state["members"].as_array().unwrap().iter();
        Vec::from_iter(members.filter(|it| it["role"] == role).map(|it| it["id"].to_string()))
    };
    let ready = answer(&mut child);
    let leader = with_role(&ready, "leader").remove(0);
    let after_kill = ask(&mut child, &format!("kill {leader}"));
    assert_eq!(with_role(&after_kill, "down"), [leader.as_str()]);
    assert_eq!(with_role(&after_kill, "leader").len(), 1, "{after_kill}");
    let after_start = ask(&mut child, &format!("start {leader}"));
    assert_eq!(with_role(&after_start, "follower").len(), 2, "{after_start}");
    assert_eq!(after_start["servers"], ready["servers"]);
    assert_eq!(ask(&mut child, "kill 4")["error"], "the servers have the numbers 1 to 3");
    assert!(child.wait().unwrap().success() && is_empty(&dir));
}

#[cfg(target_os = "linux")]
#[test]
fn a_killed_one_leaves_no_server_and_the_next_removes_only_its_files() {
    let dir = TempDir::new().unwrap();
    let [mut killed, mut living] = [(); 2].map(|()| spawn(dir.path(), &["server", "--temp"]));
    let [of_killed, of_living] = [&mut killed, &mut living].map(answer);
    let text = |state: &Value, key: &str| state[key].as_str().unwrap().to_owned();
    let foreign = dir.path().join("oxkeeper-temp-foreign");
    fs::create_dir(&foreign).unwrap();
    killed.kill().unwrap();
    killed.wait().unwrap();
    let log = Path::new(&text(&of_killed, "dir")).join("server1.log");
    wait_until("its server ends", || {
        fs::read_to_string(&log).unwrap().contains("Exiting normally")
    });
    let mut next = spawn(dir.path(), &["server", "--temp"]);
    wait_until("its files are removed", || !Path::new(&text(&of_killed, "dir")).exists());
    assert!(Path::new(&text(&of_living, "dir")).exists() && foreign.exists());
    assert!([&mut next, &mut living].iter_mut().all(|child| child.wait().unwrap().success()));
}

#[test]
fn the_options_of_a_lasting_server_are_not_said_to_be_ignored() {
    let dir = TempDir::new().unwrap();
    let port = testkit::process::free_port().unwrap().to_string();
    let args = ["server", "--port", &port, "--admin-port", "0", "--data-dir", "data"];
    let mut child =
        program(dir.path(), &args).current_dir(&dir).stdout(Stdio::piped()).spawn().unwrap();
    let lines = BufReader::new(child.stdout.take().unwrap()).lines().map(Result::unwrap);
    let log = Vec::from_iter(lines.take_while(|line| !line.contains("Listening on")));
    child.kill().unwrap();
    child.wait().unwrap();
    assert!(log.iter().any(|line| line.contains("serving clients")), "{log:?}");
    assert!(log.iter().all(|line| !line.contains("is ignored")), "{log:?}");
}
