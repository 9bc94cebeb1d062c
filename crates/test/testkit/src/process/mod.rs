//! Servers as child processes: started with a configuration in their own folder, watched until
//! they serve, stopped by pid, gone when the handle is dropped.
//!
//! This module knows nothing of Java or Oxkeeper; [`crate::java`] makes the [`Launch`] of either.

mod ports;
mod ready;
mod starvation;
mod usage;

use std::ffi::OsString;
use std::fs::{self, OpenOptions};
use std::io::{self, PipeReader, Read as _, Write as _};
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use rustix::process::{Pid, Resource, Rlimit, getrlimit, prlimit};
use tempfile::TempDir;

pub use ports::{free_listener, free_port};
pub use ready::Readiness;
pub use starvation::Starvation;
pub use usage::ProcessUsage;

/// What can go wrong with a server under test.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The program or its libraries are not on this machine; the message explains how to get them.
    #[error("{what} is missing: {remedy}")]
    PeerMissing {
        /// What was looked for, with its path.
        what: String,
        /// The command that makes it.
        remedy: String,
    },
    /// A file or folder of the test could not be made or read.
    #[error("{path}: {source}")]
    File {
        /// The file or folder.
        path: PathBuf,
        /// The system error.
        source: io::Error,
    },
    /// The program could not be started or signalled.
    #[error("cannot run {program}: {source}")]
    Run {
        /// The program.
        program: String,
        /// The system error.
        source: io::Error,
    },
    /// The server ended before it served.
    #[error("{program} ended with {status} before it served; its output:\n{output}")]
    Exited {
        /// The program.
        program: String,
        /// How it ended.
        status: ExitStatus,
        /// The end of what it printed.
        output: String,
    },
    /// The server runs but did not serve in time.
    #[error("{program} did not serve on {addr} within {waited_ms} ms; its output:\n{output}")]
    NotReady {
        /// The program.
        program: String,
        /// Where it was asked.
        addr: SocketAddr,
        /// How long it was given, in milliseconds.
        waited_ms: u128,
        /// The end of what it printed.
        output: String,
    },
    /// No free port was found on 127.0.0.1.
    #[error("no free port on 127.0.0.1 between {from} and {to}")]
    NoFreePort {
        /// First port tried.
        from: u16,
        /// Last port tried.
        to: u16,
    },
}

/// Everything that is needed to start one server, again and again.
#[derive(Debug, Clone)]
pub struct Launch {
    /// The program, by name or path.
    pub program: OsString,
    /// Its arguments.
    pub args: Vec<OsString>,
    /// Environment variables set on top of the caller's.
    pub env: Vec<(OsString, OsString)>,
    /// Environment variables the server must not inherit.
    pub env_removed: Vec<OsString>,
    /// Whether standard output and error go to a pipe instead of a file.
    pub is_output_unread: bool,
    /// Where clients connect.
    pub client_addr: SocketAddr,
    /// What counts as serving.
    pub readiness: Readiness,
    /// How long the server may take until then.
    pub start_timeout: Duration,
}

/// A running (or stopped, and startable again) server.
///
/// Dropping it kills the process with SIGKILL and removes its folder.
#[derive(Debug)]
pub struct ServerProcess {
    launch: Launch,
    folder: TempDir,
    child: Option<Child>,
    output_pipe: Option<PipeReader>,
    start_took: Duration,
}

impl ServerProcess {
    /// Starts a server and returns when it serves.
    ///
    /// `folder` is its working folder; standard output and error are appended to `server.out` in
    /// it.
    ///
    /// # Errors
    /// [`Error::Run`] when the program cannot be started, [`Error::Exited`] and
    /// [`Error::NotReady`] with the end of its output when it does not come to serve.
    pub fn start(launch: Launch, folder: TempDir) -> Result<Self, Error> {
        let mut server =
            Self { launch, folder, child: None, output_pipe: None, start_took: Duration::ZERO };
        server.start_again()?;
        Ok(server)
    }

