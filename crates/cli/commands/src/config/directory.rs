//! Writes the directory that is pulled. Nothing outside it is touched: names are validated, and
//! symbolic links inside it are never followed.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, Metadata};
use std::io::{self, ErrorKind};
use std::path::{Component, Path, PathBuf};

use command_line::private_file::{self, is_public};
use command_line::{Failure, Output};
use tempfile::TempPath;

use super::manifest::{ExecMarker, Known, Manifest, digest};
use super::staging::Staging;

pub(super) enum Entry {
    Directory,
    File { data: Vec<u8>, is_private: bool },
}

/// By relative path; `None` for an entry that is gone.
pub(super) type Entries = BTreeMap<String, Option<Entry>>;

pub(super) struct Directory {
    root: PathBuf,
    manifest: Manifest,
    /// What differs, or may differ, from the subtree.
    pending: Entries,
    /// Set before the first change, if there is a command to run.
    marker: Option<ExecMarker>,
    /// Whether the user has agreed to replace content that no pull has written.
    pub replaces_foreign_files: bool,
}

/// Paths are relative to the directory.
#[derive(Default)]
pub(super) struct Changes {
    pub written: Vec<String>,
    pub deleted: Vec<String>,
    /// Files whose znode is gone, but which have content that no pull has written.
    pub kept: Vec<String>,
    pub failures: Vec<Failure>,
    /// Whether a directory that was written earlier has been removed.
    pub misses_directory: bool,
}

enum Prepared {
    /// It is as it should be, and this is known about it.
    Unchanged(Option<Known>),
    CreatedDirectory,
    Staged(Staged),
}

struct Staged {
    file: TempPath,
    known: Known,
}

impl Changes {
    pub fn is_empty(&self) -> bool {
        self.written.is_empty() && self.deleted.is_empty()
    }
}

impl Directory {
    /// Creates the directory if it is missing.
    pub fn open(dir: &Path, subtree: &str, has_exec: bool) -> Result<Self, Failure> {
        let root = fs::create_dir_all(dir).and_then(|()| fs::canonicalize(dir));
        let root = root.map_err(|error| Failure::file("create the directory", dir, &error))?;
        let manifest = Manifest::load(&root, subtree);
        // The first update names all that are to stay.
        let pending = manifest.entries().keys().map(|relative| (relative.clone(), None)).collect();
        let marker = has_exec.then(|| manifest.exec_marker());
        Ok(Directory { root, manifest, pending, marker, replaces_foreign_files: false })
    }

    /// How many files earlier pulls have written.
    pub fn pulled_files(&self) -> usize {
        let is_pulled =
            |known: &&Known| matches!(known, Known::Written { .. } | Known::Created(false));
        self.manifest.entries().values().filter(is_pulled).count()
    }

