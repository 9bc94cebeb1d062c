//! A test host: private network and mount namespaces with their own `/etc/hosts`.

use std::fs::{self, File};
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;
use testkit::poll;

use crate::common::namespaces::Namespaces;

/// Every host has its own ports.
pub const CLIENT_PORT: u16 = 2181;

pub struct Host {
    namespaces: Namespaces,
    dir: TempDir,
}

/// A server process; dropping it kills it.
pub struct Server {
    pub process: Child,
    log: PathBuf,
}

impl Host {
    /// `None`, with a note, for a user who may not create namespaces.
    pub fn new() -> Option<Self> {
        let dir = tempfile::tempdir().unwrap();
        fs::set_permissions(dir.path(), fs::Permissions::from_mode(0o755)).unwrap();
        fs::write(dir.path().join("hosts"), "127.0.0.1 localhost\n").unwrap();
        fs::write(dir.path().join("nsswitch.conf"), "hosts: files\n").unwrap();
        // Other users cannot always reach the build directory.
        File::create(dir.path().join("oxkeeper")).unwrap();
        let setup = "ip link set lo up && mount --bind hosts /etc/hosts && \
                     mount --bind nsswitch.conf /etc/nsswitch.conf && \
                     mount --bind \"$0\" oxkeeper && echo ready && exec cat";
        let namespaces = Namespaces::create(
            Command::new("unshare")
                .args(["--net", "--mount", "sh", "-c", setup, testkit::program!()])
                .current_dir(dir.path()),
        )?;
        Some(Host { namespaces, dir })
    }

    pub fn pid(&self) -> u32 {
        self.namespaces.pid()
    }

    pub fn path(&self, name: &str) -> String {
        self.dir.path().join(name).display().to_string()
    }

    /// Writes a file in place, so that a bind mount of it follows.
    pub fn write(&self, name: &str, text: &str) {
        let path = self.dir.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    fn command(&self) -> Command {
        let mut command = Command::new("nsenter");
        command.args(["--target", &self.pid().to_string(), "--net", "--mount", "--wd"]);
        command.env_remove("JVMFLAGS").env_remove("SERVER_JVMFLAGS");
        command
    }

    /// The output of a bash script that is run in the host's directory, if it succeeds.
    pub fn try_run(&self, script: &str) -> Result<String, String> {
        let output = self.command().args(["bash", "-ec", script]).output().unwrap();
        let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        if output.status.success() { Ok(text) } else { Err(text) }
    }

    pub fn run(&self, script: &str) -> String {
        self.try_run(script).unwrap_or_else(|output| panic!("{script}: {output}"))
    }

    /// Writes `zoo.cfg` with `data` as its `dataDir`. The settings are separated by blanks.
    pub fn configure(&self, settings: &str) {
        let (data, settings) = (self.path("data"), settings.replace(' ', "\n"));
        let base = format!("tickTime=2000\ninitLimit=10\nsyncLimit=5\nclientPort={CLIENT_PORT}");
        let text = format!("{base}\ndataDir={data}\n4lw.commands.whitelist=*\n{settings}\n");
        self.write("zoo.cfg", &text);
    }

    /// Starts a server through `launcher`, a command that becomes the server.
    pub fn start(&self, launcher: &str, flags: &str) -> Server {
        let mut command = self.command();
        command.args(launcher.split_whitespace()).args([&self.path("oxkeeper"), "server"]);
        self.spawn_command(command.args(flags.split_whitespace()).arg(self.path("zoo.cfg")))
    }

    /// Starts a bash script in the host's directory. Its last command should be an `exec`.
    pub fn spawn(&self, script: &str) -> Server {
        self.spawn_command(self.command().args(["bash", "-ec", script]).stdin(Stdio::null()))
    }

    fn spawn_command(&self, command: &mut Command) -> Server {
        let (file, log) = tempfile::NamedTempFile::new_in(&self.dir).unwrap().keep().unwrap();
        let process = command.stdout(file.try_clone().unwrap()).stderr(file).spawn().unwrap();
        Server { process, log }
    }

    pub fn word(&self, address: &str, word: &str) -> String {
        self.try_run(&format!("./oxkeeper 4lw {address} {CLIENT_PORT} {word}")).unwrap_or_default()
    }

    pub fn serves(&self, address: &str) -> bool {
        self.word(address, "srvr").contains("Mode: ")
    }

    pub fn accepts(&self, address: &str, port: u16) -> bool {
        self.try_run(&format!("exec 3<>/dev/tcp/{address}/{port}")).is_ok()
    }

    pub fn shell(&self, command: &str) -> String {
        self.run(&format!("./oxkeeper cli -server 127.0.0.1:{CLIENT_PORT} {command}"))
    }
}

impl Server {
    pub fn log(&self) -> String {
        fs::read_to_string(&self.log).unwrap()
    }

    /// Ends it with SIGTERM.
    pub fn stop(&mut self) {
        kill_process(Pid::from_child(&self.process), Signal::TERM).unwrap();
        poll::eventually(|| self.process.try_wait().unwrap().is_some());
    }

    /// Fails when the server ends first.
    #[track_caller]
    pub fn wait_until(&mut self, condition: impl Fn(&Server) -> bool) {
        let is_met = poll::holds_within(poll::TIMEOUT, || {
            let is_met = condition(self);
            assert!(is_met || self.process.try_wait().unwrap().is_none(), "{}", self.log());
            is_met
        });
        assert!(is_met, "{}", self.log());
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
