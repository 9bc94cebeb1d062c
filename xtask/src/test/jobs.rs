//! Runs the suites, linters and build checks, and collects their output.

use std::fmt;
use std::io::Write;
use std::path::PathBuf;
use std::process::Command;
use std::sync::Mutex;
use std::thread;
use std::time::{Duration, Instant};

use testkit::java::{SKIPPED, workspace_root};

use super::{Group, priority};

/// More than any job needs on a slow machine, seconds.
const JOB_TIMEOUT: &str = "2400";
/// The exit code of `timeout` when a job took longer.
const HUNG: i32 = 124;
/// How much of a failed job's output the summary repeats.
const LAST_LINES: usize = 12;

pub(super) type Variables = Vec<(&'static str, String)>;

/// One program, which runs many tests.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Job {
    pub(super) name: String,
    pub(super) program: PathBuf,
    pub(super) args: Vec<String>,
    pub(super) env: Variables,
    /// The exit code that means a missing peer, if that may skip the job.
    pub(super) skip_code: Option<i32>,
    pub(super) queue: Queue,
    pub(super) group: Group,
}

/// When a job runs, and beside which others.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Queue {
    /// Before the build.
    Setup,
    /// Tests with sockets and timeouts: several at a time.
    Servers,
    /// Upstream tests that allow a server only fractions of a second: one at a time, before
    /// [`Queue::Servers`].
    ShortTimeouts,
    /// Jobs that hold Cargo's build lock: one at a time, at idle priority.
    Build,
    /// A build that then starts a server. It follows [`Queue::Build`] and lowers its own priority
    /// while it compiles.
    Install,
}

/// How a job ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Outcome {
    Passed,
    Failed,
    /// It had to be killed.
    Hung,
    /// It, or one of its tests, lacks a peer.
    Skipped,
}

impl Outcome {
    pub(super) fn of(code: Option<i32>, skip_code: Option<i32>, skipped_tests: &[String]) -> Self {
        match code {
            Some(0) if skipped_tests.is_empty() => Outcome::Passed,
            Some(0) => Outcome::Skipped,
            Some(HUNG) => Outcome::Hung,
            Some(_) if code == skip_code => Outcome::Skipped,
            _ => Outcome::Failed,
        }
    }

    pub(super) fn is_failure(self) -> bool {
        !matches!(self, Outcome::Passed | Outcome::Skipped)
    }
}

/// A line of the summary.
#[derive(Debug)]
pub(super) struct Finished {
    pub(super) name: String,
    pub(super) outcome: Outcome,
    /// Lines to show below it: skipped tests, or the end of a failed job's output.
    pub(super) details: Vec<String>,
    pub(super) took: Duration,
}

/// Runs the jobs of one queue in their order, `parallel` at a time.
pub(super) fn run(jobs: &[Job], queue: Queue, parallel: usize) -> Vec<Finished> {
    let waiting = Mutex::new(jobs.iter().filter(|job| job.queue == queue));
    let next = || waiting.lock().expect("no worker panics").next();
    let work = || std::iter::from_fn(next).map(run_one).collect::<Vec<_>>();
    thread::scope(|scope| {
        let workers: Vec<_> = (0..parallel).map(|_| scope.spawn(work)).collect();
        workers.into_iter().flat_map(|worker| worker.join().expect("no worker panics")).collect()
    })
}

/// Runs a job and prints its output in one piece.
fn run_one(job: &Job) -> Finished {
    println!("     Running {}", job.name);
    let start = Instant::now();
    let (text, code) = match command(job).output() {
        Ok(output) => ([output.stdout, output.stderr].concat(), output.status.code()),
        Err(error) => (format!("cannot run it: {error}\n").into_bytes(), None),
    };
    let skipped_tests = skipped_tests(&String::from_utf8_lossy(&text));
    let outcome = Outcome::of(code, job.skip_code, &skipped_tests);
    let took = start.elapsed();
    let mut out = std::io::stdout().lock();
    // A closed pipe must not end the run before its servers are stopped.
    let _ = writeln!(out, "\n== {}, {:.1} s", job.name, took.as_secs_f64());
    let _ = out.write_all(&text);
    let details = if outcome.is_failure() {
        last_lines(&String::from_utf8_lossy(&text))
    } else {
        skipped_tests
    };
    Finished { name: job.name.clone(), outcome, details, took }
}

