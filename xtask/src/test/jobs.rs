//! Runs programs several at a time: the long ones mostly wait for servers and timeouts.

use std::ffi::OsStr;
use std::fmt;
use std::io::Write;
use std::path::PathBuf;
use std::process::Command;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

use testkit::java::workspace_root;

/// More than any job needs on a slow machine, seconds.
const JOB_MAX: &str = "2400";
/// The exit code of `timeout` when a job took longer.
const HUNG: i32 = 124;

/// One program, which runs many tests.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Job {
    pub(super) name: String,
    /// See [`command`].
    pub(super) program: PathBuf,
    pub(super) args: &'static [&'static str],
    /// Where it finds its files.
    pub(super) folder: PathBuf,
    /// The exit code with which it says that a peer is missing.
    pub(super) no_peer: Option<i32>,
}

/// How a job ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Outcome {
    Passed,
    /// What failed passed when it ran again: a test that depends on luck, to be mended.
    Unsteady,
    Failed,
    /// It had to be ended.
    Hung,
    Skipped,
}

/// A line of the summary.
#[derive(Debug)]
pub(super) struct Ended {
    pub(super) job: Job,
    pub(super) outcome: Outcome,
    took: Duration,
}

/// Begins the jobs in their order, `at_once` at a time. What failed runs once more, alone: that tells
/// a test that is broken from one that a busy machine upsets.
pub(super) fn run(jobs: &[Job], at_once: usize, require_peers: bool) -> Vec<Ended> {
    let next = AtomicUsize::new(0);
    let (tell, told) = mpsc::channel();
    thread::scope(|scope| {
        for _ in 0..at_once {
            scope.spawn(|| {
                while let Some(job) = jobs.get(next.fetch_add(1, Relaxed)) {
                    tell.send(run_one(job, require_peers)).expect("the receiver is still there");
                }
            });
        }
    });
    let mut all: Vec<Ended> = told.try_iter().collect();
    for ended in all.iter_mut().filter(|ended| ended.outcome == Outcome::Failed) {
        println!("\n== {}: it failed and runs again", ended.job.name);
        if run_one(&ended.job, require_peers).outcome == Outcome::Passed {
            ended.outcome = Outcome::Unsteady;
        }
    }
    all
}

/// Runs one, and shows in one piece what it says.
fn run_one(job: &Job, require_peers: bool) -> Ended {
    println!("     Running {}", job.name);
    let start = Instant::now();
    let output = command(&job.program, job.args, require_peers)
        .current_dir(&job.folder)
        .env("CARGO_MANIFEST_DIR", &job.folder)
        .output();
    let (said, code) = match output {
        Ok(output) => ([output.stdout, output.stderr].concat(), output.status.code()),
        Err(error) => (format!("cannot run it: {error}\n").into_bytes(), None),
    };
    let outcome = match code {
        Some(0) => Outcome::Passed,
        Some(HUNG) => Outcome::Hung,
        Some(_) if code == job.no_peer && !require_peers => Outcome::Skipped,
        _ => Outcome::Failed,
    };
    let took = start.elapsed();
    let mut out = std::io::stdout().lock();
    // Nobody reads what cannot be written.
    let _ = writeln!(out, "\n== {}, {:.1} s", job.name, took.as_secs_f64());
    let _ = out.write_all(&said);
    Ended { job: job.clone(), outcome, took }
}

/// Cargo, a script of the checkout, or a program with its whole path.
pub(super) fn command(
    program: impl AsRef<OsStr>,
    args: impl IntoIterator<Item = impl AsRef<OsStr>>,
    require_peers: bool,
) -> Command {
    let root = workspace_root();
    let program = match program.as_ref() {
        name if name == "cargo" => crate::cargo_program(),
        path => root.join(path).into_os_string(),
    };
    // A test that hangs is told from a slow one, and leaves no process behind.
    let mut command = Command::new("timeout");
    command.args(["--kill-after=10", JOB_MAX]).arg(program);
    if require_peers {
        command.env("OXKEEPER_REQUIRE_PEERS", "1");
    }
    command.args(args).current_dir(root);
    command
}

impl fmt::Display for Ended {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let word = match self.outcome {
            Outcome::Passed => "Passed",
            Outcome::Unsteady => "UNSTEADY, passed at the second try",
            Outcome::Failed => "FAILED",
            Outcome::Hung => "HUNG and was ended",
            Outcome::Skipped => "Skipped",
        };
        write!(f, "{word}: {}, {:.0} s", self.job.name, self.took.as_secs_f64())
    }
}

#[cfg(test)]
mod tests {
    use super::Outcome::{Failed, Hung, Passed, Skipped, Unsteady};
    use super::*;

    fn outcomes(
        scripts: &'static [[&str; 2]],
        at_once: usize,
        require_peers: bool,
    ) -> Vec<Outcome> {
        let folder = tempfile::tempdir().unwrap();
        let job = |args: &'static [&str; 2]| Job {
            name: args[1].to_owned(),
            program: "/bin/sh".into(),
            args,
            folder: folder.path().into(),
            no_peer: Some(2),
        };
        let jobs: Vec<Job> = scripts.iter().map(job).collect();
        run(&jobs, at_once, require_peers).iter().map(|ended| ended.outcome).collect()
    }

    #[test]
    fn every_end_is_told_from_the_others() {
        let scripts = &[
            ["-c", "exit 0"],
            ["-c", "exit 101"],
            ["-c", "exit 124"],
            ["-c", "test -e tried || ! touch tried"],
            ["-c", "exit 2"],
        ];
        assert_eq!(outcomes(scripts, 1, false), [Passed, Failed, Hung, Unsteady, Skipped]);
        assert_eq!(outcomes(scripts, 1, true), [Passed, Failed, Hung, Unsteady, Failed]);
    }

    #[test]
    fn a_job_that_waits_holds_up_no_other() {
        let scripts = &[
            ["-c", "timeout 60 sh -c 'until test -e last; do sleep 0.01; done'"],
            ["-c", "true"],
            ["-c", "touch last"],
        ];
        assert_eq!(outcomes(scripts, 2, false), [Passed; 3]);
    }
}
