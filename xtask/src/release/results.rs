//! How the runs of one job on one commit have ended.

use std::path::Path;
use std::{fs, io};

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};

use super::jobs::Job;

/// Oldest first.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Attempts(Vec<Attempt>);

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Attempt {
    /// Why it did not pass.
    pub failure: Option<String>,
    pub minutes: u64,
    /// The lines of its output that [`Job::summary`] asks for.
    pub summary: Vec<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Status {
    NotRun,
    Failed,
    Passed,
}

impl Attempts {
    pub fn read(file: &Path) -> Result<Self> {
        let bytes = match fs::read(file) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Self::default()),
            bytes => bytes.with_context(|| format!("cannot read {}", file.display()))?,
        };
        serde_json::from_slice(&bytes).with_context(|| format!("{} is damaged", file.display()))
    }

    /// A full disk or an interruption leaves the earlier attempts in the file.
    pub fn add(file: &Path, attempt: Attempt) -> Result<Self> {
        let mut attempts = Self::read(file)?;
        attempts.0.push(attempt);
        let new = file.with_extension("new");
        fs::write(&new, serde_json::to_string_pretty(&attempts)?)
            .and_then(|()| fs::rename(&new, file))
            .with_context(|| format!("cannot write {}", file.display()))?;
        Ok(attempts)
    }

    /// A job that passes only in a later attempt has failed: a rare lost write looks like that.
    pub fn status(&self) -> Status {
        if self.0.is_empty() {
            Status::NotRun
        } else if self.failures() > 0 {
            Status::Failed
        } else {
            Status::Passed
        }
    }

    /// Such as `passed, 12 min`.
    pub fn describe(&self, job: &Job) -> String {
        let Some(last) = self.0.last() else { return "not run".to_owned() };
        let outcome = match (&last.failure, self.failures()) {
            (Some(why), _) => format!("FAILED ({why})"),
            (None, 0) if job.is_benchmark() => "measured".to_owned(),
            (None, 0) => "passed".to_owned(),
            (None, failures) => format!("FAILED (flaky: in {failures} of {} runs)", self.0.len()),
        };
        format!("{outcome}, {} min", last.minutes)
    }

    pub fn summary(&self) -> &[String] {
        self.0.last().map_or(&[], |last| &last.summary)
    }

    fn failures(&self) -> usize {
        self.0.iter().filter(|attempt| attempt.failure.is_some()).count()
    }
}
