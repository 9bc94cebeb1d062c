//! Runs one job, and keeps its log and its result in a folder of the checked-out commit.

use std::env;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use regex_lite::Regex;
use testkit::java::target_dir;
use xshell::{Shell, cmd};

use super::jobs::{self, Job, Tier};
use super::results::{Attempt, Attempts, Status};
use crate::process::{BUILD_SETTINGS, plain_cargo};
use crate::test::skipped_tests;

/// More than any job needs on a slow machine.
const JOB_TIMEOUT: &str = "3h";
/// Runs its arguments in a new session, and kills that at its end: Ctrl-C does not reach the process
/// groups of the tests. A background command would inherit ignored signals.
const SUPERVISOR: &str =
    r#"setsid env --default-signal "$@" & trap "pkill -KILL -s $!" EXIT; wait $!"#;

pub(super) struct Runner {
    /// In the checkout.
    sh: Shell,
    commit: String,
    /// Has the lock, and a folder for each commit.
    gate: PathBuf,
}

impl Runner {
    pub fn new(root: &Path, gate: &Path) -> Result<Self> {
        let sh = Shell::new()?;
        sh.change_dir(root);
        let runner = Runner { commit: head(&sh)?, sh, gate: gate.to_owned() };
        runner.sh.create_dir(runner.folder())?;
        Ok(runner)
    }

    pub fn folder(&self) -> PathBuf {
        self.gate.join(&self.commit)
    }

    pub fn program(&self) -> PathBuf {
        self.folder().join("oxkeeper")
    }

    pub fn attempts(&self, job: &Job) -> Result<Attempts> {
        Attempts::read(&self.path(job, "json"))
    }

    /// Fails unless the files of the checkout are those of the commit.
    pub fn check_checkout(&self) -> Result<()> {
        ensure!(head(&self.sh)? == self.commit, "the checkout has left commit {}", self.commit);
        let changes =
            cmd!(self.sh, "git --no-optional-locks status --porcelain --untracked-files=all")
                .read()?;
        ensure!(
            changes.is_empty(),
            "results belong to a commit; commit or stash these changes:\n{changes}"
        );
        Ok(())
    }

    /// A recurring job is always due.
    pub fn run_if_due(&self, job: &Job, again: bool) -> Result<()> {
        // Each job is sized for the whole machine. Beside another, its servers miss their timeouts.
        let machine = create(&self.gate.join("machine.lock"))?;
        if machine.try_lock().is_err() {
            println!("{}: waiting for the job of another process", job.name);
            machine.lock()?;
        }
        self.check_checkout()?;
        if job.name == jobs::BUILD {
            return self.provide_program();
        }
        if !again && job.tier == Tier::Gate && self.has_passed(job)? {
            return Ok(());
        }
        if job.uses_program {
            self.provide_program()?;
            let setup = self.sh.current_dir().join("interop/setup.sh");
            cmd!(self.sh, "{setup}").quiet().ignore_stdout().run()?;
        }
        self.run(job)
    }

    fn has_passed(&self, job: &Job) -> Result<bool> {
        Ok(self.attempts(job)?.status() == Status::Passed)
    }

    /// A commit is built only once, because no two training runs give the same program.
    fn provide_program(&self) -> Result<()> {
        let build = jobs::build();
        if !self.has_passed(&build)? {
            ensure!(
                !self.program().exists(),
                "other results may be of an earlier program; remove {} to start over",
                self.folder().display()
            );
            self.run(&build)?;
        }
        ensure!(self.has_passed(&build)?, "the job `build` has failed, and the others need it");
        ensure!(
            self.program().is_file(),
            "the tested program is gone; remove {} to start over",
            self.folder().display()
        );
        Ok(())
    }

    fn run(&self, job: &Job) -> Result<()> {
        let log = self.path(job, "log");
        println!("{}: running; the log is {}", job.name, log.display());
        let mut command = self.command(job)?;
        let start = Instant::now();
        let status = command.status().context("cannot run bash")?;
        let minutes = start.elapsed().as_secs().div_ceil(60);
        let attempt = match self.judge(job, status) {
            Ok(summary) => Attempt { failure: None, minutes, summary },
            Err(why) => Attempt { failure: Some(why.to_string()), minutes, summary: Vec::new() },
        };
        let has_failed = attempt.failure.is_some();
        let attempts = Attempts::add(&self.path(job, "json"), attempt)?;
        println!("{}: {}", job.name, attempts.describe(job));
        if has_failed {
            self.sh.copy_file(log, self.path(job, "failed.log"))?;
        }
        Ok(())
    }

    /// The summary of a job that has run whole and passed.
    fn judge(&self, job: &Job, status: ExitStatus) -> Result<Vec<String>> {
        ensure!(status.success(), "{status}");
        self.check_checkout().context("the checkout changed while it ran")?;
        let mut output = self.sh.read_binary_file(self.path(job, "log"))?;
        if job.is_benchmark() {
            output.push(b'\n');
            output.extend(self.sh.read_binary_file(self.path(job, "md"))?);
        }
        let output = String::from_utf8_lossy(&output);
        ensure!(skipped_tests(&output).is_empty(), "a test was skipped");
        let mut summary = Vec::new();
        for pattern in &job.summary {
            let regex = Regex::new(pattern)?;
            let line = output.lines().rfind(|line| regex.is_match(line));
            let line =
                line.with_context(|| format!("no line of its output matches '{pattern}'"))?;
            summary.push(line.trim().to_owned());
        }
        summary.dedup();
        Ok(summary)
    }

    fn command(&self, job: &Job) -> Result<Command> {
        let script = job.command.replace(jobs::XTASK, "\"$0\"");
        let xtask =
            if job.command.contains(jobs::XTASK) { Some(self.optimized_xtask()?) } else { None };
        let limited = ["timeout", "--kill-after=10", JOB_TIMEOUT];
        let mut command = Command::from(cmd!(
            self.sh,
            "bash -c {SUPERVISOR} release {limited...} bash -c {script} {xtask...}"
        ));
        // Such variables shorten checks, or select other servers.
        for (name, _) in env::vars_os() {
            if name.to_string_lossy().starts_with("OXKEEPER_") {
                command.env_remove(name);
            }
        }
        // The long tests share the developer's build.
        if !job.command.starts_with(jobs::LONG) {
            for name in BUILD_SETTINGS {
                command.env_remove(name);
            }
        }
        if job.uses_program {
            command.env("OXKEEPER_BIN", self.program());
        }
        let log = create(&self.path(job, "log"))?;
        // A benchmark prints its tables on standard output, and its progress on standard error.
        let stdout =
            if job.is_benchmark() { create(&self.path(job, "md"))? } else { log.try_clone()? };
        command.env("OXKEEPER_REQUIRE_PEERS", "1").stdin(Stdio::null()).stdout(stdout).stderr(log);
        Ok(command)
    }

    /// A link of its own, because jobs start their program again, which a later build would remove.
    fn optimized_xtask(&self) -> Result<PathBuf> {
        let link = self.folder().join("xtask");
        if !link.exists() {
            plain_cargo(&self.sh, "build --quiet --locked --release -p xtask").run()?;
            self.sh.hard_link(target_dir().join("release/xtask"), &link)?;
        }
        Ok(link)
    }

    fn path(&self, job: &Job, extension: &str) -> PathBuf {
        self.folder().join(format!("{}.{extension}", job.name))
    }
}

fn head(sh: &Shell) -> Result<String> {
    Ok(cmd!(sh, "git rev-parse HEAD").read()?)
}

fn create(path: &Path) -> Result<File> {
    File::create(path).with_context(|| format!("cannot create {}", path.display()))
}
