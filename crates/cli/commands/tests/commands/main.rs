//! The commands as processes, against a real server.
#![cfg(unix)]

mod changes;
mod config;
mod last_moment;
mod limit;
mod lock;
mod nodes;
mod protection;
mod services;
mod subtrees;
#[cfg(target_os = "linux")]
mod supervision;
mod tools;
mod top;

use std::ffi::OsStr;
use std::fs::{self, File};
use std::path::PathBuf;
use std::process::{Child, Command, Output, Stdio};
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use tempfile::TempDir;
use testkit::java::{ServerKind, ServerOptions, ox_binary};
use testkit::poll::eventually;
use testkit::process::ServerProcess;

/// Only a failing test waits this long.
const TIMEOUT: Duration = Duration::from_secs(60);

/// A server, and a working directory for the commands.
struct Fixture {
    server: ServerProcess,
    dir: TempDir,
}

impl Fixture {
    fn new() -> Self {
        let options =
            ServerOptions::new().config("tickTime", 500).property("zookeeper.enforceQuota", true);
        let server = options.config("maxSessionTimeout", 60_000).start(ServerKind::Ox).unwrap();
        Fixture { server, dir: tempfile::tempdir().unwrap() }
    }

    /// `line` is split at spaces. Whatever follows ` :: ` becomes one last argument.
    fn command(&self, line: &str) -> Command {
        let (words, last) = line.split_once(" :: ").map_or((line, None), |(a, b)| (a, Some(b)));
        let mut command = self.environment(ox_binary().unwrap());
        command.args(words.split(' ')).args(last);
        command
    }

    fn environment(&self, program: impl AsRef<OsStr>) -> Command {
        let mut command = Command::new(program);
        command.current_dir(&self.dir).stdin(Stdio::null()).env("OX", ox_binary().unwrap());
        command.env("OXKEEPER_SERVERS", self.server.connect_string()).env_remove("OXKEEPER_AUTH");
        command.env("XDG_STATE_HOME", self.path("state"));
        command
    }

    /// Standard output of a command that must succeed.
    #[track_caller]
    fn run(&self, line: &str) -> String {
        stdout(self.command(line).output().unwrap())
    }

    /// Runs a shell script, in which `$OX` is the program and `zk` its shell.
    #[track_caller]
    fn sh(&self, script: &str) -> String {
        let script = format!(r#"zk() {{ "$OX" cli -server "$OXKEEPER_SERVERS" "$@"; }}; {script}"#);
        stdout(self.environment("sh").args(["-ec", &script]).output().unwrap())
    }

    #[track_caller]
    fn fails(&self, line: &str, code: i32, message: &str) {
        let output = self.command(line).output().unwrap();
        assert_eq!(output.status.code(), Some(code), "{line}: {output:?}");
        assert!(String::from_utf8_lossy(&output.stderr).contains(message), "{line}: {output:?}");
    }

    /// Starts a command whose standard output goes to the file `name`.
    fn spawn(&self, name: &str, line: &str) -> Running {
        Running(self.command(line).stdout(File::create(self.path(name)).unwrap()).spawn().unwrap())
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap_or_default()
    }

    #[track_caller]
    fn await_file(&self, name: &str, ending: &str) {
        eventually(|| self.read(name).ends_with(ending));
    }

    #[track_caller]
    fn await_contenders(&self, path: &str, count: usize) {
        eventually(|| self.run(&format!("lock --json --status {path}")).lines().count() == count);
    }
}

#[track_caller]
fn stdout(output: Output) -> String {
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// A process that is killed at the end of the test.
struct Running(Child);

impl Running {
    fn signal(&self, signal: Signal) {
        kill(Pid::from_raw(self.0.id().cast_signed()), signal).unwrap();
    }

    #[track_caller]
    fn exit_code(&mut self) -> Option<i32> {
        eventually(|| self.0.try_wait().unwrap().is_some());
        self.0.wait().unwrap().code()
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = (self.0.kill(), self.0.wait());
    }
}
