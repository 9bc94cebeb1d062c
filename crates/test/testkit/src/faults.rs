//! A wall clock that can be stepped and a directory that can be full or slow, without privileges.
//! A library that is preloaded into the process does both, on Linux.

use std::fs;
use std::io;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use tempfile::TempDir;

/// The faults of one machine.
#[derive(Debug)]
pub struct Faults(TempDir);

impl Faults {
    /// Builds the library. At first there is no fault.
    ///
    /// # Errors
    /// If `cc` fails.
    pub fn new() -> io::Result<Self> {
        let faults = Faults(tempfile::tempdir()?);
        let (source, library) = (faults.file("faults.c"), faults.file("faults.so"));
        fs::write(&source, include_str!("faults.c"))?;
        let status =
            Command::new("cc").args(["-shared", "-fPIC", "-o", &library, &source]).status()?;
        if status.success() {
            Ok(faults)
        } else {
            Err(io::Error::other(format!("cc {source}: {status}")))
        }
    }

    /// The environment of a process on that machine. `disk` is the directory that can be full or
    /// slow, as a canonical path.
    pub fn variables(&self, disk: Option<&Path>) -> Vec<(&'static str, String)> {
        let mut variables = vec![
            ("LD_PRELOAD", self.file("faults.so")),
            ("FAULT_CLOCK", self.file("clock")),
            ("FAULT_CAPACITY", self.file("capacity")),
            ("FAULT_DELAY", self.file("delay")),
            ("FAULT_UNLINK", self.file("unlink")),
        ];
        variables.extend(disk.map(|disk| ("FAULT_DISK", disk.display().to_string())));
        variables
    }

    /// From now on the wall clock is wrong by so much.
    ///
    /// # Errors
    /// If a file cannot be written.
    pub fn set_clock(&self, offset_seconds: i64) -> io::Result<()> {
        self.set("clock", offset_seconds)
    }

    /// A write fails with `ENOSPC` if it would make the directory's files larger than this.
    ///
    /// # Errors
    /// If a file cannot be written.
    pub fn set_capacity(&self, bytes: i64) -> io::Result<()> {
        self.set("capacity", bytes)
    }

    /// Each read, write and sync below the directory takes this long, also one that has begun.
    ///
    /// # Errors
    /// If a file cannot be written.
    pub fn set_delay(&self, delay: Duration) -> io::Result<()> {
        self.set("delay", i64::try_from(delay.as_millis()).unwrap_or(i64::MAX))
    }

    /// From now on, no file below the directory can be removed.
    ///
    /// # Errors
    /// If a file cannot be written.
    pub fn refuse_removals(&self) -> io::Result<()> {
        self.set("unlink", 1)
    }

    fn set(&self, name: &str, number: i64) -> io::Result<()> {
        fs::write(self.file("next"), number.to_string())?;
        fs::rename(self.file("next"), self.file(name))
    }

    fn file(&self, name: &str) -> String {
        self.0.path().join(name).display().to_string()
    }
}
