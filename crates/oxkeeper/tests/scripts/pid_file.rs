//! `zkServer.sh` trusts a pid file only as far as it names the server.

use std::fs;
use std::process::Command;

use super::Installed;

const STARTED: &str = "Starting zookeeper ... STARTED\n";

#[test]
fn a_process_that_is_not_the_server_is_left_alone() {
    let installed = Installed::new();
    let file = installed.path("data/zookeeper_server.pid");
    fs::create_dir(installed.path("data")).unwrap();
    // It mentions the configuration, as an editor would.
    let mut other = Command::new("tail");
    let mut other = other.args(["-n0", "-f"]).arg(installed.path("conf/zoo.cfg")).spawn().unwrap();
    let mut outputs = Vec::new();
    for text in [format!("{}\r\n", other.id()), String::new(), "soon".to_owned()] {
        fs::write(&file, text).unwrap();
        outputs.push(installed.run("zkServer.sh", &["stop"]));
    }
    fs::write(&file, other.id().to_string()).unwrap();
    let started = installed.run("zkServer.sh", &["start"]);
    let has_survived = other.try_wait().unwrap().is_none();
    other.kill().unwrap();
    other.wait().unwrap();
    assert!(has_survived);
    assert_eq!(String::from_utf8_lossy(&started.stdout), STARTED);
    for output in outputs {
        let printed = String::from_utf8_lossy(&output.stdout);
        assert!(output.status.success() && printed.contains("no zookeeper to stop"), "{printed}");
    }
}

#[test]
fn a_server_that_does_not_exit_is_not_reported_as_stopped() {
    let installed = Installed::new();
    fs::write(installed.path("conf/java.env"), "OXKEEPER_STOP_TIMEOUT=1\n").unwrap();
    assert_eq!(installed.succeed("zkServer.sh", &["start"]), STARTED);
    let file = installed.path("data/zookeeper_server.pid");
    let pid = fs::read_to_string(&file).unwrap();
    let signal =
        |name| assert!(Command::new("kill").args([name, pid.as_str()]).status().unwrap().success());
    signal("-STOP");
    let output = installed.run("zkServer.sh", &["restart"]);
    signal("-CONT");
    assert_eq!(String::from_utf8_lossy(&output.stdout), "Stopping zookeeper ... FAILED TO STOP\n");
    assert!(!output.status.success() && file.exists());
}

#[test]
fn the_scripts_run_in_posix_mode() {
    let installed = Installed::new();
    for shell in [&["sh"][..], &["bash", "--posix"]] {
        let output = Command::new(shell[0])
            .args(&shell[1..])
            .args(["zkServer.sh", "restart"])
            .current_dir(installed.path("bin"))
            .env("OXKEEPER_BIN", testkit::program!())
            .output()
            .unwrap();
        assert!(String::from_utf8_lossy(&output.stdout).ends_with(STARTED), "{output:?}");
    }
}
