//! `oxkeeper ensemble`, driven through its standard input and output.

pub mod namespaces;

use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdin, Command, ExitStatus, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::thread;
use std::time::Duration;

use tempfile::TempDir;
use testkit::process::free_port;

/// Generous: the machine may be busy with other tests.
pub const TIMEOUT: Duration = Duration::from_secs(60);

/// The command and its three servers. Dropping it stops them.
pub struct Ensemble {
    process: Child,
    input: ChildStdin,
    /// Its output.
    pub lines: Receiver<String>,
    /// The first of three ports in a row.
    pub client_port: u16,
    _folder: TempDir,
}

impl Ensemble {
    pub fn start() -> Self {
        Ensemble::start_with(&[])
    }

    pub fn start_with(options: &[&str]) -> Self {
        let port = three_free_ports();
        let folder = tempfile::tempdir().expect("a folder");
        let mut process = Command::new(testkit::program!())
            .args(["ensemble", "--dir"])
            .arg(folder.path())
            .args(["--client-port", &port.to_string()])
            .args(["--quorum-port", &three_free_ports().to_string()])
            .args(["--election-port", &three_free_ports().to_string()])
            .args(["--admin-port", "0"])
            .args(options)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .expect("oxkeeper runs");
        let input = process.stdin.take().expect("its input is a pipe");
        let output = process.stdout.take().expect("its output is a pipe");
        let (sender, lines) = channel();
        thread::spawn(move || {
            for line in BufReader::new(output).lines().map_while(Result::ok) {
                // Keep draining the pipe without a receiver, so that the process never blocks.
                let _ = sender.send(line);
            }
        });
        let ensemble = Ensemble { process, input, lines, client_port: port, _folder: folder };
        ensemble.lines.recv_timeout(TIMEOUT).expect("the ensemble starts");
        ensemble
    }

    pub fn type_line(&mut self, line: &str) {
        writeln!(self.input, "{line}").expect("it reads what is typed");
    }

    pub fn quit(&mut self) -> ExitStatus {
        // This fails only if the process has exited.
        let _ = self.input.write_all(b"quit\n");
        self.process.wait().expect("it ends")
    }
}

/// The first of three consecutive ports that no other test gets.
fn three_free_ports() -> u16 {
    let next = || free_port().expect("a free port");
    loop {
        let first = next();
        if next() == first + 1 && next() == first + 2 {
            return first;
        }
    }
}

impl Drop for Ensemble {
    fn drop(&mut self) {
        self.quit();
    }
}