fn command(job: &Job) -> Command {
    // `timeout` also kills the servers that a hung job has started.
    let mut command =
        if job.queue == Queue::Build { priority::idle("timeout") } else { Command::new("timeout") };
    command.args(["--kill-after=10", JOB_TIMEOUT]).arg(&job.program).args(&job.args);
    command.envs(job.env.iter().cloned()).current_dir(workspace_root());
    command
}

/// The tests that have reported a missing peer, each with its reason.
pub fn skipped_tests(output: &str) -> Vec<String> {
    output.lines().filter_map(|line| line.strip_prefix(SKIPPED)).map(str::to_owned).collect()
}

fn last_lines(output: &str) -> Vec<String> {
    let skipped = output.lines().count().saturating_sub(LAST_LINES);
    output.lines().skip(skipped).map(str::to_owned).collect()
}

impl fmt::Display for Finished {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let word = match self.outcome {
            Outcome::Passed => "Passed",
            Outcome::Failed => "FAILED",
            Outcome::Hung => "FAILED (hung and was killed)",
            Outcome::Skipped => "Skipped",
        };
        write!(f, "{word}: {}, {:.0} s", self.name, self.took.as_secs_f64())?;
        self.details.iter().try_for_each(|line| write!(f, "\n    {line}"))
    }
}

#[cfg(test)]
mod tests {
    use super::Outcome::{Failed, Hung, Passed, Skipped};
    use super::*;

    fn outcomes(scripts: &[&str], parallel: usize, change: impl Fn(&mut Job)) -> Vec<Outcome> {
        let folder = tempfile::tempdir().unwrap();
        let job = |script: &&str| Job {
            name: (*script).to_owned(),
            program: "/bin/sh".into(),
            args: vec!["-c".to_owned(), format!("cd \"$FOLDER\"; {script}")],
            env: vec![("FOLDER", folder.path().display().to_string())],
            skip_code: Some(2),
            queue: Queue::Servers,
            group: Group::Interop,
        };
        let mut jobs: Vec<Job> = scripts.iter().map(job).collect();
        jobs.iter_mut().for_each(change);
        run(&jobs, Queue::Servers, parallel).iter().map(|finished| finished.outcome).collect()
    }

    #[test]
    fn outcomes_are_told_apart_and_a_flaky_job_fails() {
        let scripts =
            ["exit 0", "exit 101", "exit 124", "test -e tried || ! touch tried", "exit 2"];
        let found = outcomes(&scripts, 1, |_| {});
        assert_eq!(found, [Passed, Failed, Hung, Failed, Skipped]);
        let failures: Vec<bool> = found.into_iter().map(Outcome::is_failure).collect();
        assert_eq!(failures, [false, true, true, true, false]);
        assert_eq!(outcomes(&["exit 2"], 1, |job| job.skip_code = None), [Failed]);
    }

    #[test]
    fn a_job_with_a_skipped_test_has_not_passed() {
        let skipped = skipped_tests(&format!("test a ... ok\n{SKIPPED}b: no Java\n"));
        assert_eq!(skipped, ["b: no Java"]);
        assert_eq!([0, 101].map(|code| Outcome::of(Some(code), None, &skipped)), [Skipped, Failed]);
    }

    #[test]
    fn the_summary_repeats_the_end_of_a_failed_job() {
        let lines: String = (1..=20).map(|number| format!("{number}\n")).collect();
        assert_eq!(last_lines(&lines).join(" "), "9 10 11 12 13 14 15 16 17 18 19 20");
    }

    #[test]
    fn a_job_that_waits_holds_up_no_other() {
        let scripts =
            ["timeout 60 sh -c 'until test -e last; do sleep 0.01; done'", "true", "touch last"];
        assert_eq!(outcomes(&scripts, 2, |_| {}), [Passed; 3]);
    }
}
