//! Cleans up after a crash: torn tails, staged files and unfinished replacements.

use std::path::{Path, PathBuf};

use super::{Note, Recovery, RecoveryError};
use crate::history_files::both_dirs;
use crate::names::{self, STAGED_PREFIX};
use crate::pending::{self, Change};
use crate::{Error, install, log, state};

impl Recovery<'_> {
    pub(super) fn repair_logs(
        &mut self,
        torn: Vec<log::TornTail>,
        unfinished: Vec<PathBuf>,
    ) -> Result<(), RecoveryError> {
        let cuts: Vec<_> = torn.into_iter().map(|tail| (tail.path, tail.offset)).collect();
        // Only the newest log may end inside a record, as a crash during this step would leave it.
        let newest = names::logs(&**self.vfs, &self.dirs.log_dir())?.pop().map(|log| log.path);
        if let Some((path, offset)) = cuts.iter().find(|(path, _)| Some(path) == newest.as_ref()) {
            log::release_padding(&**self.vfs, path, *offset)?;
        }
        let copies = log::keep(&**self.vfs, &self.dirs.log_dir(), &cuts)?;
        for ((path, offset), kept) in cuts.into_iter().zip(copies) {
            let meta = self.vfs.metadata(&path).map_err(Error::io("read", &path))?;
            log::cut(&**self.vfs, &path, offset)?;
            self.notes.push(Note::CutTornTail { path, offset, len_before: meta.len, kept });
        }
        let notes = unfinished.iter().map(|path| Note::RemovedUnfinishedLog { path: path.clone() });
        self.notes.extend(notes);
        self.remove_all(&unfinished, &self.dirs.log_dir())?;
        Ok(self.sync_records()?)
    }

    /// A process that was killed may have left names and records only in the page cache. They are
    /// synced before anything relies on them.
    pub(super) fn sync_names(&self) -> Result<(), Error> {
        state::sync(&**self.vfs, &self.dirs.snap_dir())?;
        // The last directory holds the marker of a new server. If it reappeared, a server that lost
        // its data would be taken for a new one.
        both_dirs(self.dirs)
            .iter()
            .chain([&self.dirs.data_log_dir])
            .try_for_each(|dir| self.vfs.sync_dir(dir).map_err(Error::io("sync", dir)))
    }

    /// As [`Recovery::sync_names`]; only the last log was being written.
    fn sync_records(&self) -> Result<(), Error> {
        match names::logs(&**self.vfs, &self.dirs.log_dir())?.pop() {
            Some(last) => log::sync(&**self.vfs, &last.path),
            None => Ok(()),
        }
    }

    /// A replaced history is the old one or the new one, never something between.
    pub(super) fn finish_replacement(&mut self) -> Result<(), RecoveryError> {
        let made = pending::finish(&**self.vfs, self.dirs)?;
        if made.contains(&Change::InstallLogs) {
            self.notes.push(Note::FinishedInstall);
        }
        let staged = install::clear_staging(&**self.vfs, self.dirs)?;
        self.notes.extend(staged.into_iter().map(|path| Note::RemovedStaged { path }));
        Ok(())
    }

    pub(super) fn remove_staged(&mut self) -> Result<(), RecoveryError> {
        let (snap_dir, log_dir) = (self.dirs.snap_dir(), self.dirs.log_dir());
        let dirs = if snap_dir == log_dir { vec![snap_dir] } else { vec![snap_dir, log_dir] };
        for dir in dirs {
            let entries = self.vfs.list(&dir).map_err(Error::io("list", &dir))?;
            let staged = entries.iter().filter(|entry| entry.name.starts_with(STAGED_PREFIX));
            let staged: Vec<_> = staged.map(|entry| dir.join(&entry.name)).collect();
            self.remove_all(&staged, &dir)?;
            self.notes.extend(staged.into_iter().map(|path| Note::RemovedStaged { path }));
        }
        Ok(())
    }

    pub(super) fn remove_all(&self, files: &[PathBuf], dir: &Path) -> Result<(), RecoveryError> {
        for path in files {
            self.vfs.remove(path).map_err(Error::io("remove", path))?;
        }
        if !files.is_empty() {
            self.vfs.sync_dir(dir).map_err(Error::io("sync", dir))?;
        }
        Ok(())
    }
}
