//! The scripts of `bin/` with the program itself.

mod advice;
mod cluster;
mod guide;
mod pid_file;
mod site_files;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::time::{Duration, Instant};

use tempfile::TempDir;
use testkit::process::free_port;

/// Names the folder that `jps` looks into.
const USER: &str = "oxkeeper-test";

/// The scripts of the checkout and a configuration.
struct Installed {
    folder: TempDir,
}

impl Installed {
    fn new() -> Self {
        let folder = TempDir::new().unwrap();
        for name in ["bin", "conf"] {
            fs::create_dir(folder.path().join(name)).unwrap();
        }
        let scripts = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../bin");
        for entry in fs::read_dir(scripts).unwrap() {
            let path = entry.unwrap().path();
            fs::copy(&path, folder.path().join("bin").join(path.file_name().unwrap())).unwrap();
        }
        let installed = Installed { folder };
        let port = free_port().unwrap();
        let data = installed.path("data");
        let text = format!(
            "dataDir={}\nclientPort={port}\nclientPortAddress=127.0.0.1\n\
             admin.enableServer=false\n",
            data.display()
        );
        fs::write(installed.path("conf/zoo.cfg"), text).unwrap();
        installed
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn run(&self, script: &str, words: &[&str]) -> Output {
        Command::new(self.path("bin").join(script))
            .args(words)
            .env_clear()
            .env("PATH", std::env::var_os("PATH").unwrap())
            .env("USER", USER)
            .env("OXKEEPER_BIN", env!("CARGO_BIN_EXE_oxkeeper"))
            .output()
            .unwrap()
    }

    /// Runs a script that has to succeed; what it prints.
    #[track_caller]
    fn succeed(&self, script: &str, words: &[&str]) -> String {
        let output = self.run(script, words);
        let (out, err) =
            (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
        assert!(output.status.success(), "{script} {words:?}: {out}{err}");
        out.into_owned()
    }
}

impl Drop for Installed {
    fn drop(&mut self) {
        // Stops the server that a failed test leaves.
        let _ = self.run("zkServer.sh", &["stop"]);
    }
}

fn wait_until(what: &str, mut is_so: impl FnMut() -> bool) {
    let deadline = Instant::now() + Duration::from_secs(60);
    while !is_so() {
        assert!(Instant::now() < deadline, "not in a minute: {what}");
        std::thread::sleep(Duration::from_millis(50));
    }
}

#[test]
fn a_server_is_started_found_looked_into_and_stopped() {
    let installed = Installed::new();
    assert_eq!(installed.succeed("zkServer.sh", &["start"]), "Starting zookeeper ... STARTED\n");
    wait_until("it serves", || installed.run("zkServer.sh", &["status"]).status.success());
    // What `pgrep -f QuorumPeerMain` and `ps` look at.
    let pid = fs::read_to_string(installed.path("data/zookeeper_server.pid")).unwrap();
    let command_line = format!("/proc/{pid}/cmdline");
    assert!(fs::read_to_string(&command_line).unwrap().contains("QuorumPeerMain"));
    let perf_data = format!("/tmp/hsperfdata_{USER}/{pid}");
    assert!(fs::read(&perf_data).unwrap().starts_with(b"\xca\xfe\xc0\xc0"));
    if let Ok(listed) = Command::new("jps").output() {
        let listed = String::from_utf8_lossy(&listed.stdout).into_owned();
        assert!(listed.contains(&format!("{pid} QuorumPeerMain\n")), "{listed}");
    }

    let snapshot = installed.path("data/version-2/snapshot.0");
    let snapshot = snapshot.to_str().unwrap();
    let nodes = installed.succeed("zkSnapShotToolkit.sh", &[snapshot]);
    assert!(nodes.starts_with("ZNode Details (count=5):\n----\n/\n"), "{nodes}");
    let words = [snapshot, "/", "0"];
    let sums = installed.succeed("zkSnapshotRecursiveSummaryToolkit.sh", &words);
    assert!(sums.starts_with(" /\n   children: 3\n"), "{sums}");
    let words = ["-l", snapshot, "-r", snapshot, "-b", "0", "-n", "0"];
    let comparison = installed.succeed("zkSnapshotComparer.sh", &words);
    assert!(comparison.ends_with("All layers compared.\n"), "{comparison}");
    let help = installed.succeed("zkTxnLogToolkit.sh", &["-h"]);
    assert!(help.starts_with("usage: TxnLogToolkit [-dhrvc] "), "{help}");

    assert_eq!(installed.succeed("zkServer.sh", &["stop"]), "Stopping zookeeper ... STOPPED\n");
    wait_until("it is gone", || fs::read(&command_line).map_or(true, |line| line.is_empty()));
    assert!(!Path::new(&perf_data).exists());
}

#[test]
fn an_ensemble_on_one_machine_is_started_and_stopped_as_one() {
    let installed = Installed::new();
    let mut text = format!(
        "tickTime=500\ninitLimit=60\nsyncLimit=60\ndataDir={}\nadmin.enableServer=false\n",
        installed.path("data").display()
    );
    for id in 1..=3 {
        let [quorum, election, client] = [(); 3].map(|()| free_port().unwrap());
        text += &format!("server.{id}=127.0.0.1:{quorum}:{election};127.0.0.1:{client}\n");
    }
    fs::write(installed.path("conf/zoo.cfg"), text).unwrap();

    let _stop = StopEnsemble(&installed);
    let started = installed.succeed("zk.sh", &["start"]);
    assert_eq!(started.matches("Starting zookeeper ... STARTED\n").count(), 3, "{started}");
    wait_until("one leads and two follow", || {
        let status = installed.run("zk.sh", &["status"]);
        let said = String::from_utf8_lossy(&status.stdout);
        status.status.success()
            && said.matches("Mode: leader\n").count() == 1
            && said.matches("Mode: follower\n").count() == 2
    });
    let stopped = installed.succeed("zk.sh", &["stop"]);
    assert_eq!(stopped.matches("Stopping zookeeper ... STOPPED\n").count(), 3, "{stopped}");
}

/// Leaves no server behind, however the test ends.
struct StopEnsemble<'a>(&'a Installed);

impl Drop for StopEnsemble<'_> {
    fn drop(&mut self) {
        let _ = self.0.run("zk.sh", &["stop"]);
    }
}