    /// The files that `entries` would replace although no pull has written their content.
    pub fn foreign_files<'a>(&self, entries: &'a Entries) -> Vec<&'a str> {
        let is_foreign = |relative: &str, data: &[u8]| {
            self.resolve(relative).is_ok_and(|path| self.is_foreign(relative, &path, data))
        };
        let files = entries.iter().filter_map(|(relative, entry)| match entry {
            Some(Entry::File { data, .. }) if is_foreign(relative, data) => Some(relative.as_str()),
            _ => None,
        });
        files.collect()
    }

    /// Whether writing `data` to `path` would lose something that no pull has put there.
    fn is_foreign(&self, relative: &str, path: &Path, data: &[u8]) -> bool {
        let Ok(existing) = fs::symlink_metadata(path) else { return false };
        if !existing.is_file() {
            return !existing.is_dir();
        }
        match self.manifest.entries().get(relative) {
            Some(Known::Created(false)) => false,
            Some(Known::Written { written: known } | Known::Matched { matched: known })
                if has_digest(path, known) =>
            {
                false
            }
            _ => !has_content(path, &existing, data),
        }
    }

    pub fn exec_marker(&self) -> Option<&ExecMarker> {
        self.marker.as_ref()
    }

    /// Applies `entries` and what earlier updates have left undone. Only what a pull wrote is
    /// deleted.
    ///
    /// All new files are written before the first one is put in place, so a full disk leaves the old
    /// ones. An entry whose name is unusable or taken does not hold up the others.
    pub fn update(&mut self, entries: Entries, output: Output) -> Changes {
        let mut pending = std::mem::take(&mut self.pending);
        pending.extend(entries);
        let mut changes = Changes::default();
        let mut failed = BTreeSet::new();
        if let Err(error) = fs::metadata(&self.root) {
            let error = fs::create_dir_all(&self.root).err().unwrap_or(error);
            changes.failures.push(Failure::file("write to", &self.root, &error));
            changes.misses_directory = true;
            self.pending = pending;
            return changes;
        }
        let staged = self.stage_all(&pending, &mut changes, &mut failed);
        let is_held_back = staged.is_none();
        if let Some(staged) = staged {
            self.commit(&pending, staged, &mut changes, &mut failed);
        }
        pending.retain(|relative, _| is_held_back || failed.contains(relative));
        self.pending = pending;
        if let Err(error) = self.manifest.save() {
            output.note(&format!(
                "cannot record the written files, so a later run will not delete them, and will ask \
                 before it replaces them: {error}; set XDG_STATE_HOME to a writable directory"
            ));
        }
        changes
    }

    /// The new files under temporary names; `None` if the disk has refused one.
    fn stage_all<'a>(
        &mut self,
        pending: &'a Entries,
        changes: &mut Changes,
        failed: &mut BTreeSet<String>,
    ) -> Option<Vec<(&'a str, Staged)>> {
        // A file that becomes a directory must make room, and the reverse.
        for (relative, entry) in pending {
            let is_directory = entry.as_ref().map(|entry| matches!(entry, Entry::Directory));
            let was_directory = self.manifest.entries().get(relative).map(Known::is_directory);
            if is_directory.zip(was_directory).is_some_and(|(is, was)| is != was) {
                let prefix = format!("{relative}/");
                let below = pending.range(prefix.clone()..).map(|(path, _)| path);
                let below: Vec<_> = below.take_while(|path| path.starts_with(&prefix)).collect();
                for relative in below.into_iter().rev().chain([relative]) {
                    self.remove(relative, changes, failed);
                }
            }
        }
        let mut staging = Staging::default();
        let mut staged = Vec::new();
        for (relative, entry) in pending {
            let Some(entry) = entry else { continue };
            match self.prepare(relative, entry, &mut staging) {
                Ok(Prepared::Staged(file)) => staged.push((relative.as_str(), file)),
                Ok(Prepared::Unchanged(known)) => self.manifest.set(relative, known),
                Ok(Prepared::CreatedDirectory) => {
                    self.manifest.set(relative, Some(Known::DIRECTORY));
                    self.mark_exec();
                    changes.written.push(relative.clone());
                }
                Err(error) => {
                    changes.failures.push(self.failure("write", relative, &error));
                    changes.misses_directory |= error.kind() == ErrorKind::NotFound;
                    failed.insert(relative.clone());
                    if !matches!(
                        error.kind(),
                        ErrorKind::InvalidFilename
                            | ErrorKind::NotADirectory
                            | ErrorKind::AlreadyExists
                    ) {
                        return None;
                    }
                }
            }
        }
        if let Err(error) = staging.finish() {
            changes.failures.push(Failure::file("write to", &self.root, &error));
            return None;
        }
        Some(staged)
    }

    fn commit(
        &mut self,
        pending: &Entries,
        staged: Vec<(&str, Staged)>,
        changes: &mut Changes,
        failed: &mut BTreeSet<String>,
    ) {
        if !staged.is_empty() {
            self.mark_exec();
        }
        for (relative, Staged { file, known }) in staged {
            match self.resolve(relative).and_then(|path| Ok(file.persist(path)?)) {
                Ok(()) => {
                    self.manifest.set(relative, Some(known));
                    changes.written.push(relative.to_owned());
                }
                Err(error) => {
                    changes.failures.push(self.failure("write", relative, &error));
                    failed.insert(relative.to_owned());
                }
            }
        }
        // Children go before their directories.
        for (relative, _) in pending.iter().rev().filter(|(_, entry)| entry.is_none()) {
            self.remove(relative, changes, failed);
        }
    }

    fn mark_exec(&self) {
        self.marker.iter().filter(|marker| !marker.is_set()).for_each(ExecMarker::set);
    }

    fn prepare(
        &self,
        relative: &str,
        entry: &Entry,
        staging: &mut Staging,
    ) -> io::Result<Prepared> {
        let path = self.resolve(relative)?;
        let existing = metadata(&path)?;
        let known = self.manifest.entries().get(relative);
        let Entry::File { data, is_private } = entry else {
            return match existing {
                Some(existing) if existing.is_dir() => Ok(Prepared::Unchanged(known.cloned())),
                Some(_) => Err(not_a_directory(&path)),
                None => fs::create_dir(&path).map(|()| Prepared::CreatedDirectory),
            };
        };
        if existing.as_ref().is_some_and(Metadata::is_dir) {
            return Err(io::Error::other("a directory is in its place; remove it"));
        }
        if let Some(file) = existing.filter(|file| has_content(&path, file, data)) {
            let known = match known {
                Some(Known::Written { .. } | Known::Created(false)) => {
                    Known::Written { written: digest(data) }
                }
                _ => Known::Matched { matched: digest(data) },
            };
            // Another account's file can only be replaced.
            if *is_private && is_public(&file) && private_file::close_to_others(&path).is_err() {
                return Ok(Prepared::Staged(Staged {
                    file: staging.add(&path, data, true)?,
                    known,
                }));
            }
            return Ok(Prepared::Unchanged(Some(known)));
        }
        if !self.replaces_foreign_files && self.is_foreign(relative, &path, data) {
            let reason =
                "no pull has written its content; move it away, or pass --yes to replace it";
            return Err(io::Error::new(ErrorKind::AlreadyExists, reason));
        }
        let known = Known::Written { written: digest(data) };
        Ok(Prepared::Staged(Staged { file: staging.add(&path, data, *is_private)?, known }))
    }

    /// Deletes an entry if it is as a pull wrote it. A directory with other files in it stays.
    fn remove(&mut self, relative: &str, changes: &mut Changes, failed: &mut BTreeSet<String>) {
        let Some(known) = self.manifest.entries().get(relative) else { return };
        match self.delete(relative, known, changes) {
            Ok(()) => self.manifest.set(relative, None),
            Err(error) => {
                changes.failures.push(self.failure("delete", relative, &error));
                failed.insert(relative.to_owned());
            }
        }
    }

    fn delete(&self, relative: &str, known: &Known, changes: &mut Changes) -> io::Result<()> {
        let Ok(path) = self.resolve(relative) else { return Ok(()) };
        let Some(found) = metadata(&path)? else { return Ok(()) };
        let is_ours = match known {
            Known::Written { written } => found.is_file() && has_digest(&path, written),
            Known::Matched { .. } => false,
            Known::Created(true) => found.is_dir(),
            Known::Created(false) => found.is_file(),
        };
        if !is_ours {
            changes.kept.extend(found.is_file().then(|| relative.to_owned()));
            return Ok(());
        }
        self.mark_exec();
        match if found.is_dir() { fs::remove_dir(&path) } else { fs::remove_file(&path) } {
            Err(error) if error.kind() == ErrorKind::DirectoryNotEmpty => Ok(()),
            removed => removed.map(|()| changes.deleted.push(relative.to_owned())),
        }
    }

    /// The path of an entry, if all its ancestors are real directories.
    fn resolve(&self, relative: &str) -> io::Result<PathBuf> {
        let mut path = self.root.clone();
        for name in relative.split('/') {
            if !is_plain_name(name) {
                let reason = "not a valid file name; rename the znode";
                return Err(io::Error::new(ErrorKind::InvalidFilename, reason));
            }
            if !fs::symlink_metadata(&path)?.is_dir() {
                return Err(not_a_directory(&path));
            }
            path.push(name);
        }
        Ok(path)
    }

    fn failure(&self, action: &str, relative: &str, error: &io::Error) -> Failure {
        Failure::new(format!("cannot {action} {}/{relative}: {error}", self.root.display()))
    }
}

