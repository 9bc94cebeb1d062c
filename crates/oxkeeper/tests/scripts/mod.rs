//! The scripts in `bin/`, run against the real binary.

mod advice;
mod cluster;
mod full_disk;
mod guide;
mod pid_file;
mod site_files;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use tempfile::TempDir;
use testkit::poll::wait_until;
use testkit::process::free_port;

/// Determines the directory that `jps` reads.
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

    fn run(&self, script: &str, args: &[&str]) -> Output {
        Command::new(self.path("bin").join(script))
            .args(args)
            .env_clear()
            .env("PATH", std::env::var_os("PATH").unwrap())
            .env("USER", USER)
            .env("OXKEEPER_BIN", testkit::program!())
            .output()
            .unwrap()
    }

    /// Runs a script that must succeed, and returns its output.
    #[track_caller]
    fn succeed(&self, script: &str, args: &[&str]) -> String {
        let output = self.run(script, args);
        let (out, err) =
            (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
        assert!(output.status.success(), "{script} {args:?}: {out}{err}");
        out.into_owned()
    }
}

impl Drop for Installed {
    fn drop(&mut self) {
        // Stops the server that a failed test leaves.
        let _ = self.run("zkServer.sh", &["stop"]);
    }
}

#[test]
fn the_scripts_start_list_inspect_and_stop_a_server() {
    let installed = Installed::new();
    assert_eq!(installed.succeed("zkServer.sh", &["start"]), "Starting zookeeper ... STARTED\n");
    wait_until("it serves", || installed.run("zkServer.sh", &["status"]).status.success());
    // What `pgrep -f QuorumPeerMain` and `ps` look at.
    let pid = fs::read_to_string(installed.path("data/zookeeper_server.pid")).unwrap();
    let command_line = format!("/proc/{pid}/cmdline");
    assert!(fs::read_to_string(&command_line).unwrap().contains("QuorumPeerMain"));
    let perf_data = format!("/tmp/hsperfdata_{USER}/{pid}");
    assert!(fs::read(&perf_data).unwrap().starts_with(b"\xca\xfe\xc0\xc0"));
    if testkit::java::has_program("jps") {
        let listed = Command::new("jps").output().unwrap();
        let listed = String::from_utf8_lossy(&listed.stdout).into_owned();
        assert!(listed.contains(&format!("{pid} QuorumPeerMain\n")), "{listed}");
    }

    let snapshot = installed.path("data/version-2/snapshot.0");
    let snapshot = snapshot.to_str().unwrap();
    let nodes = installed.succeed("zkSnapShotToolkit.sh", &[snapshot]);
    assert!(nodes.starts_with("ZNode Details (count=5):\n----\n/\n"), "{nodes}");
    let args = [snapshot, "/", "0"];
    let sums = installed.succeed("zkSnapshotRecursiveSummaryToolkit.sh", &args);
    assert!(sums.starts_with(" /\n   children: 3\n"), "{sums}");
    let args = ["-l", snapshot, "-r", snapshot, "-b", "0", "-n", "0"];
    let comparison = installed.succeed("zkSnapshotComparer.sh", &args);
    assert!(comparison.ends_with("All layers compared.\n"), "{comparison}");
    let help = installed.succeed("zkTxnLogToolkit.sh", &["-h"]);
    assert!(help.starts_with("usage: TxnLogToolkit [-dhrvc] "), "{help}");

    assert_eq!(installed.succeed("zkServer.sh", &["stop"]), "Stopping zookeeper ... STOPPED\n");
    wait_until("it is gone", || fs::read(&command_line).map_or(true, |line| line.is_empty()));
    assert!(!Path::new(&perf_data).exists());
}

#[test]
fn zk_sh_starts_and_stops_a_local_ensemble() {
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
        let printed = String::from_utf8_lossy(&status.stdout);
        status.status.success()
            && printed.matches("Mode: leader\n").count() == 1
            && printed.matches("Mode: follower\n").count() == 2
    });

    // The server that is down is started first, and the other two are stopped only after a yes.
    let third = installed.path("data/3/zoo.cfg");
    installed.succeed("zkServer.sh", &["stop", third.to_str().unwrap()]);
    let restarted = installed.succeed("zk.sh", &["restart"]);
    assert!(restarted.starts_with("server.3 (127.0.0.1): Starting zookeeper"), "{restarted}");
    assert_eq!(restarted.matches("Yes: without server").count(), 2, "{restarted}");
    assert_eq!(restarted.matches("Healthy for").count(), 3, "{restarted}");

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
