//! What an operator does first with the archive or the package, with each text compared.

use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use tempfile::TempDir;
use testkit::process::free_port;
use xshell::{Shell, cmd};

use super::layout::{CONF, SAMPLES};
use crate::install::create_and_read_a_node;

const START_TIMEOUT: Duration = Duration::from_secs(60);

/// What would make the scripts act on something else than the unpacked folder.
const FOREIGN_ENV: &[&str] = &[
    "CLIENT_JVMFLAGS",
    "JMXDISABLE",
    "JMXPORT",
    "JVMFLAGS",
    "OXKEEPER_BIN",
    "SERVER_JVMFLAGS",
    "ZK_CLIENT_HEAP",
    "ZK_SERVER_HEAP",
    "ZOOCFG",
    "ZOOCFGDIR",
    "ZOOPIDFILE",
    "ZOO_DATADIR_AUTOCREATE_DISABLE",
    "ZOO_LOG_FILE",
];

/// Unpacks the archive, then starts, queries and stops its server.
pub fn archive(sh: &Shell, archive: &Path, name: &str) -> Result<()> {
    let temp = TempDir::new()?;
    let _in_temp = sh.push_dir(temp.path());
    cmd!(sh, "tar -xzf {archive}").run()?;
    let folder = temp.path().join(name);
    fs::copy(folder.join("conf/zoo_sample.cfg"), folder.join("conf/zoo.cfg"))
        .context("the archive has no conf/zoo_sample.cfg")?;
    for name in ["deploy/monitoring/alerts.yml", "deploy/monitoring/dashboard.json"] {
        ensure!(folder.join(name).is_file(), "the archive has no {name}");
    }
    let installed =
        Installed { scripts: folder.join("bin"), programs: None, root: folder, port: free_port()? };
    installed.start_use_and_stop("/var/lib/zookeeper")?;
    println!("dist: started, asked and stopped a server of {}", archive.display());
    Ok(())
}

/// The same with the files of the package, in a folder instead of the machine's root.
pub fn package(sh: &Shell, package: &Path) -> Result<()> {
    let temp = TempDir::new()?;
    let _in_temp = sh.push_dir(temp.path());
    let root = sh.create_dir("root")?;
    cmd!(sh, "ar x {package}").run()?;
    cmd!(sh, "tar -xzf data.tar.gz -C {root}").run()?;
    // As the first installation does.
    for name in ["zoo.cfg", "zookeeper-env.sh"] {
        sh.copy_file(root.join(SAMPLES).join(name), root.join(CONF).join(name))?;
    }
    let installed = Installed {
        scripts: root.join("usr/share/zookeeper/bin"),
        programs: Some(root.join("usr/bin")),
        root,
        port: free_port()?,
    };
    installed.start_use_and_stop("/var/lib/zookeeper")?;
    println!("dist: started, asked and stopped a server of {}", package.display());
    Ok(())
}

const GONE: &str = "Error contacting service. It is probably not running.\n";

/// An unpacked distribution. Dropping it stops its server.
struct Installed {
    root: PathBuf,
    scripts: PathBuf,
    /// Where the program is, if the scripts have to find it on the PATH.
    programs: Option<PathBuf>,
    port: u16,
}

impl Installed {
    fn start_use_and_stop(&self, data_dir: &str) -> Result<()> {
        self.configure(data_dir)?;
        let status = self.status_line();
        self.expect("status", 1, &format!("{status}{GONE}"))?;
        self.expect("start", 0, "Starting zookeeper ... STARTED\n")?;
        self.wait_until_serving()?;
        let pid = self.pid()?;
        let again = format!("Starting zookeeper ... already running as process {pid}.\n");
        self.expect("start", 1, &again)?;
        self.expect("status", 0, &format!("{status}Mode: standalone\n"))?;
        self.create_and_read_a_node()?;
        self.expect("stop", 0, "Stopping zookeeper ... STOPPED\n")?;
        self.expect("status", 1, &format!("{status}{GONE}"))?;
        ensure!(!self.out_file()?.is_empty(), "the .out file is empty");
        Ok(())
    }

