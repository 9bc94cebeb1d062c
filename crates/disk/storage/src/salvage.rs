//! Truncates a damaged history to its readable prefix, when an operator accepts the loss.

use std::path::{Path, PathBuf};

use crate::history_files::remove_files;
use crate::vfs::Vfs;
use crate::{DataDirs, Error, RecoveryError, Result, log, names, set_aside};

/// Removes damage, one recovery error at a time. Every file that it changes or removes is kept in
/// the `set-aside` folders.
#[derive(Debug)]
pub struct Salvage<'a> {
    vfs: &'a dyn Vfs,
    dirs: &'a DataDirs,
    kept: Vec<PathBuf>,
}

impl<'a> Salvage<'a> {
    /// Nothing is changed yet. The directories must be locked.
    pub fn new(vfs: &'a dyn Vfs, dirs: &'a DataDirs) -> Self {
        Salvage { vfs, dirs, kept: Vec::new() }
    }

    /// The files of which there is a copy now, by their former paths.
    pub fn kept(self) -> Vec<PathBuf> {
        self.kept
    }

    /// Removes the cause of one recovery error; returns the error if that is impossible.
    pub fn cut(&mut self, refusal: RecoveryError) -> Result<(), RecoveryError> {
        use RecoveryError::{
            BadTxn, Gap, LogsDoNotReach, LogsWithoutSnapshot, NoSnapshotLoads, Storage,
        };
        let reason = format!("accept-data-loss: {refusal}");
        match &refusal {
            Storage(Error::DamagedLog { path, offset, .. })
            | Gap { path, offset, .. }
            | BadTxn { path, offset, .. } => {
                self.cut_logs(path, *offset, &reason)?;
            }
            Storage(Error::NotALog { path, .. }) => self.cut_logs(path, 0, &reason)?,
            LogsDoNotReach { path, .. } => self.take_away(path, &reason)?,
            NoSnapshotLoads { .. } | LogsWithoutSnapshot { .. } => {
                let mut files = names::snapshots(self.vfs, &self.dirs.snap_dir())?;
                files.extend(names::logs(self.vfs, &self.dirs.log_dir())?);
                files.iter().try_for_each(|file| self.take_away(&file.path, &reason))?;
            }
            _ => return Err(refusal),
        }
        Ok(())
    }

    /// Keeps a copy of a file that is about to be changed.
    pub fn keep_copy(&mut self, path: &Path, reason: &str) -> Result<()> {
        if self.has_copy(path) {
            return Ok(());
        }
        self.note(path, reason)?;
        set_aside::copy_file(self.vfs, path)
    }

    /// Later logs go first: one that begins an epoch would be taken to follow the cut.
    fn cut_logs(&mut self, path: &Path, offset: u64, reason: &str) -> Result<()> {
        let logs = names::logs(self.vfs, &self.dirs.log_dir())?;
        for later in logs.iter().rev().take_while(|log| log.path != path) {
            self.take_away(&later.path, reason)?;
        }
        if offset <= log::HEADER_LEN as u64 {
            return self.take_away(path, reason);
        }
        self.keep_copy(path, reason)?;
        log::cut(self.vfs, path, offset)
    }

    fn take_away(&mut self, path: &Path, reason: &str) -> Result<()> {
        if self.has_copy(path) {
            let (dir, name) = (path.parent().unwrap_or(path), path.file_name().unwrap_or_default());
            return remove_files(self.vfs, dir, |other| name == other).map(drop);
        }
        self.note(path, reason)?;
        set_aside::move_file(self.vfs, path)
    }

    /// The first copy has the whole file, and what is left of it must not replace that.
    fn has_copy(&self, path: &Path) -> bool {
        self.kept.iter().any(|kept| kept == path)
    }

    fn note(&mut self, path: &Path, reason: &str) -> Result<()> {
        if self.kept.is_empty() {
            set_aside::begin(self.vfs, self.dirs, reason)?;
        }
        self.kept.push(path.to_path_buf());
        Ok(())
    }
}
