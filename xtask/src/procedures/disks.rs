//! The files of a server, and its saved copy.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};
use testkit::java::ox_binary;

use crate::process::stdout_of;

/// The dataLogDir is inside the dataDir, so that a slow disk has both.
const LOG_DIR: &str = "log-volume";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Volume {
    Data,
    Log,
}

/// Both volumes of a server, or a copy of them.
#[derive(Debug)]
pub struct Disk(pub PathBuf);

impl Disk {
    pub fn log_dir(&self) -> PathBuf {
        self.0.join(LOG_DIR)
    }

    pub fn saved(&self) -> Disk {
        Disk(self.0.with_extension("saved"))
    }

    /// Leaves only `myid`.
    pub fn clear(&self) -> Result<()> {
        fs::create_dir_all(&self.0)?;
        prune(&self.0, None)?;
        Ok(fs::create_dir(self.log_dir())?)
    }

    pub fn copy_volume(&self, volume: Volume, to: &Disk) -> Result<()> {
        match volume {
            Volume::Data => copy_dir(&self.0, &to.0),
            Volume::Log => copy_dir(&self.log_dir(), &to.log_dir()),
        }
        .with_context(|| format!("cannot copy {} to {}", self.0.display(), to.0.display()))
    }

    /// Files that both have keep their inodes, as when a volume returns to a snapshot. The log is
    /// copied last, so that it is not behind the other files of a running server.
    pub fn replace_with(&self, source: &Disk) -> Result<()> {
        fs::create_dir_all(&self.0)?;
        prune(&self.0, Some(&source.0))?;
        source.copy_volume(Volume::Data, self)?;
        source.copy_volume(Volume::Log, self)
    }

    /// The same contents in new files.
    pub fn relocate(&self) -> Result<()> {
        let new = Disk(self.0.with_extension("new"));
        new.replace_with(self)?;
        fs::copy(self.0.join("myid"), new.0.join("myid"))?;
        fs::remove_dir_all(&self.0)?;
        Ok(fs::rename(&new.0, &self.0)?)
    }

    pub fn restore_from(&self, source: &Disk, is_unverified: bool) -> Result<()> {
        self.clear()?;
        let mut restore = Command::new(ox_binary()?);
        restore.args(["restore", "--yes"]).args(is_unverified.then_some("--allow-unverified"));
        restore.arg("--from").arg(&source.0).arg("--from-log-dir").arg(source.log_dir());
        restore.arg("--data-dir").arg(&self.0).arg("--data-log-dir").arg(self.log_dir());
        stdout_of(&mut restore).map(drop)
    }
}

/// Removes what `other` lacks, except `myid`.
fn prune(dir: &Path, other: Option<&Path>) -> io::Result<()> {
    for entry in fs::read_dir(dir)? {
        let name = entry?.file_name();
        let path = dir.join(&name);
        match other.map(|other| other.join(&name)).filter(|twin| twin.exists()) {
            Some(twin) if path.is_dir() => prune(&path, Some(&twin))?,
            None if path.is_dir() => fs::remove_dir_all(path)?,
            None if name != "myid" => fs::remove_file(path)?,
            _ => {}
        }
    }
    Ok(())
}

/// Without `myid` and the other volume.
fn copy_dir(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let name = entry?.file_name();
        if name == "myid" || name == LOG_DIR {
            continue;
        }
        let (from, to) = (from.join(&name), to.join(&name));
        let copied = if from.is_dir() { copy_dir(&from, &to) } else { copy_file(&from, &to) };
        match copied {
            // A running server has renamed a temporary file.
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            other => other?,
        }
    }
    Ok(())
}

/// Leaves an equal file untouched, times included.
fn copy_file(from: &Path, to: &Path) -> io::Result<()> {
    let bytes = fs::read(from)?;
    if fs::read(to).is_ok_and(|old| old == bytes) { Ok(()) } else { fs::write(to, bytes) }
}
