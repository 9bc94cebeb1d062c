//! Writes the directory that is pulled. Nothing outside it is touched: names are validated, and
//! symbolic links inside it are never followed.

use std::collections::BTreeMap;
use std::fs::{self, Metadata};
use std::io::{self, ErrorKind, Write};
use std::path::{Component, Path, PathBuf};

use super::manifest::Manifest;
use crate::failure::Failure;
use crate::output::Output;

pub(super) struct Directory {
    root: PathBuf,
    manifest: Manifest,
}

/// Paths are relative to the directory.
#[derive(Default)]
pub(super) struct Changes {
    pub written: Vec<String>,
    pub deleted: Vec<String>,
    pub failures: Vec<Failure>,
}

impl Changes {
    pub fn is_empty(&self) -> bool {
        self.written.is_empty() && self.deleted.is_empty()
    }
}

impl Directory {
    /// Creates the directory if it is missing.
    pub fn open(dir: &Path, subtree: &str) -> Result<Self, Failure> {
        let root = fs::create_dir_all(dir).and_then(|()| fs::canonicalize(dir));
        let root = root.map_err(|error| Failure::file("create the directory", dir, &error))?;
        Ok(Directory { manifest: Manifest::load(&root, subtree), root })
    }

    /// Writes `entries` (`None` is a directory) and deletes what earlier pulls wrote beyond them.
    /// An entry that fails does not keep the others from being written.
    pub fn update(&mut self, entries: &BTreeMap<&str, Option<&[u8]>>, output: Output) -> Changes {
        let mut changes = Changes::default();
        let known = self.manifest.entries.clone();
        // Children go before their directories.
        for (relative, was_directory) in known.iter().rev() {
            if entries.get(relative.as_str()).map(Option::is_none) != Some(*was_directory) {
                match self.delete(relative, *was_directory) {
                    Ok(was_there) => {
                        self.manifest.entries.remove(relative);
                        changes.deleted.extend(was_there.then(|| relative.clone()));
                    }
                    Err(error) => changes.failures.push(self.failure("delete", relative, &error)),
                }
            }
        }
        for (&relative, data) in entries {
            match self.write(relative, *data) {
                Ok(has_changed) => {
                    self.manifest.entries.insert(relative.to_owned(), data.is_none());
                    changes.written.extend(has_changed.then(|| relative.to_owned()));
                }
                Err(error) => changes.failures.push(self.failure("write", relative, &error)),
            }
        }
        if self.manifest.entries != known
            && let Err(error) = self.manifest.save()
        {
            output.note(&format!(
                "cannot record the written files, so a later run will not delete them: {error}; \
                 set XDG_STATE_HOME to a writable directory"
            ));
        }
        changes
    }

    /// Returns whether anything changed.
    fn write(&self, relative: &str, data: Option<&[u8]>) -> io::Result<bool> {
        let path = self.resolve(relative)?;
        let existing = metadata(&path)?;
        let Some(data) = data else {
            return match existing {
                Some(existing) if existing.is_dir() => Ok(false),
                Some(_) => Err(not_a_directory(&path)),
                None => fs::create_dir(&path).map(|()| true),
            };
        };
        let file = existing.filter(Metadata::is_file);
        let has_same_size = file.as_ref().is_some_and(|file| file.len() == data.len() as u64);
        if has_same_size && fs::read(&path).is_ok_and(|old| old == data) {
            return Ok(false);
        }
        replace(&path, data, file.as_ref()).map(|()| true)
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
                return Err(io::Error::other("not a valid file name; rename the znode"));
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

/// Replaces a file by renaming a complete copy over it. The permissions are kept, and so is the
/// owner where the system allows it.
pub(super) fn replace(path: &Path, data: &[u8], existing: Option<&Metadata>) -> io::Result<()> {
    let mut builder = tempfile::Builder::new();
    #[cfg(unix)]
    if existing.is_none() {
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
        file.as_file().set_permissions(existing.permissions())?;
    }
    file.as_file().sync_all()?;
    file.persist(path).map(drop).map_err(|failed| failed.error)
}

fn metadata(path: &Path) -> io::Result<Option<Metadata>> {
    match fs::symlink_metadata(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        found => found.map(Some),
    }
}

fn not_a_directory(path: &Path) -> io::Error {
    io::Error::other(format!("{} is a file or a symbolic link; remove it", path.display()))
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
