//! The commands as processes, against real servers.
#![cfg(unix)]

mod backup;
#[cfg(target_os = "linux")]
mod points;
mod replaced;
mod restore;
#[cfg(target_os = "linux")]
mod retention;
mod s3;
mod s3_mock;
mod undelete;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use conformance::dump;
use proto::{Acl, Zxid};
use serde_json::Value;
use tempfile::TempDir;
use testkit::client::{Client, Hello};
use testkit::java::{ServerKind, ServerOptions, ox_binary};
use testkit::poll::eventually;
use testkit::process::{ServerProcess, free_port};

/// Only a failing test waits this long.
const TIMEOUT: Duration = Duration::from_secs(90);
/// Test clients send no pings.
const SESSION_TIMEOUT_MS: i32 = 600_000;
/// Of `super:secret`.
const SUPER_DIGEST: &str = "super:lK75jTNcA+U9vtVEw5vB51mj/w4=";

/// A working directory and an environment for commands.
struct Shell {
    dir: TempDir,
    env: Vec<(&'static str, String)>,
}

impl Shell {
    fn new() -> Self {
        let env = vec![("OXKEEPER_AUTH", "digest:operator:secret".to_owned())];
        Shell { dir: tempfile::tempdir().unwrap(), env }
    }

    /// Starts a server on the directory `name`, and makes it the one that commands use.
    fn start(&mut self, name: &str, options: ServerOptions) -> ServerProcess {
        let port = free_port().unwrap();
        let options = options
            .data_dir(self.path(name))
            .property("zookeeper.admin.enableServer", true)
            .property("zookeeper.DigestAuthenticationProvider.superDigest", SUPER_DIGEST)
            .config("maxSessionTimeout", SESSION_TIMEOUT_MS)
            .config("admin.serverAddress", "127.0.0.1")
            .config("admin.serverPort", port);
        let server = options.start(ServerKind::Ox).unwrap();
        eventually(|| std::net::TcpStream::connect(("127.0.0.1", port)).is_ok());
        self.env.push(("OXKEEPER_ADMIN", format!("127.0.0.1:{port}")));
        self.env.push(("OXKEEPER_SERVERS", server.connect_string()));
        server
    }

    /// `line` is split at spaces.
    fn command(&self, line: &str) -> Command {
        let mut command = Command::new(ox_binary().unwrap());
        command.args(line.split(' ')).current_dir(&self.dir).stdin(Stdio::null());
        command.env_clear().envs(self.env.clone()).env("XDG_STATE_HOME", self.path("state"));
        command
    }

