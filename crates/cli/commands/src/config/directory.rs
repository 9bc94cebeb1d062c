//! Writes the directory that is pulled. Nothing outside it is touched: names are validated, and
//! symbolic links inside it are never followed.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, Metadata};
use std::io::{self, ErrorKind, Write};
use std::path::{Component, Path, PathBuf};

use command_line::{Failure, Output};
use tempfile::TempPath;

use super::manifest::{ExecMarker, Manifest};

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
}

/// Paths are relative to the directory.
#[derive(Default)]
pub(super) struct Changes {
    pub written: Vec<String>,
    pub deleted: Vec<String>,
    pub failures: Vec<Failure>,
    /// Whether a directory that was written earlier has been removed.
    pub misses_directory: bool,
}

enum Prepared {
    Unchanged,
    Written,
    Staged(TempPath),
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
        Ok(Directory { root, manifest, pending, marker })
    }

    /// How many files earlier pulls have written.
    pub fn pulled_files(&self) -> usize {
        self.manifest.entries().values().filter(|is_directory| !**is_directory).count()
    }

    pub fn exec_marker(&self) -> Option<&ExecMarker> {
        self.marker.as_ref()
    }

    /// Applies `entries` and what earlier updates have left undone. Only what a pull wrote is
    /// deleted.
    ///
    /// All new files are written before the first one is put in place, so a full disk leaves the old
    /// ones. An entry whose name cannot be used does not hold up the others.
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
                "cannot record the written files, so a later run will not delete them: {error}; \
                 set XDG_STATE_HOME to a writable directory"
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
    ) -> Option<Vec<(&'a str, TempPath)>> {
        // A file that becomes a directory must make room, and the reverse.
        for (relative, entry) in pending {
            let is_directory = entry.as_ref().map(|entry| matches!(entry, Entry::Directory));
            if is_directory.zip(self.manifest.entries().get(relative)).is_some_and(|(a, b)| a != *b)
            {
                let prefix = format!("{relative}/");
                let below = pending.range(prefix.clone()..).map(|(path, _)| path);
                let below: Vec<_> = below.take_while(|path| path.starts_with(&prefix)).collect();
                for relative in below.into_iter().rev().chain([relative]) {
                    self.remove(relative, changes, failed);
                }
            }
        }
        let mut staged = Vec::new();
        for (relative, entry) in pending {
            let Some(entry) = entry else { continue };
            match self.prepare(relative, entry) {
                Ok(Prepared::Staged(file)) => staged.push((relative.as_str(), file)),
                Ok(done) => {
                    self.manifest.set(relative, Some(matches!(entry, Entry::Directory)));
                    if matches!(done, Prepared::Written) {
                        self.mark_exec();
                        changes.written.push(relative.clone());
                    }
                }
                Err(error) => {
                    changes.failures.push(self.failure("write", relative, &error));
                    changes.misses_directory |= error.kind() == ErrorKind::NotFound;
                    failed.insert(relative.clone());
                    if !matches!(
                        error.kind(),
                        ErrorKind::InvalidFilename | ErrorKind::NotADirectory
                    ) {
                        return None;
                    }
                }
            }
        }
        Some(staged)
    }

    fn commit(
        &mut self,
        pending: &Entries,
        staged: Vec<(&str, TempPath)>,
        changes: &mut Changes,
        failed: &mut BTreeSet<String>,
    ) {
        if !staged.is_empty() {
            self.mark_exec();
        }
        for (relative, file) in staged {
            match self.resolve(relative).and_then(|path| Ok(file.persist(path)?)) {
                Ok(()) => {
                    self.manifest.set(relative, Some(false));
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

    fn prepare(&self, relative: &str, entry: &Entry) -> io::Result<Prepared> {
        let path = self.resolve(relative)?;
        let existing = metadata(&path)?;
        let Entry::File { data, is_private } = entry else {
            return match existing {
                Some(existing) if existing.is_dir() => Ok(Prepared::Unchanged),
                Some(_) => Err(not_a_directory(&path)),
                None => fs::create_dir(&path).map(|()| Prepared::Written),
            };
        };
        if existing.as_ref().is_some_and(Metadata::is_dir) {
            return Err(io::Error::other("a directory is in its place; remove it"));
        }
        let file = existing.filter(Metadata::is_file);
        let may_stay =
            |file: &Metadata| file.len() == data.len() as u64 && !(*is_private && is_public(file));
        if file.as_ref().is_some_and(may_stay) && fs::read(&path).is_ok_and(|old| old == *data) {
            return Ok(Prepared::Unchanged);
        }
        stage(&path, data, file.as_ref(), *is_private).map(Prepared::Staged)
    }

    /// Deletes an entry if a pull wrote it.
    fn remove(&mut self, relative: &str, changes: &mut Changes, failed: &mut BTreeSet<String>) {
        let Some(&is_directory) = self.manifest.entries().get(relative) else { return };
        self.mark_exec();
        match self.delete(relative, is_directory) {
            Ok(was_there) => {
                self.manifest.set(relative, None);
                changes.deleted.extend(was_there.then(|| relative.to_owned()));
            }
            Err(error) => {
                changes.failures.push(self.failure("delete", relative, &error));
                failed.insert(relative.to_owned());
            }
        }
    }

    /// Returns whether it was deleted. A directory with other files in it stays.
    fn delete(&self, relative: &str, is_directory: bool) -> io::Result<bool> {
        let Ok(path) = self.resolve(relative) else { return Ok(false) };
        match metadata(&path)? {
            Some(found) if is_directory && found.is_dir() => match fs::remove_dir(&path) {
                Err(error) if error.kind() == ErrorKind::DirectoryNotEmpty => Ok(false),
                removed => removed.map(|()| true),
            },
            Some(found) if !is_directory && found.is_file() => {
                fs::remove_file(&path).map(|()| true)
            }
            _ => Ok(false),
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

/// Writes a complete copy beside `path`, to be renamed over it. The permissions are kept unless they
/// let everybody read a private value, and so is the owner where the system allows it.
pub(super) fn stage(
    path: &Path,
    data: &[u8],
    existing: Option<&Metadata>,
    is_private: bool,
) -> io::Result<TempPath> {
    // Its files have mode 0600.
    let mut builder = tempfile::Builder::new();
    #[cfg(unix)]
    if existing.is_none() && !is_private {
        // The umask applies, as for any new file.
        builder.permissions(std::os::unix::fs::PermissionsExt::from_mode(0o666));
    }
    let mut file = builder.prefix(".oxkeeper-").tempfile_in(path.parent().unwrap_or(path))?;
    file.write_all(data)?;
    if let Some(existing) = existing {
        #[cfg(unix)]
        {
            use std::os::unix::fs::{MetadataExt, fchown};
            let _ = fchown(file.as_file(), Some(existing.uid()), Some(existing.gid()));
        }
        if !(is_private && is_public(existing)) {
            file.as_file().set_permissions(existing.permissions())?;
        }
    }
    file.as_file().sync_all()?;
    Ok(file.into_temp_path())
}

/// Whether every user may read it.
#[cfg_attr(windows, expect(unused_variables))]
fn is_public(file: &Metadata) -> bool {
    #[cfg(unix)]
    return std::os::unix::fs::MetadataExt::mode(file) & 0o004 != 0;
    #[cfg(windows)]
    false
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