    /// Starts the server again after it was stopped or killed, with the same files and ports.
    /// Does nothing while it runs.
    ///
    /// # Errors
    /// As [`ServerProcess::start`].
    pub fn start_again(&mut self) -> Result<(), Error> {
        if self.is_running() {
            return Ok(());
        }
        let started = Instant::now();
        self.child = Some(self.spawn()?);
        self.wait_until_ready(started + self.launch.start_timeout)?;
        self.start_took = started.elapsed();
        Ok(())
    }

    /// Kills the server as a power cut would: SIGKILL, then waits for its end.
    pub fn kill(&mut self) {
        if let Some(mut child) = self.child.take() {
            // Both fail only for a process that is already gone, which is what is wanted.
            let _ = child.kill();
            let _ = child.wait();
        }
    }

    /// Asks the server to stop (SIGTERM) and waits for its end; after `timeout` it is killed.
    ///
    /// Returns how it ended, or `None` when it had to be killed or did not run.
    ///
    /// # Errors
    /// [`Error::Run`] when the signal cannot be sent.
    pub fn terminate(&mut self, timeout: Duration) -> Result<Option<ExitStatus>, Error> {
        if !self.is_running() {
            return Ok(self.child.take().and_then(|mut child| child.wait().ok()));
        }
        self.signal("TERM")?;
        let status = self.wait_for_exit(timeout);
        self.kill();
        Ok(status)
    }

    /// Waits until the server ends by itself; `None` when it still runs after `timeout`.
    pub fn wait_for_exit(&mut self, timeout: Duration) -> Option<ExitStatus> {
        let deadline = Instant::now() + timeout;
        loop {
            if let Ok(Some(status)) = self.child.as_mut()?.try_wait() {
                return Some(status);
            }
            if Instant::now() >= deadline {
                return None;
            }
            thread::sleep(POLL_INTERVAL);
        }
    }

    /// Sends a signal by name, such as `STOP`, `CONT` or `TERM`. Does nothing when it does not run.
    ///
    /// # Errors
    /// [`Error::Run`] when the signal cannot be sent.
    pub fn signal(&self, name: &str) -> Result<(), Error> {
        let Some(pid) = self.pid() else { return Ok(()) };
        let run_error = |source| Error::Run { program: format!("kill -s {name} {pid}"), source };
        // The shell's own kill: present wherever sh is, and no unsafe call here.
        let status = Command::new("sh")
            .args(["-c", "kill -s \"$0\" \"$1\"", name, &pid.to_string()])
            .status()
            .map_err(run_error)?;
        if !status.success() {
            return Err(run_error(io::Error::other(format!("ended with {status}"))));
        }
        // On a busy machine, its other threads go on until one has received the signal.
        let deadline = Instant::now() + Duration::from_secs(30);
        while name == "STOP" && has_running_thread(pid) {
            if Instant::now() > deadline {
                return Err(run_error(io::Error::other("it has not stopped")));
            }
            thread::sleep(Duration::from_millis(1));
        }
        Ok(())
    }

    /// Lets the process run for a tenth of each second; `None` when it does not run.
    pub fn starve(&self) -> Option<Starvation> {
        Pid::from_raw(self.pid()? as i32).map(Starvation::begin)
    }

    /// Whether the process may write. Without space it finds every disk full, as far as it writes
    /// files; what it has written stays. Does nothing when it does not run.
    ///
    /// # Errors
    /// [`Error::Run`] when the system does not let us limit it.
    pub fn set_disk_space(&self, has_space: bool) -> Result<(), Error> {
        self.limit_files((!has_space).then_some(0))
    }

    /// Limits the process's files to `max_bytes`, as if the disk were full; `None` lifts the limit.
    ///
    /// # Errors
    /// As [`ServerProcess::set_disk_space`].
    pub fn limit_files(&self, max_bytes: Option<u64>) -> Result<(), Error> {
        let Some(pid) = self.pid().and_then(|pid| Pid::from_raw(pid as i32)) else { return Ok(()) };
        // It began with our own limits.
        let Rlimit { current, maximum } = getrlimit(Resource::Fsize);
        let current = max_bytes.or(current);
        prlimit(Some(pid), Resource::Fsize, Rlimit { current, maximum }).map(drop).map_err(
            |error| Error::Run { program: "prlimit --fsize".to_owned(), source: error.into() },
        )
    }