fn has_content(path: &Path, file: &Metadata, data: &[u8]) -> bool {
    file.is_file() && file.len() == data.len() as u64 && fs::read(path).is_ok_and(|old| old == data)
}

fn has_digest(path: &Path, expected: &str) -> bool {
    command_line::read_value(path).is_ok_and(|content| digest(&content) == expected)
}

fn metadata(path: &Path) -> io::Result<Option<Metadata>> {
    match fs::symlink_metadata(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        found => found.map(Some),
    }
}

fn not_a_directory(path: &Path) -> io::Error {
    let reason = format!("{} is a file or a symbolic link; remove it", path.display());
    io::Error::new(ErrorKind::NotADirectory, reason)
}

fn is_plain_name(name: &str) -> bool {
    let mut components = Path::new(name).components();
    let is_single = components.next() == Some(Component::Normal(name.as_ref()));
    is_single && components.next().is_none() && (!cfg!(windows) || is_plain_on_windows(name))
}

/// Windows reads these names as streams, devices or other files.
fn is_plain_on_windows(name: &str) -> bool {
    let stem = name.split('.').next().unwrap_or_default().trim_end().to_ascii_uppercase();
    let is_port = stem.chars().count() == 4 && (stem.starts_with("COM") || stem.starts_with("LPT"));
    let is_device = (is_port && stem.ends_with(char::is_numeric))
        || ["CON", "PRN", "AUX", "NUL", "CONIN$", "CONOUT$"].contains(&stem.as_str());
    !is_device && !name.contains(['\\', ':']) && !name.ends_with(['.', ' '])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_that_leave_the_directory_are_rejected() {
        for name in ["", ".", "..", "/", "/etc", "a/b", "a/"] {
            assert!(!is_plain_name(name), "{name}");
        }
        for name in ["..\\x", "C:x", "a:stream", "nul", "COM1.txt", ".. ", "a."] {
            assert!(!is_plain_on_windows(name), "{name}");
        }
        for name in ["app.conf", "..data", "-rf", "~", "comb"] {
            assert!(is_plain_name(name) && is_plain_on_windows(name), "{name}");
        }
    }
}