    /// Standard output of a command that must succeed.
    #[track_caller]
    fn run(&self, line: &str) -> String {
        let output = self.command(line).output().unwrap();
        assert!(output.status.success(), "{line}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    #[track_caller]
    fn json(&self, line: &str) -> Value {
        serde_json::from_str(&self.run(&format!("{line} --json"))).unwrap()
    }

    #[track_caller]
    fn fails(&self, line: &str, message: &str) {
        let output = self.command(line).output().unwrap();
        assert_eq!(output.status.code(), Some(1), "{line}: {output:?}");
        assert!(String::from_utf8_lossy(&output.stderr).contains(message), "{line}: {output:?}");
    }

    /// Starts a command whose standard error is appended to the file `errors`.
    fn spawn(&self, line: &str) -> Running {
        let errors = File::options().create(true).append(true).open(self.path("errors")).unwrap();
        Running(self.command(line).stdout(Stdio::null()).stderr(errors).spawn().unwrap())
    }

    /// Waits until a backup that follows has the transaction.
    #[track_caller]
    fn await_backup(&self, location: &str, zxid: Zxid) {
        let deadline = Instant::now() + TIMEOUT;
        loop {
            let listed = self.command(&format!("backup list --json {location}")).output().unwrap();
            let json: Value = serde_json::from_slice(&listed.stdout).unwrap_or_default();
            let range = json["ranges"].as_array().and_then(|ranges| ranges.last());
            if range.map(|range| zxid_in(&range["last_zxid"])) >= Some(zxid) {
                return;
            }
            let errors = fs::read_to_string(self.path("errors"));
            assert!(Instant::now() < deadline, "no {zxid} in {listed:?}: {errors:?}");
            sleep(Duration::from_millis(200));
        }
    }

    /// What a server has after a restore with these options.
    #[track_caller]
    fn restored(&self, options: &str) -> dump::Tree {
        let dir = tempfile::tempdir_in(&self.dir).unwrap();
        self.run(&format!("restore {options} --data-dir {}", dir.path().display()));
        let server = ServerOptions::new().data_dir(dir.path()).start(ServerKind::Ox).unwrap();
        tree(&mut connect(server.client_addr()))
    }

    /// A request to the admin port of the last server.
    fn curl(&self, route: &str) -> Command {
        let (_, admin) = self.env.iter().rfind(|(name, _)| *name == "OXKEEPER_ADMIN").unwrap();
        let mut curl = Command::new("curl");
        curl.args(["-fs", "--noproxy", "*", "-H", "Authorization: digest super:secret"]);
        curl.arg(format!("http://{admin}{route}"));
        curl
    }

    fn get(&self, route: &str) -> String {
        String::from_utf8_lossy(&self.curl(route).output().unwrap().stdout).into_owned()
    }

    fn await_admin(&self) {
        eventually(|| self.get("/backup/status").contains("applied"));
    }

    /// Runs commands on that machine, with their backup in the directory `disk`.
    #[cfg(target_os = "linux")]
    fn run_on(&mut self, machine: &testkit::faults::Faults, disk: &str) {
        self.env
            .extend(machine.variables(Some(&self.dir.path().canonicalize().unwrap().join(disk))));
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }
}

#[cfg(target_os = "linux")]
fn server_on(machine: &testkit::faults::Faults) -> ServerOptions {
    let variables = machine.variables(None).into_iter();
    variables.fold(ServerOptions::new(), |options, (name, value)| options.env(name, value))
}

fn connect(server: SocketAddr) -> Client {
    let mut client = Client::connect(server, &Hello::with_timeout_ms(SESSION_TIMEOUT_MS)).unwrap();
    client.auth("digest", b"super:secret").unwrap();
    client
}

/// Without the servers' own nodes.
fn tree(client: &mut Client) -> dump::Tree {
    let mut tree = dump::tree(client).unwrap();
    tree.retain(|path, _| !path.starts_with("/zookeeper"));
    tree
}

/// What an online restore brings back: data, ACL and the number of changes of the children.
type Content = (Option<Vec<u8>>, Vec<Acl>, i32);

fn contents(client: &mut Client, root: &str) -> BTreeMap<String, Content> {
    let below = tree(client).into_iter().filter(|(path, _)| path.starts_with(root));
    below.map(|(path, node)| (path, (node.data, node.acl, node.stat.cversion))).collect()
}

/// Creates the nodes, each with its path as data.
fn create(client: &mut Client, paths: &str) -> Zxid {
    paths.split(' ').for_each(|path| drop(client.create(path, path.as_bytes(), 0).unwrap()));
    client.last_zxid()
}

fn zxid_in(json: &Value) -> Zxid {
    Zxid::parse(json.as_str().unwrap()).unwrap()
}

/// Names and contents.
fn files(dir: &Path) -> BTreeMap<String, Vec<u8>> {
    let read = |path: PathBuf| {
        (path.file_name().unwrap().to_str().unwrap().to_owned(), fs::read(&path).unwrap())
    };
    fs::read_dir(dir).unwrap().map(|entry| read(entry.unwrap().path())).collect()
}

/// Whether the Java server is installed.
fn has_java(test: &str) -> bool {
    let found = testkit::java::java_class_path();
    found.inspect_err(|why| testkit::java::skip(test, why)).is_ok()
}

/// A process that is killed with SIGKILL when it is dropped.
struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ = (self.0.kill(), self.0.wait());
    }
}