    /// Moves the data below the root, and to a free port.
    fn configure(&self, data_dir: &str) -> Result<()> {
        let file = self.scripts.join("../conf/zoo.cfg");
        let text = fs::read_to_string(&file).context("the distribution has no zoo.cfg")?;
        let changed = text
            .replace(&format!("dataDir={data_dir}"), &format!("dataDir={}", self.data().display()))
            .replace("clientPort=2181", &format!("clientPort={}", self.port));
        ensure!(
            changed.contains(&format!("{}", self.port)) && changed.contains("data\n"),
            "the configuration has no dataDir={data_dir} or clientPort to change"
        );
        // A test server must not be reachable from other machines.
        let text = format!("{changed}\nclientPortAddress=127.0.0.1\nadmin.enableServer=false\n");
        fs::write(&file, text).context("cannot write zoo.cfg")
    }

    fn data(&self) -> PathBuf {
        self.root.join("data")
    }

    fn logs(&self) -> PathBuf {
        self.root.join("logs")
    }

    fn status_line(&self) -> String {
        format!("Client port found: {}. Client address: 127.0.0.1. Client SSL: false.\n", self.port)
    }

    fn script(&self, word: &str) -> Command {
        self.script_named("zkServer.sh", &[word])
    }

    fn script_named(&self, name: &str, words: &[&str]) -> Command {
        let mut command = Command::new(self.scripts.join(name));
        command.args(words).current_dir(&self.root).env("ZOO_LOG_DIR", self.logs());
        for name in FOREIGN_ENV {
            command.env_remove(name);
        }
        if let Some(programs) = &self.programs {
            let mut path = OsString::from(programs);
            path.push(":");
            path.push(std::env::var_os("PATH").unwrap_or_default());
            command.env("PATH", path);
        }
        command
    }

    /// Runs a subcommand and compares its output on both streams, and its exit code.
    fn expect(&self, word: &str, code: i32, stdout: &str) -> Result<()> {
        let output = self.script(word).output().context("cannot run zkServer.sh")?;
        let said = String::from_utf8_lossy(&output.stdout);
        let stderr = String::from_utf8_lossy(&output.stderr);
        let scripts = self.scripts.display();
        let expected_stderr =
            format!("ZooKeeper JMX enabled by default\nUsing config: {scripts}/../conf/zoo.cfg\n");
        ensure!(
            output.status.code() == Some(code) && said == stdout && stderr == expected_stderr,
            "zkServer.sh {word}: wanted code {code}, {stdout:?} and {expected_stderr:?}; got {}, {said:?} \
             and {stderr:?}; the server said:\n{}",
            output.status,
            self.out_file().unwrap_or_default()
        );
        Ok(())
    }

    fn create_and_read_a_node(&self) -> Result<()> {
        let server = format!("127.0.0.1:{}", self.port);
        create_and_read_a_node(|| self.script_named("zkCli.sh", &["-server", &server]))
    }

    /// STARTED means that the process exists; on a busy machine it may serve a little later.
    fn wait_until_serving(&self) -> Result<()> {
        let deadline = Instant::now() + START_TIMEOUT;
        while Instant::now() < deadline {
            if self.script("status").output()?.status.success() {
                return Ok(());
            }
        }
        anyhow::bail!("the server does not come to serve:\n{}", self.out_file()?)
    }

    fn pid(&self) -> Result<String> {
        let file = self.data().join("zookeeper_server.pid");
        fs::read_to_string(&file).with_context(|| format!("cannot read {}", file.display()))
    }

    /// What the server printed.
    fn out_file(&self) -> Result<String> {
        let mut text = String::new();
        for entry in fs::read_dir(self.logs()).context("there is no logs folder")? {
            let path = entry?.path();
            if path.extension().is_some_and(|ending| ending == "out") {
                text += &fs::read_to_string(&path)?;
            }
        }
        Ok(text)
    }
}

impl Drop for Installed {
    fn drop(&mut self) {
        // After a good run there is nothing to stop, and the script reports that.
        let _ = self.script("stop").output();
    }
}
