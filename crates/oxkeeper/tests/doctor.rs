//! `oxkeeper doctor` against real servers, healthy and broken.

use std::process::{Command, Output, Stdio};

use testkit::faults::Faults;
use testkit::java::{ServerKind, ServerOptions};

use crate::common::Ensemble;

/// Checks that can fire merely because the machine is busy with other tests.
const MACHINE_CHECKS: [&str; 6] =
    ["disk-slow", "disk-full", "fsync-slow", "memory-low", "swap", "huge-pages"];

fn doctor(args: &[&str]) -> Output {
    let mut command = Command::new(testkit::program!());
    // A generous limit: the doctor exits as soon as all servers have answered.
    command.args(["doctor", "--seconds", "60", "--admin-port", "1"]).args(args);
    command.stdin(Stdio::null()).output().expect("it runs")
}

/// The names of the checks that found something worse than a hint.
fn faults(args: &[&str]) -> Vec<String> {
    let output = doctor(&[&["--json"], args].concat());
    let text = String::from_utf8_lossy(&output.stdout);
    let report: serde_json::Value = serde_json::from_str(&text).expect("JSON");
    let findings = report["findings"].as_array().expect("a list of findings").iter();
    let heavy = findings.filter(|finding| finding["weight"] != "hint");
    let mut names: Vec<String> =
        heavy.map(|finding| finding["check"].as_str().expect("a name").to_owned()).collect();
    assert_eq!(output.status.code(), Some(i32::from(!names.is_empty())), "{text}");
    names.retain(|name| !MACHINE_CHECKS.contains(&name.as_str()));
    names
}

#[test]
fn a_standalone_server_is_healthy_until_it_is_killed() {
    let options = ServerOptions::new()
        .config("admin.enableServer", "false")
        .config("autopurge.purgeInterval", 24);
    let mut server = options.start(ServerKind::Ox).expect("a server");
    let config = server.folder().join("zoo.cfg");
    let config = config.to_str().expect("a path");
    assert_eq!(faults(&[config]), Vec::<String>::new());
    server.kill();
    assert_eq!(faults(&[config]), ["server-down"]);
}

#[test]
fn an_ensemble_is_healthy() {
    let ensemble = Ensemble::start();
    let server = |at| format!("127.0.0.1:{}", ensemble.client_port + at);
    let servers: Vec<String> = (0..3).map(server).collect();
    // The last follower may still be synchronizing.
    let mut found = Vec::new();
    let is_healthy = testkit::poll::holds_within(testkit::poll::TIMEOUT, || {
        found = faults(&[&servers.join(",")]);
        found.is_empty()
    });
    assert!(is_healthy, "{found:?}");
}

#[test]
fn a_missing_target_exits_with_code_2() {
    let output = doctor(&["no/such/zoo.cfg"]);
    assert_eq!(output.status.code(), Some(2));
    assert!(String::from_utf8_lossy(&output.stderr).contains("no/such/zoo.cfg does not exist"));
}

#[test]
fn fix_repairs_safe_faults_after_confirmation() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = |name: &str| folder.path().join(name).display().to_string();
    std::fs::create_dir(path("data")).expect("a folder");
    // Larger than any process number.
    std::fs::write(path("data/zookeeper_server.pid"), "999999999").expect("a pid file");
    let text = format!("dataDir={}\nclientPort=1\nadmin.enableServer=false\n", path("data"));
    std::fs::write(path("zoo.cfg"), text).expect("a configuration");
    assert_eq!(faults(&[&path("zoo.cfg")]), ["purge-off", "pid-file-left"]);
    // Standard input is empty, so nothing is confirmed.
    assert_eq!(doctor(&["--fix", &path("zoo.cfg")]).status.code(), Some(1));
    assert_eq!(doctor(&["--fix", "--yes", &path("zoo.cfg")]).status.code(), Some(0));
    assert_eq!(faults(&[&path("zoo.cfg")]), Vec::<String>::new());
}

#[test]
fn a_repair_that_fails_changes_nothing_and_exits_with_1() {
    let (folder, faults) = (tempfile::tempdir().unwrap(), Faults::new().unwrap());
    let folder = folder.path().canonicalize().unwrap();
    std::fs::create_dir(folder.join("data")).unwrap();
    let text =
        format!("dataDir={}/data\nclientPort=1\nadmin.enableServer=false\n", folder.display());
    std::fs::write(folder.join("zoo.cfg"), &text).unwrap();
    faults.set_capacity(0).unwrap();
    let mut command = Command::new(testkit::program!());
    command.args(["doctor", "--seconds", "60", "--fix", "--yes"]).arg(folder.join("zoo.cfg"));
    let output = command.envs(faults.variables(Some(&folder))).output().unwrap();
    assert_eq!(output.status.code(), Some(1));
    assert!(String::from_utf8_lossy(&output.stderr).contains("No space left"), "{output:?}");
    assert_eq!(std::fs::read_to_string(folder.join("zoo.cfg")).unwrap(), text);
}

#[test]
fn the_bundle_has_no_secrets() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = |name: &str| folder.path().join(name).display().to_string();
    std::fs::create_dir(path("conf")).expect("a folder");
    std::fs::create_dir(path("logs")).expect("a folder");
    let text =
        format!("dataDir={}\nclientPort=1\nssl.quorum.keyStore.password=hunter2\n", path("data"));
    std::fs::write(path("conf/zoo.cfg"), text).expect("a configuration");
    std::fs::write(path("logs/zk.out"), "started\n-DsuperDigest=hunter2\n").expect("a log");
    let bundle = path("help.tar.gz");
    let output = doctor(&["--bundle", &bundle, &path("conf/zoo.cfg")]);
    assert!(String::from_utf8_lossy(&output.stderr).contains("is written"), "{output:?}");

    let list = Command::new("tar").args(["-xzOf", &bundle]).output().expect("tar");
    let text = String::from_utf8_lossy(&list.stdout);
    assert!(text.contains("clientPort=1") && text.contains("started"), "{text}");
    assert!(!text.contains("hunter2"), "{text}");
}
