//! Runs one job and records its result.

use std::collections::BTreeMap;
use std::env;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use regex_lite::Regex;
use testkit::java::target_dir;

use super::inputs::{Inputs, checksum, git};
use super::jobs::{self, Job, Tier};
use super::results::{self, Record, Status};
use super::{pages, program};
use crate::bench::machine::Machine;
use crate::dist::done;
use crate::process::{plain_cargo, stdout_of, without_build_settings};

/// More than any job needs on a slow machine.
const JOB_TIMEOUT: &str = "3h";
/// Runs its arguments in a new session, and kills that at its end: Ctrl-C does not reach the process
/// groups of the tests. A background command would inherit ignored signals.
const SUPERVISOR: &str =
    r#"setsid env --default-signal "$@" & trap "pkill -KILL -s $!" EXIT; wait $!"#;

pub(super) struct Runner {
    root: PathBuf,
    /// For the program, the logs and the lock.
    folder: PathBuf,
}

impl Runner {
    pub fn new(root: PathBuf, folder: PathBuf) -> Result<Self> {
        fs::create_dir_all(&folder)
            .with_context(|| format!("cannot create {}", folder.display()))?;
        Ok(Runner { root, folder })
    }

    pub fn status(&self, job: &Job) -> Result<Status> {
        let results = results::read(&self.root)?;
        let built = results.get(jobs::BUILD).map(|build| &build.program);
        let Some(record) = results.get(&job.name) else {
            return Ok(Status::NotRun);
        };
        if job.tier == Tier::Gate {
            let inputs = Inputs::of(job, &self.root)?;
            let has_other_program = job.uses_program && built != Some(&record.program);
            if inputs.hash != record.inputs || !inputs.uncommitted.is_empty() || has_other_program {
                return Ok(Status::Outdated);
            }
        }
        Ok(Status::of(job, record))
    }

    /// A recurring job is always due.
    pub fn run_if_due(&self, job: &Job, again: bool) -> Result<()> {
        // Each job is sized for the whole machine. Beside another, its servers miss their timeouts.
        let machine = self.create("machine", "lock")?;
        if machine.try_lock().is_err() {
            println!("{}: waiting for the job of another process", job.name);
            machine.lock()?;
        }
        if job.name == jobs::BUILD {
            return self.provide_program(again);
        }
        if !again && job.tier == Tier::Gate && self.status(job)? == Status::Passed {
            return Ok(());
        }
        if job.uses_program {
            self.provide_program(false)?;
            stdout_of(&mut Command::new(self.root.join("interop/setup.sh")))?;
        }
        self.run(job)
    }

    fn program(&self) -> PathBuf {
        self.folder.join("oxkeeper")
    }

    fn provide_program(&self, again: bool) -> Result<()> {
        let build = jobs::build();
        if !again && self.status(&build)? == Status::Passed {
            let record = &results::read(&self.root)?[jobs::BUILD];
            if self.restore_program(record)? {
                return Ok(());
            }
            println!("build: this machine gives another program, which outdates the results");
        }
        self.run(&build)?;
        ensure!(self.status(&build)? == Status::Passed, "the other jobs need the program");
        Ok(())
    }

    /// Reproduces the program of the recorded build, unless it is there. False if it differs.
    fn restore_program(&self, build: &Record) -> Result<bool> {
        let is_there = || checksum(&self.program()).ok() == build.program;
        if !is_there() {
            println!("build: reproducing the program of commit {}", build.commit);
            program::reproduce(&self.root, &build.commit, &self.program())?;
        }
        Ok(is_there())
    }

    pub fn build_program(&self) -> Result<()> {
        program::build(&self.root, &self.program())
    }

