//! The command line: arguments, output and exit codes.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Output, Stdio};
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;
use testkit::client::{Client, Hello};

pub fn oxkeeper(arguments: &[&str]) -> Command {
    let mut command = Command::new(testkit::program!());
    command.args(arguments).env_remove("JVMFLAGS").env_remove("SERVER_JVMFLAGS");
    command
}

fn run(arguments: &[&str]) -> Output {
    oxkeeper(arguments).output().unwrap()
}

/// Exit code, standard output and standard error.
pub fn texts(output: &Output) -> (i32, String, String) {
    let text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).unwrap();
    (output.status.code().unwrap(), text(&output.stdout), text(&output.stderr))
}

/// A server process; dropping it kills it.
pub struct Server {
    pub child: Child,
    pub port: u16,
    /// The output until it serves.
    pub start_log: String,
    pub output: BufReader<std::process::ChildStdout>,
}

impl Server {
    pub fn start(arguments: &[&str], folder: &Path) -> Self {
        // Whoever runs the tests may ignore signals, which is inherited.
        Server::start_through(&["env", "--default-signal=HUP,QUIT"], arguments, folder)
    }

    /// `launcher` is a command that sets something up, and then becomes the server.
    pub fn start_through(launcher: &[&str], arguments: &[&str], folder: &Path) -> Self {
        let server = oxkeeper(arguments);
        let mut child = Command::new(launcher[0])
            .args(&launcher[1..])
            .arg(server.get_program())
            .args(server.get_args())
            .env_remove("JVMFLAGS")
            .env_remove("SERVER_JVMFLAGS")
            .current_dir(folder)
            .stdout(Stdio::piped())
            .stderr(Stdio::inherit())
            .spawn()
            .unwrap();
        let mut output = BufReader::new(child.stdout.take().unwrap());
        let mut start_log = String::new();
        while !start_log.contains("serving clients on") {
            assert_ne!(output.read_line(&mut start_log).unwrap(), 0, "the server ended");
        }
        let address = start_log.split("serving clients on ").nth(1).unwrap();
        let port = address.split(',').next().unwrap().rsplit(':').next().unwrap();
        Server { child, port: port.parse().unwrap(), start_log, output }
    }

