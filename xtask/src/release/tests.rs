use std::fs;

use clap::Parser as _;
use tempfile::TempDir;
use xshell::{Shell, cmd};

use super::*;

/// A repository in which jobs may write only below `target`.
struct Checkout {
    sh: Shell,
    folder: TempDir,
}

impl Checkout {
    fn new() -> Self {
        let (sh, folder) = (Shell::new().unwrap(), TempDir::new().unwrap());
        sh.change_dir(folder.path());
        cmd!(sh, "git init --quiet").run().unwrap();
        sh.write_file(".gitignore", "target\n").unwrap();
        let checkout = Checkout { sh, folder };
        checkout.commit();
        checkout
    }

    fn commit(&self) {
        let author = ["-c", "user.name=test", "-c", "user.email=test@localhost"];
        cmd!(self.sh, "git add --all").run().unwrap();
        cmd!(self.sh, "git {author...} commit --allow-empty --no-gpg-sign -m change")
            .run()
            .unwrap();
    }

    /// What a new start of xtask has.
    fn runner(&self) -> Runner {
        Runner::new(self.folder.path(), &self.folder.path().join("target/gate")).unwrap()
    }

    /// Returns the job's text in the report.
    fn run(&self, job: &Job) -> String {
        let runner = self.runner();
        runner.run_if_due(job, false).unwrap();
        let text = runner.attempts(job).unwrap().describe(job);
        assert_eq!(report(&runner, &[job]).unwrap(), !text.contains("FAILED"), "{text}");
        text.rsplit_once(", ").unwrap().0.to_owned()
    }

    fn runs(&self) -> usize {
        self.sh.read_file("target/runs").unwrap().lines().count()
    }
}

fn job(command: &str) -> Job {
    Job::new("simulator", command).prints(&[r"\d+ passed"])
}

#[test]
fn a_job_that_has_passed_runs_again_only_on_request_or_on_another_commit() {
    let (checkout, job) = (Checkout::new(), job("echo 7 passed | tee -a target/runs"));
    assert_eq!([checkout.run(&job), checkout.run(&job)], ["passed"; 2]);
    assert_eq!(checkout.runs(), 1);
    checkout.runner().run_if_due(&job, true).unwrap();
    assert_eq!(checkout.runs(), 2);
    checkout.commit();
    assert!(!report(&checkout.runner(), &[&job]).unwrap());
    assert_eq!(checkout.run(&job), "passed");
    assert_eq!(checkout.runs(), 3);
}

#[test]
fn a_checkout_that_differs_from_the_commit_is_refused() {
    let (checkout, job) = (Checkout::new(), job("echo 7 passed"));
    let runner = checkout.runner();
    checkout.sh.write_file("src/a", "new").unwrap();
    let error = runner.run_if_due(&job, false).unwrap_err();
    assert!(error.to_string().contains("src/a"), "{error}");
    checkout.commit();
    let error = runner.run_if_due(&job, false).unwrap_err();
    assert!(error.to_string().contains("has left commit"), "{error}");
    assert_eq!(runner.attempts(&job).unwrap().status(), Status::NotRun);
}

#[test]
fn a_job_that_did_not_run_whole_has_failed() {
    for (command, why) in [
        ("echo 7 passed; exit 2", "exit status: 2"),
        ("echo 7 passed; echo SKIPPED a: no Java", "a test was skipped"),
        ("true", r"no line of its output matches '\d+ passed'"),
        ("echo 7 passed | tee changed", "the checkout changed while it ran"),
    ] {
        assert_eq!(Checkout::new().run(&job(command)), format!("FAILED ({why})"));
    }
}

#[test]
fn a_job_leaves_no_process_behind() {
    let checkout = Checkout::new();
    let command = "exec 9>target/held; flock 9; set -m; sleep 300 & echo 7 passed";
    assert_eq!(checkout.run(&job(command)), "passed");
    let held = fs::File::open(checkout.folder.path().join("target/held")).unwrap();
    testkit::poll::eventually(|| held.try_lock().is_ok());
}

#[test]
fn a_flaky_job_has_failed_until_the_next_commit() {
    let (checkout, job) = (Checkout::new(), job("echo 7 passed; ! mkdir target/tried"));
    assert_eq!(checkout.run(&job), "FAILED (exit status: 1)");
    assert_eq!(checkout.run(&job), "FAILED (flaky: in 1 of 2 runs)");
    assert_eq!(checkout.run(&job), "FAILED (flaky: in 1 of 3 runs)");
    checkout.commit();
    assert_eq!(checkout.run(&job), "passed");
}

#[test]
fn a_recurring_job_always_runs() {
    for (name, outcome) in [("faults-soak", "passed"), ("bench-kill", "measured")] {
        let checkout = Checkout::new();
        let job = Job::new(name, "echo 7 ms | tee -a target/runs").recurring().prints(&["ms"]);
        assert_eq!([checkout.run(&job), checkout.run(&job)], [outcome; 2]);
        assert_eq!(checkout.runs(), 2);
    }
}

#[test]
fn no_other_job_can_start_while_one_runs() {
    let job = job("flock --shared --nonblock -E 7 target/gate/machine.lock true; echo $? passed");
    let checkout = Checkout::new();
    checkout.run(&job);
    assert_eq!(checkout.runner().attempts(&job).unwrap().summary(), ["7 passed"]);
}

#[test]
fn commands_and_patterns_parse() {
    let (root, jobs) = (workspace_root(), jobs::all(&workspace_root()).unwrap());
    for job in &jobs {
        if let Some((_, words)) = job.command.split_once("cargo ") {
            assert!(crate::Args::try_parse_from(words.split(' ')).is_ok(), "{words}");
        }
        assert!(job.summary.iter().all(|it| regex_lite::Regex::new(it).is_ok()), "{job:?}");
    }
    let targets = fs::read_dir(root.join("fuzz/fuzz_targets")).unwrap().count();
    assert_eq!(select(&jobs, Tier::Gate, &["fuzz-".to_owned()]).unwrap().len(), targets);
    assert!(select(&jobs, Tier::Gate, &["fuzz-".to_owned(), "simualtor".to_owned()]).is_err());
}
