//! The last result of each job.

use std::collections::BTreeMap;
use std::path::Path;
use std::{fmt, fs, io};

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};

use super::jobs::Job;

const FILE: &str = "docs/development/test-results.json";

/// By the name of the job.
pub(super) type Results = BTreeMap<String, Record>;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Record {
    /// Why it did not pass.
    pub failure: Option<String>,
    /// How many earlier runs with the same inputs have failed.
    pub earlier_failures: u32,
    pub commit: String,
    pub inputs: String,
    /// The checksum of the program that it used.
    pub program: Option<String>,
    pub date: String,
    pub machine: String,
    pub minutes: u64,
    pub figures: BTreeMap<String, String>,
    /// Its standard output, if a page shows that.
    pub report: Option<String>,
}

impl Record {
    /// A job that passes only in a later attempt has failed: a rare lost write looks like that.
    pub fn has_failed(&self) -> bool {
        self.failure.is_some() || self.earlier_failures > 0
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Status {
    NotRun,
    Outdated,
    Failed,
    Passed,
    /// A benchmark ran to its end.
    Measured,
}

impl Status {
    /// The status of a result, whether or not it is outdated.
    pub fn of(job: &Job, record: &Record) -> Status {
        if record.has_failed() {
            Status::Failed
        } else if job.is_benchmark() {
            Status::Measured
        } else {
            Status::Passed
        }
    }
}

impl fmt::Display for Status {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Status::NotRun => "not run",
            Status::Outdated => "outdated by a change of the inputs or the program",
            Status::Failed => "FAILED",
            Status::Passed => "passed",
            Status::Measured => "measured",
        })
    }
}

pub(super) fn read(root: &Path) -> Result<Results> {
    match fs::read(root.join(FILE)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Results::new()),
        bytes => serde_json::from_slice(&bytes.with_context(|| format!("cannot read {FILE}"))?)
            .with_context(|| format!("{FILE} is damaged; restore it with git checkout")),
    }
}

pub(super) fn write(root: &Path, results: &Results) -> Result<()> {
    replace(&root.join(FILE), &(serde_json::to_string_pretty(results)? + "\n"))
}

/// A full disk or an interruption leaves the old content.
pub(super) fn replace(file: &Path, text: &str) -> Result<()> {
    let new = file.with_extension("new");
    let written = fs::write(&new, text).and_then(|()| fs::rename(&new, file));
    written.with_context(|| {
        let _ = fs::remove_file(&new);
        format!("cannot write {}", file.display())
    })
}