    pub fn signal(&mut self, signal: Signal) -> (i32, Duration) {
        let started = Instant::now();
        kill_process(Pid::from_child(&self.child), signal).unwrap();
        let code = self.child.wait().unwrap().code();
        (code.expect("an exit code, no signal"), started.elapsed())
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // The process may have exited already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

pub fn configuration(folder: &TempDir, lines: &str) -> String {
    let path = folder.path().join("zoo.cfg");
    let data = folder.path().join("data");
    std::fs::write(&path, format!("dataDir={}\n{lines}\n", data.display())).unwrap();
    path.to_str().unwrap().to_owned()
}

const LISTEN: &str = "clientPort=0\nclientPortAddress=127.0.0.1";

#[test]
fn the_version_has_javas_format() {
    let (code, out, _) = texts(&run(&["version"]));
    assert_eq!(code, 0);
    assert!(out.starts_with("Apache ZooKeeper, version 3.9.6-oxkeeper-"), "{out}");
    assert!(out.ends_with(" UTC\n"), "{out}");
    assert_eq!(texts(&run(&["version", "--short"])).1, "3.9.6\n");
    let revision = texts(&run(&["version", "--revision"])).1;
    assert!(out.contains(revision.trim_end()), "{revision}");
    let full = texts(&run(&["version", "--full"])).1;
    assert!(full.starts_with(&format!("{}, built on ", revision.trim_end())), "{full}");
}

#[test]
fn a_server_shuts_down_cleanly_on_every_stop_signal() {
    for signal in [Signal::TERM, Signal::INT, Signal::HUP] {
        let folder = tempfile::tempdir().unwrap();
        let config = configuration(&folder, LISTEN);
        let mut server = Server::start(&["server", &config], folder.path());
        let (code, took) = server.signal(signal);
        assert_eq!(code, 0);
        // The bound is generous: it only detects a hang.
        assert!(took < Duration::from_secs(10), "{took:?}");
    }
}

#[test]
fn a_server_under_nohup_outlives_its_terminal() {
    let folder = tempfile::tempdir().unwrap();
    let config = configuration(&folder, LISTEN);
    let mut server =
        Server::start_through(&["env", "--ignore-signal=HUP"], &["server", &config], folder.path());
    kill_process(Pid::from_child(&server.child), Signal::HUP).unwrap();
    let port = server.port.to_string();
    let (code, stdout, _) = texts(&run(&["4lw", "127.0.0.1", &port, "srvr"]));
    assert_eq!(code, 0);
    assert!(stdout.contains("Mode: standalone"), "{stdout}");
    assert_eq!(server.signal(Signal::TERM).0, 0);
}

#[test]
fn sigquit_does_not_stop_a_server() {
    let folder = tempfile::tempdir().unwrap();
    let mut server = Server::start(&["server", &configuration(&folder, LISTEN)], folder.path());
    kill_process(Pid::from_child(&server.child), Signal::QUIT).unwrap();
    assert!((&mut server.output).lines().any(|line| line.unwrap().contains("no thread dump")));
    assert_eq!(server.signal(Signal::TERM).0, 0);
}

#[test]
fn clients_cannot_use_the_reserved_file_descriptors() {
    let folder = tempfile::tempdir().unwrap();
    let config = configuration(&folder, &format!("{LISTEN}\nmaxClientCnxns=0\nsnapCount=20"));
    let limits = ["prlimit", "--nofile=100:256"];
    let server = Server::start_through(&limits, &["server", &config], folder.path());
    let connect = || Client::connect(([127, 0, 0, 1], server.port).into(), &Hello::default()).ok();
    let mut clients: Vec<_> = std::iter::from_fn(connect).collect();
    assert_eq!(clients.len(), 256 - 64);
    // Enough for new logs and snapshots.
    for number in 0..50 {
        clients[0].create(&format!("/n{number}"), b"", 0).unwrap();
    }
}

#[test]
fn all_forms_of_the_command_line_start_a_server() {
    let folder = tempfile::tempdir().unwrap();
    let config = configuration(&folder, LISTEN);
    let data = folder.path().join("short").to_str().unwrap().to_owned();
    for arguments in [
        vec![config.as_str()],
        vec!["server", "--main-class", "org.X", "-Xmx1g", "-Dzookeeper.snapCount=10", &config],
        vec!["server", "0", &data],
        vec!["0", &data, "1000", "5"],
    ] {
        let server = Server::start(&arguments, folder.path());
        let asked = run(&["4lw", "127.0.0.1", &server.port.to_string(), "srvr"]);
        let (code, out, _) = texts(&asked);
        assert_eq!(code, 0, "{arguments:?}");
        assert!(out.contains("Mode: standalone\n"), "{out}");
    }
}

#[test]
fn a_data_directory_is_locked_against_a_second_server() {
    let folder = tempfile::tempdir().unwrap();
    let config = configuration(&folder, LISTEN);
    let first = Server::start(&["server", &config], folder.path());
    let (code, _, err) = texts(&run(&["server", &config]));
    assert_eq!(code, 3);
    assert!(err.contains(&format!("process {}", first.child.id())), "{err}");
    assert!(err.ends_with("Unable to access datadir, exiting abnormally\n"), "{err}");
}

#[test]
fn a_port_conflict_is_reported() {
    let folder = tempfile::tempdir().unwrap();
    let config = configuration(&folder, LISTEN);
    let first = Server::start(&["server", &config], folder.path());
    let other = tempfile::tempdir().unwrap();
    let lines = format!("clientPort={}\nclientPortAddress=127.0.0.1", first.port);
    let (code, _, err) = texts(&run(&["server", &configuration(&other, &lines)]));
    assert_eq!(code, 1);
    assert!(err.contains(&format!("port {} is taken", first.port)), "{err}");
}

#[test]
fn bad_configurations_exit_with_code_2() {
    let folder = tempfile::tempdir().unwrap();
    let (code, _, err) = texts(&run(&["server", "/no/such/zoo.cfg"]));
    assert_eq!(code, 2);
    assert!(err.ends_with("Invalid config, exiting abnormally\n"), "{err}");
    let config = configuration(&folder, "clientPort=many");
    let (code, _, err) = texts(&run(&["server", &config]));
    assert_eq!(code, 2);
    assert!(err.contains("clientPort=many"), "{err}");
    let members = "initLimit=5\nsyncLimit=2\nserver.1=127.0.0.1:1:2\nserver.2=127.0.0.1:3:4\n\
                   server.3=127.0.0.1:5:6";
    let config = configuration(&folder, &format!("{LISTEN}\n{members}"));
    let (code, _, err) = texts(&run(&["server", &config]));
    assert_eq!(code, 2);
    assert!(err.contains("myid"), "the missing myid is not reported: {err}");
}

#[test]
fn an_unknown_option_is_reported() {
    let (code, _, stderr) = texts(&run(&["server", "--foo"]));
    assert_eq!(code, 2);
    assert!(stderr.contains("unknown option --foo"), "{stderr}");
}

#[test]
fn enforcing_an_unsupported_scheme_prevents_startup() {
    let folder = TempDir::new().unwrap();
    let lines = "clientPort=0\nenforce.auth.enabled=true\nenforce.auth.schemes=key\n\
                 authProvider.1=org.apache.zookeeper.server.auth.KeyAuthenticationProvider\n";
    let file = configuration(&folder, lines);
    let (code, _, stderr) = texts(&run(&["server", &file]));
    assert_eq!(code, 2);
    assert!(stderr.contains("[key]") && stderr.contains("enforce.auth.schemes"), "{stderr}");
}

#[test]
fn a_four_letter_word_to_a_closed_port_fails() {
    let (code, out, err) = texts(&run(&["4lw", "127.0.0.1", "1", "srvr"]));
    assert_eq!((code, out.as_str()), (1, ""));
    assert!(err.contains("no answer to srvr from 127.0.0.1:1"), "{err}");
}

#[test]
fn purge_prints_javas_messages() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().to_str().unwrap();
    let (code, out, _) = texts(&run(&["purge"]));
    assert_eq!(code, 1);
    assert!(out.starts_with("Usage:\nPurgeTxnLog dataLogDir [snapDir] -n count\n\tdataLogDir"));
    let (code, _, err) = texts(&run(&["purge", path, "-n", "2"]));
    assert_eq!((code, err.as_str()), (1, "count should be greater than or equal to 3\n"));
    let (code, _, err) = texts(&run(&["purge", path, "-n", "x"]));
    assert_eq!((code, err.as_str()), (1, "'x' can not be parsed to integer.\n"));
    let (code, _, err) = texts(&run(&["purge", "/no/such", "-n", "3"]));
    assert_eq!((code, err.as_str()), (1, "Path '/no/such' does not exist. \n"));
}

#[test]
fn purge_tells_an_unreadable_directory_from_a_missing_one() {
    let folder = tempfile::tempdir().unwrap();
    let purge = || texts(&run(&["purge", folder.path().to_str().unwrap(), "-n", "3"]));
    let (code, _, err) = purge();
    assert!(code == 1 && err.contains("version-2 does not exist"), "{err}");
    // Permissions would not stop root.
    std::os::unix::fs::symlink("version-2", folder.path().join("version-2")).unwrap();
    let (code, _, err) = purge();
    assert!(code == 1 && err.starts_with("cannot read "), "{err}");
}

#[test]
fn purge_fails_if_a_file_stays() {
    let mut server =
        testkit::java::ServerOptions::new().start(testkit::java::ServerKind::Ox).unwrap();
    server.kill();
    let data = server.folder().join("data").canonicalize().unwrap();
    for zxid in 1..4 {
        let copy = data.join(format!("version-2/snapshot.{zxid}"));
        std::fs::copy(data.join("version-2/snapshot.0"), copy).unwrap();
    }
    let faults = testkit::faults::Faults::new().unwrap();
    faults.refuse_removals().unwrap();
    let mut purge = Command::new(testkit::program!());
    purge.arg("purge").arg(&data).args(["-n", "3"]).envs(faults.variables(Some(&data)));
    let (code, _, err) = texts(&purge.output().unwrap());
    assert_eq!(
        (code, err),
        (1, format!("Failed to remove {}/version-2/snapshot.0\n", data.display()))
    );
}

#[test]
fn every_command_has_an_example_in_its_help() {
    let (code, out, _) = texts(&run(&["--help"]));
    assert_eq!(code, 0);
    assert!(out.contains("oxkeeper server conf/zoo.cfg"), "{out}");
    let groups = out.split("\nOptions:").next().unwrap();
    let rows = groups.lines().filter(|line| line.starts_with("  "));
    let names: Vec<&str> = rows.filter_map(|line| line.split_whitespace().next()).collect();
    assert!(names.contains(&"txnlog") && names.contains(&"doctor"), "{names:?}");
    assert_eq!(texts(&run(&["help"])).1, out);
    for name in names {
        let (code, out, _) = texts(&run(&[name, "--help"]));
        let examples = out.split("\nExample").nth(1).unwrap_or_default();
        assert_eq!(code, 0, "{name}");
        assert!(examples.contains(&format!("\n  oxkeeper {name}")), "{name}: {out}");
    }
}

/// The text of a file once `wanted` is in it.
pub fn file_with(path: &Path, wanted: &str) -> String {
    let mut text = String::new();
    let is_there = testkit::poll::holds_within(testkit::poll::TIMEOUT, || {
        text = std::fs::read_to_string(path).unwrap_or_default();
        text.contains(wanted)
    });
    assert!(is_there, "no {wanted} in {}: {text}", path.display());
    text
}

#[test]
fn the_log_file_is_rotated() {
    let folder = tempfile::tempdir().unwrap();
    let config = configuration(&folder, &format!("{LISTEN}\nadmin.serverPort=0"));
    let logs = folder.path().join("logs");
    let dir = format!("-Dzookeeper.log.dir={}", logs.display());
    let flags = [&dir, "-Dzookeeper.log.file=zk.log", "-Dzookeeper.log.maxfilesize=400"];
    let mut server = Server::start(&[&["server"], &flags[..], &[&config]].concat(), folder.path());
    assert_eq!(server.signal(Signal::TERM).0, 0);
    let read = |name: &str| std::fs::read_to_string(logs.join(name)).unwrap();
    let (before, last) = (read("zk.log.1"), read("zk.log"));
    assert!(before.len() <= 400 && last.len() <= 400, "it rolls over: {before}\n{last}");
    let text = before + &last;
    assert!(text.contains(" [myid:] - INFO  [main] - SIGTERM received"), "{text}");
}

#[test]
fn the_log_format_can_be_json() {
    let folder = tempfile::tempdir().unwrap();
    let lines = format!("{LISTEN}\nadmin.serverPort=0\nlog.format=json");
    let config = configuration(&folder, &lines);
    let log = folder.path().join("zk.log");
    let dir = format!("-Dzookeeper.log.dir={}", folder.path().display());
    let flags = ["server", &dir, "-Dzookeeper.log.file=zk.log", &config];
    let mut server = Server::start(&flags, folder.path());
    assert_eq!(server.signal(Signal::TERM).0, 0);
    for line in file_with(&log, "SIGTERM received").lines() {
        assert!(line.starts_with("{\"time\":\"20") && line.ends_with("\"}"), "{line}");
        assert!(line.contains("\",\"level\":\"") && line.contains("\"message\":\""), "{line}");
    }
}

#[test]
fn the_log_level_can_change_at_run_time() {
    let folder = tempfile::tempdir().unwrap();
    let config = configuration(&folder, &format!("{LISTEN}\nadmin.serverPort=0"));
    let log = folder.path().join("zk.log");
    let dir = format!("-Dzookeeper.log.dir={}", folder.path().display());
    let flags = ["server", &dir, "-Dzookeeper.log.file=zk.log", &config];
    let server = Server::start(&flags, folder.path());
    let started = file_with(&log, "Started AdminServer on address 127.0.0.1, port ");
    let port = started.split("Started AdminServer on address 127.0.0.1, port ").nth(1).unwrap();
    let port: u16 = port.split(' ').next().unwrap().parse().unwrap();
    assert!(http(port, "GET", "").ends_with("\r\n\r\nINFO\n"));
    assert!(http(port, "PUT", "loud").contains("send one of TRACE, DEBUG, INFO"));
    assert!(http(port, "PUT", "debug").ends_with("\r\n\r\nDEBUG\n"));
    run(&["4lw", "127.0.0.1", &server.port.to_string(), "ruok"]);
    file_with(&log, " - DEBUG [io-0] - Processing ruok command from /127.0.0.1:");
}

fn http(port: u16, method: &str, body: &str) -> String {
    testkit::http::administer(
        testkit::process::loopback(port),
        method,
        "/log_level",
        body.as_bytes(),
    )
    .to_string()
}

#[test]
fn the_audit_log_has_javas_format() {
    let folder = tempfile::tempdir().unwrap();
    let lines = format!("{LISTEN}\nadmin.serverPort=0\naudit.enable=true\nmaxSessionTimeout=60000");
    let config = configuration(&folder, &lines);
    let dir = format!("-Dzookeeper.log.dir={}", folder.path().display());
    let flags = ["server", &dir, "-Dzookeeper.auditlog.file=audit.log", &config];
    let mut server = Server::start(&flags, folder.path());
    let address = std::net::SocketAddr::from(([127, 0, 0, 1], server.port));
    let mut client = Client::connect(address, &Hello::with_timeout_ms(60_000)).unwrap();
    client.auth("digest", b"bob:pw").unwrap();
    client.create("/a", b"", 0).unwrap();
    client.create("/a/s-", b"", 3).unwrap();
    client.set_data("/a", b"1", -1).unwrap();
    assert!(client.delete("/nope", -1).is_err());
    let session = client.session_id();
    client.close_session().unwrap();
    let log = folder.path().join("audit.log");
    let who = format!("session={session}\tuser=bob,127.0.0.1\tip=127.0.0.1\toperation=");
    let deletion = "operation=ephemeralZNodeDeletionOnSessionCloseOrExpire\tznode=/a/s-0000000000";
    let text = file_with(&log, deletion);
    for line in [
        "INFO o.a.z.a.Slf4jAuditLogger: user=",
        "\toperation=serverStart\tresult=success\n",
        &format!(
            "INFO o.a.z.a.Slf4jAuditLogger: {who}create\tznode=/a\tznode_type=persistent\tresult=success\n"
        ),
        &format!(
            "{who}create\tznode=/a/s-0000000000\tznode_type=ephemeral_sequential\tresult=success\n"
        ),
        &format!("{who}setData\tznode=/a\tresult=success\n"),
        &format!("ERROR o.a.z.a.Slf4jAuditLogger: {who}delete\tznode=/nope\tresult=failure\n"),
    ] {
        assert!(text.contains(line), "{line} in {text}");
    }
    assert_eq!(server.signal(Signal::TERM).0, 0);
    file_with(&log, "\toperation=serverStop\tresult=invoked\n");
}

#[test]
fn contexts_of_format_1_are_read() {
    let home = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/contexts-1");
    let mut command = oxkeeper(&["context", "list", "--json"]);
    let (code, out, err) = texts(&command.env("XDG_CONFIG_HOME", home).output().unwrap());
    assert_eq!(code, 0, "{err}");
    let context: serde_json::Value = serde_json::from_str(&out).unwrap();
    assert_eq!(context["servers"], "zk1:2181,zk2:2181/app");
    assert_eq!(context["admin"], "http://zk1:8080");
    assert_eq!(context["user"], "alice");
    assert_eq!(context["current"], true);
}
