//! `oxkeeper ensemble`, driven through its standard input and output.
#![allow(dead_code, reason = "each test program uses its part")]

use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdin, Command, ExitStatus, Stdio};
use std::sync::atomic::{AtomicU16, Ordering};
use std::sync::mpsc::{Receiver, channel};
use std::thread;
use std::time::Duration;

use tempfile::TempDir;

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
    /// Starts it, trying port ranges until one is free.
    pub fn start() -> Self {
        Ensemble::start_with(&[])
    }

    pub fn start_with(options: &[&str]) -> Self {
        // Above the range that `free_port` hands out.
        let first = 31_100 + std::process::id() as u16 % 800;
        // Two tests must not find the same ports free.
        static STARTED: AtomicU16 = AtomicU16::new(0);
        let first = first + STARTED.fetch_add(1, Ordering::Relaxed) % 2 * 4;
        let mut ports = (0..20).map(|attempt| first + attempt * 40);
        ports.find_map(|port| Ensemble::try_start(port, options)).expect("some ports are free")
    }

    fn try_start(port: u16, options: &[&str]) -> Option<Self> {
        let folder = tempfile::tempdir().expect("a folder");
        let mut process = Command::new(testkit::program!())
            .args(["ensemble", "--dir"])
            .arg(folder.path())
            .args(["--client-port", &port.to_string()])
            .args(["--quorum-port", &(port + 10).to_string()])
            .args(["--election-port", &(port + 20).to_string()])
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
        // Nothing is printed when a port is taken.
        ensemble.lines.recv_timeout(TIMEOUT).is_ok().then_some(ensemble)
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

impl Drop for Ensemble {
    fn drop(&mut self) {
        self.quit();
    }
}
