//! Checks a user's first steps with the Windows archive.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use tempfile::TempDir;
use testkit::process::free_port;
use xshell::{Shell, cmd};

use super::wine::Wine;

/// For a server to start, seconds. Usually it takes one.
const START_MAX: Duration = Duration::from_secs(60);

/// Unpacks the archive, starts, queries and stops a server, and checks its files.
pub fn archive(sh: &Shell, archive: &Path, name: &str) -> Result<()> {
    let temp = TempDir::new().context("cannot make a temporary folder")?;
    // As in "Program Files".
    let folder = sh.create_dir(temp.path().join("a folder"))?;
    cmd!(sh, "tar -xzf {archive} -C {folder}").run()?;
    let installed = Installed { root: folder.join(name), port: free_port()?, wine: Wine::new()? };
    installed.configure()?;
    installed.try_out()?;
    println!("dist: started, asked and stopped a server of {}", archive.display());
    Ok(())
}

struct Installed {
    root: PathBuf,
    port: u16,
    wine: Wine,
}

impl Installed {
    fn configure(&self) -> Result<()> {
        let sample = fs::read_to_string(self.root.join("conf/zoo_sample.cfg"))
            .context("the archive has no conf/zoo_sample.cfg")?;
        let text = sample
            .replace("dataDir=/var/lib/zookeeper", "dataDir=C:\\\\zookeeper data")
            .replace("clientPort=2181", &format!("clientPort={}", self.port));
        let text = format!("{text}\nclientPortAddress=127.0.0.1\nadmin.enableServer=false\n");
        fs::write(self.root.join("conf/zoo.cfg"), text).context("cannot write zoo.cfg")
    }

    fn try_out(&self) -> Result<()> {
        let server = self.start()?;
        self.shell(&["create", "/a", "two words"], "Created /a")?;
        self.look_at_files()?;
        let said = self.stop(server)?;
        ensure!(said.contains("Exiting normally"), "zkServer.cmd was stopped, and said {said:?}");

        let mut server = self.start()?;
        self.shell(&["get", "/a"], "two words")?;
        self.shell(&["create", "/b", "durable"], "Created /b")?;
        self.wine.kill_all()?;
        server.wait()?;

        let server = self.start()?;
        self.shell(&["get", "/b"], "durable")?;
        self.stop(server).map(drop)
    }

    /// Starts a server and waits until it serves.
    fn start(&self) -> Result<Child> {
        let mut command = self.script("zkServer.cmd", &[])?;
        // Ctrl-C cannot be sent here, so closing its input is the signal to stop.
        command.env("OXKEEPER_ENDS_WITH_PARENT", "1").stdin(Stdio::piped());
        let mut server = command.spawn().context("cannot run wine")?;
        let start = Instant::now();
        while self.shell(&["ls", "/"], "zookeeper]").is_err() {
            if start.elapsed() > START_MAX || server.try_wait()?.is_some() {
                bail!("zkServer.cmd does not come to serve; it said:\n{}", self.stop(server)?);
            }
        }
        Ok(server)
    }

    /// Stops a server and returns its output.
    fn stop(&self, mut server: Child) -> Result<String> {
        drop(server.stdin.take());
        let status = server.wait()?;
        let said = self.output_of("zkServer.cmd")?;
        ensure!(status.success(), "zkServer.cmd ended with {status} and said:\n{said}");
        Ok(said)
    }

    fn look_at_files(&self) -> Result<()> {
        let (log, snapshot) =
            (r"C:\zookeeper data\version-2\log.1", r"C:\zookeeper data\version-2\snapshot.0");
        self.expect("zkTxnLogToolkit.cmd", &[log], "create /a,two words,")?;
        self.expect("zkSnapShotToolkit.cmd", &[snapshot], "/zookeeper/quota\n")?;
        let words = ["-l", snapshot, "-r", snapshot, "-b", "1", "-n", "1"];
        self.expect("zkSnapshotComparer.cmd", &words, "All layers compared.")?;
        let words = [snapshot, "/", "2"];
        self.expect("zkSnapshotRecursiveSummaryToolkit.cmd", &words, "-- /zookeeper\n")
    }

    fn shell(&self, words: &[&str], wanted: &str) -> Result<()> {
        let server = format!("127.0.0.1:{}", self.port);
        self.expect("zkCli.cmd", &[&["-server", &server], words].concat(), wanted)
    }

    /// Runs a script that has to succeed and to print the expected text, on either stream.
    fn expect(&self, script: &str, words: &[&str], wanted: &str) -> Result<()> {
        let status = self.script(script, words)?.status().context("cannot run wine")?;
        let said = self.output_of(script)?;
        ensure!(
            status.success() && said.contains(wanted),
            "{script} {words:?} should say {wanted:?}; it ended with {status} and said:\n{said}"
        );
        Ok(())
    }

    fn script(&self, name: &str, words: &[&str]) -> Result<Command> {
        let script = format!(r"bin\{name}");
        let words = [&[script.as_str()], words].concat();
        self.wine.command(&self.root, &words, &self.root.join(name))
    }

    /// A script's output on both streams.
    fn output_of(&self, script: &str) -> Result<String> {
        let bytes = fs::read(self.root.join(script)).context("it did not run")?;
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    }
}