    fn run(&self, job: &Job) -> Result<()> {
        let inputs = Inputs::of(job, &self.root)?;
        ensure!(
            inputs.uncommitted.is_empty(),
            "{}: a result is recorded with its commit; commit or stash these first:\n{}",
            job.name,
            inputs.uncommitted
        );
        let commit = stdout_of(git(&self.root).args(["rev-parse", "--short=8", "HEAD"]))?;
        println!("{}: running; the log is {}", job.name, self.path(&job.name, "log").display());
        let mut command = self.command(job)?;
        let start = Instant::now();
        let status = command.status().context("cannot run bash")?;
        let (report, log) = (self.read(job, "out")?, self.read(job, "log")?);
        let outcome = (|| {
            ensure!(status.success(), "{status}");
            ensure!(Inputs::of(job, &self.root)? == inputs, "its inputs changed while it ran");
            figures(job, &format!("{log}\n{report}"))
        })();
        let Machine { processor, processors, memory_gib, system, date, .. } = Machine::here();
        let record = Record {
            failure: outcome.as_ref().err().map(ToString::to_string),
            earlier_failures: 0,
            commit: commit.trim().to_owned(),
            inputs: inputs.hash,
            program: checksum(&self.program()).ok().filter(|_| job.uses_program),
            date,
            machine: format!("{processor}, {processors} cores, {memory_gib} GiB, {system}"),
            minutes: start.elapsed().as_secs().div_ceil(60),
            report: (job.section.is_some() && outcome.is_ok()).then_some(report),
            figures: outcome.unwrap_or_default(),
        };
        self.record(job, record)
    }

    fn command(&self, job: &Job) -> Result<Command> {
        let mut command = Command::new("bash");
        command.args([
            "-c",
            SUPERVISOR,
            "release",
            "timeout",
            "--kill-after=10",
            JOB_TIMEOUT,
            "bash",
            "-c",
        ]);
        command.arg(job.command.replace(jobs::XTASK, "\"$0\""));
        if job.command.contains(jobs::XTASK) {
            command.arg(optimized_xtask(&self.folder)?);
        }
        // Such variables shorten checks, or select other servers.
        for (name, _) in
            env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("OXKEEPER_"))
        {
            command.env_remove(name);
        }
        // The tests share the developer's build.
        if !job.command.starts_with(jobs::LONG) {
            without_build_settings(&mut command);
        }
        if job.uses_program {
            command.env("OXKEEPER_BIN", self.program());
        }
        let (log, report) = (self.create(&job.name, "log")?, self.create(&job.name, "out")?);
        command.stdout(if job.section.is_some() { report } else { log.try_clone()? }).stderr(log);
        command.env("OXKEEPER_REQUIRE_PEERS", "1").stdin(Stdio::null()).current_dir(&self.root);
        Ok(command)
    }

    fn record(&self, job: &Job, mut record: Record) -> Result<()> {
        let mut results = results::read(&self.root)?;
        if let Some(last) = results.get(&job.name).filter(|last| last.inputs == record.inputs) {
            record.earlier_failures = last.earlier_failures + u32::from(last.failure.is_some());
        }
        if record.failure.is_some() {
            fs::copy(self.path(&job.name, "log"), self.path(&job.name, "failed.log"))?;
        }
        println!("{}: {}, {} min", job.name, pages::outcome(job, &record), record.minutes);
        results.insert(job.name.clone(), record);
        results::write(&self.root, &results)?;
        pages::write(&self.root)
    }

    fn path(&self, name: &str, extension: &str) -> PathBuf {
        self.folder.join(format!("{name}.{extension}"))
    }

    fn create(&self, name: &str, extension: &str) -> Result<File> {
        let path = self.path(name, extension);
        File::create(&path).with_context(|| format!("cannot create {}", path.display()))
    }

    fn read(&self, job: &Job, extension: &str) -> Result<String> {
        Ok(String::from_utf8_lossy(&fs::read(self.path(&job.name, extension))?).into_owned())
    }
}

/// A link of its own, because jobs start their program again, which a later build would remove.
fn optimized_xtask(folder: &Path) -> Result<PathBuf> {
    done(
        plain_cargo().args(["build", "--quiet", "--locked", "--release", "-p", "xtask"]),
        "cargo build",
    )?;
    let built = target_dir().join("release/xtask");
    let link = folder.join(format!("xtask-{}", checksum(&built)?));
    match fs::hard_link(built, &link) {
        Err(error) if !link.exists() => Err(error.into()),
        _ => Ok(link),
    }
}

/// Fails if the output shows that a part did not run.
fn figures(job: &Job, output: &str) -> Result<BTreeMap<String, String>> {
    ensure!(crate::test::skipped_tests(output).is_empty(), "a test was skipped");
    let find = |(name, pattern): &(String, &str)| {
        let last = Regex::new(pattern)?.captures_iter(output).last();
        let found = last.with_context(|| format!("its output lacks the figure '{name}'"))?;
        Ok((name.clone(), found[1].to_owned()))
    };
    job.figures.iter().map(find).collect()
}