    /// Where clients connect.
    pub fn client_addr(&self) -> SocketAddr {
        self.launch.client_addr
    }

    /// Where clients connect, as a connect string.
    pub fn connect_string(&self) -> String {
        self.launch.client_addr.to_string()
    }

    /// The process id while it runs.
    pub fn pid(&self) -> Option<u32> {
        self.child.as_ref().map(Child::id)
    }

    /// True while the process has not ended.
    pub fn is_running(&mut self) -> bool {
        self.child.as_mut().is_some_and(|child| matches!(child.try_wait(), Ok(None)))
    }

    /// Time from the last start of the process until it served.
    pub fn start_took(&self) -> Duration {
        self.start_took
    }

    /// The server's folder: configuration, output and, by default, data.
    pub fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// The file that standard output and error of all its runs go to.
    pub fn output_path(&self) -> PathBuf {
        self.folder.path().join(OUTPUT_FILE)
    }

    /// What it printed so far; empty when that cannot be read.
    pub fn output(&self) -> String {
        fs::read(self.output_path())
            .map(|bytes| String::from_utf8_lossy(&bytes).into_owned())
            .unwrap_or_default()
    }

    /// The reading end of the pipe of [`Launch::is_output_unread`].
    pub fn take_output_pipe(&mut self) -> Option<PipeReader> {
        self.output_pipe.take()
    }

    /// Memory and CPU time of the process now.
    ///
    /// # Errors
    /// [`Error::File`] when it does not run or the system has no `/proc`.
    pub fn usage(&self) -> Result<ProcessUsage, Error> {
        // Pid 0 has no folder in /proc, so a stopped server gives the error of a missing file.
        ProcessUsage::of(self.pid().unwrap_or(0))
    }

    /// Sends a four-letter word and returns the whole answer.
    ///
    /// # Errors
    /// The I/O error when the server cannot be reached or does not answer in ten seconds.
    pub fn four_letter_word(&self, word: &str) -> io::Result<String> {
        four_letter_word(self.launch.client_addr, word, FOUR_LETTER_WORD_TIMEOUT)
    }

    fn spawn(&mut self) -> Result<Child, Error> {
        let launch = &self.launch;
        let output_path = self.output_path();
        let file_error = |source| Error::File { path: output_path.clone(), source };
        let output: OwnedFd = if launch.is_output_unread {
            let (reader, writer) = io::pipe().map_err(file_error)?;
            self.output_pipe = Some(reader);
            writer.into()
        } else {
            let file = OpenOptions::new().create(true).append(true).open(&output_path);
            file.map_err(file_error)?.into()
        };
        let errors = output.try_clone().map_err(file_error)?;
        let mut command = Command::new(&launch.program);
        for name in &launch.env_removed {
            command.env_remove(name);
        }
        command
            .args(&launch.args)
            .envs(launch.env.iter().map(|(name, value)| (name, value)))
            .current_dir(self.folder.path())
            .stdin(Stdio::null())
            .stdout(output)
            .stderr(errors)
            .spawn()
            .map_err(|source| Error::Run { program: self.program(), source })
    }

    fn wait_until_ready(&mut self, deadline: Instant) -> Result<(), Error> {
        loop {
            if self.launch.readiness.is_ready(self.launch.client_addr) {
                return Ok(());
            }
            if let Some(status) = self.wait_for_exit(Duration::ZERO) {
                self.child = None;
                return Err(Error::Exited {
                    program: self.program(),
                    status,
                    output: self.output_tail(),
                });
            }
            if Instant::now() >= deadline {
                self.kill();
                return Err(Error::NotReady {
                    program: self.program(),
                    addr: self.launch.client_addr,
                    waited_ms: self.launch.start_timeout.as_millis(),
                    output: self.output_tail(),
                });
            }
            thread::sleep(POLL_INTERVAL);
        }
    }

