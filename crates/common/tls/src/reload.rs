//! Keeps what was loaded from key and certificate files up to date with them.

use std::fmt;
use std::fs;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError, RwLock};

use sha2::{Digest, Sha256};
use thiserror::Error;

use crate::store::is_truncated_pem;

type Load<T> = dyn Fn() -> Result<T, String> + Send + Sync;

/// A value that is loaded again when the content of its files has changed. Modification times are
/// no guide: copies and archives preserve them.
pub struct Reloadable<T> {
    paths: Vec<PathBuf>,
    load: Box<Load<T>>,
    /// The files as they were at the last attempt, so that each failure is reported once.
    seen: Mutex<Vec<Option<Fingerprint>>>,
    current: RwLock<Arc<T>>,
}

#[derive(Debug, PartialEq, Eq)]
struct Fingerprint {
    hash: [u8; 32],
    is_truncated: bool,
}

/// Why changed files were not taken up.
#[derive(Debug, Error)]
#[error("Cannot reload the TLS files; keeping the old keys and certificates: {0}")]
pub struct ReloadError(String);

impl ReloadError {
    /// The loader's own error.
    pub fn cause(&self) -> &str {
        &self.0
    }
}

impl<T> Reloadable<T> {
    /// Calls `load`, which reads `paths`, for the first time.
    ///
    /// # Errors
    /// The error of `load`.
    pub fn new<E: fmt::Display>(
        paths: Vec<PathBuf>,
        load: impl Fn() -> Result<T, E> + Send + Sync + 'static,
    ) -> Result<Self, E> {
        let seen = Mutex::new(fingerprints(&paths));
        let current = RwLock::new(Arc::new(load()?));
        let load = Box::new(move || load().map_err(|error| error.to_string()));
        Ok(Reloadable { paths, load, seen, current })
    }

    /// The value of the last successful load. It never waits for a file.
    pub fn current(&self) -> Arc<T> {
        self.current.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Reads the files, and returns whether a new value was loaded.
    ///
    /// # Errors
    /// Once for each change that cannot be loaded. The value stays as it is.
    pub fn refresh(&self) -> Result<bool, ReloadError> {
        let mut seen = self.seen.lock().unwrap_or_else(PoisonError::into_inner);
        let before = fingerprints(&self.paths);
        if before == *seen {
            return Ok(false);
        }
        // The loader would skip the unfinished section, and with it a CA or an intermediate.
        let truncated = self
            .paths
            .iter()
            .zip(&before)
            .find(|(_, file)| file.as_ref().is_some_and(|file| file.is_truncated));
        let loaded = match truncated {
            Some((path, _)) => {
                Err(format!("{} ends within a PEM section; write it completely", path.display()))
            }
            None => (self.load)(),
        };
        // A writer is at work; the next call sees its result.
        if fingerprints(&self.paths) != before {
            return Ok(false);
        }
        *seen = before;
        let loaded = Arc::new(loaded.map_err(ReloadError)?);
        *self.current.write().unwrap_or_else(PoisonError::into_inner) = loaded;
        Ok(true)
    }
}

impl<T> fmt::Debug for Reloadable<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Reloadable").field("paths", &self.paths).finish_non_exhaustive()
    }
}

/// `None` for a file that cannot be read, and for a pipe, which only the loader may read.
fn fingerprints(paths: &[PathBuf]) -> Vec<Option<Fingerprint>> {
    let of = |bytes: Vec<u8>| Fingerprint {
        hash: Sha256::digest(&bytes).into(),
        is_truncated: is_truncated_pem(&bytes),
    };
    let read = |path: &PathBuf| path.is_file().then(|| fs::read(path).ok())?;
    paths.iter().map(|path| read(path).map(of)).collect()
}
