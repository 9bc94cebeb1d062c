//! Whether the server's user can write its directories.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use super::User;
use crate::system::{may_write, owner_and_mode};

/// The name prefixes of files that a server or its scripts create.
const OWN_NAMES: [&str; 8] = [
    "version-2",
    "myid",
    "initialize",
    "oxkeeper.",
    "zookeeper",
    "doctor-backup-",
    "damaged",
    "lost+found",
];
/// Directories for general use, which may happen to be empty.
const SYSTEM_DIRECTORIES: [&str; 6] = ["/mnt", "/media", "/opt", "/srv", "/var/log", "/var/tmp"];

/// A directory that the server's user cannot write because it belongs to somebody else.
#[derive(Debug, Clone)]
pub struct Denied {
    /// The directory that the server needs.
    pub dir: PathBuf,
    /// The path that denies access: the directory, its `version-2`, or its nearest existing parent.
    pub at: PathBuf,
    /// The owner of that path.
    pub owner: User,
    /// The user who is denied.
    pub user: User,
    /// Whether its owner can safely be changed.
    pub state: DirState,
}

/// Whether a directory can be given to the server's user.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DirState {
    /// It does not exist.
    Missing,
    /// It holds nothing but the server's files.
    Dedicated,
    /// It holds other files too, or cannot be inspected.
    Shared,
}

impl Denied {
    pub(super) fn find(dir: &Path, user: &User) -> Option<Self> {
        let nearest = dir.ancestors().find(|dir| dir.exists())?;
        let inner = Some(dir.join("version-2")).filter(|inner| inner.exists());
        let mut needed = std::iter::once(nearest.to_owned()).chain(inner);
        let at = needed.find(|path| !may_write(path, user.uid))?;
        let owner = User::new(owner_and_mode(&fs::metadata(&at).ok()?).0);
        let state = match fs::read_dir(dir).map(|entries| is_dedicated(dir, entries.flatten())) {
            Err(error) if error.kind() == ErrorKind::NotFound => DirState::Missing,
            Ok(true) => DirState::Dedicated,
            _ => DirState::Shared,
        };
        let dir = dir.canonicalize().unwrap_or_else(|_| dir.to_owned());
        (owner != *user).then(|| Denied { dir, at, owner, user: user.clone(), state })
    }
}

fn is_dedicated(dir: &Path, mut entries: impl Iterator<Item = fs::DirEntry>) -> bool {
    let is_own = |entry: fs::DirEntry| {
        let name = entry.file_name().to_string_lossy().into_owned();
        // A directory `zookeeper` is an installation or the data of another server.
        let is_installation = name.starts_with("zookeeper") && entry.path().is_dir();
        !is_installation && OWN_NAMES.iter().any(|own| name.starts_with(own))
    };
    !SYSTEM_DIRECTORIES.iter().any(|system| dir == Path::new(system)) && entries.all(is_own)
}
