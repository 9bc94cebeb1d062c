//! A child process that reads commands and writes reports, one on each line.

use std::io::{BufRead as _, BufReader, Write as _};
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use testkit::java::{interop_dir, java_class_path, workspace_root};

/// Dropping it kills the process.
pub struct Program {
    name: &'static str,
    child: Child,
    input: ChildStdin,
    lines: Receiver<String>,
}

impl Program {
    pub fn start(name: &'static str, mut command: Command) -> Result<Self> {
        let child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn();
        let mut child = child.with_context(|| format!("cannot start {name}: {command:?}"))?;
        let (input, output) = child.stdin.take().zip(child.stdout.take()).context("no pipes")?;
        let (sender, lines) = channel();
        thread::spawn(move || {
            BufReader::new(output).lines().map_while(Result::ok).try_for_each(|it| sender.send(it))
        });
        Ok(Program { name, child, input, lines })
    }

    pub fn send(&mut self, line: &str) -> Result<()> {
        let sent = self.input.write_all(format!("{line}\n").as_bytes());
        sent.with_context(|| format!("{} has ended", self.name))
    }

    /// The next line, if one arrives in time.
    pub fn poll(&self, timeout: Duration) -> Result<Option<String>> {
        match self.lines.recv_timeout(timeout) {
            Err(RecvTimeoutError::Disconnected) => bail!("{} has ended", self.name),
            received => Ok(received.ok()),
        }
    }

    pub fn receive(&self, timeout: Duration) -> Result<String> {
        self.poll(timeout)?.with_context(|| format!("{} is silent for {timeout:?}", self.name))
    }

    pub fn expect(&self, expected: &str, timeout: Duration) -> Result<()> {
        let line = self.receive(timeout)?;
        ensure!(line == expected, "{} reports '{line}' instead of '{expected}'", self.name);
        Ok(())
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        // Fails only for a process that has ended already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Runs a class of `interop/failover`. Its log is off, because that would mix with the reports.
pub fn java(class: &str) -> Result<Command> {
    let built = interop_dir().join("failover");
    let class_path = format!("{0}/classes:{0}/lib/*:{1}", built.display(), java_class_path()?);
    let mut command = Command::new("java");
    command.args(["-Xmx256m", "-Doxkeeper.interop.log=OFF", "-Dzookeeper.sasl.client=false"]);
    command.args(["-cp", &class_path, class]);
    Ok(command)
}

pub fn c_client() -> Command {
    Command::new(interop_dir().join("failover/c_client"))
}

pub fn kazoo() -> Command {
    let mut command = Command::new(interop_dir().join("kazoo/venv/bin/python"));
    command.arg(workspace_root().join("interop/failover/kazoo_client.py"));
    command
}
