//! Reports the outcome of startup to `zkServer.sh start`.
//!
//! The script names an empty file. The server writes [`STARTED`] into it once no remaining
//! startup step can fail, and the cause when it exits with an error.

use std::fs::File;
use std::io::{self, Write};
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::OnceLock;
use std::time::{Duration, Instant};
use std::{env, thread};

use bounded::Limit;
use clap::Args;

use crate::system;

const VARIABLE: &str = "OXKEEPER_START_REPORT";
const STARTED: &str = "started\n";
/// Loading a very large tree from a slow disk takes minutes.
const START_TIMEOUT: Duration = Duration::from_secs(600);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Opened once: the script removes the file when it has read it.
fn file() -> Option<&'static File> {
    static FILE: OnceLock<Option<File>> = OnceLock::new();
    FILE.get_or_init(|| File::options().append(true).open(env::var_os(VARIABLE)?).ok()).as_ref()
}

/// Whether `zkServer.sh start` has started this server.
pub(crate) fn is_requested() -> bool {
    file().is_some()
}

pub(crate) fn started() {
    write(STARTED);
}

pub(crate) fn problem(text: &str) {
    write(&format!("oxkeeper: {text}\n"));
}

fn write(text: &str) {
    if let Some(mut file) = file() {
        // The log has the same text.
        let _ = file.write_all(text.as_bytes());
    }
}

/// Waits until a server has started or exited, and prints its problems (for zkServer.sh).
#[derive(Debug, Args)]
pub(crate) struct AwaitStart {
    pid: u32,
    report: PathBuf,
}

impl AwaitStart {
    pub(crate) fn run(&self) -> ExitCode {
        let deadline = Instant::now() + START_TIMEOUT;
        loop {
            let is_running = system::is_running(self.pid);
            let Ok(report) = bounded::read_to_string(&self.report, Limit::Config) else {
                return ExitCode::FAILURE;
            };
            let timed_out = Instant::now() > deadline;
            let problems = report.replace(STARTED, "");
            if !is_running || timed_out || (!report.is_empty() && problems.is_empty()) {
                let late = if timed_out { "oxkeeper: The server is still starting.\n" } else { "" };
                let _ = write!(io::stdout(), "{problems}{late}");
                return ExitCode::SUCCESS;
            }
            thread::sleep(POLL_INTERVAL);
        }
    }
}