    fn program(&self) -> String {
        self.launch.program.to_string_lossy().into_owned()
    }

    fn output_tail(&self) -> String {
        let output = self.output();
        let lines: Vec<&str> = output.lines().collect();
        lines[lines.len().saturating_sub(OUTPUT_TAIL_LINES)..].join("\n")
    }
}

impl Drop for ServerProcess {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Sends a four-letter word to any server and returns the whole answer.
///
/// # Errors
/// The I/O error when the server cannot be reached or does not answer within `timeout`.
pub fn four_letter_word(addr: SocketAddr, word: &str, timeout: Duration) -> io::Result<String> {
    let mut stream = TcpStream::connect_timeout(&addr, timeout)?;
    stream.set_read_timeout(Some(timeout))?;
    stream.write_all(word.as_bytes())?;
    let mut answer = Vec::new();
    stream.read_to_end(&mut answer)?;
    Ok(String::from_utf8_lossy(&answer).into_owned())
}

/// The address of a port on this machine's loopback.
pub fn loopback(port: u16) -> SocketAddr {
    SocketAddr::from((Ipv4Addr::LOCALHOST, port))
}

/// Short, because the start time of a server is measured with it.
const POLL_INTERVAL: Duration = Duration::from_millis(2);
const FOUR_LETTER_WORD_TIMEOUT: Duration = Duration::from_secs(10);
const OUTPUT_FILE: &str = "server.out";
const OUTPUT_TAIL_LINES: usize = 40;

/// Always false without Linux's `/proc`.
fn has_running_thread(pid: u32) -> bool {
    let threads = fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten();
    let mut stats = threads.flat_map(|thread| fs::read_to_string(thread.path().join("stat")));
    stats.any(|stat| {
        stat.rsplit(") ").next().is_some_and(|state| state.starts_with(['R', 'S', 'D']))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::poll::eventually;

    fn launch(script: &str) -> Launch {
        Launch {
            program: "sh".into(),
            args: vec!["-c".into(), script.into()],
            env: Vec::new(),
            env_removed: Vec::new(),
            is_output_unread: false,
            client_addr: loopback(free_port().unwrap()),
            readiness: Readiness::Running,
            start_timeout: Duration::from_millis(200),
        }
    }

    fn start(launch: Launch) -> Result<ServerProcess, Error> {
        ServerProcess::start(launch, tempfile::tempdir().unwrap())
    }

    #[test]
    fn a_server_that_ends_early_shows_its_output() {
        let launch = Launch {
            readiness: Readiness::Serving,
            start_timeout: Duration::from_secs(10),
            ..launch("echo no such file; exit 3")
        };
        let error = start(launch).unwrap_err().to_string();
        assert!(error.contains("exit status: 3"), "{error}");
        assert!(error.contains("no such file"), "{error}");
    }

    #[test]
    fn a_server_that_never_answers_is_reported() {
        let launch = Launch { readiness: Readiness::Serving, ..launch("exec sleep 60") };
        let error = start(launch).unwrap_err();
        assert!(matches!(error, Error::NotReady { waited_ms: 200, .. }), "{error}");
    }

    #[test]
    fn terminate_returns_how_it_ended() {
        let script = "trap 'exit 7' TERM; echo trapped; while :; do sleep 0.01; done";
        let mut server = start(launch(script)).unwrap();
        eventually(|| server.output().contains("trapped"));
        let status = server.terminate(Duration::from_secs(10)).unwrap();
        assert_eq!(status.and_then(|status| status.code()), Some(7));
        assert!(!server.is_running());
        server.start_again().unwrap();
        assert!(server.is_running());
    }

    #[test]
    fn usage_counts_cpu_and_memory() {
        let server = start(launch("while :; do :; done")).unwrap();
        eventually(|| server.usage().unwrap().cpu() > Duration::ZERO);
        let usage = server.usage().unwrap();
        assert!(usage.rss_bytes > 0 && usage.rss_peak_bytes >= usage.rss_bytes, "{usage:?}");
    }
}
