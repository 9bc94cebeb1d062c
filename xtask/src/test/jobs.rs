//! Runs jobs in parallel, and reruns failed ones to tell flaky tests from broken ones.

use std::fmt;
use std::io::Write;
use std::path::PathBuf;
use std::process::Command;
use std::sync::Mutex;
use std::thread;
use std::time::{Duration, Instant};

use testkit::java::SKIPPED;

use super::priority;

/// More than any job needs on a slow machine, seconds.
const JOB_TIMEOUT: &str = "2400";
/// The exit code of `timeout` when a job took longer.
const HUNG: i32 = 124;
/// How much of a failed job's output the summary repeats.
const LAST_LINES: usize = 12;

/// One program, which runs many tests.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Job {
    pub(super) name: String,
    pub(super) program: PathBuf,
    pub(super) args: Vec<String>,
    pub(super) env: Vec<(&'static str, String)>,
    /// Its working directory.
    pub(super) folder: PathBuf,
    /// The exit code that means a missing peer, if that may skip the job.
    pub(super) skip_code: Option<i32>,
    pub(super) queue: Queue,
    pub(super) rerun: Rerun,
}

/// The queues run at the same time, so that computing fills the gaps in which servers wait.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Queue {
    /// Tests with sockets and timeouts: several at a time.
    Servers,
    /// Upstream tests that allow a server only fractions of a second: one at a time, before
    /// [`Queue::Servers`].
    ShortTimeouts,
    /// Deterministic tests that only compute: one at a time, at idle priority.
    Compute,
    /// Jobs that hold Cargo's build lock: one at a time, at idle priority.
    Build,
    /// A build that then starts a server. It follows [`Queue::Build`] and lowers its own priority
    /// while it compiles.
    Install,
}

/// What runs again, alone, after a failure.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Rerun {
    /// Nothing: the job is deterministic, or reruns its failed tests itself.
    Nothing,
    /// The tests that the Rust test harness reported as failed.
    FailedTests,
    /// The whole job.
    All,
}

/// How a job ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Outcome {
    Passed,
    /// It failed and then passed. A rare lost write looks like this, so it is a failure.
    Flaky,
    Failed,
    /// It had to be killed.
    Hung,
    /// It, or one of its tests, lacks a peer.
    Skipped,
}

impl Outcome {
    fn of(code: Option<i32>, skip_code: Option<i32>, skipped_tests: &[String]) -> Self {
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
    pub(super) job: Job,
    pub(super) outcome: Outcome,
    failed_tests: Vec<String>,
    skipped_tests: Vec<String>,
    /// The end of the output of a failed job that names no tests.
    last_lines: Vec<String>,
    took: Duration,
}

/// Starts the jobs of each queue in their order, those of [`Queue::Servers`] `parallel` at a time.
pub(super) fn run(jobs: &[Job], parallel: usize) -> Vec<Finished> {
    let queue = |queue: Queue| jobs.iter().filter(move |job| job.queue == queue);
    let servers = Mutex::new(queue(Queue::Servers));
    let next_server_job = || servers.lock().expect("no worker panics").next();
    let mut all: Vec<Finished> = thread::scope(|scope| {
        let mut workers = vec![
            scope.spawn(|| queue(Queue::Compute).map(run_one).collect::<Vec<_>>()),
            scope.spawn(|| queue(Queue::Build).chain(queue(Queue::Install)).map(run_one).collect()),
        ];
        let mut all: Vec<Finished> = queue(Queue::ShortTimeouts).map(run_one).collect();
        for _ in 0..parallel {
            workers
                .push(scope.spawn(|| std::iter::from_fn(next_server_job).map(run_one).collect()));
        }
        all.extend(workers.into_iter().flat_map(|worker| worker.join().expect("no worker panics")));
        all
    });
    all.iter_mut().filter(|finished| finished.outcome == Outcome::Failed).for_each(diagnose);
    all
}

fn diagnose(failed: &mut Finished) {
    let mut job = failed.job.clone();
    match job.rerun {
        Rerun::Nothing => return,
        Rerun::FailedTests => {
            job.args.push("--exact".to_owned());
            job.args.extend(failed.failed_tests.iter().cloned());
        }
        Rerun::All => {}
    }
    job.name += " (rerun for diagnosis)";
    if run_one(&job).outcome == Outcome::Passed {
        failed.outcome = Outcome::Flaky;
    }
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
    let text = if outcome.is_failure() { String::from_utf8_lossy(&text) } else { "".into() };
    let failed_tests = failed_tests(&text);
    let last_lines = if failed_tests.is_empty() { last_lines(&text) } else { Vec::new() };
    Finished { job: job.clone(), outcome, failed_tests, skipped_tests, last_lines, took }
}

fn command(job: &Job) -> Command {
    // `timeout` also kills the servers that a hung job has started.
    let mut command = match job.queue {
        Queue::Servers | Queue::ShortTimeouts | Queue::Install => Command::new("timeout"),
        Queue::Compute | Queue::Build => priority::idle("timeout"),
    };
    command.args(["--kill-after=10", JOB_TIMEOUT]).arg(&job.program).args(&job.args);
    command.envs(job.env.iter().cloned()).current_dir(&job.folder);
    command
}

/// The names in the last `failures:` list of Rust's test harness.
fn failed_tests(output: &str) -> Vec<String> {
    let list = output.rsplit_once("\nfailures:\n").map_or("", |(_, list)| list);
    list.lines().map_while(|line| line.strip_prefix("    ")).map(str::to_owned).collect()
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
            Outcome::Flaky => "FAILED (flaky: the rerun passed)",
            Outcome::Failed => "FAILED",
            Outcome::Hung => "FAILED (hung and was killed)",
            Outcome::Skipped => "Skipped",
        };
        write!(f, "{word}: {}, {:.0} s", self.job.name, self.took.as_secs_f64())?;
        let mut lines = self.failed_tests.iter().chain(&self.skipped_tests).chain(&self.last_lines);
        lines.try_for_each(|line| write!(f, "\n    {line}"))
    }
}

#[cfg(test)]
mod tests {
    use super::Outcome::{Failed, Flaky, Hung, Passed, Skipped};
    use super::*;

    fn outcomes(scripts: &[&str], parallel: usize, change: impl Fn(&mut Job)) -> Vec<Outcome> {
        let folder = tempfile::tempdir().unwrap();
        let job = |script: &&str| Job {
            name: (*script).to_owned(),
            program: "/bin/sh".into(),
            args: ["-c", script, "sh"].map(str::to_owned).to_vec(),
            env: Vec::new(),
            folder: folder.path().into(),
            skip_code: Some(2),
            queue: Queue::Servers,
            rerun: Rerun::All,
        };
        let mut jobs: Vec<Job> = scripts.iter().map(job).collect();
        jobs.iter_mut().for_each(change);
        run(&jobs, parallel).iter().map(|finished| finished.outcome).collect()
    }

    #[test]
    fn outcomes_are_told_apart_and_a_flaky_job_fails() {
        let scripts =
            ["exit 0", "exit 101", "exit 124", "test -e tried || ! touch tried", "exit 2"];
        let found = outcomes(&scripts, 1, |_| {});
        assert_eq!(found, [Passed, Failed, Hung, Flaky, Skipped]);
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
    fn only_failed_tests_run_again() {
        let script =
            r#"test "$*" = "--exact a::b c" || ! printf '\nfailures:\n    a::b\n    c\n\n    d'"#;
        assert_eq!(outcomes(&[script], 1, |job| job.rerun = Rerun::FailedTests), [Flaky]);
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
